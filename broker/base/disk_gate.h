/* SPDX-License-Identifier: Apache-2.0 */
/* Bounds the bytes that uncached reads and write-backs have in flight together. Any thread.
 *
 *   disk_gate_enter --> (waits in line) --> one piece of I/O, to its end --> disk_gate_leave
 *
 * Only threads that have joined the gate wait at it. The node's pacer sets the limit
 * (partition/pacer.h). A piece that hangs stops counting, so the line always moves. */
#ifndef BROKER_BASE_DISK_GATE_H
#define BROKER_BASE_DISK_GATE_H

#include "base/list.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* A piece is a multiple of this size, unless it is the last of its range. */
enum { DISK_GATE_UNIT_BYTES = 64 << 10 };

struct disk_gate {
    _Atomic int64_t limited_until_ms; /* On the clock of clock.h. */
    _Atomic uint64_t waited_us;       /* The sum of all threads' time in line. */
    pthread_mutex_t mutex;            /* Guards the rest. No other lock is taken under it. */
    struct list line;
    uint64_t limit_bytes;
    uint64_t used_bytes;
    uint64_t peak_bytes;
    uint64_t generation; /* Pieces of an earlier one do not count any more. */
    int64_t admitted_ms; /* The last piece began then. */
    int64_t hung_ms;     /* Pieces count as hung when none has begun for this long. */
};

struct disk_piece {
    uint64_t bytes;
    uint64_t generation; /* 0: the piece was never counted. */
};

void disk_gate_init(struct disk_gate *gate);
void disk_gate_done(struct disk_gate *gate);

/* The limit holds for `for_ms`, and the gate is open afterwards. 0 ms opens it at once. */
void disk_gate_limit(struct disk_gate *gate, uint64_t bytes, int64_t for_ms);
/* The most bytes that were in flight since the last call. An open gate counts none. */
uint64_t disk_gate_take_peak(struct disk_gate *gate);

/* The calling thread waits at this gate until its work ends. NULL: it waits at none. */
void disk_gate_join(struct disk_gate *gate);
/* Whether this thread has joined a gate that has a limit now. */
bool disk_gate_applies(void);
/* Whether the gate that was set last has a limit now. A node has only one. */
bool disk_gate_any_limits(void);
/* Whether any gate has limited a piece in the last second. All threads then avoid calls from which
 * the kernel would make large I/O by itself. */
bool disk_gate_is_busy(void);

/* Grants some of `bytes`, or all of them at once if no limit applies. */
struct disk_piece disk_gate_enter(uint64_t bytes);
/* Keeps errno. */
void disk_gate_leave(struct disk_piece piece);

#endif
