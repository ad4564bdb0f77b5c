/* SPDX-License-Identifier: Apache-2.0 */
/* The table of configuration keys, put together from one file of rows a subject.
 *
 * Defaults, types and bounds are Apache Kafka 4.4's (LogConfig, ReplicationConfigs,
 * SocketServerConfigs, GroupCoordinatorConfig, TransactionLogConfig, KRaftConfigs) unless the help
 * says otherwise. Keys of features that are not here are in config_rows_kafka.inc; those of
 * older releases and of plugins have no rows, and config_foreign.c judges them. */
#include "config/config.h"

#include "config/config_group.h"

/* Number rows: type, key, default, least, most. Text rows: type, key, default, choices. Topic rows
 * then name the node key that gives the default. Node rows say whether a change needs a restart,
 * and how far the key reaches (enum config_reach). */
#define TOPIC_NUMBER(type_, key_, default_, minimum_, maximum_, synonym_, help_)                   \
    {                                                                                              \
        .scope = CONFIG_TOPIC, .type = CONFIG_##type_, .key = key_, .default_text = default_,      \
        .minimum = minimum_, .maximum = maximum_, .synonym = synonym_, .help = help_               \
    }
#define TOPIC_TEXT(type_, key_, default_, choices_, synonym_, help_)                               \
    {                                                                                              \
        .scope = CONFIG_TOPIC, .type = CONFIG_##type_, .key = key_, .default_text = default_,      \
        .choices = choices_, .synonym = synonym_, .help = help_                                    \
    }
#define NODE_NUMBER(type_, key_, default_, minimum_, maximum_, change_, reach_, help_)             \
    {                                                                                              \
        .scope = CONFIG_NODE, .type = CONFIG_##type_, .key = key_, .default_text = default_,       \
        .minimum = minimum_, .maximum = maximum_, .read_only = (change_) == FIXED,                 \
        .reach = CONFIG_REACH_##reach_, .help = help_                                              \
    }
#define NODE_TEXT(type_, key_, default_, choices_, change_, reach_, help_)                         \
    {                                                                                              \
        .scope = CONFIG_NODE, .type = CONFIG_##type_, .key = key_, .default_text = default_,       \
        .choices = choices_, .read_only = (change_) == FIXED, .reach = CONFIG_REACH_##reach_,      \
        .help = help_                                                                              \
    }

#define NODE_WORD(key_, default_, choices_, reach_, help_)                                         \
    {                                                                                              \
        .scope = CONFIG_NODE, .type = CONFIG_STRING, .key = key_, .default_text = default_,        \
        .choices = choices_, .any_case = true, .read_only = true, .reach = CONFIG_REACH_##reach_,  \
        .help = help_                                                                              \
    }

/* A group's number has its default from the node's key "group.KEY". `least_` and `most_` name the
 * node keys that bound it, or are NULL. */
#define GROUP_NUMBER(key_, default_, minimum_, least_, most_, help_)                               \
    {                                                                                              \
        .scope = CONFIG_GROUP, .type = CONFIG_INT, .key = key_, .default_text = default_,          \
        .minimum = minimum_, .maximum = INT32_MAX, .synonym = "group." key_, .least_key = least_,  \
        .most_key = most_, .help = help_                                                           \
    }
#define GROUP_LIST(key_, help_)                                                                    \
    {                                                                                              \
        .scope = CONFIG_GROUP, .type = CONFIG_LIST, .key = key_, .default_text = "",               \
        .synonym = "group." key_, .help = help_                                                    \
    }
#define GROUP_TEXT(type_, key_, default_, choices_, help_)                                         \
    {                                                                                              \
        .scope = CONFIG_GROUP, .type = CONFIG_##type_, .key = key_, .default_text = default_,      \
        .choices = choices_, .help = help_                                                         \
    }

/* Rows that may also be set for one listener. */
#define LISTENER_NUMBER(type_, key_, default_, minimum_, maximum_, reach_, help_)                  \
    {                                                                                              \
        .scope = CONFIG_NODE, .type = CONFIG_##type_, .key = key_, .default_text = default_,       \
        .minimum = minimum_, .maximum = maximum_, .read_only = true, .per_listener = true,         \
        .reach = CONFIG_REACH_##reach_, .help = help_                                              \
    }
/* The listener's own value holds beside the node's, and needs a restart. */
#define LISTENER_LIMIT(key_, default_, minimum_, change_, reach_, help_)                           \
    {                                                                                              \
        .scope = CONFIG_NODE, .type = CONFIG_INT, .key = key_, .default_text = default_,           \
        .minimum = minimum_, .maximum = INT32_MAX, .read_only = (change_) == FIXED,                \
        .per_listener = true, .reach = CONFIG_REACH_##reach_, .help = help_                        \
    }
#define LISTENER_TEXT(type_, key_, default_, choices_, reach_, help_)                              \
    {                                                                                              \
        .scope = CONFIG_NODE, .type = CONFIG_##type_, .key = key_, .default_text = default_,       \
        .choices = choices_, .read_only = true, .per_listener = true,                              \
        .reach = CONFIG_REACH_##reach_, .help = help_                                              \
    }
#define LISTENER_SECRET(key_, reach_, help_)                                                       \
    {                                                                                              \
        .scope = CONFIG_NODE, .type = CONFIG_PASSWORD, .key = key_, .read_only = true,             \
        .sensitive = true, .per_listener = true, .reach = CONFIG_REACH_##reach_, .help = help_     \
    }

/* Rows of Apache Kafka's keys whose feature is not here. */
#define KAFKA_UNUSED(key_, change_, why_)                                                          \
    {                                                                                              \
        .scope = CONFIG_NODE, .type = CONFIG_STRING, .key = key_, .read_only = (change_) == FIXED, \
        .foreign = CONFIG_FOREIGN_UNUSED, .help = ACCEPTED(why_)                                   \
    }
#define KAFKA_SECRET(key_, why_)                                                                   \
    {                                                                                              \
        .scope = CONFIG_NODE, .type = CONFIG_PASSWORD, .key = key_, .read_only = true,             \
        .sensitive = true, .foreign = CONFIG_FOREIGN_UNUSED, .help = ACCEPTED(why_)                \
    }
#define KAFKA_GUARDED(key_, why_) KAFKA_GUARDED_ROW(key_, NULL, "is not empty", why_)
#define KAFKA_GUARDED_EXCEPT(key_, harmless_, why_)                                                \
    KAFKA_GUARDED_ROW(key_, harmless_, "has a value other than " harmless_, why_)
#define KAFKA_GUARDED_ROW(key_, harmless_, when_, why_)                                            \
    {                                                                                              \
        .scope = CONFIG_NODE, .type = CONFIG_STRING, .key = key_,                                  \
        .foreign = CONFIG_FOREIGN_REFUSED, .why = why_, .harmless = harmless_, .read_only = true,  \
        .no_effect = true, .help = "The node refuses to start if this key " when_ ": " why_ "."    \
    }

/* FIXED needs a restart; LIVE may be altered while the node runs. */
enum { LIVE, FIXED };

#define BOOLEANS "true,false"
#define STRATEGIES CONFIG_STRATEGY_TOPIC "," CONFIG_STRATEGY_RECORD "," CONFIG_STRATEGY_TOPIC_RECORD
#define LONG_MAX_TEXT "9223372036854775807"
#define INT_MAX_TEXT "2147483647"
#define COMPRESSION_TYPES "uncompressed,zstd,lz4,snappy,gzip,producer"
#define SASL_PASSWORDS "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN"
#define GZIP_LEVELS "-1,1,2,3,4,5,6,7,8,9"
/* Of rows accepted so that a server.properties written for Kafka works as it is. */
#define NO_EFFECT ACCEPTED("it tunes internals that only Apache Kafka has.")
#define ACCEPTED(why_) "Accepted for compatibility; " why_, .no_effect = true
#define NO_COPY_LAG "uploads are never delayed, because they also serve as the backup."
/* Of rows whose feature is missing: what it does in Kafka, and why not here. Setting one is
 * reported when the node starts. */
#define IGNORED(help_, why_) help_ " It has no effect: " why_ ".", .no_effect = true
#define NO_FLUSHING "only topicfs.durability decides whether records are synced"

const struct config_row config_rows[] = {
/* First, because every heartbeat of a group's member looks these up. */
#include "config/config_rows_group_types.inc"
/* The order of these does not matter. */
#include "config/config_rows_backup.inc"
#include "config/config_rows_bucket.inc"
#include "config/config_rows_cluster.inc"
#include "config/config_rows_group.inc"
#include "config/config_rows_log.inc"
#include "config/config_rows_node.inc"
#include "config/config_rows_security.inc"
#include "config/config_rows_tls.inc"
#include "config/config_rows_topic.inc"
/* Last, because keys are searched in this order. */
#include "config/config_rows_kafka.inc"
};

const uint32_t config_row_count = sizeof config_rows / sizeof config_rows[0];
