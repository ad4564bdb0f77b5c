/* SPDX-License-Identifier: Apache-2.0 */
/* A consumer group of one member that does no work: `drive_group HOST PORT GROUP TOPIC PARTITIONS`,
 * on a port with TLS. For each number on standard input it waits until it has read so many records
 * in all, and prints one line of JSON.
 *
 * Like Java's consumer it has a fetch session with each leader, and names only the partitions whose
 * offset has moved. It ends when a leader or the coordinator moves. */
#include "load.h"
#include "measure.h"

#include "wire/api_consumer_group_heartbeat.h"
#include "wire/api_fetch.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_offset_commit.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

enum { PARTITIONS_MAX = 10000, PARTITION_BYTES = 1 << 20, FETCH_BYTES = 50 << 20, WAIT_MS = 500 };
enum { FIND_VERSION = 3, HEARTBEAT_VERSION = 1, COMMIT_VERSION = 9, FETCH_VERSION = 16 };
enum { COMMIT_MS = 1000, SETUP_PAUSE_MS = 100, DEADLINE_MS = 60000 };

static struct {
    struct load_client coordinator;
    struct consumer_group_heartbeat_request heartbeat;
    struct slice topic;
    struct uuid topic_id;
    int32_t partitions;
    struct load_place leaders[PARTITIONS_MAX];
    _Atomic int64_t offsets[PARTITIONS_MAX];
    atomic_long records, fetches;
} member;

static void require(int16_t code, const char *api)
{
    if (code != 0)
        fail("%s answered error %d", api, code);
}

static void start(void *(*run)(void *), void *argument)
{
    pthread_t thread;
    if (pthread_create(&thread, NULL, run, argument) != 0)
        fail("start a thread");
}

/* ---- the group ---- */

static const struct consumer_group_heartbeat_response *heartbeat(void)
{
    const struct consumer_group_heartbeat_response *answer = load_call(
        &member.coordinator, API_CONSUMER_GROUP_HEARTBEAT, HEARTBEAT_VERSION, &member.heartbeat);
    if (answer->error_code == 0)
        member.heartbeat.member_epoch = answer->member_epoch;
    return answer;
}

/* The coordinators' topic is made by the first request, so errors pass. */
static bool try_join(void)
{
    struct find_coordinator_request find = {.key = member.heartbeat.group_id};
    const struct find_coordinator_response *found =
        load_call(&member.coordinator, API_FIND_COORDINATOR, FIND_VERSION, &find);
    if (found->error_code != 0)
        return false;
    struct load_place place;
    (void)snprintf(place.host, sizeof place.host, "%.*s", (int)found->host.size,
                   (const char *)found->host.data);
    (void)snprintf(place.port, sizeof place.port, "%u", (uint16_t)found->port);
    load_client_close(&member.coordinator);
    load_client_open(&member.coordinator, &place, true);
    const struct consumer_group_heartbeat_response *answer = heartbeat();
    if (answer->assignment == NULL || answer->assignment->topic_partitions_count == 0)
        return false;
    member.topic_id = answer->assignment->topic_partitions->topic_id;
    return true;
}

static void join(const char *group)
{
    static int32_t indexes[PARTITIONS_MAX];
    static struct consumer_group_heartbeat_request_topic_partitions owned = {.partitions = indexes};
    member.heartbeat = (struct consumer_group_heartbeat_request){
        .group_id = slice_of(group),
        .member_id = slice_of("bench"),
        .rebalance_timeout_ms = DEADLINE_MS,
        .subscribed_topic_names = &member.topic,
        .subscribed_topic_names_count = 1,
        .topic_partitions = &owned,
    };
    for (int waited_ms = 0; !try_join(); waited_ms += SETUP_PAUSE_MS) {
        if (waited_ms > DEADLINE_MS)
            fail("the group %s got no assignment", group);
        (void)poll(NULL, 0, SETUP_PAUSE_MS);
    }
    owned.topic_id = member.topic_id;
    for (int32_t i = 0; i < member.partitions; i++)
        indexes[owned.partitions_count++] = i;
    member.heartbeat.topic_partitions_count = 1;
}

static void *commit_for_ever(void *unused)
{
    static struct offset_commit_request_partition offsets[PARTITIONS_MAX];
    struct offset_commit_request_topic topic = {.name = member.topic,
                                                .partitions = offsets,
                                                .partitions_count = (uint32_t)member.partitions};
    struct offset_commit_request commit = {.group_id = member.heartbeat.group_id,
                                           .member_id = member.heartbeat.member_id,
                                           .topics = &topic,
                                           .topics_count = 1};
    do {
        require(heartbeat()->error_code, "ConsumerGroupHeartbeat");
        commit.generation_id_or_member_epoch = member.heartbeat.member_epoch;
        for (int32_t i = 0; i < member.partitions; i++)
            offsets[i] =
                (struct offset_commit_request_partition){i, member.offsets[i], -1, SLICE_EMPTY};
        const struct offset_commit_response *answer =
            load_call(&member.coordinator, API_OFFSET_COMMIT, COMMIT_VERSION, &commit);
        for (uint32_t i = 0; i < answer->topics->partitions_count; i++)
            require(answer->topics->partitions[i].error_code, "OffsetCommit");
    } while (poll(NULL, 0, COMMIT_MS) == 0);
    return unused;
}

/* ---- records ---- */

static void name_partition(struct fetch_request_fetch_topic *next, int32_t index)
{
    struct fetch_request_fetch_partition *asked = &next->partitions[next->partitions_count++];
    fetch_request_fetch_partition_init(asked);
    asked->partition = index;
    asked->fetch_offset = member.offsets[index];
    asked->partition_max_bytes = PARTITION_BYTES;
}

static void take_records(const struct fetch_response_fetchable_topic_response *topic,
                         struct fetch_request_fetch_topic *next)
{
    for (uint32_t i = 0; i < topic->partitions_count; i++) {
        const struct fetch_response_partition_data *data = &topic->partitions[i];
        require(data->error_code, "Fetch");
        int64_t offset = member.offsets[data->partition_index];
        int64_t count = answer_offset_behind(data->records.data, offset) - offset;
        member.offsets[data->partition_index] += count;
        member.records += count;
        if (count > 0)
            name_partition(next, data->partition_index);
    }
}

static void *fetch_for_ever(void *leader)
{
    struct fetch_request_fetch_partition asked[PARTITIONS_MAX];
    struct fetch_request_fetch_topic topic = {.topic_id = member.topic_id, .partitions = asked};
    struct fetch_request fetch;
    struct load_client client;
    load_client_open(&client, leader, true);
    fetch_request_init(&fetch);
    fetch.max_wait_ms = WAIT_MS;
    fetch.min_bytes = 1;
    fetch.max_bytes = FETCH_BYTES;
    fetch.topics = &topic;
    for (int32_t i = 0; i < member.partitions; i++) {
        if (load_place_equals(&member.leaders[i], leader))
            name_partition(&topic, i);
    }
    do {
        fetch.session_epoch++;
        fetch.topics_count = topic.partitions_count > 0;
        const struct fetch_response *answer = load_call(&client, API_FETCH, FETCH_VERSION, &fetch);
        require(answer->error_code, "Fetch");
        member.fetches++;
        fetch.session_id = answer->session_id;
        topic.partitions_count = 0;
        for (uint32_t i = 0; i < answer->responses_count; i++)
            take_records(&answer->responses[i], &topic);
    } while (fetch.session_id != 0);
    fail("the broker gave no fetch session");
}

static void await_records(long wanted)
{
    for (int waited_ms = 0; member.records < wanted; waited_ms++) {
        if (waited_ms > DEADLINE_MS)
            fail("%ld records of %ld were read", (long)member.records, wanted);
        (void)poll(NULL, 0, 1);
    }
    printf("{\"records\": %ld, \"fetches\": %ld}\n", (long)member.records, (long)member.fetches);
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    struct load_place place;
    if (argc != 6 || measure_number(argv[5]) > PARTITIONS_MAX)
        fail("HOST PORT GROUP TOPIC PARTITIONS are wanted, at most %d partitions", PARTITIONS_MAX);
    (void)snprintf(place.host, sizeof place.host, "%s", argv[1]);
    (void)snprintf(place.port, sizeof place.port, "%s", argv[2]);
    member.topic = slice_of(argv[4]);
    member.partitions = (int32_t)measure_number(argv[5]);
    load_client_open(&member.coordinator, &place, true);
    load_find_leaders(&member.coordinator, argv[4], member.partitions, member.leaders);
    join(argv[3]);
    start(commit_for_ever, NULL);
    for (int32_t i = 0; i < member.partitions; i++) {
        int32_t first = 0;
        while (!load_place_equals(&member.leaders[first], &member.leaders[i]))
            first++;
        if (first == i)
            start(fetch_for_ever, &member.leaders[i]);
    }
    for (char word[24]; scanf("%23s", word) == 1;)
        await_records(measure_number(word));
    quick_exit(0); /* The threads still use OpenSSL. */
}
