/* SPDX-License-Identifier: Apache-2.0 */
/* Splits one message of a record into its fields. They may come in any order and more than once,
 * so they are listed first and sorted if they have to be. */
#include "schema/protobuf/protobuf.h"

#include "base/byteorder.h"
#include "base/memory.h"
#include "base/varint.h"

enum { FREE_STEPS = 1000000, STEPS_PER_BYTE = 256 };

#define REFUSE(scanner, path, ...)                                                                 \
    schema_refuse_at((scanner)->problem, ERROR_INVALID_RECORD, path, __VA_ARGS__)

void protobuf_scanner_init(struct protobuf_scanner *scanner, struct slice bytes,
                           struct schema_problem *problem)
{
    scanner->items = scanner->first_items;
    scanner->items[0] = (struct protobuf_item){.data = bytes.data, .value = bytes.size};
    scanner->count = 1;
    scanner->capacity = PROTOBUF_ITEMS_INLINE;
    scanner->steps = FREE_STEPS + STEPS_PER_BYTE * (int64_t)bytes.size;
    scanner->depth = 0;
    scanner->refuses_unknown = false;
    scanner->problem = problem;
}

void protobuf_scanner_done(struct protobuf_scanner *scanner)
{
    if (scanner->items != scanner->first_items)
        memory_free(scanner->items);
}

static enum error grow(struct protobuf_scanner *scanner, uint32_t more,
                       const struct schema_path *path)
{
    uint32_t capacity = scanner->capacity;
    if (scanner->count + more > PROTOBUF_ITEMS_MAX)
        return schema_refuse_at(scanner->problem, ERROR_TOO_LARGE, path,
                                "the message has more than %d fields and elements",
                                PROTOBUF_ITEMS_MAX);
    while (capacity < scanner->count + more)
        capacity *= 2;
    if (capacity == scanner->capacity)
        return ERROR_NONE;
    struct protobuf_item *items = memory_allocate_raw(capacity * sizeof *items);
    if (items == NULL)
        return ERROR_OUT_OF_MEMORY;
    memcpy(items, scanner->items, scanner->count * sizeof *items);
    protobuf_scanner_done(scanner);
    scanner->items = items;
    scanner->capacity = capacity;
    return ERROR_NONE;
}

static inline bool varint_take(struct slice *bytes, uint64_t *ret_value)
{
    size_t used = 1;
    if (bytes->size > 0 && bytes->data[0] < 0x80)
        *ret_value = bytes->data[0];
    else if ((used = varlong_unsigned_read(bytes->data, bytes->size, ret_value)) == 0)
        return false;
    *bytes = slice_from(bytes->data + used, bytes->size - used);
    return true;
}

bool protobuf_number_take(struct slice *bytes, enum protobuf_wire wire, uint64_t *ret_value)
{
    size_t size = wire == PROTOBUF_WIRE_FIXED32 ? 4 : 8;
    if (wire == PROTOBUF_WIRE_VARINT)
        return varint_take(bytes, ret_value);
    if (bytes->size < size)
        return false;
    *ret_value = size == 4 ? load_le32(bytes->data) : load_le64(bytes->data);
    *bytes = slice_from(bytes->data + size, bytes->size - size);
    return true;
}

static inline bool tag_take(struct slice *bytes, uint64_t *ret_tag)
{
    return varint_take(bytes, ret_tag) && *ret_tag >> 3 != 0 && *ret_tag <= UINT32_MAX;
}

static bool value_take(struct slice *bytes, uint64_t tag, int depth, struct protobuf_item *ret_item)
{
    struct protobuf_item inner;
    uint64_t next;
    ret_item->data = NULL;
    switch (tag & 7) {
    case PROTOBUF_WIRE_VARINT:
    case PROTOBUF_WIRE_FIXED64:
    case PROTOBUF_WIRE_FIXED32:
        return protobuf_number_take(bytes, (enum protobuf_wire)(tag & 7), &ret_item->value);
    case PROTOBUF_WIRE_LENGTH:
        if (!varint_take(bytes, &ret_item->value) || ret_item->value > bytes->size)
            return false;
        ret_item->data = bytes->data;
        *bytes = slice_from(bytes->data + ret_item->value, bytes->size - ret_item->value);
        return true;
    case PROTOBUF_WIRE_GROUP:
        for (ret_item->data = bytes->data; depth < SCHEMA_DEPTH_MAX;) {
            ret_item->value = (uint64_t)(bytes->data - ret_item->data);
            if (!tag_take(bytes, &next))
                return false;
            if (next == tag + 1) /* The end of this group. */
                return true;
            if (!value_take(bytes, next, depth + 1, &inner))
                return false;
        }
        return false;
    default:
        return false;
    }
}

void protobuf_unknown_copy(const struct protobuf_message *message, struct slice bytes, int depth,
                           struct text *unknown)
{
    struct protobuf_item item;
    uint64_t tag;
    for (const uint8_t *start = bytes.data;
         bytes.size > 0 && tag_take(&bytes, &tag) && value_take(&bytes, tag, depth, &item);
         start = bytes.data) {
        if (protobuf_field_find(message, (uint32_t)(tag >> 3)) == NULL)
            text_add_bytes(unknown, start, (size_t)(bytes.data - start));
    }
}

/* A deserializer would skip a field of another wire type. But the record names the schema that
 * wrote it, so the name is wrong, and the value would be lost without a word. */
static const char *fault_of(const struct protobuf_field *field, uint64_t tag,
                            const struct protobuf_item *item)
{
    enum protobuf_wire wire = protobuf_types[field->type].wire;
    struct slice bytes = slice_from(item->data, item->value);
    uint64_t number;
    if ((tag & 7) == wire)
        return field->must_be_utf8 && !text_is_utf8(bytes) ? "the string is not UTF-8" : NULL;
    if ((tag & 7) != PROTOBUF_WIRE_LENGTH || !field->is_repeated || !protobuf_is_number(field))
        return "the value has another wire type";
    while (bytes.size > 0) {
        if (!protobuf_number_take(&bytes, wire, &number))
            return "a packed number is cut off or too long";
    }
    return NULL;
}

static enum error scan_part(struct protobuf_scanner *scanner,
                            const struct protobuf_message *message, struct slice bytes,
                            const struct schema_path *path)
{
    while (bytes.size > 0) {
        struct protobuf_item item;
        uint64_t tag;
        if (!tag_take(&bytes, &tag))
            return REFUSE(scanner, path, "expected a field of \"%.80s\"", message->name);
        const struct protobuf_field *field = protobuf_field_find(message, (uint32_t)(tag >> 3));
        bool is_whole = value_take(&bytes, tag, scanner->depth, &item);
        if (field == NULL && (!is_whole || scanner->refuses_unknown))
            return REFUSE(scanner, path, "field %u is no field of \"%.80s\"%s",
                          (unsigned)(tag >> 3), message->name, is_whole ? "" : ", and is damaged");
        if (field == NULL) {
            scanner->has_unknown = true;
            continue;
        }
        const char *fault =
            is_whole ? fault_of(field, tag, &item) : "the value is cut off or damaged";
        if (fault != NULL) {
            struct schema_path step = {.parent = path, .name = protobuf_field_name(field)};
            return REFUSE(scanner, &step, "%s; expected %s", fault,
                          protobuf_types[field->type].name);
        }
        enum error error = scanner->count < scanner->capacity ? ERROR_NONE : grow(scanner, 1, path);
        if (error != ERROR_NONE)
            return error;
        item.field = (uint32_t)(field - message->fields);
        item.order = scanner->count;
        scanner->items[scanner->count++] = item;
    }
    return ERROR_NONE;
}

/* A member of a oneof replaces all that came before it of the other members. */
static enum error mark_replaced(struct protobuf_scanner *scanner,
                                const struct protobuf_message *message, uint32_t first,
                                const struct schema_path *path)
{
    enum { UNSET = 0, CLOSED = PROTOBUF_REPLACED };
    uint32_t count = message->oneof_names.count;
    enum error error = grow(scanner, count, path);
    if (error != ERROR_NONE)
        return error;
    struct protobuf_item *winners = &scanner->items[scanner->count];
    memset(winners, 0, count * sizeof *winners);
    scanner->steps -= count;
    for (uint32_t i = scanner->count; i-- > first;) {
        struct protobuf_item *item = &scanner->items[i];
        int32_t oneof = message->fields[item->field].oneof;
        if (oneof == PROTOBUF_NO_ONEOF)
            continue;
        uint32_t *winner = &winners[oneof].field;
        *winner = *winner == UNSET || *winner == item->field + 1 ? item->field + 1 : CLOSED;
        if (*winner == CLOSED)
            item->field += PROTOBUF_REPLACED;
    }
    return ERROR_NONE;
}

static int by_field(const void *a, const void *b)
{
    const struct protobuf_item *one = a;
    const struct protobuf_item *other = b;
    if (one->field != other->field)
        return one->field < other->field ? -1 : 1;
    return (one->order > other->order) - (one->order < other->order);
}

static enum error check_required(struct protobuf_scanner *scanner,
                                 const struct protobuf_message *message, uint32_t at,
                                 const struct schema_path *path)
{
    scanner->steps -= message->field_count;
    for (uint32_t i = 0; i < message->field_count; i++) {
        while (at < scanner->count && scanner->items[at].field < i)
            at++;
        if (message->fields[i].is_required &&
            (at == scanner->count || scanner->items[at].field != i)) {
            struct schema_path step = {.parent = path,
                                       .name = protobuf_field_name(&message->fields[i])};
            return REFUSE(scanner, &step, "the field is required");
        }
    }
    return ERROR_NONE;
}

enum error protobuf_scan(struct protobuf_scanner *scanner, const struct protobuf_message *message,
                         struct protobuf_run parts, const struct schema_path *path)
{
    uint32_t first = scanner->count;
    enum error error = ERROR_NONE;
    scanner->has_unknown = false;
    if (scanner->depth >= SCHEMA_DEPTH_MAX)
        return schema_refuse_at(scanner->problem, ERROR_TOO_LARGE, path,
                                "messages nest deeper than %d", SCHEMA_DEPTH_MAX);
    for (uint32_t i = parts.first; i < parts.end && error == ERROR_NONE; i++)
        error = scan_part(scanner, message,
                          slice_from(scanner->items[i].data, scanner->items[i].value), path);
    if (error == ERROR_NONE && message->oneof_names.count > 0 && scanner->count - first > 1)
        error = mark_replaced(scanner, message, first, path);
    if (error != ERROR_NONE)
        return error;
    for (uint32_t i = first + 1; i < scanner->count; i++) {
        if (scanner->items[i].field < scanner->items[i - 1].field) {
            qsort(&scanner->items[first], scanner->count - first, sizeof *scanner->items, by_field);
            break;
        }
    }
    if (message->required_count > 0)
        error = check_required(scanner, message, first, path);
    if (error == ERROR_NONE && scanner->steps < 0)
        return schema_refuse_at(scanner->problem, ERROR_TOO_LARGE, path,
                                "the record has too many messages with very many fields");
    return error;
}
