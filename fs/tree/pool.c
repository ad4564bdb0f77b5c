/* SPDX-License-Identifier: Apache-2.0 */
/* A short stack of blocks; what does not fit on it goes back to the heap. */
#include "fs/tree/pool.h"

#include "base/account.h"
#include "base/memory.h"

#include <stdbool.h>

void block_pool_init(struct block_pool *pool, size_t block_size)
{
    *pool = (struct block_pool){.block_size = block_size};
    (void)pthread_mutex_init(&pool->lock, NULL); /* Cannot fail with default attributes. */
}

void block_pool_done(struct block_pool *pool)
{
    for (uint32_t i = 0; i < pool->kept_count; i++)
        memory_free(pool->kept[i]);
    (void)pthread_mutex_destroy(&pool->lock);
}

uint8_t *block_pool_take(struct block_pool *pool)
{
    uint8_t *block = NULL;
    (void)pthread_mutex_lock(&pool->lock);
    if (pool->kept_count > 0)
        block = pool->kept[--pool->kept_count];
    (void)pthread_mutex_unlock(&pool->lock);
    return block != NULL ? block : memory_allocate_raw(pool->block_size);
}

void block_pool_give(struct block_pool *pool, uint8_t *block)
{
    if (block == NULL)
        return;
    (void)pthread_mutex_lock(&pool->lock);
    if (pool->kept_count < POOL_BLOCKS_KEPT) {
        pool->kept[pool->kept_count++] = block;
        block = NULL;
    }
    (void)pthread_mutex_unlock(&pool->lock);
    memory_free(block);
}

/* A file cannot give its block back, because its reader has passed those bytes. So the blocks get
 * only a small part of the memory for open files. */
static bool lent_count_add(struct block_pool *pool, int change)
{
    enum { LENT_PART = 16 };
    size_t most = change < 0 ? 0 : account_share(ACCOUNT_FILES) / LENT_PART / pool->block_size;
    (void)pthread_mutex_lock(&pool->lock);
    bool fits = change < 0 || (pool->lent_count < POOL_BLOCKS_LENT_MAX && pool->lent_count < most);
    if (fits)
        pool->lent_count += (uint32_t)change;
    (void)pthread_mutex_unlock(&pool->lock);
    if (fits)
        (change < 0 ? account_give : account_add)(ACCOUNT_FILES, pool->block_size);
    return fits;
}

uint8_t *block_pool_lend(struct block_pool *pool)
{
    if (!lent_count_add(pool, 1))
        return NULL;
    uint8_t *block = block_pool_take(pool);
    if (block == NULL)
        (void)lent_count_add(pool, -1);
    return block;
}

void block_pool_take_lent(struct block_pool *pool)
{
    (void)lent_count_add(pool, -1);
}

void block_pool_give_lent(struct block_pool *pool, uint8_t *block)
{
    if (block == NULL)
        return;
    (void)lent_count_add(pool, -1);
    block_pool_give(pool, block);
}
