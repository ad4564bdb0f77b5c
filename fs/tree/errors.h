/* SPDX-License-Identifier: Apache-2.0 */
/* What `.errors` shows: the last failed operations on the mount with their reasons, and between
 * them what the node has warned of. It grows at its end like a log, for `tail -f`; when it is full
 * its older half goes, as if the log had been rotated. Inside the monitor. */
#ifndef FS_ERRORS_H
#define FS_ERRORS_H

#include "base/error.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ERRORS_BYTES_MAX = 256 << 10, ERRORS_PRIVATE_BYTES_MAX = 32 << 10 };

struct kept;

struct error_list {
    char *bytes; /* Whole lines, oldest first. NULL: none was added. */
    size_t size;
    bool is_private;       /* One user's: shorter, and without what the node reports. */
    uint64_t reports_seen; /* See report_each_kept. */
    struct kept *kept;     /* Gets every change. NULL: see errors_keep. */
    const char *user;
};

/* From now on the next program can go on with the list, so that `tail -f` keeps its position.
 * `user` is empty for the owner's list, and outlives the list. `lines` replace those of the list.
 */
void errors_keep(struct error_list *list, struct kept *kept, const char *user, struct slice lines);

/* Remembers one: when (wall clock, ms), "write", "orders/0", the error and why (NULL: its text).
 * Lost without a word when memory is refused. */
void errors_add(struct error_list *list, int64_t now_ms, const char *verb, const char *path,
                enum error error, const char *reason);

/* Takes up what was reported since, and returns the size. */
size_t errors_size(struct error_list *list);

/* Copies what is there now from `position` on, and returns how much that was. */
size_t errors_read(struct error_list *list, size_t position, void *out, size_t size);

void errors_done(struct error_list *list);

#endif
