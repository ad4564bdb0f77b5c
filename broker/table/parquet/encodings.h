/* SPDX-License-Identifier: Apache-2.0 */
/* Parquet's encodings of levels and values. Each appends to a text, which may fail. */
#ifndef BROKER_TABLE_PARQUET_ENCODINGS_H
#define BROKER_TABLE_PARQUET_ENCODINGS_H

#include "table/parquet/cells.h"

/* The numbers are those of the format. */
enum parquet_encoding {
    PARQUET_PLAIN = 0,
    PARQUET_RLE = 3,
    PARQUET_DELTA = 5,
    PARQUET_DICTIONARY = 8,
};

/* Appends nothing if `most` is 0. */
void parquet_encode_levels(const uint16_t *levels, size_t count, uint16_t most, struct text *out);

void parquet_encode_plain(enum physical_type type, const struct column_cells *cells,
                          struct text *out);

/* Whether integers whose greatest is `span` above their least can be written as deltas. */
bool parquet_delta_fits(enum physical_type type, uint64_t span);
/* There is at least one value. */
void parquet_encode_delta(const struct column_cells *cells, struct text *out);

/* For BYTES. Replaces the count and the values of `distinct`, and appends the indexes into them.
 * False: too few values repeat, or `out` has failed; nothing was appended. */
bool parquet_encode_dictionary(const struct column_cells *cells, struct column_cells *distinct,
                               struct text *out);

#endif
