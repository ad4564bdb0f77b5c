/* SPDX-License-Identifier: Apache-2.0 */
/* DescribeAcls, CreateAcls and DeleteAcls. Kafka's AclApis and AclControlManager; without an
 * authorizer each says so in the words of an Apache Kafka without one. */
#include "handle/security/acls.h"

#include "handle/cluster/memory_room.h"
#include "handle/handlers.h"
#include "handle/proposal.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "secure/acl_line.h"
#include "secure/address_range.h"
#include "secure/user_groups.h"
#include "wire/api_create_acls.h"
#include "wire/api_delete_acls.h"
#include "wire/api_describe_acls.h"

/* NONE, or why this requester may not change rules now. */
static enum error change_problem(const struct request *request, const char **ret_reason)
{
    *ret_reason = NULL;
    /* `.acls`, which has no listener, stores rules before they are enforced too. */
    if (request->broker->access == NULL && request->requester.listener_name != NULL) {
        *ret_reason = "No Authorizer is configured.";
        return ERROR_SECURITY_DISABLED;
    }
    if (access_allowed(request, ACL_CLUSTER, SLICE_NULL))
        return ERROR_NONE;
    *ret_reason = error_text(ERROR_CLUSTER_AUTHORIZATION_FAILED);
    return ERROR_CLUSTER_AUTHORIZATION_FAILED;
}

const char *acls_value(const struct broker *broker, const struct acl_pattern *pattern,
                       const struct acl_rule *rule)
{
    char pattern_text[ACL_TEXT_BYTES];
    char rule_text[ACL_TEXT_BYTES];
    if (!acl_pattern_format(pattern, pattern_text) || !acl_rule_format(rule, rule_text))
        return NULL;
    const struct config_set *rules =
        catalog_resource_config(broker->catalog, CATALOG_RESOURCE_ACL, slice_of(pattern_text));
    return config_set_get(rules, rule_text);
}

bool acls_is_known_user(const struct broker *broker, struct slice principal)
{
    const size_t size = sizeof ACL_USER_TYPE - 1;
    return principal.size > size && memcmp(principal.data, ACL_USER_TYPE, size) == 0 &&
           catalog_resource_config(broker->catalog, CATALOG_RESOURCE_USER,
                                   slice_from(principal.data + size, principal.size - size)) !=
               NULL;
}

const char *acls_mistake(const struct broker *broker, const struct acl_pattern *pattern,
                         const struct acl_rule *rule)
{
    bool is_group = principal_is_group(rule->principal);
    if (is_group && !access_reads_groups(broker))
        return "this node reads no groups: set topicfs.oauthbearer.groups.claim or "
               "topicfs.mount.groups.enable";
    const char *mistake =
        is_group ? acl_group_mistake(rule->principal) : acl_principal_mistake(rule->principal);
    if (mistake != NULL && !acls_is_known_user(broker, rule->principal))
        return mistake;
    return acl_target_mistake(pattern, rule);
}

const char *acls_defect(const struct broker *broker, const struct acl_pattern *pattern,
                        const struct acl_rule *rule)
{
    const char *mistake = acls_mistake(broker, pattern, rule);
    if (mistake != NULL)
        return mistake;
    const char *value = acl_rule_allows_range(rule) ? acls_value(broker, pattern, rule) : NULL;
    if (value != NULL && acl_rule_is_dormant(rule, value))
        return "it was made where ranges had no effect: make it again to allow the range";
    return NULL;
}

/* ---- going through the rules ---- */

struct search {
    const struct acl_filter *filter;
    struct acl_pattern pattern;
    struct slice pattern_text;
    void (*found)(struct search *search, struct slice rule_text, const struct acl_rule *rule);
    void *context;
    uint32_t seen; /* Rules. */
};

static void search_rule(void *context, const char *key, const char *value)
{
    struct search *search = context;
    struct acl_rule rule;
    (void)value;
    search->seen++;
    if (acl_rule_parse(slice_of(key), &rule) &&
        acl_filter_matches(search->filter, &search->pattern, &rule))
        search->found(search, slice_of(key), &rule);
}

static void search_pattern(void *context, struct slice name, const struct config_set *kept)
{
    struct search *search = context;
    search->pattern_text = name;
    if (acl_pattern_parse(name, &search->pattern))
        config_set_each(kept, search_rule, search);
}

static void search_rules(const struct request *request, struct search *search)
{
    catalog_resource_each(request->broker->catalog, CATALOG_RESOURCE_ACL, search_pattern, search);
}

struct visitor {
    acls_visit *visit;
    void *context;
};

static void visit_rule(struct search *search, struct slice rule_text, const struct acl_rule *rule)
{
    const struct visitor *visitor = search->context;
    (void)rule_text;
    visitor->visit(visitor->context, &search->pattern, rule);
}

void acls_each(const struct broker *broker, acls_visit *visit, void *context)
{
    const struct acl_filter all = {
        .resource = ACL_ANY, .pattern_type = ACL_ANY, .operation = ACL_ANY, .permission = ACL_ANY};
    struct visitor visitor = {visit, context};
    struct search search = {.filter = &all, .found = visit_rule, .context = &visitor};
    catalog_resource_each(broker->catalog, CATALOG_RESOURCE_ACL, search_pattern, &search);
}

static void count_rule(struct search *search, struct slice rule_text, const struct acl_rule *rule)
{
    (void)rule_text;
    (void)rule;
    ++*(uint32_t *)search->context;
}

static uint32_t rules_count(const struct request *request, const struct acl_filter *filter)
{
    uint32_t count = 0;
    struct search search = {.filter = filter, .found = count_rule, .context = &count};
    search_rules(request, &search);
    return count;
}

/* ---- DescribeAcls ---- */

struct description {
    struct request *request;
    struct describe_acls_response *response;
    struct describe_acls_response_acl_description *acls;
    uint32_t used;
    bool failed;
};

/* Rules on one pattern come one after the other. */
static void describe_rule(struct search *search, struct slice rule_text,
                          const struct acl_rule *rule)
{
    struct description *description = search->context;
    struct describe_acls_response *response = description->response;
    struct arena *arena = &description->request->arena;
    const struct acl_pattern *pattern = &search->pattern;
    struct describe_acls_response_describe_acls_resource *last =
        response->resources_count == 0 ? NULL : &response->resources[response->resources_count - 1];
    (void)rule_text;
    if (last == NULL || last->resource_type != (int8_t)pattern->resource ||
        last->pattern_type != (int8_t)pattern->type ||
        !slice_equals(last->resource_name, pattern->name)) {
        last = &response->resources[response->resources_count++];
        last->resource_type = (int8_t)pattern->resource;
        last->pattern_type = (int8_t)pattern->type;
        last->resource_name = arena_copy(arena, pattern->name);
        last->acls = &description->acls[description->used];
    }
    struct describe_acls_response_acl_description *acl = &description->acls[description->used++];
    last->acls_count++;
    acl->principal = arena_copy(arena, rule->principal);
    acl->host = arena_copy(arena, rule->host);
    acl->operation = (int8_t)rule->operation;
    acl->permission_type = (int8_t)rule->permission;
    const struct describe_acls_request *body = description->request->body;
    acl->range_holds = body->asks_ranges && acl_rule_allows_range(rule) &&
                       acls_defect(description->request->broker, pattern, rule) == NULL;
    description->failed = description->failed || slice_is_null(last->resource_name) ||
                          slice_is_null(acl->principal) || slice_is_null(acl->host);
}

void handle_describe_acls(struct request *request)
{
    const struct describe_acls_request *body = request->body;
    struct describe_acls_response *response = request_response(request);
    struct acl_filter filter = {.resource = body->resource_type_filter,
                                .pattern_type = body->pattern_type_filter,
                                .operation = body->operation,
                                .permission = body->permission_type,
                                .name = body->resource_name_filter,
                                .principal = body->principal_filter,
                                .host = body->host_filter};
    if (request->broker->access == NULL) {
        response->error_code = error_to_kafka(ERROR_SECURITY_DISABLED);
        response->error_message = slice_of("No Authorizer is configured on the broker");
        response->resources = WIRE_EMPTY;
        request_complete(request);
        return;
    }
    uint32_t count = rules_count(request, &filter);
    struct description description = {.request = request, .response = response};
    description.acls = arena_allocate_array(&request->arena, count, sizeof *description.acls);
    response->resources = arena_allocate_array(&request->arena, count, sizeof *response->resources);
    if (response->resources == NULL || description.acls == NULL) {
        request_fail(request);
        return;
    }
    response->error_message = SLICE_NULL;
    response->naming = request->broker->naming.digests;
    response->naming_count = body->asks_ranges ? NAMING_KINDS : 0;
    struct search search = {.filter = &filter, .found = describe_rule, .context = &description};
    search_rules(request, &search);
    request_end(request, !description.failed);
}

/* ---- one rule made or removed ---- */

struct rule_change {
    struct proposal proposal;
    struct request *request;
    int16_t *error_code;
    struct slice *error_message;
};

static void refuse(const struct rule_change *change, enum error error, const char *reason)
{
    *change->error_code = error_to_kafka(error);
    *change->error_message = slice_of(reason);
}

static void change_done(struct proposal *proposal)
{
    struct rule_change *change = container_of(proposal, struct rule_change, proposal);
    enum error error = proposal->outcome.error;
    if (error != ERROR_NONE)
        refuse(change, error,
               room_error_text(change->request->broker, &change->request->arena, ACCOUNT_METADATA,
                               error));
    request_release(change->request);
}

static void change_start(struct rule_change *change, struct slice pattern, struct slice rule,
                         struct slice value)
{
    struct catalog_pair pair = {rule, value};
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_ACL,
                                      .resource_name = pattern,
                                      .pairs = &pair,
                                      .pair_count = 1};
    change->proposal.done = change_done;
    request_hold(change->request);
    proposal_start(change->request->broker, &command, PROPOSAL_DEFAULT_MS, &change->proposal);
}

/* The right is checked once: a request may remove the rule that allows it. */
struct permission {
    enum error error;
    const char *reason;
};

/* ---- CreateAcls ---- */

static struct acl_rule rule_asked(const struct create_acls_request_acl_creation *asked)
{
    return (struct acl_rule){(enum acl_permission)asked->permission_type,
                             (enum acl_operation)asked->operation, asked->host, asked->principal};
}

/* NULL: it is a rule. The texts are those of the catalog. */
static const char *creation_problem(const struct create_acls_request_acl_creation *asked,
                                    char pattern_text[ACL_TEXT_BYTES],
                                    char rule_text[ACL_TEXT_BYTES])
{
    struct acl_pattern pattern = {(enum acl_resource)asked->resource_type,
                                  (enum acl_pattern_type)asked->resource_pattern_type,
                                  asked->resource_name};
    struct acl_rule rule = rule_asked(asked);
    if (pattern.resource == ACL_CLUSTER && !slice_equals_text(pattern.name, ACL_CLUSTER_NAME))
        return "The only valid name for the CLUSTER resource is " ACL_CLUSTER_NAME;
    if (pattern.name.size == 0)
        return "Invalid empty resource name";
    if (rule.principal.size == 0 || memchr(rule.principal.data, ':', rule.principal.size) == NULL)
        return "Could not parse principal (no colon is present separating the principal type from "
               "the principal name)";
    if (!acl_pattern_format(&pattern, pattern_text))
        return "Invalid resourceType, patternType or resource name";
    if (!acl_rule_format(&rule, rule_text))
        return "Invalid operation, permissionType, host or principal";
    return address_range_is_meant(rule.host)
               ? address_range_parse(rule.host, &(struct address_range){0})
               : NULL;
}

static bool create_step(struct request_walk *walk, uint32_t index)
{
    struct request *request = walk->request;
    const struct create_acls_request *body = request->body;
    struct create_acls_response *response = request->response;
    const struct permission *permission = walk->context;
    struct rule_change *change = arena_allocate(&request->arena, sizeof *change);
    char pattern[ACL_TEXT_BYTES];
    char rule[ACL_TEXT_BYTES];
    if (change == NULL)
        return false;
    create_acls_response_acl_creation_result_init(&response->results[index]);
    response->results[index].error_message = SLICE_NULL;
    *change = (struct rule_change){.request = request,
                                   .error_code = &response->results[index].error_code,
                                   .error_message = &response->results[index].error_message};
    const char *problem = creation_problem(&body->creations[index], pattern, rule);
    struct acl_rule asked = rule_asked(&body->creations[index]);
    if (permission->error != ERROR_NONE)
        refuse(change, permission->error, permission->reason);
    else if (problem != NULL)
        refuse(change, ERROR_INVALID_REQUEST, problem);
    else
        change_start(change, slice_of(pattern), slice_of(rule),
                     slice_of(acl_rule_allows_range(&asked) ? ACL_RANGE_HOLDS : ""));
    return true;
}

void handle_create_acls(struct request *request)
{
    const struct create_acls_request *body = request->body;
    struct create_acls_response *response = request_response(request);
    uint32_t count = body->creations_count;
    struct permission *permission = arena_new(&request->arena, sizeof *permission);
    response->results = arena_allocate_array(&request->arena, count, sizeof *response->results);
    if (response->results == NULL) {
        request_fail(request);
        return;
    }
    permission->error = change_problem(request, &permission->reason);
    response->results_count = count;
    request_walk_start((struct request_walk){.request = request,
                                             .count = count,
                                             .item_cost = WALK_WRITE_COST,
                                             .step = create_step,
                                             .context = permission});
}

/* ---- DeleteAcls ---- */

typedef struct delete_acls_response_delete_acls_matching_acl matching_acl;

struct deletion {
    struct permission permission;
    struct list removals;
    uint32_t count;
};

struct removal {
    struct list link;
    struct rule_change change;
    struct slice pattern, rule;
};

struct removals {
    struct request *request;
    struct delete_acls_response_delete_acls_filter_result *result;
    struct removal *each;
    bool failed;
};

static void collect_rule(struct search *search, struct slice rule_text, const struct acl_rule *rule)
{
    struct removals *removals = search->context;
    struct arena *arena = &removals->request->arena;
    uint32_t at = removals->result->matching_acls_count++;
    matching_acl *answer = &removals->result->matching_acls[at];
    struct removal *removal = &removals->each[at];
    *answer = (matching_acl){.error_message = SLICE_NULL,
                             .resource_type = (int8_t)search->pattern.resource,
                             .resource_name = arena_copy(arena, search->pattern.name),
                             .pattern_type = (int8_t)search->pattern.type,
                             .principal = arena_copy(arena, rule->principal),
                             .host = arena_copy(arena, rule->host),
                             .operation = (int8_t)rule->operation,
                             .permission_type = (int8_t)rule->permission};
    *removal = (struct removal){.change = {.request = removals->request,
                                           .error_code = &answer->error_code,
                                           .error_message = &answer->error_message},
                                .pattern = arena_copy(arena, search->pattern_text),
                                .rule = arena_copy(arena, rule_text)};
    removals->failed = removals->failed || slice_is_null(answer->resource_name) ||
                       slice_is_null(answer->principal) || slice_is_null(answer->host) ||
                       slice_is_null(removal->pattern) || slice_is_null(removal->rule);
}

/* False without memory. */
static bool collect_matching(struct request_walk *walk,
                             const struct delete_acls_request_delete_acls_filter *asked,
                             struct delete_acls_response_delete_acls_filter_result *result)
{
    struct request *request = walk->request;
    struct deletion *deletion = walk->context;
    struct acl_filter filter = {.resource = asked->resource_type_filter,
                                .pattern_type = asked->pattern_type_filter,
                                .operation = asked->operation,
                                .permission = asked->permission_type,
                                .name = asked->resource_name_filter,
                                .principal = asked->principal_filter,
                                .host = asked->host_filter};
    uint32_t count = rules_count(request, &filter);
    struct removals removals = {.request = request, .result = result};
    removals.each = arena_allocate_array(&request->arena, count, sizeof *removals.each);
    result->matching_acls =
        arena_allocate_array(&request->arena, count, sizeof *result->matching_acls);
    if (removals.each == NULL || result->matching_acls == NULL)
        return false;
    struct search search = {.filter = &filter, .found = collect_rule, .context = &removals};
    search_rules(request, &search);
    walk->spent += search.seen;
    for (uint32_t i = 0; i < count; i++)
        list_push(&deletion->removals, &removals.each[i].link);
    deletion->count += count;
    return !removals.failed;
}

static bool filter_step(struct request_walk *walk, uint32_t index)
{
    struct request *request = walk->request;
    const struct delete_acls_request *body = request->body;
    struct delete_acls_response *response = request->response;
    const struct deletion *deletion = walk->context;
    struct delete_acls_response_delete_acls_filter_result *result =
        &response->filter_results[index];
    delete_acls_response_delete_acls_filter_result_init(result);
    result->error_message = SLICE_NULL;
    result->matching_acls = WIRE_EMPTY;
    if (deletion->permission.error == ERROR_NONE)
        return collect_matching(walk, &body->filters[index], result);
    result->error_code = error_to_kafka(deletion->permission.error);
    result->error_message = slice_of(deletion->permission.reason);
    return true;
}

static bool removal_step(struct request_walk *walk, uint32_t index)
{
    struct removal *removal = container_of(list_take(walk->context), struct removal, link);
    (void)index;
    change_start(&removal->change, removal->pattern, removal->rule, SLICE_NULL);
    return true;
}

/* Only now, so that every filter lists a rule that several of them match. */
static void removals_start(struct request_walk *walk)
{
    struct request *request = walk->request;
    struct deletion *deletion = walk->context;
    if (!walk->has_failed)
        request_walk_start((struct request_walk){.request = request,
                                                 .count = deletion->count,
                                                 .item_cost = WALK_WRITE_COST,
                                                 .step = removal_step,
                                                 .context = &deletion->removals});
}

void handle_delete_acls(struct request *request)
{
    const struct delete_acls_request *body = request->body;
    struct delete_acls_response *response = request_response(request);
    response->filter_results = arena_allocate_array(&request->arena, body->filters_count,
                                                    sizeof *response->filter_results);
    struct deletion *deletion = arena_new(&request->arena, sizeof *deletion);
    if (response->filter_results == NULL) {
        request_fail(request);
        return;
    }
    deletion->permission.error = change_problem(request, &deletion->permission.reason);
    list_init(&deletion->removals);
    response->filter_results_count = body->filters_count;
    request_walk_start((struct request_walk){.request = request,
                                             .count = body->filters_count,
                                             .item_cost = WALK_LOOKUP_COST,
                                             .step = filter_step,
                                             .context = deletion,
                                             .end = removals_start});
}
