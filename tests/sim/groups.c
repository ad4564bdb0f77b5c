/* SPDX-License-Identifier: Apache-2.0 */
/* The groups of a seed, their settings and topics, and the count of situations that were reached.
 */
#include "sim/groups.h"

#include "sim/simulated_file.h"
#include "wire/api_find_coordinator.h"

#include <stdlib.h>

enum { FIND_VERSION = 3 };

const char *const groups_topic_names[GROUPS_TOPICS] = {"t", "q", "r", "app-repartition"};
const char groups_dead_letter_topic[] = "dlq.queue";

/* ---- situations, counted over all seeds of the process ---- */

static uint64_t met[GROUPS_SITUATION_COUNT];

void groups_met(enum groups_situation situation)
{
    met[situation]++;
}

bool cluster_groups_reached_all(void)
{
#define X(name, text) text,
    static const char *const texts[] = {GROUPS_SITUATIONS(X)};
#undef X
    return cluster_reached_all(met, texts, GROUPS_SITUATION_COUNT);
}

/* ---- time and chance ---- */

struct groups_moment groups_now(struct client_groups *all)
{
    return (struct groups_moment){++all->tick, cluster_now_ms(all->cluster)};
}

int64_t groups_later(struct client_groups *all, int64_t least_ms, int64_t most_ms)
{
    return cluster_now_ms(all->cluster) + random_between(&all->random, least_ms, most_ms);
}

bool groups_mishap(struct client_groups *all, uint32_t percent)
{
    return !all->is_calm && random_chance(&all->random, percent, 100);
}

void groups_trace(struct client_groups *all, uint64_t a, uint64_t b, uint64_t c)
{
    uint64_t facts[] = {a, b, c};
    all->cluster->trace = simulated_hash(all->cluster->trace, facts, sizeof facts);
}

/* ---- units ---- */

int groups_any_unit(struct client_groups *all, uint32_t units)
{
    ASSERT(units != 0);
    for (uint64_t skipped = random_below(&all->random, (uint64_t)__builtin_popcount(units));
         skipped > 0; skipped--)
        units &= units - 1;
    return __builtin_ctz(units);
}

int groups_topic_by_id(const struct client_groups *all, const struct uuid *id)
{
    for (int topic = 0; topic < GROUPS_TOPICS; topic++)
        if (!uuid_is_zero(id) && uuid_equals(id, &all->topic_ids[topic]))
            return topic;
    cluster_fail(all->cluster, "an answer has the id of a topic that nobody subscribes to");
}

int groups_topic_by_name(const struct client_groups *all, struct slice name)
{
    for (int topic = 0; topic < GROUPS_TOPICS; topic++)
        if (slice_equals_text(name, groups_topic_names[topic]))
            return topic;
    cluster_fail(all->cluster, "an answer names the topic %.*s", SLICE_PRINT(name));
}

uint32_t groups_units_read(const struct client_groups *all, int topic, const int32_t *partitions,
                           uint32_t count)
{
    uint32_t units = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (partitions[i] < 0 || partitions[i] >= TOPIC_UNITS)
            cluster_fail(all->cluster, "an answer names %s-%d", groups_topic_names[topic],
                         partitions[i]);
        units |= 1U << (topic * TOPIC_UNITS + partitions[i]);
    }
    return units;
}

int32_t *groups_units_write(struct client_call *call, uint32_t units, int topic,
                            uint32_t *ret_count)
{
    int32_t *partitions = client_call_take(call, TOPIC_UNITS * sizeof *partitions);
    *ret_count = 0;
    for (int32_t i = 0; i < TOPIC_UNITS; i++)
        if (units_have(units, topic * TOPIC_UNITS + i))
            partitions[(*ret_count)++] = i;
    return partitions;
}

struct slice *groups_names_write(struct client_call *call, uint32_t units, uint32_t *ret_count)
{
    struct slice *names = client_call_take(call, GROUPS_TOPICS * sizeof *names);
    *ret_count = 0;
    for (int topic = 0; topic < GROUPS_TOPICS; topic++)
        if ((units & units_of_topic(topic)) != 0)
            names[(*ret_count)++] = slice_of(groups_topic_names[topic]);
    return names;
}

static void coordinator_note(struct client_groups *all, const struct catalog *catalog)
{
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of("__consumer_offsets"));
    struct catalog_partition partition;
    if (topic == NULL || !catalog_partition_find(catalog, topic, 0, &partition) ||
        partition.leader_epoch < all->coordinator_epoch)
        return;
    all->coordinator = partition.leader;
    all->coordinator_epoch = partition.leader_epoch;
}

void cluster_groups_applied(const struct cluster_node *node)
{
    struct client_groups *all = node->cluster->groups;
    if (all == NULL)
        return;
    coordinator_note(all, node->catalog);
    for (int i = 0; i < GROUPS_TOPICS; i++) {
        const struct catalog_topic *topic =
            catalog_topic_find(node->catalog, slice_of(groups_topic_names[i]));
        if (topic == NULL) {
            all->absences[node->number][i]++;
            continue;
        }
        ASSERT(topic->partition_count <= TOPIC_UNITS);
        uint32_t units = ((1U << topic->partition_count) - 1) << (i * TOPIC_UNITS);
        if (!uuid_is_zero(&all->topic_ids[i]))
            all->added |= units & ~all->existing;
        if ((all->queued & units) != 0)
            all->added_to_queue |= units & ~all->existing;
        all->topic_ids[i] = topic->id;
        all->existing |= units;
    }
}

/* ---- coordinators ---- */

bool groups_is_retriable(enum error error)
{
    return error == ERROR_NOT_COORDINATOR || error == ERROR_COORDINATOR_NOT_AVAILABLE ||
           error == ERROR_COORDINATOR_LOAD_IN_PROGRESS;
}

bool groups_find(struct client_call *call, const char *key, int8_t key_type,
                 void (*ended)(struct client_call *call))
{
    int32_t node = cluster_any_node(call->cluster);
    if (node < 0)
        return false;
    struct find_coordinator_request *body = client_call_open(
        call, API_FIND_COORDINATOR, FIND_VERSION, node, CALL_CONTROL, GROUPS_SESSION_MS / 3);
    body->key = slice_of(key);
    body->key_type = key_type;
    client_call_start(call, ended);
    return true;
}

int32_t groups_found(const struct client_call *call)
{
    const struct find_coordinator_response *response = call->call.response;
    if (response == NULL || groups_is_retriable(error_from_kafka(response->error_code)))
        return -1;
    if (response->error_code != 0)
        cluster_fail(call->cluster, "FindCoordinator: error %d", response->error_code);
    return response->node_id;
}

/* ---- all of them ---- */

static void group_init(struct client_groups *all, enum group_kind kind)
{
    static const char *const names[] = {"consumers", "mixed", "app", "queue", "shifting"};
    static const uint32_t sizes[] = {3, 3, GROUP_MEMBERS_MAX, QUEUE_MEMBERS, SHIFTING_MEMBERS};
    struct member_group *group = &all->groups[kind];
    group->all = all;
    group->kind = kind;
    group->name = names[kind];
    group->member_count = kind == KIND_SHIFTING && all->cluster->seed % 3 != 0 ? 0 : sizes[kind];
    for (uint32_t i = 0; i < group->member_count; i++) {
        struct groups_member *member = &group->members[i];
        member->call.cluster = all->cluster;
        member->call.lane = cluster_lane(all->cluster);
        member->group = group;
        member->number = i;
        member->process = i == 0 ? 0 : i - 1;
    }
    if (kind == KIND_CONSUMERS || (kind == KIND_MIXED && random_chance(&all->random, 1, 2)))
        group->members[0].instance_id = "static-0";
    if (kind == KIND_CONSUMERS && random_chance(&all->random, 1, 2))
        group->members[1].instance_id = "static-1";
}

void cluster_groups_init(struct cluster *cluster)
{
    if (!cluster_has_groups(cluster))
        return;
    struct client_groups *all = cluster->groups = simulation_allocate(sizeof *all);
    struct groups_settings *settings = &all->settings;
    struct random *random = &all->random;
    all->cluster = cluster;
    random_seed(random, cluster->seed ^ 0x848932);
    settings->assignment_interval_ms = random_chance(random, 1, 2) ? 0 : 700;
    settings->standbys = (int32_t)random_between(random, 1, 2);
    settings->lock_ms = (int32_t)random_between(random, 1000, 4000);
    settings->delivery_limit = (int32_t)random_between(random, 2, 5);
    settings->read_committed = random_chance(random, 3, 4);
    settings->from_latest = random_chance(random, 1, 4);
    settings->dead_letters = random_chance(random, 1, 2);
    settings->ends_classic = random_chance(random, 1, 2);
    if (cluster->seed >= CLUSTER_DELAY_SEEDS)
        settings->retry_delay_ms = (int32_t)random_between(random, 50, 1500);
    for (int kind = 0; kind < GROUP_KINDS; kind++)
        group_init(all, (enum group_kind)kind);
    groups_admin_init(all);
    groups_writer_init(all);
    groups_shifter_init(all);
    queue_consumers_init(all);
    records_init(all);
}

void cluster_groups_done(struct cluster *cluster)
{
    struct client_groups *all = cluster->groups;
    if (all == NULL)
        return;
    records_done(all);
    free(all->consumers);
    free(all->writer);
    free(all->shifter);
    free(all->admin);
    free(all);
}

static bool has_stopped(const struct client_groups *all)
{
    return all == NULL || all->is_over || all->cluster->majority.gave_up_state;
}

void cluster_groups_act(struct cluster *cluster, bool finish)
{
    struct client_groups *all = cluster->groups;
    if (has_stopped(all))
        return;
    all->is_calm = all->is_calm || finish;
    groups_admin_act(all);
    if (!all->is_open)
        return;
    groups_writer_act(all);
    groups_shifter_act(all);
    for (int kind = 0; kind < GROUP_KINDS; kind++) {
        struct member_group *group = &all->groups[kind];
        for (uint32_t i = 0; i < group->member_count; i++) {
            member_act(&group->members[i]);
            if (group->members[i].protocol == SPEAKS_SHARE)
                queue_consumer_act(&group->members[i]);
        }
    }
}

const char *cluster_groups_unfinished(struct cluster *cluster)
{
    static const char *const unsettled[] = {
        "the consumer group does not settle", "the mixed group does not settle",
        "the streams group does not settle", "the share group does not settle",
        "the shifting group is not deleted, or does not settle afterwards"};
    struct client_groups *all = cluster->groups;
    if (has_stopped(all))
        return NULL;
    if (!groups_admin_finished(all))
        return "the groups' topics are not made";
    if (!groups_writer_finished(all))
        return "the queue's last transaction does not end";
    for (int kind = 0; kind < GROUP_KINDS; kind++)
        if (!owners_settled(&all->groups[kind]))
            return unsettled[kind];
    const char *missing = records_unfinished(all);
    all->is_over = missing == NULL;
    return missing;
}
