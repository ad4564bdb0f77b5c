/* SPDX-License-Identifier: Apache-2.0 */
/* A chain of blocks, bump-allocated. */
#include "base/arena.h"

#include "base/arena_bytes.h"
#include "base/arena_join.h"
#include "base/assertion.h"
#include "base/memory.h"

#include <stdalign.h>
#include <stdarg.h>
#include <stdio.h>

struct arena_block {
    struct arena_block *next;
    size_t size; /* Of `bytes`. */
    size_t used;
    alignas(16) uint8_t bytes[];
};

void arena_init(struct arena *arena, size_t limit_bytes)
{
    *arena = (struct arena){.limit_bytes = limit_bytes};
}

static void free_blocks(struct arena_block *block)
{
    while (block != NULL) {
        struct arena_block *next = block->next;
        memory_free(block);
        block = next;
    }
}

void arena_done(struct arena *arena)
{
    free_blocks(arena->blocks);
    arena->blocks = NULL;
    arena->used_bytes = 0;
}

void arena_join(struct arena *to, struct arena *from)
{
    struct arena_block **end = &to->blocks;
    while (*end != NULL)
        end = &(*end)->next;
    *end = from->blocks;
    from->blocks = NULL;
    from->used_bytes = 0;
}

size_t arena_bytes(const struct arena *arena)
{
    size_t bytes = 0;
    for (const struct arena_block *block = arena->blocks; block != NULL; block = block->next)
        bytes += block->size;
    return bytes;
}

void arena_reset(struct arena *arena)
{
    struct arena_block *keep = arena->blocks;
    if (keep == NULL)
        return;
    if (keep->size > 4 * ARENA_BLOCK_BYTES) {
        arena_done(arena);
        return;
    }
    free_blocks(keep->next);
    keep->next = NULL;
    memset(keep->bytes, 0, keep->used);
    keep->used = 0;
    arena->used_bytes = 0;
}

static size_t rounded_up(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

static bool has_room(const struct arena *arena, size_t size)
{
    const struct arena_block *block = arena->blocks;
    return block != NULL && block->size - block->used >= rounded_up(size);
}

static size_t next_block_size(const struct arena *arena, size_t size)
{
    size_t block_size = ARENA_BLOCK_BYTES;
    if (arena->blocks != NULL && arena->blocks->size <= (1u << 20) / 2)
        block_size = arena->blocks->size * 2;
    return block_size < rounded_up(size) ? rounded_up(size) : block_size;
}

static void block_add(struct arena *arena, struct arena_block *block, size_t size)
{
    block->size = size;
    block->next = arena->blocks;
    arena->blocks = block;
}

static void *grant(struct arena *arena, size_t size)
{
    struct arena_block *block = arena->blocks;
    void *granted = block->bytes + block->used;
    block->used += rounded_up(size);
    arena->used_bytes += rounded_up(size);
    ASSERT(block->used <= block->size);
    return granted;
}

void *arena_allocate(struct arena *arena, size_t size)
{
    if (size > arena->limit_bytes || arena->used_bytes > arena->limit_bytes - size)
        return NULL;
    if (!has_room(arena, size)) {
        size_t block_size = next_block_size(arena, size);
        struct arena_block *block = memory_allocate(sizeof *block + block_size);
        if (block == NULL)
            return NULL;
        block_add(arena, block, block_size);
    }
    return grant(arena, size);
}

void *arena_take_fixed(struct arena *arena, size_t size)
{
    ASSERT(size <= ARENA_BLOCK_BYTES);
    if (!has_room(arena, size)) {
        size_t block_size = next_block_size(arena, size);
        struct arena_block *block = memory_allocate_optional(sizeof *block + block_size);
        if (block == NULL) {
            block_size = ARENA_BLOCK_BYTES;
            block = memory_new(sizeof *block + ARENA_BLOCK_BYTES);
        }
        block_add(arena, block, block_size);
    }
    return grant(arena, size);
}

void *arena_allocate_array(struct arena *arena, size_t count, size_t size)
{
    if (size != 0 && count > SIZE_MAX / size)
        return NULL;
    return arena_allocate(arena, count * size);
}

struct slice arena_copy(struct arena *arena, struct slice bytes)
{
    if (bytes.data == NULL)
        return SLICE_NULL;
    uint8_t *copy = bytes.size == SIZE_MAX ? NULL : arena_allocate(arena, bytes.size + 1);
    if (copy == NULL)
        return SLICE_NULL;
    if (bytes.size > 0)
        memcpy(copy, bytes.data, bytes.size);
    return slice_from(copy, bytes.size);
}

struct slice arena_format(struct arena *arena, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    if (size < 0)
        return SLICE_NULL;
    char *text = arena_allocate(arena, (size_t)size + 1);
    if (text == NULL)
        return SLICE_NULL;
    va_start(arguments, format);
    (void)vsnprintf(text, (size_t)size + 1, format, arguments);
    va_end(arguments);
    return slice_from(text, (size_t)size);
}
