/* SPDX-License-Identifier: Apache-2.0 */
/* Counting connections by address. */
#include "net/peers.h"

#include "base/byteorder.h"
#include "tests/test.h"

/* More addresses than buckets, each counted on its own up to the limit. */
TEST(addresses_are_counted_apart)
{
    enum { ADDRESSES = 5000 };
    struct peers peers = {0};
    assert_int_equal(peers_init(&peers), ERROR_NONE);
    uint8_t key[16] = {0};
    for (uint32_t i = 0; i < ADDRESSES; i++) {
        store_be32(key + 12, i);
        assert_int_equal(peers_add(&peers, key, 2), ERROR_NONE);
        assert_int_equal(peers_add(&peers, key, 2), ERROR_NONE);
        assert_int_equal(peers_add(&peers, key, 2), ERROR_POLICY_VIOLATION);
    }
    for (uint32_t i = 0; i < ADDRESSES; i++) {
        store_be32(key + 12, i);
        peers_remove(&peers, key);
        assert_int_equal(peers_add(&peers, key, 2), ERROR_NONE);
        peers_remove(&peers, key);
        peers_remove(&peers, key);
    }
    peers_done(&peers); /* Asserts that nothing is left. */
}

TEST(a_limit_of_none_refuses_the_first)
{
    struct peers peers = {0};
    assert_int_equal(peers_init(&peers), ERROR_NONE);
    uint8_t key[16] = {1};
    assert_int_equal(peers_add(&peers, key, 0), ERROR_POLICY_VIOLATION);
    assert_int_equal(peers_add(&peers, key, 1), ERROR_NONE);
    peers_remove(&peers, key);
    peers_done(&peers);
}
