/* SPDX-License-Identifier: Apache-2.0 */
/* Shares the memory for reading among the readers of a tree. Each is a holder in the account.
 *
 *   resting --its turn--> seated: it may fetch, and keeps what it has fetched --rest--> resting
 *      '--> the line, while the account has no room
 *
 * A seated holder rests when READERS exceeds its share, or when others wait and it is idle or has
 * had its time. A resting holder keeps only what it cannot fetch again, which counts as FILES. One
 * holder from the line is seated even without room, so the line always moves. Inside the monitor.
 */
#ifndef FS_HOLDERS_H
#define FS_HOLDERS_H

#include "base/error.h"
#include "base/executor.h"

#include <stdatomic.h>

struct holders {
    struct executor *executor;
    struct list seated; /* struct holder, the least recently used first. */
    struct list line;   /* struct turn. */
    uint32_t called_count;
    bool makes_room;
    struct timer timer;
};

struct holding {
    size_t spare_bytes; /* A rest would free these. */
    size_t fixed_bytes;
};

struct holder;

struct holder_ops {
    struct holding (*measure)(struct holder *holder);
    /* Frees what can be fetched again. False: not now. It may come during a turn that stalls. */
    bool (*rest)(struct holder *holder);
};

/* A zeroed one is closed. */
struct holder {
    struct holders *holders;
    const struct holder_ops *ops;
    bool rests_when_idle;    /* Also while there is room. */
    atomic_bool is_seated;   /* Any thread may read it, */
    _Atomic int64_t used_ms; /* and set this monotonic time. */
    struct holding counted;

    /* Private. */
    struct list link;
    bool was_called; /* Its seat comes from the line. */
    int64_t seated_ms, linked_ms;
    int64_t busy_since_ms;
    int64_t cost_ms; /* The reader's longest turn. Dropping its records wastes about so much. */
    uint32_t turn_count;
    size_t reserved_bytes; /* So much counts at least during its turns. */
};

/* Work that makes a holder grow. Zero-initialised. */
struct turn {
    /* After a wait, from a clean stack. MEMORY_LIMIT: the turn has ended without its memory. */
    void (*go)(struct turn *turn, enum error error);

    /* Private. */
    struct holders *holders; /* NULL: the turn has ended. */
    struct holder *holder;
    size_t bytes, unpacking_bytes, counted_bytes;
    bool is_granted, is_waiting;
    int64_t first_since_ms; /* 0: it has not been first in the line. */
    struct list link;
    struct task task;
};

void holders_init(struct holders *holders, struct executor *executor);

/* Before something is refused: all holders rest that can. */
void holders_rest(struct holders *holders);

void holder_open(struct holder *holder, struct holders *holders, const struct holder_ops *ops);
/* Accepts a closed one, as do the next two. Its turns have to end before its memory is freed. */
void holder_close(struct holder *holder);

static inline size_t holder_bytes(const struct holder *holder)
{
    return holder->counted.spare_bytes + holder->counted.fixed_bytes;
}

/* After its memory has changed. Others may rest for it. */
void holder_count(struct holder *holder);
void holder_rest(struct holder *holder);

/* Seats it for work that begins at once and ends with holder_count. False: it needs a turn. */
bool holder_seat_try(struct holder *holder, size_t bytes);

/* The holder will grow to about `bytes`, and needs `unpacking_bytes` for a moment. A turn that has
 * not ended keeps its seat. False: `go` comes later. */
bool turn_take(struct turn *turn, struct holder *holder, size_t bytes, size_t unpacking_bytes);

/* Gives back the bytes for unpacking. */
void turn_unpacked(struct turn *turn);

/* Also ends a wait. Accepts a turn that has ended. */
void turn_end(struct turn *turn);

/* The reason of a read that fails with MEMORY_LIMIT. Returns `text`. */
const char *turn_refuse(char *text, size_t size);

#endif
