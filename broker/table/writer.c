/* SPDX-License-Identifier: Apache-2.0 */
/* Makes one row of each record, and ends a row group when it is full. */
#include "table/table.h"

#include "base/account.h"
#include "base/table.h"
#include "base/typed_text.h"
#include "record/batch.h"
#include "schema/json/node.h"
#include "table/json_cells.h"
#include "table/layout.h"
#include "table/loose_json.h"
#include "table/parquet/file.h"

#include <inttypes.h>

enum {
    GROUP_ROWS_MAX = 122880, /* As in DuckDB, which reads each group on one thread. */
    GROUP_BYTES_MAX = 16 << 20,
    UNTRIED_AFTER_FAILURE = 15, /* An unusual record is mostly followed by others of its kind. */
    BINDINGS_BYTES_MAX = 16 << 20,
};

/* The shapes of one schema, with their columns. */
struct binding {
    struct shapes shapes;
    UT_hash_handle hh;
};

/* Keys, or values. */
struct side {
    const char *name;
    const struct layout_side *columns;
    struct binding *bindings, *last;
    size_t bindings_size;
};

struct table_writer {
    struct table_layout *layout;
    struct side key, value;
    struct filling filling;
    struct text reasons; /* For the row that is being added. */
    struct loose_json plain;
    uint32_t untried_count; /* So many values get a tree at once. */
    struct parquet_file file;
    size_t counted;
};

static void bindings_clear(struct side *side)
{
    struct binding *binding = side->bindings;
    HASH_CLEAR(hh, side->bindings);
    for (struct binding *next; binding != NULL; binding = next) {
        next = binding->hh.next;
        shapes_done(&binding->shapes);
        memory_free(binding);
    }
    side->last = NULL;
    side->bindings_size = 0;
}

static struct binding *binding_add(const struct table_layout *layout, struct side *side,
                                   const struct schema *schema)
{
    if (side->bindings_size > BINDINGS_BYTES_MAX)
        bindings_clear(side);
    struct binding *binding = memory_new(sizeof *binding);
    if (shapes_init(&binding->shapes, schema) == ERROR_NONE)
        HASH_ADD_PTR(side->bindings, shapes.schema, binding);
    if (binding->hh.tbl == NULL) {
        shapes_done(&binding->shapes);
        memory_free(binding);
        return NULL;
    }
    layout_bind(layout, side->columns, &binding->shapes);
    side->bindings_size += ARENA_BLOCK_BYTES + binding->shapes.arena.used_bytes;
    return binding;
}

/* NULL: out of memory. */
static const struct shapes *shapes_of(const struct table_layout *layout, struct side *side,
                                      const struct schema *schema)
{
    if (side->last == NULL || side->last->shapes.schema != schema)
        HASH_FIND_PTR(side->bindings, &schema, side->last);
    if (side->last == NULL)
        side->last = binding_add(layout, side, schema);
    return side->last == NULL ? NULL : &side->last->shapes;
}

/* Binary numbers are often valid UTF-8, but nearly all of those have a NUL. */
static bool is_text(struct slice bytes)
{
    return memchr(bytes.data, '\0', bytes.size) == NULL && text_is_utf8(bytes);
}

static void reason_add(struct table_writer *writer, const char *subject, const char *reason)
{
    struct text *reasons = &writer->reasons;
    size_t start = reasons->size;
    text_add(reasons, "%s%s: %s", start > 0 ? "; " : "", subject, reason);
    if (text_is_utf8(slice_of(reason)))
        return;
    for (size_t i = start; i < reasons->size; i++) {
        if ((uint8_t)reasons->bytes[i] >= 0x80)
            reasons->bytes[i] = '?';
    }
}

/* Any error but OUT_OF_MEMORY leaves its reason in the filling. */
static enum error datum_add(struct filling *filling, const struct layout_side *columns,
                            const struct shapes *shapes, struct schema_datum datum)
{
    struct cells *cells = &filling->cells;
    struct text *json = &filling->scratch;
    fill_reset(filling, false);
    bool is_filled = table_format_of(shapes->schema)->fill(filling, shapes, datum);
    enum error error = filling->error;
    /* The decoder has the words for a damaged datum, and the JSON for one that did not fit. */
    if (error == ERROR_NONE && (!is_filled || filling->fit != FIT_WHOLE))
        error = schema_decode(shapes->schema, datum, fill_scratch(filling), &filling->problem);
    if (error == ERROR_NONE && !is_filled)
        error = schema_refuse(&filling->problem, ERROR_TOO_LARGE, "the record has too many values");
    if (error != ERROR_NONE) {
        fill_roll_back(filling);
        return error;
    }
    if (columns->type != NULL && filling->root != NULL && filling->root->full_name.size > 0)
        cells_add_bytes(cells, columns->type, filling->root->full_name);
    if (filling->fit != FIT_WHOLE && columns->json != NULL)
        cells_add_bytes(cells, columns->json, slice_from(json->bytes, json->size));
    else if (filling->fit != FIT_WHOLE)
        fill_missing(filling, NULL, "the table has no columns for this type");
    return filling->fit == FIT_MISSING ? ERROR_INVALID_RECORD : ERROR_NONE;
}

/* Returns whether the value fits. Otherwise the filling has the reason. */
static bool plain_fill(struct filling *filling, const struct layout_side *columns,
                       const struct jvalue *value)
{
    bool has_fields =
        columns->plain_fields.shape.column != NULL &&
        (jvalue_is(value, JVALUE_OBJECT) || columns->plain_whole.shape.column == NULL);
    fill_reset(filling, true);
    if (json_cells_add(filling, has_fields ? &columns->plain_fields : &columns->plain_whole, value))
        return filling->fit != FIT_MISSING;
    fill_roll_back(filling);
    return false;
}

/* Tries to add a value without a tree. */
static bool plain_try(struct table_writer *writer, struct slice bytes)
{
    const struct layout_side *columns = &writer->layout->value;
    if (writer->untried_count > 0) {
        writer->untried_count--;
        return false;
    }
    struct slice text = typed_without_mark(bytes);
    fill_reset(&writer->filling, true);
    if (!json_cells_try(&writer->filling, &columns->plain_fields, text)) {
        writer->untried_count = UNTRIED_AFTER_FAILURE;
        return false;
    }
    cells_add_bytes(&writer->filling.cells, columns->json, text);
    return true;
}

/* Adds a key or a value that names no schema. Returns why a query may miss it, or NULL. */
static const char *plain_add(struct table_writer *writer, const struct side *side,
                             struct slice bytes)
{
    const struct layout_side *columns = side->columns;
    struct filling *filling = &writer->filling;
    struct loose_json *json = &writer->plain;
    bool is_value = side == &writer->value;
    if (is_value && plain_try(writer, bytes))
        return NULL;
    bool has_columns =
        columns->plain_fields.shape.column != NULL || columns->plain_whole.shape.column != NULL;
    bool may_be_json = is_value && loose_json_has_bracket(bytes);
    enum error error = ERROR_MALFORMED;
    if (has_columns || may_be_json)
        error = loose_json_read(json, bytes, has_columns, &filling->arena, &filling->problem);
    filling->cells.failed |= error == ERROR_OUT_OF_MEMORY;
    bool is_json = may_be_json && error == ERROR_NONE;
    if (is_json)
        cells_add_bytes(&filling->cells, columns->json, json->text);
    if (!is_json || json->is_mended)
        cells_add_bytes(&filling->cells, is_text(bytes) ? columns->text : columns->bytes, bytes);
    if (has_columns)
        return error == ERROR_NONE && plain_fill(filling, columns, json->value)
                   ? NULL
                   : filling->problem.reason;
    if (columns->has_schemas && columns->text != columns->whole)
        return "it names no schema, and only a JSON Schema reads such records";
    return may_be_json && !is_json && loose_json_is_meant(bytes) ? filling->problem.reason : NULL;
}

static void part_add(struct table_writer *writer, struct side *side, const struct table_part *part,
                     struct slice bytes)
{
    const struct layout_side *columns = side->columns;
    struct cells *cells = &writer->filling.cells;
    const char *reason = part->problem;
    if (part->schema_id != 0 && columns->schema_id != NULL)
        cells_add_integer(cells, columns->schema_id, part->schema_id);
    if (part->schema != NULL) {
        const struct shapes *shapes = shapes_of(writer->layout, side, part->schema);
        enum error error = shapes == NULL
                               ? ERROR_OUT_OF_MEMORY
                               : datum_add(&writer->filling, columns, shapes, part->datum);
        cells->failed |= error == ERROR_OUT_OF_MEMORY;
        if (error == ERROR_NONE || cells->failed)
            return;
        reason = writer->filling.problem.reason;
    }
    if (reason != NULL)
        cells_add_bytes(cells, columns->bytes, bytes);
    else
        reason = plain_add(writer, side, bytes);
    if (reason != NULL)
        reason_add(writer, side->name, reason);
}

static void headers_add(struct cells *cells, const struct table_layout *layout,
                        const struct record *record)
{
    const struct column *entries = layout->header->parent;
    struct slice rest = record->headers;
    struct slice key, value;
    cells_add(cells, entries->parent);
    for (int32_t i = 0; i < record->header_count && record_header_next(&rest, &key, &value); i++) {
        cells_add(cells, entries);
        cells_add(cells, layout->header);
        cells_add_bytes(cells, is_text(key) ? layout->header_key : layout->header_key_bytes, key);
        if (!slice_is_null(value))
            cells_add_bytes(
                cells, is_text(value) ? layout->header_value : layout->header_value_bytes, value);
    }
}

enum error table_writer_add(struct table_writer *writer, const struct table_row *row)
{
    const struct table_layout *layout = writer->layout;
    const struct record *record = row->record;
    struct cells *cells = &writer->filling.cells;
    struct text *reasons = &writer->reasons;
    reasons->size = 0;
    cells_add_row(cells);
    cells_add_integer(cells, layout->partition, row->partition);
    cells_add_integer(cells, layout->offset, record->offset);
    cells_add_integer(cells, layout->tombstone, slice_is_null(record->value));
    bool is_usual = record->timestamp >= 0 && record->timestamp < MOMENT_2100 * 1000;
    if (!is_usual && !fill_has_common_year(layout->timestamp, record->timestamp))
        text_add(reasons, "timestamp: %" PRId64 " is out of range", record->timestamp);
    else if (record->timestamp != TIMESTAMP_NONE)
        cells_add_integer(cells, layout->timestamp, record->timestamp);
    headers_add(cells, layout, record);
    if (!slice_is_null(record->key))
        part_add(writer, &writer->key, &row->key, record->key);
    if (!slice_is_null(record->value))
        part_add(writer, &writer->value, &row->value, record->value);
    if (reasons->size > 0)
        cells_add_bytes(cells, layout->error, slice_from(reasons->bytes, reasons->size));
    if (cells->failed || reasons->failed || writer->filling.scratch.failed)
        return ERROR_OUT_OF_MEMORY;
    account_follow(ACCOUNT_TABLES, &writer->counted,
                   cells->size + writer->key.bindings_size + writer->value.bindings_size);
    if (cells->columns[0].count < GROUP_ROWS_MAX && cells->size < GROUP_BYTES_MAX)
        return ERROR_NONE;
    enum error error = parquet_file_add_group(&writer->file, cells);
    cells_clear(cells);
    return error;
}

enum error table_writer_finish(struct table_writer *writer)
{
    enum error error = parquet_file_add_group(&writer->file, &writer->filling.cells);
    return error != ERROR_NONE ? error : parquet_file_finish(&writer->file);
}

enum error table_writer_new(struct table_layout *layout, table_sink sink, void *context,
                            struct table_writer **ret_writer)
{
    struct table_writer *writer = memory_new(sizeof *writer);
    if (!cells_init(&writer->filling.cells, layout->column_count)) {
        memory_free(writer);
        return ERROR_OUT_OF_MEMORY;
    }
    writer->layout = table_layout_hold(layout);
    writer->key = (struct side){.name = "key", .columns = &layout->key};
    writer->value = (struct side){.name = "value", .columns = &layout->value};
    writer->file =
        (struct parquet_file){.root = &layout->root.column, .sink = sink, .context = context};
    arena_init(&writer->filling.arena, JSON_ARENA_BYTES_MAX);
    *ret_writer = writer;
    return ERROR_NONE;
}

void table_writer_free(struct table_writer *writer)
{
    if (writer == NULL)
        return;
    bindings_clear(&writer->key);
    bindings_clear(&writer->value);
    cells_done(&writer->filling.cells);
    text_done(&writer->filling.scratch);
    arena_done(&writer->filling.arena);
    text_done(&writer->reasons);
    text_done(&writer->plain.mended);
    parquet_file_done(&writer->file);
    table_layout_release(writer->layout);
    account_give(ACCOUNT_TABLES, writer->counted);
    memory_free(writer);
}
