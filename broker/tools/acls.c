/* SPDX-License-Identifier: Apache-2.0 */
/* kafka-acls: adds, lists and removes access rules. */
#include "tools/commands.h"

#include "secure/acl.h"
#include "wire/api_create_acls.h"
#include "wire/api_delete_acls.h"
#include "wire/api_describe_acls.h"

#include <strings.h>

#define BIT(operation) (1U << (operation))

/* Kafka takes "DescribeConfigs" and "DESCRIBE_CONFIGS", in any case. */
static int word_read(struct tool *tool, enum acl_word kind, const char *option, const char *text)
{
    for (int value = ACL_ANY; value <= ACL_TWO_PHASE_COMMIT; value++) {
        const char *name = acl_word_name(kind, value);
        if (name == NULL)
            continue;
        char *joined = tool_allocate(tool, strlen(name) + 1, 1), *to = joined;
        for (const char *from = name; *from != '\0'; from++) {
            if (*from != '_')
                *to++ = *from;
        }
        if (strcasecmp(text, name) == 0 || strcasecmp(text, joined) == 0)
            return value;
    }
    tool_fail(tool, "--%s %s is not supported", option, text);
}

static const char *word_name(enum acl_word kind, int value)
{
    const char *name = acl_word_name(kind, value);
    return name == NULL ? "UNKNOWN" : name;
}

static void heading_print(const char *words, int resource, struct slice name, int type)
{
    tool_print(
        "%s ACLs for resource `ResourcePattern(resourceType=%s, name=%.*s, patternType=%s)`:",
        words, word_name(ACL_WORD_RESOURCE, resource), SLICE_PRINT(name),
        word_name(ACL_WORD_PATTERN_TYPE, type));
}

static void rule_print(struct slice principal, struct slice host, int operation, int permission)
{
    tool_print("\t(principal=%.*s, host=%.*s, operation=%s, permissionType=%s)\n",
               SLICE_PRINT(principal), SLICE_PRINT(host), word_name(ACL_WORD_OPERATION, operation),
               word_name(ACL_WORD_PERMISSION, permission));
}

/* ---- the command line ---- */

static int8_t pattern_type_read(struct tool *tool)
{
    const char *text = tool_value(tool, "resource-pattern-type");
    if (text == NULL)
        return ACL_LITERAL;
    if (!tool_has(tool, "add") && strcasecmp(text, "any") == 0)
        return ACL_ANY;
    if (!tool_has(tool, "add") && strcasecmp(text, "match") == 0)
        return ACL_MATCH;
    return (int8_t)word_read(tool, ACL_WORD_PATTERN_TYPE, "resource-pattern-type", text);
}

/* Only the fields of the resource are set. */
static struct acl_filter *resources_read(struct tool *tool, uint32_t *ret_count)
{
    static const char *const options[] = {
        [ACL_TOPIC] = "topic", [ACL_GROUP] = "group", [ACL_TRANSACTIONAL_ID] = "transactional-id"};
    struct acl_filter *all = tool_allocate(tool, tool->argument_count, sizeof *all);
    int8_t type = pattern_type_read(tool);
    uint32_t count = 0;
    for (int resource = ACL_TOPIC; resource <= ACL_TRANSACTIONAL_ID; resource++) {
        uint32_t position = 0;
        const char *name;
        while (options[resource] != NULL &&
               (name = tool_next(tool, options[resource], &position)) != NULL)
            all[count++] = (struct acl_filter){(int8_t)resource, type, .name = slice_of(name)};
    }
    if (tool_has(tool, "cluster") || tool_has(tool, "idempotent"))
        all[count++] =
            (struct acl_filter){ACL_CLUSTER, ACL_LITERAL, .name = slice_of(ACL_CLUSTER_NAME)};
    *ret_count = count;
    return all;
}

/* A set of BIT()s. */
static uint32_t operations_read(struct tool *tool, int resource)
{
    bool produces = tool_has(tool, "producer"), consumes = tool_has(tool, "consumer");
    uint32_t operations = 0, position = 0;
    for (const char *text; (text = tool_next(tool, "operation", &position)) != NULL;)
        operations |= BIT(word_read(tool, ACL_WORD_OPERATION, "operation", text));
    if (!produces && !consumes)
        return operations == 0 ? BIT(ACL_ALL) : operations;
    if (produces && (resource == ACL_TOPIC || resource == ACL_TRANSACTIONAL_ID))
        operations |=
            BIT(ACL_WRITE) | BIT(ACL_DESCRIBE) | (resource == ACL_TOPIC ? BIT(ACL_CREATE) : 0);
    if (resource == ACL_CLUSTER && tool_has(tool, "idempotent"))
        operations |= BIT(ACL_IDEMPOTENT_WRITE);
    if (consumes && (resource == ACL_TOPIC || resource == ACL_GROUP))
        operations |= BIT(ACL_READ) | (resource == ACL_TOPIC ? BIT(ACL_DESCRIBE) : 0);
    if (operations == 0)
        tool_fail(tool, "--producer or --consumer has no operation for a resource of the type %s",
                  word_name(ACL_WORD_RESOURCE, resource));
    return operations;
}

/* ---- requests ---- */

static void rule_add(struct admin *admin, const struct acl_filter *rule)
{
    struct create_acls_request_acl_creation creation = {
        rule->resource, rule->name,      rule->pattern_type, rule->principal,
        rule->host,     rule->operation, rule->permission};
    const struct create_acls_request request = {&creation, 1};
    const struct create_acls_response_acl_creation_result *result;
    do {
        const struct create_acls_response *response =
            admin_call(admin, NULL, API_CREATE_ACLS, &request);
        result = ADMIN_ONLY(admin, response->results);
    } while (admin_retries(admin, result->error_code));
    tool_check(admin->tool, result->error_code, result->error_message);
    rule_print(rule->principal, rule->host, rule->operation, rule->permission);
}

static void rules_remove(struct admin *admin, const struct acl_filter *rule)
{
    struct delete_acls_request_delete_acls_filter filter = {
        rule->resource, rule->name,      rule->pattern_type, rule->principal,
        rule->host,     rule->operation, rule->permission};
    const struct delete_acls_request request = {&filter, 1};
    const struct delete_acls_response_delete_acls_filter_result *result;
    do {
        const struct delete_acls_response *response =
            admin_call(admin, NULL, API_DELETE_ACLS, &request);
        result = ADMIN_ONLY(admin, response->filter_results);
    } while (admin_retries(admin, result->error_code));
    tool_check(admin->tool, result->error_code, result->error_message);
    for (uint32_t i = 0; i < result->matching_acls_count; i++)
        tool_check(admin->tool, result->matching_acls[i].error_code,
                   result->matching_acls[i].error_message);
}

static void rules_list(struct admin *admin, const struct acl_filter *filter)
{
    const struct describe_acls_request request = {filter->resource,
                                                  filter->name,
                                                  filter->pattern_type,
                                                  slice_of(tool_value(admin->tool, "principal")),
                                                  SLICE_NULL,
                                                  ACL_ANY,
                                                  ACL_ANY,
                                                  .asks_ranges = false};
    const struct describe_acls_response *response =
        admin_call(admin, NULL, API_DESCRIBE_ACLS, &request);
    tool_check(admin->tool, response->error_code, response->error_message);
    for (uint32_t i = 0; i < response->resources_count; i++) {
        const struct describe_acls_response_describe_acls_resource *resource =
            &response->resources[i];
        heading_print("Current", resource->resource_type, resource->resource_name,
                      resource->pattern_type);
        tool_print("\n");
        for (uint32_t j = 0; j < resource->acls_count; j++)
            rule_print(resource->acls[j].principal, resource->acls[j].host,
                       resource->acls[j].operation, resource->acls[j].permission_type);
        tool_print("\n");
    }
}

/* Adds or removes a rule for each principal, host and operation. `rule` has the resource. */
static void rules_change(struct admin *admin, struct acl_filter rule,
                         enum acl_permission permission)
{
    struct tool *tool = admin->tool;
    const char *principals = permission == ACL_ALLOW ? "allow-principal" : "deny-principal";
    const char *hosts = permission == ACL_ALLOW ? "allow-host" : "deny-host";
    uint32_t operations = operations_read(tool, rule.resource), position = 0;
    rule.permission = (int8_t)permission;
    for (const char *principal; (principal = tool_next(tool, principals, &position)) != NULL;) {
        uint32_t host_position = 0;
        const char *host = tool_has(tool, hosts) ? tool_next(tool, hosts, &host_position) : "*";
        rule.principal = slice_of(principal);
        for (; host != NULL; host = tool_next(tool, hosts, &host_position)) {
            rule.host = slice_of(host);
            for (int operation = ACL_ALL; operation <= ACL_TWO_PHASE_COMMIT; operation++) {
                rule.operation = (int8_t)operation;
                if ((operations & BIT(operation)) != 0)
                    (tool_has(tool, "add") ? rule_add : rules_remove)(admin, &rule);
            }
        }
    }
}

static void options_check(const struct tool *tool)
{
    static const char *const needs[][2] = {{"producer", "topic"}, {"consumer", "topic"},
                                           {"consumer", "group"}, {"idempotent", "producer"},
                                           {"remove", "force"},   {"allow-host", "allow-principal"},
                                           {"principal", "list"}, {"deny-host", "deny-principal"}};
    (void)tool_action(tool, "add remove list");
    tool_exclude(tool, "list", "producer consumer operation allow-principal deny-principal");
    tool_exclude(tool, "producer", "operation deny-principal");
    tool_exclude(tool, "consumer", "operation deny-principal");
    for (size_t i = 0; i < sizeof needs / sizeof needs[0]; i++) {
        if (tool_has(tool, needs[i][0]) && !tool_has(tool, needs[i][1]))
            tool_fail(tool, "--%s needs --%s", needs[i][0], needs[i][1]);
    }
}

void acls_run(struct admin *admin)
{
    struct tool *tool = admin->tool;
    bool adds = tool_has(tool, "add"), lists = tool_has(tool, "list");
    bool has_principal = tool_has(tool, "allow-principal") || tool_has(tool, "deny-principal");
    uint32_t count;
    options_check(tool);
    struct acl_filter *resources = resources_read(tool, &count);
    if (count == 0 && !lists)
        tool_fail(tool, "name a resource: --topic, --group, --cluster or --transactional-id");
    if (!has_principal && (adds || tool_has(tool, "operation")))
        tool_fail(tool, "name a principal: --allow-principal or --deny-principal");
    for (uint32_t i = 0; i < count; i++) /* Bad input changes nothing. */
        (void)operations_read(tool, resources[i].resource);
    if (count == 0)
        resources[count++] = (struct acl_filter){.resource = ACL_ANY, .pattern_type = ACL_ANY};
    if (tool_has(tool, "principal"))
        tool_print("ACLs for principal `%s`\n", tool_value(tool, "principal"));
    for (struct acl_filter *resource = resources; resource < resources + count; resource++) {
        resource->operation = resource->permission = ACL_ANY;
        if (adds) {
            heading_print("Adding", resource->resource, resource->name, resource->pattern_type);
            tool_print(" \n ");
        }
        if (lists)
            rules_list(admin, resource);
        else if (!has_principal)
            rules_remove(admin, resource);
        rules_change(admin, *resource, ACL_ALLOW);
        rules_change(admin, *resource, ACL_DENY);
        if (adds)
            tool_print("\n");
    }
}
