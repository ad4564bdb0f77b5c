/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the copier, and the calls between the files of this folder.
 *
 *   catalog --> copier.c --> a copying for each partition --> compare.c, write.c, seal.c, rewind.c
 *                                | joins                  ^ parts
 *                                '--> a puller for each broker of the source --> answer.c */
#ifndef BROKER_MIRROR_COPY_COPYING_H
#define BROKER_MIRROR_COPY_COPYING_H

#include "base/table.h"
#include "handle/ask/backend.h"
#include "handle/proposal.h"
#include "mirror/copy/copier.h"
#include "mirror/definition.h"
#include "mirror/source.h"
#include "partition/deletion.h"
#include "partition/mirrored.h"
#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"
#include "wire/call.h"

enum {
    COPYING_PROPOSAL_MS = 10000,
    COPYING_POLL_MS = 100, /* For conditions whose end wakes no waiter. */
    COPYING_FETCH_BYTES = 8 << 20,
    COPYING_TEXT_BYTES = sizeof((struct mirrored_partition){0}).remark
};

struct mirror_copier {
    struct mirrors *mirrors;
    struct broker *broker;
    struct catalog_watcher watcher;
    bool is_watching;
    struct timer retry_timer; /* A partition was left out for lack of memory. */
    struct copying *copyings; /* By name. */
    struct list feeds;
    struct list pullers;
    uint32_t puller_count;
    uint32_t proposal_count;
    uint32_t tallied_keys; /* The comparisons under way may hold this many. */
    /* The cluster gives out no new block of producer ids below `raised`. */
    struct {
        int64_t raised, proposed; /* `proposed` is 0 unless the proposal is under way. */
        struct proposal proposal;
    } producer_ids;
};

/* One mirror on this node. */
struct mirror_feed {
    struct list link;
    uint32_t users; /* Copyings and pullers. */
    char name[MIRROR_NAME_BYTES];
    char client[MIRROR_CLIENT_BYTES];
    char cluster_id[MIRROR_CLUSTER_ID_BYTES];
    bool is_running;
    int64_t bytes_per_second;
    int64_t paid_ns; /* The rate allows the bytes so far at this time. */
};

/* One partition's batches in an answer. */
struct answer_part {
    struct list link;
    struct pulled *answer;
    int64_t from_offset; /* They were asked from here, */
    int64_t asked_ms;    /* at this time, */
    int32_t node_id;     /* and of this broker. */
    struct partition_batches batches;
    struct text mended;    /* Their bytes, if those are not the answer's. */
    enum error error;      /* Why the first batch cannot be stored. */
    int64_t behind_offset; /* With an error: the offset behind that batch. 0: not known. */
};

/* The search for the first offset at which the source differs from the copy. */
struct comparison {
    enum { COMPARISON_DUE, COMPARISON_RUNS, COMPARISON_AGREED } state;
    int64_t agreed, differs; /* That offset lies between these two. */
    int64_t searched;        /* No record from here up to `differs` is common. */
    bool tries_last;         /* `differs` is likely to be exact. */
    bool is_tallied;         /* The keys between `agreed` and `differs` have been compared. */
    const char *doubt;       /* Why they may differ; NULL: there is no sign of that. */
    struct scan *scan;       /* NULL: none is under way. */
    int64_t unreached;       /* The own epochs from here on are above the source's; -1: unknown. */
    int32_t last_epoch;      /* compare_epoch_of the last own batch. */
    int64_t newest_ms;       /* The timestamp of the last own records. */
    int64_t offset;          /* The offset that is being compared, */
    struct batch_header own; /* and its batch, without bytes. */
    int64_t source_start;    /* -1: no compared offset was below it. */
    int64_t lost_since_ms;   /* 0: no loss is suspected. */
};

/* The evidence that the source has compacted no marker of an open transaction away. */
struct markers {
    bool has_begun;
    int64_t gap_end; /* The copy lacks no marker from this offset on. */
    /* Broker `node_id` still had the batches from `offset` on at `ms`. The older mark is first. */
    struct {
        int64_t offset, ms;
    } fetched[2];
    int32_t node_id;
    int32_t leader_epoch;   /* All of this holds while this node leads in that epoch. */
    int64_t interrupted_ms; /* Since then the source's settings may have changed unnoticed. */
    int64_t proven_end;     /* The source has confirmed the commits below this offset. */
    /* The transaction that the source is asked about, and the commit that would end it. */
    enum { MARKERS_SOUND, MARKERS_ASKED, MARKERS_LOST } state;
    int64_t producer_id, first_offset, commit_offset;
    int64_t seen_ms;   /* The source had that transaction's first batch then, or later. */
    bool has_settings; /* The source's catalog has the topic's, as of now. */
};

/* A closed partition that this node leads. */
struct copying {
    UT_hash_handle hh;
    struct catalog_partition_name name;
    struct mirror_copier *copier;
    struct mirror_feed *feed;
    char topic[TOPIC_NAME_BYTES_MAX + 1];

    /* As the catalog says. */
    bool is_wanted;
    bool has_changed; /* The next step begins anew from the log. */
    int32_t leader_epoch;
    int64_t created_ms;
    struct mirrored_topic mirrored;
    struct mirrored_partition noted;

    struct partition *partition;      /* Counted. NULL until the first step. */
    struct partition_offsets offsets; /* As the last step saw them. */
    struct task task;
    struct timer timer;
    struct partition_wait wait;
    struct log_lookup lookup;
    int64_t backoff_ms, rests_until_ms;

    bool is_busy; /* One of these is under way. */
    union {
        struct partition_replica_append append;
        struct partition_truncation truncation;
        struct partition_deletion deletion;
        struct proposal proposal;
    };
    struct list parts;   /* struct answer_part, in the order of their offsets. */
    struct buffer *made; /* The bytes of `made_batches`, while they are appended. */
    struct partition_batches made_batches;
    struct markers markers;
    int64_t window_offset; /* It must be committed before the next window of bytes is fetched. */
    int64_t window_bytes;
    bool has_stored_start; /* For the seal. */
    int64_t rewound_ms;    /* Wall clock: the rewind's setback was agreed. 0: not yet. */
    int64_t listened_ms;   /* Its listeners have asked for the log's end by then. */

    struct tiered_tail *tail; /* NULL: no rewind sets tiered records aside. */

    /* The source. A comparison holds for one route and one view (fetch_view). */
    struct mirror_source *source;
    struct foreign_refresh refresh;
    bool is_refreshed;
    struct uuid source_id; /* In the source's catalog. */
    struct client_route route;
    uint64_t view;
    struct comparison comparison;
    int64_t source_start, source_end, source_stable; /* -1: not known. */

    /* The broker that it is fetched from: the leader, or a follower that the leader has named. */
    struct {
        int32_t node_id;
        uint64_t view;
        int64_t named_offset; /* The leader has named it for a Fetch of this offset. */
        int64_t until_ms;     /* Then the leader is asked again. */
        int64_t start_offset; /* In the last answer of a follower. */
    } replica;

    /* Its place in the requests. */
    struct puller *puller; /* NULL: it is not being fetched. */
    struct list puller_link;
    struct fetch_request_fetch_partition asked; /* For the next Fetch. */
    int64_t session_offset; /* The offset that the source's session has; -1: none. */
    bool is_asked;          /* The request under way is about it. */
    bool is_answered;       /* Since it joined. */
    bool is_out_of_range;
    bool skips;             /* It asks behind the log's end, because the source starts there. */
    uint32_t empty_answers; /* In a row, although it had the answer to itself. */
    int64_t fed_ms;
    uint32_t halvings;     /* Of COPYING_FETCH_BYTES, for a source with slow remote storage. */
    uint32_t full_answers; /* Since `halvings` changed. */
    /* Whether the source has no record from the asked offset to its end. */
    enum { GAP_UNKNOWN, GAP_ASKED, GAP_CONFIRMED, GAP_DENIED } gap;
    int64_t gap_timestamp; /* GAP_ASKED: it is asked for a record of this time or later. */

    /* Progress. */
    int64_t heard_ms;             /* -1: not since the last comparison. */
    int64_t caught_up_ms;         /* The copy has all that the source had then. */
    bool has_caught_up;           /* Otherwise `caught_up_ms` is an estimate. */
    int64_t fetched_timestamp;    /* Of the first batch in the last answer. 0: there was none. */
    int64_t mark_offset, mark_ms; /* The source ended there at that time. */
    char trouble[COPYING_TEXT_BYTES];
    char warning[COPYING_TEXT_BYTES];
    int64_t empty_ms; /* The log had no record then. 0: not known. */
};

enum pull_kind {
    PULL_SESSION, /* A Fetch of all partitions, which waits for records. */
    PULL_STARVED, /* A Fetch of those that got none for a while, although the source has some. */
    PULL_OUTCOME, /* A Fetch of committed records, for those that ask about a transaction. */
    PULL_OFFSETS  /* A ListOffsets of those that are out of range, or suspect a gap. */
};

/* The requests of one mirror to one broker of its source, one at a time. */
struct puller {
    struct list link;
    struct mirror_copier *copier;
    struct mirror_feed *feed;
    struct mirror_source *source;
    int32_t node_id;
    struct client_lane lane;
    struct list copyings; /* Those that got records last come last. */
    uint32_t count;
    struct timer timer;

    enum { PULLER_RESTS, PULLER_CALLS, PULLER_CHECKS } state;
    enum pull_kind kind;
    struct call call;
    struct arena arena; /* For the body. */
    union {
        struct fetch_request fetch;
        struct list_offsets_request offsets;
    } body;
    size_t counted;        /* In the account, by the size of the last answer. */
    uint32_t answer_count; /* Answers whose batches are not written yet. */
    int32_t session_id, session_epoch;
    bool is_session_stale;
    uint64_t topics_version; /* The source's catalog had it at the last answer. */
    int32_t max_bytes;       /* It follows the speed of the link. */
    int64_t sent_ms, changed_ms, starved_ms;
    int64_t rests_until_ms, limited_until_ms;
};

static inline int64_t copier_now_ms(const struct mirror_copier *copier)
{
    return executor_monotonic_ms(copier->broker->executor);
}

static inline bool copying_is_verified(const struct copying *copying)
{
    return copying->comparison.state == COMPARISON_AGREED;
}

static inline bool copying_asks_outcome(const struct copying *copying)
{
    return copying->markers.state == MARKERS_ASKED && copying_is_verified(copying);
}

static inline bool copying_reads_follower(const struct copying *copying)
{
    return copying->replica.node_id != copying->route.node_id;
}

/* ---- copier.c ---- */

struct copying *copier_find(struct mirror_copier *copier, struct uuid topic_id, int32_t partition);
void copier_remove(struct copying *copying);
void copier_release_feed(struct mirror_feed *feed);
/* Keeps this cluster from giving out a source's producer id. False: that is not agreed yet. */
bool copier_reserve_producer_id(struct mirror_copier *copier, int64_t producer_id);

/* ---- copying.c ---- */

void copying_init(struct copying *copying);
/* The next step comes as a task, or after a time, or when the partition has news. */
void copying_step_soon(struct copying *copying);
void copying_step_in(struct copying *copying, int64_t delay_ms);
void copying_wait(struct copying *copying);
/* Leaves the puller. After a pause the copy is compared with the source again. */
void copying_fail(struct copying *copying, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void copying_fail_locally(struct copying *copying, enum error error);
/* Ends `is_busy`. */
void copying_operation_ended(struct copying *copying, enum error error);
/* `done` may be NULL, and otherwise calls copying_proposed. */
void copying_propose(struct copying *copying, const struct catalog_command *command,
                     void (*done)(struct proposal *proposal));
void copying_proposed(struct proposal *proposal);
void copying_note(struct copying *copying, const struct mirrored_partition *note);
void copying_stop(struct copying *copying, int64_t offset, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* False: the partition's leader epoch has to be raised first. */
bool copying_leads_epoch(struct copying *copying, int32_t source_epoch);
/* NULL: nothing was stored yet, or the log is lent. A step sees only the former. */
struct log *copying_log(struct copying *copying);

/* ---- route.c ---- */

/* Finds the source's leader. False: the copying waits, or has failed. */
bool route_find(struct copying *copying);
void route_release(struct copying *copying);
/* Sends the same Fetch to another replica from now on. The copying has a puller. */
void route_move(struct copying *copying, int32_t node_id);
/* copying_fail for an error of the source. */
void route_fail(struct copying *copying, enum error error);

/* ---- adopted.c ---- */

/* These two return true if the step has ended. */
bool adopted_notes_agreement(struct copying *copying);
bool adopted_is_spare(struct copying *copying); /* After the source's topic was found. */
/* Before fetched batches are appended. */
void adopted_join_transactions(struct copying *copying, struct partition_batches *batches);

/* ---- compare.c ---- */

/* The next step begins a comparison. The source is known to differ at `differs`, or INT64_MAX. */
void compare_again(struct copying *copying, int64_t differs);
/* False: there is nothing to ask the source now. */
bool compare_next(struct copying *copying);
/* These take the source's answers. `batches` is NULL if it has none from that offset on. */
void compare_batches(struct copying *copying, const struct partition_batches *batches);
void compare_lacks(struct copying *copying, int64_t source_end);
void compare_diverges(struct copying *copying, int64_t source_end);
void compare_starts(struct copying *copying, int64_t source_start);
/* The header of the copy's first batch from `offset` on. PENDING: it comes from the bucket. */
enum error compare_own_read(struct copying *copying, int64_t offset,
                            struct batch_header *ret_header);
/* The epoch by which the source can check the copy up to this batch; -1: none. */
int32_t compare_epoch_of(const struct batch_header *header);

/* ---- check.c ---- */

/* Fills the part with the batches up to the first that no log can take. Outside the monitor. */
void check_records(struct slice records, struct codec_context *codecs, struct answer_part *part);
void check_done(struct answer_part *part);
/* copying_fail for a part with an error. */
void check_fail(struct copying *copying, const struct answer_part *part);

/* ---- markers.c ---- */

/* The copying has failed, or begins anew. */
void markers_interrupt(struct copying *copying);
/* False: the part may not be appended now. */
bool markers_admit(struct copying *copying, const struct answer_part *part);
/* The copy gets no batch for the offsets just below `end`. */
void markers_note_gap(struct copying *copying, int64_t end);
/* Takes the answer of a PULL_OUTCOME. */
void markers_take(struct copying *copying, const struct fetch_response_partition_data *data,
                  const struct partition_batches *batches);
/* True: a marker is lost, and the partition is being stopped. */
bool markers_stop(struct copying *copying);

/* ---- misses.c ---- */

/* Whether the log may begin anew at `offset`, or may grow to `end_offset` with so many records.
 * False: a note comes first, and the parts are dropped. */
bool misses_admit_start(struct copying *copying, int64_t offset);
bool misses_admit(struct copying *copying, int64_t end_offset, int64_t record_count);
/* True: the note names offsets that an idle copy does not lack, and is being corrected. */
bool misses_correct(struct copying *copying);
/* Adds the warning. */
void misses_report(struct copying *copying, struct mirror_progress *progress);

/* ---- withheld.c ---- */

/* Take each answer of a replica that has the asked offset. `was_alone`: nothing competed for it. */
void withheld_note(struct copying *copying, bool has_records, bool was_alone);
/* The step of a copying that has a puller, and nothing to write. */
void withheld_step(struct copying *copying);

/* ---- write.c ---- */

void write_part(struct copying *copying);
void write_drop_parts(struct copying *copying);
/* Appends and releases `made`, which may be NULL after an error. */
void write_made(struct copying *copying, struct buffer *made, enum error error);
void write_start(struct copying *copying, int64_t offset);
void write_truncated(struct partition_truncation *truncation);

/* ---- seal.c, rewind.c ---- */

void mirror_seal_step(struct copying *copying);
void mirror_rewind_step(struct copying *copying);

/* ---- tiered_tail.c. False: the step has ended, and a later one repeats the call. ---- */

/* True: the records from `offset` on are set aside, on stable storage. */
bool tiered_tail_store(struct copying *copying, int64_t offset);
/* Forgets the tail, and removes its files unless it is complete. */
bool tiered_tail_drop(struct copying *copying);

/* ---- progress.c ---- */

/* Call it when the source has answered, or the high watermark may have moved. */
void progress_advance(struct copying *copying);
/* For how long the copy has been behind, which is at most the age of its topic. */
int64_t progress_lag_ms(struct copying *copying);
void progress_report(struct copying *copying, int level, const char *event, const char *text);

/* ---- puller.c, answer.c ---- */

enum error puller_join(struct copying *copying);
/* The same after a change of `replica`. The copying keeps the state of its Fetch. */
void puller_enter(struct copying *copying);
/* Accepts a copying without a puller. An answer that is under way no longer counts for it. */
void puller_leave(struct copying *copying);
void puller_schedule(struct puller *puller);
/* Ends the request under way. `bytes` of records have come with it. */
void puller_finish(struct puller *puller, enum error error, int64_t bytes, int32_t throttle_ms);
void pullers_stop(struct mirror_copier *copier);
void answer_arrived(struct call *call);
void answer_part_release(struct answer_part *part);

#endif
