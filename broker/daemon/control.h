/* SPDX-License-Identifier: Apache-2.0 */
/* The control loop: the main thread's uv loop with the monitor's timers and the signals that stop
 * the node. The engine lives on it too. */
#ifndef BROKER_DAEMON_CONTROL_H
#define BROKER_DAEMON_CONTROL_H

#include "base/monitor.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <uv.h>

/* What signals mean; called on the loop. */
struct control_signals {
    void (*stop)(void *context);     /* SIGTERM, SIGINT. */
    void (*give_way)(void *context); /* SIGUSR2. */
    void (*reopen)(void *context);   /* SIGHUP. */
    void *context;
};

struct control {
    uv_loop_t loop;
    uv_async_t wake; /* A call was posted. */
    int timer;       /* timerfd: the monitor's earliest timer. Whoever starts an earlier one
                        sets it, and wakes nobody with that. */
    uv_poll_t timer_poll;
    uv_timer_t wait_limit;
    uv_signal_t signals[4]; /* SIGTERM, SIGINT, SIGHUP, SIGUSR2. */
    struct monitor *monitor;
    pthread_mutex_t mutex; /* Guards calls. */
    struct list calls;     /* struct control_call */
    struct control_signals on;
    bool closed;
};

/* Something to run on the control loop's thread. Owned by the poster until it runs. */
struct control_call {
    struct list link;
    void (*run)(struct control_call *call);
};

/* The end of an operation that the loop's thread waits for. */
struct control_event {
    struct control *control;
    enum error error;
    atomic_bool is_set;
};

enum { CONTROL_FOREVER = -1 };

/* Makes loop and monitor. */
enum error control_open(struct control *control, int work_threads, const struct control_signals *on,
                        struct failure *failure);

/* Until control_close and every handle on the loop is closed. */
void control_run(struct control *control);

/* Any thread. */
void control_post(struct control *control, struct control_call *call);

/* Runs the loop until one of the events is set, or the time is up. Either may be NULL. Returns true
 * if `event` is set and `unless` is not. No callback of the loop may call it.
 *
 * The node's start and stop wait with this. They block and use the loop, so they run outside the
 * monitor, on the stack of the main thread. */
bool control_wait(struct control *control, const struct control_event *event,
                  const struct control_event *unless, int64_t timeout_ms);

/* Any thread. They have the forms of the usual callbacks. */
void control_event_set(void *event);
void control_event_end(void *event, enum error error);

/* Closes its own handles; on the loop's thread. Timers no longer fire. */
void control_close(struct control *control);

/* After control_run (or when nothing was run): frees monitor and loop. */
void control_done(struct control *control);

#endif
