/* SPDX-License-Identifier: Apache-2.0 */
/* One partition's records on disk, in Apache Kafka's own format (see log/README.md): a directory
 * `<topic>-<partition>` of segments, indexes, producer snapshots, leader epochs and
 * partition.metadata.
 *
 *   log_start_offset            visible.offset                end_offset
 *        |  segment  |  segment  |      active segment          |
 *        [ batch batch | batch ... batch | batch . batch . batch ]
 *                                 ^ readers stop here (the high watermark)
 *
 * The log knows no role and no replication: `visible` is what its owner (partition) last declared
 * committed. Calls are made inside the monitor (base/executor.h), with three exceptions. Any thread
 * may use a slice, and run a write or a sync. A call that blocks is made outside, by a thread that
 * has the log to itself. A call that takes a lookup blocks only without one (lookup.h).
 *
 * Damage: a torn tail, as crashes leave it, is cut off at open. What no crash explains (sound
 * batches behind it, a batch that was written whole, anything missing or unsound below the recovery
 * point) is never cut and never served: open succeeds, `log_damage` says where, and no offset is
 * given twice (damage.h). After any failed write or sync the log is `failed`: reads of visible
 * records go on, appends answer STORAGE (DISK_FULL heals by itself: the next append that finds
 * space works again, the partial tail being cut first); a failed sync is final until the log is
 * opened again. */
#ifndef BROKER_LOG_LOG_H
#define BROKER_LOG_LOG_H

#include "base/executor.h"
#include "base/storage.h"
#include "base/uuid.h"
#include "log/lookup.h"
#include "record/validate.h"

/* Topic configuration the log obeys; the names are Kafka's topic configs. -1: no limit. */
struct log_config {
    int64_t segment_bytes;
    int64_t segment_ms;
    int64_t segment_jitter_ms;
    int64_t segment_index_bytes;
    int64_t index_interval_bytes;
    int64_t retention_ms;
    int64_t retention_bytes;
    int64_t file_delete_delay_ms;
    int64_t producer_id_expiration_ms;
    bool delete_enabled;  /* cleanup.policy contains "delete". */
    bool compact_enabled; /* It contains "compact": offsets may be missing between batches. */
    int64_t min_compaction_lag_ms;
    int64_t max_compaction_lag_ms;
    int64_t delete_retention_ms;
    double min_cleanable_ratio; /* min.cleanable.dirty.ratio. */
    bool remote_enabled;        /* remote.storage.enable: segments may give way to pieces. */
    int64_t local_retention_ms; /* These two count with remote_enabled. Negative: no limit. */
    int64_t local_retention_bytes;
};

struct arena;
struct log;
struct piece_source;
struct resume_point;
struct segment; /* Counted; see log_slice. */

/* Where a damaged batch was found; offset -1: none. */
struct log_damage {
    int64_t offset; /* First offset that cannot be served. */
    int64_t segment_base_offset;
    uint64_t position;
    int64_t end_offset; /* Records can be served again from here on. */
};

struct log_open_options {
    struct storage *storage;
    struct executor *executor; /* Clocks only. */
    const char *directory;     /* "orders-3", relative to the storage's root. */
    struct log_config config;
    struct uuid topic_id;   /* Written to partition.metadata; a different id there:
                               INCONSISTENT_TOPIC_ID, as when a crash before the first sync left
                               it cut short. Zero: take what is there. */
    bool create;            /* Make it when absent; else NOT_FOUND. */
    bool clean;             /* The last stop was clean: trust lengths and indexes, scan nothing. */
    int64_t recovery_point; /* Else: everything below this offset was synced; scan from here. */
    int32_t leader_epoch;   /* The latest the owner has heard of: a batch above the recovery point
                               may be the first of any epoch up to it, though the epoch file, which
                               is synced with the batch, does not know. */
    int64_t log_start_offset;    /* From the checkpoint; -1 or below the first segment: the first
                                    segment's base. */
    uint64_t text_start;         /* The text position of the first record: not 0 where the log takes
                                    the place of another that readers have open. */
    uint64_t text_left_out;      /* How much further it is than among committed records. */
    struct piece_source *source; /* See tier.h. May be NULL. */
    uint64_t era; /* Changes when another program has run on the data directory. A list of segments
                     from another era is made anew. 0: unknown, and any list counts. */
};

/* Opens or makes the log (blocks). Missing or damaged index files are rebuilt from the segment;
 * producer state is loaded from the newest valid snapshot and the batches behind it. */
enum error log_open(const struct log_open_options *options, struct log **ret_log,
                    struct failure *failure);

/* When `clean` writes the producer snapshot and writes and syncs the index files (blocks; the
 * records must have been synced by the caller). Segments still referenced by slices live on.
 * Accepts NULL. */
void log_close(struct log *log, bool clean);

/* Closes without writing anything: the directory was renamed away because the partition was
 * deleted. Accepts NULL. */
void log_discard(struct log *log);

/* ---- what is there ---- */

int64_t log_start_offset(const struct log *log);
int64_t log_end_offset(const struct log *log);
int64_t log_synced_offset(const struct log *log); /* Everything below is on stable storage. */
/* What to checkpoint for the next log_open: below it index files are on stable storage too. */
int64_t log_recovery_point(const struct log *log);
int64_t log_visible_offset(const struct log *log);
int64_t log_size_bytes(const struct log *log); /* All .log files, and pieces. */
uint32_t log_segment_count(const struct log *log);
struct log_damage log_damage(const struct log *log);

/* Reads about `max_bytes` of batches with their checksums, from one at or before `offset` on
 * (blocks). *ret_damage says where the first is that changed since it was written; offset -1: none
 * has. What is behind it is sound for all one knows. Indexes that fail their check are rebuilt. An
 * error is the disk's or memory's: nothing is known. */
enum error log_verify(struct log *log, int64_t offset, size_t max_bytes,
                      struct log_damage *ret_damage);
/* Once it returns, the next log_open finds that damage, whatever stop there is before it (blocks).
 */
enum error log_damage_remember(struct log *log, const struct log_damage *damage);

/* What log_open cut off as a torn tail. */
uint64_t log_tail_cut_bytes(const struct log *log);
struct uuid log_topic_id(const struct log *log);
/* For small files that others keep in the log's directory. `ret_path` has FILE_PATH_BYTES. */
struct storage *log_file_path(const struct log *log, const char *name, char *ret_path);
/* A checksum that appends leave alone. It changes when records are removed or replaced, and when
 * the log is opened again. */
uint32_t log_generation(const struct log *log);
void log_configure(struct log *log, const struct log_config *config);

/* ---- appending (leader and follower) ---- */

/* Gives a validated batch its offsets and leader epoch, which lie outside its CRC, and reads its
 * header anew. */
enum error log_batch_number(uint8_t *batch, size_t size, int64_t base_offset, int32_t leader_epoch,
                            struct batch_facts *facts);

/* One write under way. At most one of a log at a time. Until it has ended the log is read, synced
 * and compacted as ever; whoever cuts, rolls, finishes or closes it waits for the end. */
struct log_write;

/* Inside the monitor: takes the first of `batches`, which are numbered and in order, and those
 * behind it that go into the file with the same write: *ret_count. They and their bytes stay as
 * they are until the end. Rolls when Kafka's LogSegment.shouldRoll would. CORRUPT_MESSAGE where a
 * base offset is below the end, FENCED_LEADER_EPOCH when a later epoch has written to the log. */
enum error log_write_begin(struct log *log, const struct batch_facts *const *batches,
                           uint32_t count, struct log_write **ret_write, uint32_t *ret_count);
/* Outside, in any thread: into the page cache. */
void log_write_run(struct log_write *write);
/* Inside: all of them are in the log, or none is after an error and unless it `counts`. Frees it.
 */
enum error log_write_end(struct log *log, struct log_write *write, bool counts);

/* Cuts every record at `offset` and above, with the batch that holds it (Kafka: truncateTo). Below
 * the visible offset only after an unclean election: slices in readers' hands then end early, and
 * text positions go back. Producer state and epochs go back with it. Syncs the
 * cut (blocks). A recovery point above `offset` must
 * have been checkpointed away before: the next open would take what is missing for damage. After an
 * error the log is failed. */
enum error log_truncate(struct log *log, int64_t offset);

/* Where log_truncate to `offset` would end the log. At a gap this is only a lower bound. */
int64_t log_truncates_to(struct log *log, int64_t offset, struct log_lookup *lookup);

/* An offset that the files reach at every step of log_truncate to `offset`. With a higher recovery
 * point, a crash during the cut could look like damage. */
int64_t log_truncation_floor(struct log *log, int64_t offset, struct log_lookup *lookup);

/* Drops all records; the next offset is `offset` (Kafka: truncateFullyAndStartAt; blocks). As
 * above: a recovery point above `offset` must have been checkpointed away before, or the next open
 * takes the log for damaged. */
enum error log_reset(struct log *log, int64_t offset);

/* ---- sync: group commit is the caller's ---- */

/* A position in the segment that begins at base_offset; -1: none. */
struct log_durable_point {
    int64_t base_offset;
    uint64_t position;
};

/* What one sync covers; filled by log_sync_begin. Zero-initialised before. */
struct log_sync {
    struct log *log;
    int64_t end_offset;          /* Covered when it succeeds. */
    struct segment *segments[8]; /* Referenced; dirty .log files, oldest first. */
    uint32_t segment_count;
    uint32_t index_mask; /* Bit i: segments[i] was sealed, its index files go along. */
    uint32_t empty_mask; /* Bit i: those files are empty, so they have no pages to write back. */
    bool directory;      /* A file was made or renamed since the last sync. */
    bool parent;         /* The log's directory was made, and partition.metadata in it. */
    bool epochs;         /* leader-epoch-checkpoint was written. */
    bool list;           /* The list of segments was written. */
    struct log_durable_point reach; /* The log's end, if the sync covers all of it. */
    uint64_t range_at, range_size;  /* Only log_sync_begin_range sets these. */
    uint64_t ticket;                /* To be written; 0: none, or it could not be. */
    bool ticket_written;
    bool resume_indexes; /* The active segment's index files go along. */
    bool resume_list;    /* So does the list of segments. */
    /* Owned; NULL: none is due. The log must not be cut or rewritten before this sync has run. */
    struct resume_point *resume;
    enum error resume_error; /* The point is not written, and the log stays sound. */
    enum error error;
};

/* What a clean close would write (final index entries, producers) is written now, so that the next
 * log_sync takes it along: many logs are then closed for the price of one sync. Nothing is appended
 * any more. An error is told again by log_close. */
void log_finish(struct log *log);

/* Lets the next sync write a resume point also after few bytes, because the log may stay idle. */
void log_resume_want(struct log *log);

/* Whether log_sync_begin would find work. */
bool log_needs_sync(const struct log *log);
/* False when nothing is unsynced. At most one sync of a log is under way at a time. */
bool log_sync_begin(struct log *log, struct log_sync *sync);
/* Whether the sync that has begun should give the log a ticket, without which it cannot use the
 * journal. A log's first sync gives none: many logs are written only once. */
bool log_sync_lacks_ticket(const struct log_sync *sync);
void log_sync_add_ticket(struct log_sync *sync, uint64_t ticket);
/* On a pool thread, outside the monitor: fdatasync of the files, fsync of the directory. Sets
 * sync->error. */
void log_sync_run(struct log_sync *sync);
/* The same for many logs at once, on a pool thread: storage_write_back of all that log_sync_run
 * would sync. After the second call storage_sync_all takes the place of log_sync_run; sync->error
 * tells which of them failed already. */
void log_sync_write_back(struct log_sync *sync, bool wait);
/* Writes the resume point after storage_sync_all, on a pool thread. */
void log_sync_conclude(struct log_sync *sync);
/* About so many bytes were neither synced nor written back. */
uint64_t log_unwritten_bytes(const struct log *log);
/* Begins a sync that only writes the oldest `bytes` of those back. It makes nothing durable, but
 * fails like any sync. False when there are none. */
bool log_sync_begin_range(struct log *log, uint64_t bytes, struct log_sync *sync);
/* Whether it takes nothing until it is opened again. */
bool log_has_failed(const struct log *log);
/* For a sync that has failed, when log_sync_end has to come later. */
void log_fail(struct log *log);

/* Back inside: advances synced_offset, or marks the log failed for good; returns sync->error. */
enum error log_sync_end(struct log *log, struct log_sync *sync);

/* ---- visibility and reading ---- */

/* Declares everything below `offset` committed; never goes back except by log_truncate and
 * log_reset. */
void log_visible_advance(struct log *log, int64_t offset);
/* False: that blocks, because the batch there was written before the log was opened. */
bool log_visible_is_near(const struct log *log, int64_t offset);

/* A run of whole bytes of one segment file, safe to read from any thread until released: bytes
 * below the end offset never change, and a deleted segment's file stays until its last reference
 * goes. */
struct log_slice {
    struct segment *segment; /* Holds one reference; NULL when empty. */
    struct storage_file *file;
    uint64_t position;
    size_t size;
    int64_t base_offset; /* Of the first batch; meaningful when size > 0. */
    int64_t end_offset;  /* With LOG_READ_STABLE: no record at or above it is in the slice, so that
                            log_aborted_between need not go further. */
};

enum log_read_limit { LOG_READ_VISIBLE, LOG_READ_END, LOG_READ_STABLE };

/* The batches from the one that holds `offset` on, up to max_bytes. The first batch is whole. If it
 * does not fit, the slice is empty, or with `at_least_one` that batch alone. The last batch may be
 * cut short, with LOG_READ_END only where no index entry is near. Empty slice at the limit.
 * OFFSET_OUT_OF_RANGE below log start or above end. The batches are verified, unless they were just
 * written or verified. The slice ends before damage, and a read that begins there gets
 * CORRUPT_MESSAGE. */
enum error log_read(struct log *log, int64_t offset, size_t max_bytes, bool at_least_one,
                    enum log_read_limit limit, struct log_lookup *lookup,
                    struct log_slice *ret_slice);

/* The bytes of a slice that is not empty, or its first ones; valid until the lookup ends. */
enum error log_slice_bytes(struct log *log, const struct log_slice *slice,
                           struct log_lookup *lookup, struct slice *ret_bytes);

/* One batch of a slice, by its header. */
struct log_batch_place {
    int64_t base_offset;
    int64_t last_offset;
    int64_t producer_id; /* -1 unless the batch belongs to a transaction. */
    uint32_t position;   /* From the beginning of the slice. */
    uint32_t size;
};
enum { LOG_BATCH_PLACES_MAX = 4096 };

/* The whole batches of a slice that is not empty, up to the one that reaches `last_offset`: at
 * least one and at most LOG_BATCH_PLACES_MAX. They are valid until the lookup ends. */
enum error log_slice_batches(struct log *log, const struct log_slice *slice, int64_t last_offset,
                             struct log_lookup *lookup, const struct log_batch_place **ret_batches,
                             uint32_t *ret_count);

void log_slice_release(struct log_slice *slice);
struct segment *segment_ref(struct segment *segment);
void segment_unref(struct segment *segment);

/* The bytes from `offset` on up to the limit, visible or stable: for min_bytes, without reading.
 * Counts whole segments by size. */
int64_t log_visible_bytes_after(struct log *log, int64_t offset, enum log_read_limit limit,
                                struct log_lookup *lookup);

/* ---- transactions ---- */

/* Where readers of committed records stop (Kafka: last stable offset): the first offset of the
 * oldest transaction that is open or whose marker is not visible yet; the visible offset where
 * there is none. Costs nothing on a log without transactions. */
int64_t log_stable_offset(const struct log *log);

/* Aborted transactions with records at or above `offset` and first offsets below `end`, by first
 * offset. From memory, without the disk. */
struct log_aborted {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset; /* Of the marker. */
};
enum error log_aborted_between(struct log *log, int64_t offset, int64_t end, struct arena *arena,
                               struct log_aborted **ret_aborted, uint32_t *ret_count);

/* Whether the end of a producer's transaction may be appended: check 23 of Produce. From
 * transaction version 2 on a coordinator raises the epoch before it writes a marker, so that one of
 * the epoch in which a transaction is open belongs to an older one; where none is open it is a
 * repetition, and fine. INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED. */
enum error log_marker_check(const struct log *log, int64_t producer_id, int16_t producer_epoch,
                            int32_t coordinator_epoch, int8_t transaction_version);

/* ---- the text view: values, one a line ---- */

/* Text positions count from 0 at the log start found by log_open and never shrink while the log is
 * open. */
uint64_t log_text_start(const struct log *log); /* Of log_start_offset: grows with retention. */
uint64_t log_text_end(const struct log *log);   /* Of the visible offset. */

/* How often compaction has moved positions below the end up (never down); offsets tell where a
 * reader is then. */
uint32_t log_text_moves(const struct log *log);

/* Batches of an aborted transaction inside a slice, in bytes from the slice's beginning. */
struct log_hole {
    uint32_t position;
    uint32_t size;
};
enum { LOG_HOLES_MAX = 4096 };

struct log_text_location {
    struct log_slice
        slice; /* From the batch at or before the position to the visible end of its segment. */
    uint64_t text_position; /* Where that first batch begins in the text view. */
    struct log_hole *holes; /* Owned, in order; NULL unless log_view_extend was called. */
    uint32_t hole_count;
};

/* Finds where `text_position` is (between start and end; below start is taken as start). Released
 * with log_slice_release(&location.slice). Empty at the end. O(log n) by the line index. */
enum error log_text_locate(struct log *log, uint64_t text_position, struct log_lookup *lookup,
                           struct log_text_location *ret_location);

/* The text position where the record `offset` begins (for 0@OFFSET views and tail). */
enum error log_text_of_offset(struct log *log, int64_t offset, struct log_lookup *lookup,
                              uint64_t *ret_text_position);

/* The same as programs see it that read files. With LOG_VIEW_COMMITTED the text ends where the
 * first transaction begins that is not over (log_stable_offset), and has nothing of aborted ones: a
 * location's slice ends before the next batch of one. */
enum log_view { LOG_VIEW_COMMITTED, LOG_VIEW_ALL };
uint64_t log_view_start(const struct log *log, enum log_view view);
uint64_t log_view_end(const struct log *log, enum log_view view);
enum error log_view_locate(struct log *log, enum log_view view, uint64_t position,
                           struct log_lookup *lookup, struct log_text_location *ret_location);
/* Extends what log_view_locate just found across short aborted transactions, up to about
 * `max_bytes`, so that a reader needs no look-up for each. The reader must skip the holes, and free
 * them. After OUT_OF_MEMORY the slice is released. */
enum error log_view_extend(const struct log *log, enum log_view view, size_t max_bytes,
                           struct log_text_location *location);
enum error log_view_of_offset(struct log *log, enum log_view view, int64_t offset,
                              struct log_lookup *lookup, uint64_t *ret_position);

/* The last `count` records of the view below the offset `end`, which is not behind the view's end
 * and the same in each attempt. Markers, aborted records and missing offsets do not count. Reads
 * the headers of these records' batches. */
struct log_last {
    int64_t offset; /* The first record; the log start if there are too few. */
    int64_t count;
};
enum error log_view_last(struct log *log, enum log_view view, int64_t end, int64_t count,
                         struct log_lookup *lookup, struct log_last *ret_last);

/* ---- lookups ---- */

struct log_found {
    int64_t offset; /* -1: none. */
    int64_t timestamp;
    int32_t leader_epoch;
};

/* The first visible record with timestamp >= `timestamp` (exact record, by the time index and a
 * walk). */
enum error log_find_timestamp(struct log *log, int64_t timestamp, struct log_lookup *lookup,
                              struct log_found *ret_found);
/* The visible record with the largest timestamp, the earliest of them. */
enum error log_find_max_timestamp(struct log *log, struct log_lookup *lookup,
                                  struct log_found *ret_found);

/* The largest timestamp of the newest segment that has one; -1: there is no record. Cheap: what
 * stat(2) of a topic asks of every partition. */
int64_t log_newest_timestamp(struct log *log);
/* The same over all segments. Records that are not visible yet count, if any record is. */
int64_t log_largest_timestamp(struct log *log);

/* Leader epochs (KIP-101, KIP-279): the epoch of `offset`, the current epoch, and the answer of
 * OffsetForLeaderEpoch: the largest epoch <= `epoch` and its end offset; (-1, -1) when unknown. */
int32_t log_epoch_at(const struct log *log, int64_t offset);
int32_t log_epoch_latest(const struct log *log); /* -1 when none. */
void log_epoch_end(const struct log *log, int32_t epoch, int32_t *ret_epoch,
                   int64_t *ret_end_offset);

/* ---- producer state (KIP-98) ---- */

enum log_producer_verdict {
    LOG_PRODUCER_APPEND,    /* In order: append it. */
    LOG_PRODUCER_DUPLICATE, /* Among the last five batches: answer *ret_duplicate, append nothing.
                             */
    LOG_PRODUCER_REFUSE     /* *ret_error says why. */
};

struct log_duplicate {
    int64_t base_offset;
    int64_t timestamp;
};

/* Checks 18 to 22 of handle/produce_checks.md. Batches without producer id: APPEND. */
enum log_producer_verdict log_producer_check(struct log *log, const struct batch_header *header,
                                             struct log_duplicate *ret_duplicate,
                                             enum error *ret_error);

struct log_producer {
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t last_sequence;
    int64_t last_timestamp;
    int32_t coordinator_epoch;
    int64_t current_transaction_start_offset; /* -1: none. */
};

/* False: the log knows nothing of it. */
bool log_producer_find(const struct log *log, int64_t producer_id,
                       struct log_producer *ret_producer);

/* For DescribeProducers. */
void log_producer_each(struct log *log, void (*each)(void *context, const struct log_producer *),
                       void *context);

/* Whose open transaction began first; false: none is open. */
bool log_oldest_transaction(const struct log *log, struct log_producer *ret_producer);

/* Forgets producers not heard of for producer_id_expiration_ms. */
void log_producer_expire(struct log *log, int64_t wall_clock_ms);

/* Makes a closed log forget every producer without an open transaction, on stable storage (blocks).
 * For a log whose producer ids may have been given to other producers. */
enum error log_producers_forget(const struct log_open_options *options);

/* ---- retention ---- */

/* Moves the log start (DeleteRecords; blocks); offset <= visible. Segments wholly below go with the
 * next retention. */
enum error log_start_advance(struct log *log, int64_t offset);

/* Closes the files that were not used since the last call; the next use opens them. A log with many
 * segments ignores calls that follow each other closely. */
void log_rest(struct log *log);

/* Deletes segments by time, size and log start, never the active one with data unless expired (it
 * is rolled first), never above visible; at most LOG_DELETED_MAX at a time. Files are renamed to
 * .deleted and removed after file.delete.delay.ms (log_deleted_take).
 *
 * Begin is inside the monitor: *ret_write is NULL when there is nothing to do. Then log_write_run,
 * outside. After the end begin again while there is more. */
enum { LOG_DELETED_MAX = 16 };
struct log_retained {
    uint32_t segments; /* That left the log, whatever the error. Pieces count too. */
    bool more;
};
enum error log_retention_begin(struct log *log, int64_t wall_clock_ms,
                               struct log_write **ret_write);
enum error log_retention_end(struct log *log, struct log_write *write,
                             struct log_retained *ret_retained);
/* All at once (blocks). A damaged log needs this: its visible point may have to be looked for. */
enum error log_retention(struct log *log, int64_t wall_clock_ms, uint32_t *ret_deleted_segments);

/* Deleted segments whose files are to be removed now. Removing gigabytes takes long, so:
 * log_deleted_take, then log_deleted_remove on a pool thread, then log_deleted_return. */
struct log_deleted {
    struct storage *storage;
    char directory[400];
    uint32_t count;
    int64_t base_offsets[LOG_DELETED_MAX];
};

/* False when no delay is over. Call again while it fills `ret_deleted`. */
bool log_deleted_take(struct log *log, int64_t monotonic_ms, struct log_deleted *ret_deleted);
/* Blocks. Afterwards `deleted` holds the segments whose files could not be removed. */
void log_deleted_remove(struct log_deleted *deleted);
/* These are tried again; those of a log that was closed meanwhile when it is opened. */
void log_deleted_return(struct log *log, const struct log_deleted *deleted);

#endif
