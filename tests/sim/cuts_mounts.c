/* SPDX-License-Identifier: Apache-2.0 */
/* Each node's mount has a writer with acks=all for each partition, one with acks=1 that goes from
 * partition to partition, and a committer. Each does one thing at a time, and then pauses. */
#include "sim/cuts.h"

#include "base/assertion.h"
#include "client/groups.h"
#include "client/producer.h"
#include "record/build.h"
#include "sim/cluster_contents.h"
#include "sim/process_memory.h"
#include "sim/simulated_file.h"
#include "wire/api_offset_commit.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    HASTY = CUTS_TARGETS, /* The writer with acks=1. */
    USERS,
    OFFSET_COMMIT_VERSION = 9,
    TIMEOUT_MS = 300000, /* Longer than all cuts of a run. */
    PAUSE_MS_MAX = 800,
    STALL_MS = 1000,
    SMALL_BYTES = 24,
    LARGE_BYTES = CUTS_PARCEL_BYTES_MAX + 1
};

struct receipt {
    uint64_t value; /* By content_hash. */
    int64_t acknowledged_ms;
    int32_t partition;
    int8_t acks;
    bool is_excused;
};

struct user {
    struct cut_mounts *all;
    struct cluster_node *node;
    struct client_producer *producer;
    struct client_batch batch;
    struct client_request request;
    uint64_t value;
    bool is_busy;
    bool is_excused; /* The write under way may be lost. */
    int64_t began_ms, next_ms;
    struct cut_stalls stalls;
};

struct cut_mounts {
    struct cluster *cluster;
    struct user users[CLUSTER_NODES][USERS];
    struct receipt *receipts;
    size_t receipt_count;
    uint64_t serial;
    int64_t round_ms;
};

/* ---- stalls ---- */

static struct cut_stalls stalls_of(const struct user *user)
{
    struct cut_stalls stalls = user->stalls;
    int64_t from_ms = user->began_ms > user->all->round_ms ? user->began_ms : user->all->round_ms;
    int64_t waited_ms = user->is_busy ? cluster_now_ms(user->all->cluster) - from_ms : 0;
    if (waited_ms > stalls.longest_ms)
        stalls.longest_ms = waited_ms;
    stalls.sum_ms += waited_ms > STALL_MS ? waited_ms : 0;
    return stalls;
}

struct cut_stalls cut_mounts_stalls(const struct cut_mounts *all, uint32_t slot, int32_t target)
{
    return stalls_of(&all->users[slot][target]);
}

void cut_mounts_begin_round(struct cut_mounts *all)
{
    all->round_ms = cluster_now_ms(all->cluster);
    for (uint32_t slot = 0; slot < all->cluster->node_count; slot++)
        for (int i = 0; i < USERS; i++)
            all->users[slot][i].stalls = (struct cut_stalls){0};
}

static void user_rest(struct user *user)
{
    struct cluster *cluster = user->all->cluster;
    int64_t now_ms = cluster_now_ms(cluster);
    if (now_ms - user->began_ms > STALL_MS)
        cluster_say(cluster, "node %u: user %td has waited %" PRId64 " ms", user->node->number,
                    user - user->all->users[user->node->number], now_ms - user->began_ms);
    user->stalls = stalls_of(user);
    user->is_busy = user->is_excused = false;
    user->next_ms = now_ms + random_between(&cluster->random, 0, PAUSE_MS_MAX);
    cluster->trace = simulated_hash(cluster->trace, &now_ms, sizeof now_ms);
}

/* ---- writes ---- */

static void receipt_add(const struct user *user)
{
    struct cut_mounts *all = user->all;
    all->receipts =
        simulation_resize(all->receipts, (all->receipt_count + 1) * sizeof *all->receipts);
    all->receipts[all->receipt_count++] =
        (struct receipt){.value = user->value,
                         .acknowledged_ms = cluster_now_ms(all->cluster),
                         .partition = user->batch.partition,
                         .acks = user->batch.append.acks,
                         .is_excused = user->is_excused};
}

/* A new leader that lacks a producer's earlier record cannot tell whether it has this one. */
static void written(struct client_batch *batch)
{
    struct user *user = container_of(batch, struct user, batch);
    if (batch->error == ERROR_NONE)
        receipt_add(user);
    else if (batch->append.acks != 1 || !batch->may_be_stored)
        cluster_fail(user->all->cluster, "a write of node %u to t-%d fails: %s", user->node->number,
                     batch->partition, error_text(batch->error));
    buffer_unref(batch->append.buffer);
    text_done(&batch->refusal);
    user_rest(user);
}

static struct buffer *batch_make(struct user *user)
{
    char bytes[LARGE_BYTES] = "";
    bool is_large = random_chance(&user->all->cluster->random, 1, 4);
    struct slice value = slice_from(bytes, is_large ? LARGE_BYTES : SMALL_BYTES);
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *buffer = NULL;
    (void)snprintf(bytes, SMALL_BYTES, "%" PRIu64, ++user->all->serial);
    user->value = content_hash(value);
    batch_builder_init(&builder, &options);
    enum error error =
        batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS, SLICE_NULL, value);
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, NULL, &buffer);
    ASSERT(error == ERROR_NONE);
    batch_builder_done(&builder);
    return buffer;
}

static void write_start(struct user *user, int32_t partition, int8_t acks)
{
    static const struct batch_limits limits = {.produce_version = 13,
                                               .size_bytes_max = SIZE_MAX,
                                               .segment_bytes_max = SIZE_MAX,
                                               .decompressed_bytes_max = SIZE_MAX,
                                               .now_ms = SIMULATED_WALL_CLOCK_MS};
    struct buffer *buffer = batch_make(user);
    if (user->producer == NULL)
        user->producer = client_producer_new(&user->node->core.broker);
    user->batch = (struct client_batch){
        .topic_id = cluster_topic(user->node->catalog)->id,
        .partition = partition,
        .append = {.buffer = buffer, .batch = buffer->data, .size = buffer->size, .acks = acks},
        .deadline_ms = user->began_ms + TIMEOUT_MS,
        .done = written};
    enum error error = batch_validate_produce(buffer->data, buffer->size, &limits, NULL,
                                              &user->batch.append.facts, NULL);
    if (error == ERROR_NONE)
        error = client_producer_send(user->producer, &user->batch);
    ASSERT(error == ERROR_NONE);
}

/* ---- commits ---- */

static enum error commit_error(struct client_request *request)
{
    const struct offset_commit_response *response = request->response;
    return error_from_kafka(response->topics[0].partitions[0].error_code);
}

static void committed(struct client_request *request)
{
    struct user *user = container_of(request, struct user, request);
    if (request->error != ERROR_NONE)
        cluster_fail(user->all->cluster, "a commit of node %u fails: %s", user->node->number,
                     error_text(request->error));
    client_request_done(request);
    user_rest(user);
}

static void commit_start(struct user *user)
{
    struct client_request *request = &user->request;
    client_request_init(request, &user->node->core.broker, SLICE_NULL, API_OFFSET_COMMIT,
                        OFFSET_COMMIT_VERSION);
    struct offset_commit_request *body = request->body;
    body->group_id = slice_of(user->node->host);
    body->member_id = SLICE_EMPTY;
    body->topics = arena_allocate(&request->arena, sizeof *body->topics);
    body->topics_count = 1;
    offset_commit_request_topic_init(body->topics);
    body->topics->name = slice_of("t");
    body->topics->partitions = arena_allocate(&request->arena, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    offset_commit_request_partition_init(body->topics->partitions);
    request->target = (struct client_target){.kind = CLIENT_TO_GROUP, .key = body->group_id};
    request->error_of = commit_error;
    request->done = committed;
    client_request_start(request, TIMEOUT_MS);
}

/* ---- all of them ---- */

struct cut_mounts *cut_mounts_new(struct cluster *cluster)
{
    struct cut_mounts *all = simulation_allocate(sizeof *all);
    all->cluster = cluster;
    for (uint32_t slot = 0; slot < cluster->node_count; slot++)
        for (int i = 0; i < USERS; i++)
            all->users[slot][i] = (struct user){.all = all, .node = &cluster->nodes[slot]};
    return all;
}

static void user_act(struct user *user, int32_t role)
{
    struct cluster *cluster = user->all->cluster;
    if (user->is_busy || cluster_now_ms(cluster) < user->next_ms)
        return;
    uint32_t before = process_memory_select(cluster_node_process(user->node));
    user->is_busy = true;
    user->began_ms = cluster_now_ms(cluster);
    if (role == CUTS_COORDINATOR)
        commit_start(user);
    else if (role == HASTY)
        write_start(user, (int32_t)random_below(&cluster->random, CLUSTER_PARTITIONS), 1);
    else
        write_start(user, role, -1);
    (void)process_memory_select(before);
}

void cut_mounts_act(struct cut_mounts *all)
{
    for (uint32_t slot = 0; slot < all->cluster->node_count; slot++)
        for (int32_t i = 0; i < USERS; i++)
            user_act(&all->users[slot][i], i);
}

bool cut_mounts_wait(const struct cut_mounts *all, int64_t ms)
{
    for (uint32_t slot = 0; slot < all->cluster->node_count; slot++) {
        for (int i = 0; i < USERS; i++) {
            const struct user *user = &all->users[slot][i];
            if (!user->is_busy || cluster_now_ms(all->cluster) - user->began_ms < ms)
                continue;
            cluster_say(all->cluster, "node %u: user %d waits since %" PRId64, slot, i,
                        user->began_ms);
            return true;
        }
    }
    return false;
}

void cut_mounts_excuse(struct cut_mounts *all, int32_t partition, int64_t since_ms)
{
    for (uint32_t slot = 0; slot < all->cluster->node_count; slot++) {
        struct user *user = &all->users[slot][HASTY];
        user->is_excused |= user->is_busy && user->batch.partition == partition;
    }
    for (size_t i = 0; i < all->receipt_count; i++) {
        struct receipt *receipt = &all->receipts[i];
        receipt->is_excused |= receipt->partition == partition && receipt->acks == 1 &&
                               receipt->acknowledged_ms >= since_ms;
    }
}

void cut_mounts_check(const struct cut_mounts *all, struct cluster_node *node, int32_t partition)
{
    struct contents contents = cluster_contents_read(node, partition);
    for (size_t i = 0; i < all->receipt_count; i++) {
        const struct receipt *receipt = &all->receipts[i];
        uint32_t copies = 0;
        if (receipt->partition != partition)
            continue;
        for (size_t k = 0; k < contents.count; k++)
            copies += contents.each[k].value == receipt->value;
        if (copies > 1 || (copies == 0 && !receipt->is_excused))
            cluster_fail(all->cluster,
                         "t-%d has %u copies of the record that was acknowledged at %" PRId64
                         " ms with acks=%d",
                         partition, copies, receipt->acknowledged_ms, receipt->acks);
    }
    free(contents.each);
}

/* The producers go with the memory of their nodes. */
void cut_mounts_free(struct cut_mounts *all)
{
    free(all->receipts);
    free(all);
}
