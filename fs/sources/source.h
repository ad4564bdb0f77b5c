/* SPDX-License-Identifier: Apache-2.0 */
/* Where the records of a partition come from: a replica on this node, another node, or any Kafka.
 * Each is a row of `struct source_ops`. The kinds of file call the functions below and ask for
 * abilities. They never learn the row, which may change between two calls.
 *
 * To read the batches from an offset on:
 *
 *   source_cursor_open
 *   .-> read.at = source_point_at(source, offset) --> source_read_start --> done
 *   '-- source_read_end <-- batch_window_next on read.batches.window, in a pool thread
 *
 * Inside the monitor, except where said. */
#ifndef FS_SOURCE_H
#define FS_SOURCE_H

#include "client/damage.h"
#include "client/place.h"
#include "fs/sources/batch_window.h"
#include "fs/sources/lag.h"
#include "fs/sources/leader_watch.h"
#include "fs/sources/remote.h"
#include "fs/tree/tree.h"
#include "handle/ask/backend.h"
#include "log/lookup.h"
#include "partition/partition.h"

/* How long `ls` waits for a leader: longer than a dead one takes to be replaced. */
enum { PARTITION_STAT_WAIT_MS = 3000 };

/* One partition, as an inode sees it. Zero it, and call source_bind. */
struct source {
    const struct source_ops *_Atomic ops; /* The last choice. Any thread. */
    struct tree *tree;
    struct inode *inode; /* It owns the source, and lies in the partition's topic. */
    struct uuid topic_id;
    int32_t index;
    struct client_place place; /* The inode's reader, marks and size rely on these records. */
    /* An offset and its text position. The next row, or the next program, counts on from there. */
    bool has_anchor;
    int64_t anchor_offset;
    uint64_t anchor_text;

    /* Private. */
    uint32_t stale_cursors;      /* While there are any, a replica that lags is read. */
    struct partition *replica;   /* Counted. NULL: this node has none that can be read yet. */
    uint32_t copies;             /* The replica's partition_copies when it was chosen. */
    int64_t shift;               /* The replica's text positions less the file's. */
    uint64_t detours;            /* sources.detours when that shift was last confirmed. */
    struct measuring *measuring; /* Owned; NULL unless that shift waits for the disk. */
};

struct source_extent {
    enum error error; /* PENDING, or the log is offline. The state is UNKNOWN then. */
    enum {
        EXTENT_UNKNOWN,
        EXTENT_UNUSED,     /* Nothing was ever stored, and all numbers are 0. */
        EXTENT_REMEMBERED, /* Only the end is known, from an anchor. */
        EXTENT_KNOWN,
    } state;
    uint64_t text_start, text_end;
    int64_t end_offset; /* Behind the last record that the mount shows. */
    struct partition_offsets offsets;
    bool may_lag;   /* The replica has not heard yet which of its records are committed. */
    bool is_tiered; /* False where the source does not know. */
};

/* Numbers that cost more than the extent, or that a source may lack. */
enum source_figure {
    /* Only a replica knows it. Unlike the extent, it does not make a follower ask for a newer one.
     */
    FIGURE_END_OFFSET,
    FIGURE_DISK_BYTES,
    FIGURE_DISK_START_OFFSET,
    FIGURE_LARGEST_TIME,
    FIGURE_NEWEST_TIME,
    FIGURE_CLEANED_OFFSET, /* Compaction has removed no record from this offset on. */
    FIGURE_COMPACTED_TO,   /* See partition_compacted_to. */
};

/* Brings the extent up to date, and finds offsets and times. The disk is waited for without a
 * limit, as by a call on a local file. Zero-initialised. */
struct source_find {
    struct source *source;
    uint32_t place_count;
    struct source_place places[SOURCE_PLACES_MAX];
    int64_t age_ms;     /* Without places, a younger extent is good enough. */
    int64_t timeout_ms; /* For other nodes and the bucket. */
    bool only_opens;    /* Waits for the disk only, and asks no other node. */
    bool makes_log;     /* A replica that has no log yet gets one. */
    /* The extent may lack acknowledged records. NONE waits for them, and fails after the timeout.
     * SHORT waits out an election, and then goes on in doubt unless a place depends on the end. */
    enum source_lag_allowed { LAG_ANY, LAG_SHORT, LAG_NONE } allowed_lag;
    void (*done)(struct source_find *find);
    enum error error;       /* Results. UNKNOWN_TOPIC_OR_PARTITION: the topic is deleted. */
    struct failure miss;    /* Set if an object in the bucket is the reason. */
    const char *lag_reason; /* Set if `allowed_lag` is the reason. */
    bool is_in_doubt;       /* With LAG_SHORT: it has succeeded, but the end is not proved. */
    struct source_lag lag;  /* For further calls of source_lag_check. */

    /* Private. */
    struct leader_end *leader_end;
    int64_t lag_delay_ms;
    int64_t deadline_ms;
    struct timer timer;
    struct log_lookup lookup;
    struct remote_look look;
};

/* A source keeps this state between the reads of one reader. */
struct source_cursor {
    struct source *source;      /* NULL: it is not open. */
    struct client_place *place; /* The reader relies on the records before it. */
    bool needs_true_end;        /* A read fails at an end that may be too early. */

    /* Private. */
    bool accepts_stale;
    /* The records that were acknowledged before the open lie before it. INT64_MAX: the end is in
     * doubt. -1: the open was not judged. */
    int64_t proved_offset;
    int64_t doubt_until_ms; /* Monotonic: until then a reader in doubt waits at the end. */
    struct source_lag lag;
    struct list link;
    struct client_place own_place;
    int32_t fetch_bytes;   /* Grows while the reader goes straight on. 0: begin anew. */
    int32_t batch_bytes;   /* The size of a batch in the last fetch. */
    int64_t next_offset;   /* Behind the last fetch; 0: there was none. */
    int64_t round_trip_ms; /* The duration of the last fetch. */
    bool is_streaming;     /* The last fetch followed the one before. */
    bool has_sought;       /* The last fetch was for a seek. */
    struct fetch *ahead;   /* The fetch behind the last one. May be NULL. */
};

/* Where a reader is. The anchor counts if it is known, since compaction moves text positions. */
struct source_point {
    uint64_t text;
    struct text_anchor anchor;
    /* A program has sought this byte position in a file that begins at `first_offset`. */
    bool is_sought;
    int64_t first_offset;
};

struct source_batches {
    /* Owned. The first batch may begin before the point. Empty: the point is the end. */
    struct batch_window window;
    int64_t first_offset; /* That of the first batch. */
    uint64_t first_text;  /* The text position of the first batch. */
    uint64_t text;        /* That of the point by now, or of the log's start if that is later. */
    uint64_t start_text;  /* That of the log's start, if the leaders know text positions. */
    bool below_start;     /* The point has moved to the log's start. */
    uint32_t moves;       /* For text_anchor.moves. */
    int64_t shifted_ns;   /* See partition_text_shifted_ns. By this node's clock. */
    int64_t end_offset;   /* The partition's end, as it was known before. */
    uint64_t end_text;    /* The same as a text position, from a live extent. */
};

/* Zero-initialised. It can be started again after `done`. */
struct source_read {
    struct source_cursor *cursor;
    struct source_point at;
    size_t wanted_bytes;     /* A hint for the size of a reader's first fetch. */
    bool is_seek;            /* The reader may need no more than `wanted_bytes`. */
    bool is_optional;        /* The reader can do without, so damage is not waited out. */
    bool only_reads_batches; /* It changes none of their bytes, so others may have them too. */
    int64_t limit_offset;    /* Batches before it may be fetched ahead. */
    const struct principal *caller; /* NULL: no rights are checked. */
    /* How old the knowledge may be that the partition ends at the point. */
    enum { END_OF_NOW, END_RECENT, END_AS_FOUND } end;
    void (*done)(struct source_read *read);

    /* Results. STALE: the topic is deleted. OFFSET_OUT_OF_RANGE: the log has lost records that the
     * reader relies on. */
    enum error error;
    struct source_batches batches; /* The owner takes them over. */
    bool has_skipped;              /* A leader no longer had the record at the point. */
    int32_t epoch;                 /* The epoch of the last leader asked. */
    int64_t cut_offset;            /* The first lost record; -1: not known. */
    struct failure miss;           /* Set if an object in the bucket is the reason. */
    const char *lag_reason;        /* Set if `needs_true_end` is the reason. */
    struct client_damage damage;   /* The sender and the place of the last answer. */

    /* Private. */
    struct tree *tree;
    int64_t deadline_ms;
    int32_t least_bytes; /* The first batch is so large, or less holds no record. */
    int32_t asked_bytes; /* The limit of the fetch that brought the batches; 0: none did. */
    bool has_fetched;
    bool must_look;           /* The leader did not know its end, so it is asked again. */
    int64_t repeats_until_ms; /* 0: it was not repeated yet. */
    bool is_repeated;
    struct timer repeat_timer;
    struct log_lookup lookup;
    struct remote_look look;
    struct fetch *fetch; /* It waits for this one. */
    bool has_joined;     /* It waits for the fetch of another read. */
    struct list joined_link;
    bool fetches_alone;      /* Such a fetch has failed. */
    uint64_t fetches_before; /* sources.fetch_count at the start. */
    enum { TURN_NONE, TURN_QUEUED, TURN_TAKEN } turn;
    struct list turn_link;
    struct timer turn_timer;
    int32_t turn_node_id;
};

/* Waits at the end of a partition. Zero-initialised. */
struct source_wait {
    void (*woken)(struct source_wait *wait); /* Once, never from inside. There may be more now. */
    bool is_waiting;
    int64_t end_offset; /* Result: the partition reaches so far. -1: not known. */

    /* Private. */
    struct tree *tree;
    void (*stop)(struct source_wait *wait); /* Set by the row. */
    struct partition *replica;              /* Counted, while it is waited for. */
    struct partition_wait growth;
    struct leader_watch watch;
    struct timer timer;
    int64_t delay_ms;
    int64_t watched_ms; /* Monotonic: when the watch began. */
    bool was_woken;
};

struct source_supply;

/* A row. The functions of the same names below say what each operation does. */
struct source_ops {
    bool has_live_extent; /* The extent is always that of now, without a find. */
    struct source_extent (*extent)(const struct source *);
    int64_t (*figure)(const struct source *, enum source_figure);
    bool (*is_settled)(const struct source *);
    void (*find)(struct source_find *);
    void (*refresh)(struct source_find *);
    void (*read)(struct source_read *);
    void (*wait)(struct source_wait *, struct source *, int64_t offset);
    void (*supply)(struct source_supply *, struct source *); /* See supply.h. */
    /* The rest may be NULL. */
    bool (*is_current)(const struct source *);
    bool (*has_grown)(const struct source *, const struct source_batches *);
    enum error (*read_direct)(struct source_cursor *, const struct source_point *,
                              struct source_batches *, bool *ret_is_cold);
    void (*suspect)(struct source_cursor *, uint64_t text);
    struct log *(*log)(const struct source *);
    const struct fetch_protocol *protocol; /* For a row that reads through leader.h. */
};

/* ---- a partition ---- */

/* Chooses the row, and returns `source`. Call it in each visit to the monitor, because replicas
 * come and go. The operations that wait choose again by themselves. */
struct source *source_bind(struct source *source, struct tree *tree, struct inode *inode,
                           int32_t index);
/* Accepts one that is closed or was never bound. */
void source_close(struct source *source);

/* For a partition without an inode. It tells only offsets and figures, until the monitor is left.
 */
void source_glance(struct source *ret_source, struct tree *tree, const struct uuid *topic_id,
                   int32_t index);

static inline struct source_extent source_extent(const struct source *source)
{
    return source->ops->extent(source);
}

/* -1: not known. */
static inline int64_t source_figure(const struct source *source, enum source_figure figure)
{
    return source->ops->figure(source, figure);
}

/* False for a moment after the node has started: it does not know yet which records are committed,
 * and would show too few. */
static inline bool source_is_settled(const struct source *source)
{
    return source->ops->is_settled(source);
}

/* Whether the extent is right without a find. */
static inline bool source_is_current(const struct source *source)
{
    return source->ops->is_current != NULL && source->ops->is_current(source);
}

/* Whether the extent of now has every acknowledged record, by a replica or a recent answer. */
bool source_end_is_proved(const struct source *source);

/* Whether records have come since the read of these batches, for which no wait would be woken. */
static inline bool source_has_grown(const struct source *source,
                                    const struct source_batches *batches)
{
    return source->ops->has_grown != NULL && source->ops->has_grown(source, batches);
}

/* The log beside which a cache may be saved. NULL: there is none. */
static inline struct log *source_log(const struct source *source)
{
    return source->ops->log == NULL ? NULL : source->ops->log(source);
}

static inline void source_anchor_set(struct source *source, int64_t offset, uint64_t text)
{
    source->has_anchor = true;
    source->anchor_offset = offset;
    source->anchor_text = text;
}

/* The partition's last setback (catalog/setback.h). 0: none, or its topic is deleted. */
int32_t source_setback_epoch(const struct source *source);

/* `done` comes once, perhaps from inside. All stops accept what is not under way. */
void source_find_start(struct source_find *find);
void source_find_stop(struct source_find *find);

/* A find after a wait. It only brings the extent up to date, and waits for no disk. */
static inline void source_refresh_start(struct source_find *find)
{
    find->source->ops->refresh(find);
}

/* No record before `offset` is left to read. A live extent wakes the wait at its next change, so
 * the caller looks at it first. */
void source_wait_start(struct source_wait *wait, struct source *source, int64_t offset);
void source_wait_stop(struct source_wait *wait);

/* ---- a reader ---- */

/* `is_alone`: no other reader has the inode, so the reader may use source.place. */
void source_cursor_open(struct source_cursor *cursor, struct source *source, bool is_alone);
void source_cursor_close(struct source_cursor *cursor);
/* The reader wants this node's copy, even if it lags. */
void source_cursor_accept_stale(struct source_cursor *cursor);

/* Judges the reader by the find of its open. A proved end spares it any failure for silence. A
 * reader in doubt gets all that the node has, and then fails unless the end is proved by then. */
void source_cursor_judge(struct source_cursor *cursor, const struct source_find *find);
/* The same without a find: the present extent is proved, or it is in doubt. */
void source_cursor_prove(struct source_cursor *cursor);
void source_cursor_doubt(struct source_cursor *cursor);

static inline bool source_cursor_is_in_doubt(const struct source_cursor *cursor)
{
    return cursor->proved_offset == INT64_MAX;
}

/* The reader relies on the records before `offset`, none of which is newer than `epoch`. After a
 * setback it reads no more until that is checked. */
void source_cursor_rely(struct source_cursor *cursor, int64_t offset, int32_t epoch);

/* Whether the reader's place has to be checked with the leader before it reads on. */
bool source_cursor_is_due(const struct source_cursor *cursor);
/* Whether the catalog has told of a setback since that check. */
bool source_cursor_is_set_back(const struct source_cursor *cursor);

/* The memory that is fetched ahead for the reader, and the call that frees it. With `asks_less` the
 * reader's fetches begin small again. */
size_t source_cursor_bytes(const struct source_cursor *cursor);
void source_cursor_rest(struct source_cursor *cursor, bool asks_less);

/* `offset` must not lie behind the end of the extent. */
struct source_point source_point_at(const struct source *source, int64_t offset);

/* `done` comes once, perhaps from inside, and within the mount's timeo unless the disk hangs. */
void source_read_start(struct source_read *read);
/* Stops the read, or says that its batches are used. Only then does another read get its turn. */
void source_read_end(struct source_read *read);
/* The batches held no record behind the point, so the next start asks for more. False: that does
 * not help any more, and `damage` says so. */
bool source_read_widen(struct source_read *read);
/* Fills `damage` for a batch that the reader could not decode. `offset` may be -1. */
void source_read_blame(struct source_read *read, int64_t offset);
/* Whether the error may come from this node's disk, and another replica is in sync. */
bool source_has_spare(const struct source *source, enum error error);
/* Call it after a failed read. True: start the read again, because another replica is about to take
 * over. */
bool source_read_repeats(struct source_read *read, enum error error);
/* Whether damage between these offsets has made the byte positions behind it uncertain. */
bool source_holes_move_text(const struct source *source, int64_t offset, int64_t end_offset);

/* The next three are called outside the monitor. */
static inline bool source_reads_direct(const struct source *source)
{
    return source->ops->read_direct != NULL;
}

/* Reads in this thread. PENDING: it takes source_read_start, unless *ret_is_cold is set. Then it
 * needs the disk, which it waits for only if that pointer is NULL. */
static inline enum error source_read_direct(struct source_cursor *cursor,
                                            const struct source_point *at,
                                            struct source_batches *ret_batches, bool *ret_is_cold)
{
    const struct source_ops *ops = cursor->source->ops;
    return ops->read_direct == NULL ? ERROR_PENDING
                                    : ops->read_direct(cursor, at, ret_batches, ret_is_cold);
}

/* A batch at or soon behind this position is damaged. The source checks its disk, if it has one. */
static inline void source_suspect(struct source_cursor *cursor, uint64_t text)
{
    const struct source_ops *ops = cursor->source->ops;
    if (ops->suspect != NULL)
        ops->suspect(cursor, text);
}

/* ---- the whole mount ---- */

/* Chooses the cluster's row, for tree_setup. Any thread. */
const struct abilities *cluster_abilities(const struct broker *broker);

void sources_init(struct tree *tree);
/* After tree_done. */
void sources_done(struct tree *tree);

/* Takes an anchor of the previous program, unless the log has lost it. It may leave the monitor. */
void sources_anchor_resume(struct tree *tree, const struct uuid *topic_id, int32_t index,
                           int64_t offset, uint64_t text);

/* False while one of the topic's logs is being opened or is lent. Both pointers may be NULL. */
bool topic_logs_wait(struct tree *tree, const struct catalog_topic *topic,
                     struct log_lookup *lookup);

/* For the few operations that are no ops: while the partition's log is being opened or is lent, the
 * thread leaves the monitor and waits, but not for other nodes. Only on a thread of the mount. */
void tree_block_for_log(struct tree *tree, const struct uuid *topic_id, int32_t index);

#endif
