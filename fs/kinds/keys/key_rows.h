/* SPDX-License-Identifier: Apache-2.0 */
/* A row of the index is one record of a key. This is its encoding, and a table of rows in memory.
 *
 *   length (1; 0: four more bytes) | order (7) | key | partition | offset | time | size |
 *   has headers (1) | value | headers
 *
 * Rows are sorted by order, key and partition, and then the newest comes first. */
#ifndef FS_KEY_ROWS_H
#define FS_KEY_ROWS_H

#include "base/byteorder.h"
#include "base/error.h"
#include "base/text.h"

struct key_version {
    int64_t offset;
    int64_t timestamp;
    int32_t partition;
    int32_t size; /* The value's. -1: a tombstone. */
};

struct key_row {
    uint64_t order;
    struct slice key;
    struct key_version version;
    struct slice value; /* Null: it has to be read from the log. */
    bool has_headers;
    struct slice headers; /* Null as well, but for a record that this mount has written. */
};

/* False: out of memory, and the text is as before. */
bool key_row_write(const struct key_row *row, struct text *text);

/* These three trust the bytes: a checksum has to cover those from a disk. */
void key_row_read(const uint8_t *at, struct key_row *ret_row);

static inline size_t key_row_size(const uint8_t *at)
{
    return at[0] != 0 ? at[0] : load_le32(at + 8);
}

static inline uint64_t key_row_order(const uint8_t *at)
{
    return load_le64(at) >> 8;
}

int key_row_compare(const struct key_row *a, const struct key_row *b);

/* A zeroed one is empty. */
struct key_rows {
    struct text bytes;
    uint64_t *slots; /* The upper 32 bits of the order, and the row's position. */
    uint32_t count, capacity;
    bool is_sorted;
    size_t counted;
};

enum error key_rows_add(struct key_rows *rows, const struct key_row *row);
/* Also drops most of the rows that a newer one replaces. */
enum error key_rows_sort(struct key_rows *rows);
/* The number of sorted rows below `order`. */
uint32_t key_rows_seek(const struct key_rows *rows, uint64_t order);
void key_rows_done(struct key_rows *rows);

static inline const uint8_t *key_rows_at(const struct key_rows *rows, uint32_t index)
{
    return (const uint8_t *)rows->bytes.bytes + (uint32_t)rows->slots[index];
}

#endif
