/* SPDX-License-Identifier: Apache-2.0 */
/* What each kind of file is to the access rules. What the root lists has a row here, and what lies
 * in it needs one only where it differs. tests/fs/guard_test.c looks for those that are missing. */
#include "fs/kinds/kinds.h"

#include <stddef.h>

#define FREE                                                                                       \
    {                                                                                              \
        {                                                                                          \
            .resource = 0                                                                          \
        }                                                                                          \
    }
#define ON(resource_, operation_)                                                                  \
    {                                                                                              \
        {                                                                                          \
            .resource = ACL_##resource_, .operation = ACL_##operation_                             \
        }                                                                                          \
    }
/* What concerns a group and a topic. */
#define BOTH(on_group_, on_topic_)                                                                 \
    {                                                                                              \
        {.resource = ACL_GROUP, .operation = ACL_##on_group_},                                     \
        {                                                                                          \
            .resource = ACL_TOPIC, .operation = ACL_##on_topic_                                    \
        }                                                                                          \
    }

/* The columns are those of enum need: see, list, read, write, change what is in it. */
const struct guard_row guard_rows[] = {
    {"root", {FREE, FREE, ON(CLUSTER, ALTER), ON(CLUSTER, ALTER), FREE}},

    {"topic",
     {ON(TOPIC, DESCRIBE), ON(TOPIC, DESCRIBE), ON(TOPIC, READ), ON(TOPIC, WRITE),
      ON(TOPIC, WRITE)}},
    {"info",
     {ON(TOPIC, DESCRIBE), ON(TOPIC, DESCRIBE), ON(TOPIC, DESCRIBE), ON(TOPIC, ALTER),
      ON(TOPIC, ALTER)}},
    {"topic-control", {ON(TOPIC, DESCRIBE), FREE, ON(TOPIC, DELETE), ON(TOPIC, DELETE), FREE}},
    {"topic-configs",
     {ON(TOPIC, DESCRIBE), ON(TOPIC, DESCRIBE), ON(TOPIC, DESCRIBE_CONFIGS),
      ON(TOPIC, ALTER_CONFIGS), ON(TOPIC, ALTER_CONFIGS)}},
    {"topic-partitions",
     {ON(TOPIC, DESCRIBE), ON(TOPIC, DESCRIBE), ON(TOPIC, DESCRIBE), ON(TOPIC, ALTER), FREE}},
    {"topic-replicas",
     {ON(TOPIC, DESCRIBE), ON(TOPIC, DESCRIBE), ON(TOPIC, DESCRIBE), ON(CLUSTER, ALTER), FREE}},

    {"groups", {FREE, FREE, ON(CLUSTER, ALTER), ON(CLUSTER, ALTER), FREE}},
    {"group",
     {ON(GROUP, DESCRIBE), ON(GROUP, DESCRIBE), ON(GROUP, DESCRIBE), ON(GROUP, READ),
      ON(GROUP, READ)}},
    {"group-configs",
     {ON(GROUP, DESCRIBE), ON(GROUP, DESCRIBE), ON(GROUP, DESCRIBE_CONFIGS),
      ON(GROUP, ALTER_CONFIGS), ON(GROUP, ALTER_CONFIGS)}},
    {"group-type",
     {ON(GROUP, DESCRIBE),
      ON(GROUP, DESCRIBE),
      ON(GROUP, DESCRIBE),
      {{.resource = ACL_GROUP, .operation = ACL_DELETE},
       {.resource = ACL_GROUP, .operation = ACL_ALTER_CONFIGS}},
      FREE}},
    /* Records, but for the committed offsets. */
    {"group-topic",
     {BOTH(DESCRIBE, DESCRIBE), BOTH(DESCRIBE, DESCRIBE), BOTH(READ, READ), BOTH(READ, READ),
      BOTH(READ, READ)}},
    {"group-offset",
     {BOTH(DESCRIBE, DESCRIBE), BOTH(DESCRIBE, DESCRIBE), BOTH(DESCRIBE, DESCRIBE),
      BOTH(READ, READ), FREE}},

    {"users",
     {FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), ON(CLUSTER, ALTER)}},
    {"user",
     {ON(CLUSTER, DESCRIBE), ON(CLUSTER, DESCRIBE), ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER),
      ON(CLUSTER, ALTER)}},
    {"acls", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    /* Callers learn their own verdicts. A question about another user would tell the rules. */
    {"access", {FREE, FREE, FREE, ON(CLUSTER, ALTER), ON(CLUSTER, ALTER)}},
    {"access-of",
     {FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), ON(CLUSTER, ALTER)}},

    /* The subjects of a topic also follow the rights on it: see kinds/schemas/schemas.c. */
    {"schemas",
     {FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), ON(CLUSTER, ALTER)}},
    /* Every name is a subject. Only these two files tell that a subject is in use. */
    {"schema-latest",
     {ON(CLUSTER, DESCRIBE), FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"schema-version",
     {ON(CLUSTER, DESCRIBE), FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},

    {"mirrors",
     {FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), ON(CLUSTER, ALTER)}},

    /* Deleted topics and offsets. */
    {"trash",
     {FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), ON(CLUSTER, ALTER), ON(CLUSTER, ALTER)}},
    {"trash-topic",
     {ON(CLUSTER, DESCRIBE), ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), ON(CLUSTER, ALTER),
      ON(CLUSTER, ALTER)}},
    {"trash-group",
     {ON(CLUSTER, DESCRIBE), ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), ON(CLUSTER, ALTER),
      ON(CLUSTER, ALTER)}},

    {"brokers", {FREE, FREE, FREE, ON(CLUSTER, ALTER), ON(CLUSTER, ALTER)}},
    {"cluster", {FREE, FREE, FREE, ON(CLUSTER, ALTER), ON(CLUSTER, ALTER)}},
    /* These, the metrics and the node's configuration tell of topics, groups and users. */
    {"cluster-events", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"cluster-memory", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"cluster-quorum", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"cluster-access", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"cluster-backup", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"cluster-settings", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"cluster-clients", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"cluster-clients-partial", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"cluster-racks", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"metrics", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"node-config", {FREE, FREE, ON(CLUSTER, DESCRIBE_CONFIGS), ON(CLUSTER, ALTER), FREE}},

    /* Leaders and coordinators refuse what is written there. */
    {"transaction", {FREE, FREE, FREE, FREE, FREE}},

    {"health", {FREE, FREE, FREE, ON(CLUSTER, ALTER), FREE}},
    {"help", {FREE, FREE, FREE, ON(CLUSTER, ALTER), FREE}},
    /* Each user has his own; what the owner sees is another file. */
    {"errors", {FREE, FREE, ON(CLUSTER, ALTER), ON(CLUSTER, ALTER), FREE}},
    {"own-errors", {FREE, FREE, FREE, ON(CLUSTER, ALTER), FREE}},
    {NULL, {FREE}},
};

/* A mount shows these files for fewer rights than Kafka's requests need. */
const struct guard_row visitor_rows[] = {
    {"health", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"broker-disk", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"broker-state", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"broker-uptime", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"node-version", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"user-quota",
     {ON(CLUSTER, DESCRIBE), FREE, ON(CLUSTER, DESCRIBE_CONFIGS), ON(CLUSTER, ALTER), FREE}},
    {"client-quotas",
     {ON(CLUSTER, DESCRIBE), ON(CLUSTER, DESCRIBE_CONFIGS), ON(CLUSTER, DESCRIBE_CONFIGS),
      ON(CLUSTER, ALTER), ON(CLUSTER, ALTER)}},
    {"cluster-token", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {"cluster-version", {FREE, FREE, ON(CLUSTER, DESCRIBE), ON(CLUSTER, ALTER), FREE}},
    {NULL, {FREE}},
};

/* Without access rules Kafka's requests allow everything, but none reads a deleted topic. */
const struct guard_row login_rows[] = {
    {"trash", {FREE, FREE, ON(CLUSTER, ALTER), FREE, FREE}},
    {"trash-list", {FREE}},
    {"topic-configs", {FREE}}, /* A shrink reads the replication factors of deleted topics. */
    {NULL, {FREE}},
};
