/* SPDX-License-Identifier: Apache-2.0 */
/* The subscriptions and assignments that classic consumers exchange as opaque bytes. They name
 * topics, where units have their ids. */
#ifndef BROKER_GROUP_CONSUMER_CLASSIC_BYTES_H
#define BROKER_GROUP_CONSUMER_CLASSIC_BYTES_H

#include "group/consumer/consumer.h"
#include "wire/consumer_protocol.h"

#define CLASSIC_PROTOCOL_TYPE "consumer"

/* These two fail with MALFORMED or OUT_OF_MEMORY. The results point into `bytes` and the arena. */
enum error classic_subscription_read(struct slice bytes, struct arena *arena,
                                     struct consumer_protocol_subscription *ret_subscription);
/* No bytes are an empty assignment. */
enum error classic_assignment_read(struct slice bytes, struct arena *arena,
                                   struct consumer_protocol_assignment *ret_assignment);

/* These two add partitions to `units` and sort them. Partitions that do not exist are left out.
 * False: out of memory. */
bool classic_owned_add(const struct epoch_group *group,
                       const struct consumer_protocol_subscription *subscription,
                       struct units *units);
bool classic_assignment_add(const struct epoch_group *group,
                            const struct consumer_protocol_assignment *assignment,
                            struct units *units);

/* Encodes the units in the version of the member's subscription. */
enum error classic_assignment_write(const struct consumer_member *member, const struct units *units,
                                    struct arena *arena, struct slice *ret_bytes);

/* Takes over what a JoinGroup says of its member. `ret_changed` is set if its topics are others. */
enum error classic_member_describe(struct consumer_member *member, const struct group_join *join,
                                   const struct consumer_protocol_subscription *subscription,
                                   bool *ret_changed);

#endif
