/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes each type of field. A text may come from a bucket or from another cluster, so
 * the reader checks every size and range. */
#include "catalog/note_codec.h"

#include "base/assertion.h"
#include "base/base64.h"
#include "base/byteorder.h"
#include "base/hex.h"
#include "catalog/manifest_head.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { NUMBER_BYTES = 24, HEAD_TEXT_BYTES = BASE64_TEXT_BYTES(MANIFEST_HEAD_BYTES) };

/* ---- reading: each function returns false if the text is malformed ---- */

struct reader {
    struct slice rest;
    const char *field; /* The name of the field that was read last. */
};

static void skip(struct slice *rest, size_t size)
{
    ASSERT(size <= rest->size);
    *rest = slice_from(rest->data + size, rest->size - size);
}

static bool literal_take(struct slice *rest, const char *literal)
{
    size_t size = strlen(literal);
    if (size > rest->size || memcmp(rest->data, literal, size) != 0)
        return false;
    skip(rest, size);
    return true;
}

static struct slice take_until(struct slice *rest, char end, char other_end)
{
    const char *text = (const char *)rest->data;
    size_t size = 0;
    while (size < rest->size && text[size] != end && text[size] != other_end)
        size++;
    skip(rest, size);
    return slice_from(text, size);
}

static bool word_read(struct slice word, char *ret_text, size_t capacity)
{
    if (word.size == 0 || word.size >= capacity)
        return false;
    memcpy(ret_text, word.data, word.size);
    ret_text[word.size] = '\0';
    return true;
}

static bool begins_number(struct slice text)
{
    return text.size > 0 && (text.data[0] == '-' || (text.data[0] >= '0' && text.data[0] <= '9'));
}

static bool number_read(struct slice word, const struct note_field *field, void *member)
{
    char text[NUMBER_BYTES], *end;
    if (!begins_number(word) || !word_read(word, text, sizeof text))
        return false;
    errno = 0;
    int64_t number = strtoll(text, &end, 10);
    if (errno != 0 || *end != '\0' || number < field->least || number > field->most)
        return false;
    if (field->size == sizeof(bool))
        *(bool *)member = number != 0;
    else if (field->size == sizeof(uint32_t))
        *(uint32_t *)member = (uint32_t)number;
    else
        *(int64_t *)member = number;
    return true;
}

static bool value_read(struct slice word, const struct note_field *field, void *member)
{
    uint8_t bytes[MANIFEST_HEAD_BYTES];
    char id[UUID_TEXT_BYTES];
    size_t size;
    switch (field->type) {
    case NOTE_FIELD_NUMBER:
        return number_read(word, field, member);
    case NOTE_FIELD_TRUTH:
        *(bool *)member = slice_equals_text(word, "true");
        return *(bool *)member || slice_equals_text(word, "false");
    case NOTE_FIELD_LETTER:
        if (word.size == 1)
            *(uint8_t *)member = word.data[0];
        return word.size == 1;
    case NOTE_FIELD_HASH:
        if (!hex_read(word, bytes, sizeof(uint64_t)))
            return false;
        *(uint64_t *)member = load_be64(bytes);
        return true;
    case NOTE_FIELD_HEX_ID:
        return hex_read(word, member, UUID_BYTES);
    case NOTE_FIELD_ID:
        return word_read(word, id, sizeof id) && uuid_from_text(id, member);
    case NOTE_FIELD_MANIFEST:
        return base64_decode(word, bytes, sizeof bytes, &size) && size == sizeof bytes &&
               manifest_head_decode(bytes, member);
    default:
        ASSERT(field->type == NOTE_FIELD_WORD);
        return word_read(word, member, field->size);
    }
}

static bool fields_read(struct reader *reader, const struct note_field *fields, char *value);

/* Without a count, the list ends at the first word that is no number. */
static bool list_read(struct reader *reader, const struct note_field *list, char *value)
{
    uint32_t *count = (void *)(value + list->count_offset);
    int64_t least = *count > 0 ? *count : list->least, most = *count > 0 ? *count : list->most;
    ASSERT(most <= list->most);
    for (*count = 0; *count < most; ++*count) {
        struct slice item = reader->rest;
        if (!literal_take(&item, *count == 0 ? list->before : " ") || !begins_number(item))
            break;
        reader->rest = item;
        if (!fields_read(reader, list->inner, value + list->offset + *count * list->size))
            return false;
    }
    return *count >= least;
}

/* Other words may stand in the place of these fields. For example, the topics of a removed mirror
 * name its source's cluster id, which may have blanks. */
static void optional_read(struct reader *reader, const struct note_field *optional, char *value)
{
    struct slice start = reader->rest;
    if (literal_take(&reader->rest, optional->before) &&
        fields_read(reader, optional->inner, value))
        return;
    reader->rest = start;
    for (const struct note_field *field = optional->inner; field->type != NOTE_FIELD_END; field++)
        memset(value + field->offset, 0, field->size);
}

static bool field_read(struct reader *reader, const struct note_field *field, const char *before,
                       char *value)
{
    struct slice *rest = &reader->rest;
    void *member = value + field->offset;
    reader->field = field->name;
    switch (field->type) {
    case NOTE_FIELD_PREFIX:
        *(bool *)member = literal_take(rest, before);
        return true;
    case NOTE_FIELD_TAG:
        *(bool *)member = memmem(rest->data, rest->size, before, strlen(before)) != NULL;
        return true;
    case NOTE_FIELD_REST:
        /* The catalog trims a note, so an empty rest has lost the blank before it. */
        if (!literal_take(rest, before) && rest->size > 0)
            return false;
        *(struct slice *)member = *rest;
        skip(rest, rest->size);
        return true;
    case NOTE_FIELD_OPTIONAL:
        optional_read(reader, field, value);
        return true;
    case NOTE_FIELD_LIST:
        return list_read(reader, field, value);
    default:
        return literal_take(rest, before) &&
               value_read(take_until(rest, ' ', field[1].before[0]), field, member);
    }
}

static bool fields_read(struct reader *reader, const struct note_field *fields, char *value)
{
    for (; fields->type != NOTE_FIELD_END; fields++)
        if (!field_read(reader, fields, fields->before, value))
            return false;
    return literal_take(&reader->rest, fields->before);
}

static bool lines_read(struct reader *reader, const struct note_field *fields, char *value)
{
    const struct slice text = reader->rest;
    for (; fields->type != NOTE_FIELD_END; fields++) {
        const char *key = fields->before + (fields->before[0] == '\n');
        struct slice lines = text;
        reader->field = fields->name;
        if (fields->type == NOTE_FIELD_TAG) { /* Its line may be missing. */
            reader->rest = text;
            (void)field_read(reader, fields, fields->before, value);
            continue;
        }
        while (!literal_take(&lines, key)) {
            (void)take_until(&lines, '\n', '\n');
            if (!literal_take(&lines, "\n"))
                return false;
        }
        reader->rest = take_until(&lines, '\n', '\n');
        if (!field_read(reader, fields, "", value) || reader->rest.size > 0)
            return false;
    }
    return true;
}

static enum note_status entry_read(struct reader *reader, const struct note_format *format,
                                   void *entry)
{
    ASSERT(format->layout == NOTE_SERIES);
    if (reader->rest.size > 0)
        (void)literal_take(&reader->rest, format->empty);
    if (reader->rest.size == 0)
        return NOTE_ABSENT;
    memset(entry, 0, format->size);
    return fields_read(reader, format->fields, entry) ? NOTE_FOUND : NOTE_MALFORMED;
}

static bool text_read(struct reader *reader, const struct note_format *format, void *value)
{
    if (format->layout == NOTE_IN_ORDER)
        return fields_read(reader, format->fields, value);
    if (format->layout == NOTE_BY_KEY)
        return lines_read(reader, format->fields, value);
    enum note_status status = NOTE_FOUND;
    while (status == NOTE_FOUND)
        status = entry_read(reader, format, value);
    return status == NOTE_ABSENT;
}

enum note_status note_decode(const struct note_format *format, const char *text, void *ret_value,
                             const char **ret_field)
{
    memset(ret_value, 0, format->size);
    if (text == NULL || (format->empty != NULL && strcmp(text, format->empty) == 0))
        return NOTE_ABSENT;
    struct reader reader = {.rest = slice_of(text)};
    if (text_read(&reader, format, ret_value))
        return NOTE_FOUND;
    memset(ret_value, 0, format->size);
    if (ret_field != NULL)
        *ret_field = reader.field;
    return NOTE_MALFORMED;
}

enum note_status note_decode_next(const struct note_format *format, struct slice *rest,
                                  void *ret_entry)
{
    struct reader reader = {.rest = *rest};
    enum note_status status = entry_read(&reader, format, ret_entry);
    *rest = reader.rest;
    return status;
}

/* ---- writing ---- */

struct writer {
    char *text;
    size_t size, capacity;
};

static void put(struct writer *writer, struct slice piece)
{
    ASSERT(piece.size < writer->capacity - writer->size);
    if (piece.size > 0)
        memcpy(writer->text + writer->size, piece.data, piece.size);
    writer->size += piece.size;
}

static long long number_of(const struct note_field *field, const void *member)
{
    if (field->size == sizeof(bool))
        return *(const bool *)member;
    if (field->size == sizeof(int64_t))
        return *(const int64_t *)member;
    if (field->most > INT32_MAX)
        return *(const uint32_t *)member;
    return *(const int32_t *)member;
}

/* The result borrows `member` or `text`. */
static struct slice value_text(const struct note_field *field, const void *member,
                               char text[HEAD_TEXT_BYTES])
{
    uint8_t bytes[MANIFEST_HEAD_BYTES];
    switch (field->type) {
    case NOTE_FIELD_NUMBER:
        (void)snprintf(text, HEAD_TEXT_BYTES, "%lld", number_of(field, member));
        return slice_of(text);
    case NOTE_FIELD_TRUTH:
        return slice_of(*(const bool *)member ? "true" : "false");
    case NOTE_FIELD_LETTER:
        return slice_from(member, 1);
    case NOTE_FIELD_HASH:
        store_be64(bytes, *(const uint64_t *)member);
        return hex_write(slice_from(bytes, sizeof(uint64_t)), text);
    case NOTE_FIELD_HEX_ID:
        return hex_write(slice_from(member, UUID_BYTES), text);
    case NOTE_FIELD_ID:
        uuid_to_text(member, text);
        return slice_of(text);
    case NOTE_FIELD_MANIFEST:
        manifest_head_encode(member, bytes);
        return slice_of(base64_encode(slice_from(bytes, sizeof bytes), text));
    case NOTE_FIELD_WORD:
        return slice_of(member);
    default:
        ASSERT(field->type == NOTE_FIELD_REST);
        return *(const struct slice *)member;
    }
}

static bool are_zero(const struct note_field *fields, const char *value)
{
    for (; fields->type != NOTE_FIELD_END; fields++)
        for (size_t i = 0; i < fields->size; i++)
            if (value[fields->offset + i] != 0)
                return false;
    return true;
}

static void fields_write(struct writer *writer, const struct note_field *field, const char *value)
{
    char text[HEAD_TEXT_BYTES];
    for (; field->type != NOTE_FIELD_END; field++) {
        const char *member = value + field->offset;
        if (field->type == NOTE_FIELD_PREFIX || field->type == NOTE_FIELD_TAG) {
            put(writer, slice_of(*member != 0 ? field->before : ""));
        } else if (field->type == NOTE_FIELD_LIST) {
            const uint32_t *count = (const void *)(value + field->count_offset);
            ASSERT(*count <= field->most);
            for (uint32_t i = 0; i < *count; i++) {
                put(writer, slice_of(i == 0 ? field->before : " "));
                fields_write(writer, field->inner, member + i * field->size);
            }
        } else if (field->type != NOTE_FIELD_OPTIONAL) {
            put(writer, slice_of(field->before));
            put(writer, value_text(field, member, text));
        } else if (!are_zero(field->inner, value)) {
            put(writer, slice_of(field->before));
            fields_write(writer, field->inner, value);
        }
    }
    put(writer, slice_of(field->before));
}

const char *note_encode(const struct note_format *format, const void *value, char *ret_text,
                        size_t capacity)
{
    struct writer writer = {.text = ret_text, .capacity = capacity};
    fields_write(&writer, format->fields, value);
    ret_text[writer.size] = '\0';
    return ret_text;
}
