/* SPDX-License-Identifier: Apache-2.0 */
/* Seeds in which one node at a time is killed, or only seems to be, in a calm cluster. Checked:
 *
 *   a mount's writes and its requests to a coordinator are answered soon after a kill
 *   a node that lives is not fenced while it has its lease (invariant 16)
 *   a single member that takes the controller for dead does not depose it */
#include "sim/cluster.h"

#include "base/assertion.h"
#include "client/groups.h"
#include "client/producer.h"
#include "record/build.h"
#include "sim/process_memory.h"

#include <inttypes.h>
#include <stdio.h>

enum { ROUNDS = 6, NOTICE_MS_MAX = 5, STALL_MS_MAX = 400, TIMEOUT_MS = 30000, SESSION_MS = 3000 };

static int32_t id_of(const struct cluster_node *node)
{
    return node->founding.node_id;
}

static void run_checked(struct cluster *cluster, int64_t ms)
{
    for (int64_t end_ms = cluster_now_ms(cluster) + ms; cluster_now_ms(cluster) < end_ms;) {
        cluster_run_for(cluster, 10);
        cluster_check(cluster);
    }
}

/* A call that a cut has swallowed ends by its timeout meanwhile. */
static void become_whole(struct cluster *cluster)
{
    int64_t end_ms = cluster_now_ms(cluster) + TIMEOUT_MS;
    cluster_faults_rest(cluster);
    cluster_restart_all(cluster);
    do {
        if (cluster_now_ms(cluster) > end_ms) {
            if (cluster->verbose)
                cluster_tell(cluster);
            cluster_fail(cluster, "the cluster does not become whole");
        }
        cluster_run_for(cluster, random_between(&cluster->random, 4000, 5000));
    } while (!cluster_is_whole(cluster));
}

static struct cluster_node *other_than(const struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    uint64_t step = 1 + random_below(&cluster->random, cluster->node_count - 1);
    return &cluster->nodes[(node->number + step) % cluster->node_count];
}

/* ---- a mount ---- */

struct write {
    struct client_batch batch;
    const struct cluster *cluster;
    bool is_done;
};

static void written(struct client_batch *batch)
{
    struct write *write = container_of(batch, struct write, batch);
    write->is_done = true;
    cluster_say(write->cluster, "t-%d is written", batch->partition);
}

static void write_start(struct client_producer *producer, const struct cluster_node *node,
                        int32_t partition, struct write *write)
{
    static const struct batch_limits limits = {.produce_version = 13,
                                               .size_bytes_max = SIZE_MAX,
                                               .segment_bytes_max = SIZE_MAX,
                                               .decompressed_bytes_max = SIZE_MAX,
                                               .now_ms = SIMULATED_WALL_CLOCK_MS};
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *buffer = NULL;
    batch_builder_init(&builder, &options);
    enum error error = batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS, slice_of("key"),
                                                 slice_of("line"));
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, NULL, &buffer);
    ASSERT(error == ERROR_NONE);
    batch_builder_done(&builder);
    write->cluster = node->cluster;
    write->batch = (struct client_batch){
        .topic_id = cluster_topic(node->catalog)->id,
        .partition = partition,
        .append = {.buffer = buffer, .batch = buffer->data, .size = buffer->size, .acks = -1},
        .deadline_ms = cluster_now_ms(node->cluster) + TIMEOUT_MS,
        .done = written};
    error = batch_validate_produce(buffer->data, buffer->size, &limits, NULL,
                                   &write->batch.append.facts, NULL);
    if (error == ERROR_NONE)
        error = client_producer_send(producer, &write->batch);
    ASSERT(error == ERROR_NONE);
}

static void group_answered(struct client_request *request)
{
    (void)request; /* mount_use waits for it. */
}

/* Writes to every partition and asks for a group's offsets, until all is answered. */
static void mount_use(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    struct write writes[CLUSTER_PARTITIONS] = {0};
    struct client_request request;
    uint32_t before = process_memory_select(node->number + 1);
    struct client_producer *producer = client_producer_new(&node->core.broker);
    client_request_init(&request, &node->core.broker, SLICE_NULL, API_OFFSET_FETCH,
                        OFFSET_FETCH_VERSION);
    bool is_filled = client_group_offsets_fill(&request, slice_of("readers"), slice_of("t"), 0);
    ASSERT(is_filled);
    request.done = group_answered;
    client_request_start(&request, TIMEOUT_MS);
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        write_start(producer, node, i, &writes[i]);
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
        while (!writes[i].is_done || request.is_running)
            (void)cluster_step(cluster);
        if (writes[i].batch.error != ERROR_NONE || request.error != ERROR_NONE)
            cluster_fail(cluster, "a write to t-%d: %s; the group: %s", i,
                         error_text(writes[i].batch.error), error_text(request.error));
        buffer_unref(writes[i].batch.append.buffer);
        text_done(&writes[i].batch.refusal);
    }
    client_request_done(&request);
    client_producer_free(producer);
    (void)process_memory_select(before);
}

/* ---- the rounds ---- */

static void connections_end(struct cluster_node *node, const struct cluster_node *peer,
                            bool was_closed, bool refuses)
{
    uint32_t before = process_memory_select(node->number + 1);
    for (int channel = 0; channel < CALL_CHANNELS; channel++) {
        uint64_t connection = node->caller.connections[peer->number][channel];
        if (connection != 0)
            simulated_caller_disconnect(&node->caller, connection);
    }
    core_connection_ended(&node->core, id_of(peer), was_closed);
    if (refuses)
        core_node_unreachable(&node->core, id_of(peer));
    (void)process_memory_select(before);
}

struct notice {
    struct timer timer;
    struct cluster_node *node, *victim;
};

static void noticed(struct timer *timer)
{
    struct notice *notice = container_of(timer, struct notice, timer);
    connections_end(notice->node, notice->victim, true, false);
}

/* The others notice it in any order, and meet the refusal only when they call. */
static int64_t stall_after_kill_ms(struct cluster_node *victim)
{
    struct cluster *cluster = victim->cluster;
    int64_t killed_ms = cluster_now_ms(cluster);
    struct notice notices[CLUSTER_NODES] = {0};
    cluster_node_crash(victim, false);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        notices[i] = (struct notice){{.fire = noticed}, &cluster->nodes[i], victim};
        if (i != victim->number)
            executor_timer_start(simulated_executor_seam(cluster->nodes[i].events),
                                 &notices[i].timer,
                                 random_between(&cluster->random, 0, NOTICE_MS_MAX));
    }
    cluster_run_for(cluster, NOTICE_MS_MAX + 1);
    mount_use(other_than(victim));
    return cluster_now_ms(cluster) - killed_ms;
}

/* A proxy that the nodes have not detected closes both ends. Otherwise the victim notices nothing,
 * and the others see no close that counts. */
static void cut_off(struct cluster_node *victim, bool is_hidden_proxy)
{
    struct cluster *cluster = victim->cluster;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (i == victim->number)
            continue;
        simulated_network_cut(cluster->network, i, victim->number, true);
        simulated_network_cut(cluster->network, victim->number, i, true);
        connections_end(&cluster->nodes[i], victim, is_hidden_proxy, true);
        if (is_hidden_proxy)
            connections_end(victim, &cluster->nodes[i], true, true);
    }
    run_checked(cluster, SESSION_MS);
}

/* The false alarm must not count later either, when the controller only stands still. */
static void alarm_falsely(struct cluster_node *controller)
{
    struct cluster *cluster = controller->cluster;
    uint64_t term = engine_state(controller->engine).term;
    connections_end(other_than(controller), controller, true, true);
    run_checked(cluster, SESSION_MS / 3);
    if (engine_state(controller->engine).term != term)
        cluster_fail(cluster, "one member has deposed a working controller");
    simulated_network_pause(cluster->network, controller->number, true);
    run_checked(cluster, SESSION_MS);
}

static bool has_topic(struct cluster *cluster)
{
    return cluster_is_whole(cluster) && cluster_topic(cluster->nodes[0].catalog) != NULL &&
           cluster_clients_idle(cluster);
}

void cluster_failovers_run(struct cluster *cluster)
{
    cluster->replicated = cluster->faults.moments = false;
    cluster_faults_rest(cluster);
    cluster_settle(cluster, has_topic, "the topic is not made");
    cluster_settle(cluster, cluster_clients_quiet, "a reader has no answer");
    mount_use(&cluster->nodes[0]);
    printf(" nodes %u", cluster->node_count);
    for (cluster->step = 0; cluster->step < ROUNDS; cluster->step++) {
        become_whole(cluster);
        struct cluster_node *controller = &cluster->nodes[cluster_controller(cluster)];
        struct cluster_node *victim = cluster->step % 2 == 0 ? other_than(controller) : controller;
        uint64_t kind = random_below(&cluster->random, 6);
        if (kind == 0) {
            alarm_falsely(controller);
        } else if (kind < 3) {
            cut_off(victim, kind == 1);
        } else {
            const struct cluster_node *survivor = other_than(victim);
            uint64_t term = engine_state(survivor->engine).term;
            int64_t stall_ms = stall_after_kill_ms(victim);
            /* Four voters can still split their votes, though rarely. Two cannot. */
            bool was_split =
                cluster->node_count >= 5 && engine_state(survivor->engine).term > term + 1;
            printf(" %s %" PRId64, victim == controller ? "controller" : "broker", stall_ms);
            if (stall_ms > (was_split ? SESSION_MS : STALL_MS_MAX))
                cluster_fail(cluster, "a mount stalls for %" PRId64 " ms after a kill", stall_ms);
        }
    }
    become_whole(cluster);
    printf("\n");
}
