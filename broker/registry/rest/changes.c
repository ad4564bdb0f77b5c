/* SPDX-License-Identifier: Apache-2.0 */
/* The routes that become a request to the registry: their rights, and their answers. */
#include "registry/rest/call.h"
#include "schema/json_print.h"

static const enum registry_right rights[] = {
    [REGISTRY_REGISTER] = RIGHT_REGISTER,
    [REGISTRY_LOOK_UP] = RIGHT_READ,
    [REGISTRY_CHECK] = RIGHT_READ,
    [REGISTRY_DELETE_VERSION] = RIGHT_DELETE,
    [REGISTRY_DELETE_SUBJECT] = RIGHT_DELETE,
    [REGISTRY_SET_CONFIG] = RIGHT_CONFIGURE,
    [REGISTRY_DELETE_CONFIG] = RIGHT_CONFIGURE,
    [REGISTRY_SET_MODE] = RIGHT_SET_MODE,
    [REGISTRY_DELETE_MODE] = RIGHT_SET_MODE,
};

/* ---- answers ---- */

static void print_verdict(struct rest_call *call, const struct text *reasons)
{
    struct text *body = &call->response->body;
    text_add(body, "{\"is_compatible\":%s", reasons->size == 0 ? "true" : "false");
    body->failed = body->failed || reasons->failed;
    if (rest_flag(call, "verbose")) {
        json_print_word(body, ",\"messages\":[");
        for (size_t at = 0; at < reasons->size;) {
            size_t size = strcspn(reasons->bytes + at, "\n");
            json_print_word(body, at == 0 ? "" : ",");
            rest_print_text(body, slice_from(reasons->bytes + at, size));
            at += size + 1;
        }
        json_print_word(body, "]");
    }
    json_print_word(body, "}");
}

static void answer_found(struct rest_call *call, int32_t number)
{
    const struct registry_subject *subject = registry_subject_find(call->registry, call->subject);
    const struct registry_version *version = registry_version_find(subject, number, true);
    if (version == NULL)
        rest_refuse(call, CODE_NO_SCHEMA, "Schema not found");
    else
        rest_answer_schema(call, version->schema, version);
}

static void answer(struct rest_call *call, const struct registry_request *change)
{
    struct text *body = &call->response->body;
    switch (change->action) {
    case REGISTRY_LOOK_UP:
        answer_found(call, change->version);
        return;
    case REGISTRY_REGISTER:
        json_print_word(body, "{");
        rest_print_ids(body, change->id, &change->guid);
        text_add(body, ",\"version\":%d}", change->version);
        break;
    case REGISTRY_CHECK:
        print_verdict(call, &change->message);
        break;
    case REGISTRY_DELETE_VERSION:
        text_add_number(body, change->version);
        break;
    case REGISTRY_DELETE_SUBJECT:
        json_print_word(body, "[");
        for (uint32_t i = 0; i < change->version_count; i++)
            text_add(body, "%s%d", i == 0 ? "" : ",", change->versions[i]);
        json_print_word(body, "]");
        break;
    case REGISTRY_SET_CONFIG:
        rest_print_settings(body, "compatibility", &change->settings);
        break;
    case REGISTRY_SET_MODE:
        text_add(body, "{\"mode\":\"%s\"}", registry_mode_name(change->settings.mode));
        break;
    case REGISTRY_DELETE_CONFIG:
    case REGISTRY_DELETE_MODE:
        break; /* print_outgoing has printed the answer. */
    }
    rest_answer(call);
}

/* Answering frees the call, so the results are moved out of it first. */
static void changed(struct registry_request *request)
{
    struct rest_call *call = container_of(request, struct rest_call, change);
    struct registry_request change = *request;
    if (rest_resume(call)) {
        struct slice message = slice_from(change.message.bytes, change.message.size);
        message.size -= message.size > 0 && message.data[message.size - 1] == '\n';
        if (change.code == 0)
            answer(call, &change);
        else
            rest_refuse(call, change.code, "%.*s", SLICE_PRINT(message));
    }
    registry_request_done(&change);
}

/* A deletion answers with the setting that it removes. */
static void print_outgoing(struct rest_call *call)
{
    const struct registry_subject *subject =
        slice_is_null(call->subject) ? NULL : registry_subject_find(call->registry, call->subject);
    struct registry_settings in_force = registry_settings_in_force(call->registry, subject);
    struct registry_settings own =
        subject == NULL ? *registry_own_settings(call->registry) : subject->settings;
    own.compatibility = in_force.compatibility;
    if (call->change.action == REGISTRY_DELETE_CONFIG)
        rest_print_settings(&call->response->body, "compatibilityLevel", &own);
    else if (call->change.action == REGISTRY_DELETE_MODE)
        text_add(&call->response->body, "{\"mode\":\"%s\"}", registry_mode_name(in_force.mode));
}

/* ---- rights ---- */

/* False: the call was denied. */
static bool references_allowed(struct rest_call *call)
{
    const struct registry_reference *denied =
        registry_denied_reference(call->registry, &call->user, &call->change);
    if (denied != NULL)
        rest_deny(call, RIGHT_READ, denied->subject);
    return denied == NULL;
}

void rest_change(struct rest_call *call)
{
    struct registry_request *change = &call->change;
    if (!rest_demand(call, rights[change->action], call->subject) || !references_allowed(call) ||
        (!slice_is_null(call->word) && !rest_version_read(call, &change->version)))
        return;
    /* An alias sends this subject's clients to another one. */
    if (change->settings.alias.size > 0 &&
        !rest_demand(call, RIGHT_CONFIGURE, change->settings.alias))
        return;
    change->subject = call->subject;
    change->normalize = rest_flag(call, "normalize");
    change->with_deleted = rest_flag(call, "deleted");
    change->is_permanent = rest_flag(call, "permanent");
    change->is_forced = rest_flag(call, "force");
    change->principal = call->request.requester.principal;
    change->host = call->http->client;
    change->done = changed;
    print_outgoing(call);
    rest_suspend(call);
    registry_request_start(call->registry, change);
}
