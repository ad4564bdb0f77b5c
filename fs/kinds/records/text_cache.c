/* SPDX-License-Identifier: Apache-2.0 */
/* Which reads are worth a block of text, and what they find in it. */
#include "fs/kinds/records/text_cache.h"

#include <string.h>

enum {
    /* Of the block, what one read may ask for at most: larger ones gain nothing. */
    READ_SHARE = 4,
    /* A program that takes only a few steps should not wait for a whole block. */
    FIRST_SHARE = 16,
    GROWTH = 4,
};

size_t text_cache_copy(const struct text_cache *cache, uint64_t position, uint8_t *out, size_t size)
{
    if (!text_cache_has(cache, position))
        return 0;
    size_t at = (size_t)(position - cache->begin);
    if (size > cache->size - at)
        size = cache->size - at;
    memcpy(out, cache->block + at, size);
    return size;
}

uint8_t *text_cache_take(struct text_cache *cache, struct block_pool *pool, uint64_t position,
                         size_t size)
{
    uint8_t *block = cache->block;
    if (cache->size == 0 || position != cache->begin || size != cache->size)
        return NULL;
    cache->block = NULL;
    cache->size = 0;
    cache->last = position;
    block_pool_take_lent(pool);
    return block;
}

bool text_cache_wanted(struct text_cache *cache, struct block_pool *pool, uint64_t position,
                       size_t size, uint64_t next, uint64_t *ret_begin, size_t *ret_size)
{
    uint64_t last = cache->last;
    bool is_first = !cache->was_read;
    cache->was_read = true;
    cache->last = position;
    bool is_far = position + pool->block_size < last || position > last + pool->block_size;
    if (is_far || (position != next && cache->goes_back != (position < last)))
        cache->span = 0;
    if (is_first || is_far || position == next || size > pool->block_size / READ_SHARE)
        return false;
    size_t span = cache->span > 0 ? GROWTH * cache->span : pool->block_size / FIRST_SHARE;
    if (span < READ_SHARE * size)
        span = READ_SHARE * size;
    cache->span = span < pool->block_size ? span : pool->block_size;
    cache->goes_back = position < last;
    *ret_begin = position;
    *ret_size = cache->span;
    if (cache->goes_back) {
        uint64_t end = position + size;
        *ret_begin = end > cache->span ? end - cache->span : 0;
        *ret_size = (size_t)(end - *ret_begin);
    }
    return true;
}

uint8_t *text_cache_room(struct text_cache *cache, struct block_pool *pool, uint64_t begin)
{
    if (cache->block == NULL)
        cache->block = block_pool_lend(pool);
    cache->is_around = false;
    cache->begin = begin;
    cache->size = 0;
    return cache->block;
}

void text_cache_done(struct text_cache *cache, struct block_pool *pool)
{
    block_pool_give_lent(pool, cache->block);
    cache->block = NULL;
    cache->size = 0;
}
