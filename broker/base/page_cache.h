/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the kernel which bytes and names it has in memory, and reads with respect to disk_wait.h
 * and disk_gate.h.
 *
 * A wrong answer costs time and never changes a result. Any thread. Failures set errno. */
#ifndef BROKER_BASE_PAGE_CACHE_H
#define BROKER_BASE_PAGE_CACHE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* One for each open file; zero-initialised. Pages that were cached a moment ago need no probe. */
struct page_notes {
    _Atomic uint64_t written;
    _Atomic uint64_t probed;
    _Atomic uint64_t read_ahead_from; /* The kernel reads past the gate there; 0: it does not. */
    _Atomic bool lacks_nowait;
};

void page_cache_note_write(struct page_notes *notes, uint64_t at, size_t size);

/* The position of the first page from `at` on that is missing; `end` or more if none is. */
uint64_t page_cache_end(int descriptor, uint64_t at, uint64_t end);

/* Whether every page of the range is in memory and has been read completely. False in doubt. */
bool page_cache_has(struct page_notes *notes, int descriptor, uint64_t at, size_t size);

/* As pread(2), but short only at the end of the file. */
ssize_t page_cache_read(struct page_notes *notes, int descriptor, uint64_t at, void *bytes,
                        size_t size);

/* The same, only into the cache. It waits. */
ssize_t page_cache_load(int descriptor, uint64_t at, size_t size);

enum { NAME_NOTES = 4096 };

/* One for each root; zero-initialised. systemd's RestrictSUIDSGID denies openat2(2), which asks the
 * kernel. A name then counts as cached if it was opened lately. */
struct name_notes {
    _Atomic bool lacks_openat2;
    _Atomic uint64_t opened[NAME_NOTES]; /* A hash, and the second of the last open. */
};

/* As openat(2). */
int page_cache_open(struct name_notes *notes, int root, const char *path, int flags, mode_t mode);

#endif
