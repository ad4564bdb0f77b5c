/* SPDX-License-Identifier: Apache-2.0 */
/* All that a node keeps for share groups as the leader of their partitions: sessions (session.h)
 * and share partitions (share_partition.h). Inside the monitor. */
#ifndef BROKER_SHARE_LEADER_H
#define BROKER_SHARE_LEADER_H

#include "catalog/catalog.h"
#include "partition/partition.h"
#include "share/link.h"
#include "share/window.h"

/* Since the node started. */
struct share_counts {
    struct window_counts records;
    uint64_t deleted_waiting;      /* Removed from the log before their next delivery. */
    uint64_t dead_letters;         /* Stored in a dead letter topic. */
    uint64_t dead_letter_failures; /* Attempts that failed and will be repeated. */
    uint64_t state_writes;         /* Requests to a share coordinator. */
};

struct share_figures {
    struct share_counts counts;
    uint32_t sessions;
    uint32_t held_up;        /* See share_partition_is_held_up. */
    int64_t letters_waiting; /* Records whose dead letter is not written yet. */
    int64_t letters_stuck;   /* Letters whose last attempt failed. */
};

struct share_leader {
    /* Borrowed, and set by the owner before share_leader_init. */
    struct executor *executor;
    struct catalog *catalog;
    struct share_link *link;
    struct partition_reporter *reporter; /* May be NULL. */

    struct share_counts counts;
    struct share_session *sessions;
    struct share_partition *share_partitions;
    uint32_t session_count;
    uint32_t alive_count; /* Share partitions, with those that have failed and are still held. */
    size_t session_bytes; /* Counted as ACCOUNT_SESSIONS. */
    uint64_t last_owner;
    struct list due; /* Share partitions whose state is to be read or written. */
    struct task flush;
    bool is_stopped;
};

void share_leader_init(struct share_leader *leader);

/* Ends every session and every request that waits. The leader holds no memory once it is idle. */
void share_leader_stop(struct share_leader *leader);
bool share_leader_idle(const struct share_leader *leader);

/* All zero for NULL. */
struct share_figures share_leader_figures(const struct share_leader *leader);

#endif
