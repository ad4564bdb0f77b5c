/* SPDX-License-Identifier: Apache-2.0 */
/* Schemas and settings as the API shows them. */
#include "registry/rest/call.h"
#include "schema/json_print.h"

#include <ctype.h>

enum { GUID_TEXT_BYTES = 36 };

static const char digits[] = "0123456789abcdef";

static bool has_dash_before(size_t byte)
{
    return byte == 4 || byte == 6 || byte == 8 || byte == 10;
}

bool rest_guid_parse(struct slice text, struct uuid *ret_guid)
{
    const uint8_t *next = text.data;
    if (text.size != GUID_TEXT_BYTES)
        return false;
    for (size_t i = 0; i < UUID_BYTES; i++, next += 2) {
        if (has_dash_before(i) && *next != '-')
            return false;
        next += has_dash_before(i);
        if (!isxdigit(next[0]) || !isxdigit(next[1]))
            return false;
        ret_guid->bytes[i] = (uint8_t)((strchr(digits, tolower(next[0])) - digits) << 4 |
                                       (strchr(digits, tolower(next[1])) - digits));
    }
    return true;
}

void rest_print_ids(struct text *text, int32_t id, const struct uuid *guid)
{
    char letters[GUID_TEXT_BYTES], *next = letters;
    for (size_t i = 0; i < UUID_BYTES; i++) {
        if (has_dash_before(i))
            *next++ = '-';
        *next++ = digits[guid->bytes[i] >> 4];
        *next++ = digits[guid->bytes[i] & 15];
    }
    json_print_word(text, "\"id\":");
    text_add_number(text, id);
    json_print_word(text, ",\"guid\":");
    json_print_string(text, slice_from(letters, sizeof letters));
}

void rest_print_head(struct text *text, const struct registry_schema *schema,
                     const struct registry_version *version)
{
    json_print_word(text, "{");
    if (version != NULL) {
        json_print_word(text, "\"subject\":");
        rest_print_text(text, version->subject->name);
        text_add(text, ",\"version\":%d,%s", version->number,
                 version->is_deleted ? "\"deleted\":true," : "");
    }
    rest_print_ids(text, schema->id, &schema->guid);
    json_print_word(text, ",\"schemaType\":");
    json_print_string(text, slice_of(schema_format_name(schema->format)));
    for (uint32_t i = 0; i < schema->reference_count; i++) {
        json_print_word(text, i == 0 ? ",\"references\":[{\"name\":" : ",{\"name\":");
        rest_print_text(text, schema->references[i].name);
        json_print_word(text, ",\"subject\":");
        rest_print_text(text, schema->references[i].subject);
        text_add(text, ",\"version\":%d}", schema->references[i].version);
    }
    json_print_word(text, schema->reference_count > 0 ? "],\"schema\":" : ",\"schema\":");
}

void rest_print_settings(struct text *text, const char *level_name,
                         const struct registry_settings *settings)
{
    const struct {
        const char *name;
        struct slice value;
    } members[] = {{level_name, settings->compatibility},
                   {"compatibilityPolicy", settings->policy},
                   {"alias", settings->alias}};
    const char *separator = "";
    json_print_word(text, "{");
    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        if (slice_is_null(members[i].value))
            continue;
        text_add(text, "%s\"%s\":", separator, members[i].name);
        rest_print_text(text, members[i].value);
        separator = ",";
    }
    if (settings->normalize >= 0)
        text_add(text, "%s\"normalize\":%s", separator, settings->normalize > 0 ? "true" : "false");
    json_print_word(text, "}");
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
    if (schema_print(call->load.schema, SCHEMA_FORM_SERIALIZED, &serialized) == ERROR_NONE)
        print_tail(call, slice_from(serialized.bytes, serialized.size));
    else
        call->response->body.failed = true;
    text_done(&serialized);
    schema_release(call->load.schema);
}

static void loaded(struct registry_load *load)
{
    struct rest_call *call = container_of(load, struct rest_call, load);
    struct schema *schema = load->error == ERROR_NONE ? load->schema : NULL;
    if (!rest_resume(call))
        schema_release(schema);
    else if (load->error == ERROR_NONE)
        rest_work(call, serialize, rest_answer);
    else if (load->error == ERROR_NOT_FOUND)
        rest_refuse(call, CODE_NO_SCHEMA, "Schema not found");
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
        rest_print_head(&call->response->body, schema, version);
    if (schema->format != SCHEMA_PROTOBUF ||
        !slice_equals_text(http_request_parameter(call->http, "format"), "serialized")) {
        print_tail(call, schema->text);
        rest_answer(call);
        return;
    }
    rest_suspend(call);
    call->load = (struct registry_load){.tag = {.id = schema->id}, .done = loaded};
    /* In a context the same id stands for another schema. */
    if (registry_schema_find(call->registry, &call->load.tag) != schema)
        call->load.tag = (struct schema_tag){.guid = schema->guid};
    registry_load_start(call->registry, &call->load);
}
