/* SPDX-License-Identifier: Apache-2.0 */
/* Fits a topology to the cluster's topics: the partitions of its internal topics, its tasks, and
 * the status that says why it cannot run yet. */
#include "base/assertion.h"
#include "group/streams/topology.h"

#include <stdarg.h>
#include <stdio.h>

enum { NAMES_SHOWN_MAX = 3 };

/* Adds to the detail. Returns false, for the caller to return. */
__attribute__((format(printf, 3, 4))) static bool
not_ready(struct topology *topology, enum streams_status status, const char *format, ...)
{
    size_t used = strlen(topology->detail);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(topology->detail + used, sizeof topology->detail - used, format, arguments);
    va_end(arguments);
    topology->status = status;
    return false;
}

static bool is_missing_source(const struct topology_topic *topic)
{
    return topic->kind == TOPOLOGY_SOURCE && topic->existing == 0;
}

static bool none_is(struct topology *topology, bool (*is_missing)(const struct topology_topic *),
                    enum streams_status status, const char *kind)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < topology->names.count; i++) {
        if (!is_missing(&topology->topics[i]) || ++count > NAMES_SHOWN_MAX)
            continue;
        if (count == 1)
            not_ready(topology, status, "%s topics are missing: ", kind);
        not_ready(topology, status, "%s%.*s", count == 1 ? "" : ", ",
                  SLICE_PRINT(topology->names.items[i]));
    }
    if (count > NAMES_SHOWN_MAX)
        not_ready(topology, status, " and %u more", count - NAMES_SHOWN_MAX);
    return count == 0 || not_ready(topology, status, ".");
}

static uint32_t widest_input(const struct topology *topology, const struct subtopology *subtopology)
{
    uint32_t widest = 0;
    for (uint32_t i = 0; i < subtopology->inputs.count; i++) {
        uint32_t partitions = topology->topics[subtopology->inputs.items[i]].partitions;
        widest = partitions > widest ? partitions : widest;
    }
    ASSERT(widest > 0); /* By the order of the subtopologies. */
    return widest;
}

static void widen(struct topology_topic *topic, uint32_t partitions)
{
    if (partitions > topic->partitions)
        topic->partitions = partitions;
}

static void count_inputs(struct topology *topology)
{
    for (uint32_t i = 0; i < topology->names.count; i++) {
        struct topology_topic *topic = &topology->topics[i];
        if (topic->kind == TOPOLOGY_SOURCE)
            topic->partitions = topic->existing;
        else
            topic->partitions = topic->info == NULL ? 0 : (uint32_t)topic->info->partitions;
    }
    for (uint32_t i = 0; i < topology->subtopology_count; i++) {
        const struct subtopology *writer = &topology->subtopologies[topology->order[i]];
        uint32_t width = widest_input(topology, writer);
        for (uint32_t s = 0; s < writer->sinks.count; s++) {
            struct topology_topic *sink = &topology->topics[writer->sinks.items[s]];
            if (topology_topic_is_flexible(sink))
                widen(sink, width);
        }
    }
}

/* The index in the topology of a copartition group's topic. Its source topics come first. */
static uint32_t copartitioned(const struct subtopology *subtopology,
                              const struct streams_group_topology_value_copartition_group *group,
                              uint32_t number)
{
    if (number < group->source_topics_count)
        return subtopology->inputs.items[group->source_topics[number]];
    const uint32_t *repartition_topics =
        subtopology->inputs.items + subtopology->stored->source_topics_count;
    return repartition_topics[group
                                  ->repartition_source_topics[number - group->source_topics_count]];
}

/* Flexible topics take the count of the others, or the highest among themselves. */
static bool copartition(struct topology *topology, const struct subtopology *subtopology,
                        const struct streams_group_topology_value_copartition_group *group)
{
    uint32_t count = group->source_topics_count + group->repartition_source_topics_count;
    const struct topology_topic *rigid = NULL;
    uint32_t widest = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t index = copartitioned(subtopology, group, i);
        const struct topology_topic *topic = &topology->topics[index];
        widest = topic->partitions > widest ? topic->partitions : widest;
        if (topology_topic_is_flexible(topic))
            continue;
        if (rigid != NULL && rigid->partitions != topic->partitions)
            return not_ready(topology, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                             "Topics %.*s and %.*s must be copartitioned, but have %u and %u "
                             "partitions.",
                             SLICE_PRINT(topology->names.items[rigid - topology->topics]),
                             SLICE_PRINT(topology->names.items[index]), rigid->partitions,
                             topic->partitions);
        rigid = topic;
    }
    for (uint32_t i = 0; i < count; i++)
        topology->topics[copartitioned(subtopology, group, i)].partitions =
            rigid != NULL ? rigid->partitions : widest;
    return true;
}

static bool count_tasks(struct topology *topology)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i < topology->subtopology_count; i++) {
        struct subtopology *subtopology = &topology->subtopologies[i];
        for (uint32_t g = 0; g < subtopology->stored->copartition_groups_count; g++)
            if (!copartition(topology, subtopology, &subtopology->stored->copartition_groups[g]))
                return false;
        subtopology->task_count = widest_input(topology, subtopology);
        total += subtopology->task_count;
        for (uint32_t c = 0; c < subtopology->changelogs.count; c++) {
            struct topology_topic *topic = &topology->topics[subtopology->changelogs.items[c]];
            if (topic->kind == TOPOLOGY_CHANGELOG)
                widen(topic, subtopology->task_count);
        }
    }
    return total <= TOPOLOGY_TASKS_MAX ||
           not_ready(topology, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                     "The partitions of the topics make %llu tasks. The limit is %d.",
                     (unsigned long long)total, TOPOLOGY_TASKS_MAX);
}

static bool existing_topics_fit(struct topology *topology)
{
    for (uint32_t i = 0; i < topology->names.count; i++) {
        const struct topology_topic *topic = &topology->topics[i];
        if (topic->info != NULL && topic->existing != 0 && topic->existing != topic->partitions)
            return not_ready(topology, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                             "Internal topic %.*s has %u partitions, but the topology needs %u.",
                             SLICE_PRINT(topology->names.items[i]), topic->existing,
                             topic->partitions);
    }
    return true;
}

void topology_lay_out(struct topology *topology)
{
    topology->status = STREAMS_READY;
    topology->detail[0] = '\0';
    if (!none_is(topology, is_missing_source, STREAMS_MISSING_SOURCE_TOPICS, "Source"))
        return;
    count_inputs(topology);
    if (count_tasks(topology) && existing_topics_fit(topology))
        (void)none_is(topology, topology_topic_is_missing, STREAMS_MISSING_INTERNAL_TOPICS,
                      "Internal");
}
