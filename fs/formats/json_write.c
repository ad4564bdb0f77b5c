/* SPDX-License-Identifier: Apache-2.0 */
/* A record as one JSON object: the fields that `kcat -J` prints, in its order.
 *
 *   {"topic":"orders","partition":0,"offset":7,"tstype":"create","ts":1797739831020,
 *    "headers":["trace","1f","trace",null],"key":"order-42","payload":"paid"}
 *
 * Bytes that are no UTF-8, which JSON cannot hold, are in key_b64 and payload_b64, and in headers
 * {"b64":"..."}. */
#include "fs/formats/json.h"

#include "base/base64.h"

enum {
    FIELD_BYTES_MAX = 1024, /* Names of fields, and where the record stands. */
};

/* The same code writes a line and counts its bytes, so that the two cannot disagree. */
struct output {
    struct text *line; /* NULL: only `size` is wanted. */
    uint64_t size;
};

static inline void words_put(struct output *output, const char *words)
{
    size_t size = strlen(words);
    if (output->line != NULL)
        text_add_bytes(output->line, words, size);
    else
        output->size += size;
}

static void number_put(struct output *output, int64_t number)
{
    if (output->line != NULL) {
        text_add_number(output->line, number);
        return;
    }
    uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    size_t size = number < 0;
    for (; rest >= 10000; rest /= 10000)
        size += 4;
    output->size += size + 1 + (rest >= 10) + (rest >= 100) + (rest >= 1000);
}

static void escaped_put(struct output *output, struct slice bytes)
{
    if (output->line == NULL) {
        struct escape_count count = escapes_count(bytes, '"', json_letters);
        output->size += bytes.size + count.lettered + count.other * (JSON_ESCAPE_BYTES - 1);
        return;
    }
    escape_json(output->line, bytes);
}

static void base64_put(struct output *output, struct slice bytes)
{
    size_t size = BASE64_TEXT_BYTES(bytes.size) - 1;
    if (output->line == NULL) {
        output->size += size;
        return;
    }
    char *out = text_room(output->line, size);
    if (out == NULL)
        return;
    (void)base64_encode(bytes, out);
    output->line->size += size;
}

/* Ends the name of a field, and adds its value. */
static void field_put(struct output *output, struct slice bytes)
{
    if (slice_is_null(bytes)) {
        words_put(output, "\":null");
    } else if (text_is_utf8(bytes)) {
        words_put(output, "\":\"");
        escaped_put(output, bytes);
        words_put(output, "\"");
    } else {
        words_put(output, "_b64\":\"");
        base64_put(output, bytes);
        words_put(output, "\"");
    }
}

static void header_part_put(struct output *output, struct slice bytes)
{
    if (slice_is_null(bytes)) {
        words_put(output, "null");
    } else if (text_is_utf8(bytes)) {
        words_put(output, "\"");
        escaped_put(output, bytes);
        words_put(output, "\"");
    } else {
        words_put(output, "{\"b64\":\"");
        base64_put(output, bytes);
        words_put(output, "\"}");
    }
}

static void headers_put(struct output *output, const struct record *record)
{
    struct slice rest = record->headers, key, value;
    words_put(output, ",\"headers\":[");
    for (bool is_first = true; record_header_next(&rest, &key, &value); is_first = false) {
        if (!is_first)
            words_put(output, ",");
        header_part_put(output, key);
        words_put(output, ",");
        header_part_put(output, value);
    }
    words_put(output, "]");
}

static void head_put(struct output *output, const struct record_place *place,
                     const struct record *record)
{
    words_put(output, "{\"topic\":\"");
    words_put(output, place->topic);
    words_put(output, "\",\"partition\":");
    number_put(output, place->partition);
    words_put(output, ",\"offset\":");
    number_put(output, record->offset);
    if (place->has_append_time)
        words_put(output, ",\"tstype\":\"logappend\",\"ts\":");
    else
        words_put(output, ",\"tstype\":\"create\",\"ts\":");
    number_put(output, record->timestamp);
    if (record->header_count > 0)
        headers_put(output, record);
}

void json_head_write(const struct record_place *place, const struct record *record,
                     struct text *line)
{
    head_put(&(struct output){.line = line}, place, record);
}

void json_field_write(struct slice bytes, struct text *line)
{
    field_put(&(struct output){.line = line}, bytes);
}

static void record_put(struct output *output, const struct record_place *place,
                       const struct record *record)
{
    head_put(output, place, record);
    words_put(output, ",\"key");
    field_put(output, record->key);
    words_put(output, ",\"payload");
    field_put(output, record->value);
    words_put(output, "}\n");
}

static void json_write(const struct record_place *place, const struct record *record,
                       struct text *line)
{
    record_put(&(struct output){.line = line}, place, record);
}

static uint64_t json_written_size(const struct record_place *place, const struct record *record)
{
    struct output output = {0};
    record_put(&output, place, record);
    return output.size;
}

const struct record_format json_format = {
    .expansion = JSON_ESCAPE_BYTES,
    .extra_bytes = FIELD_BYTES_MAX,
    .write = json_write,
    .written_size = json_written_size,
    .read = json_read,
    .is_decided = json_is_decided,
};
