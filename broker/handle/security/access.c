/* SPDX-License-Identifier: Apache-2.0 */
/* The authorizer of a node: its rules are those of the catalog, its super users the
 * configuration's. */
#include "handle/security/access.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "handle/handlers.h"
#include "handle/security/audit_request.h"
#include "handle/security/denials.h"
#include "handle/security/enforcement.h"
#include "handle/security/rehearsal.h"
#include "handle/security/user_origin.h"
#include "handle/topics/config_edit.h"
#include "secure/authorizer.h"
#include "secure/groups_claim.h"

#include <stdatomic.h>

struct access {
    struct broker *broker;
    struct catalog_watcher watcher;
    struct authorizer *authorizer; /* NULL: the rules have changed, or were never read. */
    const char *super_users;       /* These two are of the static configuration. */
    bool allows_unruled;
    bool reads_groups;
    atomic_uint_fast64_t generation; /* Of the rules; any thread reads it. */
};

/* ---- rules ---- */

struct reading {
    struct authorizer *authorizer;
    struct acl_pattern pattern;
    enum error error;
};

static void read_rule(void *context, const char *key, const char *value)
{
    struct reading *reading = context;
    struct acl_rule rule;
    if (reading->error != ERROR_NONE || !acl_rule_parse(slice_of(key), &rule))
        return;
    if (acl_rule_is_dormant(&rule, value))
        reading->error = authorizer_add_dormant(reading->authorizer, &reading->pattern, &rule);
    else
        reading->error = authorizer_add(reading->authorizer, &reading->pattern, &rule);
}

static void read_pattern(void *context, struct slice name, const struct config_set *kept)
{
    struct reading *reading = context;
    if (acl_pattern_parse(name, &reading->pattern))
        config_set_each(kept, read_rule, reading);
}

/* NULL without memory: then nobody but super users may do anything. */
static const struct authorizer *authorizer_of(struct access *access)
{
    if (access->authorizer != NULL)
        return access->authorizer;
    struct reading reading = {0};
    reading.authorizer = authorizer_new();
    catalog_resource_each(access->broker->catalog, CATALOG_RESOURCE_ACL, read_pattern, &reading);
    if (reading.error == ERROR_NONE)
        reading.error = authorizer_sort(reading.authorizer);
    if (reading.error != ERROR_NONE) {
        authorizer_free(reading.authorizer);
        return NULL;
    }
    access->authorizer = reading.authorizer;
    return access->authorizer;
}

/* They are read again when somebody asks: many may change one after the other. */
static void rules_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                          struct slice name)
{
    struct access *access = container_of(watcher, struct access, watcher);
    (void)name;
    if (resource != CATALOG_RESOURCE_ACL)
        return;
    authorizer_free(access->authorizer);
    access->authorizer = NULL;
    atomic_fetch_add(&access->generation, 1);
}

/* The key may have a listener's prefix. */
static void claim_find(void *context, const char *key, const char *value)
{
    if (slice_ends_with(slice_of(key), GROUPS_CLAIM_KEY) && value[0] != '\0')
        *(bool *)context = true;
}

static struct access *stored_rules(const struct broker *broker)
{
    return broker->access != NULL ? broker->access : rehearsal_rules(broker);
}

bool access_reads_groups(const struct broker *broker)
{
    return stored_rules(broker) != NULL && stored_rules(broker)->reads_groups;
}

bool access_is_configured(const struct config_set *config)
{
    return config_set_get(config, "authorizer.class.name") != NULL;
}

struct access *access_new(struct broker *broker)
{
    bool is_enforced = enforcement_is_on(broker);
    if (broker->naming.digests[NAMING_AUTHORIZER] != NAMING_UNKNOWN)
        broker->naming.digests[NAMING_AUTHORIZER] = is_enforced ? NAMING_ON : NAMING_OFF;
    return is_enforced ? access_rules_new(broker) : NULL;
}

struct access *access_rules_new(struct broker *broker)
{
    const struct config_set *config = broker->static_config;
    struct access *access = memory_new(sizeof *access);
    access->broker = broker;
    atomic_init(&access->generation, 1);
    access->super_users = config_node_value(config, "super.users", NULL);
    access->allows_unruled = config_node_boolean(config, "allow.everyone.if.no.acl.found");
    access->reads_groups = config_node_boolean(config, "topicfs.mount.groups.enable");
    config_set_each(config, claim_find, &access->reads_groups);
    access->watcher.config_changed = rules_changed;
    catalog_watch(broker->catalog, &access->watcher);
    return access;
}

void access_free(struct access *access)
{
    if (access == NULL)
        return;
    catalog_unwatch(access->broker->catalog, &access->watcher);
    authorizer_free(access->authorizer);
    memory_free(access);
}

/* ---- deciding ---- */

/* Nodes by their proof, and the mount, which has no listener; unless they ask for one of their
 * users. */
static bool is_trusted(const struct request *request)
{
    const struct requester *requester = &request->requester;
    return request->broker->access == NULL ||
           (!requester->asks_for_user &&
            (requester->listener_name == NULL || requester->peer_node_id != PEER_CLIENT));
}

/* The rules neither hold for the request, nor are they tried on it. */
static bool is_exempt(const struct request *request)
{
    return is_trusted(request) &&
           (request->requester.roster_id == 0 || rehearsal_generation(request->broker) == 0);
}

static struct authorizer_subject subject_make(const struct access *access,
                                              const struct requester *requester)
{
    struct slice host = requester->client_host;
    if (host.size > 0 && host.data[0] == '/') /* "/10.0.0.7" */
        host = slice_from(host.data + 1, host.size - 1);
    return (struct authorizer_subject){.principal = requester->principal,
                                       .groups = requester->groups,
                                       .host = host,
                                       .super_users = access->super_users,
                                       .allows_unruled = access->allows_unruled};
}

static struct authorizer_subject subject_of(const struct request *request)
{
    return subject_make(request->broker->access, &request->requester);
}

static struct authorizer_subject subject_of_user(const struct access *access, struct slice user)
{
    struct requester requester = {0};
    requester_ask_for_user(&requester, user);
    return subject_make(access, &requester);
}

static bool subject_may(struct access *access, const struct authorizer_subject *subject,
                        enum acl_operation operation, enum acl_resource resource, struct slice name)
{
    const struct authorizer *authorizer = authorizer_of(access);
    return authorizer != NULL &&
           authorizer_allows(authorizer, subject, operation, resource,
                             resource == ACL_CLUSTER ? slice_of(ACL_CLUSTER_NAME) : name);
}

/* The end of the digits at `at`; 0: there are none. */
static size_t digits_end(struct slice text, size_t at)
{
    size_t end = at;
    while (end < text.size && text.data[end] >= '0' && text.data[end] <= '9')
        end++;
    return end > at ? end : 0;
}

static bool has_text_at(struct slice text, size_t at, const char *part)
{
    return text.size - at >= strlen(part) && memcmp(text.data + at, part, strlen(part)) == 0;
}

/* Only the exact forms: clients may have other ids that begin with "topicfs.". */
static bool is_id_of_mount(struct slice id)
{
    if (!has_text_at(id, 0, ACCESS_TX_FILE_ID_PREFIX))
        return slice_equals_text(id, ACCESS_SCHEMAS_ID);
    size_t at = digits_end(id, strlen(ACCESS_TX_FILE_ID_PREFIX));
    return at > 0 && has_text_at(id, at, ACCESS_TX_FILE_ID_MIDDLE) &&
           digits_end(id, at + strlen(ACCESS_TX_FILE_ID_MIDDLE)) == id.size;
}

bool access_allows(const struct request *request, enum acl_operation operation,
                   enum acl_resource resource, struct slice name)
{
    if (is_trusted(request))
        return true;
    struct access *access = request->broker->access;
    struct authorizer_subject subject = subject_of(request);
    if (resource == ACL_TRANSACTIONAL_ID && operation == ACL_WRITE &&
        !request->requester.asks_for_user && is_id_of_mount(name) &&
        !subject_may(access, &subject, ACL_ALTER, ACL_CLUSTER, SLICE_NULL))
        return false;
    return subject_may(access, &subject, operation, resource, name);
}

bool access_demands(const struct request *request, enum acl_operation operation,
                    enum acl_resource resource, struct slice name)
{
    rehearsal_try(request, (struct rehearsal_question){operation, resource, name, 0});
    return access_allows(request, operation, resource, name);
}

bool access_allows_user(const struct broker *broker, struct slice principal,
                        enum acl_operation operation, enum acl_resource resource, struct slice name)
{
    if (broker->access == NULL)
        return true;
    struct authorizer_subject subject = subject_of_user(broker->access, principal);
    return subject_may(broker->access, &subject, operation, resource, name);
}

bool access_denies_user(const struct broker *broker, struct slice principal,
                        enum acl_operation operation, enum acl_resource resource, struct slice name)
{
    if (broker->access == NULL)
        return false;
    const struct authorizer *authorizer = authorizer_of(broker->access);
    struct authorizer_subject subject = subject_of_user(broker->access, principal);
    return authorizer != NULL && authorizer_denies(authorizer, &subject, operation, resource, name);
}

enum error access_decide(const struct broker *broker, const struct requester *requester,
                         enum acl_operation operation, enum acl_resource resource,
                         struct slice name, struct authorizer_decision *ret_decision)
{
    const struct authorizer *authorizer = authorizer_of(stored_rules(broker));
    struct authorizer_subject subject = subject_make(stored_rules(broker), requester);
    if (authorizer == NULL)
        return ERROR_OUT_OF_MEMORY;
    *ret_decision = authorizer_decide(authorizer, &subject, operation, resource, name);
    return ERROR_NONE;
}

enum error access_token_check(const struct broker *broker, struct buffer **groups,
                              struct failure *failure)
{
    if (*groups == NULL && denials_lack_token_groups(broker)) {
        *groups = user_groups_finish(&(struct user_groups_draft){.is_partial = true});
        return *groups == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    }
    if (broker->access == NULL || !user_groups_are_partial(user_groups_of(*groups)))
        return ERROR_NONE;
    const struct authorizer *authorizer = authorizer_of(broker->access);
    if (authorizer != NULL && !authorizer_denies_any_group(authorizer))
        return ERROR_NONE;
    return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED,
                           "the user has too many groups for the provider to list them in the "
                           "token, and a DENY rule names a group");
}

uint64_t access_generation(const struct broker *broker)
{
    return broker->access == NULL ? 0 : atomic_load(&broker->access->generation);
}

bool access_allows_id(const struct request *request, enum acl_operation operation,
                      const struct uuid *topic_id)
{
    const struct catalog_topic *topic =
        is_exempt(request) ? NULL : catalog_topic_find_id(request->broker->catalog, topic_id);
    return topic == NULL || access_demands(request, operation, ACL_TOPIC, slice_of(topic->name));
}

bool access_allows_some(const struct request *request, enum acl_operation operation,
                        enum acl_resource resource)
{
    if (is_trusted(request))
        return true;
    struct authorizer_subject subject = subject_of(request);
    const struct authorizer *authorizer = authorizer_of(request->broker->access);
    return authorizer != NULL && authorizer_allows_some(authorizer, &subject, operation, resource);
}

static enum acl_operation operation_of(const struct request *request, enum acl_resource resource)
{
    for (uint32_t i = 0; i < access_row_count; i++) {
        const struct access_row *row = &access_rows[i];
        if (row->api == request->api->key && row->resource == resource)
            return row->operation;
    }
    ASSERT(false); /* The table says nothing of what a handler asks. */
    return ACL_ALL;
}

bool access_sees(const struct request *request, enum acl_resource resource, struct slice name)
{
    return is_trusted(request) ||
           access_allows(request, operation_of(request, resource), resource, name);
}

static enum error error_of(enum acl_resource resource)
{
    switch (resource) {
    case ACL_TOPIC:
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    case ACL_GROUP:
        return ERROR_GROUP_AUTHORIZATION_FAILED;
    case ACL_TRANSACTIONAL_ID:
        return ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    case ACL_CLUSTER:
    case ACL_DELEGATION_TOKEN:
    case ACL_USER:
        break;
    }
    return ERROR_CLUSTER_AUTHORIZATION_FAILED;
}

static void tell_refusal(const struct request *request, enum acl_resource resource,
                         struct slice name)
{
    const char *type = resource == ACL_TOPIC              ? "TOPIC"
                       : resource == ACL_GROUP            ? "GROUP"
                       : resource == ACL_TRANSACTIONAL_ID ? "TRANSACTIONAL_ID"
                                                          : "CLUSTER";
    audit_refusal(request, type, name, error_of(resource));
}

bool access_allowed(const struct request *request, enum acl_resource resource, struct slice name)
{
    bool allowed = is_exempt(request) ||
                   access_demands(request, operation_of(request, resource), resource, name);
    if (!allowed)
        tell_refusal(request, resource, name);
    return allowed;
}

bool access_may_create(const struct request *request, struct slice topic)
{
    rehearsal_try(request, (struct rehearsal_question){ACL_CREATE, ACL_TOPIC, topic, ACL_CREATE});
    bool allowed = access_allows(request, ACL_CREATE, ACL_CLUSTER, SLICE_NULL) ||
                   access_allows(request, ACL_CREATE, ACL_TOPIC, topic);
    if (!allowed)
        tell_refusal(request, ACL_TOPIC, topic);
    return allowed;
}

enum error access_config_check(const struct request *request, int8_t resource_type,
                               struct slice name)
{
    if (resource_type == RESOURCE_TOPIC)
        return access_allowed(request, ACL_TOPIC, name) ? ERROR_NONE
                                                        : ERROR_TOPIC_AUTHORIZATION_FAILED;
    if (resource_type == RESOURCE_GROUP)
        return access_allowed(request, ACL_GROUP, name) ? ERROR_NONE
                                                        : ERROR_GROUP_AUTHORIZATION_FAILED;
    return access_allowed(request, ACL_CLUSTER, SLICE_NULL) ? ERROR_NONE
                                                            : ERROR_CLUSTER_AUTHORIZATION_FAILED;
}

int32_t access_operations(const struct request *request, enum acl_resource resource,
                          struct slice name, int32_t operations)
{
    if (is_trusted(request))
        return operations;
    int32_t allowed = 0;
    if (resource == ACL_CLUSTER && !access_allows(request, ACL_DESCRIBE, resource, name))
        return 0; /* As in Kafka. */
    for (int operation = ACL_READ; operation <= ACL_TWO_PHASE_COMMIT; operation++)
        if ((operations & 1 << operation) != 0 &&
            access_allows(request, (enum acl_operation)operation, resource, name))
            allowed |= 1 << operation;
    return allowed;
}

/* ---- whole requests ---- */

static void refuse(struct request *request, const struct access_row *row)
{
    if (row == NULL) {
        request_fail(request);
        return;
    }
    uint8_t *response = request_response(request);
    int16_t code = error_to_kafka(error_of(row->resource));
    memcpy(response + row->error_at, &code, sizeof code);
    request_complete(request);
}

bool access_gate(struct request *request)
{
    bool has_row = false;
    if (is_exempt(request) || (int)request->api->key >= API_KEY_OWN_MIN) /* Between nodes. */
        return true;
    for (uint32_t i = 0; i < access_row_count; i++) {
        const struct access_row *row = &access_rows[i];
        if (row->api != request->api->key)
            continue;
        has_row = true;
        if (!row->gates)
            continue;
        struct slice name = SLICE_NULL;
        if (row->resource != ACL_CLUSTER)
            memcpy(&name, (const uint8_t *)request->body + row->name_at, sizeof name);
        if (!access_demands(request, row->operation, row->resource, name)) {
            tell_refusal(request, row->resource, name);
            refuse(request, row);
            return false;
        }
    }
    if (has_row || is_trusted(request))
        return true;
    refuse(request, NULL);
    return false;
}
