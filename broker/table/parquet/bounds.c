/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the bounds of a column, in the order that Parquet defines for its type. */
#include "table/parquet/bounds.h"

#include <math.h>

static void bound_integers(const struct column *leaf, const struct column_cells *cells,
                           struct column_bounds *bounds)
{
    const uint64_t *values = (const uint64_t *)cells->values.bytes;
    uint64_t sign = leaf->type.kind == COLUMN_UINT64 ? 0 : 1ULL << 63;
    uint64_t least = UINT64_MAX;
    uint64_t most = 0;
    for (uint32_t i = 0; i < cells->count; i++) {
        uint64_t value = values[i] ^ sign;
        least = value < least ? value : least;
        most = value > most ? value : most;
    }
    enum physical_type type = column_physical(leaf);
    store_le64(bounds->least.bytes, least ^ sign);
    store_le64(bounds->most.bytes, most ^ sign);
    bounds->least.size = type == PHYSICAL_BOOLEAN ? 1 : type == PHYSICAL_INT32 ? 4 : 8;
    bounds->most.size = bounds->least.size;
    bounds->span = most - least;
    bounds->are_known = true;
}

static void set_real(struct column_bound *bound, double value, bool is_float)
{
    uint32_t narrow;
    uint64_t wide;
    memcpy(&narrow, &(float){is_float ? (float)value : 0}, sizeof narrow);
    memcpy(&wide, &value, sizeof wide);
    store_le64(bound->bytes, is_float ? narrow : wide);
    bound->size = is_float ? 4 : 8;
}

/* Some readers order NaN above all numbers. With any bounds they would skip its row. */
static void bound_reals(const struct column *leaf, const struct column_cells *cells,
                        struct column_bounds *bounds)
{
    const double *values = (const double *)cells->values.bytes;
    double least = INFINITY;
    double most = -INFINITY;
    for (uint32_t i = 0; i < cells->count; i++) {
        if (isnan(values[i]))
            return;
        least = values[i] < least ? values[i] : least;
        most = values[i] > most ? values[i] : most;
    }
    set_real(&bounds->least, least == 0 ? -0.0 : least, leaf->type.kind == COLUMN_FLOAT);
    set_real(&bounds->most, most == 0 ? 0.0 : most, leaf->type.kind == COLUMN_FLOAT);
    bounds->are_known = true;
}

static inline bool is_below(struct slice a, struct slice b, bool is_signed)
{
    if (is_signed && (a.data[0] ^ b.data[0]) >= 0x80)
        return a.data[0] >= 0x80;
    if (a.size >= 8 && b.size >= 8 && load_be64(a.data) != load_be64(b.data))
        return load_be64(a.data) < load_be64(b.data);
    return slice_compare(a, b) < 0;
}

/* Whether the value may be cut behind `size` bytes. Text must stay UTF-8, also when the last byte
 * of an upper bound is raised by one. */
static bool can_cut(struct slice value, size_t size, bool is_text, bool is_upper)
{
    uint8_t last = value.data[size - 1];
    if (!is_text)
        return !is_upper || last != 0xff;
    return (value.data[size] & 0xc0) != 0x80 && (!is_upper || (last != 0x7f && last != 0xbf));
}

static bool set_bytes(struct column_bound *bound, struct slice value, bool is_text, bool is_upper)
{
    bound->is_cut = value.size > BOUND_BYTES_MAX;
    bound->size = bound->is_cut ? BOUND_BYTES_MAX : value.size;
    while (bound->is_cut && !can_cut(value, bound->size, is_text, is_upper)) {
        if (--bound->size == 0)
            return false;
    }
    memcpy(bound->bytes, value.data, bound->size);
    if (bound->is_cut && is_upper)
        bound->bytes[bound->size - 1]++;
    return true;
}

static void bound_bytes(const struct column *leaf, const struct column_cells *cells,
                        struct column_bounds *bounds)
{
    bool is_signed = leaf->type.kind == COLUMN_DECIMAL;
    bool is_text = leaf->type.kind == COLUMN_STRING;
    const char *at = cells->values.bytes;
    struct slice least = cells_next_bytes(&at);
    struct slice most = least;
    for (uint32_t i = 1; i < cells->count; i++) {
        struct slice value = cells_next_bytes(&at);
        if (is_below(most, value, is_signed))
            most = value;
        else if (is_below(value, least, is_signed))
            least = value;
    }
    bounds->are_known = set_bytes(&bounds->least, least, is_text, false) &&
                        set_bytes(&bounds->most, most, is_text, true);
}

struct column_bounds column_bounds_of(const struct column *leaf, const struct column_cells *cells)
{
    struct column_bounds bounds = {0};
    enum physical_type type = column_physical(leaf);
    if (cells->count == 0 || leaf->type.kind == COLUMN_JSON) /* A cut bound would be no JSON. */
        return bounds;
    if (type == PHYSICAL_BYTES || type == PHYSICAL_FIXED)
        bound_bytes(leaf, cells, &bounds);
    else if (type == PHYSICAL_FLOAT || type == PHYSICAL_DOUBLE)
        bound_reals(leaf, cells, &bounds);
    else
        bound_integers(leaf, cells, &bounds);
    return bounds;
}
