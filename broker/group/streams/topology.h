/* SPDX-License-Identifier: Apache-2.0 */
/* The topology of a streams group: which topics its subtopologies read and write, and how many
 * partitions and tasks follow from that. Pure. */
#ifndef BROKER_GROUP_STREAMS_TOPOLOGY_H
#define BROKER_GROUP_STREAMS_TOPOLOGY_H

#include "base/arena.h"
#include "group/epochs/units.h"
#include "wire/api_streams_group_heartbeat.h"
#include "wire/streams_group_records.h"

enum {
    TOPOLOGY_BYTES_MAX = 512 << 10, /* As a record. Half of the default size of a batch. */
    TOPOLOGY_SUBTOPOLOGIES_MAX = 2000,
    TOPOLOGY_TASKS_MAX = 50000, /* One record can hold them all. */
    TOPOLOGY_REASON_BYTES = 1024,
};

/* The status codes of a heartbeat's answer. */
enum streams_status {
    STREAMS_READY = -1,
    STREAMS_STALE_TOPOLOGY,
    STREAMS_MISSING_SOURCE_TOPICS,
    STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
    STREAMS_MISSING_INTERNAL_TOPICS,
    STREAMS_SHUTDOWN_APPLICATION,
    STREAMS_ASSIGNMENT_DELAYED,
    STREAMS_MISSING_CLIENT_TAGS,
};

enum topology_topic_kind {
    TOPOLOGY_UNREAD, /* A repartition topic that is only written. It is not created. */
    TOPOLOGY_SOURCE,
    TOPOLOGY_REPARTITION,
    TOPOLOGY_CHANGELOG, /* A changelog that is also an input has the input's kind. */
};

struct topology_topic {
    enum topology_topic_kind kind;
    const struct streams_group_topology_value_topic_info *info; /* Only for an internal topic. */
    struct subtopology *reader;                                 /* NULL: it is no input. */
    uint32_t writer_count; /* Subtopologies that have it as a sink. */
    uint32_t existing;     /* The partitions in the catalog, for topology_lay_out. 0: missing. */
    uint32_t partitions;   /* How many it must have: a result of topology_lay_out. */
};

/* Indexes of the topology's topics. */
struct topic_indexes {
    uint32_t *items;
    uint32_t count;
};

struct subtopology {
    struct uuid source; /* Names it in a struct unit. */
    const struct streams_group_topology_value_subtopology *stored;
    struct topic_indexes inputs; /* The source topics, then the repartition topics. */
    struct topic_indexes sinks, changelogs;
    uint32_t task_count; /* A result of topology_lay_out. */
};

struct topology {
    struct arena arena;
    size_t counted_bytes;
    struct slice bytes; /* The value of its record, behind the version. */
    struct streams_group_topology_value stored;
    struct names names;                /* Every topic that it names. */
    struct topology_topic *topics;     /* One for each name. */
    struct subtopology *subtopologies; /* Sorted by source. */
    uint32_t subtopology_count;
    uint32_t *order; /* Indexes of the subtopologies: writers before their readers. */
    /* Results of topology_lay_out. Counts are valid with READY and MISSING_INTERNAL_TOPICS. */
    enum streams_status status;
    char detail[TOPOLOGY_REASON_BYTES];
};

/* A repartition topic whose partition count the application has left open. */
static inline bool topology_topic_is_flexible(const struct topology_topic *topic)
{
    return topic->kind == TOPOLOGY_REPARTITION && topic->info->partitions == 0;
}

/* An internal topic that is to be created. */
static inline bool topology_topic_is_missing(const struct topology_topic *topic)
{
    return topic->info != NULL && topic->existing == 0;
}

/* ---- topology.c ---- */

/* A joining member's topology as the value of a record, in the arena. STREAMS_INVALID_TOPOLOGY with
 * a reason: it is above TOPOLOGY_BYTES_MAX. */
enum error topology_encode(const struct streams_group_heartbeat_request_topology *sent,
                           struct arena *arena, struct slice *ret_bytes,
                           char ret_reason[TOPOLOGY_REASON_BYTES]);
/* Copies the bytes. MALFORMED, OUT_OF_MEMORY, or STREAMS_INVALID_TOPOLOGY with a reason. */
enum error topology_parse(struct slice bytes, struct topology **ret_topology,
                          char ret_reason[TOPOLOGY_REASON_BYTES]);
void topology_free(struct topology *topology); /* Accepts NULL. */
/* The order of the subtopologies does not count. NONE or OUT_OF_MEMORY. */
enum error topology_compare(const struct topology *a, const struct topology *b, struct arena *arena,
                            bool *ret_equal);

/* It depends on the id alone, because a log may hold a member's tasks before the topology. */
struct uuid subtopology_source(struct slice id);
/* These two return NULL if there is none. */
struct subtopology *topology_find(const struct topology *topology, const struct uuid *source);
struct topology_topic *topology_find_topic(const struct topology *topology, struct slice name);

/* ---- layout.c ---- */

/* Derives the partition counts, the task counts and the status from each topic's `existing`. */
void topology_lay_out(struct topology *topology);

#endif
