/* SPDX-License-Identifier: Apache-2.0 */
/* Page headers and the footer. The numbers of fields are those of parquet.thrift. */
#include "table/parquet/metadata.h"

#include "table/parquet/thrift.h"

enum { DATA_PAGE = 0, DICTIONARY_PAGE = 2 };
enum { REQUIRED, OPTIONAL, REPEATED };
enum { COMPRESSED_BY_ZSTD = 6, ORDERED_BY_TYPE = 1, NOT_CONVERTED = -1 };

/* The member of LogicalType, and the ConvertedType that older readers go by. That of a time is
 * for milliseconds, and microseconds have the next number. */
static const struct {
    int logical, converted;
} annotations[COLUMN_KINDS] = {
    [COLUMN_NULL] = {1, 0},     [COLUMN_STRING] = {1, 0},    [COLUMN_MAP] = {2, 1},
    [COLUMN_LIST] = {3, 3},     [COLUMN_DECIMAL] = {5, 5},   [COLUMN_DATE] = {6, 6},
    [COLUMN_TIME] = {7, 7},     [COLUMN_TIMESTAMP] = {8, 9}, [COLUMN_LOCAL_TIMESTAMP] = {8, 9},
    [COLUMN_UINT64] = {10, 14}, [COLUMN_JSON] = {12, 19},    [COLUMN_UUID] = {14, NOT_CONVERTED},
};

void parquet_describe_page(const struct parquet_page *page, struct text *out)
{
    struct thrift header = {.out = out};
    thrift_i32(&header, 1, page->is_dictionary ? DICTIONARY_PAGE : DATA_PAGE);
    thrift_i32(&header, 2, page->size);
    thrift_i32(&header, 3, page->compressed_size);
    thrift_i32(&header, 4, (int32_t)page->checksum);
    struct thrift content = thrift_begin(&header, page->is_dictionary ? 7 : 5);
    thrift_i32(&content, 1, page->count);
    thrift_i32(&content, 2, page->encoding);
    if (!page->is_dictionary) { /* The encodings of both levels. */
        thrift_i32(&content, 3, PARQUET_RLE);
        thrift_i32(&content, 4, PARQUET_RLE);
    }
    thrift_end(&content);
    thrift_end(&header);
}

static void put_path(struct thrift *chunk, const struct column *column, uint32_t depth)
{
    if (column->parent == NULL) {
        thrift_list(chunk, 3, THRIFT_BINARY, depth);
        return;
    }
    put_path(chunk, column->parent, depth + 1);
    thrift_binary(chunk, THRIFT_ELEMENT, column->name);
}

static void put_statistics(struct thrift *outer, const struct parquet_chunk *chunk)
{
    const struct column_bounds *bounds = &chunk->bounds;
    struct thrift statistics = thrift_begin(outer, 12);
    thrift_i64(&statistics, 3, chunk->null_count);
    if (bounds->are_known) {
        thrift_binary(&statistics, 5, slice_from(bounds->most.bytes, bounds->most.size));
        thrift_binary(&statistics, 6, slice_from(bounds->least.bytes, bounds->least.size));
        thrift_bool(&statistics, 7, !bounds->most.is_cut);
        thrift_bool(&statistics, 8, !bounds->least.is_cut);
    }
    thrift_end(&statistics);
}

void parquet_describe_chunk(const struct parquet_chunk *chunk, struct text *out)
{
    bool has_dictionary = chunk->encoding == PARQUET_DICTIONARY;
    struct thrift outer = {.out = out};
    thrift_i64(&outer, 2, 0); /* file_offset is required, and no longer used. */
    struct thrift inner = thrift_begin(&outer, 3);
    thrift_i32(&inner, 1, column_physical(chunk->leaf));
    thrift_list(&inner, 2, THRIFT_I32, 2 + has_dictionary);
    thrift_i32(&inner, THRIFT_ELEMENT, PARQUET_RLE);
    thrift_i32(&inner, THRIFT_ELEMENT, chunk->encoding);
    if (has_dictionary)
        thrift_i32(&inner, THRIFT_ELEMENT, PARQUET_PLAIN);
    put_path(&inner, chunk->leaf, 0);
    thrift_i32(&inner, 4, COMPRESSED_BY_ZSTD);
    thrift_i64(&inner, 5, chunk->count);
    thrift_i64(&inner, 6, chunk->extent.size);
    thrift_i64(&inner, 7, chunk->extent.compressed_size);
    thrift_i64(&inner, 9, chunk->data_position);
    if (has_dictionary)
        thrift_i64(&inner, 11, chunk->extent.position);
    put_statistics(&inner, chunk);
    thrift_end(&inner);
    thrift_end(&outer);
}

static uint32_t count_columns(const struct column *column, bool only_leaves)
{
    uint32_t count = !only_leaves || column->first == NULL;
    for (const struct column *child = column->first; child != NULL; child = child->next)
        count += count_columns(child, only_leaves);
    return count;
}

void parquet_describe_group(const struct column *root, const struct text *chunks, int64_t row_count,
                            struct parquet_extent extent, struct text *out)
{
    struct thrift group = {.out = out};
    thrift_list(&group, 1, THRIFT_STRUCT, count_columns(root, true));
    text_add_bytes(out, chunks->bytes, chunks->size);
    thrift_i64(&group, 2, extent.size);
    thrift_i64(&group, 3, row_count);
    thrift_i64(&group, 5, extent.position);
    thrift_i64(&group, 6, extent.compressed_size);
    thrift_end(&group);
}

static void put_annotation(struct thrift *element, struct column_type type)
{
    int converted = annotations[type.kind].converted;
    if (column_is_time(type.kind))
        converted = type.scale == 9 ? NOT_CONVERTED : converted + (type.scale == 6);
    if (converted != NOT_CONVERTED)
        thrift_i32(element, 6, converted);
    if (type.kind == COLUMN_DECIMAL) {
        thrift_i32(element, 7, type.scale);
        thrift_i32(element, 8, type.precision);
    }
    struct thrift logical = thrift_begin(element, 10);
    struct thrift member = thrift_begin(&logical, annotations[type.kind].logical);
    if (type.kind == COLUMN_DECIMAL) {
        thrift_i32(&member, 1, type.scale);
        thrift_i32(&member, 2, type.precision);
    } else if (type.kind == COLUMN_UINT64) {
        thrift_i8(&member, 1, 64);
        thrift_bool(&member, 2, false); /* isSigned */
    } else if (type.scale > 0) {
        thrift_bool(&member, 1, type.kind == COLUMN_TIMESTAMP); /* isAdjustedToUTC */
        thrift_choice(&member, 2, type.scale / 3);              /* MILLIS, MICROS or NANOS */
    }
    thrift_end(&member);
    thrift_end(&logical);
}

static void put_elements(const struct column *column, struct text *out)
{
    struct thrift element = {.out = out};
    int32_t child_count = 0;
    for (const struct column *child = column->first; child != NULL; child = child->next)
        child_count++;
    if (child_count == 0)
        thrift_i32(&element, 1, column_physical(column));
    if (child_count == 0 && column_physical(column) == PHYSICAL_FIXED)
        thrift_i32(&element, 2, COLUMN_FIXED_BYTES);
    if (column->type.kind == COLUMN_ENTRIES)
        thrift_i32(&element, 3, REPEATED);
    else if (column->parent != NULL)
        thrift_i32(&element, 3, column->is_required ? REQUIRED : OPTIONAL);
    thrift_binary(&element, 4, column->name);
    if (child_count > 0)
        thrift_i32(&element, 5, child_count);
    if (column_stored_kind(column) == COLUMN_STRING)
        put_annotation(&element, (struct column_type){.kind = COLUMN_STRING});
    else if (annotations[column->type.kind].logical != 0)
        put_annotation(&element, column->type);
    thrift_end(&element);
    for (const struct column *child = column->first; child != NULL; child = child->next)
        put_elements(child, out);
}

void parquet_describe_file(const struct column *root, const struct text *groups,
                           uint32_t group_count, int64_t row_count, struct text *out)
{
    struct thrift file = {.out = out};
    thrift_i32(&file, 1, 1); /* version */
    thrift_list(&file, 2, THRIFT_STRUCT, count_columns(root, false));
    put_elements(root, out);
    thrift_i64(&file, 3, row_count);
    thrift_list(&file, 4, THRIFT_STRUCT, group_count);
    text_add_bytes(out, groups->bytes, groups->size);
    /* Java's reader distrusts the statistics of a writer whose name has another form. */
    thrift_binary(&file, 6, slice_of("topicfs version " TOPICFS_VERSION " (build release)"));
    uint32_t leaf_count = count_columns(root, true);
    thrift_list(&file, 7, THRIFT_STRUCT, leaf_count);
    for (uint32_t i = 0; i < leaf_count; i++)
        thrift_choice(&file, THRIFT_ELEMENT, ORDERED_BY_TYPE);
    thrift_end(&file);
}
