/* SPDX-License-Identifier: Apache-2.0 */
/* Routes calls by their lane. The transports share only the monitor and the prover. */
#include "replicate/peer/lane_threads.h"

#include "base/assertion.h"
#include "base/report.h"

#include <stdio.h>

static uint32_t lane_of(const struct call *call)
{
    uint32_t lane = call->channel == CALL_REPLICA ? call->lane : 0;
    ASSERT(lane <= REPLICA_LANE_MAX);
    return lane;
}

static enum error lane_open(struct lane_threads *threads, uint32_t lane, struct failure *failure)
{
    struct peers_options options = threads->options;
    options.replica_lane = lane;
    enum error error = peers_open(&options, &threads->peers[lane], failure);
    if (error == ERROR_NONE)
        threads->open_count++;
    return error;
}

static enum error lane_open_for(struct lane_threads *threads, const struct call *call)
{
    char subject[24];
    if (threads->closed != NULL)
        return ERROR_CLOSING;
    enum error error = lane_open(threads, call->lane, NULL);
    (void)snprintf(subject, sizeof subject, "node=%d", call->node_id);
    if (error != ERROR_NONE)
        report(REPORT_WARNING, "node_not_reached", subject, "reason=\"%s\" lost=nothing",
               "no memory, descriptor or thread for a further connection of replication");
    return error;
}

static void start(struct caller *caller, struct call *call)
{
    struct lane_threads *threads = container_of(caller, struct lane_threads, caller);
    struct peers **peers = &threads->peers[lane_of(call)];
    enum error error = *peers == NULL ? lane_open_for(threads, call) : ERROR_NONE;
    if (error == ERROR_NONE)
        peers_caller(*peers)->ops->start(peers_caller(*peers), call);
    else
        call_complete(monitor_executor(threads->options.monitor), call, error);
}

static void cancel(struct caller *caller, struct call *call)
{
    struct peers *peers = container_of(caller, struct lane_threads, caller)->peers[lane_of(call)];
    if (peers != NULL)
        peers_caller(peers)->ops->cancel(peers_caller(peers), call);
}

enum error lane_threads_open(struct lane_threads *threads, const struct peers_options *options,
                             struct failure *failure)
{
    static const struct caller_ops ops = {.start = start, .cancel = cancel};
    *threads = (struct lane_threads){.caller.ops = &ops, .options = *options};
    return lane_open(threads, 0, failure);
}

static void lane_closed(void *context)
{
    struct lane_threads *threads = context;
    if (--threads->open_count == 0)
        threads->closed(threads->closed_context);
}

void lane_threads_close(struct lane_threads *threads, void (*closed)(void *context), void *context)
{
    monitor_enter(threads->options.monitor);
    threads->closed = closed;
    threads->closed_context = context;
    monitor_leave(threads->options.monitor);
    /* Lane 0 comes last, so `closed` cannot come while this loop still reads the struct. */
    for (int lane = REPLICA_LANE_MAX; lane >= 0; lane--) {
        if (threads->peers[lane] != NULL)
            peers_close(threads->peers[lane], lane_closed, threads);
    }
}

void lane_threads_done(struct lane_threads *threads)
{
    for (int lane = 0; lane <= REPLICA_LANE_MAX; lane++) {
        peers_free(threads->peers[lane]);
        threads->peers[lane] = NULL;
    }
}
