/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a topology and checks all that does not depend on the cluster's topics. */
#include "group/streams/topology.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/hash.h"
#include "base/memory.h"
#include "catalog/catalog.h"
#include "wire/reader.h"
#include "wire/writer.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { TOPOLOGY_ARENA_BYTES_MAX = 64 << 20 };

__attribute__((format(printf, 2, 3))) static enum error invalid(char *ret_reason,
                                                                const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(ret_reason, TOPOLOGY_REASON_BYTES, format, arguments);
    va_end(arguments);
    return ERROR_STREAMS_INVALID_TOPOLOGY;
}

/* ---- from a request to a record ---- */

static void write_names(struct writer *writer, const struct slice *names, uint32_t count)
{
    write_count(writer, names, count, true, false);
    for (uint32_t i = 0; i < count; i++)
        write_string(writer, names[i], true, false);
}

static void write_indexes(struct writer *writer, const int16_t *indexes, uint32_t count)
{
    write_count(writer, indexes, count, true, false);
    for (uint32_t i = 0; i < count; i++)
        write_int16(writer, indexes[i]);
}

static void write_no_tags(struct writer *writer)
{
    write_uvarint(writer, 0);
}

static void write_infos(struct writer *writer,
                        const struct streams_group_heartbeat_request_topic_info *infos,
                        uint32_t count)
{
    write_count(writer, infos, count, true, false);
    for (uint32_t i = 0; i < count; i++) {
        write_string(writer, infos[i].name, true, false);
        write_int32(writer, infos[i].partitions);
        write_int16(writer, infos[i].replication_factor);
        write_count(writer, infos[i].topic_configs, infos[i].topic_configs_count, true, false);
        for (uint32_t c = 0; c < infos[i].topic_configs_count; c++) {
            write_string(writer, infos[i].topic_configs[c].key, true, false);
            write_string(writer, infos[i].topic_configs[c].value, true, false);
            write_no_tags(writer);
        }
        write_no_tags(writer);
    }
}

static void write_subtopology(struct writer *writer,
                              const struct streams_group_heartbeat_request_subtopology *sent)
{
    write_string(writer, sent->subtopology_id, true, false);
    write_names(writer, sent->source_topics, sent->source_topics_count);
    write_names(writer, sent->source_topic_regex, sent->source_topic_regex_count);
    write_infos(writer, sent->state_changelog_topics, sent->state_changelog_topics_count);
    write_names(writer, sent->repartition_sink_topics, sent->repartition_sink_topics_count);
    write_infos(writer, sent->repartition_source_topics, sent->repartition_source_topics_count);
    write_count(writer, sent->copartition_groups, sent->copartition_groups_count, true, false);
    for (uint32_t i = 0; i < sent->copartition_groups_count; i++) {
        const struct streams_group_heartbeat_request_copartition_group *group =
            &sent->copartition_groups[i];
        write_indexes(writer, group->source_topics, group->source_topics_count);
        write_indexes(writer, group->source_topic_regex, group->source_topic_regex_count);
        write_indexes(writer, group->repartition_source_topics,
                      group->repartition_source_topics_count);
        write_no_tags(writer);
    }
    write_no_tags(writer);
}

/* StreamsGroupTopologyValue, written straight from the request's structs. */
static void write_topology(struct writer *writer,
                           const struct streams_group_heartbeat_request_topology *sent)
{
    write_int32(writer, sent->epoch);
    write_count(writer, sent->subtopologies, sent->subtopologies_count, true, false);
    for (uint32_t i = 0; i < sent->subtopologies_count; i++)
        write_subtopology(writer, &sent->subtopologies[i]);
    write_no_tags(writer);
}

enum error topology_encode(const struct streams_group_heartbeat_request_topology *sent,
                           struct arena *arena, struct slice *ret_bytes,
                           char ret_reason[TOPOLOGY_REASON_BYTES])
{
    struct writer writer;
    writer_init_measuring(&writer);
    write_topology(&writer, sent);
    if (writer_measured(&writer) > TOPOLOGY_BYTES_MAX)
        return invalid(ret_reason, "The topology takes %llu bytes. The limit is %d.",
                       (unsigned long long)writer_measured(&writer), TOPOLOGY_BYTES_MAX);
    writer_init(&writer);
    write_topology(&writer, sent);
    return writer_finish_slice(&writer, arena, ret_bytes);
}

/* ---- looking up ---- */

/* The id's first bytes keep short ids in order. A hash (FNV-1a) of the whole id follows. */
struct uuid subtopology_source(struct slice id)
{
    struct uuid source = UUID_ZERO;
    uint64_t hash = fnv_add(FNV_START, id);
    for (size_t i = 0; i < id.size && i < UUID_BYTES - sizeof hash; i++)
        source.bytes[i] = id.data[i];
    store_be64(source.bytes + UUID_BYTES - sizeof hash, hash);
    return source;
}

static int compare_sources(const void *a, const void *b)
{
    _Static_assert(offsetof(struct subtopology, source) == 0, "a subtopology is its own key");
    return memcmp(a, b, UUID_BYTES);
}

struct subtopology *topology_find(const struct topology *topology, const struct uuid *source)
{
    return bsearch(source, topology->subtopologies, topology->subtopology_count,
                   sizeof *topology->subtopologies, compare_sources);
}

struct topology_topic *topology_find_topic(const struct topology *topology, struct slice name)
{
    const struct names *names = &topology->names;
    const struct slice *found =
        names->count == 0 ? NULL
                          : bsearch(&name, names->items, names->count, sizeof name, slice_order);
    return found == NULL ? NULL : &topology->topics[found - names->items];
}

/* ---- parsing ---- */

static enum error gather_names(struct topology *topology, char *ret_reason)
{
    const struct streams_group_topology_value *stored = &topology->stored;
    uint32_t count = 0;
    for (uint32_t i = 0; i < stored->subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopology *one = &stored->subtopologies[i];
        count += one->source_topics_count + one->repartition_sink_topics_count +
                 one->repartition_source_topics_count + one->state_changelog_topics_count;
    }
    struct slice *all = memory_allocate_array(count, sizeof *all), *next = all;
    if (all == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < stored->subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopology *one = &stored->subtopologies[i];
        for (uint32_t t = 0; t < one->source_topics_count; t++)
            *next++ = one->source_topics[t];
        for (uint32_t t = 0; t < one->repartition_sink_topics_count; t++)
            *next++ = one->repartition_sink_topics[t];
        for (uint32_t t = 0; t < one->repartition_source_topics_count; t++)
            *next++ = one->repartition_source_topics[t].name;
        for (uint32_t t = 0; t < one->state_changelog_topics_count; t++)
            *next++ = one->state_changelog_topics[t].name;
    }
    bool made = names_make(all, count, &topology->names);
    memory_free(all);
    topology->topics =
        arena_allocate_array(&topology->arena, topology->names.count, sizeof *topology->topics);
    if (!made || topology->topics == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < topology->names.count; i++) {
        struct slice name = topology->names.items[i];
        if (topic_name_internal(name))
            return invalid(ret_reason, "A topology may not use the internal topic %.*s.",
                           SLICE_PRINT(name));
        if (!topic_name_valid(name))
            return invalid(ret_reason, "The topology has an invalid topic name: %.*s",
                           SLICE_PRINT(name));
    }
    return ERROR_NONE;
}

static struct topology_topic *add_index(struct topology *topology, struct topic_indexes *indexes,
                                        struct slice name)
{
    struct topology_topic *topic = topology_find_topic(topology, name);
    ASSERT(topic != NULL);
    indexes->items[indexes->count++] = (uint32_t)(topic - topology->topics);
    return topic;
}

/* `info` is NULL for a source topic. */
static enum error add_input(struct topology *topology, struct subtopology *subtopology,
                            struct slice name,
                            const struct streams_group_topology_value_topic_info *info,
                            char *ret_reason)
{
    struct topology_topic *topic = add_index(topology, &subtopology->inputs, name);
    /* The group has one offset for each partition. */
    if (topic->reader != NULL)
        return invalid(ret_reason, "The topology reads topic %.*s twice.", SLICE_PRINT(name));
    if (info != NULL && info->partitions < 0)
        return invalid(ret_reason, "Repartition topic %.*s has a partition count of %d.",
                       SLICE_PRINT(name), info->partitions);
    topic->reader = subtopology;
    topic->info = info;
    topic->kind = info == NULL ? TOPOLOGY_SOURCE : TOPOLOGY_REPARTITION;
    return ERROR_NONE;
}

static bool are_below(const int16_t *indexes, uint32_t count, uint32_t end)
{
    for (uint32_t i = 0; i < count; i++)
        if (indexes[i] < 0 || (uint32_t)indexes[i] >= end)
            return false;
    return true;
}

static enum error check_subtopology(const struct streams_group_topology_value_subtopology *stored,
                                    char *ret_reason)
{
    if (stored->source_topics_count + stored->repartition_source_topics_count == 0)
        return invalid(ret_reason, "No topic is read by subtopology %.*s.",
                       SLICE_PRINT(stored->subtopology_id));
    for (uint32_t i = 0; i < stored->state_changelog_topics_count; i++) {
        const struct streams_group_topology_value_topic_info *info =
            &stored->state_changelog_topics[i];
        if (info->partitions != 0)
            return invalid(ret_reason,
                           "Changelog topic %.*s has a partition count of %d. It must have none.",
                           SLICE_PRINT(info->name), info->partitions);
    }
    for (uint32_t i = 0; i < stored->copartition_groups_count; i++) {
        const struct streams_group_topology_value_copartition_group *group =
            &stored->copartition_groups[i];
        if (!are_below(group->source_topics, group->source_topics_count,
                       stored->source_topics_count) ||
            !are_below(group->repartition_source_topics, group->repartition_source_topics_count,
                       stored->repartition_source_topics_count))
            return invalid(ret_reason,
                           "A copartition group names a topic that is not in subtopology %.*s.",
                           SLICE_PRINT(stored->subtopology_id));
    }
    return ERROR_NONE;
}

static bool make_room(struct arena *arena, struct topic_indexes *indexes, uint32_t count)
{
    indexes->items = arena_allocate_array(arena, count, sizeof *indexes->items);
    return indexes->items != NULL;
}

static enum error link_topics(struct topology *topology, struct subtopology *subtopology,
                              char *ret_reason)
{
    const struct streams_group_topology_value_subtopology *stored = subtopology->stored;
    struct arena *arena = &topology->arena;
    if (!make_room(arena, &subtopology->inputs,
                   stored->source_topics_count + stored->repartition_source_topics_count) ||
        !make_room(arena, &subtopology->sinks, stored->repartition_sink_topics_count) ||
        !make_room(arena, &subtopology->changelogs, stored->state_changelog_topics_count))
        return ERROR_OUT_OF_MEMORY;
    enum error error = check_subtopology(stored, ret_reason);
    for (uint32_t i = 0; i < stored->source_topics_count && error == ERROR_NONE; i++)
        error = add_input(topology, subtopology, stored->source_topics[i], NULL, ret_reason);
    for (uint32_t i = 0; i < stored->repartition_source_topics_count && error == ERROR_NONE; i++)
        error = add_input(topology, subtopology, stored->repartition_source_topics[i].name,
                          &stored->repartition_source_topics[i], ret_reason);
    for (uint32_t i = 0; i < stored->repartition_sink_topics_count; i++)
        add_index(topology, &subtopology->sinks, stored->repartition_sink_topics[i])
            ->writer_count++;
    for (uint32_t i = 0; i < stored->state_changelog_topics_count; i++) {
        struct topology_topic *topic =
            add_index(topology, &subtopology->changelogs, stored->state_changelog_topics[i].name);
        if (topic->kind == TOPOLOGY_UNREAD) {
            topic->kind = TOPOLOGY_CHANGELOG;
            topic->info = &stored->state_changelog_topics[i];
        }
    }
    return error;
}

static enum error make_subtopologies(struct topology *topology, char *ret_reason)
{
    uint32_t count = topology->subtopology_count = topology->stored.subtopologies_count;
    struct subtopology *all = arena_allocate_array(&topology->arena, count, sizeof *all);
    if (all == NULL)
        return ERROR_OUT_OF_MEMORY;
    topology->subtopologies = all;
    for (uint32_t i = 0; i < count; i++) {
        all[i].stored = &topology->stored.subtopologies[i];
        all[i].source = subtopology_source(all[i].stored->subtopology_id);
    }
    qsort(all, count, sizeof *all, compare_sources);
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++) {
        if (i > 0 && uuid_equals(&all[i - 1].source, &all[i].source))
            return invalid(ret_reason, "Two subtopologies have the id %.*s.",
                           SLICE_PRINT(all[i].stored->subtopology_id));
        error = link_topics(topology, &all[i], ret_reason);
    }
    return error;
}

/* ---- the order in which partition counts are derived ---- */

struct ordering {
    uint32_t awaited; /* Writers of its inputs that are not in the order yet. */
    bool has_width;   /* The partition count of one of its inputs is known. */
    bool is_placed;
};

/* A join by foreign key is a cycle of two subtopologies that each have a source topic. Such a cycle
 * is entered at its first subtopology. Returns `count` if no partition count leads in. */
static uint32_t choose_next(const struct ordering *each, uint32_t count)
{
    uint32_t entry = count;
    for (uint32_t i = 0; i < count; i++) {
        if (each[i].is_placed)
            continue;
        if (each[i].awaited == 0)
            return i;
        if (each[i].has_width && entry == count)
            entry = i;
    }
    return entry;
}

static enum error make_order(struct topology *topology, char *ret_reason)
{
    uint32_t count = topology->subtopology_count;
    struct ordering *each = arena_allocate_array(&topology->arena, count, sizeof *each);
    topology->order = arena_allocate_array(&topology->arena, count, sizeof *topology->order);
    if (each == NULL || topology->order == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < topology->names.count; i++) {
        const struct topology_topic *topic = &topology->topics[i];
        if (topic->reader == NULL)
            continue;
        struct ordering *reader = &each[topic->reader - topology->subtopologies];
        if (!topology_topic_is_flexible(topic))
            reader->has_width = true;
        else if (topic->writer_count > 0)
            reader->awaited += topic->writer_count;
        else
            return invalid(ret_reason, "No subtopology writes repartition topic %.*s.",
                           SLICE_PRINT(topology->names.items[i]));
    }
    for (uint32_t placed = 0; placed < count; placed++) {
        uint32_t next = choose_next(each, count);
        if (next == count)
            return invalid(ret_reason, "Repartition topics form a cycle that no source topic "
                                       "leads to, so their partitions cannot be counted.");
        topology->order[placed] = next;
        each[next].is_placed = true;
        const struct topic_indexes *sinks = &topology->subtopologies[next].sinks;
        for (uint32_t i = 0; i < sinks->count; i++) {
            const struct topology_topic *topic = &topology->topics[sinks->items[i]];
            if (!topology_topic_is_flexible(topic))
                continue;
            struct ordering *reader = &each[topic->reader - topology->subtopologies];
            reader->awaited--;
            reader->has_width = true;
        }
    }
    return ERROR_NONE;
}

static enum error parse(struct topology *topology, struct slice bytes, char *ret_reason)
{
    topology->bytes = arena_copy(&topology->arena, bytes);
    if (slice_is_null(topology->bytes))
        return ERROR_OUT_OF_MEMORY;
    struct reader reader;
    reader_init(&reader, topology->bytes);
    enum error error =
        streams_group_topology_value_decode(&reader, 0, &topology->arena, &topology->stored);
    if (error != ERROR_NONE)
        return error;
    if (topology->stored.subtopologies_count > TOPOLOGY_SUBTOPOLOGIES_MAX)
        return invalid(ret_reason, "The topology has %u subtopologies. The limit is %d.",
                       topology->stored.subtopologies_count, TOPOLOGY_SUBTOPOLOGIES_MAX);
    error = gather_names(topology, ret_reason);
    if (error == ERROR_NONE)
        error = make_subtopologies(topology, ret_reason);
    return error == ERROR_NONE ? make_order(topology, ret_reason) : error;
}

enum error topology_parse(struct slice bytes, struct topology **ret_topology,
                          char ret_reason[TOPOLOGY_REASON_BYTES])
{
    struct topology *topology = memory_new(sizeof *topology);
    arena_init(&topology->arena, TOPOLOGY_ARENA_BYTES_MAX);
    enum error error = parse(topology, bytes, ret_reason);
    account_set(ACCOUNT_GROUPS, &topology->counted_bytes,
                sizeof *topology + topology->arena.used_bytes + ARENA_BLOCK_BYTES);
    if (error == ERROR_NONE)
        *ret_topology = topology;
    else
        topology_free(topology);
    return error;
}

void topology_free(struct topology *topology)
{
    if (topology == NULL)
        return;
    names_free(&topology->names);
    arena_done(&topology->arena);
    account_set(ACCOUNT_GROUPS, &topology->counted_bytes, 0);
    memory_free(topology);
}

/* ---- comparing ---- */

/* The subtopology as the only one of a record. */
static enum error encode_alone(const struct subtopology *subtopology, struct arena *arena,
                               struct slice *ret_bytes)
{
    struct streams_group_topology_value_subtopology copy = *subtopology->stored;
    struct streams_group_topology_value value = {.subtopologies = &copy, .subtopologies_count = 1};
    struct writer writer;
    writer_init(&writer);
    streams_group_topology_value_encode(&writer, 0, &value);
    return writer_finish_slice(&writer, arena, ret_bytes);
}

enum error topology_compare(const struct topology *a, const struct topology *b, struct arena *arena,
                            bool *ret_equal)
{
    *ret_equal = slice_equals(a->bytes, b->bytes);
    if (*ret_equal || a->stored.epoch != b->stored.epoch ||
        a->subtopology_count != b->subtopology_count)
        return ERROR_NONE;
    for (uint32_t i = 0; i < a->subtopology_count; i++) {
        struct slice of_a, of_b;
        enum error error = encode_alone(&a->subtopologies[i], arena, &of_a);
        if (error == ERROR_NONE)
            error = encode_alone(&b->subtopologies[i], arena, &of_b);
        if (error != ERROR_NONE || !slice_equals(of_a, of_b))
            return error;
    }
    *ret_equal = true;
    return ERROR_NONE;
}
