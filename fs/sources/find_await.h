/* SPDX-License-Identifier: Apache-2.0 */
/* source_find_start for a procedure. Inside the monitor. */
#ifndef FS_FIND_AWAIT_H
#define FS_FIND_AWAIT_H

#include "base/procedure.h"
#include "fs/sources/source.h"

struct awaited_find {
    struct source_find find; /* The caller fills it, except for `done`. */
    /* Result. It is taken when the find ends, so that it fits the places that were found. */
    struct source_extent extent;
    struct procedure *waiter; /* Private. */
};

/* Returns find.error. */
enum error source_find_await(struct procedure *self, struct awaited_find *awaited);

#endif
