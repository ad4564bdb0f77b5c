/* SPDX-License-Identifier: Apache-2.0 */
/* The routes of GET for ids and GUIDs. */
#include "base/hex.h"
#include "registry/rest/call.h"
#include "schema/json_print.h"

static bool is_by_guid(const struct rest_call *call)
{
    return slice_equals_text(call->segments[1], "guids");
}

/* The right to read any one of the schema's subjects would do. */
static void schema_rehearse(const struct rest_call *call, const struct registry_schema *schema)
{
    const struct registry_user user = rest_rehearsed(call);
    if (!user.is_rehearsed || registry_shows_schema(call->registry, &user, schema))
        return;
    struct slice subject = SLICE_NULL;
    if (!list_empty(&schema->versions))
        subject =
            container_of(schema->versions.next, struct registry_version, of_schema)->subject->name;
    rest_rehearse(call, RIGHT_READ, subject);
}

/* NULL: the call was refused, or waits for a refresh. Another node may just have registered the
 * schema, or given it a subject that this user may read. `ret_version` is that of the parameter
 * subject, or NULL. */
static const struct registry_schema *schema_of(struct rest_call *call,
                                               const struct registry_version **ret_version)
{
    const struct registry *registry = call->registry;
    struct schema_tag tag = {0};
    struct slice hint = http_request_parameter(call->http, "subject");
    if (!rest_qualify(call, &hint))
        return NULL;
    bool is_tag = is_by_guid(call) ? guid_read(call->word, tag.guid.bytes)
                                   : rest_number_parse(call->word, &tag.id);
    const struct registry_schema *schema =
        is_tag ? registry_schema_for(registry, &tag, hint) : NULL;
    bool is_shown = schema != NULL && registry_shows_schema(registry, &call->user, schema);
    /* The user may have rights to this GUID in another context only. */
    for (const struct registry_schema *at = NULL;
         schema != NULL && !is_shown && is_by_guid(call) &&
         (at = registry_guid_next(registry, &tag.guid, at)) != NULL;
         schema = at)
        is_shown = registry_shows_schema(registry, &call->user, at);
    if (is_shown)
        schema_rehearse(call, schema);
    *ret_version = is_shown && hint.size > 0 ? registry_version_with(registry, schema, hint) : NULL;
    if (is_tag && !call->is_refreshed && (!is_shown || rest_flag(call, "fetchMaxId")))
        rest_refresh(call);
    else if (is_shown)
        return rest_refresh_if_old(call) ? NULL : schema;
    else if (schema != NULL)
        rest_deny(call, RIGHT_READ, SLICE_NULL);
    else
        rest_refuse(call, CODE_NO_SCHEMA, "Schema %.*s not found", SLICE_PRINT(call->word));
    return NULL;
}

void rest_get_schema(struct rest_call *call)
{
    const struct registry_version *version;
    const struct registry_schema *schema = schema_of(call, &version);
    if (schema == NULL)
        return;
    if (version != NULL && !registry_allows(&call->user, RIGHT_READ, version->subject->name))
        version = NULL;
    rest_answer_schema(call, schema, version);
}

void rest_get_schema_text(struct rest_call *call)
{
    call->is_bare = true;
    rest_get_schema(call);
}

void rest_get_schema_ids(struct rest_call *call)
{
    const struct registry_version *named;
    const struct registry_schema *schema = schema_of(call, &named);
    struct text *body = &call->response->body;
    if (schema == NULL)
        return;
    for (const struct registry_schema *at = NULL;
         (at = registry_guid_next(call->registry, &schema->guid, at)) != NULL;) {
        if (!registry_shows_schema(call->registry, &call->user, at) || !rest_element_begins(call))
            continue;
        json_print_word(body, "{\"context\":");
        rest_print_text(body, context_name(at->context));
        text_add(body, ",\"id\":%d}", at->id);
    }
    rest_answer_listing(call);
}

static bool is_listed(const struct rest_call *call, const struct registry_version *version)
{
    return rest_flag(call, "deletedOnly") ? version->is_deleted
                                          : !version->is_deleted || rest_flag(call, "deleted");
}

/* A subject has a schema twice when it was deleted and registered again. */
static bool is_last_in_subject(const struct rest_call *call, const struct registry_version *version)
{
    const struct registry_subject *subject = version->subject;
    for (uint32_t i = subject->version_count - 1; subject->versions[i] != version; i--) {
        if (subject->versions[i]->schema == version->schema &&
            is_listed(call, subject->versions[i]))
            return false;
    }
    return true;
}

static void list_uses(struct rest_call *call, bool with_numbers)
{
    const struct registry_version *named;
    struct text *body = &call->response->body;
    const struct registry_schema *schema = schema_of(call, &named);
    if (schema == NULL)
        return;
    list_each(const struct registry_version, version, &schema->versions, of_schema) {
        if (!is_listed(call, version) ||
            !registry_allows(&call->user, RIGHT_READ, version->subject->name) ||
            (!with_numbers && !is_last_in_subject(call, version)) || !rest_element_begins(call))
            continue;
        json_print_word(body, with_numbers ? "{\"subject\":" : "");
        rest_print_text(body, version->subject->name);
        if (with_numbers)
            text_add(body, ",\"version\":%d}", version->number);
    }
    rest_answer_listing(call);
}

void rest_get_schema_subjects(struct rest_call *call)
{
    list_uses(call, false);
}

void rest_get_schema_versions(struct rest_call *call)
{
    list_uses(call, true);
}
