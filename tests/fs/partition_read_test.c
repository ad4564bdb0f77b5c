/* SPDX-License-Identifier: Apache-2.0 */
/* What is prepared is given once; a thread that comes late to prepare leaves the reader alone.
 * tests/mount/read.sh reads through a mount. */
#include "fs/kinds/records/partition_read.h"
#include "tests/test.h"

enum { BLOCK = 64 };

struct fixture {
    struct tree tree;
    struct open_file file;
    struct partition_file state;
};

static int set_up(void **state)
{
    static struct fixture f;
    f = (struct fixture){.file.state = &f.state};
    block_pool_init(&f.tree.blocks, BLOCK);
    (void)pthread_mutex_init(&f.state.reading, NULL);
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    text_cache_done(&f->state.cache, &f->tree.blocks);
    block_pool_done(&f->tree.blocks);
    (void)pthread_mutex_destroy(&f->state.reading);
    return 0;
}

FIXTURE(set_up, tear_down);

TEST(what_is_prepared_is_given_once)
{
    struct fixture *f = *state;
    assert_null(read_ahead_take(&f->tree, &f->file, 32, 16));
    uint8_t *room = text_cache_room(&f->state.cache, &f->tree.blocks, 32);
    f->state.cache.size = 16;
    assert_ptr_equal(read_ahead_take(&f->tree, &f->file, 32, 16), room);
    assert_null(read_ahead_take(&f->tree, &f->file, 32, 16));
    block_pool_give(&f->tree.blocks, room);
}

/* After retention moved the head only the reader knows what its position means: it must not be sent
 * back. The tree has no partitions: looking anything up would end the test. */
TEST(a_late_thread_does_not_send_the_reader_back)
{
    struct fixture *f = *state;
    f->state.cache.answered_to = 16;
    f->state.reader = (struct text_reader){.sequential = true, .next_position = 48};
    read_ahead(&f->tree, &f->file, 32, 16);
    assert_int_equal(f->state.reader.next_position, 48);
    assert_int_equal(f->state.cache.answered_to, 16);
    assert_null(f->state.cache.block);
}

TEST(reading_here_and_there_prepares_nothing)
{
    struct fixture *f = *state;
    f->state.cache.answered_to = 1000;
    f->state.reader = (struct text_reader){.sequential = true, .next_position = 32};
    read_ahead(&f->tree, &f->file, 32, 16);
    assert_int_equal(f->state.cache.answered_to, 32);
    assert_null(f->state.cache.block);
}
