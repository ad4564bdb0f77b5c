/* SPDX-License-Identifier: Apache-2.0 */
/* Schemas and settings as the API shows them. */
#include "base/escape.h"
#include "base/hex.h"
#include "registry/rest/call.h"
#include "registry/settings.h"
#include "schema/json_print.h"

static void ids_print(struct text *text, int32_t id, const struct uuid *guid)
{
    char letters[GUID_TEXT_SIZE];
    json_print_word(text, "\"id\":");
    text_add_number(text, id);
    json_print_word(text, ",\"guid\":");
    json_print_string(text, guid_write(guid->bytes, letters));
}

static void references_print(struct text *text, const struct registry_schema *schema,
                             bool qualifies)
{
    for (uint32_t i = 0; i < schema->reference_count; i++) {
        struct slice subject = schema->references[i].subject;
        json_print_word(text, i == 0 ? ",\"references\":[{\"name\":" : ",{\"name\":");
        rest_print_text(text, schema->references[i].name);
        json_print_word(text, ",\"subject\":\"");
        if (qualifies && context_of(subject).size == 0)
            escape_json(text, schema->context);
        escape_json(text, subject);
        text_add(text, "\",\"version\":%d}", schema->references[i].version);
    }
    json_print_word(text, "]");
}

/* An id counts as deleted only if all its versions are. NULL: it has none. */
static const struct registry_version *version_for_id(const struct registry_schema *schema)
{
    const struct registry_version *version = NULL;
    list_each(struct registry_version, other, &schema->versions, of_schema) {
        version = other;
        if (!version->is_deleted)
            break;
    }
    return version;
}

void rest_print_head(struct rest_call *call, const struct registry_schema *schema,
                     const struct registry_version *version)
{
    struct text *text = &call->response->body;
    json_print_word(text, "{");
    if (version != NULL) {
        json_print_word(text, "\"subject\":");
        rest_print_text(text, version->subject->name);
        json_print_word(text, ",\"version\":");
        json_print_integer(text, version->number);
        json_print_word(text, ",");
    }
    const struct registry_version *dated = version != NULL ? version : version_for_id(schema);
    if (dated != NULL) {
        json_print_word(text, "\"ts\":");
        json_print_integer(text, dated->timestamp_ms);
        json_print_word(text, dated->is_deleted ? ",\"deleted\":true," : ",\"deleted\":false,");
    }
    ids_print(text, schema->id, &schema->guid);
    json_print_word(text, ",\"schemaType\":");
    json_print_string(text, slice_of(schema_format_name(schema->format)));
    /* Without a subject in the answer, a client cannot know the context of the references. */
    if (schema->reference_count > 0)
        references_print(text, schema,
                         version == NULL || slice_equals_text(http_request_parameter(
                                                                  call->http, "referenceFormat"),
                                                              "qualified"));
    contract_print(schema->contract, text);
    if (rest_flag(call, "fetchMaxId"))
        text_add(text, ",\"maxId\":%d", registry_highest_id(call->registry));
    json_print_word(text, ",\"schema\":");
}

void rest_print_settings(struct text *text, const char *level_name,
                         const struct registry_settings *settings)
{
    size_t begin = text->size;
    settings_print(settings, level_name, text);
    json_print_word(text, text->size == begin ? ",}" : "}");
    if (!text->failed)
        text->bytes[begin] = '{'; /* In place of the first comma. */
}

static void print_tail(struct rest_call *call, struct slice schema)
{
    struct text *body = &call->response->body;
    if (call->is_bare) {
        text_add_bytes(body, schema.data, schema.size);
        return;
    }
    rest_print_text(body, schema);
    json_print_word(body, "}");
}

static void serialize(struct work *work)
{
    struct rest_call *call = container_of(work, struct rest_call, work);
    struct text serialized = {0};
    call->load.error = schema_print(call->load.schema, call->form, &serialized);
    if (call->load.error == ERROR_NONE)
        print_tail(call, slice_from(serialized.bytes, serialized.size));
    else
        call->response->body.failed = true;
    text_done(&serialized);
    schema_release(call->load.schema);
}

static void serialized_answer(struct rest_call *call)
{
    if (call->load.error == ERROR_TOO_LARGE)
        rest_refuse(call, CODE_TOO_LARGE, "The schema is too large or too deep for this format");
    else
        rest_answer(call);
}

static void loaded(struct registry_load *load)
{
    struct rest_call *call = container_of(load, struct rest_call, load);
    struct schema *schema = load->error == ERROR_NONE ? load->schema : NULL;
    if (!rest_resume(call))
        schema_release(schema);
    else if (load->error == ERROR_NONE)
        rest_work(call, serialize, serialized_answer);
    else if (load->error == ERROR_MALFORMED || load->error == ERROR_TOO_LARGE)
        rest_refuse(call, CODE_BAD_SCHEMA, "Schema %d cannot be parsed: %s", load->id,
                    load->problem.reason);
    else
        rest_refuse_for_store(call, load->error);
}

void rest_answer_schema(struct rest_call *call, const struct registry_schema *schema,
                        const struct registry_version *version)
{
    if (!call->is_bare)
        rest_print_head(call, schema, version);
    struct slice format = http_request_parameter(call->http, "format");
    call->form = SCHEMA_FORM_STORED;
    if (schema->format == SCHEMA_PROTOBUF && slice_equals_text(format, "serialized"))
        call->form = SCHEMA_FORM_SERIALIZED;
    if (schema->format == SCHEMA_AVRO && slice_equals_text(format, "resolved"))
        call->form = SCHEMA_FORM_RESOLVED;
    if (call->form == SCHEMA_FORM_STORED) {
        print_tail(call, schema->text);
        rest_answer(call);
        return;
    }
    rest_suspend(call);
    call->load = (struct registry_load){.done = loaded};
    registry_load_known(call->registry, &call->load, schema);
}
