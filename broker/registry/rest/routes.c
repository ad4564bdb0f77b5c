/* SPDX-License-Identifier: Apache-2.0 */
/* The table of routes, and the steps between a login and a route's handler. */
#include "http/server.h"
#include "registry/rest/call.h"

#include <strings.h>

#define GET(pattern_, handle_)                                                                     \
    .method = HTTP_METHOD_GET, .pattern = (pattern_), .handle = (handle_),                         \
    .operation = "ReadSchemas"
#define CHANGE(method_, pattern_, action_, operation_)                                             \
    .method = HTTP_METHOD_##method_, .pattern = (pattern_), .handle = rest_change,                 \
    .action = REGISTRY_##action_, .operation = (operation_)

static const struct rest_route routes[] = {
    {GET("schemas/ids/*", rest_get_schema), .is_immediate = true},
    {GET("schemas/ids/*/schema", rest_get_schema_text), .is_immediate = true},
    {GET("schemas/ids/*/subjects", rest_get_schema_subjects)},
    {GET("schemas/ids/*/versions", rest_get_schema_versions)},
    {GET("schemas/guids/*", rest_get_schema), .is_immediate = true},
    {GET("schemas/guids/*/ids", rest_get_schema_ids)},
    {GET("schemas/types", rest_get_types), .is_immediate = true},
    {GET("schemas", rest_get_schemas)},
    {GET("subjects", rest_get_subjects)},
    {GET("subjects/S/versions", rest_get_versions)},
    {GET("subjects/S/versions/*", rest_get_version)},
    {GET("subjects/S/versions/*/schema", rest_get_version_text)},
    {GET("subjects/S/versions/*/referencedby", rest_get_referrers)},
    {CHANGE(POST, "subjects/S/versions", REGISTER, "RegisterSchema")},
    {CHANGE(POST, "subjects/S", LOOK_UP, "ReadSchemas")},
    {CHANGE(DELETE, "subjects/S", DELETE_SUBJECT, "DeleteSubject")},
    {CHANGE(DELETE, "subjects/S/versions/*", DELETE_VERSION, "DeleteSchemaVersion")},
    {CHANGE(POST, "compatibility/subjects/S/versions", CHECK, "ReadSchemas")},
    {CHANGE(POST, "compatibility/subjects/S/versions/*", CHECK, "ReadSchemas")},
    {GET("config", rest_get_config)},
    {GET("config/S", rest_get_config)},
    {CHANGE(PUT, "config", SET_CONFIG, "SetSchemaConfig")},
    {CHANGE(PUT, "config/S", SET_CONFIG, "SetSchemaConfig")},
    {CHANGE(DELETE, "config", DELETE_CONFIG, "DeleteSchemaConfig")},
    {CHANGE(DELETE, "config/S", DELETE_CONFIG, "DeleteSchemaConfig")},
    {GET("mode", rest_get_mode)},
    {GET("mode/S", rest_get_mode)},
    {CHANGE(PUT, "mode", SET_MODE, "SetSchemaMode")},
    {CHANGE(PUT, "mode/S", SET_MODE, "SetSchemaMode")},
    {CHANGE(DELETE, "mode", DELETE_MODE, "DeleteSchemaMode")},
    {CHANGE(DELETE, "mode/S", DELETE_MODE, "DeleteSchemaMode")},
    {GET("", rest_get_root), .is_immediate = true},
    {GET("contexts", rest_get_contexts), .is_immediate = true},
    {GET("v1/metadata/id", rest_get_cluster), .is_immediate = true},
    /* New serializers ask for these before they fall back to the topic's name. */
    {GET("associations/resources/*/*", rest_get_associations), .is_immediate = true},
    {GET("associations/resources/*", rest_get_associations), .is_immediate = true},
    {GET("associations/subjects/*", rest_get_associations), .is_immediate = true},
};

/* ---- parameters ---- */

static bool equals_in_any_case(struct slice text, const char *word)
{
    return text.size == strlen(word) && strncasecmp((const char *)text.data, word, text.size) == 0;
}

bool rest_flag(const struct rest_call *call, const char *name)
{
    return equals_in_any_case(http_request_parameter(call->http, name), "true");
}

bool rest_number_parse(struct slice text, int32_t *ret_number)
{
    int64_t number = 0;
    if (slice_equals_text(text, "-1")) {
        *ret_number = -1;
        return true;
    }
    for (size_t i = 0; i < text.size; i++) {
        number = number * 10 + text.data[i] - '0';
        if (text.data[i] < '0' || text.data[i] > '9' || number > INT32_MAX)
            return false;
    }
    *ret_number = (int32_t)number;
    return text.size > 0;
}

bool rest_version_read(struct rest_call *call, int32_t *ret_version)
{
    *ret_version = -1;
    if (equals_in_any_case(call->word, "latest") ||
        (rest_number_parse(call->word, ret_version) && *ret_version != 0))
        return true;
    rest_refuse(call, CODE_BAD_VERSION,
                "'%.*s' is no version: use a number from 1 to 2147483647, or latest",
                SLICE_PRINT(call->word));
    return false;
}

static bool paging_read(struct rest_call *call)
{
    struct slice offset = http_request_parameter(call->http, "offset");
    struct slice limit = http_request_parameter(call->http, "limit");
    int32_t skipped = 0, shown = -1;
    if ((offset.size > 0 && !rest_number_parse(offset, &skipped)) ||
        (limit.size > 0 && !rest_number_parse(limit, &shown)))
        return false;
    call->skipped_left = skipped;
    call->shown_left = shown < 0 ? INT64_MAX : shown;
    return true;
}

/* ---- steps ---- */

static bool matches(struct rest_call *call, const char *pattern)
{
    const struct http_request *http = call->http;
    size_t at = 0;
    call->subject = call->word = SLICE_NULL;
    for (; *pattern != '\0'; at++) {
        struct slice wanted = slice_from(pattern, strcspn(pattern, "/"));
        if (at == http->segment_count)
            return false;
        if (*pattern == 'S')
            call->subject = http->segments[at];
        else if (*pattern == '*')
            call->word = http->segments[at];
        else if (!slice_equals(wanted, http->segments[at]))
            return false;
        pattern += wanted.size + (pattern[wanted.size] == '/');
    }
    return at == http->segment_count;
}

static bool is_for_settings(const struct rest_call *call)
{
    return slice_equals_text(call->http->segments[0], "config") ||
           slice_equals_text(call->http->segments[0], "mode");
}

/* An alias stands for another subject, whose rights then count. False: out of memory. */
static bool alias_follow(struct rest_call *call)
{
    if (slice_is_null(call->subject) || is_for_settings(call))
        return true;
    const struct registry_subject *subject = registry_subject_find(call->registry, call->subject);
    if (subject != NULL && subject->settings.alias.size > 0)
        call->subject = arena_copy(&call->request.arena, subject->settings.alias);
    return !slice_is_null(call->subject);
}

static void refreshed(struct registry_wait *wait, enum error error)
{
    struct rest_call *call = container_of(wait, struct rest_call, wait);
    if (!rest_resume(call))
        return;
    call->is_refreshed = true;
    if (error == ERROR_NONE && !alias_follow(call))
        error = ERROR_OUT_OF_MEMORY;
    if (error != ERROR_NONE)
        rest_refuse_for_store(call, error);
    else if (http_server_is_behind(call->rest->server)) /* One refresh may end for many calls. */
        rest_refuse(call, CODE_UNAVAILABLE, "Too many large answers at once: try again");
    else
        call->route->handle(call);
}

void rest_refresh(struct rest_call *call)
{
    rest_suspend(call);
    call->wait.done = refreshed;
    registry_refresh(call->registry, &call->wait);
}

static void body_read(struct work *work)
{
    struct rest_call *call = container_of(work, struct rest_call, work);
    call->body_code =
        rest_body_read(call->http->body, &call->request.arena, &call->change, &call->problem);
}

static void body_was_read(struct rest_call *call)
{
    if (call->body_code == 0)
        rest_refresh(call);
    else
        rest_refuse(call, (int32_t)call->body_code, "%s", call->problem.reason);
}

/* False: the call was refused. */
static bool subject_check(struct rest_call *call)
{
    struct slice hint = http_request_parameter(call->http, "subject");
    if (!rest_subject_unqualify(&call->subject) || !rest_subject_unqualify(&hint)) {
        rest_refuse(call, CODE_BAD_SUBJECT, "Contexts are not supported");
        return false;
    }
    if (slice_is_null(call->subject))
        return true;
    if (call->subject.size == 0 && is_for_settings(call)) {
        call->subject = SLICE_NULL; /* The default context is the whole registry. */
        return true;
    }
    if (call->subject.size > 0 && text_is_utf8(call->subject) &&
        memchr(call->subject.data, '\0', call->subject.size) == NULL)
        return true;
    rest_refuse(call, CODE_BAD_SUBJECT, "A subject must be text in UTF-8");
    return false;
}

void rest_route(struct rest_call *call)
{
    enum http_method method = call->http->method;
    bool has_path = false;
    for (size_t i = 0; call->route == NULL && i < sizeof routes / sizeof *routes; i++) {
        bool is_match = matches(call, routes[i].pattern);
        has_path = has_path || is_match;
        if (is_match && routes[i].method == method)
            call->route = &routes[i];
    }
    if (call->route == NULL) {
        rest_refuse(call, has_path ? CODE_BAD_METHOD : CODE_NO_ROUTE,
                    has_path ? "HTTP 405 Method Not Allowed" : "HTTP 404 Not Found");
        return;
    }
    if (!subject_check(call))
        return;
    call->change.action = call->route->action;
    call->change.settings.normalize = -1;
    if (!paging_read(call))
        rest_refuse(call, CODE_BAD_REQUEST, "offset and limit must be whole numbers");
    else if (method == HTTP_METHOD_POST || method == HTTP_METHOD_PUT)
        rest_work(call, body_read, body_was_read);
    else if (call->route->is_immediate)
        call->route->handle(call);
    else
        rest_refresh(call);
}
