/* SPDX-License-Identifier: Apache-2.0 */
/* A parked file is opened again by its path, so paths follow renames and removals. While one is
 * under way, no file at or below its paths is opened. Other files do not wait. */
#include "base/file_cache_state.h"

#include "base/crc32c.h"
#include "base/memory.h"

#include <stdio.h>
#include <string.h>

enum { NAMELESS_FILES_MIN = 16 };

struct name_change {
    struct list link;
    const char *from;
    const char *doomed; /* The files here lose their name: a rename's target, or `from`. */
};

static struct cached_file *file_at(struct list *link)
{
    return container_of(link, struct cached_file, name_link);
}

struct list *file_cache_bucket(struct file_cache *cache, const char *path)
{
    return &cache->buckets[crc32c(0, path, strcspn(path, "/")) % FILE_CACHE_BUCKETS];
}

static bool is_within(const char *path, const char *top)
{
    size_t size = strlen(top);
    return strncmp(path, top, size) == 0 && (path[size] == '\0' || path[size] == '/');
}

static bool overlap(const char *one, const char *other)
{
    return is_within(one, other) || is_within(other, one);
}

bool file_cache_is_changing(const struct file_cache *cache, const char *path)
{
    list_each(const struct name_change, change, &cache->changes, link)
        if (overlap(path, change->from) || overlap(path, change->doomed))
            return true;
    return false;
}

static bool any_is_opening(struct file_cache *cache, const char *top)
{
    struct list *bucket = file_cache_bucket(cache, top);
    list_each(struct cached_file, file, bucket, name_link)
        if (file->is_opening && is_within(file->path, top))
            return true;
    return false;
}

static void files_take(struct file_cache *cache, const char *top, struct list *ret_files)
{
    struct list *bucket = file_cache_bucket(cache, top);
    list_init(ret_files);
    list_each_safe(struct cached_file, file, bucket, name_link) {
        if (!is_within(file->path, top))
            continue;
        list_remove(&file->name_link);
        list_push(ret_files, &file->name_link);
    }
}

/* If the held file is parked, its calls fail from now on. */
static void name_drop(struct cached_file *file)
{
    struct file_cache *cache = file_cache_of(file);
    cache->parkable_count -= cached_file_is_parkable(file);
    cache->nameless_count += file->inner != NULL;
    memory_free(file->path);
    file->path = NULL;
}

/* A removed file stays readable only through a descriptor. Slow readers of a deleted topic get at
 * most half of them. */
static void files_doom(struct file_cache *cache, const char *top)
{
    struct list files;
    files_take(cache, top, &files);
    for (struct list *link; (link = list_take(&files)) != NULL;) {
        struct cached_file *file = file_at(link);
        cached_file_hold(file);
        if (file->is_parked && cache->nameless_count < NAMELESS_FILES_MIN + cache->parkable_count)
            (void)cached_file_open(file, false); /* After an error the file's next call fails. */
        name_drop(file);
        cached_file_release(file);
    }
}

static void files_rename(struct file_cache *cache, const char *from, const char *to)
{
    struct list files;
    files_take(cache, from, &files);
    for (struct list *link; (link = list_take(&files)) != NULL;) {
        struct cached_file *file = file_at(link);
        const char *rest = file->path + strlen(from);
        size_t size = strlen(to) + strlen(rest) + 1;
        char *path = memory_allocate_raw(size);
        if (path == NULL) {
            cached_file_hold(file);
            name_drop(file);
            cached_file_release(file);
            continue;
        }
        (void)snprintf(path, size, "%s%s", to, rest);
        memory_free(file->path);
        file->path = path;
        list_push(file_cache_bucket(cache, path), link);
    }
}

enum error file_cache_change(struct file_cache *cache, const char *from, const char *to)
{
    struct name_change change = {.from = from, .doomed = to != NULL ? to : from};
    while (file_cache_is_changing(cache, from) || file_cache_is_changing(cache, change.doomed))
        (void)pthread_cond_wait(&cache->changed, &cache->mutex);
    list_push(&cache->changes, &change.link);
    while (any_is_opening(cache, from) || any_is_opening(cache, change.doomed))
        (void)pthread_cond_wait(&cache->changed, &cache->mutex);
    files_doom(cache, change.doomed);
    file_cache_unlock(cache);
    enum error error =
        to != NULL ? storage_rename(cache->inner, from, to) : storage_remove(cache->inner, from);
    file_cache_lock(cache);
    if (error == ERROR_NONE && to != NULL)
        files_rename(cache, from, to);
    list_remove(&change.link);
    (void)pthread_cond_broadcast(&cache->changed);
    return error;
}

/* A write-back under way may have taken the error that the caller's sync was owed. */
enum error cached_file_take_error(struct cached_file *file)
{
    struct file_cache *cache = file_cache_of(file);
    while (file->is_settling)
        (void)pthread_cond_wait(&cache->changed, &cache->mutex);
    enum error error = file->error;
    file->error = ERROR_NONE;
    if (error != ERROR_NONE || !cache->has_errors || file->path == NULL)
        return error;
    struct list *bucket = file_cache_bucket(cache, file->path);
    list_each(struct cached_file, other, bucket, name_link) {
        if (other->error == ERROR_NONE || strcmp(other->path, file->path) != 0)
            continue;
        error = other->error;
        cached_file_hold(other);
        if (other->is_closed) /* Otherwise its owner is told too. */
            other->error = ERROR_NONE;
        cached_file_release(other);
        break;
    }
    return error;
}
