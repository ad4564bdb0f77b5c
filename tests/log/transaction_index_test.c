/* SPDX-License-Identifier: Apache-2.0 */
/* The file of aborted transactions: Kafka's 34 bytes, cut, and refused when damaged. */
#include "log/transaction_index.h"

#include "base/memory.h"
#include "log/fixture.h"
#include "tests/test.h"

struct indexed {
    struct simulated_storage *disk;
    struct file_place place;
    struct transaction_index index;
};

static void flush(struct indexed *indexed)
{
    struct transaction_flush flush;
    transaction_flush_begin(&indexed->index, &flush);
    assert_int_equal(transaction_flush_run(&flush, &indexed->place), ERROR_NONE);
    transaction_flush_end(&indexed->index, &flush);
    assert_int_equal(indexed->index.file_count, indexed->index.count);
}

static struct indexed indexed_new(int count)
{
    struct indexed indexed = {.disk = simulated_storage_new(1)};
    indexed.place = (struct file_place){simulated_storage_seam(indexed.disk), "t-0", 0};
    assert_int_equal(storage_make_directory(indexed.place.storage, "t-0"), ERROR_NONE);
    for (int i = 0; i < count; i++) {
        struct transaction_entry entry = {7 + i, 10 * i, 10 * i + 5, 10 * i + 6};
        assert_int_equal(transaction_index_reserve(&indexed.index, 1), ERROR_NONE);
        transaction_index_append(&indexed.index, &entry);
        if (i % 2 == 0) /* One at a time, and two. */
            flush(&indexed);
    }
    flush(&indexed);
    return indexed;
}

static void indexed_free(struct indexed *indexed)
{
    transaction_index_done(&indexed->index);
    simulated_storage_free(indexed->disk);
}

/* In the file, which must say what is in memory. */
static uint32_t count_of(struct indexed *indexed)
{
    struct transaction_index read = {0};
    assert_int_equal(transaction_index_load(&read, &indexed->place), ERROR_NONE);
    assert_int_equal(read.count, indexed->index.count);
    for (uint32_t i = 0; i < read.count; i++) {
        assert_int_equal(transaction_index_at(&read, i).last_stable_offset, 10 * i + 6);
        assert_int_equal(transaction_index_at(&indexed->index, i).last_stable_offset, 10 * i + 6);
    }
    uint32_t count = read.count;
    transaction_index_done(&read);
    return count;
}

/* Entries are 34 bytes and come back in order. */
TEST(entries_come_back)
{
    struct indexed indexed = indexed_new(3);
    uint64_t size;
    const uint8_t *bytes =
        simulated_storage_contents(indexed.disk, "t-0/00000000000000000000.txnindex", &size);
    static const uint8_t second[] = {0,  0, 0, 0, 0, 0, 0, 0, 0,  8, 0, 0, 0, 0, 0, 0, 0,
                                     10, 0, 0, 0, 0, 0, 0, 0, 15, 0, 0, 0, 0, 0, 0, 0, 16};
    assert_int_equal(size, 3 * TRANSACTION_ENTRY_BYTES);
    assert_memory_equal(bytes + TRANSACTION_ENTRY_BYTES, second, sizeof second);
    assert_int_equal(count_of(&indexed), 3);
    indexed_free(&indexed);
}

/* Cut by the offset of the marker. */
TEST(a_cut_drops_later_markers)
{
    for (int64_t offset = 0; offset <= 30; offset++) {
        struct indexed indexed = indexed_new(3);
        assert_int_equal(transaction_index_truncate(&indexed.index, &indexed.place, offset),
                         ERROR_NONE);
        assert_int_equal(count_of(&indexed), offset > 25   ? 3
                                             : offset > 15 ? 2
                                             : offset > 5  ? 1
                                                           : 0);
        indexed_free(&indexed);
    }
}

/* A damaged file is refused, and a cut removes it. */
TEST(a_damaged_file_is_refused)
{
    struct indexed indexed = indexed_new(2);
    simulated_storage_rot(indexed.disk, "t-0/00000000000000000000.txnindex",
                          TRANSACTION_ENTRY_BYTES + 1, 0);
    struct transaction_index read = {0};
    assert_int_equal(transaction_index_load(&read, &indexed.place), ERROR_MALFORMED);
    assert_int_equal(read.count, 0);
    assert_int_equal(transaction_index_truncate(&indexed.index, &indexed.place, 0), ERROR_NONE);
    assert_int_equal(count_of(&indexed), 0);
    indexed_free(&indexed);
}
