/* SPDX-License-Identifier: Apache-2.0 */
/* Walks the checked text without blanks. The records keep the spelling of their values. */
#include "fs/web/produce_body.h"

#include "base/json_walk.h"
#include "base/memory.h"
#include "base/typed_text.h"
#include "fs/web/syntax.h"
#include "schema/json_print.h"
#include "schema/json_scan.h"

#include <stdio.h>

enum { RECORDS_MAX = 200000 };

/* Takes a name or a value off the inside of an object or array, with the separator behind it. */
static struct slice item_take(struct slice *rest)
{
    struct slice item = json_value_take(rest);
    (void)json_token_take(rest);
    return item;
}

/* Null: the value does not begin with that bracket. */
static struct slice inside_of(struct slice value, uint8_t bracket)
{
    return value.size >= 2 && value.data[0] == bracket ? slice_from(value.data + 1, value.size - 2)
                                                       : SLICE_NULL;
}

static enum error record_refuse(struct produce_body *body, const char *why)
{
    (void)snprintf(body->reason, sizeof body->reason, "record %zu: %s", body->count + 1, why);
    return ERROR_MALFORMED;
}

static void field_write(struct produce_body *body, const char *start, struct slice value)
{
    json_print_word(&body->lines, start);
    json_print_word(&body->lines, body->is_binary ? "_b64\":" : "\":");
    if (body->is_binary || slice_equals_text(value, "null"))
        text_add_bytes(&body->lines, value.data, value.size);
    else
        json_print_string(&body->lines, value);
}

static enum error record_read(struct produce_body *body, struct slice record)
{
    struct slice key = slice_of("null"), value = key, members = inside_of(record, '{');
    int64_t partition = -1;
    if (slice_is_null(members))
        return record_refuse(body, "it is not an object");
    while (members.size > 0) {
        struct slice name = item_take(&members);
        struct slice field = item_take(&members);
        if (slice_equals_text(name, "\"key\""))
            key = field;
        else if (slice_equals_text(name, "\"value\""))
            value = field;
        else if (!slice_equals_text(name, "\"partition\""))
            return record_refuse(body, "the only fields are key, value and partition");
        else if (!slice_equals_text(field, "null") &&
                 (!decimal_take(&field, &partition) || field.size > 0 || partition > INT32_MAX))
            return record_refuse(body, "partition is not the number of a partition");
    }
    int32_t wanted = body->partition >= 0 ? body->partition : (int32_t)partition;
    if (wanted > body->highest_partition)
        body->highest_partition = wanted;
    body->receipts[body->count++].wanted_partition = wanted;
    field_write(body, "{\"key", key);
    field_write(body, ",\"payload", value);
    json_print_word(&body->lines, "}\n");
    return body->lines.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* Null: the body has no such array, or two. The other members name schemas, which JSON and binary
 * records do not have. */
static struct slice records_find(struct slice json)
{
    struct slice records = SLICE_NULL;
    for (struct slice members = inside_of(json, '{'); members.size > 0;) {
        struct slice name = item_take(&members);
        struct slice value = item_take(&members);
        if (!slice_equals_text(name, "\"records\""))
            continue;
        if (!slice_is_null(records))
            return SLICE_NULL;
        records = value;
    }
    return inside_of(records, '[');
}

static enum error records_read(struct produce_body *body, struct slice records)
{
    size_t count = 0;
    for (struct slice rest = records; rest.size > 0; count++)
        (void)item_take(&rest);
    if (slice_is_null(records) || count > RECORDS_MAX) {
        (void)snprintf(
            body->reason, sizeof body->reason,
            "the body must be {\"records\":[{\"value\":...},...]}, with at most %d records",
            RECORDS_MAX);
        return count > 0 ? ERROR_TOO_LARGE : ERROR_MALFORMED;
    }
    body->receipts = memory_allocate_array(count + 1, sizeof *body->receipts);
    enum error error = body->receipts == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    while (error == ERROR_NONE && records.size > 0)
        error = record_read(body, item_take(&records));
    return error;
}

enum error produce_body_read(struct produce_body *body, struct slice json)
{
    struct text compact = {0};
    struct schema_problem problem;
    body->highest_partition = -1;
    enum error error =
        json_compact(json.size == 0 ? SLICE_EMPTY : typed_without_mark(json), &compact, &problem);
    if (error == ERROR_NONE) {
        error = records_read(body, records_find(slice_from(compact.bytes, compact.size)));
    } else if (error != ERROR_OUT_OF_MEMORY) {
        (void)snprintf(body->reason, sizeof body->reason, "%.250s", problem.reason);
        error = ERROR_MALFORMED;
    }
    text_done(&compact);
    return error;
}

void produce_body_done(struct produce_body *body)
{
    text_done(&body->lines);
    memory_free(body->receipts);
}
