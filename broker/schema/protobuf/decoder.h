/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of reading a Protobuf record, which protobuf_decode.c shares with broker/table. */
#ifndef BROKER_SCHEMA_PROTOBUF_DECODER_H
#define BROKER_SCHEMA_PROTOBUF_DECODER_H

#include "schema/protobuf/protobuf.h"

struct protobuf_decoder {
    const struct protobuf_file *file;
    struct text *json;
    size_t size_max;
    struct protobuf_scanner scanner;
};

/* Takes the items of `field` from the front of `rest`. */
static inline struct protobuf_run protobuf_run_take(const struct protobuf_scanner *scanner,
                                                    struct protobuf_run *rest, uint32_t field)
{
    uint32_t first = rest->first;
    while (rest->first < rest->end && scanner->items[rest->first].field == field)
        rest->first++;
    return (struct protobuf_run){first, rest->first};
}

static inline struct protobuf_run protobuf_run_of(uint32_t item)
{
    return (struct protobuf_run){item, item + 1};
}

/* The last occurrence of a scalar counts. */
static inline struct protobuf_item protobuf_last_of(const struct protobuf_decoder *decoder,
                                                    struct protobuf_run run)
{
    return run.first < run.end ? decoder->scanner.items[run.end - 1]
                               : (struct protobuf_item){.data = SLICE_EMPTY.data};
}

static inline struct slice protobuf_bytes_of(struct protobuf_item item)
{
    return slice_from(item.data, item.value);
}

/* A producer may have widened the field to 64 bits. A negative int32 has all of its upper bits. */
static inline bool protobuf_is_too_wide(const struct protobuf_field *field, uint64_t bits)
{
    return bits > UINT32_MAX && protobuf_types[field->type].bits == 32 &&
           (field->type == PROTOBUF_SINT32 || (int64_t)bits != (int32_t)bits);
}

/* The value of an integer on the wire. A signed one is extended to 64 bits. */
static inline uint64_t protobuf_integer_of(enum protobuf_type type, uint64_t bits)
{
    const struct protobuf_type_row *row = &protobuf_types[type];
    bits = row->bits == 32 ? (uint32_t)bits : bits;
    if (type == PROTOBUF_SINT32 || type == PROTOBUF_SINT64)
        bits = bits >> 1 ^ (0 - (bits & 1));
    return row->is_signed && row->bits == 32 ? (uint64_t)(int32_t)bits : bits;
}

/* The items of a Timestamp or a Duration. */
static inline struct calendar_time protobuf_time_of(const struct protobuf_decoder *decoder,
                                                    struct protobuf_run rest)
{
    struct protobuf_run seconds = protobuf_run_take(&decoder->scanner, &rest, 0);
    return (struct calendar_time){.seconds = (int64_t)protobuf_last_of(decoder, seconds).value,
                                  .nanoseconds = (int32_t)protobuf_last_of(decoder, rest).value};
}

/* Finds the datum's message, and takes its indexes out of the datum. */
enum error protobuf_message_of_datum(const struct protobuf_file *file, struct schema_datum *datum,
                                     const struct protobuf_message **ret_message,
                                     struct schema_problem *problem);

/* Scans a message, and gives its items without the replaced members of oneofs. After an error the
 * scanner can only be freed. */
enum error protobuf_message_enter(struct protobuf_scanner *scanner,
                                  const struct protobuf_message *message, struct protobuf_run parts,
                                  const struct schema_path *path, struct protobuf_run *ret_items);

static inline void protobuf_message_leave(struct protobuf_scanner *scanner,
                                          struct protobuf_run items)
{
    scanner->depth--;
    scanner->count = items.first;
}

/* Both append JSON. An empty run gives the zero value. */
enum error protobuf_field_print(struct protobuf_decoder *decoder,
                                const struct protobuf_field *field, struct protobuf_run run,
                                const struct schema_path *path);
void protobuf_number_print(struct text *json, const struct protobuf_field *field, uint64_t bits);

#endif
