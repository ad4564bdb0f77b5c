/* SPDX-License-Identifier: Apache-2.0 */
/* The request arena: alignment, zeroing, its limit, and every allocation refused in turn. */
#include "base/arena.h"
#include "base/arena_join.h"
#include "base/memory.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>

/* What it grants is aligned and zero-filled even after a reset has recycled the block. */
TEST(grants_are_aligned_and_zeroed)
{
    struct arena arena;
    arena_init(&arena, 1 << 20);

    for (int round = 0; round < 3; round++) {
        for (size_t size = 1; size < 300; size += 7) {
            uint8_t *granted = arena_allocate(&arena, size);
            assert_non_null(granted);
            assert_int_equal((uintptr_t)granted % 16, 0);
            for (size_t i = 0; i < size; i++)
                assert_int_equal(granted[i], 0);
            memset(granted, 0xff, size);
        }
        arena_reset(&arena);
    }

    arena_done(&arena);
}

/* Hostile counts are refused by the limit and by the overflow check, not by the heap. */
TEST(refuses_beyond_its_limit)
{
    struct arena arena;
    arena_init(&arena, 1000);

    assert_null(arena_allocate(&arena, 1001));
    assert_non_null(arena_allocate(&arena, 900));
    assert_null(arena_allocate(&arena, 200));
    assert_null(arena_allocate_array(&arena, SIZE_MAX / 2, 3));

    arena_done(&arena);
}

/* With the Nth heap request refused, the arena says NULL and stays usable. */
TEST(a_refused_heap_is_reported)
{
    for (long countdown = 0; countdown < 4; countdown++) {
        struct arena arena;
        arena_init(&arena, 1 << 20);
        memory_fault_arm(countdown);
        for (int i = 0; i < 3; i++)
            (void)arena_allocate(&arena, 8000);
        memory_fault_arm(-1);
        assert_non_null(arena_allocate(&arena, 8000));
        arena_done(&arena);
    }
}

TEST(joined_memory_outlives_its_first_arena)
{
    struct arena to, from;
    arena_init(&to, 1 << 20);
    arena_init(&from, 1 << 20);
    struct slice kept = arena_copy(&to, slice_of("kept"));
    struct slice moved = arena_copy(&from, slice_of("moved"));
    arena_join(&to, &from);
    assert_null(from.blocks);
    arena_done(&from);
    assert_non_null(arena_allocate(&to, 3 * ARENA_BLOCK_BYTES));
    assert_true(slice_equals_text(kept, "kept") && slice_equals_text(moved, "moved"));
    arena_done(&to);
}

TEST(a_fixed_grant_passes_the_limit_and_a_fault)
{
    struct arena arena;
    arena_init(&arena, 100);
    memory_fault_arm(0);
    for (int i = 0; i < 100; i++)
        assert_memory_equal(arena_new(&arena, 200), (char[200]){0}, 200);
    assert_int_equal(memory_fault_fired(), 0);
    memory_fault_arm(-1);
    assert_null(arena_allocate(&arena, 1));
    arena_done(&arena);
}

/* A grant that does not follow the last one begins a block. */
TEST(fixed_grants_double_the_blocks)
{
    struct arena arena;
    arena_init(&arena, 1 << 20);
    int blocks = 0;
    const char *end = NULL;
    for (int i = 0; i < 1 + 2 + 4 + 8; i++) {
        const char *granted = arena_new(&arena, ARENA_BLOCK_BYTES);
        blocks += granted != end;
        end = granted + ARENA_BLOCK_BYTES;
    }
    assert_int_equal(blocks, 4);
    arena_done(&arena);
}
