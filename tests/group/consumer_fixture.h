/* SPDX-License-Identifier: Apache-2.0 */
/* Members of the consumer group "readers", on the node of group_fixture.h. */
#ifndef TESTS_GROUP_CONSUMER_FIXTURE_H
#define TESTS_GROUP_CONSUMER_FIXTURE_H

#include "group/consumer/requests.h"
#include "group/epochs/units.h"
#include "group/group_fixture.h"

struct consumer {
    struct node *node;
    struct arena arena;
    struct group_call call;
    /* Change it before consumer_send. It is sent whole each time, with `epoch` and `owned`. */
    struct consumer_group_heartbeat_request request;
    struct consumer_group_heartbeat_response response;
    struct slice topics[4];
    const char *denied;    /* A topic that its user may not describe. NULL: none. */
    int32_t epoch;         /* As the last good answer had it. */
    struct units assigned; /* The same. */
    struct units owned;    /* consumer_follow makes it equal to `assigned`. */
    bool is_brief;         /* It sends only its ids and its epoch. */
    int answers;
};

/* `topics` are separated by spaces. Both texts are borrowed. */
void consumer_init(struct consumer *consumer, struct node *node, const char *id,
                   const char *topics);
void consumer_subscribe(struct consumer *consumer, const char *topics);
void consumer_done(struct consumer *consumer);

/* Starts one heartbeat and does not run the node. */
void consumer_start(struct consumer *consumer);
/* One heartbeat, answered. */
enum error consumer_send(struct consumer *consumer);
/* Takes its assignment as owned, and sends a heartbeat that must succeed. */
void consumer_follow(struct consumer *consumer);
enum error consumer_leave(struct consumer *consumer, int32_t epoch);
/* All follow their assignments until the group is stable. */
void consumers_settle(struct consumer *consumers, int count);

/* Commits an offset of the topic's partition under that epoch. */
enum error consumer_commit(const struct consumer *consumer, int32_t epoch, const char *topic,
                           int32_t partition, bool is_transactional);

#endif
