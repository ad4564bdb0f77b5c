/* SPDX-License-Identifier: Apache-2.0 */
/* Rules there and back, and what they speak of. */
#include "secure/acl.h"

#include "secure/address_range.h"

#include <arpa/inet.h>
#include <stdio.h>

/* At their numbers. */
static const char *const resources[] = {
    [ACL_TOPIC] = "TOPIC",
    [ACL_GROUP] = "GROUP",
    [ACL_CLUSTER] = "CLUSTER",
    [ACL_TRANSACTIONAL_ID] = "TRANSACTIONAL_ID",
    [ACL_DELEGATION_TOKEN] = "DELEGATION_TOKEN",
    [ACL_USER] = "USER",
};
static const char *const pattern_types[] = {
    [ACL_LITERAL] = "LITERAL",
    [ACL_PREFIXED] = "PREFIXED",
};
static const char *const operations[] = {
    [ACL_ALL] = "ALL",
    [ACL_READ] = "READ",
    [ACL_WRITE] = "WRITE",
    [ACL_CREATE] = "CREATE",
    [ACL_DELETE] = "DELETE",
    [ACL_ALTER] = "ALTER",
    [ACL_DESCRIBE] = "DESCRIBE",
    [ACL_CLUSTER_ACTION] = "CLUSTER_ACTION",
    [ACL_DESCRIBE_CONFIGS] = "DESCRIBE_CONFIGS",
    [ACL_ALTER_CONFIGS] = "ALTER_CONFIGS",
    [ACL_IDEMPOTENT_WRITE] = "IDEMPOTENT_WRITE",
    [ACL_CREATE_TOKENS] = "CREATE_TOKENS",
    [ACL_DESCRIBE_TOKENS] = "DESCRIBE_TOKENS",
    [ACL_TWO_PHASE_COMMIT] = "TWO_PHASE_COMMIT",
};
static const char *const permissions[] = {
    [ACL_DENY] = "DENY",
    [ACL_ALLOW] = "ALLOW",
};

#define COUNT(names_) (sizeof(names_) / sizeof((names_)[0]))

static const struct {
    const char *const *names;
    size_t count;
} words[] = {
    [ACL_WORD_RESOURCE] = {resources, COUNT(resources)},
    [ACL_WORD_PATTERN_TYPE] = {pattern_types, COUNT(pattern_types)},
    [ACL_WORD_PERMISSION] = {permissions, COUNT(permissions)},
    [ACL_WORD_OPERATION] = {operations, COUNT(operations)},
};

const char *acl_word_name(enum acl_word kind, int value)
{
    return value < 0 || (size_t)value >= words[kind].count ? NULL : words[kind].names[value];
}

int acl_word_find(enum acl_word kind, struct slice word)
{
    for (size_t i = 0; i < words[kind].count; i++)
        if (words[kind].names[i] != NULL && slice_equals_text(word, words[kind].names[i]))
            return (int)i;
    return 0;
}

/* The next word is one of the names; moves `rest` behind the blank after it. */
static bool name_take(struct slice *rest, enum acl_word kind, int *ret_value)
{
    const uint8_t *blank = memchr(rest->data, ' ', rest->size);
    if (blank == NULL)
        return false;
    struct slice word = slice_from(rest->data, (size_t)(blank - rest->data));
    *rest = slice_from(blank + 1, rest->size - word.size - 1);
    *ret_value = acl_word_find(kind, word);
    return *ret_value != 0;
}

static bool writable(struct slice text)
{
    return text.size > 0 && text.size <= ACL_NAME_BYTES_MAX &&
           memchr(text.data, '\0', text.size) == NULL;
}

bool acl_pattern_format(const struct acl_pattern *pattern, char ret_text[ACL_TEXT_BYTES])
{
    const char *resource = acl_word_name(ACL_WORD_RESOURCE, (int)pattern->resource);
    const char *type = acl_word_name(ACL_WORD_PATTERN_TYPE, (int)pattern->type);
    if (resource == NULL || type == NULL || !writable(pattern->name))
        return false;
    (void)snprintf(ret_text, ACL_TEXT_BYTES, "%s %s %.*s", resource, type,
                   SLICE_PRINT(pattern->name));
    return true;
}

bool acl_rule_format(const struct acl_rule *rule, char ret_text[ACL_TEXT_BYTES])
{
    const char *permission = acl_word_name(ACL_WORD_PERMISSION, (int)rule->permission);
    const char *operation = acl_word_name(ACL_WORD_OPERATION, (int)rule->operation);
    if (permission == NULL || operation == NULL || !writable(rule->principal) ||
        !writable(rule->host) || rule->host.size > ACL_HOST_BYTES_MAX ||
        memchr(rule->host.data, ' ', rule->host.size) != NULL)
        return false;
    (void)snprintf(ret_text, ACL_TEXT_BYTES, "%s %s %.*s %.*s", permission, operation,
                   SLICE_PRINT(rule->host), SLICE_PRINT(rule->principal));
    return true;
}

bool acl_pattern_parse(struct slice text, struct acl_pattern *ret_pattern)
{
    int resource;
    int type;
    if (!name_take(&text, ACL_WORD_RESOURCE, &resource) ||
        !name_take(&text, ACL_WORD_PATTERN_TYPE, &type) || text.size == 0)
        return false;
    *ret_pattern =
        (struct acl_pattern){(enum acl_resource)resource, (enum acl_pattern_type)type, text};
    return true;
}

bool acl_rule_parse(struct slice text, struct acl_rule *ret_rule)
{
    int permission;
    int operation;
    if (!name_take(&text, ACL_WORD_PERMISSION, &permission) ||
        !name_take(&text, ACL_WORD_OPERATION, &operation))
        return false;
    const uint8_t *blank = memchr(text.data, ' ', text.size);
    if (blank == NULL || blank == text.data || blank + 1 == text.data + text.size)
        return false;
    struct slice host = slice_from(text.data, (size_t)(blank - text.data));
    *ret_rule = (struct acl_rule){(enum acl_permission)permission, (enum acl_operation)operation,
                                  host, slice_from(blank + 1, text.size - host.size - 1)};
    return true;
}

/* StandardAuthorizerData.findResult: what is denied implies nothing. */
bool acl_rule_covers(const struct acl_rule *rule, enum acl_operation operation)
{
    enum acl_operation own = rule->operation;
    if (own == ACL_ALL || own == operation)
        return true;
    if (rule->permission != ACL_ALLOW)
        return false;
    return (operation == ACL_DESCRIBE &&
            (own == ACL_READ || own == ACL_WRITE || own == ACL_DELETE || own == ACL_ALTER)) ||
           (operation == ACL_DESCRIBE_CONFIGS && own == ACL_ALTER_CONFIGS);
}

bool acl_rule_address(const struct acl_rule *rule, char ret_address[ACL_ADDRESS_BYTES])
{
    char text[ACL_HOST_BYTES_MAX + 1];
    struct in6_addr address;
    struct slice host = rule->host;
    if (host.size > ACL_HOST_BYTES_MAX)
        return false;
    (void)snprintf(text, sizeof text, "%.*s", SLICE_PRINT(host));
    if (inet_pton(AF_INET, text, &address) == 1)
        return inet_ntop(AF_INET, &address, ret_address, ACL_ADDRESS_BYTES) != NULL;
    char *bare = text;
    if (text[0] == '[' && text[host.size - 1] == ']') {
        text[host.size - 1] = '\0';
        bare++;
    }
    if (rule->permission == ACL_DENY)
        bare[strcspn(bare, "%")] = '\0';
    if (inet_pton(AF_INET6, bare, &address) != 1)
        return false;
    if (IN6_IS_ADDR_V4MAPPED(&address))
        return inet_ntop(AF_INET, &address.s6_addr[12], ret_address, ACL_ADDRESS_BYTES) != NULL;
    return inet_ntop(AF_INET6, &address, ret_address, ACL_ADDRESS_BYTES) != NULL;
}

bool acl_rule_allows_range(const struct acl_rule *rule)
{
    return rule->permission == ACL_ALLOW && address_range_is_meant(rule->host);
}

bool acl_rule_is_dormant(const struct acl_rule *rule, const char *value)
{
    return acl_rule_allows_range(rule) && value[0] != ACL_RANGE_HOLDS[0];
}

const char *acl_value_mirror(const char *value)
{
    return value + strspn(value, ACL_RANGE_HOLDS ACL_RANGE_RESTS);
}

/* ResourcePatternFilter.matches: MATCH is what a decision on a resource of that name looks at. */
static bool pattern_matches(const struct acl_filter *filter, const struct acl_pattern *pattern)
{
    bool is_match = filter->pattern_type == ACL_MATCH;
    if (filter->resource != ACL_ANY && filter->resource != (int8_t)pattern->resource)
        return false;
    if (filter->pattern_type != ACL_ANY && !is_match &&
        filter->pattern_type != (int8_t)pattern->type)
        return false;
    if (slice_is_null(filter->name) || slice_equals(filter->name, pattern->name))
        return true;
    if (!is_match)
        return false;
    if (pattern->type == ACL_LITERAL)
        return slice_equals_text(pattern->name, "*");
    return filter->name.size >= pattern->name.size &&
           memcmp(filter->name.data, pattern->name.data, pattern->name.size) == 0;
}

bool acl_filter_matches(const struct acl_filter *filter, const struct acl_pattern *pattern,
                        const struct acl_rule *rule)
{
    return pattern_matches(filter, pattern) &&
           (slice_is_null(filter->principal) || slice_equals(filter->principal, rule->principal)) &&
           (slice_is_null(filter->host) || slice_equals(filter->host, rule->host)) &&
           (filter->operation == ACL_ANY || filter->operation == (int8_t)rule->operation) &&
           (filter->permission == ACL_ANY || filter->permission == (int8_t)rule->permission);
}
