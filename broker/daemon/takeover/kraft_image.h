/* SPDX-License-Identifier: Apache-2.0 */
/* Apache Kafka's metadata after its last record. It judges nothing: a setting or rule
 * that a node cannot take may be removed by a later record. */
#ifndef BROKER_DAEMON_TAKEOVER_KRAFT_IMAGE_H
#define BROKER_DAEMON_TAKEOVER_KRAFT_IMAGE_H

#include "base/arena.h"
#include "base/table.h"
#include "base/uuid.h"
#include "config/config.h"
#include "daemon/takeover/kraft_log.h"

struct kraft_partition {
    bool is_known;     /* A record has made it. */
    bool is_here;      /* This node has a replica. */
    bool is_shared;    /* Another broker has one. */
    bool is_found;     /* The data directory has it: topics.c sets this and the next. */
    bool has_namesake; /* A directory of its name belongs to another topic. */
    int32_t leader_epoch;
    int64_t created_ms;
    struct uuid directory_id; /* Which of log.dirs holds its only replica; zero: not known. */
};

struct kraft_topic {
    UT_hash_handle hh; /* By name. */
    UT_hash_handle by_id;
    struct uuid id;
    bool is_removed;
    uint32_t partition_count;
    uint32_t partition_room;
    struct kraft_partition *partitions;
    char name[];
};

/* The settings of a resource, or the last record of a rule, credential, quota or token. */
struct kraft_entry {
    UT_hash_handle hh;
    enum kraft_type type;
    int8_t resource_type;        /* KRAFT_CONFIG: Kafka's ConfigResource.Type. */
    struct slice name;           /* KRAFT_CONFIG: of the resource. */
    struct config_set *settings; /* KRAFT_CONFIG: unchecked. */
    struct slice body;           /* The other types. All have version 0. */
    uint8_t bytes[];
};

struct kraft_image {
    int32_t node_id;
    struct failure *failure;
    struct kraft_topic *topics; /* Without the removed ones. */
    struct kraft_topic *ids;    /* With them. */
    struct kraft_entry *entries;
    uint32_t partition_room; /* Of all topics. */
    int16_t metadata_version;
    int64_t producer_id_next;
    int64_t last_ms; /* The newest timestamp of a record. */
    struct arena arena;
};

void kraft_image_init(struct kraft_image *image, int32_t node_id, struct failure *failure);
/* The image is empty afterwards. */
void kraft_image_done(struct kraft_image *image);

/* `context` is the image. */
kraft_apply kraft_image_apply;

/* MALFORMED: a topic lacks a partition. */
enum error kraft_image_check(const struct kraft_image *image);

/* NULL: there is none. */
struct kraft_topic *kraft_topic_find(const struct kraft_image *image, struct slice name);
struct kraft_topic *kraft_topic_find_id(const struct kraft_image *image, const struct uuid *id);
const struct config_set *kraft_topic_settings(const struct kraft_image *image, const char *name);

/* MALFORMED: the name is invalid or taken, or the id is taken. Many topics may have a zero id. */
enum error kraft_topic_add(struct kraft_image *image, struct slice name, const struct uuid *id,
                           struct kraft_topic **ret_topic);
/* Grows the topic so that it has this partition. MALFORMED, TOO_LARGE. */
enum error kraft_topic_reach(struct kraft_image *image, struct kraft_topic *topic, int32_t index);

#endif
