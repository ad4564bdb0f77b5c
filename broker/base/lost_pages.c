/* SPDX-License-Identifier: Apache-2.0 */
/* Reads each piece, drops it from the page cache, and reads it again. Dropping alone would not do,
 * because ext4 may answer a read of such blocks with EIO until they are written. Writing everything
 * again would fail on a full copy-on-write filesystem. */
#include "base/lost_pages.h"

#include "base/memory.h"
#include "base/page_size.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

enum { COMPARED_BYTES = 2 << 20 }; /* At a time. */

/* A filesystem that has turned read-only refuses this. Mounting it again drops the pages. */
void lost_pages_mark(int directory)
{
    int cause = errno;
    int mark = openat(directory, LOST_PAGES_MARK, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (mark >= 0)
        (void)close(mark);
    errno = cause;
}

static bool may_have_lost_pages(struct storage_file *file)
{
    struct storage_file *mark = NULL;
    if (storage_descriptor(file) < 0) /* Only a real directory gets the mark. */
        return true;
    storage_descriptor_release(file);
    enum error error = storage_open(file->storage, LOST_PAGES_MARK, STORAGE_READ, &mark);
    storage_close(mark);
    return error != ERROR_NOT_FOUND;
}

static enum error file_evict(struct storage *storage, const char *path)
{
    struct storage_file *file = NULL;
    enum error error = storage_open(storage, path, STORAGE_READ | STORAGE_UNCACHED, &file);
    storage_close(file);
    return error;
}

static enum error piece_evict(struct storage_file *file, const char *path, uint64_t begin)
{
    int descriptor = storage_descriptor(file);
    if (descriptor < 0)
        return file_evict(file->storage, path);
    /* The kernel keeps a dirty folio, and a part of that may be from the failed sync. */
    enum error error = storage_write_back(file, true);
    if (error == ERROR_NONE &&
        posix_fadvise(descriptor, (off_t)begin, (off_t)huge_page_bytes(), POSIX_FADV_DONTNEED) != 0)
        error = ERROR_STORAGE;
    storage_descriptor_release(file);
    return error;
}

static bool is_stored(struct storage_file *file, uint64_t at, const uint8_t *cached, size_t size,
                      uint8_t *scratch)
{
    for (size_t done = 0, got = 0; done < size; done += got) {
        size_t wanted = MIN(size - done, COMPARED_BYTES);
        if (storage_read(file, at + done, scratch, wanted, &got) != ERROR_NONE || got != wanted ||
            memcmp(cached + done, scratch, got) != 0)
            return false;
    }
    return true;
}

static enum error piece_rewrite(struct storage_file *file, const char *path, uint64_t at,
                                size_t size)
{
    uint8_t *cached = memory_allocate_raw(size + MIN(size, COMPARED_BYTES));
    if (cached == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = storage_read(file, at, cached, size, &size);
    if (error == ERROR_NONE)
        error = piece_evict(file, path, at - at % huge_page_bytes());
    if (error == ERROR_NONE && !is_stored(file, at, cached, size, cached + size)) {
        error = storage_write(file, at, cached, size);
        if (error == ERROR_NONE)
            error = storage_sync(file);
    }
    memory_free(cached);
    return error;
}

enum error lost_pages_rewrite(struct storage_file *file, const char *path, uint64_t at,
                              uint64_t end)
{
    enum error error = ERROR_NONE;
    if (!may_have_lost_pages(file))
        return ERROR_NONE;
    while (error == ERROR_NONE && at < end) {
        /* The kernel drops only whole folios, so a piece must have all bytes of one. */
        uint64_t next = at - at % huge_page_bytes() + huge_page_bytes();
        error = piece_rewrite(file, path, at, (size_t)((next < end ? next : end) - at));
        at = next;
    }
    return error;
}
