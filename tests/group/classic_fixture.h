/* SPDX-License-Identifier: Apache-2.0 */
/* A consumer of the classic protocol that reads "orders", with real subscriptions and assignments.
 * Sets of partitions are bit masks. */
#ifndef TESTS_GROUP_CLASSIC_FIXTURE_H
#define TESTS_GROUP_CLASSIC_FIXTURE_H

#include "group/epochs/units.h"
#include "group/group_fixture.h"

enum { ORDERS_PARTITIONS = 6, ALL_ORDERS = (1 << ORDERS_PARTITIONS) - 1 };

enum classic_phase { MUST_JOIN, JOINING, MUST_SYNC, SYNCING, READING };

struct classic {
    struct node *node;
    bool is_cooperative;
    const char *instance_id; /* NULL: dynamic. */
    const char *protocols;   /* As for joiner_init; their metadata is replaced. */
    enum classic_phase phase;
    uint32_t owned;
    char id[128];
    struct joiner joiner;
    struct syncer syncer;
};

/* node_setup with the topic, and with room for 10 members in a consumer group. */
int orders_setup(void **state);
uint32_t orders_mask(const struct units *units);

void classic_init(struct classic *classic, struct node *node, bool is_cooperative);
/* Ends a request that is still waiting. */
void classic_done(struct classic *classic);

/* Sends the request that is due, or takes the answer that it waited for. Returns the answer's
 * error; NONE while there is none. As the leader it deals the partitions in turn. */
enum error classic_step(struct classic *classic);
/* JoinGroup and SyncGroup, which must succeed without waiting for others. */
void classic_rejoin(struct classic *classic);
/* All take steps until each is reading and hears nothing new. */
void classics_settle(struct classic *classics, int count);

#endif
