/* SPDX-License-Identifier: Apache-2.0 */
/* Taking descriptors from idle files, and giving them back.
 *
 *   dirty --(settled: written back)--> clean --(closed)--> parked --(the next call)--> clean */
#include "base/file_cache_state.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/descriptors.h"
#include "base/disk_wait.h"
#include "base/memory.h"

#include <time.h>

enum {
    SETTLE_FILES_MAX = 64, /* The disk gets their writes at once. */
    PARK_FILES_MAX = 16,
    CLEAN_FILES_ENOUGH = 256,
    OPEN_FILES_MIN = 16, /* Fewer are parked only after a refusal. */
    RETRY_NS = 10000000,
    RETRIES_MIN = 2,
    RETRIES_MAX = 3000,
    SECOND_NS = 1000000000,
};

void file_cache_lock(struct file_cache *cache)
{
    int refused = pthread_mutex_lock(&cache->mutex);
    ASSERT(refused == 0);
}

void file_cache_unlock(struct file_cache *cache)
{
    int refused = pthread_mutex_unlock(&cache->mutex);
    ASSERT(refused == 0);
}

/* ---- holding ---- */

bool cached_file_is_parkable(const struct cached_file *file)
{
    return (file->flags & STORAGE_ONE_OF_MANY) != 0 && file->inner != NULL && file->path != NULL;
}

void cached_file_hold(struct cached_file *file)
{
    file->users++;
    if (file->idle == NULL)
        return;
    list_remove(&file->idle_link);
    file->idle->count--;
    file->idle = NULL;
}

static void inner_close(struct file_cache *cache, struct storage_file *inner, bool was_parkable)
{
    file_cache_unlock(cache);
    storage_close(inner);
    file_cache_lock(cache);
    cache->parkable_count -= was_parkable;
}

static void file_end(struct cached_file *file)
{
    struct file_cache *cache = file_cache_of(file);
    struct storage_file *inner = file->inner;
    bool was_parkable = cached_file_is_parkable(file);
    cache->nameless_count -= inner != NULL && file->path == NULL;
    cache->parked_count -= file->is_parked;
    file->is_parked = false;
    file->inner = NULL;
    if (file->error == ERROR_NONE || file->path == NULL) {
        list_remove(&file->name_link);
        memory_free(file->path);
        memory_free(file);
    }
    if (inner != NULL)
        inner_close(cache, inner, was_parkable);
}

void cached_file_release(struct cached_file *file)
{
    struct file_cache *cache = file_cache_of(file);
    ASSERT(file->users > 0);
    if (--file->users > 0)
        return;
    if (file->is_closed) {
        file_end(file);
    } else if (cached_file_is_parkable(file) && file->pins == 0) {
        file->idle = file->settled_writes == file->writes ? &cache->clean : &cache->dirty;
        file->idle->count++;
        list_push(&file->idle->files, &file->idle_link);
    }
}

static struct cached_file *oldest_hold(struct idle_files *idle)
{
    struct cached_file *file = container_of(idle->files.next, struct cached_file, idle_link);
    cached_file_hold(file);
    return file;
}

/* ---- parking ---- */

struct settling {
    struct cached_file *file;
    uint64_t writes;
    enum error error;
};

static void settlings_run(struct settling *all, uint32_t count, bool trusts_write_back)
{
    for (uint32_t i = 0; i < count; i++)
        all[i].error = storage_write_back(all[i].file->inner, false);
    for (uint32_t i = 0; i < count; i++) {
        struct storage_file *inner = all[i].file->inner;
        if (all[i].error == ERROR_NONE)
            all[i].error =
                trusts_write_back ? storage_write_back(inner, true) : storage_sync(inner);
    }
}

/* Their owners may use the files meanwhile. */
static void oldest_settle(struct file_cache *cache)
{
    struct settling all[SETTLE_FILES_MAX];
    uint32_t count = 0;
    for (; count < SETTLE_FILES_MAX && count < cache->dirty.count; count++) {
        struct cached_file *file = oldest_hold(&cache->dirty);
        file->is_settling = true;
        all[count] = (struct settling){.file = file, .writes = file->writes};
    }
    file_cache_unlock(cache);
    settlings_run(all, count, cache->trusts_write_back);
    file_cache_lock(cache);
    for (uint32_t i = 0; i < count; i++) {
        struct cached_file *file = all[i].file;
        file->is_settling = false;
        if (all[i].writes > file->settled_writes)
            file->settled_writes = all[i].writes;
        if (all[i].error != ERROR_NONE) {
            file->error = all[i].error;
            cache->has_errors = true;
        }
        cached_file_release(file);
    }
    (void)pthread_cond_broadcast(&cache->changed);
}

void file_cache_keep_clean(struct file_cache *cache)
{
    if (cache->parked_count > 0 && cache->clean.count < CLEAN_FILES_ENOUGH &&
        cache->clean.count < cache->dirty.count / 4)
        oldest_settle(cache);
}

bool file_cache_park(struct file_cache *cache)
{
    if (cache->clean.count == 0 && (cache->dirty.count == 0 || disk_wait_is_forbidden()))
        return false;
    atomic_store_explicit(&cache->base.files_scarce, true, memory_order_relaxed);
    if (cache->clean.count == 0)
        oldest_settle(cache);
    for (uint32_t i = 0; i < PARK_FILES_MAX && i < cache->clean.count; i++) {
        struct cached_file *file = oldest_hold(&cache->clean);
        struct storage_file *inner = file->inner;
        file->inner = NULL;
        file->is_parked = true;
        cache->parked_count++;
        cached_file_release(file);
        inner_close(cache, inner, true);
    }
    return true;
}

/* ---- giving back ---- */

static bool holds_too_many(const struct file_cache *cache)
{
    return cache->parkable_count > OPEN_FILES_MIN && cache->parkable_count > descriptors_for_logs();
}

void file_cache_give_back(struct thread_pool *recaller, struct list *job, void **session)
{
    struct file_cache *cache = container_of(recaller, struct file_cache, recaller);
    (void)job;
    (void)session;
    file_cache_lock(cache);
    while (holds_too_many(cache) && file_cache_park(cache))
        continue;
    cache->is_recalled = false;
    file_cache_unlock(cache);
}

void file_cache_recall(void *storage)
{
    struct file_cache *cache = container_of(storage, struct file_cache, base);
    file_cache_lock(cache);
    if (!cache->is_recalled && holds_too_many(cache))
        cache->is_recalled = thread_pool_submit(&cache->recaller, &cache->recall);
    file_cache_unlock(cache);
}

/* ---- opening ---- */

/* Nothing signals that a socket was closed. */
static void retry_pause(struct file_cache *cache)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += (until.tv_nsec + RETRY_NS) / SECOND_NS;
    until.tv_nsec = (until.tv_nsec + RETRY_NS) % SECOND_NS;
    while (cache->clean.count == 0 &&
           pthread_cond_clockwait(&cache->changed, &cache->mutex, CLOCK_MONOTONIC, &until) == 0)
        continue;
}

static enum error inner_open(struct cached_file *file, bool is_patient,
                             struct storage_file **ret_inner)
{
    struct file_cache *cache = file_cache_of(file);
    unsigned flags = file->flags;
    for (uint32_t retries = 0, hopeless = 0;;) {
        cache->opening_count++;
        file_cache_unlock(cache);
        enum error error = storage_open(cache->inner, file->path, flags, ret_inner);
        file_cache_lock(cache);
        cache->opening_count--;
        if (error != ERROR_TOO_MANY_OPEN_FILES && (error != ERROR_OUT_OF_MEMORY || !is_patient))
            return error;
        if (error == ERROR_TOO_MANY_OPEN_FILES && file_cache_park(cache))
            continue;
        if (disk_wait_is_forbidden())
            return disk_wait_refuse();
        bool has_hope = is_patient || cache->parkable_count + cache->opening_count > 0;
        hopeless = has_hope ? 0 : hopeless + 1;
        if (++retries > RETRIES_MAX || hopeless > RETRIES_MIN)
            return error;
        if (file->is_parked) /* Its owner counts on it, so it may take a reserved descriptor. */
            flags &= ~(unsigned)STORAGE_ONE_OF_MANY;
        retry_pause(cache);
    }
}

/* An open file pins its inode in the kernel. That counts against the memory limit, and the kernel
 * shows it as reclaimable. So open files get a part of the memory that is free. */
static bool lacks_memory(const struct file_cache *cache)
{
    enum { FILES_GRANTED = 512, FILE_BYTES = 1400, PART_OF_SHARE = 8 };
    return cache->parkable_count > FILES_GRANTED &&
           cache->parkable_count > account_share(ACCOUNT_FILES) / PART_OF_SHARE / FILE_BYTES;
}

enum error cached_file_open(struct cached_file *file, bool is_patient)
{
    struct file_cache *cache = file_cache_of(file);
    struct storage_file *inner = NULL;
    ASSERT(file->users > 0 && file->inner == NULL && !file->is_opening);
    file->is_opening = true;
    enum error error = inner_open(file, is_patient, &inner);
    file->is_opening = false;
    (void)pthread_cond_broadcast(&cache->changed);
    if (error != ERROR_NONE) /* Callers of read and sync take NOT_FOUND for a harmless end. */
        return file->is_parked && error == ERROR_NOT_FOUND ? ERROR_STORAGE : error;
    file->inner = inner;
    file->flags &= ~(unsigned)(STORAGE_CREATE | STORAGE_TRUNCATE | STORAGE_EXCLUSIVE);
    cache->parked_count -= file->is_parked;
    file->is_parked = false;
    if (!cached_file_is_parkable(file))
        return ERROR_NONE;
    cache->parkable_count++;
    if ((storage_files_scarce(cache->inner) && cache->parkable_count > OPEN_FILES_MIN) ||
        lacks_memory(cache))
        (void)file_cache_park(cache);
    return ERROR_NONE;
}
