/* SPDX-License-Identifier: Apache-2.0 */
/* The calls of the storage: each holds its file open, and passes on to the inner storage. */
#include "base/file_cache_state.h"

#include "base/assertion.h"
#include "base/disk_wait.h"
#include "base/memory.h"

#include <string.h>

enum file_use { USE_READ, USE_WRITE, USE_SYNC };

struct file_call {
    struct cached_file *file;
    enum file_use use;
    uint64_t writes; /* That had ended when it began. */
    bool settles;    /* It waits for all of those. */
    enum error error;
};

static struct file_cache *cache_of(struct storage *storage)
{
    return container_of(storage, struct file_cache, base);
}

static struct cached_file *file_of(struct storage_file *base)
{
    return container_of(base, struct cached_file, base);
}

static enum error file_wake(struct cached_file *file, bool is_patient)
{
    struct file_cache *cache = file_cache_of(file);
    while (file->inner == NULL) {
        if (file->path == NULL)
            return ERROR_STORAGE;
        if (!file->is_opening && !file_cache_is_changing(cache, file->path))
            return cached_file_open(file, is_patient);
        if (disk_wait_is_forbidden())
            return disk_wait_refuse();
        (void)pthread_cond_wait(&cache->changed, &cache->mutex);
    }
    return ERROR_NONE;
}

/* Returns the inner file, or NULL after an error. call_end follows either way. A sync is patient,
 * because its failure is final. */
static struct storage_file *call_begin(struct storage_file *base, enum file_use use,
                                       struct file_call *ret_call)
{
    struct cached_file *file = file_of(base);
    struct file_cache *cache = file_cache_of(file);
    file_cache_lock(cache);
    cached_file_hold(file);
    if (use == USE_WRITE && (file->flags & STORAGE_ONE_OF_MANY) != 0 &&
        file->writes == file->settled_writes)
        file_cache_keep_clean(cache);
    enum error error = file_wake(file, use == USE_SYNC);
    struct storage_file *inner = file->inner;
    *ret_call =
        (struct file_call){.file = file, .use = use, .writes = file->writes, .error = error};
    file_cache_unlock(cache);
    return inner;
}

static enum error call_end(struct file_call *call)
{
    struct cached_file *file = call->file;
    struct file_cache *cache = file_cache_of(file);
    file_cache_lock(cache);
    file->writes += call->use == USE_WRITE;
    if (call->settles && call->error == ERROR_NONE && call->writes > file->settled_writes)
        file->settled_writes = call->writes;
    enum error kept = call->use == USE_SYNC ? cached_file_take_error(file) : ERROR_NONE;
    cached_file_release(file);
    file_cache_unlock(cache);
    return kept != ERROR_NONE ? kept : call->error;
}

/* ---- files ---- */

static enum error cache_open(struct storage *storage, const char *path, unsigned flags,
                             struct storage_file **ret_file)
{
    struct file_cache *cache = cache_of(storage);
    char *copy = memory_copy_text(path, strlen(path));
    if (copy == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct cached_file *file = memory_new(sizeof *file);
    *file = (struct cached_file){.base.storage = storage, .path = copy, .flags = flags, .users = 1};
    file_cache_lock(cache);
    while (file_cache_is_changing(cache, path) && !disk_wait_is_forbidden())
        (void)pthread_cond_wait(&cache->changed, &cache->mutex);
    list_push(file_cache_bucket(cache, path), &file->name_link);
    enum error error = file_wake(file, false);
    if (error == ERROR_NONE)
        *ret_file = &file->base;
    file->is_closed = error != ERROR_NONE;
    cached_file_release(file);
    file_cache_unlock(cache);
    return error;
}

static void cache_close(struct storage_file *base)
{
    struct file_cache *cache = cache_of(base->storage);
    file_cache_lock(cache);
    cached_file_hold(file_of(base));
    file_of(base)->is_closed = true;
    cached_file_release(file_of(base));
    file_cache_unlock(cache);
}

static enum error cache_read(struct storage_file *file, uint64_t at, void *bytes, size_t size,
                             size_t *ret_size)
{
    struct file_call call;
    struct storage_file *inner = call_begin(file, USE_READ, &call);
    if (inner != NULL)
        call.error = storage_read(inner, at, bytes, size, ret_size);
    return call_end(&call);
}

static bool cache_is_cached(struct storage_file *base, uint64_t at, size_t size)
{
    struct file_cache *cache = cache_of(base->storage);
    struct file_call call = {.file = file_of(base), .use = USE_READ};
    file_cache_lock(cache);
    cached_file_hold(call.file);
    struct storage_file *inner = call.file->inner;
    file_cache_unlock(cache);
    bool is_cached = inner != NULL && storage_is_cached(inner, at, size);
    (void)call_end(&call);
    return is_cached;
}

static enum error cache_load(struct storage_file *file, uint64_t at, size_t size, size_t *ret_size)
{
    struct file_call call;
    struct storage_file *inner = call_begin(file, USE_READ, &call);
    if (inner != NULL)
        call.error = storage_load(inner, at, size, ret_size);
    return call_end(&call);
}

static enum error cache_write(struct storage_file *file, uint64_t at, const struct slice *parts,
                              uint32_t count)
{
    struct file_call call;
    struct storage_file *inner = call_begin(file, USE_WRITE, &call);
    if (inner != NULL)
        call.error = storage_write_parts(inner, at, parts, count);
    return call_end(&call);
}

static enum error cache_sync(struct storage_file *file)
{
    struct file_call call;
    struct storage_file *inner = call_begin(file, USE_SYNC, &call);
    call.settles = true;
    if (inner != NULL)
        call.error = storage_sync(inner);
    return call_end(&call);
}

static enum error cache_write_back(struct storage_file *file, uint64_t at, uint64_t size, bool wait)
{
    struct file_call call;
    struct storage_file *inner = call_begin(file, USE_SYNC, &call);
    call.settles = wait && at == 0 && size == 0 && cache_of(file->storage)->trusts_write_back;
    if (inner != NULL)
        call.error = inner->storage->ops->write_back(inner, at, size, wait);
    return call_end(&call);
}

static enum error cache_truncate(struct storage_file *file, uint64_t size)
{
    struct file_call call;
    struct storage_file *inner = call_begin(file, USE_WRITE, &call);
    if (inner != NULL)
        call.error = storage_truncate(inner, size);
    return call_end(&call);
}

static enum error cache_preallocate(struct storage_file *file, uint64_t bytes)
{
    struct file_call call;
    struct storage_file *inner = call_begin(file, USE_READ, &call); /* It leaves no dirty page. */
    if (inner != NULL)
        call.error = storage_preallocate(inner, bytes);
    return call_end(&call);
}

static enum error cache_size(struct storage_file *file, uint64_t *ret_size)
{
    struct file_call call;
    struct storage_file *inner = call_begin(file, USE_READ, &call);
    if (inner != NULL)
        call.error = storage_size(inner, ret_size);
    return call_end(&call);
}

static void pins_add(struct cached_file *file, int change)
{
    struct file_cache *cache = file_cache_of(file);
    file_cache_lock(cache);
    cached_file_hold(file);
    ASSERT(change > 0 || file->pins > 0);
    file->pins += (uint32_t)change;
    cached_file_release(file);
    file_cache_unlock(cache);
}

static int cache_descriptor(struct storage_file *file)
{
    struct file_call call;
    struct storage_file *inner = call_begin(file, USE_READ, &call);
    int descriptor = inner != NULL ? storage_descriptor(inner) : -1;
    if (descriptor >= 0)
        pins_add(call.file, 1);
    (void)call_end(&call); /* The caller reads instead, and meets the error there. */
    return descriptor;
}

static void cache_descriptor_release(struct storage_file *file)
{
    pins_add(file_of(file), -1);
}

/* ---- names ---- */

static bool room_is_made(struct storage *storage, enum error error)
{
    if (error != ERROR_TOO_MANY_OPEN_FILES)
        return false;
    file_cache_lock(cache_of(storage));
    bool is_made = file_cache_park(cache_of(storage));
    file_cache_unlock(cache_of(storage));
    return is_made;
}

static enum error cache_rename(struct storage *storage, const char *from, const char *to)
{
    file_cache_lock(cache_of(storage));
    enum error error = file_cache_change(cache_of(storage), from, to);
    file_cache_unlock(cache_of(storage));
    return error;
}

static enum error cache_remove(struct storage *storage, const char *path)
{
    enum error error;
    do
        error = cache_rename(storage, path, NULL);
    while (room_is_made(storage, error));
    return error;
}

static enum error cache_sync_directory(struct storage *storage, const char *path)
{
    enum error error;
    do
        error = storage_sync_directory(cache_of(storage)->inner, path);
    while (room_is_made(storage, error));
    return error;
}

static enum error cache_list(struct storage *storage, const char *path,
                             void (*each)(void *context, const struct storage_entry *entry),
                             void *context)
{
    enum error error;
    do
        error = storage_list(cache_of(storage)->inner, path, each, context);
    while (room_is_made(storage, error));
    return error;
}

static enum error cache_remove_empty(struct storage *storage, const char *path)
{
    return storage_remove_empty(cache_of(storage)->inner, path);
}

static enum error cache_make_directory(struct storage *storage, const char *path)
{
    return storage_make_directory(cache_of(storage)->inner, path);
}

static bool cache_can_sync_all(struct storage *storage, uint32_t files)
{
    return storage_can_sync_all(cache_of(storage)->inner, files);
}

static enum error cache_sync_all(struct storage *storage)
{
    return storage_sync_all(cache_of(storage)->inner);
}

static enum error cache_space(struct storage *storage, struct storage_space *ret_space)
{
    return storage_space(cache_of(storage)->inner, ret_space);
}

/* Without designators, so that the compiler names an operation that is missing. */
static const struct storage_ops cache_ops = {
    cache_open,
    cache_close,
    cache_read,
    cache_is_cached,
    cache_load,
    cache_write,
    cache_sync,
    cache_write_back,
    cache_truncate,
    cache_preallocate,
    cache_size,
    cache_descriptor,
    cache_descriptor_release,
    cache_rename,
    cache_remove,
    cache_remove_empty,
    cache_make_directory,
    cache_sync_directory,
    cache_can_sync_all,
    cache_sync_all,
    cache_list,
    cache_space,
};

struct storage *file_cache_new(struct storage *inner, bool trusts_write_back)
{
    static const struct thread_pool_ops recaller_ops = {.run = file_cache_give_back};
    struct file_cache *cache = memory_new(sizeof *cache);
    cache->base.ops = &cache_ops;
    cache->base.is_in_memory = inner->is_in_memory;
    cache->inner = inner;
    cache->trusts_write_back = trusts_write_back;
    (void)pthread_mutex_init(&cache->mutex, NULL); /* Neither can fail without attributes. */
    (void)pthread_cond_init(&cache->changed, NULL);
    list_init(&cache->clean.files);
    list_init(&cache->dirty.files);
    list_init(&cache->changes);
    thread_pool_init(&cache->recaller, &recaller_ops, "park", 1);
    for (int i = 0; i < FILE_CACHE_BUCKETS; i++)
        list_init(&cache->buckets[i]);
    return &cache->base;
}

void file_cache_free(struct storage *storage)
{
    if (storage == NULL)
        return;
    struct file_cache *cache = cache_of(storage);
    thread_pool_close(&cache->recaller);
    for (int i = 0; i < FILE_CACHE_BUCKETS; i++) {
        list_each_safe(struct cached_file, file, &cache->buckets[i], name_link) {
            if (!file->is_closed)
                continue;
            memory_free(file->path); /* No sync has asked for its error. */
            memory_free(file);
        }
    }
    (void)pthread_cond_destroy(&cache->changed);
    (void)pthread_mutex_destroy(&cache->mutex);
    memory_free(cache);
}
