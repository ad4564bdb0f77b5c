/* SPDX-License-Identifier: Apache-2.0 */
/* Key and value with a tab between, escaped as PostgreSQL's COPY does it in its text format:
 *
 *   order-42<TAB>line one\nline two       a backslash is \\, a tab \t, a line end \n
 *   order-42<TAB>\N                       null: in a compacted topic this removes the key
 *
 * Octal (\101) and hexadecimal (\x41) bytes are read too. COPY drops the backslash of an unknown
 * escape; here it is refused, because it comes from text that was not escaped at all. */
#include "fs/formats/kv.h"

#include "base/hex.h"
#include "base/typed_text.h"
#include "fs/formats/format.h"

enum { OCTAL_DIGITS = 3, HEXADECIMAL_DIGITS = 2 };
enum { EXTRA_BYTES = 8 }; /* A tab, and \N twice. */

/* The letter behind the backslash; 0: the character stands for itself. */
static const char letters[CONTROL_CHARACTERS] = {
    ['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\v'] = 'v', ['\f'] = 'f', ['\r'] = 'r',
};

bool kv_reads_as_utf16(struct slice line)
{
    enum { UNMARKED_BYTES_MIN = 6 }; /* A shorter line may well be a binary key. */
    if (slice_starts_with(line, "\xff\xfe") || slice_starts_with(line, "\xfe\xff"))
        return typed_has_nul(line);
    if (line.size < UNMARKED_BYTES_MIN)
        return false;
    size_t high = line.data[0] == '\0' ? 0 : 1; /* The place of the high byte in each pair. */
    for (size_t i = 0; i < line.size; i++) {
        uint8_t byte = line.data[i];
        if (i % 2 == high ? byte != '\0' : byte < '\t' || (byte > '\r' && byte < ' '))
            return false;
    }
    return true;
}

/* ---- writing ---- */

static void field_write(struct slice field, char end, struct text *line)
{
    size_t at = 0;
    if (slice_is_null(field))
        text_add_bytes(line, "\\N", 2);
    while (at < field.size) {
        size_t run = plain_run(field.data + at, field.size - at, '\\');
        char *out = text_room(line, run + 2);
        if (out == NULL)
            return;
        memcpy(out, field.data + at, run);
        out += run;
        at += run;
        if (at < field.size) {
            uint8_t byte = field.data[at++];
            char letter = byte < CONTROL_CHARACTERS ? letters[byte] : (char)byte;
            if (letter != 0)
                *out++ = '\\';
            *out++ = letter != 0 ? letter : (char)byte;
        }
        line->size = (size_t)(out - line->bytes);
    }
    text_add_bytes(line, &end, 1);
}

/* A line that would read as the start of a file with a byte order mark, or in UTF-16, gets one of
 * its bytes in octal. */
static void start_escape(struct text *text, size_t begin)
{
    struct slice line = slice_from(text->bytes + begin, text->size - begin - 1);
    if (!kv_reads_as_utf16(line) && typed_without_mark(line).size == line.size)
        return;
    size_t at = line.data[0] == '\t' ? begin + 1 : begin;
    if (!text_reserve(text, OCTAL_DIGITS))
        return;
    char *out = text->bytes + at;
    uint8_t byte = (uint8_t)*out;
    memmove(out + OCTAL_DIGITS, out, text->size - at + 1);
    text->size += OCTAL_DIGITS;
    out[0] = '\\';
    for (int i = OCTAL_DIGITS; i > 0; i--, byte >>= 3)
        out[i] = (char)('0' + (byte & 7));
}

static void kv_write(const struct record_place *place, const struct record *record,
                     struct text *line)
{
    size_t begin = line->size;
    (void)place;
    field_write(record->key, '\t', line);
    field_write(record->value, '\n', line);
    if (!line->failed)
        start_escape(line, begin);
}

static uint64_t field_size(struct slice field)
{
    return slice_is_null(field) ? 2 : field.size + escapes_count(field, '\\', letters).lettered;
}

/* False if the first two bytes of the line rule out that start_escape changes it. */
static bool may_escape_start(const struct record *record)
{
    struct slice key = record->key, value = record->value;
    if (key.size == 0)
        return !slice_is_null(key) && value.size > 0 && value.data[0] == '\0';
    return key.data[0] >= 0xef || key.data[0] == '\0' || (key.size > 1 && key.data[1] == '\0');
}

static uint64_t kv_written_size(const struct record_place *place, const struct record *record)
{
    (void)place;
    return may_escape_start(record) ? 0 : field_size(record->key) + field_size(record->value) + 2;
}

/* ---- reading ---- */

struct kv_reader {
    const uint8_t *at;
    const uint8_t *end;
    uint8_t *out;
};

/* False: there is no digit. */
static bool digits_read(struct kv_reader *reader, int base, int digits_max)
{
    int value = 0, count = 0;
    for (; count < digits_max && reader->at < reader->end; count++, reader->at++) {
        int digit = hex_value(*reader->at);
        if (digit < 0 || digit >= base)
            break;
        value = value * base + digit;
    }
    if (count > 0)
        *reader->out++ = (uint8_t)value;
    return count > 0;
}

/* What a backslash and the character at hand stand for. False: they are no escape. */
static bool escape_read(struct kv_reader *reader)
{
    uint8_t letter = *reader->at;
    if (digits_read(reader, 8, OCTAL_DIGITS))
        return true;
    reader->at++;
    if (letter == 'x')
        return digits_read(reader, 16, HEXADECIMAL_DIGITS);
    for (uint8_t byte = '\b'; byte <= '\r'; byte++) {
        if (letters[byte] == letter) {
            *reader->out++ = byte;
            return true;
        }
    }
    *reader->out++ = letter;
    return letter == '\\' || letter == '\t';
}

/* Up to a tab or the end. False: a backslash begins no escape. */
static bool field_read(struct kv_reader *reader, struct slice *ret_field)
{
    const uint8_t *begin = reader->out;
    size_t left = (size_t)(reader->end - reader->at);
    if (left >= 2 && memcmp(reader->at, "\\N", 2) == 0 && (left == 2 || reader->at[2] == '\t')) {
        reader->at += 2;
        *ret_field = SLICE_NULL;
        return true;
    }
    while (reader->at < reader->end) {
        size_t run = plain_run(reader->at, (size_t)(reader->end - reader->at), '\\');
        memcpy(reader->out, reader->at, run);
        reader->out += run;
        reader->at += run;
        if (reader->at == reader->end || *reader->at == '\t')
            break;
        if (*reader->at != '\\') {
            *reader->out++ = *reader->at++;
            continue;
        }
        if (++reader->at == reader->end || !escape_read(reader))
            return false;
    }
    *ret_field = slice_from(begin, (size_t)(reader->out - begin));
    return true;
}

static enum error kv_read(struct slice line, struct record_input *input)
{
    enum error error = record_input_begin(input, line.size + 1); /* Nothing grows. */
    if (error != ERROR_NONE)
        return error;
    struct kv_reader reader = {line.data, line.data + line.size, input->room};
    bool is_whole = field_read(&reader, &input->record.key);
    if (is_whole && reader.at == reader.end)
        return record_input_refuse(input, "there is no tab between a key and a value");
    if (is_whole) {
        reader.at++;
        is_whole = field_read(&reader, &input->record.value);
    }
    if (!is_whole)
        return record_input_refuse(input, "a backslash begins no escape: write \\\\ for one; "
                                          "sed 's/\\\\/&&/g' passes a dump of kcat -K unchanged");
    if (reader.at < reader.end)
        return record_input_refuse(input, "there is a second tab: write \\t for one in a value");
    return ERROR_NONE;
}

/* Nothing can mend a second tab, or a backslash that begins no escape. */
static bool kv_is_decided(struct slice start)
{
    struct kv_reader reader = {start.data, start.data + start.size, NULL};
    const uint8_t *field = start.data;
    while (reader.at < reader.end) {
        const uint8_t *byte = reader.at++;
        if (*byte == '\t' && field != start.data)
            return true;
        if (*byte == '\t')
            field = reader.at;
        size_t left = (size_t)(reader.end - reader.at);
        if (*byte != '\\' || left == 0 || (left == 1 && *reader.at == 'x'))
            continue;
        bool is_null = byte == field && *reader.at == 'N' &&
                       (left == 1 || reader.at[1] == '\t' || reader.at[1] == '\r');
        uint8_t escaped;
        reader.out = &escaped;
        if (!escape_read(&reader) && !is_null)
            return true;
    }
    return false;
}

const struct record_format kv_format = {
    .expansion = 2,
    .extra_bytes = EXTRA_BYTES,
    .has_raw_bytes = true,
    .write = kv_write,
    .written_size = kv_written_size,
    .read = kv_read,
    .is_decided = kv_is_decided,
};
