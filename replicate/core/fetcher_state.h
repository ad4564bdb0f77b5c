/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the fetcher share. Only replicate/core/fetcher*.c includes it.
 *
 *   fetchers --1 a leader node--> fetcher --1 a partition--> fetched
 *                                    '-- lanes -- flights: requests under way, and answers
 *                                                 that are worked on
 *
 * A fetched is in its lane's `news` while the next request has to name it, in `held` while a
 * throttle holds it back, else in no list. */
#ifndef REPLICATE_CORE_FETCHER_STATE_H
#define REPLICATE_CORE_FETCHER_STATE_H

#include "base/memory.h"
#include "base/partition_map.h"
#include "base/rate_limit.h"
#include "handle/links/link_waits.h"
#include "partition/copy_pace.h"
#include "partition/purge.h"
#include "partition/repair/peer_read.h"
#include "partition/tiering.h"
#include "record/codec.h"
#include "replicate/core/fetcher.h"
#include "wire/api_replica_fetch.h"

enum { FLIGHTS = 16 };

/* How much a producer depends on some news. More urgent news may use more flights. */
enum fetch_urgency {
    URGENCY_NONE,
    URGENCY_NEXT_RECORDS, /* The replica has all committed records, and asks for the next ones. */
    URGENCY_VOTE          /* The vote may move the leader's high watermark. */
};

enum fetched_state {
    FETCHED_FETCHING,
    FETCHED_CHECKING,   /* `parts` of its records are not appended yet. */
    FETCHED_TRUNCATING, /* Or beginning anew. */
    FETCHED_FAILED      /* Until its timer. */
};

/* One partition this node follows. */
struct fetched {
    struct list link;
    struct partition_news news;
    struct partition *partition; /* Counted. */
    struct fetcher *fetcher;
    struct fetch_lane *lane;
    struct fetch_lane *next_lane; /* Chosen for it in the fetcher's layout `layout`. */
    uint32_t layout;
    struct partition_key key;
    int32_t leader_epoch;
    enum fetched_state state;
    enum fetch_urgency urgency;    /* The highest since it was last named. */
    bool awaited;                  /* Named, and not answered with anything that needs an answer. */
    int64_t leader_high_watermark; /* As its last records' answer had it. */
    int64_t looked_offset;         /* Where our log ended when somebody read it: the leader is to
                                      tell at once that it is committed so far. */
    uint64_t named_number;         /* Of the flight that named it at asked_offset first. */
    int64_t asked_offset;
    int64_t
        ahead_offset;    /* CHECKING: behind all parts; -1: nothing is asked for before they end. */
    int32_t ahead_epoch; /* Of the last batch before it. */
    uint32_t parts;      /* In flights. */
    uint32_t life;       /* What was asked for in an earlier one is not appended. */
    bool renewed; /* To be forgotten first: the leader believes that its last answer did arrive. */
    bool gone;    /* Not followed any more; freed when its state lets go. */
    enum fetch_throttle throttle; /* Chosen for the fetchers' settings `settings`. */
    uint32_t settings;
    bool awaits_disk;       /* It was last held back for its copy's write-back. */
    int64_t unsound_offset; /* Of records that came damaged: the leader is to look; -1: none. */
    int64_t backoff_ms;
    struct timer timer;
    struct partition_truncation truncation;
    struct partition_catch_up catch_up;
    struct log_lookup lookup; /* Waits for the log, before it is named. */
    struct list all_link;
};

/* A partition's records in an answer. */
struct flight_part {
    struct fetched *fetched;
    uint32_t life;
    int64_t from_offset; /* Where it was asked for. */
    struct slice records;
    int64_t high_watermark;
    int64_t log_start_offset;
    int64_t expired_offset;
    int64_t purged_offset;
    int64_t cleaned_offset;
    struct partition_batches batches;
    enum error error;
    struct flight *flight;
    struct partition_replica_append append;
};

/* What was found of the records of one partition's answer before the monitor saw it. */
struct early_check {
    struct partition_batches batches;
    enum error error;
};

/* One request and what comes of its answer. */
struct flight {
    struct call call;
    struct list link; /* In the lane's landed, or alone. */
    struct work work;
    struct fetch_lane *lane;
    struct arena arena; /* Of the request, and of the parts. */
    struct replica_fetch_request body;
    struct flight_part *parts;
    uint32_t parts_count;
    uint32_t parts_left;       /* To be appended; one more while they are being begun. */
    struct early_check *early; /* One a partition of the answer, in its order; NULL: none. */
    uint32_t early_count;
    size_t early_bytes_max;
    size_t bytes;        /* Sent: the records that it asks for. Landed: those that came. */
    uint64_t number;     /* Counts the flights to this leader. A lane answers in order. */
    uint32_t generation; /* Of the session it was sent in. */
    bool sent;           /* Until its answer came. */
    bool landed;         /* Its parts are not all appended. */
    bool checking;       /* On the pool. */
    bool checked;        /* Landed, and so were its parts. */
    bool waited;         /* Landed, and left behind others. */
};

/* One connection to a leader, and the requests for its share of the partitions. */
struct fetch_lane {
    struct list link;
    struct fetcher *fetcher;
    int32_t number;
    int32_t session_epoch; /* 0: this session has not used the lane yet. */
    struct list news;
    enum fetch_urgency urgency;      /* The highest among the news since the last request. */
    size_t answer_bytes;             /* The records in the last answer that had any. */
    struct partition_key *forgotten; /* To be told to the leader. */
    uint32_t forgotten_count;
    uint32_t forgotten_capacity;
    struct flight flights[FLIGHTS];
    struct list landed; /* struct flight.link: parts to be appended, in the order they came. */
    struct task task;   /* Posted: consider the next request. */
    uint32_t unanswered;
    atomic_bool flows; /* See struct call. */
    int64_t waits_since_ms, flowed_ms;
    /* The lane's thread checks one answer at a time, and so does the pool. */
    struct codec_context early_codec, pool_codec;
};

/* How one leader's partitions are dealt out to lanes. */
struct fetch_spread {
    int32_t offered;         /* The highest lane that the leader takes in this session. */
    int32_t width;           /* Lanes that get partitions. 0: lane 0 gets them. */
    uint32_t layout;         /* Changes when the partitions are to be dealt out anew. */
    uint32_t dealt;          /* Partitions in this layout. */
    int64_t bytes, since_ms; /* The load. */
    int64_t barred_until_ms; /* A lane could not be opened, or has stalled. */
};

/* What comes from one leader node. */
struct fetcher {
    struct list link;
    struct fetchers *fetchers;
    int32_t node_id;
    struct partition_map by_key;
    struct list all;
    struct list held;
    struct list lanes;
    struct fetch_lane *first; /* Lane 0. */
    struct fetch_spread spread;
    int64_t node_epoch;  /* This node's, as the session knows it. */
    int32_t session_id;  /* 0: none; the next request of lane 0 begins one. */
    uint32_t generation; /* Of sessions: answers of an older one are not looked at. */
    uint64_t last_number;
    uint32_t unanswered; /* Requests of all lanes. */
    int64_t answered_ms; /* The last answer in any lane. */
    struct timer timer;  /* Runs while nothing is to be sent after a failure. */
    int64_t backoff_ms;
};

/* What partitions of one kind share. */
struct quota {
    struct fetchers *fetchers;
    struct rate_limit limit;
    struct timer timer; /* Runs while some are held back. */
};

struct fetchers {
    uint32_t settings; /* Counts the calls of fetchers_configure. */
    struct fetchers_options options;
    struct partition_feed feed;
    struct partition_peers peers;
    struct list repair_calls;
    struct list list;
    struct quota quotas[FETCH_THROTTLES];
    uint32_t truncations; /* Under way. */
    bool stopping;
};

/* ---- fetcher_repair.c ---- */

void repair_calls_init(struct fetchers *fetchers);
void repair_calls_stop(struct fetchers *fetchers);

/* ---- fetcher.c ---- */

/* The next request has to name it. */
void fetched_announce(struct fetched *fetched);
/* Whether the next request may name it now. */
bool fetched_may_be_named(const struct fetched *fetched);
/* What is behind our records is asked for already, and the leader has committed more than this
 * vote: it moves nothing. A later request takes it along. */
bool fetched_vote_can_wait(const struct fetched *fetched, int64_t vote);
/* It cannot go on: again after a pause, which doubles from time to time. */
void fetched_fail(struct fetched *fetched, enum error error);
/* It went on. */
void fetched_succeed(struct fetched *fetched);
/* Its state lets go of it: true when it is gone; freed with the last that holds it. */
bool fetched_release(struct fetched *fetched);

struct fetched *fetched_find(struct fetcher *fetcher, const struct partition_key *key);

/* Everything is asked for anew, in a new session, after the pause or at once. */
void fetcher_restart(struct fetcher *fetcher, bool pause);

/* ---- fetcher_lanes.c ---- */

/* Makes the lane if it is new. */
struct fetch_lane *fetch_lane_find(struct fetcher *fetcher, int32_t number);
/* Posts the task that considers the next request. */
void fetch_lane_wake(struct fetch_lane *lane);
/* The next request tells the leader to forget the partition. */
void fetch_lane_forget(struct fetch_lane *lane, const struct partition_key *key);
/* Its call has failed. Before fetcher_restart. */
void fetch_lane_failed(struct fetch_lane *lane, enum error error);

/* See fetchers_watch. */
void fetch_lanes_watch(struct fetcher *fetcher, int64_t patience_ms);
/* The session has ended: all news go to lane 0. */
void fetch_lanes_reset(struct fetcher *fetcher);
/* Adds one partition's records in an answer to the load. */
void fetch_lanes_count(struct fetcher *fetcher, size_t bytes);
/* Fits the number of lanes to the load, before each answer. */
void fetch_lanes_fit(struct fetcher *fetcher);
void fetch_lanes_stop(struct fetcher *fetcher);
bool fetch_lanes_idle(const struct fetcher *fetcher);
void fetch_lanes_free(struct fetcher *fetcher);

/* The lane in which a partition that brings records belongs. */
struct fetch_lane *fetched_next_lane(struct fetched *fetched);

static inline bool fetcher_has_lanes(const struct fetcher *fetcher)
{
    return fetcher->lanes.previous != &fetcher->first->link;
}

/* ---- fetcher_slots.c ---- */

/* Wakes the lane for news of that urgency. */
void fetch_lane_urge(struct fetch_lane *lane, enum fetch_urgency urgency);
/* The log has grown, or is synced, up to `offset`. That is urgent only above the leader's high
 * watermark. It does not announce the partition. */
void fetched_urge(struct fetched *fetched, enum fetch_urgency urgency, int64_t offset);
/* The flight for the next request, with its `bytes` set. NULL: no request goes out now. */
struct flight *fetch_lane_next_flight(struct fetch_lane *lane);

/* ---- fetcher_request.c ---- */

/* Sends the next request if there is reason to and nothing against it. */
void fetch_lane_consider(struct fetch_lane *lane);
/* Tells the watch over the links that this node waits for the leader, if it does. */
void fetcher_expect_answer(const struct fetcher *fetcher);

/* ---- fetcher_answer.c ---- */

/* The call's `arrived`: checks records that are few. Outside the monitor. */
void flight_check_early(struct call *call);
/* What was checked and is not needed. */
void flight_early_done(struct flight *flight);
/* An answer without an error of its own: every partition of it. */
void flight_take(struct flight *flight, const struct replica_fetch_response *response);

/* ---- fetcher_throttle.c ---- */

void throttle_init(struct fetchers *fetchers);
void throttle_stop(struct fetchers *fetchers);
/* By what the partition is throttled now. */
void throttle_choose(struct fetched *fetched);
/* Chooses anew if a setting has changed, so that the change itself walks no partitions. */
enum fetch_throttle throttle_current(struct fetched *fetched);
/* What is held back is announced again: the rate may be another. */
void throttle_release(struct fetchers *fetchers);
/* False: it is held back, and announced again when there is quota. */
bool throttle_admits(struct fetched *fetched);
/* Announces a copy that was held back, if enough of it is written back now. */
void throttle_note_written(struct fetched *fetched);
void throttle_spend(struct fetched *fetched, size_t bytes);

#endif
