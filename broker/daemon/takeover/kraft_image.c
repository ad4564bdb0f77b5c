/* SPDX-License-Identifier: Apache-2.0 */
/* Applies Kafka's metadata records, as its MetadataDelta does. */
#include "daemon/takeover/kraft_image.h"

#include "base/text.h"
#include "catalog/catalog.h"
#include "wire/kraft_records.h"
#include "wire/reader.h"

#include <stdlib.h>

enum {
    METADATA_VERSION_NEWEST = 33, /* 4.4-IV2. */
    PARTITIONS_MAX = 1 << 21,
    RECORD_ARENA_BYTES_MAX = 16 << 20,
    LEADER_UNCHANGED = -2,
    LEADER_EPOCH_MAX = INT32_MAX / 2,
    ENTRY_PREFIX_BYTES = 2, /* The record's type and the resource's begin the key of an entry. */
};

/* Decodes `record` into `*message_`, which is a struct `name_`. */
#define DECODE(name_, message_) name_##_decode(reader, record->version, &image->arena, message_)

void kraft_image_init(struct kraft_image *image, int32_t node_id, struct failure *failure)
{
    *image = (struct kraft_image){.node_id = node_id, .failure = failure};
    arena_init(&image->arena, RECORD_ARENA_BYTES_MAX);
}

void kraft_image_done(struct kraft_image *image)
{
    struct kraft_topic *topic = image->ids;
    struct kraft_entry *entry = image->entries;
    HASH_CLEAR(hh, image->topics);
    HASH_CLEAR(by_id, image->ids);
    HASH_CLEAR(hh, image->entries);
    for (struct kraft_topic *next; topic != NULL; topic = next) {
        next = topic->by_id.next;
        memory_free(topic->partitions);
        memory_free(topic);
    }
    for (struct kraft_entry *next; entry != NULL; entry = next) {
        next = entry->hh.next;
        config_set_free(entry->settings);
        memory_free(entry);
    }
    arena_done(&image->arena);
    kraft_image_init(image, image->node_id, image->failure);
}

/* ---- entries ---- */

static struct kraft_entry *entry_find(const struct kraft_image *image, struct slice key)
{
    struct kraft_entry *entry;
    HASH_FIND(hh, image->entries, key.data, key.size, entry);
    return entry;
}

static void entry_remove(struct kraft_image *image, struct kraft_entry *entry)
{
    if (entry == NULL)
        return;
    HASH_DELETE(hh, image->entries, entry);
    config_set_free(entry->settings);
    memory_free(entry);
}

/* NULL without memory. */
static struct kraft_entry *entry_add(struct kraft_image *image, struct slice key, struct slice body)
{
    struct kraft_entry *entry = memory_allocate(sizeof *entry + key.size + body.size);
    if (entry == NULL)
        return NULL;
    memcpy(entry->bytes, key.data, key.size);
    memcpy(entry->bytes + key.size, body.data, body.size);
    entry->type = (enum kraft_type)key.data[0];
    entry->resource_type = (int8_t)key.data[1];
    entry->name = slice_from(entry->bytes + ENTRY_PREFIX_BYTES, key.size - ENTRY_PREFIX_BYTES);
    entry->body = slice_from(entry->bytes + key.size, body.size);
    HASH_ADD_KEYPTR(hh, image->entries, entry->bytes, key.size, entry);
    if (entry->hh.tbl != NULL)
        return entry;
    memory_free(entry);
    return NULL;
}

/* Null without memory. */
static struct slice key_make(struct kraft_image *image, enum kraft_type type, int8_t subtype,
                             struct slice name)
{
    uint8_t *key = arena_allocate(&image->arena, ENTRY_PREFIX_BYTES + name.size);
    if (key == NULL)
        return SLICE_NULL;
    key[0] = (uint8_t)type;
    key[1] = (uint8_t)subtype;
    memcpy(key + ENTRY_PREFIX_BYTES, name.data, name.size);
    return slice_from(key, ENTRY_PREFIX_BYTES + name.size);
}

/* A null body removes the entry. */
static enum error entry_set(struct kraft_image *image, enum kraft_type type, int8_t subtype,
                            struct slice name, struct slice body)
{
    struct slice key = key_make(image, type, subtype, name);
    if (slice_is_null(key))
        return ERROR_OUT_OF_MEMORY;
    entry_remove(image, entry_find(image, key));
    return slice_is_null(body) || entry_add(image, key, body) != NULL ? ERROR_NONE
                                                                      : ERROR_OUT_OF_MEMORY;
}

static struct kraft_entry *topic_entry_find(const struct kraft_image *image, const char *name)
{
    uint8_t key[ENTRY_PREFIX_BYTES + TOPIC_NAME_BYTES_MAX] = {KRAFT_CONFIG, CATALOG_RESOURCE_TOPIC};
    size_t size = strnlen(name, TOPIC_NAME_BYTES_MAX);
    memcpy(key + ENTRY_PREFIX_BYTES, name, size);
    return entry_find(image, slice_from(key, ENTRY_PREFIX_BYTES + size));
}

const struct config_set *kraft_topic_settings(const struct kraft_image *image, const char *name)
{
    const struct kraft_entry *entry = topic_entry_find(image, name);
    return entry == NULL ? NULL : entry->settings;
}

/* ---- topics ---- */

struct kraft_topic *kraft_topic_find(const struct kraft_image *image, struct slice name)
{
    struct kraft_topic *topic;
    HASH_FIND(hh, image->topics, name.data, name.size, topic);
    return topic;
}

struct kraft_topic *kraft_topic_find_id(const struct kraft_image *image, const struct uuid *id)
{
    struct kraft_topic *topic;
    HASH_FIND(by_id, image->ids, id, sizeof *id, topic);
    return topic;
}

enum error kraft_topic_add(struct kraft_image *image, struct slice name, const struct uuid *id,
                           struct kraft_topic **ret_topic)
{
    if (!topic_name_valid(name) || kraft_topic_find(image, name) != NULL ||
        (!uuid_is_zero(id) && kraft_topic_find_id(image, id) != NULL))
        return ERROR_MALFORMED;
    struct kraft_topic *topic = memory_allocate(sizeof *topic + name.size + 1);
    if (topic == NULL)
        return ERROR_OUT_OF_MEMORY;
    memcpy(topic->name, name.data, name.size);
    topic->id = *id;
    HASH_ADD(by_id, image->ids, id, sizeof topic->id, topic);
    if (topic->by_id.tbl == NULL) {
        memory_free(topic);
        return ERROR_OUT_OF_MEMORY;
    }
    HASH_ADD_KEYPTR(hh, image->topics, topic->name, name.size, topic);
    *ret_topic = topic;
    return topic->hh.tbl == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

enum error kraft_topic_reach(struct kraft_image *image, struct kraft_topic *topic, int32_t index)
{
    if (index < 0)
        return ERROR_MALFORMED;
    uint32_t count = (uint32_t)index + 1;
    if (count > topic->partition_room) {
        uint32_t room = count > 2 * topic->partition_room ? count : 2 * topic->partition_room;
        if (room - topic->partition_room > PARTITIONS_MAX - image->partition_room)
            return failure_because(image->failure, ERROR_TOO_LARGE,
                                   "with topic %.100s there are too many partitions", topic->name);
        struct kraft_partition *grown = memory_resize(topic->partitions, room * sizeof *grown);
        if (grown == NULL)
            return ERROR_OUT_OF_MEMORY;
        image->partition_room += room - topic->partition_room;
        topic->partitions = grown;
        topic->partition_room = room;
    }
    while (topic->partition_count < count)
        topic->partitions[topic->partition_count++] = (struct kraft_partition){.leader_epoch = -1};
    return ERROR_NONE;
}

enum error kraft_image_check(const struct kraft_image *image)
{
    for (const struct kraft_topic *topic = image->topics; topic != NULL; topic = topic->hh.next) {
        uint32_t known = 0;
        while (known < topic->partition_count && topic->partitions[known].is_known)
            known++;
        if (known == 0 || known < topic->partition_count)
            return failure_because(image->failure, ERROR_MALFORMED,
                                   "the metadata log is damaged: it lacks partition %u of %.100s",
                                   known, topic->name);
    }
    return ERROR_NONE;
}

static struct kraft_topic *live_topic_find(const struct kraft_image *image, const struct uuid *id)
{
    struct kraft_topic *topic = kraft_topic_find_id(image, id);
    return topic == NULL || topic->is_removed ? NULL : topic;
}

static enum error topic_apply(struct kraft_image *image, const struct kraft_record *record,
                              struct reader *reader)
{
    struct topic_record made;
    struct kraft_topic *topic;
    if (DECODE(topic_record, &made) != ERROR_NONE)
        return reader->failure;
    if (uuid_is_zero(&made.topic_id))
        return ERROR_MALFORMED;
    return kraft_topic_add(image, made.name, &made.topic_id, &topic);
}

static enum error topic_remove(struct kraft_image *image, const struct kraft_record *record,
                               struct reader *reader)
{
    struct remove_topic_record removal;
    if (DECODE(remove_topic_record, &removal) != ERROR_NONE)
        return reader->failure;
    struct kraft_topic *topic = live_topic_find(image, &removal.topic_id);
    if (topic == NULL)
        return ERROR_MALFORMED;
    entry_remove(image, topic_entry_find(image, topic->name));
    HASH_DELETE(hh, image->topics, topic);
    image->partition_room -= topic->partition_room;
    memory_free(topic->partitions);
    topic->partitions = NULL;
    topic->partition_count = topic->partition_room = 0;
    topic->is_removed = true;
    return ERROR_NONE;
}

static void replicas_set(const struct kraft_image *image, struct kraft_partition *partition,
                         const int32_t *replicas, uint32_t count)
{
    partition->is_here = partition->is_shared = false;
    for (uint32_t i = 0; i < count; i++) {
        partition->is_here |= replicas[i] == image->node_id;
        partition->is_shared |= replicas[i] != image->node_id;
    }
}

/* Kafka's first 100 ids stand for "not assigned", "lost" and the like. */
static void directory_set(struct kraft_partition *partition, const struct uuid *ids, uint32_t count)
{
    static const uint8_t zeros[UUID_BYTES - 1];
    bool is_known = count == 1 && memcmp(ids[0].bytes, zeros, sizeof zeros) != 0;
    partition->directory_id = is_known ? ids[0] : UUID_ZERO;
}

static enum error partition_apply(struct kraft_image *image, const struct kraft_record *record,
                                  struct reader *reader)
{
    struct partition_record made;
    if (DECODE(partition_record, &made) != ERROR_NONE)
        return reader->failure;
    struct kraft_topic *topic = live_topic_find(image, &made.topic_id);
    if (topic == NULL || made.leader_epoch > LEADER_EPOCH_MAX)
        return ERROR_MALFORMED;
    enum error error = kraft_topic_reach(image, topic, made.partition_id);
    if (error != ERROR_NONE)
        return error;
    struct kraft_partition *partition = &topic->partitions[made.partition_id];
    *partition = (struct kraft_partition){
        .is_known = true, .leader_epoch = made.leader_epoch, .created_ms = record->timestamp};
    replicas_set(image, partition, made.replicas, made.replicas_count);
    directory_set(partition, made.directories, made.directories_count);
    return ERROR_NONE;
}

static enum error partition_change(struct kraft_image *image, const struct kraft_record *record,
                                   struct reader *reader)
{
    struct partition_change_record change;
    if (DECODE(partition_change_record, &change) != ERROR_NONE)
        return reader->failure;
    struct kraft_topic *topic = live_topic_find(image, &change.topic_id);
    if (topic == NULL || (uint32_t)change.partition_id >= topic->partition_count)
        return ERROR_MALFORMED;
    struct kraft_partition *partition = &topic->partitions[change.partition_id];
    if (change.leader != LEADER_UNCHANGED && ++partition->leader_epoch > LEADER_EPOCH_MAX)
        return ERROR_MALFORMED;
    if (change.replicas != NULL)
        replicas_set(image, partition, change.replicas, change.replicas_count);
    if (change.directories != NULL)
        directory_set(partition, change.directories, change.directories_count);
    return ERROR_NONE;
}

/* ---- settings ---- */

/* A NUL would cut the text short, and so could turn a bad value into a good one. */
static const char *text_of(struct kraft_image *image, struct slice bytes)
{
    char *text = arena_allocate(&image->arena, bytes.size + 1);
    for (size_t i = 0; text != NULL && i < bytes.size; i++)
        text[i] = (char)(bytes.data[i] == 0 ? '?' : bytes.data[i]);
    return text;
}

static enum error config_apply(struct kraft_image *image, const struct kraft_record *record,
                               struct reader *reader)
{
    struct config_record config;
    if (DECODE(config_record, &config) != ERROR_NONE)
        return reader->failure;
    struct slice key = key_make(image, KRAFT_CONFIG, config.resource_type, config.resource_name);
    const char *name = text_of(image, config.name);
    const char *value = text_of(image, config.value);
    if (slice_is_null(key) || name == NULL || value == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct kraft_entry *entry = entry_find(image, key);
    if (entry == NULL)
        entry = entry_add(image, key, SLICE_EMPTY);
    if (entry == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (entry->settings == NULL)
        entry->settings = config_set_new();
    if (!slice_is_null(config.value))
        return config_set_put_agreed(entry->settings, CONFIG_DATA, name, value);
    (void)config_set_remove(entry->settings, name); /* Kafka also removes keys that are not set. */
    return ERROR_NONE;
}

static enum error feature_apply(struct kraft_image *image, const struct kraft_record *record,
                                struct reader *reader)
{
    struct feature_level_record feature;
    if (DECODE(feature_level_record, &feature) != ERROR_NONE)
        return reader->failure;
    if (slice_equals_text(feature.name, "metadata.version") &&
        feature.feature_level > METADATA_VERSION_NEWEST)
        return failure_because(image->failure, ERROR_UNSUPPORTED_VERSION,
                               "metadata.version %d is newer than Apache Kafka 4.4",
                               feature.feature_level);
    if (slice_equals_text(feature.name, "metadata.version"))
        image->metadata_version = feature.feature_level;
    return ERROR_NONE;
}

static enum error producer_ids_apply(struct kraft_image *image, const struct kraft_record *record,
                                     struct reader *reader)
{
    struct producer_ids_record ids;
    if (DECODE(producer_ids_record, &ids) != ERROR_NONE)
        return reader->failure;
    if (ids.next_producer_id < 0 || ids.next_producer_id > INT64_MAX / 8)
        return ERROR_MALFORMED;
    if (ids.next_producer_id > image->producer_id_next)
        image->producer_id_next = ids.next_producer_id;
    return ERROR_NONE;
}

/* ---- rules, credentials, quotas and tokens ---- */

static enum error rule_apply(struct kraft_image *image, const struct kraft_record *record,
                             struct reader *reader)
{
    struct access_control_entry_record rule;
    if (DECODE(access_control_entry_record, &rule) != ERROR_NONE)
        return reader->failure;
    return entry_set(image, KRAFT_RULE, 0, slice_from(&rule.id, sizeof rule.id), record->body);
}

static enum error rule_remove(struct kraft_image *image, const struct kraft_record *record,
                              struct reader *reader)
{
    struct remove_access_control_entry_record rule;
    if (DECODE(remove_access_control_entry_record, &rule) != ERROR_NONE)
        return reader->failure;
    return entry_set(image, KRAFT_RULE, 0, slice_from(&rule.id, sizeof rule.id), SLICE_NULL);
}

static enum error credential_apply(struct kraft_image *image, const struct kraft_record *record,
                                   struct reader *reader)
{
    struct user_scram_credential_record user;
    if (DECODE(user_scram_credential_record, &user) != ERROR_NONE)
        return reader->failure;
    return entry_set(image, KRAFT_CREDENTIAL, user.mechanism, user.name, record->body);
}

static enum error credential_remove(struct kraft_image *image, const struct kraft_record *record,
                                    struct reader *reader)
{
    struct remove_user_scram_credential_record user;
    if (DECODE(remove_user_scram_credential_record, &user) != ERROR_NONE)
        return reader->failure;
    return entry_set(image, KRAFT_CREDENTIAL, user.mechanism, user.name, SLICE_NULL);
}

static enum error token_apply(struct kraft_image *image, const struct kraft_record *record,
                              struct reader *reader)
{
    struct delegation_token_record token;
    if (DECODE(delegation_token_record, &token) != ERROR_NONE)
        return reader->failure;
    return entry_set(image, KRAFT_TOKEN, 0, token.token_id, record->body);
}

static enum error token_remove(struct kraft_image *image, const struct kraft_record *record,
                               struct reader *reader)
{
    struct remove_delegation_token_record token;
    if (DECODE(remove_delegation_token_record, &token) != ERROR_NONE)
        return reader->failure;
    return entry_set(image, KRAFT_TOKEN, 0, token.token_id, SLICE_NULL);
}

static int parts_compare(const void *a, const void *b)
{
    const struct client_quota_record_entity_data *first = a;
    const struct client_quota_record_entity_data *second = b;
    return slice_compare(first->entity_type, second->entity_type);
}

static void part_add(struct text *name, struct slice part)
{
    text_add(name, "%lld:", slice_is_null(part) ? -1 : (long long)part.size);
    if (part.size > 0)
        text_add_bytes(name, part.data, part.size);
}

/* The parts of an entity come in any order. */
static enum error quota_apply(struct kraft_image *image, const struct kraft_record *record,
                              struct reader *reader)
{
    struct client_quota_record quota;
    struct text name = {0};
    if (DECODE(client_quota_record, &quota) != ERROR_NONE)
        return reader->failure;
    if (quota.entity_count > 1)
        qsort(quota.entity, quota.entity_count, sizeof *quota.entity, parts_compare);
    part_add(&name, quota.key);
    for (uint32_t i = 0; i < quota.entity_count; i++) {
        part_add(&name, quota.entity[i].entity_type);
        part_add(&name, quota.entity[i].entity_name);
    }
    enum error error = name.failed
                           ? ERROR_OUT_OF_MEMORY
                           : entry_set(image, KRAFT_QUOTA, 0, slice_from(name.bytes, name.size),
                                       quota.remove ? SLICE_NULL : record->body);
    text_done(&name);
    return error;
}

/* The other types are about brokers, controllers and elections, which begin anew here. */
enum error kraft_image_apply(void *context, const struct kraft_record *record)
{
    static enum error (*const appliers[KRAFT_TYPE_LAST + 1])(
        struct kraft_image *, const struct kraft_record *, struct reader *) = {
        [KRAFT_TOPIC_MADE] = topic_apply,
        [KRAFT_REMOVE_TOPIC] = topic_remove,
        [KRAFT_PARTITION] = partition_apply,
        [KRAFT_PARTITION_CHANGE] = partition_change,
        [KRAFT_CONFIG] = config_apply,
        [KRAFT_FEATURE] = feature_apply,
        [KRAFT_PRODUCER_IDS] = producer_ids_apply,
        [KRAFT_RULE] = rule_apply,
        [KRAFT_REMOVE_RULE] = rule_remove,
        [KRAFT_CREDENTIAL] = credential_apply,
        [KRAFT_REMOVE_CREDENTIAL] = credential_remove,
        [KRAFT_TOKEN] = token_apply,
        [KRAFT_REMOVE_TOKEN] = token_remove,
        [KRAFT_QUOTA] = quota_apply,
    };
    struct kraft_image *image = context;
    struct reader reader;
    if (record->timestamp > image->last_ms)
        image->last_ms = record->timestamp;
    if (appliers[record->type] == NULL)
        return ERROR_NONE;
    arena_reset(&image->arena);
    reader_init(&reader, record->body);
    enum error error = appliers[record->type](image, record, &reader);
    return error == ERROR_NONE && reader_left(&reader) > 0 ? ERROR_MALFORMED : error;
}
