/* SPDX-License-Identifier: Apache-2.0 */
/* The partitions of a fetch session, or of one Fetch without a session. A Fetch looks only at those
 * that are due, so it costs nothing for the others. Inside the monitor.
 *
 *   due --- read to its end, and the client knows its offsets ---> resting
 *    ^----- the partition wakes it, a request names it, or the basis changes ---'
 */
#ifndef BROKER_HANDLE_FETCH_SET_H
#define BROKER_HANDLE_FETCH_SET_H

#include "handle/request.h"
#include "secure/user_groups.h"
#include "wire/api_fetch.h"

struct fetch_part {
    struct fetch_set *set;
    struct list link;
    struct list due_link;        /* Empty while it rests. */
    struct partition *partition; /* Counted, and `wait` waits on it. NULL: not looked up. */
    struct partition_wait wait;
    struct task download; /* Posted when its piece may have come from the bucket. */
    enum error error;     /* The result of its look-up for this request. */

    struct slice topic;
    struct uuid topic_id;
    int32_t index;
    int32_t current_leader_epoch;
    int32_t last_fetched_epoch;
    int32_t max_bytes;
    int64_t fetch_offset;

    bool is_known; /* The client was last sent these three, without an error. */
    int64_t log_start_offset;
    int64_t high_watermark;
    int64_t last_stable_offset;
};

/* All that decides an answer and wakes no partition when it changes. */
struct fetch_basis {
    int64_t catalog_index;            /* Access rules, topics, in-sync replicas, racks, settings. */
    uint64_t connection_id;           /* The user and the host: any client can name any session. */
    struct user_groups_digest groups; /* A new login on the connection may change them. */
    uint32_t rack_hash;
    int8_t isolation_level;
    bool is_leased;
};

struct fetch_set {
    struct request *request; /* The Fetch under way; NULL: none. */
    struct task changed;     /* Posted for that request when a part is woken. */
    struct list parts;       /* Both lists are in the order of serving. */
    struct list due;
    uint32_t due_count;
    struct fetch_basis basis;
};

static inline struct fetch_part *fetch_part_due_at(struct list *link)
{
    return container_of(link, struct fetch_part, due_link);
}

/* The set and its parts begin zeroed, and their memory is the caller's. */
void fetch_set_init(struct fetch_set *set);
void fetch_set_add(struct fetch_set *set, struct fetch_part *part);
void fetch_part_remove(struct fetch_part *part);

/* Takes over the position and the limits that a request names. */
void fetch_part_ask(struct fetch_part *part, const struct fetch_request_fetch_partition *asked);

/* Makes all parts due if the basis has changed. Call it before looking at the due ones. */
void fetch_set_check_basis(struct fetch_set *set);
void fetch_set_prefetch(const struct fetch_set *set);
void fetch_set_make_due(struct fetch_set *set);
void fetch_set_end_request(struct fetch_set *set);

/* Finds the partition and checks the client's access, unless that still holds. */
enum error fetch_part_look_up(struct fetch_part *part);
const struct catalog_topic *fetch_part_topic(const struct fetch_part *part);

static inline enum partition_isolation fetch_part_isolation(const struct fetch_part *part)
{
    return part->set->basis.isolation_level == 1 ? PARTITION_READ_COMMITTED
                                                 : PARTITION_READ_UNCOMMITTED;
}

static inline bool fetch_part_knows(const struct fetch_part *part,
                                    const struct partition_offsets *offsets)
{
    return part->is_known && part->high_watermark == offsets->high_watermark &&
           part->last_stable_offset == offsets->last_stable_offset &&
           part->log_start_offset == offsets->log_start_offset;
}

void fetch_part_rest_at_end(struct fetch_part *part, const struct partition_offsets *offsets);

/* It gave records and goes to the back, so that a small response limit starves no partition. */
void fetch_part_to_back(struct fetch_part *part);

#endif
