/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of file_cache.h. The mutex guards all of it, and is never held during a call to the
 * inner storage. The functions here are called with it, and may release it meanwhile. */
#ifndef BROKER_BASE_FILE_CACHE_STATE_H
#define BROKER_BASE_FILE_CACHE_STATE_H

#include "base/file_cache.h"
#include "base/list.h"
#include "base/thread.h"

#include <pthread.h>

enum { FILE_CACHE_BUCKETS = 512 };

/* Files that may be parked and that no call uses, the least recently used first. */
struct idle_files {
    struct list files;
    uint32_t count;
};

struct file_cache {
    struct storage base;
    struct storage *inner;
    bool trusts_write_back;
    pthread_mutex_t mutex;
    pthread_cond_t changed; /* An opening, a write-back or a change of names has ended. */
    struct idle_files clean;
    struct idle_files dirty;
    uint32_t parkable_count; /* Descriptors that parking can free, now or after a call. */
    uint32_t opening_count;  /* Calls of open under way, which may have a descriptor already. */
    uint32_t parked_count;
    uint32_t nameless_count; /* Removed files that are still open. They cannot be parked. */
    bool has_errors;         /* Some write-back has failed. */
    bool is_recalled;        /* `recall` is queued or runs. */
    struct list recall;
    struct thread_pool recaller;
    struct list changes;                     /* Renames and removals under way. */
    struct list buckets[FILE_CACHE_BUCKETS]; /* Files by the first name of their path. */
};

struct cached_file {
    struct storage_file base;
    struct storage_file *inner; /* NULL while it is parked. */
    char *path;                 /* NULL: it was removed. */
    struct list name_link;
    struct list idle_link;
    struct idle_files *idle; /* Has idle_link; NULL: none does. */
    uint64_t writes;         /* That have ended. */
    uint64_t settled_writes; /* So many are on the disk, or their error is known. */
    uint32_t users;          /* Calls under way. */
    uint32_t pins;           /* Of storage_descriptor. */
    unsigned flags;
    enum error error; /* Kept for the next sync, even past the close. */
    bool is_parked;
    bool is_opening;
    bool is_settling;
    bool is_closed;
};

static inline struct file_cache *file_cache_of(const struct cached_file *file)
{
    return container_of(file->base.storage, struct file_cache, base);
}

/* ---- file_cache_parking.c ---- */

void file_cache_lock(struct file_cache *cache);
void file_cache_unlock(struct file_cache *cache);

/* Parks some files. False: none is idle. */
bool file_cache_park(struct file_cache *cache);
/* The job of the recaller. Without the mutex. */
void file_cache_give_back(struct thread_pool *recaller, struct list *job, void **session);
/* Before a clean file is written. Writers keep some files clean, so that no reader has to wait for
 * a write-back. */
void file_cache_keep_clean(struct file_cache *cache);

/* A held file is neither parked nor freed. */
void cached_file_hold(struct cached_file *file);
void cached_file_release(struct cached_file *file);
bool cached_file_is_parkable(const struct cached_file *file);

/* Gives a held file its descriptor. With `is_patient` it also waits while sockets or other
 * processes have them all. */
enum error cached_file_open(struct cached_file *file, bool is_patient);

/* ---- file_cache_names.c ---- */

struct list *file_cache_bucket(struct file_cache *cache, const char *path);
bool file_cache_is_changing(const struct file_cache *cache, const char *path);
/* Renames, or removes if `to` is NULL. */
enum error file_cache_change(struct file_cache *cache, const char *from, const char *to);
/* The error that parking has kept for this held file, or for another opening of its path. */
enum error cached_file_take_error(struct cached_file *file);

#endif
