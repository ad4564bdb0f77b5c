/* SPDX-License-Identifier: Apache-2.0 */
/* Share consumers that do no work: each ShareFetch accepts the records of the one before, with the
 * limits of Kafka's Java client. `drive_shares HOST PORT GROUP TOPIC PARTITIONS CONSUMERS RECORDS`
 * prints one line of JSON when RECORDS have been delivered.
 *
 * Each consumer is a thread with a connection of its own, and reads one partition. The group is
 * made by setting its start offsets. It has no members, because a leader does not check them. */
#include "load.h"
#include "measure.h"

#include "wire/api_alter_share_group_offsets.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_share_fetch.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { CONSUMERS_MAX = 64, PARTITIONS_MAX = 64, RANGES_MAX = 512, ANSWER_BYTES_MAX = 8 << 20 };
enum { FIND_VERSION = 4, ALTER_VERSION = 0, FETCH_VERSION = 2 };
enum { POLL_RECORDS = 500, WAIT_MS = 500, SETUP_TRIES = 600, SETUP_PAUSE_MS = 100 };

struct plan {
    struct load_place place;
    struct slice group, topic;
    struct uuid topic_id;
    long partitions;
    long records;
    atomic_long delivered;
    atomic_long fetches;
    _Atomic uint64_t ended_ns;
    pthread_barrier_t ready;
};

struct consumer {
    pthread_t thread;
    struct plan *plan;
    int number;
    struct load_client client;
};

/* The coordinators' topics are made by the first request, so errors pass. */
static void group_make(struct consumer *consumer)
{
    struct plan *plan = consumer->plan;
    struct alter_share_group_offsets_request_partition partitions[PARTITIONS_MAX] = {0};
    struct alter_share_group_offsets_request_topic topic = {plan->topic, partitions,
                                                            (uint32_t)plan->partitions};
    struct alter_share_group_offsets_request alter = {plan->group, &topic, 1};
    struct find_coordinator_request find = {.coordinator_keys = &plan->group,
                                            .coordinator_keys_count = 1};
    int16_t code = 0;
    for (int32_t i = 0; i < plan->partitions; i++)
        partitions[i].partition_index = i;
    for (int tries = 0; tries < SETUP_TRIES; tries++) {
        (void)load_call(&consumer->client, API_FIND_COORDINATOR, FIND_VERSION, &find);
        const struct alter_share_group_offsets_response *answer =
            load_call(&consumer->client, API_ALTER_SHARE_GROUP_OFFSETS, ALTER_VERSION, &alter);
        code = answer->error_code;
        for (uint32_t i = 0; code == 0 && i < answer->responses->partitions_count; i++)
            code = answer->responses->partitions[i].error_code;
        if (code == 0) {
            plan->topic_id = answer->responses->topic_id;
            return;
        }
        (void)poll(&(struct pollfd){.fd = consumer->client.stream.socket, .events = POLLIN}, 1,
                   SETUP_PAUSE_MS);
    }
    fail("AlterShareGroupOffsets answered error %d", code);
}

/* Notes the acquired ranges as the next acknowledgements, and returns their records. */
static long answer_take(const struct share_fetch_response *answer,
                        struct share_fetch_request_fetch_partition *next)
{
    static int8_t accept = 1;
    long count = 0;
    next->acknowledgement_batches_count = 0;
    if (answer->error_code != 0)
        fail("ShareFetch answered error %d", answer->error_code);
    if (answer->responses_count == 0 || answer->responses->partitions_count == 0)
        return 0;
    const struct share_fetch_response_partition_data *data = answer->responses->partitions;
    if (data->error_code != 0 || data->acknowledge_error_code != 0)
        fail("a partition has errors %d and %d", data->error_code, data->acknowledge_error_code);
    for (uint32_t i = 0; i < data->acquired_records_count; i++) {
        const struct share_fetch_response_acquired_records *range = &data->acquired_records[i];
        if (i == RANGES_MAX || range->delivery_count != 1 || data->records.data.size == 0)
            fail("offset %lld came again or without its record", (long long)range->first_offset);
        next->acknowledgement_batches[next->acknowledgement_batches_count++] =
            (struct share_fetch_request_acknowledgement_batch){range->first_offset,
                                                               range->last_offset, &accept, 1};
        count += range->last_offset - range->first_offset + 1;
    }
    return count;
}

static void *consume(void *context)
{
    struct consumer *consumer = context;
    struct plan *plan = consumer->plan;
    char name[24];
    struct share_fetch_request_acknowledgement_batch accepted[RANGES_MAX];
    struct share_fetch_request_fetch_partition partition = {
        (int32_t)(consumer->number % plan->partitions), accepted, 0};
    struct share_fetch_request_fetch_topic topic = {plan->topic_id, &partition, 1};
    (void)snprintf(name, sizeof name, "consumer-%013d", consumer->number);
    struct share_fetch_request fetch = {.group_id = plan->group,
                                        .member_id = slice_of(name),
                                        .max_wait_ms = WAIT_MS,
                                        .min_bytes = 1,
                                        .max_bytes = ANSWER_BYTES_MAX / 2,
                                        .max_records = POLL_RECORDS,
                                        .batch_size = POLL_RECORDS,
                                        .topics = &topic,
                                        .topics_count = 1};
    (void)pthread_barrier_wait(&plan->ready);
    for (; plan->delivered < plan->records; fetch.share_session_epoch++) {
        long count = answer_take(
            load_call(&consumer->client, API_SHARE_FETCH, FETCH_VERSION, &fetch), &partition);
        long before = atomic_fetch_add(&plan->delivered, count);
        plan->fetches++;
        if (before < plan->records && before + count >= plan->records)
            plan->ended_ns = measure_now_ns();
    }
    fetch.share_session_epoch = -1;
    (void)answer_take(load_call(&consumer->client, API_SHARE_FETCH, FETCH_VERSION, &fetch),
                      &partition);
    return NULL;
}

int main(int argc, char **argv)
{
    static struct consumer consumers[CONSUMERS_MAX];
    static struct plan plan;
    if (argc != 8)
        fail("HOST PORT GROUP TOPIC PARTITIONS CONSUMERS RECORDS are wanted");
    (void)snprintf(plan.place.host, sizeof plan.place.host, "%s", argv[1]);
    (void)snprintf(plan.place.port, sizeof plan.place.port, "%s", argv[2]);
    plan.group = slice_of(argv[3]);
    plan.topic = slice_of(argv[4]);
    plan.partitions = measure_number(argv[5]);
    long count = measure_number(argv[6]);
    plan.records = measure_number(argv[7]);
    if (plan.partitions < 1 || plan.partitions > count || count > CONSUMERS_MAX || plan.records < 1)
        fail("each partition needs a consumer, and there are at most %d", CONSUMERS_MAX);
    for (int i = 0; i < count; i++) {
        consumers[i] = (struct consumer){.plan = &plan, .number = i};
        load_client_open(&consumers[i].client, &plan.place, false);
    }
    group_make(&consumers[0]);
    (void)pthread_barrier_init(&plan.ready, NULL, (unsigned)count + 1);
    for (int i = 0; i < count; i++) {
        if (pthread_create(&consumers[i].thread, NULL, consume, &consumers[i]) != 0)
            fail("start a thread");
    }
    uint64_t begun_ns = measure_now_ns();
    (void)pthread_barrier_wait(&plan.ready);
    for (int i = 0; i < count; i++)
        (void)pthread_join(consumers[i].thread, NULL);
    printf("{\"records\": %ld, \"fetches\": %ld, \"records_per_second\": %.0f}\n",
           (long)plan.delivered, (long)plan.fetches,
           (double)plan.delivered * 1e9 / (double)(plan.ended_ns - begun_ns));
    return 0;
}
