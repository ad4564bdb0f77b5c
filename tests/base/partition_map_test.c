/* SPDX-License-Identifier: Apache-2.0 */
/* The map beside an array of flags. */
#include "base/memory.h"
#include "base/partition_map.h"
#include "tests/test.h"

enum { KEYS = 300, STEPS = 5000 };

/* Every fifth step is refused memory. */
TEST(it_finds_exactly_the_keys_that_were_added)
{
    struct partition_key keys[KEYS];
    bool is_in[KEYS] = {false};
    struct partition_map map = {0};
    uint64_t random = 1;
    for (int i = 0; i < KEYS; i++)
        keys[i] = (struct partition_key){{{(uint8_t)(i % 7)}}, i % 3 ? i / 7 : INT32_MIN + i};
    for (int step = 0; step < STEPS; step++) {
        random = random * 6364136223846793005u + 1442695040888963407u;
        size_t at = (random >> 33) % KEYS;
        memory_fault_arm(step % 5 == 0 ? 0 : -1);
        if (is_in[at])
            partition_map_remove(&map, &keys[at]);
        else if (!partition_map_add(&map, &keys[at]))
            assert_true(memory_fault_fired());
        is_in[at] = !is_in[at] && !memory_fault_fired();
        for (int i = 0; i < KEYS; i++) {
            struct partition_key copy = keys[i];
            assert_ptr_equal(partition_map_find(&map, &copy), is_in[i] ? &keys[i] : NULL);
        }
    }
    memory_fault_arm(-1);
    for (int i = 0; i < KEYS; i++) {
        if (is_in[i])
            partition_map_remove(&map, &keys[i]);
    }
    assert_null(map.slots);
}
