/* SPDX-License-Identifier: Apache-2.0 */
/* The hashes have the values that their authors have published. */
#include "base/hash.h"
#include "tests/test.h"

TEST(fnv_has_its_published_values)
{
    assert_int_equal(fnv_add(FNV_START, SLICE_NULL), 0xcbf29ce484222325);
    assert_int_equal(fnv_add(FNV_START, slice_of("a")), 0xaf63dc4c8601ec8c);
    assert_int_equal(fnv_add(FNV_START, slice_of("\xff")), 0xaf64724c8602eb6e);
    assert_int_equal(fnv_add(fnv_add(FNV_START, slice_of("foo")), slice_of("bar")),
                     0x85944171f73967e8);
}

/* The first output of SplitMix64 with the seed 0. */
TEST(the_mix_has_its_published_value)
{
    assert_int_equal(hash_mix(0x9e3779b97f4a7c15), 0xe220a8397b1dcdaf);
}
