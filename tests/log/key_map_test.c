/* SPDX-License-Identifier: Apache-2.0 */
/* Keys by their hash: the hash is SipHash, and no key gets another's offset. */
#include "log/key_map.h"

#include "base/memory.h"
#include "tests/test.h"

#include <stdio.h>

static const struct key_hash seed = {0x0706050403020100, 0x0f0e0d0c0b0a0908};

/* The first of the test vectors that SipHash's authors publish for 128 bits. */
TEST(the_hash_is_siphash)
{
    static const uint8_t in[] = {0, 1};
    static const struct key_hash expected[] = {{0xe6a825ba047f81a3, 0x930255c71472f66d},
                                               {0x44af996bd8c187da, 0x45fc229b11597634},
                                               {0xc75da4a48d227781, 0xe4ff0af6de8ba3fc}};
    for (size_t size = 0; size < 3; size++) {
        struct key_hash hash = key_hash_of(seed, slice_from(in, size));
        assert_int_equal(hash.low, expected[size].low);
        assert_int_equal(hash.high, expected[size].high);
    }
}

static struct slice key_of(int number, char text[32])
{
    int size = snprintf(text, 32, "%d-key-of-some-length", number);
    return slice_from(text, (size_t)size);
}

/* Until it is full, and what it has is right then, too. */
TEST(every_key_has_its_newest_offset)
{
    struct key_map map;
    char text[32];
    key_map_init(&map, seed);
    assert_true(key_map_reserve(&map, UINT64_MAX, 1000 * KEY_ENTRY_BYTES));
    int count = 0;
    while (key_map_put(&map, key_of(count, text), count))
        count++;
    assert_in_range(count, 880, 900);
    assert_true(key_map_put(&map, key_of(7, text), 5000)); /* It is there already. */
    assert_true(key_map_put(&map, key_of(7, text), 4000));
    for (int i = 0; i < count; i++)
        assert_int_equal(key_map_get(&map, key_of(i, text)), i == 7 ? 5000 : i);
    assert_int_equal(key_map_get(&map, key_of(count, text)), -1);
    key_map_done(&map);
}

/* No more memory than there are keys, nor than is allowed. */
TEST(room_is_made_for_the_keys_there_are)
{
    struct key_map map;
    char text[32];
    for (int keys = 0; keys < 50; keys++) {
        key_map_init(&map, seed);
        assert_true(key_map_reserve(&map, (uint64_t)keys, 1 << 20));
        assert_in_range(map.capacity, keys, keys * 2 + 2);
        for (int i = 0; i < keys; i++)
            assert_true(key_map_put(&map, key_of(i, text), i));
        key_map_done(&map);
    }
    memory_fault_arm(0);
    assert_false(key_map_reserve(&map, 10, 1 << 20));
    memory_fault_arm(-1);
}
