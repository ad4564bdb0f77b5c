/* SPDX-License-Identifier: Apache-2.0 */
/* Text around the place where an open file was read last, for programs that do not read straight
 * on: `tail -n` and `less` walk back in steps of 8 KiB.
 * To find a place among the records costs a look-up and a scan; here it costs one for a whole
 * block.
 *
 *        block: |<---- read at once ---->|
 *   reads:               <--3 <--2 <--1          (or 1 -> 2 -> 3 that overlap)
 *
 * One thread at a time (the open file's `reading` lock). */
#ifndef FS_TEXT_CACHE_H
#define FS_TEXT_CACHE_H

#include "fs/tree/pool.h"

#include <stdbool.h>

struct text_cache {
    uint8_t *block; /* Of the pool; NULL: nothing is kept. */
    uint64_t begin; /* The file position of its first byte. */
    size_t size;
    bool is_around; /* It was filled for a seek, and not read ahead. */
    bool was_read;
    bool goes_back;       /* The last block was wanted for a step back. */
    size_t span;          /* The last block's size. 0: the next block is small again. */
    uint64_t last;        /* Where the last read began. */
    uint64_t answered_to; /* Where the last one ended that was answered in full. */
};

static inline bool text_cache_has(const struct text_cache *cache, uint64_t position)
{
    return position >= cache->begin && position - cache->begin < cache->size;
}

/* Copies what is there of the `size` bytes at `position`, from the first on; gives how many. */
size_t text_cache_copy(const struct text_cache *cache, uint64_t position, uint8_t *out,
                       size_t size);

/* The block itself, the caller's from then on, when it holds just these bytes; else NULL. */
uint8_t *text_cache_take(struct text_cache *cache, struct block_pool *pool, uint64_t position,
                         size_t size);

/* Called for each read. True when it is small, near the last one and not behind it: the block is
 * worth filling with the *ret_size bytes from *ret_begin on, which hold it. `next` is where a read
 * that goes straight on begins. Blocks grow while the program keeps its direction. */
bool text_cache_wanted(struct text_cache *cache, struct block_pool *pool, uint64_t position,
                       size_t size, uint64_t next, uint64_t *ret_begin, size_t *ret_size);

/* Room for a block of text that begins at `begin`; set `size` when it is read. NULL: no memory, or
 * enough files keep one. */
uint8_t *text_cache_room(struct text_cache *cache, struct block_pool *pool, uint64_t begin);

void text_cache_done(struct text_cache *cache, struct block_pool *pool);

#endif
