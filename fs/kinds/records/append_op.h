/* SPDX-License-Identifier: Apache-2.0 */
/* One append under way, for the files named append*.c and for keys/key_put.c.
 *
 *   append.c (write) or append_tail.c --> append_route.c --> append_build.c --> append_send.c
 *        ^                                 which partition    lines to batches   client/producer.h
 *        '------------------------------- finish, with the outcome -------------------' */
#ifndef FS_APPEND_OP_H
#define FS_APPEND_OP_H

#include "client/producer.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/line_prover.h"
#include "fs/kinds/records/schema_fetch.h"
#include "fs/kinds/records/stable_wait.h"
#include "fs/sources/appending.h"
#include "fs/sources/writable.h"
#include "fs/tree/op.h"
#include "record/write_condition.h"

struct append_batch {
    struct append_batch *next;
    struct append_op *owner;
    size_t taken;     /* Bytes of the request that are stored once this batch is. */
    uint32_t ordinal; /* Among the op's batches for its partition. */
    struct line_receipt *last_receipt; /* May be NULL. */
    /* Filled by write_conditions_add before the batch is sent or saved. A repeated request takes
     * each `since` from kept_condition_resume, because its own record may be stored by now. */
    struct text conditions;
    struct client_batch sent;
};

struct append_outcome {
    enum error error;
    /* With an error, these bytes of the request are stored and the rest is certainly not. 0 if the
     * stored records are no such prefix. */
    size_t prefix_bytes;
    bool has_stored;           /* With an error: some records are stored, or may be. */
    char reason[REASON_BYTES]; /* Set with an error: the cause, and which records are stored. */
};

struct append_op {
    struct op op;
    struct open_file *file; /* NULL for a tail whose file is gone. */
    uint64_t id;            /* The key of its batches in the hand-over store; 0: none. */
    struct uuid topic_id;
    struct kept_route route;
    struct kept_split split;
    struct slice bytes;    /* The request's; borrowed until the batches are built. */
    uint64_t position;     /* As the writer has it. */
    size_t accepted;       /* The answer when everything is stored, */
    uint64_t line_count;   /* and how many lines that is. */
    char reason[520];      /* Why a line was refused. */
    struct lines previous; /* The line begun before this write, for when nothing is stored. */
    struct line_rest rest; /* How this write goes on with that line. */
    bool is_whole;         /* These three are those of file_io. */
    bool is_durable;
    struct line_receipt *receipts;
    struct append_settings settings;
    int64_t restored_from; /* appender.restored_to without the batches that are not stored. */
    struct append_batch *batches;
    size_t counted_bytes; /* See fs/tree/write_room.h. */
    bool never_fits;      /* The memory limit has refused its batches for good. */
    uint32_t pending;
    /* Completes the op. Inside the monitor. */
    void (*finish)(struct append_op *op, const struct append_outcome *outcome);
    void *context;      /* For `finish`. */
    struct timer grace; /* Runs after an interrupt. */
    /* A build that lacks schemas or settings waits for them, with a copy of its bytes. */
    struct text copy;
    struct settings_wait settings_wait;
    int64_t deadline_ms; /* Monotonic. 0: timeo begins when the batches are sent. */
    struct schema_fetch fetch;
    void (*then)(struct append_op *op); /* Follows `fetch` or `writable`. */
    struct work work;                   /* Builds a write again, */
    bool is_building;                   /* while this is set. */
    enum error build_error;
    struct write_round *round;     /* These two are for buffered files: the round that it sends; */
    struct behind_waiter room;     /* the wait of a write. */
    struct stable_wait stable;     /* For a durable write. */
    struct close_check trial;      /* For append_check. */
    struct writable_wait writable; /* These two are for a call that is answered before a send. */
    bool begins_line;    /* The write has made no batch, and has added to the line begun. */
    bool is_conditional; /* These three: see append_conditions.c. */
    struct line_conditions conditions;
    struct line_proof proof;
    bool needs_look; /* It only begins a line of `N@OFFSET`: see append_conditions_look.c. */
    struct append_batch first; /* Most writes are one batch. */
};

/* ---- append_route.c; inside the monitor ---- */

/* Sets op->route for `size` bytes from `thread`. */
void append_route(struct append_op *op, size_t size, pid_t thread);

/* ---- append_build.c; the file's `writing` lock is held ---- */

/* Makes op->batches of the request's lines, and moves the state of the file on. On error there are
 * no batches. PENDING: see append_await_schemas. */
enum error append_build(struct append_op *op);

/* Makes a batch of the line begun, and drops that line. A record that states its length and is cut
 * short is refused and stays, so that the writer can go on with it. So does a line whose rest was
 * refused. */
enum error append_build_tail(struct append_op *op);

/* Makes a batch of the line begun, and leaves the line as it is. There is no batch if the file has
 * no such line, or if a write has reported its failure already. */
enum error append_build_trial(struct append_op *op);

/* ---- append_conditions.c ---- */

/* These four are steps of a build, and set op->reason unless the line is to blame. The second is
 * for each line that names a condition: see line_conditions_add. */
enum error append_conditions_start(struct append_op *op);
enum error append_conditions_take(struct append_op *op, int32_t partition, bool is_placed);
enum error append_conditions_refuse_tail(struct append_op *op);
enum error append_conditions_end(struct append_op *op, const struct lines_cut *cut);

/* Gives the batch of a tail the condition of its file, if there are both. */
void append_conditions_of_tail(struct append_op *op);

/* The file's next write goes on behind these records. Under the `writing` lock. */
void append_conditions_stored(const struct append_op *op);

/* append_send for a conditional write with a batch, and its cancel while op->proof is under way. */
void append_conditions_send(struct append_op *op);
void append_conditions_cancel(struct append_op *op);

/* ---- append_conditions_look.c ---- */

/* For a write with `needs_look`. It ends in op->finish. Inside the monitor, after op_enter. */
void append_conditions_look(struct append_op *op);

/* ---- append_check.c; inside the monitor ---- */

/* Where the line that the write has begun will be stored, as far as that can be told yet. */
int32_t append_line_partition(const struct append_op *write);

/* ---- append_tail.c ---- */

/* Saves the op's one batch and its conditions as KEPT_TAIL, which the next program sends by itself.
 */
void append_tail_save(const struct append_op *op);

/* ---- append_send.c ---- */

/* `fuse` may be NULL. */
struct append_op *append_op_new(struct tree *tree, struct fuse_req *fuse, struct inode *inode,
                                const char *verb);

/* Puts a batch at `*end` and takes the buffer over. */
struct append_batch *append_batch_add(struct append_op *op, struct append_batch **end,
                                      int32_t partition, const struct partition_append *append);

void append_batches_free(struct append_op *op);

/* The `cancel` of a new op. */
void append_cancel(struct op *op);

/* After a build has returned PENDING. Calls `build_again` when the schemas are there, or ends in
 * op->finish. Inside the monitor, after op_enter. */
void append_await_schemas(struct append_op *op, void (*build_again)(struct append_op *op));

/* Waits until the partition takes writes, and calls `then`, perhaps from inside. A failure ends in
 * op->finish. Inside the monitor, after op_enter. */
void append_await_writable(struct append_op *op, int32_t partition, enum client_write_kind kind,
                           void (*then)(struct append_op *op));

/* Both end in op->finish, perhaps from inside. Inside the monitor, after op_enter. Conditions need
 * READ and acks=all. Their other errors are those of partition_append.conditions. */
void append_send(struct append_op *op);
void append_refuse(struct append_op *op, enum error error);

#endif
