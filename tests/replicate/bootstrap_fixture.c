/* SPDX-License-Identifier: Apache-2.0 */
/* Delivers the calls of nodes that look for a cluster, and answers them. */
#include "bootstrap_fixture.h"

struct delivery {
    struct timer timer;
    struct world *world;
    struct call *call;
};

struct executor *executor_of(struct world *world)
{
    return simulated_executor_seam(world->events);
}

static struct seat *seat_at(struct world *world, uint16_t port)
{
    uint32_t place = port - PORT;
    return place < world->count && world->seats[place].is_up ? &world->seats[place] : NULL;
}

static enum error answer_query(struct seat *seat, struct call *call)
{
    call->response = arena_allocate(&call->arena, sizeof(struct cluster_query_response));
    enum error error = bootstrap_answer(&seat->founding, seat->wanted_node_id, seat->list_hash,
                                        &call->arena, call->response);
    struct cluster_query_response *response = call->response;
    if (!seat->founding.agreed)
        response->cluster_name = slice_of(seat->kafka.cluster_name.text);
    if (seat->bootstrap != NULL)
        bootstrap_asked(seat->bootstrap, call->body);
    if (seat->asks_catalog)
        response->as_founded = false;
    return error;
}

static enum error answer_join(struct world *world, struct seat *seat, struct call *call)
{
    struct node_join_response *response = arena_allocate(&call->arena, sizeof *response);
    node_join_response_init(response);
    call->response = response;
    if (world->timeouts > 0) {
        world->timeouts--;
        response->error_code = error_to_kafka(ERROR_REQUEST_TIMED_OUT);
        response->error_message = slice_of("not in time");
        return ERROR_NONE;
    }
    if (world->refusal != NULL) {
        response->error_code = error_to_kafka(ERROR_INVALID_CONFIG);
        response->error_message = slice_of(world->refusal);
        return ERROR_NONE;
    }
    response->node_id = world->node_id_next++;
    response->cluster_id = seat->founding.cluster_id;
    return ERROR_NONE;
}

static void delivered(struct timer *timer)
{
    struct delivery *delivery = container_of(timer, struct delivery, timer);
    struct world *world = delivery->world;
    struct call *call = delivery->call;
    call->implementation = NULL;
    struct seat *seat = seat_at(world, call->port);
    enum error error = ERROR_LEADER_NOT_AVAILABLE;
    if (seat != NULL && random_below(&world->random, 100) < world->lost_percent)
        error = ERROR_NETWORK;
    else if (seat != NULL && call->api->key == API_CLUSTER_QUERY)
        error = answer_query(seat, call);
    else if (seat != NULL)
        error = answer_join(world, seat, call);
    call_complete(executor_of(world), call, error);
    free(delivery);
}

static void world_start(struct caller *caller, struct call *call)
{
    struct world *world = container_of(caller, struct world, caller);
    struct delivery *delivery = calloc(1, sizeof *delivery);
    delivery->world = world;
    delivery->call = call;
    delivery->timer.fire = delivered;
    call->implementation = delivery;
    executor_timer_start(executor_of(world), &delivery->timer,
                         (int64_t)random_below(&world->random, 50));
}

static void world_cancel(struct caller *caller, struct call *call)
{
    struct world *world = container_of(caller, struct world, caller);
    struct delivery *delivery = call->implementation;
    if (delivery == NULL)
        return;
    call->implementation = NULL;
    executor_timer_stop(executor_of(world), &delivery->timer);
    free(delivery);
    call_complete(executor_of(world), call, ERROR_INTERRUPTED);
}

static const struct caller_ops world_ops = {world_start, world_cancel};

static void seat_done(void *context, enum error error, const struct failure *failure)
{
    struct seat *seat = context;
    assert_false(seat->done);
    seat->done = true;
    seat->error = error;
    seat->failure = *failure;
    bootstrap_stop(seat->bootstrap); /* As the daemon does. */
    seat->bootstrap = NULL;
}

static void seat_waits(void *context, const char *text)
{
    struct seat *seat = context;
    seat->waits++;
    (void)snprintf(seat->waiting, sizeof seat->waiting, "%s", text);
}

void world_open(struct world *world, uint32_t count, uint64_t seed)
{
    *world = (struct world){.caller = {&world_ops}, .count = count, .node_id_next = 10};
    world->events = simulated_executor_new(seed, NULL);
    random_seed(&world->random, seed);
    for (uint32_t i = 0; i < count; i++) {
        struct seat *seat = &world->seats[i];
        seat->world = world;
        seat->disk = simulated_storage_new(seed + i);
        seat->founding =
            (struct founding){.node_id = -1, .node_uuid = uuid_random(executor_of(world))};
    }
}

void seat_start(struct world *world, uint32_t number, uint32_t listed, int32_t place,
                int32_t wanted_node_id)
{
    struct seat *seat = &world->seats[number];
    struct bootstrap_address addresses[NODES_MAX] = {0};
    for (uint32_t i = 0; i < listed; i++) {
        (void)snprintf(addresses[i].host, sizeof addresses[i].host, "node%u", (unsigned)i);
        addresses[i].port = (uint16_t)(PORT + i);
    }
    struct bootstrap_options options = {
        .executor = executor_of(world),
        .storage = simulated_storage_seam(seat->disk),
        .caller = &world->caller,
        .addresses = addresses,
        .address_count = listed,
        .self = place,
        .wanted_node_id = wanted_node_id,
        .advertised = {.port = (uint16_t)(PORT + number)},
        .cluster_name = seat->kafka.cluster_name,
        .is_kafkas_list = seat->kafka.is_kafkas_list,
        .asks_itself = seat->kafka.asks_itself,
        .needs_joiner = seat->kafka.needs_joiner,
        .listen_ms = seat->kafka.listen_ms,
        .waiting = seat_waits,
        .done = seat_done,
        .context = seat,
    };
    (void)snprintf(options.advertised.host, sizeof options.advertised.host, "node%u", number);
    seat->list_hash = bootstrap_list_hash(addresses, listed);
    seat->wanted_node_id = wanted_node_id;
    seat->is_up = true;
    seat->done = false;
    assert_int_equal(bootstrap_new(&options, &seat->founding, &seat->bootstrap), ERROR_NONE);
    bootstrap_start(seat->bootstrap);
}

static bool all_done(void *context)
{
    struct world *world = context;
    for (uint32_t i = 0; i < world->count; i++) {
        if (world->seats[i].is_up && !world->seats[i].done)
            return false;
    }
    return true;
}

void never_over(struct world *world, int64_t ms)
{
    assert_false(simulated_executor_run_until(world->events, all_done, world, ms));
}

void run_until_done(struct world *world)
{
    assert_true(simulated_executor_run_until(world->events, all_done, world, GIVE_UP_MS));
}

void seat_stop(struct seat *seat)
{
    bootstrap_stop(seat->bootstrap);
    seat->bootstrap = NULL;
    seat->is_up = false;
}

void world_close(struct world *world)
{
    for (uint32_t i = 0; i < world->count; i++)
        seat_stop(&world->seats[i]);
    simulated_executor_run_until_idle(world->events);
    for (uint32_t i = 0; i < world->count; i++)
        simulated_storage_free(world->seats[i].disk);
    simulated_executor_free(world->events);
}
