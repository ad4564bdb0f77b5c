/* SPDX-License-Identifier: Apache-2.0 */
/* Plain values, runs and packed bits, deltas, and dictionaries. The last two are there for speed:
 * they leave zstd a fraction of the bytes. */
#include "table/parquet/encodings.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/varint.h"

enum {
    PACKED_BITS_MAX = 56,
    GROUP = 8,       /* Packed values come in groups, which end at a byte. */
    GROUPS_MAX = 63, /* In one packed run, so that its header is one byte. */
    DELTA_BLOCK = 128,
    DELTA_PARTS = 4,
    DELTA_PART = DELTA_BLOCK / DELTA_PARTS,
    DICTIONARY_VALUES_MAX = 32768,
    DICTIONARY_SLOT_BITS = 17,
    DICTIONARY_TRIAL = 4096, /* It is given up if none of the first values repeats. */
    DICTIONARY_PROBES_MAX = 32,
};

static unsigned width_of(uint64_t most)
{
    return most == 0 ? 0 : 64 - (unsigned)__builtin_clzll(most);
}

/* `count` is a multiple of GROUP. It may write 8 bytes beyond the end that it returns. */
static inline uint8_t *pack(uint8_t *at, const uint64_t *values, size_t count, unsigned width)
{
    uint64_t bits = 0;
    unsigned used = 0;
    for (size_t i = 0; i < count && width > 0; i++) {
        bits |= values[i] << used;
        used += width;
        store_le64(at, bits);
        at += used / 8;
        bits >>= used & ~7U;
        used %= 8;
    }
    return at;
}

static inline bool is_run(const uint16_t *values, size_t count)
{
    return memcmp(values, values + 1, (count - 1) * sizeof *values) == 0;
}

static void encode_runs(const uint16_t *values, size_t count, unsigned width, struct text *out)
{
    uint8_t *at = (uint8_t *)text_room(out, (count / GROUP + 1) * (width + 2) + 16);
    if (at == NULL)
        return;
    uint8_t *header = NULL; /* That of the packed run that is open. */
    for (size_t i = 0; i < count;) {
        size_t run = i == 0 && is_run(values, count) ? count : 1;
        if (run == 1 && count - i > 2 * GROUP && values[i] == values[i + 1] &&
            values[i] == values[i + GROUP] && is_run(values + i, 2 * GROUP + 1)) {
            while (i + run < count && values[i + run] == values[i])
                run++;
        }
        if (run > 1) {
            at += varlong_unsigned_write(at, run << 1);
            store_le32(at, values[i]);
            at += (width + 7) / 8;
            i += run;
            header = NULL;
            continue;
        }
        if (header == NULL || *header >> 1 == GROUPS_MAX) {
            header = at++;
            *header = 1;
        }
        *header += 2;
        uint64_t group[GROUP] = {0};
        for (size_t k = 0; k < GROUP && i < count; k++)
            group[k] = values[i++];
        at = pack(at, group, GROUP, width);
    }
    out->size = (size_t)((char *)at - out->bytes);
}

void parquet_encode_levels(const uint16_t *levels, size_t count, uint16_t most, struct text *out)
{
    if (most == 0)
        return;
    text_add_bytes(out, &(uint32_t){0}, 4);
    size_t start = out->size;
    encode_runs(levels, count, width_of(most), out);
    if (!out->failed)
        store_le32(out->bytes + start - 4, (uint32_t)(out->size - start));
}

void parquet_encode_plain(enum physical_type type, const struct column_cells *cells,
                          struct text *out)
{
    const char *bytes = cells->values.bytes;
    const uint64_t *words = (const uint64_t *)bytes;
    size_t count = cells->count;
    char *at = text_room(out, cells->values.size);
    if (at == NULL || count == 0)
        return;
    switch (type) {
    case PHYSICAL_BOOLEAN:
        for (size_t i = 0; i < count; at++) {
            uint64_t bits = 0;
            for (unsigned k = 0; k < 8 && i < count; k++)
                bits |= words[i++] << k;
            *at = (char)bits;
        }
        break;
    case PHYSICAL_INT32:
        for (size_t i = 0; i < count; i++, at += 4)
            store_le32(at, (uint32_t)words[i]);
        break;
    case PHYSICAL_FLOAT:
        for (size_t i = 0; i < count; i++, at += 4) {
            uint32_t bits;
            memcpy(&bits, &(float){(float)((const double *)bytes)[i]}, sizeof bits);
            store_le32(at, bits);
        }
        break;
    case PHYSICAL_INT64:
    case PHYSICAL_DOUBLE:
        for (size_t i = 0; i < count; i++, at += 8)
            store_le64(at, words[i]);
        break;
    case PHYSICAL_FIXED:
        for (size_t i = 0; i < count; i++)
            at = mempcpy(at, cells_next_bytes(&bytes).data, COLUMN_FIXED_BYTES);
        break;
    case PHYSICAL_BYTES:
        at = mempcpy(at, bytes, cells->values.size);
        break;
    }
    out->size = (size_t)(at - out->bytes);
}

/* Two deltas differ by up to twice the span. Readers disagree about deltas that overflow. */
bool parquet_delta_fits(enum physical_type type, uint64_t span)
{
    return (type == PHYSICAL_INT32 && width_of(span) < 31) ||
           (type == PHYSICAL_INT64 && width_of(span) < PACKED_BITS_MAX);
}

/* Reads one value more than `count`. */
static uint8_t *put_delta_block(uint8_t *at, const uint64_t *values, size_t count)
{
    uint64_t deltas[DELTA_BLOCK];
    int64_t least = INT64_MAX;
    for (size_t i = 0; i < count; i++) {
        deltas[i] = values[i + 1] - values[i];
        least = (int64_t)deltas[i] < least ? (int64_t)deltas[i] : least;
    }
    for (size_t i = count; i < DELTA_BLOCK; i++)
        deltas[i] = (uint64_t)least;
    uint8_t *widths = at + varlong_write(at, least);
    at = widths + DELTA_PARTS;
    for (size_t part = 0; part < DELTA_PARTS; part++) {
        uint64_t *own = deltas + part * DELTA_PART;
        uint64_t bits = 0;
        for (size_t i = 0; i < DELTA_PART; i++) {
            own[i] -= (uint64_t)least;
            bits |= own[i];
        }
        widths[part] = (uint8_t)width_of(bits);
        at = pack(at, own, DELTA_PART, widths[part]);
    }
    return at;
}

void parquet_encode_delta(const struct column_cells *cells, struct text *out)
{
    const uint64_t *values = (const uint64_t *)cells->values.bytes;
    uint8_t *at = (uint8_t *)text_room(out, cells->values.size + DELTA_BLOCK * sizeof *values);
    if (at == NULL)
        return;
    at += varlong_unsigned_write(at, DELTA_BLOCK);
    at += varlong_unsigned_write(at, DELTA_PARTS);
    at += varlong_unsigned_write(at, cells->count);
    at += varlong_write(at, (int64_t)values[0]);
    for (size_t i = 0; i + 1 < cells->count; i += DELTA_BLOCK) {
        size_t left = cells->count - 1 - i;
        at = put_delta_block(at, values + i, left < DELTA_BLOCK ? left : DELTA_BLOCK);
    }
    out->size = (size_t)((char *)at - out->bytes);
}

struct dictionary {
    /* The index of a value plus 1, or 0. Probes do not wrap around. */
    uint16_t slots[(1 << DICTIONARY_SLOT_BITS) + DICTIONARY_PROBES_MAX];
    uint32_t starts[DICTIONARY_VALUES_MAX]; /* Positions in the distinct values. */
    uint16_t indexes[];
};

/* The value's length lies in front of it, so a read of its last 4 bytes is always safe. */
static inline size_t slot_of(struct slice value, unsigned bits)
{
    const uint64_t odd = 0x9e3779b97f4a7c15;
    uint64_t hash = (value.size << 32 | load_le32(value.data + value.size - 4)) * odd;
    for (size_t i = 0; i + 4 < value.size; i += 8)
        hash = (hash ^ hash >> 32 ^ load_le64(value.data + i - 4)) * odd;
    if (value.size > 8)
        hash = (hash ^ hash >> 32 ^ load_le32(value.data + value.size - 8)) * odd;
    return (hash ^ hash >> 32) * odd >> (64 - bits);
}

static bool dictionary_fill(struct dictionary *dictionary, const struct column_cells *cells,
                            struct column_cells *distinct)
{
    uint32_t most =
        cells->count / 2 < DICTIONARY_VALUES_MAX ? cells->count / 2 : DICTIONARY_VALUES_MAX;
    unsigned bits = width_of(4 * most - 1);
    ASSERT(bits > 0 && bits <= DICTIONARY_SLOT_BITS);
    const char *at = cells->values.bytes;
    memset(dictionary->slots, 0, ((1U << bits) + DICTIONARY_PROBES_MAX) * sizeof(uint16_t));
    distinct->count = 0;
    distinct->values.size = 0;
    for (uint32_t i = 0; i < cells->count; i++) {
        struct slice value = cells_next_bytes(&at);
        uint16_t *slot = &dictionary->slots[slot_of(value, bits)];
        for (int probes = 1; *slot != 0; slot++, probes++) {
            const char *known = distinct->values.bytes + dictionary->starts[*slot - 1];
            if (slice_equals(cells_next_bytes(&known), value))
                break;
            if (probes == DICTIONARY_PROBES_MAX)
                return false;
        }
        if (*slot == 0) {
            if (distinct->count == most || (i == DICTIONARY_TRIAL && distinct->count == i))
                return false;
            dictionary->starts[distinct->count++] = (uint32_t)distinct->values.size;
            *slot = (uint16_t)distinct->count;
            text_add_bytes(&distinct->values, value.data - 4, value.size + 4);
            if (distinct->values.failed)
                return false;
        }
        dictionary->indexes[i] = *slot - 1;
    }
    return true;
}

bool parquet_encode_dictionary(const struct column_cells *cells, struct column_cells *distinct,
                               struct text *out)
{
    if (cells->count < GROUP)
        return false;
    struct dictionary *dictionary =
        memory_allocate_raw(sizeof *dictionary + cells->count * sizeof dictionary->indexes[0]);
    bool is_filled = dictionary != NULL && dictionary_fill(dictionary, cells, distinct);
    out->failed |= dictionary == NULL || distinct->values.failed;
    if (is_filled) {
        uint8_t width = (uint8_t)width_of((distinct->count - 1) | 1);
        text_add_bytes(out, &width, 1);
        encode_runs(dictionary->indexes, cells->count, width, out);
    }
    memory_free(dictionary);
    return is_filled;
}
