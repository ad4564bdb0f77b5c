/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and formats the lines of .acls, and finds rules that match nothing. */
#include "secure/acl_line.h"

#include "base/typed_text.h"
#include "catalog/catalog.h"
#include "secure/address_range.h"
#include "secure/user_groups.h"

static bool contains(struct slice text, const char *part)
{
    return text.size > 0 && memmem(text.data, text.size, part, strlen(part)) != NULL;
}

/* ---- parsing ---- */

/* The name is one word, or all up to a tab that stands before ALLOW or DENY. */
static struct slice name_take(struct slice *rest)
{
    const uint8_t *tab = rest->size == 0 ? NULL : memchr(rest->data, '\t', rest->size);
    if (tab == NULL)
        return typed_word(rest);
    struct slice name = typed_trim(slice_from(rest->data, (size_t)(tab - rest->data)));
    struct slice rule = slice_from(tab, rest->size - (size_t)(tab - rest->data));
    struct slice words = rule;
    if (acl_word_find(ACL_WORD_PERMISSION, typed_word(&words)) == 0 ||
        typed_without_comment(name).size < name.size)
        return typed_word(rest);
    *rest = rule;
    return name;
}

static bool field_read(struct slice text, uint8_t *out, size_t size, struct slice *ret_field)
{
    return typed_unescape(text, out, size, ret_field) && memchr(out, '\0', ret_field->size) == NULL;
}

static const char *rule_parse(struct slice rest, struct acl_line *line)
{
    struct slice principal;
    struct acl_rule *rule = &line->rule;
    rule->permission = (enum acl_permission)acl_word_find(ACL_WORD_PERMISSION, typed_word(&rest));
    if (rule->permission == 0)
        return "ALLOW or DENY must follow the name; write \\x20 for a blank in a name";
    rule->operation = (enum acl_operation)acl_word_find(ACL_WORD_OPERATION, typed_word(&rest));
    if (rule->operation == 0)
        return "unknown operation: write one such as ALL, READ, WRITE, CREATE, DELETE, ALTER or "
               "DESCRIBE";
    struct slice host = typed_word(&rest);
    if (rest.size == 0 || rest.data[0] == '#')
        return "a host and a principal must follow the operation: ALLOW READ * User:ann";
    if (!field_read(host, line->host, sizeof line->host, &rule->host) || contains(rule->host, " "))
        return "the host is neither * nor an IP address";
    const char *problem = typed_principal(rest, &principal);
    if (problem != NULL)
        return problem;
    line->doubt = typed_principal_doubt(principal);
    if (!field_read(principal, line->principal, sizeof line->principal, &rule->principal))
        return "a principal has at most 500 bytes, and no NUL";
    return NULL;
}

const char *acl_line_parse(struct slice text, struct acl_line *ret_line)
{
    struct acl_pattern *pattern = &ret_line->pattern;
    struct slice word = typed_word(&text);
    ret_line->removes = slice_equals_text(word, "remove");
    if (ret_line->removes)
        word = typed_word(&text);
    pattern->resource = (enum acl_resource)acl_word_find(ACL_WORD_RESOURCE, word);
    pattern->type = (enum acl_pattern_type)acl_word_find(ACL_WORD_PATTERN_TYPE, typed_word(&text));
    if (pattern->resource == 0 || pattern->type == 0)
        return "a rule is TYPE LITERAL|PREFIXED NAME ALLOW|DENY OPERATION HOST PRINCIPAL: "
               "TOPIC PREFIXED orders- ALLOW READ * User:ann";
    if (!field_read(name_take(&text), ret_line->name, sizeof ret_line->name, &pattern->name))
        return "a name has at most 500 bytes, and no NUL";
    return rule_parse(text, ret_line);
}

/* ---- formatting ---- */

void acl_line_format(const struct acl_pattern *pattern, const struct acl_rule *rule,
                     enum acl_line_form form, struct text *text)
{
    bool is_quoted = form == ACL_LINE_QUOTED;
    text_add(text, "%s %s ", acl_word_name(ACL_WORD_RESOURCE, (int)pattern->resource),
             acl_word_name(ACL_WORD_PATTERN_TYPE, (int)pattern->type));
    typed_escape(text, pattern->name, is_quoted ? "' " : "");
    text_add(text, "%c%s %s ", is_quoted ? ' ' : '\t',
             acl_word_name(ACL_WORD_PERMISSION, (int)rule->permission),
             acl_word_name(ACL_WORD_OPERATION, (int)rule->operation));
    typed_escape(text, rule->host, is_quoted ? "'" : "");
    text_add(text, " ");
    typed_escape_principal(text, rule->principal, is_quoted);
}

/* ---- mistakes ---- */

/* Control characters, and the no-break and zero-width spaces that come with pasted text. */
static bool has_invisible(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] < ' ' || text.data[i] == 0x7f)
            return true;
    return contains(text, "\xc2\xa0") || contains(text, "\xe2\x80\x8b") ||
           contains(text, "\xef\xbb\xbf");
}

static const char *name_mistake(const struct acl_pattern *pattern)
{
    struct slice name = pattern->name;
    if (pattern->resource == ACL_CLUSTER)
        return slice_equals_text(name, ACL_CLUSTER_NAME)
                   ? NULL
                   : "the cluster's name is " ACL_CLUSTER_NAME;
    if (pattern->type == ACL_LITERAL && slice_equals_text(name, "*"))
        return NULL;
    if (name.size > 0 && name.data[name.size - 1] == '*')
        return "* is no wildcard here: write PREFIXED orders- for a prefix, LITERAL * for all";
    if (has_invisible(name) || !text_is_utf8(name))
        return "the name has an invisible character, or is not UTF-8";
    bool is_dot_prefix = pattern->type == ACL_PREFIXED &&
                         (slice_equals_text(name, ".") || slice_equals_text(name, ".."));
    if (pattern->resource == ACL_TOPIC && !is_dot_prefix && !topic_name_valid(name))
        return "a topic's name has only letters, digits, '.', '_' and '-', at most 249";
    return NULL;
}

/* These are the pairs that kafka-acls takes, and DELETE on the cluster, which Kafka's controller
 * asks for. */
bool acl_operation_is_asked(enum acl_resource resource, enum acl_operation operation)
{
    enum { CONFIGS = 1 << ACL_DESCRIBE_CONFIGS | 1 << ACL_ALTER_CONFIGS };
    enum { MANAGE = CONFIGS | 1 << ACL_DESCRIBE | 1 << ACL_DELETE };
    enum { CHANGE = MANAGE | 1 << ACL_CREATE | 1 << ACL_ALTER };
    static const int asked[] = {
        [ACL_TOPIC] = CHANGE | 1 << ACL_READ | 1 << ACL_WRITE,
        [ACL_GROUP] = MANAGE | 1 << ACL_READ,
        [ACL_CLUSTER] = CHANGE | 1 << ACL_CLUSTER_ACTION | 1 << ACL_IDEMPOTENT_WRITE,
        [ACL_TRANSACTIONAL_ID] = 1 << ACL_DESCRIBE | 1 << ACL_WRITE | 1 << ACL_TWO_PHASE_COMMIT,
        [ACL_DELEGATION_TOKEN] = 1 << ACL_DESCRIBE,
        [ACL_USER] = 1 << ACL_CREATE_TOKENS | 1 << ACL_DESCRIBE_TOKENS,
    };
    return (asked[resource] & 1 << operation) != 0;
}

static bool operation_fits(enum acl_resource resource, const struct acl_rule *rule)
{
    for (int operation = ACL_READ; operation <= ACL_TWO_PHASE_COMMIT; operation++)
        if (acl_operation_is_asked(resource, (enum acl_operation)operation) &&
            acl_rule_covers(rule, (enum acl_operation)operation))
            return true;
    return false;
}

const char *acl_target_mistake(const struct acl_pattern *pattern, const struct acl_rule *rule)
{
    char address[ACL_ADDRESS_BYTES];
    const char *mistake = name_mistake(pattern);
    if (mistake != NULL)
        return mistake;
    if (!operation_fits(pattern->resource, rule))
        return "no request needs this operation on this type of resource";
    if (slice_equals_text(rule->host, "*"))
        return NULL;
    if (address_range_is_meant(rule->host))
        return address_range_parse(rule->host, &(struct address_range){0});
    if (acl_rule_address(rule, address) && strcmp(address, "0.0.0.0") != 0 &&
        strcmp(address, "::") != 0)
        return NULL;
    return "the host must be *, a client's IP address or a range: no name, port or zone";
}

/* RFC 2253, in which a certificate's subject is compared, has no blank after a separator. */
static bool has_spaced_separator(struct slice subject)
{
    for (size_t i = 0; i + 1 < subject.size; i++) {
        if (subject.data[i] == '\\')
            i++;
        else if (subject.data[i] == ',' && subject.data[i + 1] == ' ')
            return true;
    }
    return false;
}

const char *acl_group_mistake(struct slice principal)
{
    const size_t type_size = sizeof ACL_GROUP_TYPE - 1;
    struct slice name = slice_from(principal.data + type_size, principal.size - type_size);
    if (name.size == 0)
        return "a name must follow Group:";
    if (has_invisible(name) || !text_is_utf8(name))
        return "the principal has an invisible character, such as a CR, or is not UTF-8";
    if (typed_trim(name).size < name.size)
        return "the group's name begins or ends with a blank";
    if (contains(name, ACL_USER_TYPE) || contains(name, ACL_GROUP_TYPE))
        return "a rule has one principal: write a line for each";
    if (slice_ends_with(name, "*"))
        return "* is no wildcard in a group's name: only User:* is, for all users";
    return name.data[0] == '"' || name.data[0] == '\'' ? "the group's name is in quotes" : NULL;
}

const char *acl_principal_mistake(struct slice principal)
{
    const size_t type_size = sizeof ACL_USER_TYPE - 1;
    if (principal.size <= type_size || memcmp(principal.data, ACL_USER_TYPE, type_size) != 0)
        return "a principal is User: and a name, such as User:ann";
    struct slice name = slice_from(principal.data + type_size, principal.size - type_size);
    struct slice before_comment;
    uint8_t last = name.data[name.size - 1];
    bool is_subject = contains(name, "=");
    if (has_invisible(name) || !text_is_utf8(name))
        return "the principal has an invisible character, such as a CR, or is not UTF-8";
    if (name.data[0] == ' ' || (last == ' ' && name.data[name.size - 2] != '\\'))
        return "the user's name begins or ends with a blank";
    if (contains(name, ACL_USER_TYPE) || contains(name, " " ACL_GROUP_TYPE) ||
        contains(name, "," ACL_GROUP_TYPE))
        return "a rule has one principal: write a line for each";
    if (is_subject && has_spaced_separator(name))
        return "a certificate's subject has no blank after a comma: User:CN=ann,O=shop";
    if (!is_subject && last == '*' && name.size > 1)
        return "* is no wildcard in a user's name: only User:* is, for all users";
    if (name.data[0] == '"' || name.data[0] == '\'')
        return "the user's name is in quotes";
    if (typed_principal(name, &before_comment) == NULL && before_comment.size < name.size &&
        last != ' ')
        return "the user's name ends in a comment";
    return NULL;
}
