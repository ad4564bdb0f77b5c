/* SPDX-License-Identifier: Apache-2.0 */
/* The structs of parquet.thrift that this writer needs. Each function appends one to a text. */
#ifndef BROKER_TABLE_PARQUET_METADATA_H
#define BROKER_TABLE_PARQUET_METADATA_H

#include "table/parquet/bounds.h"
#include "table/parquet/encodings.h"

struct parquet_page {
    bool is_dictionary;
    enum parquet_encoding encoding;
    int32_t count;
    int32_t size, compressed_size;
    uint32_t checksum;
};

/* Some pages with their headers. */
struct parquet_extent {
    int64_t position;
    int64_t size, compressed_size;
};

/* One leaf in one row group. */
struct parquet_chunk {
    const struct column *leaf;
    enum parquet_encoding encoding;
    int64_t count, null_count;
    struct parquet_extent extent;
    int64_t data_position; /* Behind the dictionary. */
    struct column_bounds bounds;
};

void parquet_describe_page(const struct parquet_page *page, struct text *out);
void parquet_describe_chunk(const struct parquet_chunk *chunk, struct text *out);
/* `chunks` describes a chunk for each leaf. */
void parquet_describe_group(const struct column *root, const struct text *chunks, int64_t row_count,
                            struct parquet_extent extent, struct text *out);
void parquet_describe_file(const struct column *root, const struct text *groups,
                           uint32_t group_count, int64_t row_count, struct text *out);

#endif
