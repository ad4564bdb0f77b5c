/* SPDX-License-Identifier: Apache-2.0 */
/* The disk seam: where bytes rest. The real one is a directory; the simulated one is memory that
 * loses or tears what was not synced, fails or shortens calls, fills up and rots.
 *
 * Paths are relative to the storage's root, '/' between names, no "..". All calls are synchronous
 * and may be made from any thread as long as one file is not written by two threads at once; reads
 * and syncs may run beside a write. Any of them may wait for the disk: core code calls them from
 * a work (executor.h). Inside the monitor it calls storage_close and storage_space only.
 *
 * Errors: NOT_FOUND, EXISTS, a shortage (error_is_shortage), otherwise STORAGE. A failed sync is
 * never retried: the kernel may have dropped the pages and report success the second time
 * (fsyncgate). */
#ifndef BROKER_BASE_STORAGE_H
#define BROKER_BASE_STORAGE_H

#include "base/error.h"
#include "base/slice.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct monitor;
struct storage;
struct storage_file;

enum storage_open_flags {
    STORAGE_READ = 0,        /* Reading only. */
    STORAGE_WRITE = 1 << 0,  /* Reading and writing. */
    STORAGE_CREATE = 1 << 1, /* With WRITE: made when absent. */
    STORAGE_TRUNCATE = 1 << 2,
    STORAGE_EXCLUSIVE = 1 << 3, /* With CREATE: EXISTS when present. */
    /* With WRITE: refused (TOO_MANY_OPEN_FILES) when few descriptors are left, which are for the
     * metadata log and for sockets. file_cache.h parks another such file instead. */
    STORAGE_ONE_OF_MANY = 1 << 4,
    /* With WRITE: writes bypass the page cache where the filesystem allows it. That needs
     * addresses, positions and sizes that are multiples of 4096. They still need storage_sync. */
    STORAGE_UNCACHED = 1 << 5,
};

/* One entry of a directory listing. */
struct storage_entry {
    const char *name; /* Valid during the callback. */
    bool is_directory;
};

struct storage_space {
    uint64_t total_bytes;
    uint64_t free_bytes; /* Available to this process. */
};

struct storage_ops {
    enum error (*open)(struct storage *, const char *path, unsigned flags,
                       struct storage_file **ret_file);
    void (*close)(struct storage_file *);
    enum error (*read)(struct storage_file *, uint64_t at, void *bytes, size_t size,
                       size_t *ret_size);
    /* These two are NULL where all is in memory. */
    bool (*is_cached)(struct storage_file *, uint64_t at, size_t size);
    enum error (*load)(struct storage_file *, uint64_t at, size_t size, size_t *ret_size);
    enum error (*write)(struct storage_file *, uint64_t at, const struct slice *parts,
                        uint32_t count);
    enum error (*sync)(struct storage_file *);
    enum error (*write_back)(struct storage_file *, uint64_t at, uint64_t size, bool wait);
    enum error (*truncate)(struct storage_file *, uint64_t size);
    enum error (*preallocate)(struct storage_file *, uint64_t bytes); /* May be NULL. */
    enum error (*size)(struct storage_file *, uint64_t *ret_size);
    int (*descriptor)(struct storage_file *);
    void (*descriptor_release)(struct storage_file *); /* May be NULL. */
    enum error (*rename)(struct storage *, const char *from, const char *to);
    enum error (*remove)(struct storage *, const char *path);
    /* NULL where no two calls run at once. */
    enum error (*remove_empty)(struct storage *, const char *path);
    enum error (*make_directory)(struct storage *, const char *path);
    enum error (*sync_directory)(struct storage *, const char *path);
    bool (*can_sync_all)(struct storage *, uint32_t files);
    enum error (*sync_all)(struct storage *);
    enum error (*list)(struct storage *, const char *path,
                       void (*each)(void *context, const struct storage_entry *entry),
                       void *context);
    enum error (*space)(struct storage *, struct storage_space *ret_space);
};

struct storage {
    const struct storage_ops *ops;
    atomic_uint full_count;   /* Calls refused for want of space so far. */
    atomic_bool files_scarce; /* Set by `open` when few descriptors are left. */
    bool is_in_memory;        /* On tmpfs or ramfs: files take memory, and syncs cost nothing. */
};

struct storage_file {
    struct storage *storage;
    atomic_uint cuts;            /* See storage_note_cut. */
    atomic_bool has_failed_send; /* An answer that refers to it could not be read. */
    _Atomic uint64_t cut_size;   /* After the last cut. */
};

/* Free bytes do not tell of a quota, nor of inodes that have run out: refused calls do. */
static inline enum error storage_note_full(struct storage *storage, enum error error)
{
    if (error == ERROR_DISK_FULL || error == ERROR_DISK_QUOTA)
        atomic_fetch_add_explicit(&storage->full_count, 1, memory_order_relaxed);
    return error;
}

/* How many calls have been refused for want of space. Any thread. */
static inline unsigned storage_full_count(struct storage *storage)
{
    return atomic_load_explicit(&storage->full_count, memory_order_relaxed);
}

static inline enum error storage_open(struct storage *storage, const char *path, unsigned flags,
                                      struct storage_file **ret_file)
{
    return storage_note_full(storage, storage->ops->open(storage, path, flags, ret_file));
}

/* Accepts NULL. */
static inline void storage_close(struct storage_file *file)
{
    if (file != NULL)
        file->storage->ops->close(file);
}

/* Whether so many files are open that some should be closed; once for each time that `open` found
 * it so. Any thread. */
static inline bool storage_files_scarce(struct storage *storage)
{
    return atomic_load_explicit(&storage->files_scarce, memory_order_relaxed) &&
           atomic_exchange_explicit(&storage->files_scarce, false, memory_order_relaxed);
}

/* Reads up to `size` bytes; fewer only at the end of the file (0 there). */
static inline enum error storage_read(struct storage_file *file, uint64_t at, void *bytes,
                                      size_t size, size_t *ret_size)
{
    return file->storage->ops->read(file, at, bytes, size, ret_size);
}

/* Whether a read of the range would not wait for the disk. False in doubt. It never waits. */
static inline bool storage_is_cached(struct storage_file *file, uint64_t at, size_t size)
{
    const struct storage_ops *ops = file->storage->ops;
    return ops->is_cached == NULL || ops->is_cached(file, at, size);
}

/* As storage_read, but only into the page cache. For a range that is not cached. */
static inline enum error storage_load(struct storage_file *file, uint64_t at, size_t size,
                                      size_t *ret_size)
{
    return file->storage->ops->load(file, at, size, ret_size);
}

/* Call before bytes are cut off that an unsent answer may refer to. Other bytes can take their
 * place. */
static inline void storage_note_cut(struct storage_file *file, uint64_t size)
{
    file->cut_size = size;
    file->cuts++;
}

/* Whether bytes before `end` may have been replaced since file->cuts was `cuts`. */
static inline bool storage_was_cut(struct storage_file *file, unsigned cuts, uint64_t end)
{
    unsigned since = file->cuts - cuts;
    return since > 1 || (since == 1 && end > file->cut_size);
}

/* Writes all of `size` bytes or fails; after a failure what is there beyond `at` is unknown and the
 * caller cuts it off. */
static inline enum error storage_write(struct storage_file *file, uint64_t at, const void *bytes,
                                       size_t size)
{
    struct slice part = slice_from(bytes, size);
    return storage_note_full(file->storage, file->storage->ops->write(file, at, &part, 1));
}

/* The same for bytes that lie in several places, one part behind the other. */
static inline enum error storage_write_parts(struct storage_file *file, uint64_t at,
                                             const struct slice *parts, uint32_t count)
{
    return storage_note_full(file->storage, file->storage->ops->write(file, at, parts, count));
}

/* fdatasync(2): contents and size are on stable storage when it returns ERROR_NONE. */
static inline enum error storage_sync(struct storage_file *file)
{
    return file->storage->ops->sync(file);
}

static inline enum error storage_truncate(struct storage_file *file, uint64_t size)
{
    return file->storage->ops->truncate(file, size);
}

/* Allocates blocks for `bytes` behind the end, so that syncs of appends write less. The size stays.
 * 0 gives them back, and so does a truncation. It counts as a write, but its failure changes
 * nothing. NOT_PERMITTED: this storage does without. */
static inline enum error storage_preallocate(struct storage_file *file, uint64_t bytes)
{
    if (file->storage->ops->preallocate == NULL)
        return bytes == 0 ? ERROR_NONE : ERROR_NOT_PERMITTED;
    return file->storage->ops->preallocate(file, bytes);
}

static inline enum error storage_size(struct storage_file *file, uint64_t *ret_size)
{
    return file->storage->ops->size(file, ret_size);
}

/* The descriptor to sendfile from, or -1 when the storage has none (simulated). It is valid
 * until storage_descriptor_release. */
static inline int storage_descriptor(struct storage_file *file)
{
    return file->storage->ops->descriptor(file);
}

static inline void storage_descriptor_release(struct storage_file *file)
{
    if (file->storage->ops->descriptor_release != NULL)
        file->storage->ops->descriptor_release(file);
}

/* Atomic replacement (rename(2)); durable after storage_sync_directory of the parent. */
static inline enum error storage_rename(struct storage *storage, const char *from, const char *to)
{
    return storage->ops->rename(storage, from, to);
}

/* A file, or a directory with everything in it. Open files stay readable. */
static inline enum error storage_remove(struct storage *storage, const char *path)
{
    return storage->ops->remove(storage, path);
}

/* Removes a directory only if it is empty at that moment; otherwise EXISTS. */
enum error storage_remove_empty(struct storage *storage, const char *path);

/* One level; EXISTS when there. */
static inline enum error storage_make_directory(struct storage *storage, const char *path)
{
    return storage_note_full(storage, storage->ops->make_directory(storage, path));
}

static inline enum error storage_sync_directory(struct storage *storage, const char *path)
{
    return storage->ops->sync_directory(storage, path);
}

/* ---- syncing many files at once ----
 *
 * One flush of the disk instead of one a file:
 *
 *   can_sync_all? --> write_back(file, false) of each --> write_back(file, true) of each -->
 * sync_all no: sync each
 *
 * Who is told of an error: write_back with `wait` answers for one file, as its sync would, and only
 * once: bytes of it are lost, however they came to be written (the kernel did it, or somebody
 * else's sync). sync_all answers for all together: after an error nobody knows whose it was,
 * nothing that waited for it counts, and neither it nor a sync of the same files is tried again. */

/* Whether sync_all is possible here and pays for so many files: it would also write what other
 * programs have written to the same disk and the kernel still holds, so that is measured. */
static inline bool storage_can_sync_all(struct storage *storage, uint32_t files)
{
    return storage->ops->can_sync_all(storage, files);
}

/* Starts writing a file's bytes to the disk; with `wait` until all are there, or fails. Alone it
 * puts nothing on stable storage. */
static inline enum error storage_write_back(struct storage_file *file, bool wait)
{
    return file->storage->ops->write_back(file, 0, 0, wait);
}

/* The same for a part of the file, and it waits. */
static inline enum error storage_write_back_range(struct storage_file *file, uint64_t at,
                                                  uint64_t size)
{
    return file->storage->ops->write_back(file, at, size, true);
}

/* All that was written back, sizes and names included, is on stable storage when it returns
 * ERROR_NONE. */
static inline enum error storage_sync_all(struct storage *storage)
{
    return storage->ops->sync_all(storage);
}

/* Calls `each` for every entry but "." and "..", in no order. "" is the root. */
static inline enum error
storage_list(struct storage *storage, const char *path,
             void (*each)(void *context, const struct storage_entry *entry), void *context)
{
    return storage->ops->list(storage, path, each, context);
}

static inline enum error storage_space(struct storage *storage, struct storage_space *ret_space)
{
    return storage->ops->space(storage, ret_space);
}

/* The contents of a small file (at most `limit` bytes, else TOO_LARGE), NUL behind them, to be
 * freed by the caller. */
enum error storage_read_whole(struct storage *storage, const char *path, size_t limit,
                              char **ret_text, size_t *ret_size);

/* Replaces a small file atomically: writes PATH.tmp, syncs, renames over PATH, syncs the directory.
 */
enum error storage_write_whole(struct storage *storage, const char *path, const void *bytes,
                               size_t size);

/* The same without a sync: the contents count once the file and its directory are synced. Until
 * then a crash may leave the old contents, the new, or a file cut short. */
enum error storage_replace_whole(struct storage *storage, const char *path, const void *bytes,
                                 size_t size);

/* The same for a file that only grows, that tells whether it is whole, and that can be made again:
 * after an error it may be gone. Written over where it stands: what a rename replaces ext4 writes
 * to the disk first, which costs more than all else about a small file. */
enum error storage_write_over(struct storage *storage, const char *path, const void *bytes,
                              size_t size);

/* The real one, rooted at `path` (made with its parents when absent; mode 0700). */
enum error storage_directory_open(const char *path, struct storage **ret_storage);
void storage_directory_close(struct storage *storage);

/* While a node serves; NULL ends it. A file that is closed inside this monitor is then closed
 * outside: the last close of a deleted file frees its blocks. Any other call from inside that may
 * wait for the disk is a bug, and is reported as `disk_call_in_monitor`. */
void storage_directory_guard(struct storage *storage, struct monitor *monitor);

#endif
