/* SPDX-License-Identifier: Apache-2.0 */
/* The heap for the lasting state of groups. It counts each block in the account, and asks nothing:
 * the entrances are in room.h. The hash tables of a file that includes it are counted too. Any
 * thread. */
#ifndef BROKER_GROUP_COUNTED_H
#define BROKER_GROUP_COUNTED_H

#include "base/table.h"
#include "partition/state_room.h"

/* Counts a block that the heap has given or moved. It took `bytes_before` until then. */
static inline void *counted_block(void *block, size_t bytes_before)
{
    account_set(ACCOUNT_GROUPS, &bytes_before, state_block_bytes(block));
    return block;
}

static inline void *counted_allocate(size_t size)
{
    return counted_block(memory_allocate(size), 0);
}

static inline char *counted_copy_text(const void *bytes, size_t size)
{
    return counted_block(memory_copy_text(bytes, size), 0);
}

static inline void counted_free(void *block)
{
    (void)counted_block(NULL, state_block_bytes(block));
    memory_free(block);
}

#undef uthash_malloc
#undef uthash_free
#define uthash_malloc(size) counted_allocate(size)
#define uthash_free(pointer, size) counted_free(pointer)

#endif
