/* SPDX-License-Identifier: Apache-2.0 */
/* One member of a consumer group, for one topic: joins, stays, rebalances with the others, leaves.
 *
 *   OUT --join--> JoinGroup --> SyncGroup --> IN --heartbeat: rebalancing--> JoinGroup ...
 *                    ^  the leader assigns     |
 *                    '--- no coordinator ------'--leave--> LeaveGroup --> ended
 *
 * An ordinary member of Kafka's classic protocol, beside consumers in any language. Inside the
 * monitor. */
#ifndef FS_WORK_MEMBERSHIP_H
#define FS_WORK_MEMBERSHIP_H

#include "fs/tree/ask.h"

enum { MEMBER_ID_BYTES_MAX = 512 };

struct membership {
    /* Filled in before membership_begin. */
    struct tree *tree;
    const struct principal *caller; /* Who is the member: see fs/tree/ask.h. */
    struct slice group;             /* These two are borrowed. */
    struct slice topic;
    struct slice past_id; /* Who it was before, if the group still knows it; else null. */
    /* These partitions of the topic are this member's until the next call. `continues`: it has been
     * a member since the last call, so that nobody else can have had those it keeps. */
    void (*assigned)(struct membership *membership, const int32_t *partitions, uint32_t count,
                     bool continues);
    /* It cannot be a member; only membership_leave is left. */
    void (*failed)(struct membership *membership, enum error error);
    /* After membership_leave; nothing is under way any more. */
    void (*ended)(struct membership *membership);

    /* Read only. */
    int32_t generation; /* -1: not a member. */
    struct slice member_id;

    /* Its own. */
    char id_bytes[MEMBER_ID_BYTES_MAX];
    int32_t assigned_generation; /* -1: none, or it was forgotten since. */
    struct ask join;             /* Also LeaveGroup. */
    struct ask sync;
    struct ask beat;
    struct timer timer; /* The next heartbeat, or the next attempt to join. */
    bool leaving;
};

/* It is a member, and knows which partitions it has in this generation. */
static inline bool membership_is_settled(const struct membership *membership)
{
    return membership->generation >= 0 && membership->assigned_generation == membership->generation;
}

void membership_begin(struct membership *membership);
void membership_leave(struct membership *membership);

/* Another request than its own was told that this is no member of the generation any more. */
void membership_doubt(struct membership *membership);

#endif
