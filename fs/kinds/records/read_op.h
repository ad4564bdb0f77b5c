/* SPDX-License-Identifier: Apache-2.0 */
/* A read that is an op: shared by remote_read.c and the files that do a part of it. Inside the
 * monitor. */
#ifndef FS_READ_OP_H
#define FS_READ_OP_H

#include "client/damage.h"
#include "client/request.h"
#include "fs/kinds/records/end_wait.h"
#include "fs/kinds/records/file_count.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/schema_fetch.h"
#include "fs/tree/op.h"

struct text_read_request;

struct read_op {
    struct op op;
    struct open_file *file; /* Held (open_file_hold) while the pool thread walks. */
    uint64_t position;
    uint8_t *block;
    size_t used;
    size_t size;
    int64_t deadline_ms;
    int32_t ask_bytes; /* At least: the first batch is that large, or there is no text in less. */
    enum error error;
    struct partition_source from;
    struct remote_look look;
    struct timer poll; /* Polls a remote partition that is being followed. */
    struct client_request request;
    int64_t shift;     /* In the epoch that was asked. */
    uint64_t asked;    /* The text position that was. */
    int32_t max_bytes; /* The limit in that request. */
    struct work work;
    struct log_lookup lookup; /* For the log of a replica here. */
    struct rewrite *rewrite;  /* Owned: compared with what was read. NULL: read(2). */
    bool waits;               /* At the end of a file that is followed. */
    bool needs_all;           /* The caller takes fewer bytes for the end of the file. */
    int64_t asked_ms;         /* Monotonic: when the last request was sent. */
    struct partition_wait wait;
    struct partition *waited; /* Counted, while it is waited for. */
    int64_t follow_ms;        /* Until a leader elsewhere is asked next. */
    struct file_count *count; /* It waits to know where the file ends. May be NULL. */
    struct schema_fetch fetch;
    struct failure miss; /* The piece that the last attempt lacked, here or at the leader. */
    struct client_damage damage; /* The sender and the place of the last answer. */

    /* From a foreign cluster: see foreign_read.h. */
    enum { TURN_NONE, TURN_QUEUED, TURN_TAKEN } turn;
    struct list turn_link;
    int32_t node_id;            /* The leader when it began to wait for its turn. */
    struct next_piece *awaited; /* NULL: it waits for none. */
    bool is_sequel;             /* The last piece followed the one before. */
    struct end_wait end_wait;
    int32_t epoch;        /* The leader's that was asked last. */
    int64_t woken_offset; /* The partition reaches so far, as a watch said in that epoch. */
};

static inline struct read_op *read_of(struct op *op)
{
    return container_of(op, struct read_op, op);
}

/* Has a pool thread read on, and goes on from there until the op is complete. */
void read_walk(struct read_op *read);

/* Gets the batches behind from.wanted, and walks them. */
void read_ask(struct read_op *read);

/* Asks the leader for the partition's ends and its epoch. read_ask follows. */
void read_look(struct read_op *read);

/* These complete the op, unless a follower outlasts the error of read_end. The bytes before a
 * failure are given out first, and the next read meets it again. */
void read_end(struct read_op *read, enum error error);
void read_fail(struct read_op *read, enum error error, const char *reason);

/* After a TextRead: completes the op if the reader's next record no longer exists and must not be
 * skipped. */
void read_refusal_check(struct read_op *read, enum error error);

/* Whether the file's place has to be checked with the present leader. */
bool read_place_is_due(const struct read_op *read);
/* Completes the op if the log was cut. Otherwise read_ask follows. */
void read_place_check(struct read_op *read, int64_t timeout_ms);
/* Moves the place behind from.piece. False: the request went to a leader that is not checked. */
bool read_place_note(struct read_op *read, const struct client_request *request);

/* Goes on after a TextRead, and frees its response. */
void read_answered(struct read_op *read, struct client_request *request, enum error error);

/* Notes the sender and the place of a TextRead that has ended, and which side has found damage if
 * there is any. */
void read_damage_note(struct read_op *read, const struct client_request *request);

/* Returns `out`, or NULL if `error` is no damage that the read has met. */
const char *read_damage_reason(const struct read_op *read, enum error error,
                               char out[REASON_BYTES]);

void read_body_fill(const struct read_op *read, struct text_read_request *body,
                    const struct remote_partition *known, uint64_t text_position, int64_t offset,
                    int32_t max_bytes);

/* op.cancel and op.release. */
void read_cancel(struct op *op);
void read_release(struct op *op);

#endif
