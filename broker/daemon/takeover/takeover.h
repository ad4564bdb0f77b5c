/* SPDX-License-Identifier: Apache-2.0 */
/* A node takes over the data directory of an Apache Kafka that ran alone. The partition directories
 * stay as they are, and Kafka's metadata becomes commands of the catalog.
 *
 *   takeover_survey   only reads: makes the plan, and collects the doubts
 *   takeover_begin    marks the directory, before the node opens it
 *   takeover_await    proposes the plan before any partition is opened, and marks the end
 *
 * The node serves nothing before the end. So a takeover that was cut off begins again with an empty
 * catalog. config/node/data_origin.h tells the states of a directory apart. */
#ifndef BROKER_DAEMON_TAKEOVER_TAKEOVER_H
#define BROKER_DAEMON_TAKEOVER_TAKEOVER_H

#include "base/doubts.h"
#include "catalog/catalog.h"
#include "log/directory.h"

#define TAKEOVER_ACCEPT_KEY "topicfs.takeover.accept"

struct broker;
struct procedure;
struct takeover;

struct takeover_source {
    struct storage *storage;          /* The data directory. */
    struct storage *metadata_storage; /* metadata.log.dir, or the same. */
    struct log_identity identity;     /* Of Kafka's meta.properties. */
    bool is_of_zookeeper;
    const struct config_set *config; /* The node's. It must outlive the takeover. */
    int64_t wall_clock_ms;
};

/* Blocks. An error is a refusal that cannot be accepted, and the failure has its cause. */
enum error takeover_survey(const struct takeover_source *source, struct takeover **ret_takeover,
                           struct failure *failure);
/* Accepts NULL. */
void takeover_free(struct takeover *takeover);

/* Go on only if they do not refuse. */
const struct doubts *takeover_doubts(const struct takeover *takeover);

/* Blocks. */
enum error takeover_begin(struct takeover *takeover, struct storage *storage,
                          struct executor *executor);

/* The node is registered in the catalog. */
enum error takeover_await(struct procedure *self, struct takeover *takeover, struct broker *broker,
                          struct log_directory *directory);

/* For every other start of a node that has run. Blocks. It finishes the end of a takeover. With
 * `is_earlier` it warns that an earlier release took the directory over, and notes that it did. */
enum error takeover_settle(struct storage *storage, bool is_earlier);

#endif
