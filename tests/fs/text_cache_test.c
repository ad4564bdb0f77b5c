/* SPDX-License-Identifier: Apache-2.0 */
/* Which reads fill the block, and what is found in it. */
#include "fs/kinds/records/text_cache.h"
#include "tests/test.h"

#include <string.h>

enum { BLOCK = 64, NOWHERE = 1 << 20 };

struct fixture {
    struct block_pool pool;
    struct text_cache cache;
    uint64_t begin;
    size_t size;
};

static int set_up(void **state)
{
    static struct fixture f;
    f = (struct fixture){0};
    block_pool_init(&f.pool, BLOCK);
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    text_cache_done(&f->cache, &f->pool);
    assert_int_equal(f->pool.lent_count, 0);
    block_pool_done(&f->pool);
    return 0;
}

FIXTURE(set_up, tear_down);

static bool reads(struct fixture *f, uint64_t position, size_t size, uint64_t next)
{
    return text_cache_wanted(&f->cache, &f->pool, position, size, next, &f->begin, &f->size);
}

TEST(a_step_back_takes_what_lies_before_it)
{
    struct fixture *f = *state;
    assert_false(reads(f, 1000, 8, NOWHERE)); /* The first read says nothing yet. */
    assert_true(reads(f, 992, 8, 1008));
    assert_int_equal(f->begin, 1000 - BLOCK / 2);
    assert_int_equal(f->size, BLOCK / 2);
    assert_true(reads(f, 2, 8, 1000) == false); /* Far away. */
    assert_true(reads(f, 0, 8, 10));
    assert_int_equal(f->begin, 0);
    assert_int_equal(f->size, 8);
}

TEST(blocks_grow_while_the_direction_stays)
{
    struct fixture *f = *state;
    static const struct {
        uint64_t position;
        size_t block;
    } steps[] = {{999, 4}, {995, 16}, {979, BLOCK}, {915, BLOCK}, {930, 4}, {940, 16}, {920, 4}};
    assert_false(reads(f, 1000, 1, NOWHERE));
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        assert_true(reads(f, steps[i].position, 1, NOWHERE));
        assert_int_equal(f->size, steps[i].block);
    }
}

/* A shell's `read` takes too much and goes back to behind the line end. */
TEST(a_read_that_overlaps_the_last_takes_what_follows)
{
    struct fixture *f = *state;
    assert_false(reads(f, 100, 16, NOWHERE));
    assert_true(reads(f, 105, 16, 116));
    assert_int_equal(f->begin, 105);
    assert_int_equal(f->size, BLOCK);
}

TEST(reading_straight_on_and_large_reads_take_nothing)
{
    struct fixture *f = *state;
    assert_false(reads(f, 0, 8, 0));
    assert_false(reads(f, 8, 8, 8));
    assert_false(reads(f, 4, BLOCK, 16));
}

TEST(what_is_kept_is_given_from_the_first_byte_on)
{
    struct fixture *f = *state;
    uint8_t out[16];
    assert_int_equal(text_cache_copy(&f->cache, 0, out, 4), 0);
    uint8_t *room = text_cache_room(&f->cache, &f->pool, 100);
    assert_non_null(room);
    assert_int_equal(text_cache_copy(&f->cache, 100, out, 4), 0);
    memcpy(room, "0123456789", 10);
    f->cache.size = 10;
    assert_int_equal(text_cache_copy(&f->cache, 103, out, 4), 4);
    assert_memory_equal(out, "3456", 4);
    assert_int_equal(text_cache_copy(&f->cache, 108, out, 4), 2);
    assert_memory_equal(out, "89", 2);
    assert_int_equal(text_cache_copy(&f->cache, 110, out, 4), 0);
    assert_int_equal(text_cache_copy(&f->cache, 99, out, 4), 0);
}

/* Without a copy: the caller answers with the block itself. */
TEST(the_block_is_given_away_for_just_its_bytes)
{
    struct fixture *f = *state;
    uint8_t *room = text_cache_room(&f->cache, &f->pool, 100);
    assert_non_null(room);
    assert_null(text_cache_take(&f->cache, &f->pool, 100, 0));
    f->cache.size = 10;
    assert_null(text_cache_take(&f->cache, &f->pool, 100, 9));
    assert_null(text_cache_take(&f->cache, &f->pool, 101, 10));
    assert_ptr_equal(text_cache_take(&f->cache, &f->pool, 100, 10), room);
    assert_int_equal(f->pool.lent_count, 0);
    assert_null(text_cache_take(&f->cache, &f->pool, 100, 10));
    block_pool_give(&f->pool, room);
}

/* Ten thousand files that are read backwards do not take ten thousand blocks. */
TEST(only_so_many_files_keep_a_block)
{
    struct fixture *f = *state;
    static struct text_cache caches[POOL_BLOCKS_LENT_MAX + 1];
    for (int i = 0; i < POOL_BLOCKS_LENT_MAX; i++)
        assert_non_null(text_cache_room(&caches[i], &f->pool, 0));
    assert_null(text_cache_room(&caches[POOL_BLOCKS_LENT_MAX], &f->pool, 0));
    text_cache_done(&caches[0], &f->pool);
    assert_non_null(text_cache_room(&caches[POOL_BLOCKS_LENT_MAX], &f->pool, 0));
    for (int i = 0; i <= POOL_BLOCKS_LENT_MAX; i++)
        text_cache_done(&caches[i], &f->pool);
}
