/* SPDX-License-Identifier: Apache-2.0 */
/* The topics that a group subscribes to, and the hash that shows when one of them has changed. */
#include "group/epochs/inside.h"

#include "base/assertion.h"

struct epoch_topic *epoch_group_topic(const struct epoch_group *group, struct slice name)
{
    struct epoch_topic *topic = NULL;
    if (!slice_is_null(name))
        HASH_FIND(hh, group->topics, name.data, name.size, topic);
    return topic;
}

static enum error hold(struct epoch_group *group, struct slice name)
{
    struct epoch_topic *topic = epoch_group_topic(group, name);
    if (topic == NULL) {
        if (HASH_COUNT(group->topics) >= EPOCH_TOPICS_MAX && !group->is_loading)
            return ERROR_TOO_LARGE;
        topic = counted_allocate(sizeof *topic + name.size + 1);
        if (topic == NULL)
            return ERROR_OUT_OF_MEMORY;
        topic->name = slice_from(memcpy(topic + 1, name.data, name.size), name.size);
        HASH_ADD_KEYPTR(hh, group->topics, topic->name.data, name.size, topic);
        if (topic->hh.tbl == NULL) {
            counted_free(topic);
            return ERROR_OUT_OF_MEMORY;
        }
        group->topics_are_stale = true;
    }
    topic->holds++;
    return ERROR_NONE;
}

enum error epoch_group_room_for_topics(const struct epoch_group *group, const struct names *names,
                                       const struct names *before)
{
    size_t bytes = memory_block_bytes(names->items);
    for (uint32_t i = 0; i < names->count; i++) {
        if (epoch_group_topic(group, names->items[i]) == NULL)
            bytes += sizeof(struct epoch_topic) + names->items[i].size;
    }
    return epoch_group_room(group, bytes, memory_block_bytes(before->items));
}

enum error epoch_group_hold_topics(struct epoch_group *group, const struct names *names)
{
    for (uint32_t i = 0; i < names->count; i++) {
        enum error error = hold(group, names->items[i]);
        if (error != ERROR_NONE) {
            epoch_group_release_topics(group, &(struct names){.items = names->items, .count = i});
            return error;
        }
    }
    return ERROR_NONE;
}

void epoch_group_release_topics(struct epoch_group *group, const struct names *names)
{
    for (uint32_t i = 0; i < names->count; i++) {
        /* It is missing only if memory ran out while the group was loaded. */
        struct epoch_topic *topic = epoch_group_topic(group, names->items[i]);
        if (topic == NULL || --topic->holds > 0)
            continue;
        ASSERT(group->topics != NULL);
        HASH_DELETE(hh, group->topics, topic);
        counted_free(topic);
        group->topics_are_stale = true;
    }
}

void epoch_group_free_topics(struct epoch_group *group)
{
    struct epoch_topic *topic = group->topics;
    HASH_CLEAR(hh, group->topics);
    while (topic != NULL) {
        struct epoch_topic *next = topic->hh.next;
        counted_free(topic);
        topic = next;
    }
}

bool epoch_member_subscribes(const struct epoch_member *member, struct slice topic)
{
    return names_contain(&member->topics, topic) ||
           (member->matched != NULL && names_contain(member->matched, topic));
}

/* FNV-1a. The hash is stored, so it must not depend on the machine. */
static uint64_t topic_hash(const struct epoch_topic *topic)
{
    const uint64_t prime = UINT64_C(0x100000001b3);
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (int shift = 0; shift < 32; shift += 8)
        hash = (hash ^ (topic->partition_count >> shift & 0xff)) * prime;
    for (int i = 0; i < UUID_BYTES; i++)
        hash = (hash ^ topic->id.bytes[i]) * prime;
    for (size_t i = 0; i < topic->name.size; i++)
        hash = (hash ^ topic->name.data[i]) * prime;
    return hash;
}

bool epoch_group_follow_topics(struct epoch_group *group)
{
    const struct group_coordinator_options *options = epoch_options(group);
    uint64_t version = options->catalog->topics_version(options->context);
    if (!group->topics_are_stale && version == group->topics_version)
        return false;
    group->topics_are_stale = false;
    group->topics_version = version;
    uint64_t hash = 0;
    for (struct epoch_topic *topic = group->topics; topic != NULL; topic = topic->hh.next) {
        struct group_topic found = {0};
        bool exists = options->catalog->topic_by_name(options->context, topic->name, &found);
        topic->id = exists ? found.id : UUID_ZERO;
        topic->partition_count = exists ? found.partition_count : 0;
        hash += exists ? topic_hash(topic) : 0;
    }
    bool changed = (int64_t)hash != group->topics_hash;
    group->topics_hash = (int64_t)hash;
    return changed;
}
