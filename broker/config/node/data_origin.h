/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a data directory that topicfs 0.1 made from a new one. Some settings that 0.1 accepted are
 * refused now, or mean something else. A directory of 0.1 keeps the old behaviour, with a warning,
 * so that an upgrade does not stop its node. */
#ifndef BROKER_CONFIG_NODE_DATA_ORIGIN_H
#define BROKER_CONFIG_NODE_DATA_ORIGIN_H

#include "base/storage.h"

#define DATA_RAFT_NAME "raft"
/* The mark of a takeover from Apache Kafka. It gets the second name before the node serves. */
#define DATA_TAKING_OVER_NAME "topicfs.takeover.begun"
#define DATA_TAKEN_OVER_NAME "topicfs.takeover"

/* Whether a node has run in `directory` and it has no mark. False for a directory that is absent,
 * empty or Apache Kafka's. Only reads, and needs no lock. */
bool data_origin_is_earlier_release(const char *directory);

/* Whether a node of any release has begun a metadata log there. */
bool data_origin_has_run(const char *directory);

/* Whether a node has run in `directory`, and never as a member of a cluster. */
bool data_origin_ran_alone(const char *directory);

/* Whether Apache Kafka has run in `directory`, and no takeover has ended since. */
bool data_origin_is_apache(const char *directory);

/* Whether Apache Kafka has formatted `directory`, and no node has used it. */
bool data_origin_is_formatted(const char *directory);

/* Whether a release before 0.4 took `directory` over, and no later one has warned of that. */
bool data_origin_is_earlier_takeover(const char *directory);

/* Marks a new directory, unless it has the mark. The mark is on stable storage when this returns.
 * Call it before the metadata log is created. */
enum error data_origin_mark(struct storage *storage);

#endif
