/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the coordinators of groups and transactional ids, and remembers the newest ones. */
#include "base/assertion.h"
#include "catalog/mirror.h"
#include "foreign/cluster.h"
#include "handle/ask/request.h"
#include "wire/api_find_coordinator.h"

enum {
    COORDINATORS_MAX = 16384,
    KEY_BYTES_MAX = INT16_MAX,
    FIND_VERSION = 3, /* The last for a single key. */
    FIND_MS = 10000,
    ATTEMPT_MS = 3000,
    PAUSE_MS = 100,
    REFUSAL_MS = 500, /* Longer than a request's back-off, so each waiting request sees it. */
    KEY_GROUP = 0,
    KEY_TRANSACTION = 1,
};

struct foreign_coordinator {
    UT_hash_handle hh; /* The oldest first. */
    struct foreign_cluster *cluster;
    struct client_request *request; /* NULL: none is under way. */
    int32_t node_id;
    enum error refusal;
    int64_t answered_ms;
    bool is_doubted;
    bool is_dropped; /* Out of the table; it is freed when its request ends. */
    uint8_t key[];
};

static struct foreign_coordinator **table_of(struct foreign_cluster *cluster,
                                             const struct client_target *target)
{
    return &cluster->coordinators[target->kind == CLIENT_TO_TRANSACTION];
}

static struct foreign_coordinator *entry_find(struct foreign_cluster *cluster,
                                              const struct client_target *target)
{
    struct foreign_coordinator *entry = NULL;
    struct slice key = slice_is_null(target->key) ? SLICE_EMPTY : target->key;
    HASH_FIND(hh, *table_of(cluster, target), key.data, (unsigned)key.size, entry);
    return entry;
}

static void entry_drop(struct foreign_coordinator **table, struct foreign_coordinator *entry)
{
    HASH_DEL(*table, entry);
    entry->is_dropped = true;
    if (entry->request != NULL)
        client_request_cancel(entry->request);
    else
        memory_free(entry);
}

static struct foreign_coordinator *entry_add(struct foreign_cluster *cluster,
                                             const struct client_target *target)
{
    struct foreign_coordinator **table = table_of(cluster, target);
    if (HASH_COUNT(*table) >= COORDINATORS_MAX)
        entry_drop(table, *table);
    struct foreign_coordinator *entry = memory_allocate(sizeof *entry + target->key.size);
    if (entry == NULL)
        return NULL;
    if (target->key.size > 0)
        memcpy(entry->key, target->key.data, target->key.size);
    entry->cluster = cluster;
    entry->node_id = -1;
    entry->answered_ms = FOREIGN_NEVER_MS;
    HASH_ADD_KEYPTR(hh, *table, entry->key, (unsigned)target->key.size, entry);
    if (entry->hh.tbl != NULL)
        return entry;
    memory_free(entry);
    return NULL;
}

void coordinators_clear(struct foreign_cluster *cluster)
{
    for (size_t i = 0; i < 2; i++)
        while (cluster->coordinators[i] != NULL)
            entry_drop(&cluster->coordinators[i], cluster->coordinators[i]);
}

static enum error refusal_of(const struct foreign_coordinator *entry)
{
    return cluster_now_ms(entry->cluster) - entry->answered_ms < REFUSAL_MS ? entry->refusal
                                                                            : ERROR_NONE;
}

int32_t coordinator_find(struct foreign_cluster *cluster, const struct client_target *target,
                         enum error *ret_refusal)
{
    if (target->key.size > KEY_BYTES_MAX) {
        *ret_refusal = ERROR_NAME_TOO_LONG;
        return -1;
    }
    const struct foreign_coordinator *entry = entry_find(cluster, target);
    *ret_refusal = entry == NULL ? ERROR_NONE : refusal_of(entry);
    return entry == NULL ? -1 : entry->node_id;
}

static enum error find_error(struct client_request *request)
{
    const struct find_coordinator_response *response = request->response;
    return error_from_kafka(response->error_code);
}

static void answer_take(struct foreign_coordinator *entry, const struct client_request *request)
{
    const struct find_coordinator_response *response = request->response;
    enum error error = request->error;
    if (error == ERROR_NONE &&
        node_learn(entry->cluster, response->node_id, response->host, response->port) != ERROR_NONE)
        error = ERROR_COORDINATOR_NOT_AVAILABLE;
    entry->answered_ms = cluster_now_ms(entry->cluster);
    entry->refusal = error_is_retriable(error) ? ERROR_NONE : error;
    if (error_is_retriable(error))
        return;
    /* The broker that was asked may be cut off. Repeated requests for metadata lead to another. */
    if (error == ERROR_NONE && entry->is_doubted && entry->node_id == response->node_id)
        metadata_want(entry->cluster, NULL);
    entry->node_id = error == ERROR_NONE ? response->node_id : -1;
    entry->is_doubted = false;
    catalog_mirror_commit(entry->cluster->broker.catalog);
}

static void answered(struct client_request *request)
{
    struct foreign_coordinator *entry = request->context;
    entry->cluster->busy--;
    entry->request = NULL;
    if (entry->is_dropped)
        memory_free(entry);
    else
        answer_take(entry, request);
    client_request_done(request);
    memory_free(request);
}

static void ask(struct foreign_coordinator *entry, const struct client_target *target)
{
    struct client_request *request = memory_new(sizeof *request);
    client_request_init(request, &entry->cluster->broker, SLICE_NULL, API_FIND_COORDINATOR,
                        FIND_VERSION);
    struct find_coordinator_request *body = request->body;
    body->key = slice_from(entry->key, target->key.size);
    body->key_type = target->kind == CLIENT_TO_GROUP ? KEY_GROUP : KEY_TRANSACTION;
    request->attempt_ms = ATTEMPT_MS;
    request->error_of = find_error;
    request->done = answered;
    request->context = entry;
    entry->request = request;
    entry->cluster->busy++;
    client_request_start(request, FIND_MS);
}

/* A doubted coordinator stays in use until another is named, or a JoinGroup that waits there would
 * be abandoned for the failure of any other request. */
void coordinator_provide(struct foreign_cluster *cluster, const struct client_target *target,
                         bool is_doubted)
{
    if (cluster->is_stopping || target->key.size > KEY_BYTES_MAX)
        return;
    struct foreign_coordinator *entry = entry_find(cluster, target);
    if (entry == NULL && (entry = entry_add(cluster, target)) == NULL)
        return;
    entry->is_doubted = entry->is_doubted || is_doubted;
    if (entry->request == NULL && (entry->node_id < 0 || entry->is_doubted) &&
        refusal_of(entry) == ERROR_NONE && cluster_now_ms(cluster) - entry->answered_ms >= PAUSE_MS)
        ask(entry, target);
}
