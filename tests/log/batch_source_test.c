/* SPDX-License-Identifier: Apache-2.0 */
/* All batches of a segment, in whatever pieces they are read; a rotten one is an error. */
#include "log/cleaning_state.h"

#include "log/fixture.h"
#include "tests/test.h"

static struct file_place prepare(struct fixture *fixture, uint64_t *ret_size)
{
    fixture_init(fixture, 31);
    fixture_open(fixture, false, -1);
    for (int i = 0; i < 60; i++)
        fixture_append(fixture->log, 1 + i % 12, 0);
    *ret_size = (uint64_t)log_size_bytes(fixture->log);
    return (struct file_place){fixture->storage, FIXTURE_DIRECTORY, 0};
}

TEST(every_batch_comes_once)
{
    static const size_t buffers[] = {0, 1, 100, 1000, 1 << 20};
    struct fixture fixture;
    uint64_t size;
    struct file_place place = prepare(&fixture, &size);
    struct batch_source source = {0};
    for (size_t i = 0; i < sizeof buffers / sizeof buffers[0]; i++) {
        assert_int_equal(batch_source_open(&source, &place, size, (struct sum){0}), ERROR_NONE);
        struct batch_header header;
        int64_t offset = 0;
        enum error error;
        while ((error = batch_source_next(&source, buffers[i], &header)) == ERROR_NONE) {
            assert_int_equal(header.base_offset, offset);
            assert_true(batch_crc_valid(header.bytes, header.size));
            offset = batch_last_offset(&header) + 1;
        }
        assert_int_equal(error, ERROR_NOT_FOUND);
        assert_int_equal(offset, log_end_offset(fixture.log));
    }
    batch_source_done(&source);
    fixture_done(&fixture);
}

TEST(rot_is_an_error)
{
    struct fixture fixture;
    uint64_t size;
    struct file_place place = prepare(&fixture, &size);
    simulated_storage_rot(fixture.disk, FIXTURE_DIRECTORY "/00000000000000000000.log", size / 2, 3);
    struct batch_source source = {0};
    struct batch_header header;
    assert_int_equal(batch_source_open(&source, &place, size, (struct sum){0}), ERROR_NONE);
    enum error error;
    while ((error = batch_source_next(&source, 500, &header)) == ERROR_NONE)
        ;
    assert_int_equal(error, ERROR_CORRUPT_MESSAGE);
    /* So is a file that is shorter than it was. */
    assert_int_equal(batch_source_open(&source, &place, size + 100, (struct sum){0}), ERROR_NONE);
    while ((error = batch_source_next(&source, 500, &header)) == ERROR_NONE)
        ;
    assert_int_equal(error, ERROR_CORRUPT_MESSAGE);
    batch_source_done(&source);
    fixture_done(&fixture);
}
