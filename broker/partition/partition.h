/* SPDX-License-Identifier: Apache-2.0 */
/* One replica of one partition on this node: role, epoch, high watermark, waiters, and the entry
 * points append and read, for producers and consumers as for other replicas.
 *
 *   LOADING -> FOLLOWER <-> LEADER        OFFLINE: no usable log (missing, damaged at open, foreign
 * topic id)
 *
 * Inside the monitor. The log is opened on first use after a clean stop (LOADING costs nothing), so
 * 10,000 idle partitions cost a start nothing. A pool thread opens it, and borrows it again for
 * work that blocks. Meanwhile appends wait, and calls that need the log answer PENDING:
 * partition_need_log.
 *
 * Numbered beliefs (see also replicate/invariants.md): 1. log start <= high watermark <= log
 * end. 2. The high watermark never goes back while this node leads one epoch. 3. With durability
 * `fsync` a replica's vote is its synced offset, with `replicated` its end offset. 4. acks=all
 * is answered only when the batch is below the high watermark. 5. The high watermark is at most the
 * vote of every member of the maximal ISR: the committed one and every one proposed since. 6. It
 * rests while the committed ISR is smaller than min.insync.replicas, and without the lease. */
#ifndef BROKER_PARTITION_PARTITION_H
#define BROKER_PARTITION_PARTITION_H

#include "base/buffer.h"
#include "log/directory.h"
#include "log/log.h"
#include "partition/disk_work.h"
#include "partition/quorum.h"
#include "record/codec.h"

struct condition_check;
struct partition;
struct partition_table;

enum { PARTITION_REPLICAS_MAX = 32 };

enum partition_role { PARTITION_LOADING, PARTITION_FOLLOWER, PARTITION_LEADER, PARTITION_OFFLINE };
enum partition_durability { PARTITION_FSYNC, PARTITION_REPLICATED };

/* What the topic's configuration means to a partition. */
struct partition_config {
    struct log_config log;
    enum partition_durability durability;
    int32_t max_message_bytes;
    int32_t max_decompressed_message_bytes; /* 0 means no limit. */
    int32_t min_insync_replicas;
    bool compacted;
    bool log_append_time;
    int64_t timestamp_before_max_ms;
    int64_t timestamp_after_max_ms;
    int8_t compression_codec; /* -1: keep the producer's. */
    int32_t compression_level;
    struct schema_rules schemas;
};

/* What the quorum agreed about a partition. */
struct partition_assignment {
    int32_t leader; /* Node id; -1: none. */
    int32_t leader_epoch;
    int32_t partition_epoch;
    bool recovering; /* After an unclean election: the ISR is the leader alone until it is over. */
    bool comparing;  /* These two as in struct catalog_partition: see comparison.c. */
    int32_t doubted_epoch;
    bool is_eligible; /* This node is among the eligible leader replicas. */
    uint32_t replica_count, isr_count;
    int32_t replicas[PARTITION_REPLICAS_MAX];
    int32_t isr[PARTITION_REPLICAS_MAX];
    uint32_t arriving_count; /* Of the replicas: catalog_partition_arriving. */
    /* What its files are named after; NULL: the topic's name. It stays so. */
    const char *directory;
    /* The topic is deleted and may come back: this replica is found by id alone, and takes no
     * records but its leader's. */
    bool in_trash;
};

/* ---- append ---- */

/* One batch on its way in. Owned by the caller until done. */
struct partition_append {
    struct list link;
    struct task task;
    struct partition *partition;
    struct buffer *buffer; /* Holds the batch, and is held until it is written: that may be after
                              `done` came with REQUEST_TIMED_OUT or INTERRUPTED, and the batch must
                              not change then. NULL: the batch is copied. */
    uint8_t *batch;        /* Base offset and epoch are rewritten in place. */
    size_t size;
    struct batch_facts facts; /* From batch_validate_produce. */
    /* The batch keeps its offsets, if the log ends at `end_expected`: 0 while nothing was ever
     * stored, then behind the batch before it. DUPLICATE_RESOURCE: somebody else has written. */
    bool is_stored; /* Copied from a log: what Produce does not take. */
    bool keeps_offsets;
    int64_t end_expected;
    /* A list of record/write_condition.h, borrowed until done. Empty: none. DUPLICATE_RESOURCE: a
     * record has come. OFFSET_OUT_OF_RANGE: the log cannot tell, since an offset lies beyond its
     * end, or records behind it are gone. */
    struct slice conditions;
    struct condition_check *check; /* The room's own. */
    bool is_of_client;    /* Not of a mount, which sends its batches in order whoever leads. */
    bool retries_are_few; /* Of its client: see refusals.h. */
    bool is_patient;      /* It waits for room and for the disk: see back_pressure.h. */
    bool is_held;         /* The room's own: it waits for the log. */
    int8_t acks;          /* 0, 1, -1. */
    int32_t timeout_ms;   /* acks=-1: then REQUEST_TIMED_OUT; it may still be committed. */
    struct timer timer;
    enum error error; /* The results begin here. */
    int64_t base_offset;
    int64_t log_append_time_ms; /* -1 with CreateTime. */
    int64_t log_start_offset;
    int64_t end_offset; /* base_offset + records. */
    /* With those two errors of `conditions`: the record that has come, or the offset at fault. */
    int64_t refuting_offset;
    void (*done)(struct partition_append *append);
    const struct partition_marker *marker; /* The batch is one; NULL: records. */
};

/* Checks leadership, min.insync.replicas and producer state, and queues the batch for the log:
 * append->error says at once whether that was refused, if the log is there. A write that fails
 * refuses all that wait behind it too. Completes acks 0 and 1 when the batch is in the log, acks -1
 * (and, with durability fsync, acks 1 too: the record counts once it is on stable storage here)
 * when the commit rule holds. */
void partition_append(struct partition *partition, struct partition_append *append);

/* Tells of a batch that was refused before it came to partition_append, so that the producer's next
 * one does not overtake it (refusals.h). `batch` may be any bytes. */
void partition_table_refused(struct partition_table *table, int32_t partition_index,
                             struct slice batch, enum error error);

/* Gives up waiting (an interrupted queue); done comes with INTERRUPTED unless it already
 * completed. */
void partition_append_cancel(struct partition_append *append);

/* ---- transactions ---- */

/* Watches for markers while the coordinator is asked whether a batch may begin a transaction here.
 * Behind its own marker the batch would begin one that never ends (KIP-890). The caller owns it. */
struct partition_guard {
    struct list link; /* Inside. */
    int64_t producer_id;
    int16_t producer_epoch;
    bool is_broken;   /* The batch is not to be appended: INVALID_TXN_STATE. */
    bool is_new;      /* The partition knows nothing of the producer. */
    enum error error; /* Whether it needs permission cannot be told now: it is to be refused. */
};

/* False: with an error; or the batch needs no permission, since it belongs to a transaction that is
 * open here, repeats what is there, or will be refused anyway. End the guard in any case. */
bool partition_guard_begin(struct partition *partition, const struct batch_header *header,
                           struct partition_guard *guard);
/* Accepts one that was never begun, if it is zero, or has ended. */
void partition_guard_end(struct partition_guard *guard);

/* The caller's until done. */
struct partition_marker {
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t coordinator_epoch;
    bool commits;               /* Else it aborts. */
    int8_t transaction_version; /* As finalised where the transaction is coordinated. */
    enum error error;           /* Result. */
    void (*done)(struct partition_marker *marker);
    struct partition_append append; /* partition_marker_write's own. */
    struct buffer *batch;           /* The same. */
};

/* Appends a producer's marker to this partition, which this node leads; `done` comes once it is
 * committed, never from inside. Written again it changes nothing. INVALID_PRODUCER_EPOCH and
 * TRANSACTION_COORDINATOR_FENCED: the marker is of an older transaction, and is not to be tried
 * again. Other errors as of partition_append with acks -1; after REQUEST_TIMED_OUT and such it may
 * still become committed. */
void partition_marker_write(struct partition *partition, struct partition_marker *marker);

/* The producer of the oldest open transaction, as leader; false: none is open, or the log was not
 * used yet. */
bool partition_oldest_transaction(const struct partition *partition,
                                  struct log_producer *ret_producer);

/* ---- read ---- */

struct partition_offsets {
    int64_t log_start_offset;
    int64_t high_watermark;
    int64_t last_stable_offset; /* log_stable_offset: readers of committed records stop there. */
    int64_t log_end_offset;
    int32_t leader_epoch;
};

enum partition_isolation { PARTITION_READ_UNCOMMITTED = 0, PARTITION_READ_COMMITTED = 1 };

/* As leader, up to the high watermark, or with PARTITION_READ_COMMITTED up to the last stable
 * offset: records of aborted transactions are among them (log_aborted_between). Opens the log if
 * need be. NOT_LEADER_OR_FOLLOWER (also
 * without the lease), FENCED_LEADER_EPOCH / UNKNOWN_LEADER_EPOCH
 * against `current_leader_epoch` unless it is -1; OFFSET_OUT_OF_RANGE; STORAGE when offline. The
 * slice is released with log_slice_release. */
enum error partition_read(struct partition *partition, int32_t current_leader_epoch, int64_t offset,
                          size_t max_bytes, bool at_least_one, enum partition_isolation isolation,
                          struct log_lookup *lookup, struct log_slice *ret_slice,
                          struct partition_offsets *ret_offsets);

/* The same in any role, for files: what this node knows to be committed. No epoch is compared. */
enum error partition_read_local(struct partition *partition, int64_t offset, size_t max_bytes,
                                bool at_least_one, enum partition_isolation isolation,
                                struct log_lookup *lookup, struct log_slice *ret_slice,
                                struct partition_offsets *ret_offsets);

enum error partition_offsets(struct partition *partition, struct partition_offsets *ret_offsets);

/* Leadership alone: UNKNOWN_TOPIC_OR_PARTITION, STORAGE, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH,
 * NOT_LEADER_OR_FOLLOWER. */
enum error partition_check_leader(const struct partition *partition, int32_t current_leader_epoch);

/* OffsetForLeaderEpoch's answer in any role: the largest epoch <= `epoch` and its end offset, (-1,
 * -1) when unknown. A leader knows its own epoch before the first record of it. */
enum error partition_epoch_end(struct partition *partition, int32_t epoch, int32_t *ret_epoch,
                               int64_t *ret_end_offset);

/* Where a leader's epoch begins; -1 in other roles. */
int64_t partition_epoch_start(struct partition *partition);

/* Wakes once when the high watermark passes, the role changes, or the partition goes. The last
 * stable offset moves only with the high watermark. Embedded in the waiter's request; any number
 * per partition. */
struct partition_wait {
    struct list link; /* Initialise with list_init. */
    struct task task; /* Posted; `wake` is task.run. */
    bool posted;
};
void partition_wait_add(struct partition *partition, struct partition_wait *wait);
/* Afterwards task.run does not come, unless it is already running. */
void partition_wait_remove(struct partition_wait *wait);

/* fsync(2): starts bringing what was appended to stable storage, whatever the topic's durability,
 * unless that is under way. Waits (partition_wait) wake at its end; log_synced_offset then says how
 * far it came. STORAGE after a failed sync: it is final. */
enum error partition_sync(struct partition *partition);

/* What fsync(2) waits for: whether every record below `offset` is below the high watermark and on
 * this node's stable storage. */
enum error partition_is_durable(struct partition *partition, int64_t offset, bool *ret_durable);

/* What is known without opening the log: a look at all partitions must not cost the idle ones
 * anything. Of a log that was not used since the start its checkpoint tells the offsets. */
struct partition_glance {
    int64_t log_start_offset;
    int64_t high_watermark; /* -1: not known yet, see partition_is_settled. */
    int64_t size_bytes;     /* -1: not known, its log is not open. */
};
void partition_glance(const struct partition *partition, struct partition_glance *ret_glance);

/* NONE: the log is there until the monitor is left, or the replica is told to append or truncate.
 * PENDING: `lookup` can wait for it; waits (partition_wait) wake then too. */
enum error partition_need_log(struct partition *partition, struct log_lookup *lookup);
/* The same, but NONE where nothing was ever stored: no log is made. */
enum error partition_await_stored(struct partition *partition, struct log_lookup *lookup);

/* False while nothing was ever stored: looking at such a partition (stat, listings) need not make
 * its log, which costs several syncs.  */
bool partition_has_log(struct partition *partition);

/* False after a start until it is known which of the records found in the log are committed: the
 * node leads, or its leader has said so. Opens the log. */
bool partition_is_settled(struct partition *partition);

/* The open log for lookups, truncation and text reads; opens it on first use. A follower asks its
 * leader for the high watermark then, if it has more records than it knows to be committed. */
enum error partition_log(struct partition *partition, struct log **ret_log);

/* Somebody met a batch that is not sound at `offset` or within `bytes` behind it: whether that is
 * this node's disk is looked at soon. If so the replica gives its place to another that has the
 * records, and begins anew. */
void partition_suspect(struct partition *partition, int64_t offset, size_t bytes);

/* The first offset known to be damaged or missing here; -1: none. */
int64_t partition_damage(const struct partition *partition);

/* This node leads, and has compared its log with the other replicas where it had to. */
bool partition_leads(const struct partition *partition);
enum partition_role partition_role(const struct partition *partition);
/* Node id of the leader as last assigned; -1: none. */
int32_t partition_leader(const struct partition *partition);
int32_t partition_epoch(const struct partition *partition);
int32_t partition_leader_epoch(const struct partition *partition);
const char *partition_topic(const struct partition *partition);
int32_t partition_index(const struct partition *partition);
struct uuid partition_topic_id(const struct partition *partition);
const struct partition_config *partition_config(const struct partition *partition);

/* Counted while a file or request holds it across a deletion; a deleted partition answers
 * UNKNOWN_TOPIC_OR_PARTITION. */
struct partition *partition_ref(struct partition *partition);
void partition_unref(struct partition *partition);
bool partition_deleted(const struct partition *partition);

/* ---- replication: the leader's side ---- */

/* A replica session's subscription to one partition. `changed` is called at once, from inside
 * whatever changed it, and must only take a note. */
enum partition_news_kind {
    PARTITION_NEWS_END = 1 << 0, /* The end offset moved. */
    PARTITION_NEWS_HIGH_WATERMARK = 1 << 1,
    PARTITION_NEWS_ROLE = 1 << 2,   /* Role or epoch changed, or the partition went. */
    PARTITION_NEWS_SYNCED = 1 << 3, /* The synced offset moved. */
    PARTITION_NEWS_START = 1 << 4,  /* The log start moved. */
    PARTITION_NEWS_AWAITED = 1 << 5 /* Somebody reads or waits at a follower whose log goes beyond
                                       the high watermark it knows. */
};
struct partition_news {
    struct list link; /* Initialise with list_init. */
    void (*changed)(struct partition_news *news, unsigned kinds);
};
void partition_news_add(struct partition *partition, struct partition_news *news);
void partition_news_remove(struct partition_news *news);

/* What a follower of this leader says it has: everything below `end_offset`, everything below
 * `synced_offset` on stable storage, records from `log_start_offset` on. The caller has checked
 * that the follower fetches in this leader's epoch, that its log agrees with ours up to
 * `end_offset` (partition_read_replica), and that `node_epoch` is its registration. May move the
 * high watermark and propose an ISR. */
void partition_replica_progress(struct partition *partition, int32_t node_id, int64_t node_epoch,
                                int64_t end_offset, int64_t synced_offset,
                                int64_t log_start_offset);

struct partition_divergence {
    int32_t epoch; /* -1: the logs agree. */
    int64_t end_offset;
    int64_t leader_end_offset; /* For a follower: where the leader's whole log ends. */
};

/* Whether the log of a follower that ends at `offset`, with a record of `last_fetched_epoch` (-1:
 * it has none), is a prefix of this leader's; if not, *ret_divergence says where it parts
 * (KIP-595). OFFSET_OUT_OF_RANGE, which fills *ret_offsets, too; NOT_LEADER_OR_FOLLOWER,
 * FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, STORAGE. Makes no log where there is none. */
enum error partition_check_replica(struct partition *partition, int32_t leader_epoch,
                                   int32_t last_fetched_epoch, int64_t offset,
                                   struct partition_offsets *ret_offsets,
                                   struct partition_divergence *ret_divergence);

/* Whether this node leads and knows that node as another replica. A node that it does not know as
 * one yet must ask again: its votes would be lost (Kafka: Partition.followerReplicaOrThrow). */
bool partition_has_follower(const struct partition *partition, int32_t node_id);

/* Whether this node leads and that one is in the committed ISR. */
bool partition_in_isr(const struct partition *partition, int32_t node_id);

/* As partition_check_replica, and as partition_read but up to the log end; nothing is read when the
 * logs part. OFFSET_MOVED_TO_TIERED_STORAGE: ret_divergence->end_offset is the local start. */
enum error partition_read_replica(struct partition *partition, int32_t leader_epoch,
                                  int32_t last_fetched_epoch, int64_t offset, size_t max_bytes,
                                  bool at_least_one, struct log_lookup *lookup,
                                  struct log_slice *ret_slice,
                                  struct partition_offsets *ret_offsets,
                                  struct partition_divergence *ret_divergence);

/* The lowest log start of the replicas whose nodes are alive, this one's included: what
 * DeleteRecords answers. -1: one of them has not said. */
int64_t partition_low_watermark(struct partition *partition);

/* One replica as its leader sees it. */
struct partition_replica_view {
    int32_t node_id;
    bool in_isr;
    int64_t end_offset;       /* -1: it has not fetched in this epoch. */
    int64_t log_start_offset; /* The same. */
    int64_t lag;              /* Records behind the leader's end; -1: unknown. */
    int64_t caught_up_ms;     /* Monotonic clock. */
};
/* Calls `each` for every replica in assignment order, this node's included, when it leads. */
void partition_replica_each(struct partition *partition,
                            void (*each)(void *context, const struct partition_replica_view *),
                            void *context);

/* ---- replication: the follower's side ---- */

/* What the batches of one answer hold, found out by partition_batches_check. */
struct partition_batches {
    struct batch_facts *facts; /* Owned; one a batch. */
    uint32_t count;
    size_t size; /* Of the whole batches: a torn one at the end is left out. */
};

/* Structure, CRC, records and order of everything in `bytes`, in any thread: nothing is written
 * before all of it is sound. CORRUPT_MESSAGE, UNSUPPORTED_FOR_MESSAGE_FORMAT, OUT_OF_MEMORY. */
enum error partition_batches_check(const uint8_t *bytes, size_t size, struct codec_context *context,
                                   struct partition_batches *ret_batches);
void partition_batches_done(struct partition_batches *batches);

/* Batches of a leader on their way into a follower's log; the caller's until done. */
struct partition_replica_append {
    struct task task;
    struct partition *partition;
    int32_t leader_epoch;
    struct log_lookup lookup;
    const struct partition_batches *batches;
    uint32_t next; /* Of the batches: those before it are in the log. */
    enum error error;
    void (*done)(struct partition_replica_append *append);
};

/* As follower of `leader_epoch`, appends what a leader of that epoch sent; `batches` and the bytes
 * of partition_batches_check stay until `done`. CORRUPT_MESSAGE when the first offset is not at or
 * behind our end, or an epoch is above the leader's or goes back; FENCED_LEADER_EPOCH when this
 * node follows another epoch by now; STORAGE, DISK_FULL. What was appended before an error stays.
 * Asks for a sync with durability fsync. */
void partition_append_replica(struct partition *partition, int32_t leader_epoch,
                              const struct partition_batches *batches,
                              struct partition_replica_append *append);

/* The leader's high watermark and log start, as far as our log goes. FENCED_LEADER_EPOCH. */
enum error partition_replica_high_watermark(struct partition *partition, int32_t leader_epoch,
                                            int64_t high_watermark, int64_t log_start_offset);

/* Where a follower stands: what it fetches next, and its vote. */
struct partition_position {
    int64_t end_offset;
    int64_t synced_offset;
    int64_t log_start_offset;
    int64_t high_watermark;
    int32_t last_epoch; /* Of the last record; -1: none. */
    bool awaited;       /* Somebody waits for the high watermark to move. */
};
/* Opens the log unless nothing was ever stored here. STORAGE, DISK_FULL, OUT_OF_MEMORY,
 * UNKNOWN_TOPIC_OR_PARTITION. */
enum error partition_position(struct partition *partition, struct partition_position *ret_position);

/* A truncation under way; the caller's until done. */
struct partition_truncation {
    struct task task;
    struct partition *partition;
    int32_t leader_epoch;
    struct partition_divergence divergence; /* Where the logs part; or */
    int64_t offset;                         /* where the log is to begin anew. */
    bool is_set_aside;                      /* The caller has set the records aside itself. */
    enum error error;
    void (*done)(struct partition_truncation *truncation);
    void *context;
    /* The room's own. */
    const struct log_loan_kind *kind;
    struct log_lookup lookup;
    struct log_loan loan;
    struct checkpoint_wait checkpoint;
    struct aside_copy *aside; /* NULL: no record is to be kept. */
};

/* As follower of `leader_epoch`: cuts what the leader's answer says is not in its log: nothing of
 * ours above `divergence.epoch` stays, and of that epoch nothing at or above its end (KIP-279); the
 * next fetch tells whether the logs agree now. Records that may have been acknowledged are set
 * aside first. `done` comes once the cut is on stable storage. FENCED_LEADER_EPOCH, STORAGE;
 * CORRUPT_MESSAGE when the answer makes no sense; LEADER_NOT_AVAILABLE when this replica claims the
 * leadership instead. */
void partition_truncate_replica(struct partition *partition, int32_t leader_epoch,
                                struct partition_divergence divergence,
                                struct partition_truncation *truncation);

/* As follower of `leader_epoch`: drops all records, the next has `offset`: the leader's log begins
 * above our end. */
void partition_reset_replica(struct partition *partition, int32_t leader_epoch, int64_t offset,
                             struct partition_truncation *truncation);

/* Whoever brings a follower its leader's records; called as roles change. A partition is given
 * once a leader and epoch, and taken away when it is offline, deleted, leaderless or leads. */
struct partition_feed {
    /* OUT_OF_MEMORY: not taken up, and not to be taken away. */
    enum error (*follow)(struct partition_feed *feed, struct partition *partition, int32_t leader,
                         int32_t leader_epoch);
    void (*unfollow)(struct partition_feed *feed, struct partition *partition);
};
/* Every follower there is is given at once. NULL: nobody any more. OUT_OF_MEMORY: some were not. */
enum error partition_table_feed(struct partition_table *table, struct partition_feed *feed);

/* ---- the node's partitions ---- */

/* What a partition tells the operator; called inside the monitor. `detail` is key=value text. */
struct partition_reporter {
    void (*report)(struct partition_reporter *, int level, const char *event, const char *topic,
                   int32_t partition, const char *detail);
};

/* Kafka's log.cleaner.* */
struct partition_cleaner_options {
    bool enabled;
    int64_t backoff_ms;
    uint64_t map_bytes; /* dedupe.buffer.size. */
    uint32_t buffer_bytes;
    double bytes_per_second; /* 0: no limit. */
};

struct partition_table_options {
    struct storage *storage;
    struct executor *executor;
    struct log_directory *directory;
    struct partition_reporter *reporter; /* May be NULL. */
    struct partition_quorum *quorum;     /* NULL: no ISR is ever proposed. */
    int32_t node_id;
    int64_t replica_lag_time_max_ms;
    int64_t retention_check_interval_ms;
    int64_t checkpoint_interval_ms;
    size_t queued_bytes_max; /* Batches that wait for the disk, of all partitions; 0: 256 MiB. */
    struct partition_cleaner_options cleaner;
    int64_t scrub_interval_ms; /* Between rounds of reading everything again; not above 0: none. */
    int64_t journal_bytes;     /* The journal grows up to it; below 64 KiB there is none. */
};

struct partition_table *partition_table_new(const struct partition_table_options *options);

/* Counts from the next log that is compacted on, the rate at once. */
void partition_table_configure_cleaner(struct partition_table *table,
                                       const struct partition_cleaner_options *options);

/* Stops timers, refuses appends, ends those waiting with CLOSING and wakes waits, and begins to
 * sync what is not. Syncs and removals go on until partition_table_idle. */
void partition_table_stop(struct partition_table *table);
bool partition_table_idle(const struct partition_table *table);

/* Once stopped, idle, and no partition held by anybody: closes every log (with `clean`: producer
 * snapshots, final index entries) and frees the table. True when every log is clean and on stable
 * storage: the caller then marks the directory clean. Accepts NULL. */
bool partition_table_close(struct partition_table *table, bool clean);

/* Makes (or takes up) the local replica: it leads when the assignment's leader is this node. A
 * topic that is known under another name has this one from now on. Idempotent; an assignment older
 * than the one known changes nothing. Out of memory (the only error) it is to be assigned again: a
 * leadership that was lost is given up all the same, a new one is not taken, and a new follower may
 * lack its feed. */
enum error partition_table_assign(struct partition_table *table, const char *topic,
                                  const struct uuid *topic_id, int32_t index,
                                  const struct partition_config *config,
                                  const struct partition_assignment *assignment,
                                  struct partition **ret_partition, struct failure *failure);

/* This node's lease (invariant 16): without it no high watermark moves, appends and clients'
 * reads answer NOT_LEADER_OR_FOLLOWER; those that wait go on waiting. Held from the start. */
void partition_table_lease(struct partition_table *table, bool held);

/* Asked at every use as well: a process that was paused takes a request before the timer that would
 * have taken its lease. The source is the caller's and outlives the table, or is taken back (NULL).
 */
struct partition_lease {
    bool (*held)(struct partition_lease *lease);
};
void partition_table_lease_source(struct partition_table *table, struct partition_lease *lease);

/* The disk has no room for records: what is left is for metadata. Appends and copies from leaders
 * are refused (DISK_FULL) until it is taken back. */
void partition_table_full(struct partition_table *table, bool full);

/* Since when (wall clock) a write or a sync hangs, once that is replica.lag.time.max.ms; else -1.
 */
int64_t partition_table_stalled_since(const struct partition_table *table);
/* By the flag and by the clock. */
bool partition_table_is_leased(const struct partition_table *table);

/* Deletes the replica and its files (renamed and removed on the pool). */
void partition_remove(struct partition *partition);
/* The same for a replica that has moved to another node. Its files are set aside instead if it has
 * not compared its log with a leader since `doubted_epoch` began: it may have the only copy. */
void partition_retire(struct partition *partition, int32_t doubted_epoch);
/* Also finds a topic in the trash. */
void partition_table_configure_id(struct partition_table *table, const struct uuid *topic_id,
                                  const struct partition_config *config);

/* Not counted: valid until the monitor is left. NULL when this node has no such replica. */
struct partition *partition_table_find(struct partition_table *table, struct slice topic,
                                       int32_t index);
struct partition *partition_table_find_id(struct partition_table *table,
                                          const struct uuid *topic_id, int32_t index);
void partition_table_each(struct partition_table *table,
                          void (*each)(void *context, struct partition *partition), void *context);

/* Appended to a topic's partitions while this node led them. */
struct partition_traffic {
    int64_t records, bytes;
};
/* Calls `each` for the topics with traffic since the last call. Costs nothing if there is none. */
void partition_table_take_traffic(struct partition_table *table,
                                  void (*each)(void *context, const struct uuid *topic_id,
                                               struct partition_traffic traffic),
                                  void *context);

/* After a clean stop, once all partitions there should be are assigned: ends deletions that were
 * begun, and sets aside directories of no known topic. */
void partition_table_sort(struct partition_table *table);

/* After an unclean stop, once all partitions there should be are assigned and before the port
 * answers: ends deletions that the stop cut short, sets aside directories of no known topic, and
 * opens every log there is. Reports failures; one bad partition does not stop the rest. False: that
 * is under way, until partition_table_recover_on answers true. */
bool partition_table_recover(struct partition_table *table);
bool partition_table_recover_on(struct partition_table *table);
/* False: no recovery is under way. */
bool partition_table_recovery_progress(const struct partition_table *table, uint32_t *ret_opened,
                                       uint32_t *ret_all);

#endif
