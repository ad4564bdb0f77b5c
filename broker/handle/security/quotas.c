/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the quota that counts for a client, and what the client has taken of it. */
#include "handle/security/quotas.h"

#include "base/hash.h"
#include "base/memory.h"
#include "handle/clients/roster.h"
#include "wire/api_fetch.h"
#include "wire/api_files.h"
#include "wire/api_share_fetch.h"
#include "wire/api_text_read.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    METER_SETS = 4096,
    METER_WAYS = 4, /* Where one set is full, the client that has paid longest makes room. */
};

static const int64_t NS_PER_SECOND = 1000000000;
static const int64_t NS_PER_MS = 1000000;

struct meter {
    uint64_t id;
    int64_t paid_ns; /* Until when. A window ago is as good as never. */
    /* For bytes: paid_ns as it would be with at most one span of debt from before `turned_ns`. */
    int64_t young_ns, turned_ns;
};

struct quotas {
    struct broker *broker;
    struct catalog_watcher watcher;
    int64_t window_ns;        /* These two are Kafka's quota.window.size.seconds */
    int64_t windows;          /* and quota.window.num. */
    bool is_known;            /* Whether the next three are what the catalog says. */
    uint32_t keys;            /* A bit for each enum quota_key of which there is a quota. */
    atomic_bool counts_peers; /* There may be a quota of connections. Any thread. */
    struct meter *meters;     /* While there are quotas, from the first charge on. */
};

/* ---- which quotas there are ---- */

static void note_keys(void *context, struct slice name, const struct config_set *kept)
{
    struct quotas *quotas = context;
    (void)name;
    for (uint32_t i = 0; i < QUOTA_KEYS; i++)
        if (config_set_get(kept, quota_keys[i].name) != NULL)
            quotas->keys |= 1U << i;
}

/* Whether anybody has a quota of that kind. They are looked through again when somebody asks: many
 * may change one after the other. */
static bool is_limited(struct quotas *quotas, enum quota_key key)
{
    if (!quotas->is_known) {
        quotas->keys = 0;
        catalog_resource_each(quotas->broker->catalog, CATALOG_RESOURCE_QUOTA, note_keys, quotas);
        quotas->is_known = true;
        atomic_store(&quotas->counts_peers, (quotas->keys & 1U << QUOTA_CONNECTIONS) != 0);
        if (quotas->keys == 0) {
            memory_free(quotas->meters);
            quotas->meters = NULL;
        }
    }
    return (quotas->keys & 1U << key) != 0;
}

static void quotas_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                           struct slice name)
{
    struct quotas *quotas = container_of(watcher, struct quotas, watcher);
    (void)name;
    if (resource != CATALOG_RESOURCE_QUOTA)
        return;
    quotas->is_known = false;
    atomic_store(&quotas->counts_peers, true);
}

struct quotas *quotas_new(struct broker *broker)
{
    struct quotas *quotas = memory_new(sizeof *quotas);
    const struct config_set *config = broker->static_config;
    quotas->broker = broker;
    quotas->window_ns = config_node_number(config, "quota.window.size.seconds") * NS_PER_SECOND;
    quotas->windows = config_node_number(config, "quota.window.num");
    atomic_init(&quotas->counts_peers, true);
    quotas->watcher.config_changed = quotas_changed;
    catalog_watch(broker->catalog, &quotas->watcher);
    return quotas;
}

void quotas_free(struct quotas *quotas)
{
    if (quotas == NULL)
        return;
    catalog_unwatch(quotas->broker->catalog, &quotas->watcher);
    memory_free(quotas->meters);
    memory_free(quotas);
}

/* ---- whose quota counts ---- */

enum part_form { ABSENT, NAMED, DEFAULT };

/* Kafka's order: the first entity that has the key. */
static const struct {
    enum part_form user;
    enum part_form client_id;
} precedence[] = {
    {NAMED, NAMED},     {NAMED, DEFAULT},  {NAMED, ABSENT}, {DEFAULT, NAMED},
    {DEFAULT, DEFAULT}, {DEFAULT, ABSENT}, {ABSENT, NAMED}, {ABSENT, DEFAULT},
};

struct limit {
    double rate; /* A second. */
    uint64_t id; /* Of who shares it: another rate begins anew. */
};

/* FNV-1a. */
static uint64_t mix(uint64_t hash, const void *bytes, size_t size)
{
    return (fnv_add(hash, slice_from(bytes, size)) ^ size) * FNV_PRIME;
}

static uint64_t limit_id(enum quota_key key, double rate, struct slice user, struct slice client_id)
{
    uint64_t hash = mix(FNV_START, &key, sizeof key);
    hash = mix(hash, &rate, sizeof rate);
    hash = mix(hash, user.data, user.size);
    return mix(hash, client_id.data, client_id.size);
}

static bool rate_of(const struct quotas *quotas, const struct quota_entity *entity,
                    enum quota_key key, double *ret_rate)
{
    char text[QUOTA_ENTITY_BYTES];
    const struct config_set *kept = catalog_resource_config(
        quotas->broker->catalog, CATALOG_RESOURCE_QUOTA, quota_entity_format(entity, text));
    const char *value = config_set_get(kept, quota_keys[key].name);
    *ret_rate = value == NULL ? 0 : strtod(value, NULL);
    return *ret_rate > 0;
}

/* False: it can have no quota by its name. */
static bool name_part(struct quota_entity *entity, enum quota_part part, enum part_form naming,
                      struct slice name)
{
    entity->has[part] = naming != ABSENT;
    entity->names[part] = naming == NAMED ? name : SLICE_NULL;
    return naming != NAMED || quota_name_is_valid(name);
}

/* "ann" of "User:ann". */
static struct slice user_of(struct slice principal)
{
    const uint8_t *colon = principal.size == 0 ? NULL : memchr(principal.data, ':', principal.size);
    if (colon == NULL)
        return principal;
    size_t size = (size_t)(colon + 1 - principal.data);
    return slice_from(colon + 1, principal.size - size);
}

/* False: nothing limits this client. */
static bool limit_find(struct quotas *quotas, const struct requester *requester, enum quota_key key,
                       struct limit *ret_limit)
{
    if (!is_limited(quotas, key))
        return false;
    struct slice user = user_of(requester->principal);
    struct slice client_id = requester->client_id;
    for (size_t i = 0; i < sizeof precedence / sizeof precedence[0]; i++) {
        struct quota_entity entity = {.has = {false}};
        if (!name_part(&entity, QUOTA_CLIENT_ID, precedence[i].client_id, client_id))
            continue;
        if (!name_part(&entity, QUOTA_USER, precedence[i].user, user) ||
            !rate_of(quotas, &entity, key, &ret_limit->rate))
            continue;
        ret_limit->id = limit_id(key, ret_limit->rate, entity.has[QUOTA_USER] ? user : SLICE_NULL,
                                 entity.has[QUOTA_CLIENT_ID] ? client_id : SLICE_NULL);
        return true;
    }
    return false;
}

double quotas_rate(struct quotas *quotas, const struct requester *requester, enum quota_key key)
{
    struct limit limit;
    return quotas != NULL && limit_find(quotas, requester, key, &limit) ? limit.rate : 0;
}

/* ---- what was taken ---- */

/* Where that limit is counted. NULL without memory: then nobody is held back. */
static struct meter *meter_of(struct quotas *quotas, const struct limit *limit)
{
    if (quotas->meters == NULL)
        quotas->meters = memory_allocate(sizeof *quotas->meters * METER_SETS * METER_WAYS);
    if (quotas->meters == NULL)
        return NULL;
    struct meter *set = &quotas->meters[limit->id % METER_SETS * METER_WAYS];
    struct meter *longest = set;
    for (int i = 0; i < METER_WAYS; i++) {
        if (set[i].id == limit->id)
            return &set[i];
        if (set[i].paid_ns < longest->paid_ns)
            longest = &set[i];
    }
    *longest = (struct meter){.id = limit->id, .paid_ns = INT64_MIN, .turned_ns = INT64_MIN};
    return longest;
}

static int64_t now_ns(const struct quotas *quotas)
{
    return executor_monotonic_ns(quotas->broker->executor);
}

static int64_t wait_ms(const struct meter *meter, int64_t now)
{
    return meter->paid_ns <= now ? 0 : (meter->paid_ns - now + NS_PER_MS - 1) / NS_PER_MS;
}

/* What may be taken at once counts as paid. At most INT32_MAX milliseconds are owed: more does not
 * fit an answer. Returns how long to wait. */
static int64_t take(const struct quotas *quotas, struct meter *meter, double rate, double amount,
                    int64_t windows)
{
    const int64_t most = INT32_MAX * NS_PER_MS;
    int64_t now = now_ns(quotas);
    int64_t earliest = now - windows * quotas->window_ns;
    double cost = amount / rate * (double)NS_PER_SECOND;
    if (meter->paid_ns < earliest)
        meter->paid_ns = earliest;
    meter->paid_ns += cost < (double)most ? (int64_t)cost : most;
    if (meter->paid_ns > now + most)
        meter->paid_ns = now + most;
    return wait_ms(meter, now);
}

/* Kafka forgets the bytes that are older than all its windows, the span. Otherwise the debt of a
 * flood over many short connections would hold up the user's other clients long after it. A debt
 * of up to one span is never forgiven, so the rate holds exactly for clients that wait. */
static int64_t bytes_take(const struct quotas *quotas, struct meter *meter, double rate,
                          double bytes)
{
    int64_t now = now_ns(quotas), span = quotas->windows * quotas->window_ns;
    if (meter->turned_ns <= now - span) {
        int64_t most = meter->turned_ns <= now - 2 * span ? now + span : meter->young_ns;
        meter->paid_ns = MIN(meter->paid_ns, most);
        meter->young_ns = MIN(meter->paid_ns, now + span);
        meter->turned_ns = now;
    }
    struct meter young = {.paid_ns = meter->young_ns};
    (void)take(quotas, &young, rate, bytes, quotas->windows - 1);
    meter->young_ns = young.paid_ns;
    return take(quotas, meter, rate, bytes, quotas->windows - 1);
}

/* Shows the wait in the list of clients, and returns it. */
static int64_t wait_note(const struct quotas *quotas, const struct requester *requester, int64_t ms)
{
    roster_note_throttle(quotas->broker->roster, requester->roster_id, ms);
    return ms;
}

static void make_wait(struct request *request, int64_t ms)
{
    if (ms > request->throttle_ms)
        request->throttle_ms = (int32_t)ms;
}

int64_t quotas_charge_bytes(struct quotas *quotas, const struct requester *requester,
                            enum quota_key key, double bytes)
{
    struct limit limit;
    struct meter *meter = quotas != NULL && limit_find(quotas, requester, key, &limit)
                              ? meter_of(quotas, &limit)
                              : NULL;
    if (meter == NULL)
        return 0;
    return wait_note(quotas, requester, bytes_take(quotas, meter, limit.rate, bytes));
}

static void charge(struct quotas *quotas, struct request *request, enum quota_key key,
                   double amount)
{
    make_wait(request, quotas_charge_bytes(quotas, &request->requester, key, amount));
}

/* Processors are shared by all: what one request cost is not worth more than a window's wait, and
 * is forgotten after all of them (Kafka's ClientRequestQuotaManager). */
int64_t quotas_charge_time(struct quotas *quotas, const struct requester *requester,
                           int64_t busy_ns)
{
    struct limit limit;
    struct meter *meter =
        quotas != NULL && limit_find(quotas, requester, QUOTA_REQUEST_PERCENT, &limit)
            ? meter_of(quotas, &limit)
            : NULL;
    if (meter == NULL)
        return 0;
    int64_t now = now_ns(quotas);
    int64_t busy = busy_ns < 0 ? busy_ns + now : busy_ns;
    int64_t ms = take(quotas, meter, limit.rate, (double)busy * 100 / (double)NS_PER_SECOND,
                      quotas->windows - 1);
    if (meter->paid_ns > now + quotas->windows * quotas->window_ns)
        meter->paid_ns = now + quotas->windows * quotas->window_ns;
    int64_t window_ms = quotas->window_ns / NS_PER_MS;
    return wait_note(quotas, requester, ms < window_ms ? ms : window_ms);
}

static uint64_t records_bytes(const struct records *records)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < records->parts_count; i++)
        bytes += records->parts[i].size;
    return bytes;
}

static uint64_t share_fetched_bytes(const struct share_fetch_response *response)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < response->responses_count; i++)
        for (uint32_t j = 0; j < response->responses[i].partitions_count; j++)
            bytes += records_bytes(&response->responses[i].partitions[j].records);
    return bytes;
}

static uint64_t fetched_bytes(const struct fetch_response *response)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < response->responses_count; i++)
        for (uint32_t j = 0; j < response->responses[i].partitions_count; j++)
            bytes += records_bytes(&response->responses[i].partitions[j].records);
    return bytes;
}

/* Whether it is a client's that can have a quota: not a node's, nor the mount's, nor of somebody
 * who has not said who he is. */
static bool is_counted(const struct request *request)
{
    const struct quotas *quotas = request->broker->quotas;
    return quotas != NULL && (quotas->keys != 0 || !quotas->is_known) && request->started_ns != 0 &&
           request->login == NULL;
}

int64_t quotas_begin(struct request *request)
{
    if (!is_counted(request))
        return 0;
    struct quotas *quotas = request->broker->quotas;
    if (request->api->key == API_PRODUCE && request->size_bytes > 0) {
        charge(quotas, request, QUOTA_PRODUCER_BYTES, request->size_bytes);
        request->size_bytes = 0;
    }
    const struct files_request *files = request->api->key == API_FILES ? request->body : NULL;
    if (files != NULL && files->data.size > 0)
        charge(quotas, request, QUOTA_PRODUCER_BYTES, (double)files->data.size);
    return is_limited(quotas, QUOTA_REQUEST_PERCENT) ? now_ns(quotas) : 0;
}

void quotas_charge(struct request *request)
{
    if (!is_counted(request))
        return;
    struct quotas *quotas = request->broker->quotas;
    if (request->api->key == API_FETCH && request->response != NULL)
        charge(quotas, request, QUOTA_CONSUMER_BYTES, (double)fetched_bytes(request->response));
    if (request->api->key == API_SHARE_FETCH && request->response != NULL)
        charge(quotas, request, QUOTA_CONSUMER_BYTES,
               (double)share_fetched_bytes(request->response));
    if (request->api->key == API_TEXT_READ && request->response != NULL)
        charge(quotas, request, QUOTA_CONSUMER_BYTES,
               (double)records_bytes(&((struct text_read_response *)request->response)->records));
    const struct files_response *files = request->api->key == API_FILES ? request->response : NULL;
    if (files != NULL && files->data.size > 0)
        charge(quotas, request, QUOTA_CONSUMER_BYTES, (double)files->data.size);
    make_wait(request, quotas_charge_time(quotas, &request->requester, request->busy_ns));
    if (request->throttle_ms > 0 && request->response != NULL && request->api->throttle_at >= 0)
        memcpy((uint8_t *)request->response + request->api->throttle_at, &request->throttle_ms,
               sizeof request->throttle_ms);
}

int64_t quotas_fetch_bytes(const struct request *request, int64_t most)
{
    return is_counted(request)
               ? quotas_read_bytes(request->broker->quotas, &request->requester, most)
               : most;
}

int64_t quotas_read_bytes(struct quotas *quotas, const struct requester *requester, int64_t most)
{
    struct limit limit;
    if (quotas == NULL || !limit_find(quotas, requester, QUOTA_CONSUMER_BYTES, &limit))
        return most;
    double bytes = limit.rate * (double)(quotas->windows - 1) * (double)quotas->window_ns /
                   (double)NS_PER_SECOND;
    return bytes < (double)most ? (int64_t)bytes : most;
}

bool quotas_admit_partitions(struct request *request, uint32_t count, int16_t strict_since)
{
    struct limit limit;
    struct quotas *quotas = request->broker->quotas;
    bool counts = is_counted(request) || (quotas != NULL && request->requester.user_is_client);
    struct meter *meter = counts && limit_find(quotas, &request->requester, QUOTA_MUTATIONS, &limit)
                              ? meter_of(quotas, &limit)
                              : NULL;
    if (meter == NULL)
        return true;
    int64_t owed_ms = wait_ms(meter, now_ns(quotas));
    bool is_told = request->version >= strict_since;
    if (is_told && owed_ms > 0) {
        make_wait(request, wait_note(quotas, &request->requester, owed_ms));
        return false;
    }
    int64_t ms = take(quotas, meter, limit.rate, count, quotas->windows);
    if (!is_told)
        make_wait(request, wait_note(quotas, &request->requester, ms));
    return true;
}

/* ---- connections ---- */

bool quotas_limit_connections(const struct broker *broker)
{
    return broker->quotas != NULL && atomic_load(&broker->quotas->counts_peers);
}

/* The quota of the address, else the default one of all addresses. */
static bool address_rate(struct quotas *quotas, struct slice address, double *ret_rate)
{
    struct quota_entity own = {.has = {[QUOTA_IP] = true}, .names = {[QUOTA_IP] = address}};
    struct quota_entity any = {.has = {[QUOTA_IP] = true}, .names = {[QUOTA_IP] = SLICE_NULL}};
    return is_limited(quotas, QUOTA_CONNECTIONS) &&
           (rate_of(quotas, &own, QUOTA_CONNECTIONS, ret_rate) ||
            rate_of(quotas, &any, QUOTA_CONNECTIONS, ret_rate));
}

bool quotas_admit_connection(struct broker *broker, struct slice address, bool is_remote)
{
    struct quotas *quotas = broker->quotas;
    if (quotas == NULL)
        return true;
    struct limit limit;
    if (!address_rate(quotas, address, &limit.rate)) {
        if (!is_remote)
            return true;
        limit.rate = QUOTA_REMOTE_CONNECTION_RATE;
    }
    limit.id = limit_id(QUOTA_CONNECTIONS, limit.rate, address, SLICE_NULL);
    struct meter *meter = meter_of(quotas, &limit);
    if (meter == NULL)
        return true;
    if (wait_ms(meter, now_ns(quotas)) > 0)
        return false;
    (void)take(quotas, meter, limit.rate, 1, quotas->windows - 1);
    return true;
}
