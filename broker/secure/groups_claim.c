/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the path to the claim, and takes a list or a text with commas. */
#include "secure/groups_claim.h"

#include "base/typed_text.h"
#include "schema/json_document.h"

#include <strings.h>

/* Takes the next name off the path, and leaves NULL behind the last. Null: the path is wrong. */
static struct slice name_take(const char **path)
{
    const char *start = *path;
    /* Auth0 names its claims by URLs. A shell or a YAML file may have taken the quotes off. */
    if (strncmp(start, "https://", 8) == 0 || strncmp(start, "http://", 7) == 0) {
        *path = NULL;
        return strpbrk(start, "\"'") == NULL ? slice_of(start) : SLICE_NULL;
    }
    bool is_quoted = *start == '"' || *start == '\'';
    const char *end = is_quoted ? strchr(start + 1, *start) : start + strcspn(start, ".\"'[$/");
    *path = NULL;
    if (end == NULL)
        return SLICE_NULL;
    struct slice name = slice_from(start + is_quoted, (size_t)(end - start - is_quoted));
    end += is_quoted;
    if (name.size == 0 || (*end != '.' && *end != '\0'))
        return SLICE_NULL;
    *path = *end == '.' ? end + 1 : NULL;
    return name;
}

enum error groups_claim_configure(const struct config_set *config, const char *listener,
                                  struct groups_claim *ret_claim, struct failure *failure)
{
    const char *path = config_listener_value(config, listener, GROUPS_CLAIM_KEY);
    const char *required =
        config_listener_value(config, listener, "topicfs.oauthbearer.groups.required");
    *ret_claim = (struct groups_claim){
        .path = path == NULL || path[0] == '\0' ? NULL : path,
        .prefix = config_listener_value(config, listener, "topicfs.oauthbearer.groups.prefix"),
        .is_optional = strcasecmp(required, "false") == 0};
    for (const char *rest = ret_claim->path; rest != NULL;)
        if (slice_is_null(name_take(&rest)))
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   GROUPS_CLAIM_KEY ": write a path such as realm_access.roles, "
                                                    "and quote a name that has any of . / [ $");
    return ERROR_NONE;
}

static const struct jvalue *value_at(const struct jvalue *value, const char *path)
{
    while (path != NULL && value != NULL) {
        struct slice name = name_take(&path);
        value = jvalue_find(value, name);
    }
    return jvalue_is(value, JVALUE_NULL) ? NULL : value;
}

/* Microsoft Entra sends one of these two in place of more than 200 groups. */
static bool is_left_out(const struct jvalue *claims, const char *path)
{
    struct slice first = name_take(&path);
    return jvalue_find(jvalue_get(claims, "_claim_names"), first) != NULL ||
           (slice_equals_text(first, "groups") && jvalue_get(claims, "hasgroups") != NULL);
}

static const char *commas_read(struct slice text, struct user_groups_draft *draft)
{
    const char *problem = NULL;
    /* No DENY would match the pieces of "CN=Guests,OU=Sales", or of a list in quotes. */
    if (text.size > 0 && (text.data[0] == '[' || (memchr(text.data, '=', text.size) != NULL &&
                                                  memchr(text.data, ',', text.size) != NULL)))
        return "its text looks like an LDAP name or a list: have the provider send a JSON list";
    for (size_t start = 0, end = 0; problem == NULL && end <= text.size; end++) {
        if (end < text.size && text.data[end] != ',')
            continue;
        problem = user_groups_add(draft, typed_trim(slice_from(text.data + start, end - start)));
        start = end + 1;
    }
    return problem;
}

static const char *value_read(const struct jvalue *value, struct user_groups_draft *draft)
{
    static const char form[] = "it is neither a list of names nor a text";
    if (jvalue_is(value, JVALUE_STRING))
        return commas_read(jvalue_string(value), draft);
    const char *problem = jvalue_is(value, JVALUE_ARRAY) ? NULL : form;
    for (size_t i = 0; problem == NULL && i < jvalue_length(value); i++) {
        const struct jvalue *name = jvalue_at(value, i);
        problem =
            jvalue_is(name, JVALUE_STRING) ? user_groups_add(draft, jvalue_string(name)) : form;
    }
    return problem;
}

enum error groups_claim_read(const struct groups_claim *claim, const struct jvalue *claims,
                             struct buffer **ret_groups, struct failure *failure)
{
    *ret_groups = NULL;
    if (claim->path == NULL)
        return ERROR_NONE;
    struct user_groups_draft draft = {.prefix = claim->prefix,
                                      .is_partial = is_left_out(claims, claim->path)};
    const struct jvalue *value = value_at(claims, claim->path);
    if (value == NULL && !draft.is_partial && !claim->is_optional)
        return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED,
                               "the token lacks the claim that " GROUPS_CLAIM_KEY " names");
    const char *problem = value == NULL ? NULL : value_read(value, &draft);
    if (problem != NULL) {
        text_done(&draft.lines);
        return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED,
                               "the token's claim of groups is refused: %s", problem);
    }
    *ret_groups = user_groups_finish(&draft);
    return *ret_groups == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}
