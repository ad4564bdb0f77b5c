/* SPDX-License-Identifier: Apache-2.0 */
/* The operations of the rows that ask a partition's leader. Such a row supplies only the request
 * that fetches batches. Private to fs/sources. Inside the monitor.
 *
 *     .-- the same fetch is under way --.
 *   read --> its turn --> fetch --> batches --> over a slow link: the next fetch starts at once
 *                          '-- a new leader: its positions first (remote.h), and the reader's place
 */
#ifndef FS_LEADER_H
#define FS_LEADER_H

#include "base/table.h"
#include "client/fetch.h"
#include "fs/sources/rows.h"

/* The parameters of a fetch. The struct is hashed as bytes, so it has no padding. */
struct fetch_key {
    struct uuid topic_id;
    int64_t index, offset;
    uint64_t text;
};

/* A request for a reader. It outlives a read that is stopped. */
struct fetch {
    struct client_request request;
    struct source *source;        /* Its inode is referenced. */
    struct source_cursor *cursor; /* NULL: it is dropped, and freed when the request ends. */
    struct source_read *read;     /* NULL: no read waits for it. */
    const struct fetch_protocol *protocol; /* NULL: it checks the reader's place. */
    bool is_ahead; /* No read has asked for it, and it gets one attempt only. */
    struct source_point at;
    int32_t max_bytes;
    struct remote_partition known; /* At the last attempt. */
    int64_t asked_ms, took_ms;
    uint64_t number; /* Of the last attempt, in sources.fetch_count. 0: none was sent. */
    uint32_t references;

    /* See shared_fetch.c. */
    struct fetch_key key;
    UT_hash_handle hh;  /* In sources.offered, while reads may join. */
    struct list joined; /* struct source_read.joined_link. */

    /* Set by the protocol. Positions are the file's. */
    struct slice records; /* In the request's frame. The last batch may be cut short. */
    uint64_t first_text;  /* The text position of the first batch. */
    uint64_t text_start;  /* The log's start; set if the point lies before it. */
    bool is_below_start;  /* The anchor's record is gone, wherever its text position lies. */
    bool has_anchor_text;
    uint64_t anchor_text; /* Where the leader has found the anchor's record. */
    int64_t shifted_ns;   /* For source_batches. */
    struct failure miss;
    struct client_fetch kafka; /* For kafka.c. */
};

static inline struct fetch *fetch_of(struct client_request *request)
{
    return container_of(request, struct fetch, request);
}

struct fetch_protocol {
    int16_t api_key, version;
    enum error (*fill)(struct fetch *);              /* The request's body, before each attempt. */
    enum error (*error_of)(struct client_request *); /* It also sets the fetch's results. */
    /* Gives the window its holes. It may shorten fetch.records. */
    enum error (*holes_find)(struct fetch *, struct batch_window *);
};

/* ---- leader_read.c ---- */

/* The result of a read at the end. */
struct source_batches leader_no_batches(const struct source_read *read);
void leader_read(struct source_read *read);
/* Ends the read if the log was cut before the reader's place. Otherwise another attempt follows. */
void leader_place_check(struct source_read *read);
void leader_read_stop(struct source_read *read);

/* ---- leader_extent.c ---- */

struct source_extent leader_extent(const struct source *source);
int64_t leader_figure(const struct source *source, enum source_figure figure);
bool leader_is_settled(const struct source *source);
void leader_find(struct source_find *find);
void leader_wait(struct source_wait *wait, struct source *source, int64_t offset);

#define LEADER_OPS                                                                                 \
    .extent = leader_extent, .figure = leader_figure, .is_settled = leader_is_settled,             \
    .find = leader_find, .refresh = source_find_start, .read = leader_read, .wait = leader_wait,   \
    .supply = leader_supply

/* ---- shared_fetch.c ---- */

/* Other reads may join the fetch of this one, until it is withdrawn. That may be repeated. */
void shared_fetch_offer(struct fetch *fetch, const struct source_read *read);
void shared_fetch_withdraw(struct fetch *fetch);

/* False: the read has to fetch for itself. Otherwise it gets another attempt at its deadline. */
bool shared_fetch_join(struct source_read *read);
void shared_fetch_leave(struct source_read *read); /* Accepts one that has not joined. */

/* Whether a successful fetch answers a read that has joined it. Records do. An end does only if it
 * was asked for after the read began, since a record may have been acknowledged in between. */
bool shared_fetch_answers(const struct fetch *fetch, const struct source_read *read);

/* ---- pacing.c ---- */

/* False: the read is queued, and gets another attempt in its turn or at its deadline. */
bool pacing_turn_take(struct source_read *read);
void pacing_turn_leave(struct source_read *read);

/* How much the reader asks for next. */
int32_t pacing_fetch_bytes(const struct source_read *read);

/* The read has got batches. True: those behind them should be fetched ahead. */
bool pacing_arrived(const struct source_read *read, const struct batch_run *run);

void pacing_streaming_set(struct source_cursor *cursor, bool is_streaming);

/* Whether the read is at the end without asking. */
bool pacing_end_is_known(const struct source_read *read);

#endif
