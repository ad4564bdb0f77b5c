/* SPDX-License-Identifier: Apache-2.0 */
/* Members of a consumer group, as Kafka's consumers behave: each reads the offsets of the
 * partitions it was given and commits the next ones, until it has to join again.
 *
 *   FindCoordinator -> JoinGroup -> SyncGroup -> OffsetFetch -> OffsetCommit, Heartbeat ...
 *                          ^                                       |
 *                          '---- rebalance, unknown, fenced -------'-> LeaveGroup, or silence
 *
 * Checked: in one generation no partition has two owners; once somebody was given partitions in a
 * generation, no older one can be joined or commit; what is committed lies between the last offset
 * that was acknowledged when it was asked for, and the last that was sent; without faults the
 * members share all partitions in one generation. */
#include "sim/cluster_call.h"

#include "sim/simulated_file.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_heartbeat.h"
#include "wire/api_join_group.h"
#include "wire/api_leave_group.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_fetch.h"
#include "wire/api_sync_group.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    FIND_VERSION = 3,
    JOIN_VERSION = 7,
    SYNC_VERSION = 5,
    HEARTBEAT_VERSION = 4,
    LEAVE_VERSION = 4,
    COMMIT_VERSION = 8,
    FETCH_VERSION = 7,
    CALL_TIMEOUT_MS = 6000,
    SESSION_TIMEOUT_MS = 3000,
    REBALANCE_TIMEOUT_MS = 3000,
    MEMBERS = 3,
    ID_BYTES = 64,
    ASSIGNED_MAX = 16, /* Members a leader gives partitions to: also those that are gone. */
    ALL_PARTITIONS = (1 << CLUSTER_PARTITIONS) - 1,
};

static const char topic_name[] = "t";
static const char group_name[] = "members";

enum member_phase { MEMBER_JOINS, MEMBER_SYNCS, MEMBER_ASKS, MEMBER_WORKS };

struct client_member {
    struct client_call call;
    struct client_group *group;
    uint32_t number;
    enum member_phase phase;
    int32_t coordinator; /* -1: to be found. */
    int64_t next_ms;
    char id[ID_BYTES]; /* Empty: none yet. */
    int32_t generation;
    int32_t newest; /* The group's when the call under way was sent. */
    uint8_t owned;  /* A bit for each partition. */
    bool verified;  /* Its offsets, since the end began. */
    int64_t position[CLUSTER_PARTITIONS];
    int64_t floor[CLUSTER_PARTITIONS]; /* What was acknowledged when the offsets were asked for. */
    int32_t partition, committed_generation; /* Of the commit under way. */
    char assigned[ASSIGNED_MAX][ID_BYTES];   /* To whom it assigns, as the leader. */
    uint8_t shares[ASSIGNED_MAX];
    uint32_t assigned_count;
};

struct client_owner {
    int32_t generation;
    char id[ID_BYTES];
};

struct client_group {
    struct random random;
    struct client_member members[MEMBERS];
    bool begun;     /* It has offsets, and so lives on when its last member leaves. */
    int32_t newest; /* Generation in which somebody was given partitions. */
    struct client_owner owners[CLUSTER_PARTITIONS];
    int64_t tried[CLUSTER_PARTITIONS];
    int64_t acknowledged[CLUSTER_PARTITIONS];
};

static struct client_member *member_of(struct client_call *call)
{
    return container_of(call, struct client_member, call);
}

static void say(const struct client_member *member, const char *what, int64_t detail)
{
    cluster_say(member->call.cluster, "member %u, generation %d: %s %" PRId64, member->number,
                member->generation, what, detail);
}

static void trace(const struct client_member *member, uint64_t what, uint64_t detail)
{
    struct cluster *cluster = member->call.cluster;
    uint64_t facts[] = {member->number, (uint64_t)member->generation, what, detail};
    cluster->trace = simulated_hash(cluster->trace, facts, sizeof facts);
}

static void *open_call(struct client_member *member, int16_t key, int16_t version)
{
    member->newest = member->group->newest;
    return client_call_open(&member->call, key, version, member->coordinator, CALL_CONTROL,
                            CALL_TIMEOUT_MS);
}

/* ---- answers ---- */

static bool is(int16_t code, enum error error)
{
    return code == error_to_kafka(error);
}

/* What an error means to a consumer (Kafka: AbstractCoordinator and ConsumerCoordinator). One that
 * it does not know would end it. True: there was none. */
static bool answer_take(struct client_member *member, int16_t code, const char *what)
{
    struct cluster *cluster = member->call.cluster;
    member->next_ms = cluster_now_ms(cluster) + random_between(&member->group->random, 50, 500);
    if (member->call.call.error != ERROR_NONE) {
        member->coordinator = -1;
        return false;
    }
    if (code == 0)
        return true;
    say(member, what, code);
    if (is(code, ERROR_NOT_COORDINATOR) || is(code, ERROR_COORDINATOR_NOT_AVAILABLE) ||
        is(code, ERROR_REQUEST_TIMED_OUT)) {
        member->coordinator = -1;
    } else if (is(code, ERROR_UNKNOWN_MEMBER_ID)) {
        member->id[0] = '\0';
        member->phase = MEMBER_JOINS;
    } else if (is(code, ERROR_ILLEGAL_GENERATION) || is(code, ERROR_REBALANCE_IN_PROGRESS)) {
        member->phase = MEMBER_JOINS;
    } else if (!is(code, ERROR_COORDINATOR_LOAD_IN_PROGRESS) &&
               !is(code, ERROR_UNKNOWN_TOPIC_OR_PARTITION)) {
        cluster_fail(cluster, "member %u: %s: error %d, which ends a consumer", member->number,
                     what, code);
    }
    return false;
}

static void find_ended(struct client_call *call)
{
    struct client_member *member = member_of(call);
    const struct find_coordinator_response *response = call->call.response;
    if (answer_take(member, call->call.error != ERROR_NONE ? 0 : response->error_code, "find"))
        member->coordinator = response->node_id;
}

static void find(struct client_member *member)
{
    struct cluster *cluster = member->call.cluster;
    uint64_t slot = random_below(&member->group->random, cluster->node_count);
    const struct cluster_node *node = &cluster->nodes[slot];
    if (node->state == NODE_DOWN || node->founding.node_id < 0)
        return;
    member->coordinator = node->founding.node_id;
    struct find_coordinator_request *body = open_call(member, API_FIND_COORDINATOR, FIND_VERSION);
    member->coordinator = -1;
    body->key = slice_of(group_name);
    client_call_start(&member->call, find_ended);
}

/* ---- joining ---- */

static bool id_take(struct client_member *member, struct slice id)
{
    return snprintf(member->id, sizeof member->id, "%.*s", SLICE_PRINT(id)) < (int)ID_BYTES;
}

/* A leader deals the partitions out, from another member on each time. */
static void share_out(struct client_member *member, const struct join_group_response *response)
{
    uint32_t count =
        response->members_count < ASSIGNED_MAX ? response->members_count : ASSIGNED_MAX;
    member->assigned_count = count;
    memset(member->shares, 0, sizeof member->shares);
    for (uint32_t i = 0; i < count; i++)
        (void)snprintf(member->assigned[i], ID_BYTES, "%.*s",
                       SLICE_PRINT(response->members[i].member_id));
    for (uint32_t i = 0; count > 0 && i < CLUSTER_PARTITIONS; i++)
        member->shares[(i + (uint32_t)response->generation_id) % count] |= (uint8_t)(1 << i);
}

static void join_ended(struct client_call *call)
{
    struct client_member *member = member_of(call);
    struct cluster *cluster = call->cluster;
    const struct join_group_response *response = call->call.response;
    if (call->call.error == ERROR_NONE && is(response->error_code, ERROR_MEMBER_ID_REQUIRED)) {
        if (!id_take(member, response->member_id))
            cluster_fail(cluster, "member %u: an id of %zu bytes", member->number,
                         response->member_id.size);
        return;
    }
    if (!answer_take(member, call->call.error != ERROR_NONE ? 0 : response->error_code, "join"))
        return;
    if (response->generation_id < member->newest)
        cluster_fail(cluster, "member %u joined generation %d after partitions were given in %d",
                     member->number, response->generation_id, member->newest);
    member->generation = response->generation_id;
    member->phase = MEMBER_SYNCS;
    member->next_ms = 0;
    share_out(member, response);
    say(member, "joined, members", response->members_count);
}

static void join(struct client_member *member)
{
    struct join_group_request *body = open_call(member, API_JOIN_GROUP, JOIN_VERSION);
    member->owned = 0;
    body->group_id = slice_of(group_name);
    body->session_timeout_ms = SESSION_TIMEOUT_MS;
    body->rebalance_timeout_ms = REBALANCE_TIMEOUT_MS;
    body->member_id = slice_of(member->id);
    body->group_instance_id = SLICE_NULL;
    body->protocol_type = slice_of("consumer");
    body->protocols = client_call_take(&member->call, sizeof *body->protocols);
    body->protocols_count = 1;
    body->protocols->name = slice_of("range");
    body->protocols->metadata = slice_of(topic_name);
    client_call_start(&member->call, join_ended);
}

static void owner_check(struct client_member *member, int32_t partition)
{
    struct client_owner *owner = &member->group->owners[partition];
    if (owner->generation == member->generation && strcmp(owner->id, member->id) != 0)
        cluster_fail(member->call.cluster, "t-%d belongs to %s and to %s in generation %d",
                     partition, owner->id, member->id, member->generation);
    if (owner->generation > member->generation)
        return; /* It was answered late, and will hear of it. */
    owner->generation = member->generation;
    memcpy(owner->id, member->id, sizeof owner->id);
}

static void sync_ended(struct client_call *call)
{
    struct client_member *member = member_of(call);
    struct client_group *group = member->group;
    const struct sync_group_response *response = call->call.response;
    if (!answer_take(member, call->call.error != ERROR_NONE ? 0 : response->error_code, "sync")) {
        member->phase = MEMBER_JOINS;
        return;
    }
    member->owned = response->assignment.size == 1 ? response->assignment.data[0] : 0;
    member->phase = member->owned != 0 ? MEMBER_ASKS : MEMBER_WORKS;
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        if ((member->owned >> i & 1) != 0)
            owner_check(member, i);
    if (member->owned != 0 && member->generation > group->newest)
        group->newest = member->generation;
    trace(member, MEMBER_SYNCS, member->owned);
    say(member, "owns", member->owned);
}

static void sync(struct client_member *member)
{
    struct client_call *call = &member->call;
    struct sync_group_request *body = open_call(member, API_SYNC_GROUP, SYNC_VERSION);
    body->group_id = slice_of(group_name);
    body->generation_id = member->generation;
    body->member_id = slice_of(member->id);
    body->group_instance_id = SLICE_NULL;
    body->protocol_type = slice_of("consumer");
    body->protocol_name = slice_of("range");
    body->assignments_count = member->assigned_count;
    body->assignments =
        client_call_take(call, (member->assigned_count + 1) * sizeof *body->assignments);
    for (uint32_t i = 0; i < member->assigned_count; i++) {
        body->assignments[i].member_id = slice_of(member->assigned[i]);
        body->assignments[i].assignment = slice_from(&member->shares[i], 1);
    }
    client_call_start(call, sync_ended);
}

/* ---- offsets ---- */

static void offset_take(struct client_member *member, int32_t partition, int64_t offset)
{
    const struct client_group *group = member->group;
    if ((offset < member->floor[partition] &&
         !cluster_offset_was_moved(member->call.cluster, partition, offset)) ||
        offset > group->tried[partition])
        cluster_fail(member->call.cluster,
                     "member %u: t-%d is at %" PRId64 "; acknowledged %" PRId64 ", tried %" PRId64,
                     member->number, partition, offset, member->floor[partition],
                     group->tried[partition]);
    member->position[partition] = offset;
    trace(member, MEMBER_ASKS, (uint64_t)offset);
}

static void fetch_ended(struct client_call *call)
{
    struct client_member *member = member_of(call);
    const struct offset_fetch_response *response = call->call.response;
    if (!answer_take(member, call->call.error != ERROR_NONE ? 0 : response->error_code, "fetch"))
        return;
    for (uint32_t i = 0; i < response->topics[0].partitions_count; i++) {
        const struct offset_fetch_response_partition *got = &response->topics[0].partitions[i];
        if (!answer_take(member, got->error_code, "fetch"))
            return;
        if (got->committed_offset < 0 &&
            cluster_now_ms(call->cluster) < call->cluster->trash_over_ms)
            return; /* The topic is deleted, as far as the node knows: asked again. */
        offset_take(member, got->partition_index, got->committed_offset);
    }
    member->verified = true;
    member->phase = MEMBER_WORKS;
}

static void fetch(struct client_member *member)
{
    struct client_call *call = &member->call;
    struct offset_fetch_request *body = open_call(member, API_OFFSET_FETCH, FETCH_VERSION);
    body->group_id = slice_of(group_name);
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(topic_name);
    body->topics->partition_indexes =
        client_call_take(call, CLUSTER_PARTITIONS * sizeof *body->topics->partition_indexes);
    body->topics->partition_indexes_count = CLUSTER_PARTITIONS;
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
        body->topics->partition_indexes[i] = i;
        member->floor[i] = member->group->acknowledged[i];
    }
    client_call_start(call, fetch_ended);
}

static struct offset_commit_request_partition *commit_open(struct client_member *member,
                                                           int32_t generation, uint32_t count)
{
    struct client_call *call = &member->call;
    struct offset_commit_request *body = open_call(member, API_OFFSET_COMMIT, COMMIT_VERSION);
    body->group_id = slice_of(group_name);
    body->generation_id_or_member_epoch = generation;
    body->member_id = slice_of(member->id);
    body->group_instance_id = SLICE_NULL;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(topic_name);
    body->topics->partitions = client_call_take(call, count * sizeof *body->topics->partitions);
    body->topics->partitions_count = count;
    for (uint32_t i = 0; i < count; i++) {
        offset_commit_request_partition_init(&body->topics->partitions[i]);
        body->topics->partitions[i].committed_metadata = SLICE_EMPTY;
    }
    return body->topics->partitions;
}

static int16_t commit_code(const struct client_call *call)
{
    const struct offset_commit_response *response = call->call.response;
    int16_t code = 0;
    if (call->call.error == ERROR_NONE)
        for (uint32_t i = 0; code == 0 && i < response->topics[0].partitions_count; i++)
            code = response->topics[0].partitions[i].error_code;
    return code;
}

static void commit_ended(struct client_call *call)
{
    struct client_member *member = member_of(call);
    struct client_group *group = member->group;
    int32_t partition = member->partition;
    if (!answer_take(member, commit_code(call), "commit"))
        return;
    if (member->committed_generation < member->newest)
        cluster_fail(call->cluster,
                     "member %u committed in generation %d after partitions were given in %d",
                     member->number, member->committed_generation, member->newest);
    member->position[partition]++;
    if (member->position[partition] > group->acknowledged[partition])
        group->acknowledged[partition] = member->position[partition];
    call->cluster->committed++;
    trace(member, MEMBER_WORKS, (uint64_t)member->position[partition]);
}

/* The next offset of a partition it owns: after a lost answer the same again. Now and then it is a
 * commit that was made before the last rebalance. */
static void commit(struct client_member *member)
{
    struct client_group *group = member->group;
    int32_t partition = (int32_t)random_below(&group->random, CLUSTER_PARTITIONS);
    while ((member->owned >> partition & 1) == 0)
        partition = (partition + 1) % CLUSTER_PARTITIONS;
    int64_t offset = member->position[partition] + 1;
    if (offset > group->tried[partition])
        group->tried[partition] = offset;
    member->partition = partition;
    member->committed_generation = member->generation - random_chance(&group->random, 1, 30);
    struct offset_commit_request_partition *body =
        commit_open(member, member->committed_generation, 1);
    body->partition_index = partition;
    body->committed_offset = offset;
    client_call_start(&member->call, commit_ended);
}

static void begin_ended(struct client_call *call)
{
    struct client_member *member = member_of(call);
    if (answer_take(member, commit_code(call), "begin"))
        member->group->begun = true;
}

/* The group's first offsets, of nobody's generation. */
static void begin(struct client_member *member)
{
    struct offset_commit_request_partition *body = commit_open(member, -1, CLUSTER_PARTITIONS);
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        body[i].partition_index = i;
    client_call_start(&member->call, begin_ended);
}

/* ---- being a member ---- */

static void heartbeat_ended(struct client_call *call)
{
    const struct heartbeat_response *response = call->call.response;
    (void)answer_take(member_of(call), call->call.error != ERROR_NONE ? 0 : response->error_code,
                      "heartbeat");
}

static void heartbeat(struct client_member *member)
{
    struct heartbeat_request *body = open_call(member, API_HEARTBEAT, HEARTBEAT_VERSION);
    body->group_id = slice_of(group_name);
    body->generation_id = member->generation;
    body->member_id = slice_of(member->id);
    body->group_instance_id = SLICE_NULL;
    client_call_start(&member->call, heartbeat_ended);
}

/* Its process ends, and another begins some time later. */
static void forget(struct client_member *member)
{
    member->id[0] = '\0';
    member->generation = -1;
    member->owned = 0;
    member->phase = MEMBER_JOINS;
    member->next_ms =
        cluster_now_ms(member->call.cluster) + random_between(&member->group->random, 0, 3000);
}

/* Whatever the answer: nobody waits for it. */
static void leave_ended(struct client_call *call)
{
    forget(member_of(call));
}

static void leave(struct client_member *member)
{
    struct leave_group_request *body = open_call(member, API_LEAVE_GROUP, LEAVE_VERSION);
    body->group_id = slice_of(group_name);
    body->members = client_call_take(&member->call, sizeof *body->members);
    leave_group_request_member_identity_init(body->members);
    body->members_count = 1;
    body->members->member_id = slice_of(member->id);
    body->members->group_instance_id = SLICE_NULL;
    say(member, "leaves", 0);
    client_call_start(&member->call, leave_ended);
}

static void work(struct client_member *member, bool finish)
{
    struct random *random = &member->group->random;
    uint64_t choice = random_below(random, 100);
    if (finish) {
        heartbeat(member);
    } else if (choice < 2) {
        leave(member);
    } else if (choice < 3) {
        say(member, "is gone", 0);
        forget(member);
    } else if (choice < 6) { /* Others may have its partitions when it goes on. */
        member->next_ms = cluster_now_ms(member->call.cluster) + random_between(random, 500, 9000);
        say(member, "stands still until", member->next_ms);
    } else if (choice < 60 && member->owned != 0) {
        commit(member);
    } else {
        heartbeat(member);
    }
}

static void act(struct client_member *member, bool finish)
{
    const struct client_group *group = member->group;
    if (member->call.in_flight || cluster_now_ms(member->call.cluster) < member->next_ms ||
        (!group->begun && member->number != 0))
        return;
    if (member->coordinator < 0)
        find(member);
    else if (!group->begun)
        begin(member);
    else if (member->phase == MEMBER_JOINS)
        join(member);
    else if (member->phase == MEMBER_SYNCS)
        sync(member);
    else if (member->phase == MEMBER_ASKS || (finish && !member->verified))
        fetch(member);
    else
        work(member, finish);
}

/* ---- all of them ---- */

void cluster_members_init(struct cluster *cluster)
{
    struct client_group *group = simulation_allocate(sizeof *group);
    cluster->group = group;
    random_seed(&group->random, cluster->seed ^ 0x6e0b);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        struct client_member *member = &group->members[i];
        member->call.cluster = cluster;
        member->group = group;
        member->number = i;
        member->coordinator = -1;
        member->generation = -1;
    }
}

void cluster_members_done(struct cluster *cluster)
{
    free(cluster->group);
}

void cluster_members_act(struct cluster *cluster, bool finish)
{
    for (int i = 0; i < MEMBERS; i++)
        act(&cluster->group->members[i], finish);
}

void cluster_members_finish(struct cluster *cluster)
{
    for (int i = 0; i < MEMBERS; i++)
        cluster->group->members[i].verified = false;
}

bool cluster_members_finished(struct cluster *cluster)
{
    const struct client_member *members = cluster->group->members;
    unsigned owned = 0;
    if (cluster->majority.gave_up_state)
        return true;
    for (int i = 0; i < MEMBERS; i++) {
        if (members[i].phase != MEMBER_WORKS || !members[i].verified ||
            members[i].generation != members[0].generation)
            return false;
        owned |= members[i].owned;
    }
    return owned == ALL_PARTITIONS;
}
