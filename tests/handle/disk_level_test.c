/* SPDX-License-Identifier: Apache-2.0 */
/* How full a disk counts as. */
#include "handle/cluster/disk_level.h"
#include "tests/test.h"

static const uint64_t gibibyte = (uint64_t)1 << 30;
static const uint64_t mebibyte = (uint64_t)1 << 20;

/* The warning comes long before the disk is full; metadata has room until the end. */
TEST(a_disk_is_almost_full_before_it_is_full)
{
    assert_int_equal(disk_level_of(100 * gibibyte, 6 * gibibyte, DISK_HAS_ROOM), DISK_HAS_ROOM);
    assert_int_equal(disk_level_of(100 * gibibyte, 4 * gibibyte, DISK_HAS_ROOM), DISK_ALMOST_FULL);
    assert_int_equal(disk_level_of(100 * gibibyte, 17 * mebibyte, DISK_HAS_ROOM), DISK_ALMOST_FULL);
    assert_int_equal(disk_level_of(100 * gibibyte, 15 * mebibyte, DISK_HAS_ROOM), DISK_FULL);
    assert_int_equal(disk_level_of(64 * mebibyte, 5 * mebibyte, DISK_HAS_ROOM), DISK_HAS_ROOM);
    assert_int_equal(disk_level_of(64 * mebibyte, 3 * mebibyte, DISK_HAS_ROOM), DISK_FULL);
    assert_int_equal(disk_level_of(0, 0, DISK_HAS_ROOM), DISK_HAS_ROOM);
}

/* A disk at a bound does not change its level with every record. */
TEST(more_room_is_needed_to_get_out)
{
    assert_int_equal(disk_level_of(100 * gibibyte, 20 * mebibyte, DISK_FULL), DISK_FULL);
    assert_int_equal(disk_level_of(100 * gibibyte, 33 * mebibyte, DISK_FULL), DISK_ALMOST_FULL);
    uint64_t bit_more = 5 * gibibyte + gibibyte / 2;
    assert_int_equal(disk_level_of(100 * gibibyte, bit_more, DISK_ALMOST_FULL), DISK_ALMOST_FULL);
    assert_int_equal(disk_level_of(100 * gibibyte, bit_more, DISK_HAS_ROOM), DISK_HAS_ROOM);
    assert_int_equal(disk_level_of(100 * gibibyte, 7 * gibibyte, DISK_FULL), DISK_HAS_ROOM);
}
