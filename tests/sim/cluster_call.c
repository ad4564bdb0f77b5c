/* SPDX-License-Identifier: Apache-2.0 */
/* Calls of clients. */
#include "sim/cluster_call.h"

#include "base/assertion.h"

enum { BODY_BYTES_MAX = 1 << 20 };

static void call_over(struct call *base)
{
    struct client_call *call = container_of(base, struct client_call, call);
    call->in_flight = false;
    call->ended(call);
    call_done(&call->call);
    arena_done(&call->body);
}

void *client_call_open(struct client_call *call, int16_t key, int16_t version, int32_t node_id,
                       enum call_channel channel, int64_t timeout_ms)
{
    const struct api *api = api_find(key);
    ASSERT(api != NULL);
    call_init(&call->call, &call->cluster->client.base, api, node_id,
              call->lane != 0 ? call->lane : channel, timeout_ms);
    call->call.version = version;
    call->call.done = call_over;
    arena_init(&call->body, BODY_BYTES_MAX);
    void *body = arena_allocate(&call->body, api->request.size);
    ASSERT(body != NULL);
    api->request.init(body);
    call->call.body = body;
    return body;
}

void *client_call_take(struct client_call *call, size_t size)
{
    void *bytes = arena_allocate(&call->body, size);
    ASSERT(bytes != NULL);
    return bytes;
}

void client_call_start(struct client_call *call, void (*ended)(struct client_call *call))
{
    call->ended = ended;
    call->in_flight = true;
    call_start(simulated_executor_seam(call->cluster->client_events), &call->call);
}

static void answer_keep(struct call *call)
{
    container_of(call, struct client_call, call)->in_flight = false;
}

void client_call_send(struct client_call *call)
{
    call->is_kept = true;
    call->call.done = answer_keep;
    client_call_start(call, NULL);
}

void client_call_close(struct client_call *call)
{
    if (!call->is_kept)
        return;
    call_done(&call->call);
    arena_done(&call->body);
    call->is_kept = false;
}

enum call_channel cluster_lane(struct cluster *cluster)
{
    ASSERT(cluster->lanes < CALLER_LANES);
    return (enum call_channel)(CALL_CHANNELS + cluster->lanes++);
}

uint64_t client_call_connection(const struct client_call *call, uint32_t slot)
{
    return call->cluster->client.connections[slot][call->lane];
}

void client_call_disconnect(struct client_call *call, uint32_t slot)
{
    if (client_call_connection(call, slot) != 0)
        simulated_caller_disconnect(&call->cluster->client, client_call_connection(call, slot));
}

int64_t client_soon(struct cluster *cluster)
{
    return cluster_now_ms(cluster) + random_between(&cluster->random, 5, 200);
}
