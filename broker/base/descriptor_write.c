/* SPDX-License-Identifier: Apache-2.0 */
/* Retries short writes, and decides which errors allow a second try. */
#include "base/descriptor_write.h"

#include "base/disk_gate.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

enum { WRITE_PARTS_MAX = 64 }; /* In one call. */
enum { GATED_WRITE_BYTES = 2 * DISK_GATE_UNIT_BYTES };

/* Fills `ret_parts` with what is left of the parts behind their first `done` bytes, up to `room`
 * bytes. */
static int parts_left(const struct slice *parts, uint32_t count, size_t done, size_t room,
                      struct iovec ret_parts[WRITE_PARTS_MAX])
{
    int left = 0;
    for (uint32_t i = 0; i < count && left < WRITE_PARTS_MAX && room > 0; i++) {
        if (done >= parts[i].size) {
            done -= parts[i].size;
            continue;
        }
        size_t size = parts[i].size - done < room ? parts[i].size - done : room;
        ret_parts[left++] =
            (struct iovec){.iov_base = (void *)(parts[i].data + done), .iov_len = size};
        room -= size;
        done = 0;
    }
    return left;
}

/* A filesystem may accept O_DIRECT and then refuse a write, for example for its alignment. True:
 * the write can be retried through the page cache. */
static bool use_cache(int descriptor, bool *is_uncached)
{
    if (!*is_uncached)
        return false;
    *is_uncached = false;
    return fcntl(descriptor, F_SETFL, 0) == 0;
}

ssize_t descriptor_write(int descriptor, bool *is_uncached, uint64_t at, const struct slice *parts,
                         uint32_t count)
{
    struct iovec left[WRITE_PARTS_MAX];
    size_t used = 0;
    /* A large write gets large folios, and the kernel writes a folio back only as a whole. */
    size_t room = !*is_uncached && disk_gate_is_busy() ? GATED_WRITE_BYTES : SIZE_MAX;
    for (int left_count; (left_count = parts_left(parts, count, used, room, left)) > 0;) {
        ssize_t put = left_count == 1
                          ? pwrite(descriptor, left->iov_base, left->iov_len, (off_t)(at + used))
                          : pwritev(descriptor, left, left_count, (off_t)(at + used));
        if (put < 0 && (errno == EINTR || (errno == EINVAL && use_cache(descriptor, is_uncached))))
            continue;
        if (put == 0) /* Would loop for ever; no regular file does this. */
            errno = EIO;
        if (put <= 0)
            return -1;
        used += (size_t)put;
    }
    return (ssize_t)used;
}

/* A sandbox may refuse sync_file_range itself. A disk can give the same numbers, so a call without
 * flags decides: it never reaches the disk. Keeps errno. */
static bool call_is_missing(int descriptor)
{
    int first = errno;
    if (first != ENOSYS && first != EPERM && first != EOPNOTSUPP && first != EINVAL)
        return false;
    bool is_missing = sync_file_range(descriptor, 0, 0, 0) != 0 && errno == first;
    errno = first;
    return is_missing;
}

static bool write_back(int descriptor, uint64_t at, uint64_t size, bool wait)
{
    unsigned flags = SYNC_FILE_RANGE_WRITE;
    if (wait)
        flags |= SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WAIT_AFTER;
    if (sync_file_range(descriptor, (off_t)at, (off_t)size, flags) == 0)
        return true;
    /* Linux reports a write error once, so an fdatasync after a real failure would succeed. */
    return call_is_missing(descriptor) && (!wait || fdatasync(descriptor) == 0);
}

/* False: an earlier sync has failed, and errno is its error. sync_end follows in both cases. */
static bool sync_begin(struct sync_state *state)
{
    (void)pthread_mutex_lock(&state->mutex);
    errno = state->failed_errno;
    return errno == 0;
}

static bool sync_end(struct sync_state *state, bool is_synced)
{
    int cause = is_synced ? 0 : errno;
    state->failed_errno = cause;
    (void)pthread_mutex_unlock(&state->mutex);
    errno = cause;
    return is_synced;
}

bool descriptor_sync(int descriptor, struct sync_state *state)
{
    return sync_end(state, sync_begin(state) && fdatasync(descriptor) == 0);
}

bool descriptor_write_back(int descriptor, struct sync_state *state, uint64_t at, uint64_t size,
                           bool wait)
{
    if (!wait) /* Only a call that waits takes the error from the kernel. */
        return write_back(descriptor, at, size, false);
    bool is_written;
    do {
        struct disk_piece piece = disk_gate_enter(size);
        is_written =
            sync_end(state, sync_begin(state) && write_back(descriptor, at, piece.bytes, true));
        disk_gate_leave(piece);
        at += piece.bytes;
        size -= piece.bytes;
    } while (is_written && size > 0);
    return is_written;
}
