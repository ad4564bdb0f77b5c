/* SPDX-License-Identifier: Apache-2.0 */
/* The halves of json_format. */
#ifndef FS_JSON_H
#define FS_JSON_H

#include "fs/formats/format.h"

/* See struct record_format. */
enum error json_read(struct slice line, struct record_input *input);
bool json_is_decided(struct slice start);

/* Pieces of a line for `.decoded`: all before the key, and a field from the end of its name on. */
void json_head_write(const struct record_place *place, const struct record *record,
                     struct text *line);
void json_field_write(struct slice bytes, struct text *line);

/* The fields of a line of `.decoded` for its key or payload. */
struct json_typed {
    struct slice json;    /* The text of the value, in the line. Null: absent, or in base64. */
    struct slice message; /* Null: not said. */
    int64_t schema_id;    /* -1: not said. */
    bool has_offset;      /* The line was read from a view. */
    bool has_same_topic;  /* That view was one of the topic that the line is written to. */
};

/* As json_read, but key and payload may be any JSON value. Only strings are put into the record.
 * `ret_typed` has two elements, for the payload and for the key. */
enum error json_typed_read(struct slice line, struct record_input *input,
                           struct json_typed *ret_typed);

/* Where a record stood or is to go. */
struct json_place {
    struct slice topic; /* These two lie in input->room; null: not said. */
    struct slice group;
    int64_t partition; /* -1: not said. */
    int64_t offset;
    bool has_payload; /* Else the line is no record. */
};

/* Reads a line of `.tx`, which may have a group and no payload. */
enum error json_place_read(struct slice line, struct record_input *input,
                           struct json_place *ret_place);

/* For lines_cut_check on the lines of `.tx`: it judges objects, and leaves words such as commit. */
extern const struct record_format json_place_format;

/* INVALID_TIMESTAMP with a reason: the record's ts looks like seconds, and a topic that keeps
 * records for `retention_ms` would remove it at once. Negative: the topic keeps them for ever. */
enum error json_timestamp_check(struct record_input *input, int64_t retention_ms, int64_t now_ms);

#endif
