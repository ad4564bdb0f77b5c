/* SPDX-License-Identifier: Apache-2.0 */
/* Turns one simulated engine, and carries its messages. */
#include "sim/simulated_raft_io.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "replicate/engine/engine_io.h"

#include <stdio.h>

enum { ROOM_BYTES = 16 << 10 /* So that it is used up, and the log begun anew. */ };

struct simulated_raft {
    struct engine_host host;
    struct carrier carrier;
    struct simulated_raft_options options;
    struct engine *engine;
    struct engine_io *io;
    char address[RAFT_PARCEL_ADDRESS_BYTES];
    uint64_t id;
    struct task turn;
    bool turn_posted;
    struct task closed;
    void (*carrier_closed)(void *context);
    void *carrier_context;
};

/* ---- turns ---- */

static void turn_run(struct task *task)
{
    struct simulated_raft *raft = container_of(task, struct simulated_raft, turn);
    raft->turn_posted = false;
    long countdown = memory_fault_pause(); /* Without memory the quorum ends its process. */
    engine_io_turn(raft->io, raft->engine);
    memory_fault_resume(countdown);
}

static void wake(void *context)
{
    struct simulated_raft *raft = context;
    if (raft->turn_posted)
        return;
    raft->turn_posted = true;
    raft->turn.run = turn_run;
    executor_post(raft->options.executor, &raft->turn);
}

static struct simulated_raft *raft_of_host(struct engine_host *host)
{
    return container_of(host, struct simulated_raft, host);
}

static void host_wake(struct engine_host *host)
{
    wake(raft_of_host(host));
}

static void host_release(struct engine_host *host)
{
    struct simulated_raft *raft = raft_of_host(host);
    if (raft->turn_posted)
        list_remove(&raft->turn.link);
    engine_released(raft->engine);
}

static void host_free(struct engine_host *host)
{
    struct simulated_raft *raft = raft_of_host(host);
    engine_io_free(raft->io);
    memory_free(raft);
}

/* ---- messages ---- */

static void carrier_listen(struct carrier *carrier)
{
    (void)carrier;
}

static void carrier_send(struct carrier *carrier, struct letter *letter)
{
    struct simulated_raft *raft = container_of(carrier, struct simulated_raft, carrier);
    const struct simulated_raft_options *options = &raft->options;
    int64_t to = (int64_t)letter->to - 1;
    if (options->place != NULL)
        to = options->place(options->context, letter->address);
    if (to >= 0 && to < NETWORK_NODES_MAX) {
        struct raft_parcel *parcel = raft_parcel_new(letter->bytes, letter->size);
        parcel->parcel.from = options->node;
        parcel->parcel.to = (uint32_t)to;
        parcel->parcel.size_bytes = letter->size;
        parcel->sender_id = raft->id;
        parcel->receiver_id = letter->to;
        (void)snprintf(parcel->sender_address, sizeof parcel->sender_address, "%s", raft->address);
        parcel->arrived = options->arrived;
        parcel->context = options->context;
        simulated_network_send(options->network, &parcel->parcel);
    }
    letter_free(letter);
}

static void closed_run(struct task *task)
{
    struct simulated_raft *raft = container_of(task, struct simulated_raft, closed);
    raft->carrier_closed(raft->carrier_context);
}

static void carrier_close(struct carrier *carrier, void (*closed)(void *context), void *context)
{
    struct simulated_raft *raft = container_of(carrier, struct simulated_raft, carrier);
    raft->carrier_closed = closed;
    raft->carrier_context = context;
    raft->closed.run = closed_run;
    executor_post(raft->options.executor, &raft->closed);
}

void simulated_raft_receive(struct simulated_raft *raft, const struct raft_parcel *parcel)
{
    if (raft->carrier.receive == NULL)
        return;
    struct raft_message message;
    struct slice note = raft_parcel_open(parcel, &message);
    raft->carrier.receive(raft->carrier.context, &message, note);
}

/* ---- opening ---- */

enum error simulated_raft_open(const struct simulated_raft_options *options,
                               const struct engine_options *engine_options,
                               struct engine **ret_engine, struct simulated_raft **ret_raft)
{
    struct simulated_raft *raft = memory_allocate(sizeof *raft);
    ASSERT(raft != NULL);
    raft->options = *options;
    raft->host =
        (struct engine_host){.wake = host_wake, .release = host_release, .free = host_free};
    raft->carrier =
        (struct carrier){.listen = carrier_listen, .send = carrier_send, .close = carrier_close};
    (void)snprintf(raft->address, sizeof raft->address, "%s", engine_options->address);
    raft->id = engine_options->node_id;
    struct engine_io_options io = {
        .storage = options->storage,
        .directory = options->directory != NULL ? options->directory : "metadata",
        .room_bytes = ROOM_BYTES,
        .executor = options->executor,
        .carrier = options->network != NULL ? &raft->carrier : NULL,
        .wake = wake,
        .context = raft,
    };
    enum error error = engine_io_new(&io, &raft->io, NULL);
    if (error == ERROR_NONE)
        error = engine_new(engine_options, &raft->host, &raft->engine);
    struct failure failure = {.code = ERROR_NONE};
    if (error == ERROR_NONE)
        error = engine_begin(raft->engine, engine_options, engine_io_raft(raft->io), &failure);
    if (error != ERROR_NONE)
        return error;
    wake(raft);
    *ret_engine = raft->engine;
    *ret_raft = raft;
    return ERROR_NONE;
}
