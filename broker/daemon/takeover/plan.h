/* SPDX-License-Identifier: Apache-2.0 */
/* The plan of a takeover, as the files of this folder share it. */
#ifndef BROKER_DAEMON_TAKEOVER_PLAN_H
#define BROKER_DAEMON_TAKEOVER_PLAN_H

#include "daemon/takeover/kraft_image.h"
#include "daemon/takeover/takeover.h"

/* The kinds of doubts. The row of TAKEOVER_ACCEPT_KEY lists them too. */
#define TAKEOVER_METADATA "metadata"
#define TAKEOVER_PARTITIONS "partitions"
#define TAKEOVER_TOPICS "topics"
#define TAKEOVER_TIERED "tiered"
#define TAKEOVER_SETTINGS "settings"
#define TAKEOVER_RULES "rules"
#define TAKEOVER_USERS "users"
#define TAKEOVER_QUOTAS "quotas"
#define TAKEOVER_TOKENS "tokens"

/* Makes a topic, or sets the pairs of another resource. */
struct takeover_step {
    struct takeover_step *next;
    enum catalog_resource resource;
    struct slice name;
    struct catalog_pair *pairs;
    uint32_t pair_count;
    struct uuid topic_id; /* Zero: Kafka had none. */
    uint32_t partition_count;
    int32_t leader_epoch;
};

struct takeover {
    struct takeover_source source; /* The survey's storages are closed after it. */
    bool lacks_metadata;
    struct doubts doubts;
    struct text notes; /* A line each. */
    uint32_t note_count;
    /* The first failure sticks, and later additions to the plan do nothing. */
    enum error error;

    struct arena arena;
    struct takeover_step *steps;
    struct takeover_step **steps_end;
    uint32_t topic_count, rule_count, credential_count, quota_count;
    int64_t producer_id_next;
    struct catalog_assignment *assignments; /* All alike; enough for the largest topic. */

    /* run.c */
    struct storage *storage;
    struct executor *executor;
    struct broker *broker;
};

/* ---- plan.c ---- */

/* Keeps the first error. Returns whether there is none so far. */
bool plan_holds(struct takeover *takeover, enum error error);

/* Both copy what they get. NULL after a failure. */
struct takeover_step *plan_add(struct takeover *takeover, enum catalog_resource resource,
                               struct slice name, const struct config_set *pairs);
void plan_add_pair(struct takeover *takeover, enum catalog_resource resource, struct slice name,
                   const char *key, const char *value);

/* Tells of a change that loses nothing. The line may hold text from outside. */
void plan_note(struct takeover *takeover, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- topics.c ---- */

/* Whether a Kafka has run in the directory. */
enum error plan_directory_was_used(struct storage *storage, bool *ret_was_used);

/* Compares the image with the partition directories, and plans the topics. If the metadata is
 * lacking, the image is empty and gets its topics from the directories. */
void plan_topics(struct takeover *takeover, struct kraft_image *image);

/* ---- settings.c ---- */

/* Adds the step that makes a topic, with its settings. NULL after a failure. */
struct takeover_step *plan_topic_settings(struct takeover *takeover, const char *topic,
                                          const struct config_set *settings);
/* Of brokers and groups. */
void plan_settings(struct takeover *takeover, const struct kraft_image *image);

/* ---- defaults.c ---- */

/* Adds only notes. Call it after plan_settings. */
void plan_defaults(struct takeover *takeover, const struct kraft_image *image);

/* ---- rights.c ---- */

/* Access rules, users, quotas and tokens. */
void plan_rights(struct takeover *takeover, struct kraft_image *image);

#endif
