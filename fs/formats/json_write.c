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

#include <stdio.h>

enum {
    PREFIX_BYTES = 400,     /* A topic's name has at most 249. */
    FIELD_BYTES_MAX = 1024, /* Names of fields, and where the record stands. */
    ESCAPE_BYTES = 6,       /* \u0000 */
    CONTROL_CHARACTERS = 0x20,
};

static size_t escape_write(char *out, uint8_t byte)
{
    static const char letters[CONTROL_CHARACTERS] = {
        ['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r',
    };
    char letter = byte < CONTROL_CHARACTERS ? letters[byte] : (char)byte;
    out[0] = '\\';
    if (letter != 0) {
        out[1] = letter;
        return 2;
    }
    memcpy(out + 1, "u00", 3);
    out[4] = (char)('0' + (byte >> 4));
    out[5] = "0123456789abcdef"[byte & 15];
    return ESCAPE_BYTES;
}

static void string_write(struct slice bytes, struct text *line)
{
    text_add_bytes(line, "\"", 1);
    for (size_t at = 0; at < bytes.size;) {
        size_t run = plain_run(bytes.data + at, bytes.size - at, '"');
        char *out = text_room(line, run + ESCAPE_BYTES);
        if (out == NULL)
            return;
        memcpy(out, bytes.data + at, run);
        at += run;
        if (at < bytes.size)
            run += escape_write(out + run, bytes.data[at++]);
        line->size += run;
    }
    text_add_bytes(line, "\"", 1);
}

static void base64_string_write(struct slice bytes, struct text *line)
{
    size_t size = BASE64_TEXT_BYTES(bytes.size) - 1;
    char *out = text_room(line, size + 2);
    if (out == NULL)
        return;
    out[0] = '"';
    (void)base64_encode(bytes, out + 1);
    out[size + 1] = '"';
    line->size += size + 2;
}

static void field_write(const char *name, const char *name_base64, struct slice bytes,
                        struct text *line)
{
    if (slice_is_null(bytes)) {
        text_add(line, ",\"%s\":null", name);
    } else if (text_is_utf8(bytes)) {
        text_add(line, ",\"%s\":", name);
        string_write(bytes, line);
    } else {
        text_add(line, ",\"%s\":", name_base64);
        base64_string_write(bytes, line);
    }
}

static void header_part_write(char separator, struct slice bytes, struct text *line)
{
    text_add_bytes(line, &separator, 1);
    if (slice_is_null(bytes)) {
        text_add_bytes(line, "null", 4);
    } else if (text_is_utf8(bytes)) {
        string_write(bytes, line);
    } else {
        text_add_bytes(line, "{\"b64\":", 7);
        base64_string_write(bytes, line);
        text_add_bytes(line, "}", 1);
    }
}

static void headers_write(const struct record *record, struct text *line)
{
    struct slice rest = record->headers, key, value;
    text_add(line, ",\"headers\":");
    for (char separator = '['; record_header_next(&rest, &key, &value); separator = ',') {
        header_part_write(separator, key, line);
        header_part_write(',', value, line);
    }
    text_add_bytes(line, "]", 1);
}

static void json_write(const struct record_place *place, const struct record *record,
                       struct text *line)
{
    char prefix[PREFIX_BYTES];
    int size =
        snprintf(prefix, sizeof prefix,
                 "{\"topic\":\"%s\",\"partition\":%d,\"offset\":%lld,\"tstype\":\"%s\","
                 "\"ts\":%lld",
                 place->topic, place->partition, (long long)record->offset,
                 place->has_append_time ? "logappend" : "create", (long long)record->timestamp);
    text_add_bytes(line, prefix, (size_t)size);
    if (record->header_count > 0)
        headers_write(record, line);
    field_write("key", "key_b64", record->key, line);
    field_write("payload", "payload_b64", record->value, line);
    text_add_bytes(line, "}\n", 2);
}

const struct record_format json_format = {
    .expansion = ESCAPE_BYTES,
    .extra_bytes = FIELD_BYTES_MAX,
    .write = json_write,
    .read = json_read,
    .is_decided = json_is_decided,
};
