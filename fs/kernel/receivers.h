/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a request wait for the releases that the kernel sent before it.
 *
 * close(2) queues the release and returns. The kernel hands requests out in order, but to several
 * threads, so a later open may be carried out first. A thread that is in read(2) may have taken a
 * release already, and nobody else can see that. So the waiter interrupts it with a signal:
 *
 *   receiver_begin -- read(2) -- receiver_got -- the request is carried out -- receiver_begin
 *        '-- a waiter signals and waits --'  '-- it waits on, for an earlier release --'
 *
 * The kernel numbers its requests without gaps, except for those that it withdraws. If all numbers
 * before the waiter's have been seen, no signal is needed.
 *
 * Requests that wait for nothing take no lock and make no system call here. */
#ifndef FS_RECEIVERS_H
#define FS_RECEIVERS_H

#include "fs/kernel/device.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { RECEIVERS_SEEN_COUNT = 256 };

/* A thread that reads requests. */
struct receiver {
    struct receivers *all;
    struct receiver *next;
    pthread_t thread;
    _Atomic uint64_t turn;    /* Odd from receiver_begin to receiver_got. */
    _Atomic uint64_t release; /* The number of the release that it carries out; 0: none. */
    atomic_bool is_awaited;
    uint64_t request; /* The number of the one that it carries out; 0: it was asked again. */
};

struct receivers {
    pthread_mutex_t lock; /* Around the next two, and for `moved`. */
    struct receiver *first;
    uint64_t seen_to; /* No request up to this number is still on its way to receiver_got. */
    pthread_cond_t moved;
    _Atomic uint64_t seen[RECEIVERS_SEEN_COUNT]; /* The latest numbers, as a ring. */
    int signal; /* Its handler does nothing, and does not restart read(2). */
};

void receivers_init(struct receivers *all, int signal);
void receivers_done(struct receivers *all);

/* Adds the calling thread. `receiver` is zeroed, and stays until receivers_done. */
void receiver_join(struct receivers *all, struct receiver *receiver);

/* Before and after each read of the device. The mark of a read that failed is zeroed. */
void receiver_begin(struct receiver *receiver);
void receiver_got(struct receiver *receiver, const struct device_mark *mark);

/* The thread reads no more. */
void receiver_leave(struct receiver *receiver);

/* Returns when the releases that were read before the caller's request are carried out. It does
 * nothing on a thread that is no receiver, or if `all` is NULL. Outside the monitor. */
void receivers_await_releases(struct receivers *all);

#endif
