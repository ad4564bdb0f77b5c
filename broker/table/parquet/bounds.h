/* SPDX-License-Identifier: Apache-2.0 */
/* The least and the greatest value of a column in a row group, by which readers skip the group. */
#ifndef BROKER_TABLE_PARQUET_BOUNDS_H
#define BROKER_TABLE_PARQUET_BOUNDS_H

#include "table/parquet/cells.h"

enum { BOUND_BYTES_MAX = 64 };

struct column_bound {
    uint8_t bytes[BOUND_BYTES_MAX]; /* In the plain encoding, without a length. */
    size_t size;
    bool is_cut; /* It only bounds the values, and is none of them. */
};

struct column_bounds {
    bool are_known;
    struct column_bound least, most;
    uint64_t span; /* For integers: the difference of the two. */
};

struct column_bounds column_bounds_of(const struct column *leaf, const struct column_cells *cells);

#endif
