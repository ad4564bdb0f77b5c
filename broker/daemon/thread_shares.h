/* SPDX-License-Identifier: Apache-2.0 */
/* Shares out the limit of processes and threads.
 *
 * Each part of the node that may need a thread has its first one set aside. Parts that work better
 * with more get those next. The rest are spare threads (base/thread.h), for the pools that grow. */
#ifndef BROKER_DAEMON_THREAD_SHARES_H
#define BROKER_DAEMON_THREAD_SHARES_H

#include "config/node/settings.h"

struct thread_shares {
    int work_pools;    /* So many classes of the executor's work get threads. */
    int mount_threads; /* At the start. */
    int io_threads;
    int replica_threads; /* The most that the load may start. */
    int spares;
};

/* OUT_OF_THREADS: the limit is below the least that works, and the failure has both figures. */
enum error thread_shares_fit(const struct settings *settings, struct task_limit limit,
                             struct thread_shares *ret_shares, struct failure *failure);

/* Reports the shares if the limit is low. */
void thread_shares_report(const struct thread_shares *shares);

#endif
