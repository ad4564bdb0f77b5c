/* SPDX-License-Identifier: Apache-2.0 */
/* The routes that become a request to the registry: their rights, and their answers. */
#include "registry/rest/call.h"
#include "registry/settings.h"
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
    [REGISTRY_DELETE_CONTEXT] = RIGHT_DELETE,
};

enum { OLD_SCHEMA_BYTES_MAX = 4 << 10 };

/* A PUT with a null mode deletes the mode, and also succeeds if none is set. */
static bool clears_mode(const struct rest_call *call)
{
    return call->route->action == REGISTRY_SET_MODE && call->change.action == REGISTRY_DELETE_MODE;
}

/* ---- answers ---- */

/* Confluent's registry ends the reasons with these lines, and programs search for them. */
static void reasons_complete(struct rest_call *call, struct registry_request *change)
{
    struct text *reasons = &change->message;
    const struct registry_version *old = registry_version_find(
        registry_subject_find(call->registry, change->subject), change->version, true);
    if (reasons->size == 0 || old == NULL)
        return;
    text_add(reasons, "%s{oldSchemaVersion: %d}\n",
             reasons->bytes[reasons->size - 1] == '\n' ? "" : "\n", old->number);
    if (old->schema->text.size <= OLD_SCHEMA_BYTES_MAX &&
        registry_allows(&call->user, RIGHT_READ, change->subject)) {
        size_t begin = reasons->size;
        text_add(reasons, "{oldSchema: '%.*s'}\n", SLICE_PRINT(old->schema->text));
        for (size_t i = begin; i + 1 < reasons->size; i++) {
            if (reasons->bytes[i] == '\n')
                reasons->bytes[i] = ' ';
        }
    }
    struct slice level = registry_settings_in_force(call->registry, change->subject).compatibility;
    text_add(reasons, "{validateFields: 'false', compatibility: '%.*s'}\n", SLICE_PRINT(level));
}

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

/* A serializer runs the rules that this answer has, so the id alone would not do. */
static void answer_version(struct rest_call *call, const struct registry_request *change)
{
    const struct registry_version *version = registry_version_find(
        registry_subject_find(call->registry, change->subject), change->version, true);
    if (version != NULL && version->schema->id == change->id)
        rest_answer_schema(call, version->schema, version);
    else if (change->action == REGISTRY_LOOK_UP)
        rest_refuse(call, CODE_NO_SCHEMA, "Schema not found");
    else
        rest_refuse(call, CODE_STORE_FAILED,
                    "The version is stored, but cannot be read yet: repeating the request is safe");
}

static void answer(struct rest_call *call, const struct registry_request *change)
{
    struct text *body = &call->response->body;
    switch (change->action) {
    case REGISTRY_LOOK_UP:
    case REGISTRY_REGISTER:
        answer_version(call, change);
        return;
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
    case REGISTRY_DELETE_CONTEXT:
        call->response->status = 204;
        break;
    case REGISTRY_SET_MODE:
        text_add(body, "{\"mode\":\"%s\"}", registry_mode_name(change->settings.mode));
        break;
    case REGISTRY_SET_CONFIG:
    case REGISTRY_DELETE_CONFIG:
    case REGISTRY_DELETE_MODE:
        break; /* print_outgoing has printed the answer. */
    }
    rest_answer(call);
}

/* A look-up without a context goes on in the next context that has the subject. */
static void look_up_elsewhere(struct rest_call *call)
{
    const struct registry_subject *next =
        registry_namesake_next(call->registry, call->change.subject);
    if (next != NULL)
        call->change.subject = arena_copy(&call->request.arena, next->name);
    if (slice_is_null(call->change.subject)) {
        rest_refuse(call, CODE_UNAVAILABLE, "Out of memory");
    } else if (next != NULL &&
               registry_denied_reference(call->registry, &call->user, &call->change) == NULL) {
        call->change.message = (struct text){0};
        rest_suspend(call);
        registry_request_start(call->registry, &call->change);
    } else if (call->absence_code == CODE_NO_SUBJECT) {
        rest_refuse(call, CODE_NO_SUBJECT, "Subject '%.*s' not found.", SLICE_PRINT(call->subject));
    } else {
        rest_refuse(call, CODE_NO_SCHEMA, "Schema not found");
    }
}

/* A verbose check gives the schema's fault as the reason against it. */
static void answer_invalid(struct rest_call *call, struct slice fault)
{
    struct text reason = {0};
    text_add(&reason, "Invalid schema: %.*s", SLICE_PRINT(fault));
    print_verdict(call, &reason);
    text_done(&reason);
    rest_answer(call);
}

static void refuse(struct rest_call *call, const struct registry_request *change)
{
    struct slice message = slice_from(change->message.bytes, change->message.size);
    bool is_absent = change->code == CODE_NO_SUBJECT || change->code == CODE_NO_SCHEMA;
    message.size -= message.size > 0 && message.data[message.size - 1] == '\n';
    if (is_absent && change->action == REGISTRY_LOOK_UP && context_of(change->subject).size == 0)
        call->absence_code = change->code;
    if (change->code == CODE_INCOMPATIBLE && change->message.failed)
        rest_refuse(call, CODE_UNAVAILABLE, "Out of memory");
    else if (call->absence_code != 0 && (is_absent || change->code == CODE_BAD_SCHEMA))
        look_up_elsewhere(call);
    else if (change->code == CODE_BAD_SCHEMA && change->action == REGISTRY_CHECK &&
             rest_flag(call, "verbose"))
        answer_invalid(call, message);
    else if (is_absent && clears_mode(call))
        answer(call, change);
    else if (change->code == CODE_INCOMPATIBLE)
        rest_refuse(call, change->code,
                    "Schema being registered is incompatible with an earlier schema for subject "
                    "\"%.*s\", details: [%.*s]",
                    SLICE_PRINT(call->subject), SLICE_PRINT(message));
    else
        rest_refuse(call, change->code, "%.*s", SLICE_PRINT(message));
}

/* Answering frees the call, so the results are moved out of it first. */
static void changed(struct registry_request *request)
{
    struct rest_call *call = container_of(request, struct rest_call, change);
    struct registry_request change = *request;
    if (rest_resume(call)) {
        if (change.code == CODE_INCOMPATIBLE ||
            (change.code == 0 && change.action == REGISTRY_CHECK))
            reasons_complete(call, &change);
        (change.code == 0 ? answer : refuse)(call, &change);
    }
    registry_request_done(&change);
}

/* A deletion answers with the setting that it removes, and an update with the whole new config. */
static void print_outgoing(struct rest_call *call)
{
    struct registry_settings in_force = registry_settings_in_force(call->registry, call->subject);
    struct registry_settings own = *registry_own_settings(call->registry, call->subject);
    if (call->change.action == REGISTRY_SET_CONFIG) {
        (void)settings_update(&own, &call->change);
        rest_print_settings(&call->response->body, "compatibility", &own);
    } else if (call->change.action == REGISTRY_DELETE_CONFIG) {
        own.compatibility = in_force.compatibility;
        rest_print_settings(&call->response->body, "compatibilityLevel", &own);
    } else if (clears_mode(call)) {
        json_print_word(&call->response->body, "{\"mode\":null}");
    } else if (call->change.action == REGISTRY_DELETE_MODE) {
        text_add(&call->response->body, "{\"mode\":\"%s\"}", registry_mode_name(in_force.mode));
    }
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
    change->subject = call->subject;
    if (!rest_demand(call, rights[change->action], call->subject) || !references_allowed(call) ||
        (!slice_is_null(call->word) && !rest_version_read(call, &change->version)))
        return;
    /* An alias sends this subject's clients to another one. */
    if (change->settings.alias.size > 0 &&
        !rest_demand(call, RIGHT_CONFIGURE, change->settings.alias))
        return;
    /* Skipping the check is as good as setting the level NONE. */
    if (change->action == REGISTRY_REGISTER && rest_flag(call, "force") &&
        !rest_demand(call, RIGHT_CONFIGURE, call->subject))
        return;
    change->is_recursive = rest_flag(call, "recursive") && !clears_mode(call);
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
