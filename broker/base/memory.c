/* SPDX-License-Identifier: Apache-2.0 */
/* The heap with a countdown to a refusal. */
#include "base/memory.h"

#include "base/shortage.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

static atomic_long fault_countdown = -1;
static atomic_int fault_fired;

void memory_fault_arm(long countdown)
{
    atomic_store(&fault_fired, 0);
    atomic_store(&fault_countdown, countdown);
}

int memory_fault_fired(void)
{
    return atomic_load(&fault_fired);
}

long memory_fault_pause(void)
{
    return atomic_exchange(&fault_countdown, -1);
}

void memory_fault_resume(long countdown)
{
    atomic_store(&fault_countdown, countdown);
}

static int refused(void)
{
    if (atomic_load_explicit(&fault_countdown, memory_order_relaxed) < 0)
        return 0;
    if (atomic_fetch_sub(&fault_countdown, 1) != 0)
        return 0;
    atomic_store(&fault_fired, 1);
    return 1;
}

static void *noted(void *block)
{
    if (block == NULL)
        shortage_note(ENOMEM);
    return block;
}

void *memory_allocate(size_t size)
{
    /* Before glibc 2.41 calloc(3) skips the thread's cache of small blocks and takes a lock. */
    enum { CACHED_BYTES_MAX = 1032 };
    if (size > CACHED_BYTES_MAX)
        return refused() ? NULL : noted(calloc(1, size));
    void *block = memory_allocate_raw(size);
    if (block != NULL)
        explicit_bzero(block, size); /* Of memset(3) the compiler would make calloc again. */
    return block;
}

void *memory_allocate_raw(size_t size)
{
    return refused() ? NULL : noted(malloc(size == 0 ? 1 : size));
}

void *memory_allocate_array(size_t count, size_t size)
{
    if (size != 0 && count > SIZE_MAX / size)
        return NULL;
    return memory_allocate(count * size);
}

void *memory_resize(void *block, size_t size)
{
    return refused() ? NULL : noted(realloc(block, size == 0 ? 1 : size));
}

char *memory_copy_text(const void *bytes, size_t size)
{
    char *copy = size == SIZE_MAX ? NULL : memory_allocate(size + 1);
    if (copy != NULL && size > 0)
        memcpy(copy, bytes, size);
    return copy;
}

void memory_free(void *block)
{
    free(block);
}
