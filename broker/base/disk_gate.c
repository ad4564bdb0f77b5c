/* SPDX-License-Identifier: Apache-2.0 */
/* A thread that leaves admits the next ones in line, so no thread can overtake. */
#include "base/disk_gate.h"

#include "base/assertion.h"
#include "base/clock.h"

#include <errno.h>

enum { HUNG_MS = 100, BUSY_MS = 1000 };

struct waiter {
    struct list link;
    pthread_cond_t admitted;
    struct disk_piece piece;
};

/* Aligned as in monitor.c. */
static _Thread_local _Alignas(64) struct disk_gate *joined;
static _Atomic int64_t busy_until_ms, any_limited_until_ms;

void disk_gate_init(struct disk_gate *gate)
{
    *gate =
        (struct disk_gate){.mutex = PTHREAD_MUTEX_INITIALIZER, .generation = 1, .hung_ms = HUNG_MS};
    list_init(&gate->line);
}

void disk_gate_done(struct disk_gate *gate)
{
    ASSERT(list_empty(&gate->line));
    (void)pthread_mutex_destroy(&gate->mutex);
}

/* False: the limit leaves no room for the piece. */
static bool piece_count(struct disk_gate *gate, struct disk_piece *piece, int64_t now_ms)
{
    if (now_ms - gate->admitted_ms >= gate->hung_ms) {
        gate->generation++;
        gate->used_bytes = 0;
    }
    if (gate->used_bytes + DISK_GATE_UNIT_BYTES > gate->limit_bytes)
        return false;
    uint64_t room = gate->limit_bytes - gate->used_bytes;
    if (piece->bytes > room)
        piece->bytes = room - room % DISK_GATE_UNIT_BYTES;
    piece->generation = gate->generation;
    gate->used_bytes += piece->bytes;
    if (gate->used_bytes > gate->peak_bytes)
        gate->peak_bytes = gate->used_bytes;
    gate->admitted_ms = now_ms;
    busy_until_ms = now_ms + BUSY_MS;
    return true;
}

static void line_admit(struct disk_gate *gate)
{
    while (!list_empty(&gate->line)) {
        struct waiter *first = container_of(gate->line.next, struct waiter, link);
        int64_t now_ms = clock_now_ms();
        if (now_ms < gate->limited_until_ms && !piece_count(gate, &first->piece, now_ms))
            return;
        list_remove(&first->link);
        (void)pthread_cond_signal(&first->admitted);
    }
}

void disk_gate_limit(struct disk_gate *gate, uint64_t bytes, int64_t for_ms)
{
    ASSERT(for_ms == 0 || bytes >= DISK_GATE_UNIT_BYTES);
    (void)pthread_mutex_lock(&gate->mutex);
    gate->limit_bytes = bytes;
    any_limited_until_ms = gate->limited_until_ms = clock_now_ms() + for_ms;
    line_admit(gate);
    (void)pthread_mutex_unlock(&gate->mutex);
}

uint64_t disk_gate_take_peak(struct disk_gate *gate)
{
    (void)pthread_mutex_lock(&gate->mutex);
    uint64_t peak = gate->peak_bytes;
    gate->peak_bytes = gate->used_bytes;
    (void)pthread_mutex_unlock(&gate->mutex);
    return peak;
}

void disk_gate_join(struct disk_gate *gate)
{
    joined = gate;
}

bool disk_gate_applies(void)
{
    return joined != NULL && clock_now_ms() < joined->limited_until_ms;
}

bool disk_gate_any_limits(void)
{
    return clock_now_ms() < any_limited_until_ms;
}

bool disk_gate_is_busy(void)
{
    return busy_until_ms != 0 && clock_now_ms() < busy_until_ms;
}

struct disk_piece disk_gate_enter(uint64_t bytes)
{
    struct disk_gate *gate = joined;
    struct waiter own = {.admitted = PTHREAD_COND_INITIALIZER, .piece.bytes = bytes};
    if (bytes == 0 || !disk_gate_applies())
        return own.piece;
    list_init(&own.link);
    (void)pthread_mutex_lock(&gate->mutex);
    list_push(&gate->line, &own.link);
    for (line_admit(gate); !list_empty(&own.link); line_admit(gate)) {
        int64_t begun_us = clock_now_us(), due_ms = gate->admitted_ms + gate->hung_ms;
        struct timespec due = {due_ms / 1000, due_ms % 1000 * 1000000};
        (void)pthread_cond_clockwait(&own.admitted, &gate->mutex, CLOCK_MONOTONIC, &due);
        gate->waited_us += (uint64_t)(clock_now_us() - begun_us);
    }
    (void)pthread_mutex_unlock(&gate->mutex);
    (void)pthread_cond_destroy(&own.admitted);
    return own.piece;
}

void disk_gate_leave(struct disk_piece piece)
{
    struct disk_gate *gate = joined;
    int cause = errno;
    if (piece.generation == 0)
        return;
    (void)pthread_mutex_lock(&gate->mutex);
    if (piece.generation == gate->generation) {
        ASSERT(gate->used_bytes >= piece.bytes);
        gate->used_bytes -= piece.bytes;
    }
    line_admit(gate);
    (void)pthread_mutex_unlock(&gate->mutex);
    errno = cause;
}
