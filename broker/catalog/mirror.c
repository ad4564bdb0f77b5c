/* SPDX-License-Identifier: Apache-2.0 */
/* Puts another cluster's brokers, topics and settings into the image. */
#include "catalog/mirror.h"

#include "catalog/ids.h"
#include "catalog/state.h"

enum error catalog_mirror_node(struct catalog *catalog, const struct catalog_node *node)
{
    const struct catalog_node *known = image_node_find(catalog->image, node->id);
    if (known != NULL && hash_node(known) == hash_node(node))
        return ERROR_NONE;
    enum error error = image_node_set(catalog->image, node);
    if (error == ERROR_NONE)
        notify_nodes_changed(catalog);
    return error;
}

void catalog_mirror_node_remove(struct catalog *catalog, int32_t id)
{
    if (image_node_find(catalog->image, id) == NULL)
        return;
    image_node_remove(catalog->image, id);
    notify_nodes_changed(catalog);
}

static bool partitions_equal(const struct catalog_partition *a, const struct catalog_partition *b)
{
    return a->leader == b->leader && a->leader_epoch == b->leader_epoch &&
           ids_equal(a->replicas, a->replica_count, b->replicas, b->replica_count) &&
           ids_equal(a->isr, a->isr_count, b->isr, b->isr_count);
}

static enum error partition_update(struct image *image, struct topic_entry *entry, int32_t index,
                                   const struct reported_topic *topic, bool *changed)
{
    struct catalog_partition before = {0};
    struct partition_entry *next;
    partition_entry_read(entry->partitions[index], index, &before);
    struct catalog_partition after = before;
    topic->update(topic->context, &after);
    if (partitions_equal(&before, &after))
        return ERROR_NONE;
    after.partition_epoch = before.partition_epoch == INT32_MAX ? 0 : before.partition_epoch + 1;
    enum error error = partition_entry_new(&after, &next);
    if (error != ERROR_NONE)
        return error;
    /* image_partition_set would insist on rising epochs. */
    image->hash -= hash_partition(&entry->topic.id, index, entry->partitions[index]);
    image->hash += hash_partition(&entry->topic.id, index, next);
    memory_free(entry->partitions[index]);
    entry->partitions[index] = next;
    *changed = true;
    return ERROR_NONE;
}

/* `image` is NULL for a topic that is not in it yet. */
static enum error partitions_append(struct image *image, struct topic_entry *entry,
                                    const struct reported_topic *topic)
{
    uint32_t first = entry->topic.partition_count;
    uint32_t count = topic->partition_count - first;
    struct partition_entry **added = memory_allocate_array(count, sizeof(struct partition_entry *));
    if (added == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++) {
        struct catalog_partition partition = {
            .index = (int32_t)(first + i), .leader = -1, .leader_epoch = -1};
        topic->update(topic->context, &partition);
        error = partition_entry_new(&partition, &added[i]);
    }
    if (error == ERROR_NONE)
        error = image_partitions_add(image, entry, added, count);
    for (uint32_t i = 0; i < count && error != ERROR_NONE; i++)
        memory_free(added[i]);
    memory_free(added);
    return error;
}

static enum error topic_add(struct catalog *catalog, const struct reported_topic *topic)
{
    struct topic_entry *entry;
    ASSERT(image_topic_find_id(catalog->image, &topic->id) == NULL);
    enum error error = topic_entry_new(topic->name, &topic->id, topic->seen_ms, &entry);
    if (error != ERROR_NONE)
        return error;
    entry->topic.internal = topic->is_internal;
    error = partitions_append(NULL, entry, topic);
    if (error == ERROR_NONE)
        error = image_topic_insert(catalog->image, entry);
    if (error == ERROR_NONE)
        notify_topic_changed(catalog, entry);
    else
        topic_entry_free(entry);
    return error;
}

enum error catalog_mirror_topic(struct catalog *catalog, const struct reported_topic *topic)
{
    ASSERT(topic->partition_count > 0 && topic->partition_count <= CATALOG_TOPIC_PARTITIONS_MAX);
    struct topic_entry *entry = image_topic_find(catalog->image, topic->name);
    if (entry == NULL)
        return topic_add(catalog, topic);
    ASSERT(uuid_equals(&entry->topic.id, &topic->id));
    enum error error = ERROR_NONE;
    bool changed = false;
    uint32_t known = entry->topic.partition_count;
    for (uint32_t i = 0; i < known && i < topic->partition_count && error == ERROR_NONE; i++)
        error = partition_update(catalog->image, entry, (int32_t)i, topic, &changed);
    if (error == ERROR_NONE && topic->partition_count > known)
        error = partitions_append(catalog->image, entry, topic);
    if (changed || entry->topic.partition_count > known)
        notify_topic_changed(catalog, entry);
    return error;
}

void catalog_mirror_topic_remove(struct catalog *catalog, const struct catalog_topic *topic)
{
    struct topic_entry *entry = topic_entry_of(topic);
    image_topic_remove(catalog->image, entry);
    notify_topic_deleted(catalog, entry);
    topic_entry_free(entry);
}

enum error catalog_mirror_config(struct catalog *catalog, enum catalog_resource resource,
                                 struct slice name, struct config_set *config)
{
    struct image *image = catalog->image;
    bool is_topic = resource == CATALOG_RESOURCE_TOPIC;
    struct topic_entry *entry = is_topic ? image_topic_find(image, name) : NULL;
    const struct config_set *present =
        entry != NULL ? entry->config : image_config_find(image, resource, name);
    if ((is_topic && entry == NULL) || config_set_equals(present, config)) {
        config_set_free(config);
        return ERROR_NONE;
    }
    if (is_topic) {
        image_topic_configure(image, entry, config);
    } else if (image_config_set(image, resource, name, config) != ERROR_NONE) {
        config_set_free(config);
        return ERROR_OUT_OF_MEMORY;
    }
    notify_config_changed(catalog, resource, name);
    return ERROR_NONE;
}

void catalog_mirror_commit(struct catalog *catalog)
{
    catalog->image->applied_index++;
    notify_applied(catalog);
}
