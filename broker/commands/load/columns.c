/* SPDX-License-Identifier: Apache-2.0 */
/* Each name is kept as the JSON that stands before its value. */
#include "commands/load/columns.h"

#include "base/escape.h"
#include "base/table.h"
#include "schema/json_print.h"

#include <ctype.h>
#include <strings.h>

enum { SHOWN_NAMES = 8, SHOWN_NAME_BYTES = 40, NAMES_BYTES_MAX = 2 << 20 };
enum { ESCAPED_AT_ONCE = 64 << 10 };

struct column_name {
    UT_hash_handle hh;
    struct text head; /* ,"NAME": */
    uint32_t repeats;
};

/* ---- names ---- */

/* With the escapes of JSON. */
static struct slice name_of(const struct column_name *name)
{
    return slice_from(name->head.bytes + 2, name->head.size - 4);
}

static struct column_name *name_find(const struct columns *columns, const char *bytes, size_t size)
{
    struct column_name *found = NULL;
    HASH_FIND(hh, columns->by_name, bytes, size, found);
    return found;
}

/* Spreadsheets also leave no-break and ideographic spaces. */
static struct slice blanks_trim(struct slice text)
{
    static const char *const blanks[] = {" ",      "\t",     "\r",     "\n",
                                         "\v",     "\f",     "\u00a0", "\u2002",
                                         "\u2003", "\u2009", "\u202f", "\u3000"};
    for (size_t before = SIZE_MAX; text.size < before;) {
        before = text.size;
        for (size_t i = 0; i < sizeof blanks / sizeof blanks[0]; i++) {
            size_t size = strlen(blanks[i]);
            if (text.size >= size && memcmp(text.data, blanks[i], size) == 0)
                text = slice_from(text.data + size, text.size - size);
            if (slice_ends_with(text, blanks[i]))
                text.size -= size;
        }
    }
    return text;
}

/* An escape has six bytes, so it stops early when the text is beyond the limit. */
static void field_escape(struct text *out, const struct csv_field *field)
{
    for (size_t position = 0; position < field->text.size;) {
        struct slice rest = csv_field_part(field, &position);
        while (rest.size > 0 && out->size <= LOAD_ROW_BYTES_MAX) {
            size_t size = rest.size < ESCAPED_AT_ONCE ? rest.size : ESCAPED_AT_ONCE;
            escape_json(out, slice_from(rest.data, size));
            rest = slice_from(rest.data + size, rest.size - size);
        }
    }
}

/* An empty name becomes "column3", and a repeated one gets "_1". False: out of memory. */
static bool name_add(struct columns *columns, struct csv_field field, struct text *scratch)
{
    struct column_name *name = &columns->names[columns->count++];
    field.text = blanks_trim(field.text);
    scratch->size = 0;
    field_escape(scratch, &field);
    if (field.text.size == 0)
        text_add(scratch, "column%u", columns->count - 1);
    else
        columns->named_count = columns->count;
    size_t base_size = scratch->size;
    struct column_name *first = name_find(columns, scratch->bytes, base_size);
    while (!scratch->failed && name_find(columns, scratch->bytes, scratch->size) != NULL) {
        scratch->size = base_size;
        text_add(scratch, "_%u", ++first->repeats);
    }
    if (scratch->failed)
        return false;
    text_add(&name->head, "%c\"%.*s\":", columns->count == 1 ? '{' : ',', (int)scratch->size,
             scratch->bytes);
    if (name->head.failed)
        return false;
    HASH_ADD_KEYPTR(hh, columns->by_name, name_of(name).data, name_of(name).size, name);
    return name->hh.tbl != NULL;
}

static bool names_take(struct columns *columns)
{
    struct csv_reader *reader = &columns->reader;
    struct text scratch = {0};
    size_t size = 0;
    for (uint32_t i = 0; i < reader->count; i++)
        size += reader->fields[i].text.size;
    if (size > NAMES_BYTES_MAX)
        return input_refuse(reader->input, reader->line, "the names are longer than %d MiB",
                            NAMES_BYTES_MAX >> 20);
    columns->names = memory_allocate_array(reader->count, sizeof *columns->names);
    bool is_taken = columns->names != NULL;
    for (uint32_t i = 0; is_taken && i < reader->count; i++)
        is_taken = name_add(columns, reader->fields[i], &scratch);
    text_done(&scratch);
    return is_taken || input_refuse(reader->input, 0, "out of memory");
}

static void given_names_cut(struct csv_reader *reader, const char *names)
{
    reader->count = 0;
    do {
        size_t size = strcspn(names, ",");
        reader->fields[reader->count++] = (struct csv_field){.text = slice_from(names, size)};
        names += size;
    } while (*names++ == ',' && reader->count < CSV_COLUMNS_MAX);
}

static void names_list(const struct columns *columns, struct text *out)
{
    for (uint32_t i = 0; i < columns->count && i < SHOWN_NAMES; i++) {
        struct slice name = name_of(&columns->names[i]), shown = name;
        if (shown.size > SHOWN_NAME_BYTES)
            shown.size = SHOWN_NAME_BYTES;
        while (shown.size < name.size && (name.data[shown.size] & 0xc0) == 0x80)
            shown.size++;
        text_add(out, "%s%.*s%s", i == 0 ? "" : ", ", SLICE_PRINT(shown),
                 shown.size < name.size ? "..." : "");
    }
    if (columns->count > SHOWN_NAMES)
        text_add(out, ", ...");
}

static bool key_find(struct columns *columns)
{
    const char *key = columns->options->key;
    struct text text = {0};
    columns->key = columns->count;
    if (key == NULL)
        return true;
    escape_json(&text, slice_of(key));
    const struct column_name *found = name_find(columns, text.bytes, text.size);
    text.size = 0;
    names_list(columns, &text);
    if (text.failed)
        (void)input_refuse(columns->reader.input, 0, "out of memory");
    else if (found == NULL)
        (void)input_refuse(columns->reader.input, 0, "the key %s is none of the columns: %s", key,
                           text.bytes);
    else
        columns->key = (uint32_t)(found - columns->names);
    text_done(&text);
    return columns->key < columns->count;
}

bool columns_open(struct columns *columns, struct load_input *input,
                  const struct load_options *options)
{
    struct csv_reader *reader = &columns->reader;
    *columns = (struct columns){.options = options};
    if (!csv_open(reader, input) || !csv_survey(reader, options, &columns->shape) ||
        !csv_start(reader, columns->shape.separator, columns->shape.skip))
        return false;
    if (!csv_next(reader))
        return input_refuse(input, 0, "there is no row%s",
                            columns->shape.skip > 0 ? " behind the skipped lines" : "");
    columns->line_end = reader->line_end;
    if (options->names != NULL)
        given_names_cut(reader, options->names);
    for (uint32_t i = 0; columns->shape.lacks_names && i < reader->count; i++)
        reader->fields[i].text.size = 0;
    return names_take(columns) && key_find(columns);
}

void columns_close(struct columns *columns)
{
    HASH_CLEAR(hh, columns->by_name);
    for (uint32_t i = 0; i < columns->count; i++)
        text_done(&columns->names[i].head);
    memory_free(columns->names);
    csv_close(&columns->reader);
}

void columns_describe(const struct columns *columns, struct text *out)
{
    char separator[SEPARATOR_TEXT_BYTES];
    text_add(out, "CSV");
    if (columns->count > 1)
        text_add(out, " with %s%s", csv_separator_text(columns->shape.separator, separator),
                 columns->shape.is_declared ? " (from its line sep=)" : "");
    if (columns->line_end != NULL && columns->line_end[0] == 'C')
        text_add(out, ", %s", columns->line_end);
    text_add(out, ", %u column%s (", columns->count, columns->count == 1 ? "" : "s");
    names_list(columns, out);
    text_add(out, ")");
}

/* ---- rows ---- */

bool columns_start(struct columns *columns)
{
    struct csv_reader *reader = &columns->reader;
    columns->width = 0;
    reader->keeps_blank_lines = false;
    if (!csv_start(reader, columns->shape.separator, columns->shape.skip) ||
        (columns->options->names == NULL && !columns->shape.lacks_names && !csv_next(reader)))
        return input_refuse(reader->input, 0, "the file has changed while it was read");
    reader->keeps_blank_lines = columns->count == 1;
    return true;
}

/* The names or the rows may end with separators. But then all rows do, for one longer row may have
 * a separator in a value. */
static bool width_check(struct columns *columns)
{
    const struct csv_reader *reader = &columns->reader;
    bool has_extra = false;
    for (uint32_t i = columns->count; i < reader->count; i++)
        has_extra |= reader->fields[i].text.size > 0;
    if (columns->width == 0)
        columns->width =
            has_extra || reader->count < columns->named_count ? columns->count : reader->count;
    if (!has_extra && (reader->count == columns->width || columns->options->is_uneven))
        return true;
    return input_refuse(
        reader->input, reader->line, "expected %u field%s, found %u%s",
        has_extra ? columns->count : columns->width,
        (has_extra ? columns->count : columns->width) == 1 ? "" : "s", reader->count,
        !has_extra            ? ". Correct the line, or add --uneven if the rows may differ"
        : columns->count == 1 ? ". If the file has one column, name a --separator that it lacks"
                              : ". A value with a separator needs quotes, and each column a name");
}

/* As in files that were joined with cat. A byte order mark may come along. */
static bool repeats_names(const struct columns *columns)
{
    const struct csv_reader *reader = &columns->reader;
    if (columns->options->has_skip || columns->named_count < 2 ||
        reader->count < columns->named_count)
        return false;
    for (uint32_t i = 1; i < columns->named_count; i++) {
        if (!slice_equals(reader->fields[i].text, name_of(&columns->names[i])))
            return false;
    }
    struct slice first = reader->fields->text, name = name_of(columns->names);
    return first.size == 0 || memmem(first.data, first.size, name.data, name.size) != NULL;
}

static bool is_total(const struct csv_reader *reader)
{
    static const char *const words[] = {"total", "totals", "grand total", "sum", "summe", "gesamt"};
    const struct csv_field *field = reader->fields;
    while (field->text.size == 0 && field + 1 < reader->fields + reader->count)
        field++;
    struct slice text = field->text;
    text.size -= slice_ends_with(text, ":");
    for (size_t i = 0; i < sizeof words / sizeof words[0] && isalpha(text.data[0]); i++) {
        if (text.size == strlen(words[i]) &&
            strncasecmp((const char *)text.data, words[i], text.size) == 0)
            return true;
    }
    return false;
}

static void member_add(struct text *out, const struct text *head, const struct csv_field *field)
{
    size_t size = field->is_plain ? field->text.size : 0;
    char *at = json_print_room(out, head->size + size + sizeof "null");
    if (at == NULL)
        return;
    at = mempcpy(at, head->bytes, head->size);
    if (field->text.size == 0) {
        json_print_end(out, mempcpy(at, "null", 4));
        return;
    }
    *at++ = '"';
    json_print_end(out, mempcpy(at, field->text.data, size));
    if (!field->is_plain)
        field_escape(out, field);
    json_print_word(out, "\"");
}

bool columns_next(struct columns *columns, struct load_row *row)
{
    struct csv_reader *reader = &columns->reader;
    if (!csv_next(reader) || !width_check(columns))
        return false;
    if (repeats_names(columns))
        return input_refuse(reader->input, reader->line,
                            "this row repeats the names. Remove it, or load the joined files one "
                            "by one. If it is data, add --skip %lld",
                            (long long)columns->shape.skip);
    row->line = reader->line;
    columns->totals_line = is_total(reader) ? reader->line : 0;
    for (uint32_t i = 0; i < columns->count && i < reader->count; i++)
        member_add(&row->value, &columns->names[i].head, &reader->fields[i]);
    if (reader->line_end == NULL && !row->value.failed)
        row->stem_bytes =
            row->value.size - strlen(row->value.bytes[row->value.size - 1] == '"' ? "\"" : "null");
    json_print_word(&row->value, "}");
    if (columns->key < columns->count && columns->key < reader->count) {
        const struct csv_field *key = &reader->fields[columns->key];
        for (size_t position = 0; position < key->text.size;) {
            struct slice part = csv_field_part(key, &position);
            text_add_bytes(&row->key, part.data, part.size);
        }
    }
    return true;
}
