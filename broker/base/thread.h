/* SPDX-License-Identifier: Apache-2.0 */
/* Starts a thread that takes no signals, so that they reach the control loop. */
#ifndef BROKER_BASE_THREAD_H
#define BROKER_BASE_THREAD_H

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>

/* False: the system refuses another thread. */
static inline bool thread_start_without_signals(pthread_t *ret_thread, size_t stack_bytes,
                                                void *(*run)(void *), void *argument)
{
    pthread_attr_t attributes;
    sigset_t all, before;
    (void)pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, stack_bytes);
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    bool has_started = pthread_create(ret_thread, &attributes, run, argument) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    (void)pthread_attr_destroy(&attributes);
    return has_started;
}

#endif
