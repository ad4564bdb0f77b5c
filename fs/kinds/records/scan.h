/* SPDX-License-Identifier: Apache-2.0 */
/* Hands the committed records of one partition between two offsets to a function on a pool thread.
 * It works with every source, and either delivers each record once or fails.
 *
 *   scan_start --> read --> `record` for some megabytes (pool thread) --> `done` --> scan_close
 *        ^          ^-----------------'                                     |
 *        '--------------------- after a pause, or for another range --------'
 *
 * Inside the monitor, except for `record`. */
#ifndef FS_SCAN_H
#define FS_SCAN_H

#include "base/procedure.h"
#include "fs/sources/source.h"
#include "record/walk.h"

/* Zero-initialised. */
struct scan {
    struct source *source;          /* Bound. The owner holds its inode until scan_close. */
    const struct principal *caller; /* NULL: no rights are checked. */
    int64_t offset;                 /* The next record. The scan advances it. */
    int64_t limit_offset;           /* At most an end that source_find has told. */
    /* Ties derived data to the log. Save it with the data, and set it before a later scan: that
     * scan fails with SCAN_CUT if the log has lost those records, even if its range is empty. */
    struct client_place place;
    bool is_brief;          /* A caller waits for a few records, so the thread does not give way. */
    bool takes_uncommitted; /* It also works on a mount that shows uncommitted records. */
    /* On a pool thread, one call at a time. The slices end with the call. Any error ends the scan
     * before this record. After PENDING, scan_start offers the record again without a new read. */
    enum error (*record)(struct scan *scan, const struct record *record);
    /* Once for each start, never from inside. It may start, close or free the scan. */
    void (*done)(struct scan *scan);

    /* Results. NONE: `offset` has reached the limit. STALE: see `loss`, or else the topic is
     * deleted. INTERRUPTED: it was stopped, or the mount closes. */
    enum error error;
    enum {
        SCAN_WHOLE,
        SCAN_REMOVED, /* The log now starts behind `offset`. source_find tells where. */
        SCAN_CUT,     /* The log may have lost records before `place`. Drop all derived data. */
    } loss;
    char reason[REASON_BYTES]; /* For `.errors`. Empty: the error says it all. */
    bool has_transactions;     /* It has met a batch of a transaction. */
    bool is_refused;           /* The error is that of `record`. */
    bool is_running;

    /* Private. */
    enum { SCAN_WAITING, SCAN_WALKING, SCAN_ENDING } step;
    atomic_bool is_stopped;
    bool has_window, has_walk;
    bool had_reached; /* The source reached the limit before this read. */
    uint32_t stalls;  /* Reads in a row that brought nothing new. */
    int64_t read_offset, paused_offset, batch_end;
    int64_t lag_until_ms;
    struct source_cursor cursor;
    struct source_read read;
    struct source_find find;
    struct batch_window window;
    struct record_walk walk;
    struct codec_context codecs;
    struct work work;
    enum work_class class;
    bool is_cold; /* The next batch is not cached. */
    struct task task;
    struct timer timer;
    struct procedure *waiter;
};

#define SCAN_UNCOMMITTED_REASON                                                                    \
    "these files show committed records only: use a mount without isolation=read_uncommitted"

/* The tree waits for a running scan as for an op. A mount that shows uncommitted records gets
 * NOT_PERMITTED. */
void scan_start(struct scan *scan);

/* Makes `done` come soon. Accepts a scan that is not running. */
void scan_stop(struct scan *scan);

/* Runs a scan and closes it. Returns scan->error, which a cancel sets unless the scan has failed.
 * A cancel also closes the source at once, because the scan may end after the node has closed its
 * partitions. It uses `done`. */
enum error scan_await(struct procedure *self, struct scan *scan);

/* Frees the buffers of a scan that is not running. It can be started again, with any source. */
void scan_close(struct scan *scan);

/* Whether data with this place needs a scan before it is trusted, because the log may be cut. */
bool scan_place_is_due(struct source *source, struct client_place place);

#endif
