/* SPDX-License-Identifier: Apache-2.0 */
/* The probe is mincore(2) on a mapping that is never touched. It needs a file that the process owns
 * or may write.
 *
 * cachestat(2) is faster, but it came with Linux 6.5, sees nothing through overlayfs, and counts
 * pages that are still being read. So it only shortens large probes. RWF_NOWAIT copies the bytes,
 * and overlayfs and tmpfs refuse it.
 */
#include "base/page_cache.h"

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/disk_gate.h"
#include "base/disk_wait.h"
#include "base/gated_read.h"
#include "base/polite.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum {
    UNIT_BYTES = 4096, /* The smallest page. */
    NOTE_MS = 1000,
    NOTE_FIRST_BITS = 20,
    NOTE_COUNT_BITS = 12,
    AHEAD_BYTES = 8 << 20,
    PROBE_PAGES = 4096,
    COUNTED_PAGES_MIN = 128,
    CALL_CACHESTAT = 451, /* Debian 12's headers lack it. */
    LOAD_COPY_BYTES = 64 << 10,
    WATCHED_BYTES_MIN = 32 << 10, /* Watching would slow smaller reads down. */
    NAME_SECONDS = 60,
};

/* ---- notes ---- */

/* Stored as one word, so that it needs no lock. */
struct note {
    uint64_t begin;
    uint64_t end;
    uint32_t made_ms;
};

/* An old note is empty. */
static struct note note_unpack(uint64_t word, uint32_t now_ms)
{
    uint32_t made_ms = (uint32_t)(word >> 32);
    uint64_t first = (uint32_t)word >> NOTE_COUNT_BITS, count = word % (1U << NOTE_COUNT_BITS);
    if (now_ms - made_ms > NOTE_MS)
        return (struct note){0};
    return (struct note){first * UNIT_BYTES, (first + count) * UNIT_BYTES, made_ms};
}

/* So is one that does not fit. */
static uint64_t note_pack(struct note note)
{
    uint64_t first = note.begin / UNIT_BYTES;
    uint64_t count = (note.end + UNIT_BYTES - 1) / UNIT_BYTES - first;
    if (first >> NOTE_FIRST_BITS != 0 || count >> NOTE_COUNT_BITS != 0)
        return 0;
    return (uint64_t)note.made_ms << 32 | first << NOTE_COUNT_BITS | count;
}

static bool note_covers(struct note note, uint64_t at, size_t size)
{
    return note.end > 0 && at >= note.begin && at + size <= note.end;
}

void page_cache_note_write(struct page_notes *notes, uint64_t at, size_t size)
{
    uint32_t now_ms = (uint32_t)clock_now_ms();
    struct note note = note_unpack(notes->written, now_ms);
    if (!note_covers(note, at, 0) || at - note.begin > AHEAD_BYTES ||
        now_ms - note.made_ms > NOTE_MS / 2)
        note = (struct note){.begin = at, .made_ms = now_ms};
    note.end = at + size;
    notes->written = note_pack(note);
}

/* ---- bytes ---- */

/* Pages are read in order, so the two ends of a present range tell whether all have arrived. */
static bool is_whole(int descriptor, uint64_t at, char *mapping, size_t count, size_t page)
{
    const uint64_t range[] = {at, count * page};
    uint64_t counts[5] = {0}; /* The first is that of the cached pages. */
    unsigned char first = 0, last = 0;
    return syscall(CALL_CACHESTAT, descriptor, range, counts, 0) == 0 && counts[0] == count &&
           mincore(mapping, page, &first) == 0 &&
           mincore(mapping + (count - 1) * page, page, &last) == 0 && (first & last & 1) != 0;
}

uint64_t page_cache_end(int descriptor, uint64_t at, uint64_t end)
{
    size_t page = (size_t)getpagesize();
    for (at -= at % page; at < end;) {
        unsigned char states[PROBE_PAGES];
        size_t count = (end - at + page - 1) / page;
        if (count > PROBE_PAGES)
            count = PROBE_PAGES;
        void *mapping = mmap(NULL, count * page, PROT_NONE, MAP_PRIVATE, descriptor, (off_t)at);
        if (mapping == MAP_FAILED)
            return at;
        bool is_known =
            count >= COUNTED_PAGES_MIN && is_whole(descriptor, at, mapping, count, page);
        if (is_known)
            memset(states, 1, count);
        else
            is_known = mincore(mapping, count * page, states) == 0;
        (void)munmap(mapping, count * page);
        for (size_t i = 0; i < count; i++, at += page) {
            if (!is_known || (states[i] & 1) == 0)
                return at;
        }
    }
    return at;
}

bool page_cache_has(struct page_notes *notes, int descriptor, uint64_t at, size_t size)
{
    uint32_t now_ms = (uint32_t)clock_now_ms();
    struct note probed = note_unpack(notes->probed, now_ms);
    if (size == 0 || note_covers(probed, at, size) ||
        note_covers(note_unpack(notes->written, now_ms), at, size))
        return true;
    /* The mapping costs as much as a MiB of pages, so the probe for a fast reader looks ahead. */
    uint64_t ahead = note_covers(probed, at, 0) ? 2 * (probed.end - probed.begin) : 0;
    uint64_t end =
        page_cache_end(descriptor, at, at + size + (ahead < AHEAD_BYTES ? ahead : AHEAD_BYTES));
    notes->probed = end > at ? note_pack((struct note){at, end, now_ms}) : 0;
    return end >= at + size;
}

static int refuse(void)
{
    (void)disk_wait_refuse();
    errno = EAGAIN;
    return -1;
}

/* Any failure reads nothing: XFS also refuses cached bytes while the file is written. */
static size_t read_nowait(struct page_notes *notes, int descriptor, uint64_t at, struct iovec to)
{
    ssize_t got = notes->lacks_nowait ? 0 : preadv2(descriptor, &to, 1, (off_t)at, RWF_NOWAIT);
    if (got < 0 && errno == EOPNOTSUPP)
        notes->lacks_nowait = true;
    return got < 0 ? 0 : (size_t)got;
}

static ssize_t read_all(struct page_notes *notes, int descriptor, uint64_t at, void *bytes,
                        size_t size)
{
    size_t used = 0;
    if (disk_wait_is_forbidden()) {
        if (disk_wait_was_refused())
            return refuse();
        /* A refused RWF_NOWAIT starts a read-ahead, which no gate can hold back. */
        if (!disk_gate_any_limits())
            used = read_nowait(notes, descriptor, at, (struct iovec){bytes, size});
        if (used < size && !page_cache_has(notes, descriptor, at + used, size - used))
            return refuse();
    }
    while (used < size) {
        ssize_t got =
            pread(descriptor, (char *)bytes + used, polite_step(size - used), (off_t)(at + used));
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            return -1;
        if (got == 0)
            break;
        used += (size_t)got;
    }
    return (ssize_t)used;
}

/* A read of cached pages may make the kernel read ahead. A thread that may wait then ends that. */
ssize_t page_cache_read(struct page_notes *notes, int descriptor, uint64_t at, void *bytes,
                        size_t size)
{
    bool is_attempt = disk_wait_is_forbidden(), is_gated = !is_attempt && disk_gate_applies();
    if (is_gated && !page_cache_has(notes, descriptor, at, size))
        gated_read_load(descriptor, at, size);
    bool is_watched =
        size >= WATCHED_BYTES_MIN && (is_gated || (is_attempt && disk_gate_any_limits()));
    long blocks = is_watched ? gated_read_thread_blocks() : 0;
    ssize_t got = read_all(notes, descriptor, at, bytes, size);
    if (got > 0 && is_watched && gated_read_thread_blocks() != blocks) {
        notes->read_ahead_from = at + size;
        if (is_attempt)
            return refuse();
    }
    uint64_t from = is_watched && is_gated && got > 0 ? notes->read_ahead_from : 0;
    if (from > at && from <= at + size && atomic_exchange(&notes->read_ahead_from, 0) != 0)
        gated_read_overtake(descriptor, from);
    return got;
}

/* Unlike readahead(2), sendfile(2) waits for the pages, and keeps the kernel reading ahead. If it
 * stops early for any reason, plain reads do the rest or find the error. */
ssize_t page_cache_load(int descriptor, uint64_t at, size_t size)
{
    off_t position = (off_t)at, end = (off_t)(at + size);
    bool is_gated = disk_gate_applies();
    if (is_gated)
        gated_read_load(descriptor, at, size);
    int nowhere = size > LOAD_COPY_BYTES ? open("/dev/null", O_WRONLY | O_CLOEXEC) : -1;
    if (nowhere >= 0) {
        /* Twice the read-ahead keeps the disk busy while the loaded bytes are sent. */
        if (!is_gated)
            (void)posix_fadvise(descriptor, 0, 0, POSIX_FADV_SEQUENTIAL);
        (void)sendfile(nowhere, descriptor, &position, size);
        (void)close(nowhere);
    }
    for (ssize_t got = 1; got != 0 && position < end;) {
        char bytes[LOAD_COPY_BYTES];
        size_t left = (size_t)(end - position);
        got = pread(descriptor, bytes, left < sizeof bytes ? left : sizeof bytes, position);
        if (got < 0 && errno != EINTR)
            return -1;
        position += got < 0 ? 0 : got;
    }
    return position - (off_t)at;
}

/* ---- names ---- */

static int open_noting(struct name_notes *notes, int root, const char *path, int flags, mode_t mode)
{
    uint32_t hash = crc32c(0, path, strlen(path));
    _Atomic uint64_t *first = &notes->opened[hash % NAME_NOTES],
                     *second = &notes->opened[hash / NAME_NOTES % NAME_NOTES];
    bool takes_first =
        *first >> 32 == hash || (*second >> 32 != hash && (uint32_t)*first <= (uint32_t)*second);
    _Atomic uint64_t *slot = takes_first ? first : second;
    uint64_t name = *slot;
    uint32_t now = (uint32_t)(clock_now_ms() / 1000);
    if (disk_wait_is_forbidden() && (name >> 32 != hash || now - (uint32_t)name > NAME_SECONDS))
        return refuse();
    int descriptor = openat(root, path, flags, mode);
    if (descriptor >= 0)
        *slot = (uint64_t)hash << 32 | now;
    return descriptor;
}

int page_cache_open(struct name_notes *notes, int root, const char *path, int flags, mode_t mode)
{
    if (disk_wait_was_refused())
        return refuse();
    if (notes->lacks_openat2)
        return open_noting(notes, root, path, flags, mode);
    if (!disk_wait_is_forbidden())
        return openat(root, path, flags, mode);
    struct open_how how = {.flags = (unsigned)flags, .resolve = RESOLVE_CACHED};
    int descriptor = (int)syscall(SYS_openat2, root, path, &how, sizeof how);
    if (descriptor >= 0)
        return descriptor;
    if (errno == ENOSYS || errno == EPERM || errno == EINVAL)
        notes->lacks_openat2 = true;
    return refuse();
}
