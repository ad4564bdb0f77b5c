/* SPDX-License-Identifier: Apache-2.0 */
/* Joins the offsets and the assignments of groups with the topics. */
#include "page/readings.h"

#include "wire/consumer_protocol.h"
#include "wire/reader.h"

#include <stdlib.h>

enum { ASSIGNMENT_VERSION_MAX = 3 };

/* Members write these bytes, so an assignment that cannot be read is no error. */
static enum error assignment_decode(struct arena *arena, struct picture_member *member)
{
    struct reader reader;
    if (member->assignment.size < sizeof(int16_t))
        return ERROR_NONE;
    reader_init(&reader, member->assignment);
    int16_t version = read_int16(&reader);
    if (version < 0)
        return ERROR_NONE;
    struct consumer_protocol_assignment *assigned = arena_new(arena, sizeof *assigned);
    enum error error = consumer_protocol_assignment_decode(
        &reader, version > ASSIGNMENT_VERSION_MAX ? ASSIGNMENT_VERSION_MAX : version, arena,
        assigned);
    member->assigned = error == ERROR_NONE ? assigned : NULL;
    return error == ERROR_OUT_OF_MEMORY ? error : ERROR_NONE;
}

/* The topics of one group, each once. */
struct topic_set {
    uint32_t *topics;
    uint32_t count;
    bool *has; /* By topic. */
};

static void set_add(struct topic_set *set, const struct picture *picture, struct slice name)
{
    const struct picture_topic *topic = picture_topic_find(picture, name);
    if (topic == NULL || set->has[topic - picture->topics])
        return;
    set->has[topic - picture->topics] = true;
    set->topics[set->count++] = (uint32_t)(topic - picture->topics);
}

static int compare_readings(const void *left, const void *right)
{
    const struct picture_reading *a = left, *b = right;
    return (a->topic > b->topic) - (a->topic < b->topic);
}

static enum error group_find(struct picture *picture, struct picture_group *group,
                             struct topic_set *set)
{
    set->count = 0;
    for (uint32_t i = 0; i < group->offset_count; i++)
        set_add(set, picture, group->offsets[i].topic);
    for (uint32_t i = 0; i < group->member_count; i++) {
        enum error error = assignment_decode(&picture->arena, &group->members[i]);
        if (error != ERROR_NONE)
            return error;
        const struct consumer_protocol_assignment *assigned = group->members[i].assigned;
        for (uint32_t k = 0; assigned != NULL && k < assigned->assigned_partitions_count; k++)
            set_add(set, picture, assigned->assigned_partitions[k].topic);
    }
    group->readings = arena_allocate_array(&picture->arena, set->count, sizeof *group->readings);
    if (group->readings == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < set->count; i++) {
        uint32_t topic = set->topics[i];
        group->readings[group->reading_count++].topic = topic;
        picture->topics[topic].is_read = true;
        picture->topics[topic].group_count++;
        set->has[topic] = false;
    }
    qsort(group->readings, group->reading_count, sizeof *group->readings, compare_readings);
    return ERROR_NONE;
}

enum error readings_find(struct picture *picture)
{
    struct topic_set set = {
        .topics = arena_allocate_array(&picture->arena, picture->topic_count, sizeof *set.topics),
        .has = arena_allocate_array(&picture->arena, picture->topic_count, sizeof *set.has)};
    enum error error = set.topics == NULL || set.has == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    for (uint32_t i = 0; i < picture->group_count && error == ERROR_NONE; i++)
        error = group_find(picture, &picture->groups[i], &set);
    return error;
}

struct picture_reading *readings_of_topic(const struct picture_group *group, uint32_t topic)
{
    const struct picture_reading wanted = {.topic = topic};
    return group->reading_count == 0 ? NULL
                                     : bsearch(&wanted, group->readings, group->reading_count,
                                               sizeof wanted, compare_readings);
}

/* ---- sums ---- */

static void topic_sum(struct picture *picture, struct picture_topic *topic)
{
    topic->most_lag = -1;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct picture_partition *partition = &picture->partitions[topic->first + i];
        int64_t records = picture_partition_records(partition);
        if (records == 0 && partition->size_bytes < 0) /* An empty log that was never opened. */
            partition->size_bytes = 0;
        topic->unknown_ends += records < 0;
        topic->unknown_sizes += partition->size_bytes < 0;
        topic->records = saturated_sum(topic->records, records < 0 ? 0 : records);
        topic->bytes += partition->size_bytes < 0 ? 0 : partition->size_bytes;
    }
}

/* Begins as if nothing were committed, and corrects that for each committed offset. */
static void group_sum(struct picture *picture, struct picture_group *group)
{
    for (uint32_t i = 0; i < group->reading_count; i++) {
        const struct picture_topic *topic = &picture->topics[group->readings[i].topic];
        group->readings[i].lag = (struct picture_lag){.uncommitted_records = topic->records,
                                                      .uncommitted = topic->partition_count,
                                                      .unknown = topic->unknown_ends};
    }
    for (uint32_t i = 0; i < group->offset_count; i++) {
        const struct picture_offset *offset = &group->offsets[i];
        const struct picture_partition *partition =
            picture_partition_find(picture, offset->topic, offset->partition);
        if (partition == NULL)
            continue;
        struct picture_lag *lag = &readings_of_topic(group, partition->topic)->lag;
        lag->uncommitted--;
        if (offset->lag < 0)
            continue;
        int64_t records = picture_partition_records(partition);
        lag->uncommitted_records -=
            records < lag->uncommitted_records ? records : lag->uncommitted_records;
        lag->records = saturated_sum(lag->records, offset->lag);
    }
    for (uint32_t i = 0; i < group->reading_count; i++) {
        struct picture_lag *lag = &group->readings[i].lag;
        struct picture_topic *topic = &picture->topics[group->readings[i].topic];
        lag->records = saturated_sum(lag->records, lag->uncommitted_records);
        group->lag.records = saturated_sum(group->lag.records, lag->records);
        group->lag.uncommitted_records =
            saturated_sum(group->lag.uncommitted_records, lag->uncommitted_records);
        group->lag.uncommitted += lag->uncommitted;
        group->lag.unknown += lag->unknown;
        if (lag->records > topic->most_lag)
            topic->most_lag = lag->records;
    }
}

void readings_sum(struct picture *picture)
{
    for (uint32_t i = 0; i < picture->topic_count; i++)
        topic_sum(picture, &picture->topics[i]);
    for (uint32_t i = 0; i < picture->group_count; i++) {
        if (!picture->groups[i].lacks_offsets)
            group_sum(picture, &picture->groups[i]);
    }
}
