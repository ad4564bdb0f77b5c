/* SPDX-License-Identifier: Apache-2.0 */
/* One row a kind of request: where in its struct topics are named, and their partitions. */
#include "handle/topics/unknown_topics.h"

#include "wire/api_alter_configs.h"
#include "wire/api_create_partitions.h"
#include "wire/api_delete_records.h"
#include "wire/api_delete_topics.h"
#include "wire/api_describe_configs.h"
#include "wire/api_describe_topic_partitions.h"
#include "wire/api_fetch.h"
#include "wire/api_incremental_alter_configs.h"
#include "wire/api_list_offsets.h"
#include "wire/api_metadata.h"
#include "wire/api_offset_delete.h"
#include "wire/api_offset_for_leader_epoch.h"
#include "wire/api_produce.h"

/* A list in a struct: the pointer, the count, and the size of an element. */
struct list_place {
    size_t at;
    size_t count_at;
    size_t element_bytes; /* 0: there is no such list. */
};

struct topics_row {
    enum api_key key;
    struct list_place topics;
    size_t name_at;
    bool has_id;
    size_t id_at;
    bool has_type; /* A resource of a configuration: only some are topics. */
    size_t type_at;
    struct list_place partitions;
    size_t index_at;
};

#define ELEMENT(message, list) __typeof__(*((struct message *)NULL)->list)
#define LIST(message, list)                                                                        \
    {                                                                                              \
        offsetof(struct message, list), offsetof(struct message, list##_count),                    \
            sizeof(ELEMENT(message, list))                                                         \
    }

static const struct topics_row rows[] = {
    {.key = API_PRODUCE,
     .topics = LIST(produce_request, topic_data),
     .name_at = offsetof(struct produce_request_topic_produce_data, name),
     .has_id = true,
     .id_at = offsetof(struct produce_request_topic_produce_data, topic_id),
     .partitions = LIST(produce_request_topic_produce_data, partition_data),
     .index_at = offsetof(struct produce_request_partition_produce_data, index)},
    {.key = API_FETCH,
     .topics = LIST(fetch_request, topics),
     .name_at = offsetof(struct fetch_request_fetch_topic, topic),
     .has_id = true,
     .id_at = offsetof(struct fetch_request_fetch_topic, topic_id),
     .partitions = LIST(fetch_request_fetch_topic, partitions),
     .index_at = offsetof(struct fetch_request_fetch_partition, partition)},
    {.key = API_LIST_OFFSETS,
     .topics = LIST(list_offsets_request, topics),
     .name_at = offsetof(struct list_offsets_request_list_offsets_topic, name),
     .partitions = LIST(list_offsets_request_list_offsets_topic, partitions),
     .index_at = offsetof(struct list_offsets_request_list_offsets_partition, partition_index)},
    {.key = API_OFFSET_FOR_LEADER_EPOCH,
     .topics = LIST(offset_for_leader_epoch_request, topics),
     .name_at = offsetof(struct offset_for_leader_epoch_request_offset_for_leader_topic, topic),
     .partitions = LIST(offset_for_leader_epoch_request_offset_for_leader_topic, partitions),
     .index_at =
         offsetof(struct offset_for_leader_epoch_request_offset_for_leader_partition, partition)},
    {.key = API_DELETE_RECORDS,
     .topics = LIST(delete_records_request, topics),
     .name_at = offsetof(struct delete_records_request_delete_records_topic, name),
     .partitions = LIST(delete_records_request_delete_records_topic, partitions),
     .index_at = offsetof(struct delete_records_request_delete_records_partition, partition_index)},
    {.key = API_METADATA,
     .topics = LIST(metadata_request, topics),
     .name_at = offsetof(struct metadata_request_topic, name),
     .has_id = true,
     .id_at = offsetof(struct metadata_request_topic, topic_id)},
    {.key = API_DESCRIBE_TOPIC_PARTITIONS,
     .topics = LIST(describe_topic_partitions_request, topics),
     .name_at = offsetof(struct describe_topic_partitions_request_topic_request, name)},
    {.key = API_CREATE_PARTITIONS,
     .topics = LIST(create_partitions_request, topics),
     .name_at = offsetof(struct create_partitions_request_create_partitions_topic, name)},
    {.key = API_DELETE_TOPICS, .topics = LIST(delete_topics_request, topic_names)},
    {.key = API_DELETE_TOPICS,
     .topics = LIST(delete_topics_request, topics),
     .name_at = offsetof(struct delete_topics_request_delete_topic_state, name),
     .has_id = true,
     .id_at = offsetof(struct delete_topics_request_delete_topic_state, topic_id)},
    {.key = API_DESCRIBE_CONFIGS,
     .topics = LIST(describe_configs_request, resources),
     .name_at = offsetof(struct describe_configs_request_describe_configs_resource, resource_name),
     .has_type = true,
     .type_at = offsetof(struct describe_configs_request_describe_configs_resource, resource_type)},
    {.key = API_OFFSET_DELETE,
     .topics = LIST(offset_delete_request, topics),
     .name_at = offsetof(struct offset_delete_request_topic, name),
     .partitions = LIST(offset_delete_request_topic, partitions),
     .index_at = offsetof(struct offset_delete_request_partition, partition_index)},
    {.key = API_ALTER_CONFIGS,
     .topics = LIST(alter_configs_request, resources),
     .name_at = offsetof(struct alter_configs_request_alter_configs_resource, resource_name),
     .has_type = true,
     .type_at = offsetof(struct alter_configs_request_alter_configs_resource, resource_type)},
    {.key = API_INCREMENTAL_ALTER_CONFIGS,
     .topics = LIST(incremental_alter_configs_request, resources),
     .name_at =
         offsetof(struct incremental_alter_configs_request_alter_configs_resource, resource_name),
     .has_type = true,
     .type_at =
         offsetof(struct incremental_alter_configs_request_alter_configs_resource, resource_type)},
};

static const uint8_t *list_in(const void *structure, const struct list_place *place,
                              uint32_t *ret_count)
{
    const uint8_t *bytes = structure;
    const uint8_t *elements;
    *ret_count = 0;
    if (place->element_bytes == 0)
        return NULL;
    memcpy(&elements, bytes + place->at, sizeof elements);
    memcpy(ret_count, bytes + place->count_at, sizeof *ret_count);
    return elements;
}

static const struct catalog_topic *find(const struct catalog *catalog, const struct topics_row *row,
                                        const uint8_t *named, bool *ret_valid)
{
    struct slice name;
    struct uuid id = {.bytes = {0}};
    memcpy(&name, named + row->name_at, sizeof name);
    if (row->has_id)
        memcpy(&id, named + row->id_at, sizeof id);
    *ret_valid = name.size > 0 ? topic_name_valid(name) : !uuid_is_zero(&id);
    return name.size > 0 ? catalog_topic_find(catalog, name) : catalog_topic_find_id(catalog, &id);
}

static bool is_unknown(const struct catalog *catalog, const struct topics_row *row,
                       const uint8_t *named)
{
    bool valid;
    if (row->has_type && (int8_t)named[row->type_at] != CATALOG_RESOURCE_TOPIC)
        return false;
    const struct catalog_topic *topic = find(catalog, row, named, &valid);
    if (topic == NULL)
        return valid;
    uint32_t count;
    const uint8_t *partitions = list_in(named, &row->partitions, &count);
    for (uint32_t i = 0; i < count; i++) {
        int32_t index;
        memcpy(&index, partitions + i * row->partitions.element_bytes + row->index_at,
               sizeof index);
        if (index >= 0 && (uint32_t)index >= topic->partition_count)
            return true;
    }
    return false;
}

bool unknown_topics_named(const struct request *request)
{
    for (size_t r = 0; r < sizeof rows / sizeof rows[0]; r++) {
        const struct topics_row *row = &rows[r];
        uint32_t count;
        if (row->key != request->api->key)
            continue;
        const uint8_t *topics = list_in(request->body, &row->topics, &count);
        for (uint32_t i = 0; i < count; i++) {
            if (is_unknown(request->broker->catalog, row, topics + i * row->topics.element_bytes))
                return true;
        }
    }
    return false;
}
