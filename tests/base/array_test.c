/* SPDX-License-Identifier: Apache-2.0 */
/* Arrays that grow. */
#include "base/array.h"
#include "tests/test.h"

struct pair {
    int left, right;
};

TEST(items_stay_in_order_while_the_array_grows)
{
    ARRAY(struct pair) pairs = {0};
    for (int i = 0; i < 1000; i++)
        assert_true(array_push(&pairs, (struct pair){i, -i}));
    assert_int_equal(pairs.count, 1000);
    assert_in_range(pairs.capacity, 1000, 2000);
    for (int i = 0; i < 1000; i++)
        assert_true(pairs.items[i].left == i && pairs.items[i].right == -i);
    array_free(&pairs);
    assert_null(pairs.items);
    assert_int_equal(pairs.count + pairs.capacity, 0);
}

TEST(a_refused_push_leaves_the_array_as_it_was)
{
    ARRAY(int) numbers = {0};
    do
        assert_true(array_push(&numbers, 7));
    while (numbers.count < numbers.capacity);
    size_t count = numbers.count;
    memory_fault_arm(0);
    assert_false(array_push(&numbers, 8));
    memory_fault_arm(-1);
    assert_int_equal(numbers.count, count);
    assert_int_equal(numbers.items[count - 1], 7);
    assert_true(array_push(&numbers, 9));
    assert_int_equal(numbers.items[count], 9);
    array_free(&numbers);
}

TEST(a_size_that_overflows_is_refused)
{
    ARRAY(struct pair) pairs = {0};
    assert_true(array_push(&pairs, (struct pair){1, 2}));
    assert_false(array_reserve(&pairs, SIZE_MAX));
    assert_false(array_reserve(&pairs, SIZE_MAX / sizeof(struct pair)));
    assert_true(array_reserve(&pairs, 5000));
    assert_true(pairs.capacity > 5000 && pairs.items[0].right == 2);
    array_free(&pairs);
}

TEST(a_narrow_capacity_does_not_wrap)
{
    uint8_t *bytes = NULL;
    uint32_t capacity = 0;
    assert_true(array_room(bytes, capacity, 0, 3));
    uint32_t before = capacity;
    assert_false(array_room(bytes, capacity, 3, UINT32_MAX));
    assert_int_equal(capacity, before);
    memory_free(bytes);
}

TEST(a_table_gains_zeroed_items_and_never_shrinks)
{
    int *table = NULL;
    uint32_t count = 0;
    assert_true(array_extend(table, count, 2));
    table[1] = 7;
    assert_true(array_extend(table, count, 500));
    assert_true(array_extend(table, count, 1));
    assert_int_equal(count, 500);
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(table[i], i == 1 ? 7 : 0);
    memory_free(table);
}
