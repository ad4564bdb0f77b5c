/* SPDX-License-Identifier: Apache-2.0 */
/* Rows are appended as they come, and a radix sort orders them when they are needed. */
#include "fs/kinds/keys/key_rows.h"

#include "base/account.h"
#include "base/memory.h"
#include "base/polite.h"
#include "base/search.h"
#include "base/varint.h"
#include "fs/kinds/keys/key_name.h"

#include <stdlib.h>

enum { NUMBERS_BYTES_MAX = 48, RADIX_BITS = 11, RADIX = 1 << RADIX_BITS, OFFER_ROWS = 2048 };

bool key_row_write(const struct key_row *row, struct text *text)
{
    size_t most = NUMBERS_BYTES_MAX + row->key.size + row->value.size + row->headers.size;
    bool is_long = most > UINT8_MAX;
    uint8_t *begin = (uint8_t *)text_room(text, most);
    text->failed = false;
    if (begin == NULL)
        return false;
    uint8_t *at = begin + (is_long ? 12 : 8);
    at += varint_write(at, (int32_t)row->key.size);
    at = mempcpy(at, row->key.data, row->key.size);
    at += varint_write(at, row->version.partition);
    at += varlong_write(at, row->version.offset);
    at += varlong_write(at, row->version.timestamp);
    at += varint_write(at, row->version.size);
    *at++ = row->has_headers;
    if (row->value.size > 0)
        at = mempcpy(at, row->value.data, row->value.size);
    if (row->headers.size > 0)
        at = mempcpy(at, row->headers.data, row->headers.size);
    size_t size = (size_t)(at - begin);
    store_le64(begin, row->order << 8 | (is_long ? 0 : size));
    if (is_long)
        store_le32(begin + 8, (uint32_t)size);
    text->size += size;
    return true;
}

void key_row_read(const uint8_t *at, struct key_row *ret_row)
{
    const uint8_t *end = at + key_row_size(at);
    struct key_version *version = &ret_row->version;
    int32_t key_size = 0;
    *ret_row = (struct key_row){.order = key_row_order(at)};
    at += at[0] == 0 ? 12 : 8;
    at += varint_read(at, (size_t)(end - at), &key_size);
    ret_row->key = slice_from(at, (size_t)key_size);
    at += key_size;
    at += varint_read(at, (size_t)(end - at), &version->partition);
    at += varlong_read(at, (size_t)(end - at), &version->offset);
    at += varlong_read(at, (size_t)(end - at), &version->timestamp);
    at += varint_read(at, (size_t)(end - at), &version->size);
    ret_row->has_headers = *at++ != 0;
    if (version->size >= 0 && end - at >= version->size) {
        ret_row->value = slice_from(at, (size_t)version->size);
        at += version->size;
    }
    if (at < end)
        ret_row->headers = slice_from(at, (size_t)(end - at));
}

int key_row_compare(const struct key_row *a, const struct key_row *b)
{
    if (a->order != b->order)
        return a->order < b->order ? -1 : 1;
    int by_key = slice_compare(a->key, b->key);
    if (by_key != 0)
        return by_key;
    if (a->version.partition != b->version.partition)
        return a->version.partition < b->version.partition ? -1 : 1;
    return (a->version.offset < b->version.offset) - (a->version.offset > b->version.offset);
}

enum error key_rows_add(struct key_rows *rows, const struct key_row *row)
{
    if (rows->count == rows->capacity) {
        uint32_t capacity = rows->capacity == 0 ? 64 : 2 * rows->capacity;
        uint64_t *slots = memory_resize(rows->slots, capacity * sizeof *slots);
        if (slots == NULL)
            return ERROR_OUT_OF_MEMORY;
        rows->slots = slots;
        rows->capacity = capacity;
    }
    account_set(ACCOUNT_TABLES, &rows->counted,
                rows->bytes.capacity + rows->capacity * sizeof *rows->slots);
    rows->slots[rows->count] = row->order >> (KEY_ORDER_BITS - 32) << 32 | rows->bytes.size;
    if (!key_row_write(row, &rows->bytes))
        return ERROR_OUT_OF_MEMORY;
    rows->count++;
    rows->is_sorted = false;
    return ERROR_NONE;
}

/* ---- sorting ---- */

static void radix_pass(const uint64_t *from, uint64_t *to, uint32_t count, unsigned shift)
{
    uint32_t starts[RADIX + 1] = {0};
    for (uint32_t i = 0; i < count; i++) {
        starts[(from[i] >> shift) % RADIX + 1]++;
        if (i % OFFER_ROWS == 0)
            polite_offer();
    }
    for (uint32_t i = 1; i < RADIX; i++)
        starts[i] += starts[i - 1];
    for (uint32_t i = 0; i < count; i++) {
        to[starts[(from[i] >> shift) % RADIX]++] = from[i];
        if (i % OFFER_ROWS == 0)
            polite_offer();
    }
}

static struct key_row row_of(const struct key_rows *rows, uint64_t slot)
{
    struct key_row row;
    key_row_read((const uint8_t *)rows->bytes.bytes + (uint32_t)slot, &row);
    return row;
}

static int slot_compare(const void *left, const void *right, void *rows)
{
    struct key_row a = row_of(rows, *(const uint64_t *)left);
    struct key_row b = row_of(rows, *(const uint64_t *)right);
    return key_row_compare(&a, &b);
}

/* Takes slots that the radix sort could not tell apart. Nearly always they have one key. */
static void tie_take(struct key_rows *rows, const uint64_t *slots, uint32_t count)
{
    uint32_t first = rows->count;
    struct key_row last = {0};
    for (uint32_t i = 0; i < count; i++) {
        struct key_row row = row_of(rows, slots[i]);
        if (slice_equals(row.key, last.key) && row.version.partition == last.version.partition &&
            row.version.offset >= last.version.offset)
            rows->count--;
        rows->slots[rows->count++] = slots[i];
        last = row;
        if (i % OFFER_ROWS == OFFER_ROWS - 1)
            polite_offer();
    }
    qsort_r(rows->slots + first, rows->count - first, sizeof *slots, slot_compare, rows);
}

enum error key_rows_sort(struct key_rows *rows)
{
    uint32_t count = rows->count;
    if (rows->is_sorted || count < 2)
        return ERROR_NONE;
    uint64_t *sorted = memory_allocate_raw(count * sizeof *sorted);
    if (sorted == NULL)
        return ERROR_OUT_OF_MEMORY;
    radix_pass(rows->slots, sorted, count, 32);
    radix_pass(sorted, rows->slots, count, 32 + RADIX_BITS);
    radix_pass(rows->slots, sorted, count, 32 + 2 * RADIX_BITS);
    rows->count = 0;
    for (uint32_t i = 0, end; i < count; i = end) {
        for (end = i + 1; end < count && sorted[end] >> 32 == sorted[i] >> 32;)
            end++;
        if (end == i + 1)
            rows->slots[rows->count++] = sorted[i];
        else
            tie_take(rows, sorted + i, end - i);
        if (i / OFFER_ROWS != end / OFFER_ROWS)
            polite_offer();
    }
    memory_free(sorted);
    rows->is_sorted = true;
    return ERROR_NONE;
}

uint32_t key_rows_seek(const struct key_rows *rows, uint64_t order)
{
    return lower_bound(i, 0, rows->count, key_row_order(key_rows_at(rows, i)) < order);
}

void key_rows_done(struct key_rows *rows)
{
    text_done(&rows->bytes);
    memory_free(rows->slots);
    account_give(ACCOUNT_TABLES, rows->counted);
    *rows = (struct key_rows){0};
}
