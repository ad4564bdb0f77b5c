/* SPDX-License-Identifier: Apache-2.0 */
/* Which data directories count as those of an earlier release. */
#include "config/node/data_origin.h"
#include "tests/test.h"

#include <stdlib.h>
#include <unistd.h>

struct fixture {
    char root[32];
    struct storage *storage;
};

static int set_up(void **state)
{
    static struct fixture fixture;
    fixture = (struct fixture){.root = "/tmp/topicfs-origin-XXXXXX"};
    assert_non_null(mkdtemp(fixture.root));
    assert_int_equal(storage_directory_open(fixture.root, &fixture.storage), ERROR_NONE);
    *state = &fixture;
    return 0;
}

static int tear_down(void **state)
{
    static const char *const names[] = {"raft", "meta.properties", "topicfs.origin",
                                        "topicfs.origin.copy", "topicfs.reserve"};
    struct fixture *fixture = *state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        (void)storage_remove(fixture->storage, names[i]);
    storage_directory_close(fixture->storage);
    return rmdir(fixture->root);
}

FIXTURE(set_up, tear_down);

TEST(absent_empty_and_kafka_directories_are_new)
{
    struct fixture *fixture = *state;
    assert_false(data_origin_read("/nonexistent/topicfs").is_earlier_release);
    assert_false(data_origin_read(fixture->root).is_earlier_release);
    assert_int_equal(storage_write_whole(fixture->storage, "meta.properties", "", 0), ERROR_NONE);
    assert_false(data_origin_read(fixture->root).is_earlier_release);
}

TEST(a_used_directory_without_the_mark_is_earlier)
{
    struct fixture *fixture = *state;
    assert_int_equal(storage_make_directory(fixture->storage, "raft"), ERROR_NONE);
    assert_true(data_origin_read(fixture->root).is_earlier_release);
    assert_int_equal(storage_write_whole(fixture->storage, "topicfs.reserve", "", 0), ERROR_NONE);
    assert_int_equal(storage_remove(fixture->storage, "raft"), ERROR_NONE);
    assert_true(data_origin_read(fixture->root).is_earlier_release);
}

TEST(a_marked_directory_stays_new)
{
    struct fixture *fixture = *state;
    assert_int_equal(data_origin_mark(fixture->storage), ERROR_NONE);
    assert_int_equal(storage_make_directory(fixture->storage, "raft"), ERROR_NONE);
    assert_false(data_origin_read(fixture->root).is_earlier_release);
    assert_int_equal(data_origin_mark(fixture->storage), ERROR_NONE);
    assert_false(data_origin_read(fixture->root).is_earlier_release);
    assert_int_equal(storage_remove(fixture->storage, "topicfs.origin"), ERROR_NONE);
    assert_false(data_origin_read(fixture->root).is_earlier_release);
}
