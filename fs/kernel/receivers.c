/* SPDX-License-Identifier: Apache-2.0 */
/* Each receiver publishes what it is doing, and wakes the waiters only if one has asked for that.
 */
#include "fs/kernel/receivers.h"

#include <signal.h>
#include <time.h>
#include <unistd.h>

/* A signal that comes just before read(2) is missed, so it is sent again after this time. */
enum { SIGNAL_AGAIN_NS = 1000000, SECOND_NS = 1000000000 };

enum { NUMBER_STEP = 2 /* Odd numbers are those of interrupts. */ };

void receivers_init(struct receivers *all, int signal)
{
    pthread_condattr_t attributes;
    *all = (struct receivers){.signal = signal};
    /* None of these can fail on Linux. */
    (void)pthread_mutex_init(&all->lock, NULL);
    (void)pthread_condattr_init(&attributes);
    (void)pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&all->moved, &attributes);
    (void)pthread_condattr_destroy(&attributes);
}

void receivers_done(struct receivers *all)
{
    (void)pthread_cond_destroy(&all->moved);
    (void)pthread_mutex_destroy(&all->lock);
}

void receiver_join(struct receivers *all, struct receiver *receiver)
{
    receiver->all = all;
    receiver->thread = pthread_self();
    (void)pthread_mutex_lock(&all->lock);
    receiver->next = all->first;
    all->first = receiver;
    (void)pthread_mutex_unlock(&all->lock);
}

static void waiters_wake(struct receiver *receiver)
{
    if (!atomic_load(&receiver->is_awaited))
        return;
    (void)pthread_mutex_lock(&receiver->all->lock);
    atomic_store(&receiver->is_awaited, false);
    (void)pthread_mutex_unlock(&receiver->all->lock);
    (void)pthread_cond_broadcast(&receiver->all->moved);
    /* A signal that is still pending arrives in this call, and not in one of the request's. */
    (void)getppid();
}

static void release_end(struct receiver *receiver)
{
    if (atomic_load_explicit(&receiver->release, memory_order_relaxed) == 0)
        return;
    atomic_store(&receiver->release, 0);
    waiters_wake(receiver);
}

void receiver_begin(struct receiver *receiver)
{
    release_end(receiver);
    atomic_fetch_add(&receiver->turn, 1);
}

static _Atomic uint64_t *seen_at(struct receivers *all, uint64_t number)
{
    return &all->seen[number / NUMBER_STEP % RECEIVERS_SEEN_COUNT];
}

void receiver_got(struct receiver *receiver, const struct device_mark *mark)
{
    if (mark->is_release)
        atomic_store(&receiver->release, mark->request);
    atomic_fetch_add(&receiver->turn, 1);
    /* Requests that are asked again come in any order. */
    receiver->request = mark->is_again ? 0 : mark->request;
    if (receiver->request != 0 && receiver->request % NUMBER_STEP == 0)
        atomic_store_explicit(seen_at(receiver->all, mark->request), mark->request,
                              memory_order_release);
    waiters_wake(receiver);
}

void receiver_leave(struct receiver *receiver)
{
    release_end(receiver);
}

/* Under the lock. */
static void wait_for_move(struct receivers *all)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_nsec += SIGNAL_AGAIN_NS;
    until.tv_sec += until.tv_nsec / SECOND_NS;
    until.tv_nsec %= SECOND_NS;
    (void)pthread_cond_timedwait(&all->moved, &all->lock, &until);
}

/* A release waits only for one with a lower number, so that no two wait for each other. */
static bool has_earlier_release(const struct receiver *other, const struct receiver *self)
{
    uint64_t theirs = atomic_load(&other->release), own = atomic_load(&self->release);
    return theirs != 0 && (own == 0 || theirs < own);
}

/* What the other thread reads in a later turn was queued after the caller's request. */
static void await_one(struct receiver *other, const struct receiver *self, bool is_all_seen)
{
    uint64_t turn = atomic_load(&other->turn), turn_of_request = turn + turn % 2;
    if (is_all_seen && !has_earlier_release(other, self))
        return;
    for (;;) {
        atomic_store(&other->is_awaited, true);
        uint64_t now = atomic_load(&other->turn);
        if (now < turn_of_request)
            (void)pthread_kill(other->thread, other->all->signal);
        else if (now > turn_of_request || !has_earlier_release(other, self))
            return;
        wait_for_move(other->all);
    }
}

/* Under the lock. */
static bool has_seen_all_before(struct receivers *all, uint64_t request)
{
    while (atomic_load(seen_at(all, all->seen_to + NUMBER_STEP)) == all->seen_to + NUMBER_STEP)
        all->seen_to += NUMBER_STEP;
    return request != 0 && all->seen_to >= request;
}

void receivers_await_releases(struct receivers *all)
{
    if (all == NULL)
        return;
    (void)pthread_mutex_lock(&all->lock);
    struct receiver *self = all->first;
    while (self != NULL && !pthread_equal(self->thread, pthread_self()))
        self = self->next;
    if (self != NULL) {
        bool is_all_seen = has_seen_all_before(all, self->request);
        for (struct receiver *other = all->first; other != NULL; other = other->next) {
            if (other != self)
                await_one(other, self, is_all_seen);
        }
        if (all->seen_to < self->request)
            all->seen_to = self->request;
    }
    (void)pthread_mutex_unlock(&all->lock);
}
