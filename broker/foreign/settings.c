/* SPDX-License-Identifier: Apache-2.0 */
/* Mirrors the settings of topics and groups: every key that the cluster reports, with its value in
 * force. Each DescribeConfigs names one resource, and is sent only when a caller needs it. */
#include "base/assertion.h"
#include "catalog/mirror.h"
#include "foreign/cluster.h"
#include "handle/ask/request.h"
#include "wire/api_describe_configs.h"

enum {
    RESOURCES_MAX = 4096, /* For each type. Beyond it the oldest settings are dropped. */
    KEYS_MAX = 1000,
    KEY_BYTES_MAX = 255, /* A key is the name of a file. */
    VALUE_BYTES_MAX = 1 << 20,
    DESCRIBE_VERSION = 4,
    DESCRIBE_MS = 10000,
    ATTEMPT_MS = 3000,
};

struct foreign_settings {
    UT_hash_handle hh; /* The oldest first. */
    struct foreign_cluster *cluster;
    enum catalog_resource resource;
    struct client_request *request; /* NULL: none is under way. */
    struct list waiting, served;    /* struct foreign_refreshing. */
    struct uuid topic_id;           /* The settings are those of this topic. */
    uint64_t asked_order, shown_order;
    int64_t described_ms;
    bool is_dropped; /* Out of the table; it is freed when its request ends. */
    size_t name_size;
    uint8_t name[];
};

static struct foreign_settings **table_of(struct foreign_cluster *cluster,
                                          enum catalog_resource resource)
{
    return &cluster->settings[resource == CATALOG_RESOURCE_GROUP];
}

static struct slice name_of(const struct foreign_settings *entry)
{
    return slice_from(entry->name, entry->name_size);
}

static struct uuid topic_id_of(const struct foreign_settings *entry)
{
    const struct catalog_topic *topic =
        catalog_topic_find(entry->cluster->broker.catalog, name_of(entry));
    return entry->resource == CATALOG_RESOURCE_TOPIC && topic != NULL ? topic->id : UUID_ZERO;
}

static struct foreign_settings *entry_find(struct foreign_cluster *cluster,
                                           enum catalog_resource resource, struct slice name)
{
    struct foreign_settings *entry = NULL;
    if (!slice_is_null(name))
        HASH_FIND(hh, *table_of(cluster, resource), name.data, (unsigned)name.size, entry);
    return entry;
}

static void entry_drop(struct foreign_settings **table, struct foreign_settings *entry)
{
    struct foreign_cluster *cluster = entry->cluster;
    enum error error = cluster->is_stopping ? ERROR_CLOSING : ERROR_STALE;
    HASH_DEL(*table, entry);
    entry->is_dropped = true;
    refreshes_end(&entry->waiting, error);
    refreshes_end(&entry->served, error);
    (void)catalog_mirror_config(cluster->broker.catalog, entry->resource, name_of(entry), NULL);
    if (entry->request != NULL)
        client_request_cancel(entry->request);
    else
        memory_free(entry);
}

static struct foreign_settings *entry_get(struct foreign_cluster *cluster,
                                          enum catalog_resource resource, struct slice name)
{
    struct foreign_settings **table = table_of(cluster, resource);
    struct foreign_settings *entry = entry_find(cluster, resource, name);
    if (entry != NULL)
        return entry;
    for (entry = *table; HASH_COUNT(*table) >= RESOURCES_MAX && entry != NULL;) {
        struct foreign_settings *next = entry->hh.next;
        if (entry->request == NULL)
            entry_drop(table, entry);
        entry = next;
    }
    entry = memory_allocate(sizeof *entry + name.size);
    if (entry == NULL)
        return NULL;
    if (name.size > 0)
        memcpy(entry->name, name.data, name.size);
    entry->name_size = name.size;
    entry->cluster = cluster;
    entry->resource = resource;
    entry->described_ms = FOREIGN_NEVER_MS;
    list_init(&entry->waiting);
    list_init(&entry->served);
    HASH_ADD_KEYPTR(hh, *table, entry->name, (unsigned)name.size, entry);
    if (entry->hh.tbl != NULL)
        return entry;
    memory_free(entry);
    return NULL;
}

void settings_clear(struct foreign_cluster *cluster)
{
    for (size_t i = 0; i < 2; i++)
        while (cluster->settings[i] != NULL)
            entry_drop(&cluster->settings[i], cluster->settings[i]);
}

int64_t settings_described_ms(struct foreign_cluster *cluster, enum catalog_resource resource,
                              struct slice name)
{
    const struct foreign_settings *entry = entry_find(cluster, resource, name);
    if (entry == NULL)
        return FOREIGN_NEVER_MS;
    struct uuid id = topic_id_of(entry);
    return uuid_equals(&id, &entry->topic_id) ? entry->described_ms : FOREIGN_NEVER_MS;
}

/* ---- answers ---- */

static bool is_file_name(struct slice key)
{
    if (key.size == 0 || key.size > KEY_BYTES_MAX || key.data[0] == '.')
        return false;
    for (size_t i = 0; i < key.size; i++)
        if (key.data[i] <= ' ' || key.data[i] == '/' || key.data[i] >= 0x7f)
            return false;
    return true;
}

static enum error key_put(struct config_set *set, struct slice key, struct slice value)
{
    struct text pair = {0};
    if (value.size > VALUE_BYTES_MAX)
        return ERROR_TOO_LARGE;
    text_add(&pair, "%.*s=%.*s", SLICE_PRINT(key), SLICE_PRINT(value));
    enum error error = ERROR_OUT_OF_MEMORY;
    if (!pair.failed) {
        pair.bytes[key.size] = '\0';
        error = config_set_put_agreed(set, CONFIG_DATA, pair.bytes, pair.bytes + key.size + 1);
    }
    text_done(&pair);
    return error;
}

enum error settings_take(struct foreign_cluster *cluster, enum catalog_resource resource,
                         struct slice name,
                         const struct describe_configs_response_describe_configs_result *result,
                         uint64_t order)
{
    struct foreign_settings *entry = entry_get(cluster, resource, name);
    if (entry == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (order < entry->shown_order)
        return ERROR_NONE;
    if (result->configs_count > KEYS_MAX)
        return ERROR_TOO_LARGE;
    struct config_set *set = config_set_new();
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < result->configs_count && error == ERROR_NONE; i++)
        if (is_file_name(result->configs[i].name))
            error =
                key_put(set, result->configs[i].name,
                        result->configs[i].is_sensitive ? SLICE_NULL : result->configs[i].value);
    if (error == ERROR_NONE)
        error = catalog_mirror_config(cluster->broker.catalog, resource, name, set);
    else
        config_set_free(set);
    if (error != ERROR_NONE)
        return error;
    entry->shown_order = order;
    entry->topic_id = topic_id_of(entry);
    entry->described_ms = cluster_now_ms(cluster);
    catalog_mirror_commit(cluster->broker.catalog);
    return ERROR_NONE;
}

/* A broker may not know yet a topic that another has listed. */
static enum error describe_error(struct client_request *request)
{
    const struct describe_configs_response *response = request->response;
    struct foreign_settings *entry = request->context;
    if (response->results_count != 1)
        return ERROR_NETWORK;
    enum error error = error_from_kafka(response->results[0].error_code);
    struct uuid id = topic_id_of(entry);
    if (error != ERROR_UNKNOWN_TOPIC_OR_PARTITION || uuid_is_zero(&id))
        return error;
    metadata_want(entry->cluster, topic_find(entry->cluster, name_of(entry)));
    return ERROR_LEADER_NOT_AVAILABLE;
}

static void ask(struct foreign_settings *entry);

static void answered(struct client_request *request)
{
    struct foreign_settings *entry = request->context;
    const struct describe_configs_response *response = request->response;
    enum error error = request->error;
    if (error == ERROR_NONE && !entry->is_dropped)
        error = settings_take(entry->cluster, entry->resource, name_of(entry), response->results,
                              entry->asked_order);
    client_request_done(request);
    memory_free(request);
    entry->request = NULL;
    entry->cluster->busy--;
    if (entry->is_dropped) {
        memory_free(entry);
        return;
    }
    if (!error_is_retriable(error))
        refreshes_end(&entry->served,
                      error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_NONE : error);
    if (!list_empty(&entry->served) || !list_empty(&entry->waiting))
        ask(entry);
}

/* ---- requests ---- */

/* All who wait by now are served by this attempt. */
static enum error attempt_prepare(struct client_request *request, int32_t wait_ms)
{
    struct foreign_settings *entry = request->context;
    (void)wait_ms;
    entry->asked_order = ++entry->cluster->settings_order;
    for (struct list *link; (link = list_take(&entry->waiting)) != NULL;)
        list_push(&entry->served, link);
    return ERROR_NONE;
}

static void ask(struct foreign_settings *entry)
{
    struct client_request *request = memory_new(sizeof *request);
    client_request_init(request, &entry->cluster->broker, SLICE_NULL, API_DESCRIBE_CONFIGS,
                        DESCRIBE_VERSION);
    struct describe_configs_request *body = request->body;
    body->resources = arena_new(&request->arena, sizeof *body->resources);
    body->resources_count = 1;
    body->resources->resource_type = (int8_t)entry->resource;
    body->resources->resource_name = name_of(entry);
    request->attempt_ms = ATTEMPT_MS;
    request->prepare = attempt_prepare;
    request->error_of = describe_error;
    request->done = answered;
    request->context = entry;
    entry->request = request;
    entry->cluster->busy++;
    client_request_start(request, DESCRIBE_MS);
}

enum error settings_ask(struct foreign_cluster *cluster, enum catalog_resource resource,
                        struct slice name, struct foreign_refreshing *refreshing)
{
    struct foreign_settings *entry = entry_get(cluster, resource, name);
    if (entry == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (refreshing != NULL)
        list_push(&entry->waiting, &refreshing->link);
    if (entry->request == NULL)
        ask(entry);
    return ERROR_NONE;
}
