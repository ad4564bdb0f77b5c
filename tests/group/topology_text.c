/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the notation of topology_text.h. */
#include "group/topology_text.h"

#include "base/assertion.h"

#include <stdlib.h>

static void *room(struct arena *arena, const char *text, char mark, size_t size)
{
    size_t count = 1;
    for (; *text != '\0'; text++)
        count += *text == mark;
    void *items = arena_allocate_array(arena, count, size);
    ASSERT(items != NULL);
    return items;
}

static struct streams_group_heartbeat_request_topic_info info_of(struct arena *arena, char *word)
{
    struct streams_group_heartbeat_request_key_value *config = room(arena, "", 0, sizeof *config);
    char *colon = strchr(word, ':');
    config->key = slice_of("cleanup.policy");
    config->value = slice_of("compact");
    return (struct streams_group_heartbeat_request_topic_info){
        .name = slice_from(word, strcspn(word, ":")),
        .partitions = colon == NULL ? 0 : (int32_t)strtol(colon + 1, NULL, 10),
        .topic_configs = config,
        .topic_configs_count = 1,
    };
}

static struct streams_group_heartbeat_request_copartition_group group_of(struct arena *arena,
                                                                         char *word)
{
    struct streams_group_heartbeat_request_copartition_group group = {
        .source_topics = room(arena, word, 's', sizeof(int16_t)),
        .repartition_source_topics = room(arena, word, 'r', sizeof(int16_t)),
    };
    while (*word != '\0') {
        bool is_source = *word == 's';
        int16_t index = (int16_t)strtol(word + 1, &word, 10);
        if (is_source)
            group.source_topics[group.source_topics_count++] = index;
        else
            group.repartition_source_topics[group.repartition_source_topics_count++] = index;
    }
    return group;
}

static void read_subtopology(struct arena *arena, char *text,
                             struct streams_group_heartbeat_request_subtopology *one)
{
    one->source_topics = room(arena, text, '<', sizeof *one->source_topics);
    one->repartition_sink_topics = room(arena, text, '>', sizeof *one->repartition_sink_topics);
    one->repartition_source_topics = room(arena, text, '~', sizeof *one->repartition_source_topics);
    one->state_changelog_topics = room(arena, text, '$', sizeof *one->state_changelog_topics);
    one->copartition_groups = room(arena, text, '=', sizeof *one->copartition_groups);
    char *rest;
    one->subtopology_id = slice_of(strtok_r(text, " ", &rest));
    for (char *word; (word = strtok_r(NULL, " ", &rest)) != NULL;) {
        if (word[0] == '<')
            one->source_topics[one->source_topics_count++] = slice_of(word + 1);
        else if (word[0] == '>')
            one->repartition_sink_topics[one->repartition_sink_topics_count++] = slice_of(word + 1);
        else if (word[0] == '~')
            one->repartition_source_topics[one->repartition_source_topics_count++] =
                info_of(arena, word + 1);
        else if (word[0] == '$')
            one->state_changelog_topics[one->state_changelog_topics_count++] =
                info_of(arena, word + 1);
        else
            one->copartition_groups[one->copartition_groups_count++] = group_of(arena, word + 1);
    }
}

struct streams_group_heartbeat_request_topology *topology_from_text(struct arena *arena,
                                                                    const char *text)
{
    struct streams_group_heartbeat_request_topology *topology =
        room(arena, "", 0, sizeof *topology);
    char *copy = (char *)arena_copy(arena, slice_of(text)).data, *rest;
    ASSERT(copy != NULL);
    topology->subtopologies = room(arena, text, ';', sizeof *topology->subtopologies);
    for (char *part = strtok_r(copy, ";", &rest); part != NULL; part = strtok_r(NULL, ";", &rest))
        read_subtopology(arena, part, &topology->subtopologies[topology->subtopologies_count++]);
    return topology;
}
