/* SPDX-License-Identifier: Apache-2.0 */
/* The findings are in a hash table, and in a list by the time of their last question. */
#include "handle/security/rehearsal.h"

#include "base/hash.h"
#include "base/table.h"
#include "handle/clients/roster.h"
#include "handle/security/user_origin.h"
#include "secure/authorizer.h"
#include "wire/api_text_stat.h"

#include <stdatomic.h>

/* It has no padding, and is compared whole. */
struct finding_key {
    uint64_t roster_id, name_hash;
    int32_t operation, resource;
};

struct finding {
    UT_hash_handle hh;
    struct finding_key key;
    struct list by_age;
    struct rehearsal_question question;
    struct slice user; /* See wire/user.h. */
    int64_t at_ms;
    uint8_t bytes[]; /* The name and the user. */
};

struct rehearsal {
    struct broker *broker;
    struct access *rules;
    struct catalog_watcher watcher;
    atomic_uint_fast64_t generation;
    uint64_t changes, swept_changes, seed;
    struct finding *table;
    struct list by_age;
    size_t bytes;
    int64_t short_until_ms; /* Until then the list says that it is incomplete. */
};

static struct rehearsal *rehearsal_of(const struct broker *broker)
{
    return roster_rehearsal(broker->roster);
}

/* ---- forgetting ---- */

static size_t finding_bytes(struct slice name, struct slice user)
{
    return sizeof(struct finding) + name.size + user.size;
}

static void finding_free(struct rehearsal *rehearsal, struct finding *finding)
{
    HASH_DEL(rehearsal->table, finding);
    list_remove(&finding->by_age);
    roster_release(rehearsal->broker->roster, finding->key.roster_id);
    rehearsal->bytes -= finding_bytes(finding->question.name, finding->user);
    memory_free(finding);
}

/* Forgets what has expired, and what the rules allow by now. */
static void findings_sweep(struct rehearsal *rehearsal, int64_t now_ms)
{
    bool have_changed = rehearsal->swept_changes != rehearsal->changes;
    rehearsal->swept_changes = rehearsal->changes;
    list_each_safe(struct finding, finding, &rehearsal->by_age, by_age) {
        struct requester user = {0};
        bool is_old = now_ms - finding->at_ms >= REHEARSAL_KEEP_MS;
        if (!is_old && !have_changed)
            break;
        requester_ask_for_user(&user, finding->user);
        if (is_old || !rehearsal_refuses(rehearsal->broker, &user, finding->question))
            finding_free(rehearsal, finding);
    }
}

static bool has_room(const struct rehearsal *rehearsal, size_t bytes)
{
    return HASH_COUNT(rehearsal->table) < REHEARSAL_FINDINGS_MAX &&
           rehearsal->bytes + bytes <= REHEARSAL_BYTES_MAX;
}

static void room_make(struct rehearsal *rehearsal, size_t bytes, int64_t now_ms)
{
    if (!has_room(rehearsal, bytes))
        findings_sweep(rehearsal, now_ms);
    list_each_safe(struct finding, other, &rehearsal->by_age, by_age) {
        if (has_room(rehearsal, bytes))
            break;
        finding_free(rehearsal, other);
        rehearsal->short_until_ms = now_ms + ROSTER_KEEP_MS;
    }
}

/* ---- the rules ---- */

static void pattern_found(void *context, struct slice name, const struct config_set *rules)
{
    (void)name;
    (void)rules;
    *(bool *)context = true;
}

static void rules_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                          struct slice name)
{
    struct rehearsal *rehearsal = container_of(watcher, struct rehearsal, watcher);
    const struct catalog *catalog = rehearsal->broker->catalog;
    if (resource != CATALOG_RESOURCE_ACL)
        return;
    bool has_rules = name.size > 0 && catalog_resource_config(catalog, resource, name) != NULL;
    if (!has_rules)
        catalog_resource_each(catalog, resource, pattern_found, &has_rules);
    rehearsal->changes++;
    atomic_store(&rehearsal->generation, has_rules ? rehearsal->changes : 0);
}

void rehearsal_start(struct broker *broker)
{
    if (broker->access != NULL || broker->roster == NULL)
        return;
    struct rehearsal *rehearsal = memory_new(sizeof *rehearsal);
    rehearsal->rules = access_rules_new(broker);
    rehearsal->broker = broker;
    rehearsal->seed = executor_random(broker->executor);
    rehearsal->watcher.config_changed = rules_changed;
    list_init(&rehearsal->by_age);
    rules_changed(&rehearsal->watcher, CATALOG_RESOURCE_ACL, SLICE_NULL);
    catalog_watch(broker->catalog, &rehearsal->watcher);
    roster_set_rehearsal(broker->roster, rehearsal);
}

void rehearsal_stop(struct broker *broker)
{
    struct rehearsal *rehearsal = rehearsal_of(broker);
    if (rehearsal == NULL)
        return;
    roster_set_rehearsal(broker->roster, NULL);
    list_each_safe(struct finding, other, &rehearsal->by_age, by_age)
        finding_free(rehearsal, other);
    catalog_unwatch(broker->catalog, &rehearsal->watcher);
    access_free(rehearsal->rules);
    memory_free(rehearsal);
}

struct access *rehearsal_rules(const struct broker *broker)
{
    const struct rehearsal *rehearsal = rehearsal_of(broker);
    return rehearsal == NULL ? NULL : rehearsal->rules;
}

uint64_t rehearsal_generation(const struct broker *broker)
{
    const struct rehearsal *rehearsal = rehearsal_of(broker);
    return rehearsal == NULL ? 0 : atomic_load(&rehearsal->generation);
}

/* ---- questions ---- */

/* Without memory for the rules, a node that enforces them refuses too. */
static bool would_allow(const struct broker *broker, const struct requester *user,
                        enum acl_operation operation, enum acl_resource resource, struct slice name)
{
    struct authorizer_decision decision;
    return access_decide(broker, user, operation, resource,
                         resource == ACL_CLUSTER ? slice_of(ACL_CLUSTER_NAME) : name,
                         &decision) == ERROR_NONE &&
           decision.is_allowed;
}

bool rehearsal_refuses(const struct broker *broker, const struct requester *user,
                       struct rehearsal_question question)
{
    return rehearsal_generation(broker) != 0 &&
           !would_allow(broker, user, question.operation, question.resource, question.name) &&
           (question.on_cluster == 0 ||
            !would_allow(broker, user, question.on_cluster, ACL_CLUSTER, SLICE_NULL));
}

/* NULL: there is no memory, or the roster has had no room for the client. */
static struct finding *finding_add(struct rehearsal *rehearsal, const struct finding_key *key,
                                   struct rehearsal_question question, struct slice user)
{
    struct slice name = question.name;
    struct finding *finding = memory_allocate(finding_bytes(name, user));
    if (finding == NULL || !roster_hold(rehearsal->broker->roster, key->roster_id)) {
        memory_free(finding);
        return NULL;
    }
    if (name.size > 0)
        memcpy(finding->bytes, name.data, name.size);
    memcpy(finding->bytes + name.size, user.data, user.size);
    finding->key = *key;
    finding->question = question;
    finding->question.name = slice_from(finding->bytes, name.size);
    finding->user = slice_from(finding->bytes + name.size, user.size);
    list_init(&finding->by_age);
    HASH_ADD(hh, rehearsal->table, key, sizeof finding->key, finding);
    if (finding->hh.tbl == NULL) {
        roster_release(rehearsal->broker->roster, key->roster_id);
        memory_free(finding);
        return NULL;
    }
    rehearsal->bytes += finding_bytes(name, user);
    return finding;
}

void rehearsal_note(const struct broker *broker, const struct requester *user, uint64_t roster_id,
                    struct rehearsal_question question)
{
    struct rehearsal *rehearsal = rehearsal_of(broker);
    int64_t now_ms = executor_monotonic_ms(broker->executor);
    if (question.resource == ACL_CLUSTER)
        question.name = slice_of(ACL_CLUSTER_NAME);
    struct finding_key key;
    memset(&key, 0, sizeof key);
    key.roster_id = roster_id;
    /* Clients choose the names, so the hash starts from a random seed. */
    key.name_hash = fnv_add(rehearsal->seed, question.name);
    key.operation = (int32_t)question.operation;
    key.resource = (int32_t)question.resource;
    struct finding *finding;
    HASH_FIND(hh, rehearsal->table, &key, sizeof key, finding);
    if (finding == NULL) {
        struct text text = {0};
        requester_write_user(user, &text);
        struct slice written = slice_from(text.bytes, text.size);
        size_t bytes = finding_bytes(question.name, written);
        if (!text.failed && bytes <= REHEARSAL_BYTES_MAX / 16) {
            room_make(rehearsal, bytes, now_ms);
            finding = finding_add(rehearsal, &key, question, written);
        }
        text_done(&text);
    }
    if (finding == NULL) {
        rehearsal->short_until_ms = now_ms + ROSTER_KEEP_MS;
        return;
    }
    finding->at_ms = now_ms;
    list_remove(&finding->by_age);
    list_push(&rehearsal->by_age, &finding->by_age);
}

void rehearsal_try(const struct request *request, struct rehearsal_question question)
{
    const struct requester *client = &request->requester;
    if (client->roster_id != 0 && rehearsal_refuses(request->broker, client, question))
        rehearsal_note(request->broker, client, client->roster_id, question);
}

/* ---- describing ---- */

bool rehearsal_describe(const struct broker *broker, struct arena *arena,
                        struct text_stat_response *response)
{
    struct rehearsal *rehearsal = rehearsal_of(broker);
    int64_t now_ms = executor_monotonic_ms(broker->executor);
    response->rehearses = true;
    if (rehearsal == NULL)
        return roster_describe(broker->roster, arena, response);
    findings_sweep(rehearsal, now_ms);
    if (!roster_describe(broker->roster, arena, response))
        return false;
    response->lacks_clients |=
        now_ms < rehearsal->short_until_ms && rehearsal_generation(broker) != 0;
    list_each(const struct finding, finding, &rehearsal->by_age, by_age) {
        uint32_t holds;
        struct text_stat_response_client *client =
            &response->clients[roster_place(broker->roster, finding->key.roster_id, &holds)];
        if (client->findings_count == 0)
            client->findings = arena_allocate_array(arena, holds, sizeof *client->findings);
        struct slice name = finding->question.name;
        name = name.size == 0 ? SLICE_EMPTY : arena_copy(arena, name);
        if (client->findings == NULL || slice_is_null(name))
            return false;
        client->findings[client->findings_count++] =
            (struct text_stat_response_finding){.operation = (int8_t)finding->key.operation,
                                                .resource = (int8_t)finding->key.resource,
                                                .name = name,
                                                .age_ms = now_ms - finding->at_ms};
    }
    return true;
}
