/* SPDX-License-Identifier: Apache-2.0 */
/* Offsets and sizes of many partitions, from their leaders: one TextStat for up to 512 partitions
 * of a leader. Partitions that move are regrouped and requested again.
 *
 *   client_stats_init -> (fill `each` and the options) -> client_stats_start -> done
 *
 * Inside the monitor. */
#ifndef BROKER_CLIENT_STATS_H
#define BROKER_CLIENT_STATS_H

#include "handle/ask/batcher.h"
#include "wire/api_text_stat.h"

enum { CLIENT_PLACES_MAX = 2 };

struct client_stat {
    struct uuid topic_id;
    int32_t index;
    /* The first `place_count` are looked up; see text_stat.schema. Zeroed, a place is offset 0. */
    struct text_stat_request_place places[CLIENT_PLACES_MAX];
    /* Results. The answer lives until client_stats_done. NULL: `error` says why. */
    const struct text_stat_response_partition_answer *answer;
    enum error error;
    /* The implementation's own. */
    struct batcher_item item;
    uint32_t topic_at, partition_at; /* In the request that is under way. */
    bool is_final;
};

struct client_stats {
    struct client_stat *each;
    uint32_t count;
    uint32_t place_count;
    bool with_replicas;
    bool with_log_end;
    bool read_uncommitted;
    /* The caller acts on the result, so a partition without a leader is waited for, and an end that
     * may be too low is OFFSET_NOT_AVAILABLE. Otherwise the former fails at once, and in a cluster
     * the latter is accepted after two seconds. */
    bool must_be_exact;
    bool waits_for_leaders; /* Waits for a leader too, but accepts such an end. */
    bool limits_own_disk;   /* The deadline also ends a wait for this node's disk. */
    void (*done)(void *context);
    void *context;

    struct batcher batcher; /* From here on the implementation's own. */
    struct arena arena;
    int64_t started_ms;
};

/* Makes room for `count` partitions. OUT_OF_MEMORY. Call client_stats_done in any case. */
enum error client_stats_init(struct client_stats *stats, struct broker *broker, struct slice user,
                             uint32_t count);

/* `done` comes exactly once, never from inside, with what is known by the deadline. Topics in the
 * trash are found too. */
void client_stats_start(struct client_stats *stats, int64_t timeout_ms);

/* These two accept a zeroed struct. */
void client_stats_cancel(struct client_stats *stats);
void client_stats_done(struct client_stats *stats);

/* Whether a reader at the stat's first place has no record left up to the end of the text: only
 * transaction markers and aborted records lie between them. */
bool client_stat_is_read_up(const struct client_stat *stat);

#endif
