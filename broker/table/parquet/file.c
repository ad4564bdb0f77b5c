/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the encoding of each chunk, compresses its pages, and passes them to the sink. */
#include "table/parquet/file.h"

#include "base/memory.h"
#include "table/parquet/metadata.h"

#include <isa-l/crc.h>

enum { COMPRESSION_LEVEL = 1 }; /* A query waits for the file. */

static const char magic[] = "PAR1";

static enum error put(struct parquet_file *file, const void *bytes, size_t size)
{
    file->position += (int64_t)size;
    return file->sink(file->context, slice_from(bytes, size));
}

static enum error begin(struct parquet_file *file)
{
    return file->position == 0 ? put(file, magic, strlen(magic)) : ERROR_NONE;
}

static enum error put_page(struct parquet_file *file, struct parquet_page page,
                           const struct text *content)
{
    struct buffer *packed;
    if (content->failed)
        return ERROR_OUT_OF_MEMORY;
    enum error error = codec_compress(&file->codec, CODEC_ZSTD, COMPRESSION_LEVEL,
                                      slice_from(content->bytes, content->size), 0, &packed);
    if (error != ERROR_NONE)
        return error;
    page.size = (int32_t)content->size;
    page.compressed_size = (int32_t)packed->size;
    page.checksum = crc32_gzip_refl(0, packed->data, packed->size);
    file->header.size = 0;
    parquet_describe_page(&page, &file->header);
    file->group_size += (int64_t)(file->header.size + content->size);
    if (content->size > INT32_MAX || packed->size > INT32_MAX)
        error = ERROR_TOO_LARGE;
    else if (file->header.failed)
        error = ERROR_OUT_OF_MEMORY;
    else
        error = put(file, file->header.bytes, file->header.size);
    if (error == ERROR_NONE)
        error = put(file, packed->data, packed->size);
    buffer_unref(packed);
    return error;
}

static void encode_values(struct parquet_file *file, const struct column_cells *cells,
                          struct parquet_chunk *chunk)
{
    enum physical_type type = column_physical(chunk->leaf);
    if (type == PHYSICAL_BYTES && parquet_encode_dictionary(cells, &file->distinct, &file->page)) {
        chunk->encoding = PARQUET_DICTIONARY;
        chunk->bounds = column_bounds_of(chunk->leaf, &file->distinct);
        return;
    }
    chunk->bounds = column_bounds_of(chunk->leaf, cells);
    if (cells->count > 1 && parquet_delta_fits(type, chunk->bounds.span)) {
        chunk->encoding = PARQUET_DELTA;
        parquet_encode_delta(cells, &file->page);
    } else {
        chunk->encoding = PARQUET_PLAIN;
        parquet_encode_plain(type, cells, &file->page);
    }
}

static enum error put_chunk(struct parquet_file *file, const struct column *leaf,
                            const struct column_cells *cells, const struct levels *levels)
{
    struct parquet_chunk chunk = {.leaf = leaf,
                                  .count = (int64_t)levels->count,
                                  .null_count = (int64_t)levels->count - cells->count,
                                  .extent.position = file->position};
    int64_t size_before = file->group_size;
    file->page.size = 0;
    parquet_encode_levels(levels->repetitions, levels->count, levels->repetition_max, &file->page);
    parquet_encode_levels(levels->definitions, levels->count, levels->definition_max, &file->page);
    encode_values(file, cells, &chunk);

    struct parquet_page dictionary = {.is_dictionary = true,
                                      .count = (int32_t)file->distinct.count};
    struct parquet_page data = {.encoding = chunk.encoding, .count = (int32_t)levels->count};
    enum error error = ERROR_NONE;
    if (chunk.encoding == PARQUET_DICTIONARY)
        error = put_page(file, dictionary, &file->distinct.values);
    chunk.data_position = file->position;
    if (error == ERROR_NONE)
        error = put_page(file, data, &file->page);
    chunk.extent.size = file->group_size - size_before;
    chunk.extent.compressed_size = file->position - chunk.extent.position;
    parquet_describe_chunk(&chunk, &file->chunks);
    return error;
}

static enum error put_column(struct parquet_file *file, const struct cells *cells,
                             const struct column *column, const struct levels *parent)
{
    struct levels levels;
    if (!cells_levels(cells, column, parent, &levels))
        return ERROR_OUT_OF_MEMORY;
    enum error error = ERROR_NONE;
    if (column->first == NULL)
        error = put_chunk(file, column, &cells->columns[column->index], &levels);
    for (const struct column *child = column->first; child != NULL && error == ERROR_NONE;
         child = child->next)
        error = put_column(file, cells, child, &levels);
    memory_free(levels.memory);
    return error;
}

enum error parquet_file_add_group(struct parquet_file *file, const struct cells *cells)
{
    uint32_t row_count = cells->columns[0].count;
    enum error error = cells->failed ? ERROR_OUT_OF_MEMORY : begin(file);
    if (error != ERROR_NONE || row_count == 0)
        return error;
    int64_t start = file->position;
    file->group_size = 0;
    file->chunks.size = 0;
    error = put_column(file, cells, file->root, NULL);
    struct parquet_extent extent = {start, file->group_size, file->position - start};
    parquet_describe_group(file->root, &file->chunks, row_count, extent, &file->groups);
    file->group_count++;
    file->row_count += row_count;
    return file->chunks.failed || file->groups.failed ? ERROR_OUT_OF_MEMORY : error;
}

enum error parquet_file_finish(struct parquet_file *file)
{
    struct text *footer = &file->page;
    uint8_t size[4];
    footer->size = 0;
    parquet_describe_file(file->root, &file->groups, file->group_count, file->row_count, footer);
    if (footer->size > INT32_MAX)
        return ERROR_TOO_LARGE;
    store_le32(size, (uint32_t)footer->size);
    text_add_bytes(footer, size, sizeof size);
    text_add_bytes(footer, magic, strlen(magic));
    enum error error = footer->failed ? ERROR_OUT_OF_MEMORY : begin(file);
    return error != ERROR_NONE ? error : put(file, footer->bytes, footer->size);
}

void parquet_file_done(struct parquet_file *file)
{
    text_done(&file->chunks);
    text_done(&file->groups);
    text_done(&file->page);
    text_done(&file->header);
    text_done(&file->distinct.values);
    codec_context_done(&file->codec);
}
