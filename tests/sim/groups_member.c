/* SPDX-License-Identifier: Apache-2.0 */
/* The life of a member of any protocol: it joins, commits offsets, changes its subscription, loses
 * answers, stands still, leaves and dies.
 *
 * Checked: no answer has a code that ends Kafka's Java client; no member is removed while its
 * session lasts; fenced commits are refused, and an owner's are not; a fetched offset lies between
 * the last that was acknowledged and the last that was sent. */
#include "sim/groups.h"

#include "wire/api_offset_commit.h"
#include "wire/api_offset_fetch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { COMMIT_VERSION = 9, FETCH_VERSION = 9 };

static struct groups_member *member_of(struct client_call *call)
{
    return container_of(call, struct groups_member, call);
}

void member_say(const struct groups_member *member, const char *what, int64_t detail)
{
    cluster_say(member->call.cluster,
                "%s %u.%u%s at node %d, epoch %d, given %x, owns %x: %s %" PRId64,
                member->group->name, member->number, member->life,
                member->protocol == SPEAKS_CLASSIC ? " (classic)" : "", member->coordinator,
                member->epoch, member->given, member->owned, what, detail);
}

void member_fail(const struct groups_member *member, const char *what, int64_t detail)
{
    cluster_fail(member->call.cluster, "%s: member %u.%u in epoch %d: %s %" PRId64,
                 member->group->name, member->number, member->life, member->epoch, what, detail);
}

/* ---- requests and answers ---- */

void *member_call_open(struct groups_member *member, int16_t key, int16_t version)
{
    member->sent = groups_now(member->group->all);
    return client_call_open(&member->call, key, version, member->coordinator, CALL_CONTROL,
                            GROUPS_CALL_MS);
}

const void *member_answer(struct groups_member *member)
{
    struct client_groups *all = member->group->all;
    member->next_ms = groups_later(all, 100, 700);
    if (member->call.call.error == ERROR_NONE && !groups_mishap(all, 4))
        return member->call.call.response;
    member_say(member, "has no answer to key", member->call.call.api->key);
    member->coordinator = -1;
    member->next_ms = groups_later(all, 10, 100);
    return NULL;
}

static void lose_all(struct groups_member *member)
{
    owners_set(member, 0);
    member->given = member->reported = 0;
    member->lease_ms = 0;
    member->owes_report = member->needs_offsets = member->is_confirmed = false;
    member->epoch = member->protocol == SPEAKS_CLASSIC ? -1 : 0;
    member->phase = PHASE_JOINS;
}

static bool is_leased(const struct groups_member *member)
{
    return cluster_now_ms(member->call.cluster) < member->lease_ms;
}

/* A coordinator that was replaced may answer until it learns of that. Its successor's sessions
 * run meanwhile. */
void member_renew_lease(struct groups_member *member)
{
    if (member->coordinator == member->group->all->coordinator)
        member->lease_ms = member->sent.ms + GROUPS_SESSION_MS;
}

/* Kafka ends a client in the same way in these cases. */
static bool deserves_end(const struct groups_member *member, enum error error)
{
    if (error == ERROR_UNRELEASED_INSTANCE_ID)
        return member->protocol != SPEAKS_CLASSIC && member->may_be_unreleased &&
               member->phase == PHASE_JOINS;
    /* A classic group stores a static member's new id only with the next assignment. */
    if (error == ERROR_FENCED_INSTANCE_ID)
        return member->protocol == SPEAKS_CLASSIC && member->instance_id != NULL;
    /* The group has another type, or is gone. */
    if (member->group->kind == KIND_SHIFTING)
        return !is_leased(member) &&
               (error == ERROR_GROUP_ID_NOT_FOUND || error == ERROR_INCONSISTENT_GROUP_PROTOCOL);
    /* It was removed, and the group has turned classic since. */
    return error == ERROR_GROUP_ID_NOT_FOUND && member->group->kind == KIND_MIXED &&
           member->protocol == SPEAKS_CONSUMER && member->phase == PHASE_WORKS &&
           !is_leased(member);
}

static void removal_take(struct groups_member *member)
{
    if (is_leased(member))
        member_fail(member, "is removed, and its session lasts until", member->lease_ms);
    groups_met(member->revoke_ms > cluster_now_ms(member->call.cluster) ? MET_STUCK : MET_EXPIRED);
    lose_all(member);
    if (member->protocol == SPEAKS_CLASSIC)
        member->id[0] = '\0';
}

bool member_error_take(struct groups_member *member, int16_t code, const char *request)
{
    enum error error = error_from_kafka(code);
    bool is_classic = member->protocol == SPEAKS_CLASSIC;
    if (code == 0)
        return true;
    member_say(member, request, code);
    member->next_ms = groups_later(member->group->all, 10, 200);
    if (groups_is_retriable(error)) {
        member->coordinator = -1;
    } else if (error == ERROR_UNKNOWN_MEMBER_ID) {
        removal_take(member);
    } else if (error == (is_classic ? ERROR_ILLEGAL_GENERATION : ERROR_FENCED_MEMBER_EPOCH)) {
        groups_met(MET_EPOCH_FENCED);
        lose_all(member);
    } else if (is_classic && error == ERROR_REBALANCE_IN_PROGRESS) {
        member->phase = PHASE_JOINS;
    } else if (deserves_end(member, error)) {
        member_end(member, false);
    } else {
        cluster_fail(member->call.cluster, "%s: member %u.%u: %s %d, which ends a client",
                     member->group->name, member->number, member->life, request, code);
    }
    return false;
}

static void find_ended(struct client_call *call)
{
    struct groups_member *member = member_of(call);
    member->coordinator = groups_found(call);
    member->next_ms = member->coordinator < 0 ? groups_later(member->group->all, 100, 600) : 0;
}

/* ---- offsets ---- */

void member_commit_send(struct client_call *call, const char *group,
                        const struct fenced_claim *claim, int64_t offset, int32_t coordinator,
                        void (*ended)(struct client_call *call))
{
    struct offset_commit_request *body = client_call_open(
        call, API_OFFSET_COMMIT, COMMIT_VERSION, coordinator, CALL_CONTROL, GROUPS_CALL_MS);
    body->group_id = slice_of(group);
    body->generation_id_or_member_epoch = claim->epoch;
    body->member_id = slice_of(claim->member_id);
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(groups_topic_names[claim->unit / TOPIC_UNITS]);
    body->topics->partitions = client_call_take(call, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    offset_commit_request_partition_init(body->topics->partitions);
    body->topics->partitions->partition_index = claim->unit % TOPIC_UNITS;
    body->topics->partitions->committed_offset = offset;
    client_call_start(call, ended);
}

/* These fail one commit or one look at the offsets, and the client goes on. */
static bool is_passing(enum error error)
{
    return error == ERROR_UNKNOWN_TOPIC_OR_PARTITION || error == ERROR_REQUEST_TIMED_OUT ||
           error == ERROR_STALE_MEMBER_EPOCH || error == ERROR_ILLEGAL_GENERATION ||
           error == ERROR_UNKNOWN_MEMBER_ID || error == ERROR_REBALANCE_IN_PROGRESS;
}

static enum error offsets_error_take(struct groups_member *member, int16_t code)
{
    enum error error = error_from_kafka(code);
    if (is_passing(error))
        member_say(member, "offsets: error", code);
    else
        (void)member_error_take(member, code, "offsets: error");
    return error;
}

static void commit_ended(struct client_call *call)
{
    struct groups_member *member = member_of(call);
    const struct offset_commit_response *response = member_answer(member);
    member->next_ms = 0;
    if (response == NULL)
        return;
    enum error error = offsets_error_take(member, response->topics[0].partitions[0].error_code);
    if (member->commit_offset == FENCED_OFFSET) {
        if (error == ERROR_NONE)
            member_fail(member, "a fenced commit is accepted for unit", member->commit_unit);
        if (error == ERROR_STALE_MEMBER_EPOCH || error == ERROR_UNKNOWN_MEMBER_ID)
            groups_met(MET_COMMIT_REFUSED);
        return;
    }
    /* Without its topic a streams group knows no task. */
    if (error == ERROR_STALE_MEMBER_EPOCH && is_leased(member) && call->cluster->trash_next_ms == 0)
        member_fail(member, "the owner's commit is refused for unit", member->commit_unit);
    if (error != ERROR_NONE)
        return;
    owners_prove(member, 1U << member->commit_unit);
    struct unit_history *history = &member->group->units[member->commit_unit];
    if (history->acknowledged < member->commit_offset)
        history->acknowledged = member->commit_offset;
    groups_met(MET_COMMITTED);
    call->cluster->committed++;
}

static void commit(struct groups_member *member, const struct fenced_claim *claim, int64_t offset)
{
    member->sent = groups_now(member->group->all);
    member->commit_unit = claim->unit;
    member->commit_offset = offset;
    member_commit_send(&member->call, member->group->name, claim, offset, member->coordinator,
                       commit_ended);
}

static struct fenced_claim claim_of(const struct groups_member *member, uint32_t units)
{
    struct fenced_claim claim = {.epoch = member->epoch,
                                 .unit = groups_any_unit(member->group->all, units)};
    memcpy(claim.member_id, member->id, sizeof claim.member_id);
    return claim;
}

static void commit_owned(struct groups_member *member)
{
    struct fenced_claim claim = claim_of(member, member->owned & ACTIVE_UNITS);
    commit(member, &claim, ++member->group->units[claim.unit].tried);
}

static bool was_moved(const struct client_groups *all, int unit, int64_t offset)
{
    return all->moved_ends[unit] > 0 && offset >= all->moved_ends[unit] - 1;
}

void cluster_groups_offset_moved(struct cluster *cluster, const char *topic, int32_t partition,
                                 const char *detail)
{
    const char *to = strstr(detail, " to=");
    if (cluster->groups == NULL || to == NULL || partition >= TOPIC_UNITS)
        return;
    int unit = groups_topic_by_name(cluster->groups, slice_of(topic)) * TOPIC_UNITS + partition;
    int64_t end = strtoll(to + strlen(" to="), NULL, 10);
    if (!was_moved(cluster->groups, unit, end))
        cluster->groups->moved_ends[unit] = end + 1;
}

static void offset_check(const struct groups_member *member, int unit, int64_t offset)
{
    const struct unit_history *history = &member->group->units[unit];
    bool may_be_hidden = unit < TOPIC_UNITS && member->call.cluster->trash_next_ms > 0;
    if (member->group->kind == KIND_SHIFTING) /* The group's offsets are deleted with it. */
        return;
    if (offset < 0 && (member->floors[unit] == 0 || may_be_hidden))
        return;
    if ((offset < member->floors[unit] && !was_moved(member->group->all, unit, offset)) ||
        offset > history->tried)
        cluster_fail(member->call.cluster,
                     "%s: %s-%d is at %" PRId64 "; acknowledged %" PRId64 ", tried %" PRId64,
                     member->group->name, groups_topic_names[unit / TOPIC_UNITS],
                     unit % TOPIC_UNITS, offset, member->floors[unit], history->tried);
}

static void fetch_ended(struct client_call *call)
{
    struct groups_member *member = member_of(call);
    const struct offset_fetch_response *response = member_answer(member);
    member->next_ms = 0;
    if (response == NULL || offsets_error_take(member, response->groups->error_code) != ERROR_NONE)
        return;
    for (uint32_t i = 0; i < response->groups->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &response->groups->topics[i];
        int first = groups_topic_by_name(member->group->all, topic->name) * TOPIC_UNITS;
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            if (offsets_error_take(member, topic->partitions[k].error_code) != ERROR_NONE)
                return;
            offset_check(member, first + topic->partitions[k].partition_index,
                         topic->partitions[k].committed_offset);
        }
    }
    member->needs_offsets = false;
}

static void fetch(struct groups_member *member)
{
    struct client_call *call = &member->call;
    struct offset_fetch_request *body = member_call_open(member, API_OFFSET_FETCH, FETCH_VERSION);
    struct offset_fetch_request_group *group = client_call_take(call, sizeof *group);
    offset_fetch_request_group_init(group);
    body->groups = group;
    body->groups_count = 1;
    group->group_id = slice_of(member->group->name);
    if (member->protocol != SPEAKS_CLASSIC) {
        group->member_id = slice_of(member->id);
        group->member_epoch = member->epoch;
    }
    group->topics = client_call_take(call, GROUPS_TOPICS * sizeof *group->topics);
    for (int i = 0; i < GROUPS_TOPICS; i++) {
        struct offset_fetch_request_topics *topic = &group->topics[group->topics_count];
        topic->name = slice_of(groups_topic_names[i]);
        topic->partition_indexes =
            groups_units_write(call, member->owned, i, &topic->partition_indexes_count);
        group->topics_count += topic->partition_indexes_count > 0;
    }
    for (int unit = 0; unit < UNITS; unit++)
        member->floors[unit] = member->group->units[unit].acknowledged;
    client_call_start(call, fetch_ended);
}

/* ---- its life ---- */

static void subscribe(struct groups_member *member)
{
    struct member_group *group = member->group;
    struct random *random = &group->all->random;
    uint32_t all = units_of_topic(TOPIC_T) | units_of_topic(TOPIC_Q) | units_of_topic(TOPIC_R);
    member->subscribed = all;
    member->sends_subscription = true;
    member->is_confirmed = false;
    if (member->protocol == SPEAKS_STREAMS)
        member->subscribed ^= units_of_topic(TOPIC_R) | units_of_topic(TOPIC_REPARTITION);
    /* The queue must be read to its end, and a classic group ignores what a static member's
     * successor subscribes to. */
    else if ((group->kind == KIND_CONSUMERS || member->number > 0) && random_chance(random, 1, 2))
        member->subscribed ^= units_of_topic((int)random_below(random, TOPIC_R + 1));
    member->by_pattern = member->protocol == SPEAKS_CONSUMER && random_chance(random, 1, 3);
    if (member->assignor == NULL || random_chance(random, 1, 2))
        member->assignor = (const char *[]){NULL, "uniform", "range"}[random_below(random, 3)];
}

static enum member_protocol protocol_choose(const struct groups_member *member)
{
    static const uint32_t classic_of_4[] = {3, 3, 1};
    struct client_groups *all = member->group->all;
    switch (member->group->kind) {
    case KIND_APP:
        return SPEAKS_STREAMS;
    case KIND_QUEUE:
        return SPEAKS_SHARE;
    case KIND_MIXED:
        if ((all->is_calm && all->settings.ends_classic) ||
            random_chance(&all->random, classic_of_4[member->number], 4))
            return SPEAKS_CLASSIC;
        return SPEAKS_CONSUMER;
    case KIND_SHIFTING:
        return all->is_calm || random_chance(&all->random, 1, 3)
                   ? SPEAKS_SHARE
                   : (enum member_protocol)random_below(&all->random, SPEAKS_SHARE + 1);
    default:
        return SPEAKS_CONSUMER;
    }
}

static void begin(struct groups_member *member)
{
    member->life++;
    member->protocol = protocol_choose(member);
    member->coordinator = member->last_coordinator = -1;
    member->may_be_unreleased = member->instance_is_held;
    member->instance_is_held = true;
    member->assignor = NULL;
    member->revoke_ms = 0;
    member->classic =
        (struct classic_state){.is_cooperative = member->instance_id == NULL &&
                                                 random_chance(&member->group->all->random, 1, 2)};
    member->id[0] = '\0';
    if (member->protocol != SPEAKS_CLASSIC)
        (void)snprintf(member->id, sizeof member->id, "m%03u-%u-%u",
                       (unsigned)random_below(&member->group->all->random, 1000), member->number,
                       member->life);
    lose_all(member);
    subscribe(member);
    member_say(member, "begins, subscribed to", member->subscribed);
}

void member_end(struct groups_member *member, bool has_left)
{
    struct member_group *group = member->group;
    member_say(member, "ends; has left:", has_left);
    if (has_left && group->kind < KIND_QUEUE && member->epoch > 0)
        group->fenced = claim_of(member, group->all->existing & member->subscribed);
    member->instance_is_held = !has_left;
    lose_all(member);
    member->phase = PHASE_DOWN;
    member->next_ms = groups_later(group->all, 0, group->kind == KIND_SHIFTING ? 5000 : 3000);
    if (member->protocol == SPEAKS_SHARE)
        queue_consumer_end(member);
}

static void leave(struct groups_member *member)
{
    owners_set(member, 0);
    member->lease_ms = 0;
    if (member->protocol == SPEAKS_CLASSIC)
        classic_leave(member);
    else
        heartbeat_leave(member);
}

static void heartbeat(struct groups_member *member)
{
    if (member->protocol == SPEAKS_CLASSIC)
        classic_send(member);
    else
        heartbeat_send(member);
}

/* The member has given the unit up for certain, so the epoch before its own is too old for it. */
static void fence_note(struct groups_member *member)
{
    struct member_group *group = member->group;
    uint32_t others = group->all->existing & member->subscribed & ~member->given;
    if (group->kind == KIND_MIXED || group->kind == KIND_SHIFTING || member->owes_report ||
        member->owned != member->given || member->epoch < 2 || others == 0)
        return;
    group->fenced = claim_of(member, others);
    group->fenced.epoch--;
}

static void use_offsets(struct groups_member *member)
{
    struct member_group *group = member->group;
    struct client_groups *all = group->all;
    if (member->needs_offsets && random_chance(&all->random, 1, 2)) {
        fetch(member);
    } else if (groups_mishap(all, 3)) {
        if (random_chance(&all->random, 2, 3))
            fence_note(member);
        if (group->fenced.member_id[0] != '\0')
            commit(member, &group->fenced, FENCED_OFFSET);
    } else if ((member->owned & ACTIVE_UNITS) != 0 &&
               groups_mishap(all, member->owned != member->given || !is_leased(member) ? 30 : 6)) {
        commit_owned(member);
    }
}

/* A group changes its type only when these members have left. */
static bool wants_to_leave(const struct groups_member *member)
{
    struct client_groups *all = member->group->all;
    if (member->group->kind == KIND_SHIFTING)
        return groups_mishap(all, 15) || (all->is_calm && !all->is_shifted);
    if (member->group->kind == KIND_MIXED && member->protocol == SPEAKS_CONSUMER)
        return groups_mishap(all, 6) || (all->is_calm && all->settings.ends_classic);
    return groups_mishap(all, 2);
}

static void work(struct groups_member *member)
{
    struct client_groups *all = member->group->all;
    if (cluster_now_ms(all->cluster) >= member->revoke_ms || all->is_calm)
        owners_set(member, member->given);
    if (wants_to_leave(member)) {
        leave(member);
    } else if (groups_mishap(all, 1)) {
        member_end(member, false);
    } else if (groups_mishap(all, 2)) {
        member->next_ms = groups_later(all, 500, 2 * GROUPS_SESSION_MS);
        member_say(member, "stands still until", member->next_ms);
    } else if (member->protocol != SPEAKS_STREAMS && groups_mishap(all, 2)) {
        subscribe(member);
        member_say(member, "subscribes to", member->subscribed);
    } else {
        if (member->protocol != SPEAKS_SHARE)
            use_offsets(member);
        if (!member->call.in_flight)
            heartbeat(member);
    }
}

void member_act(struct groups_member *member)
{
    if (member->call.in_flight || cluster_now_ms(member->call.cluster) < member->next_ms)
        return;
    const struct client_groups *all = member->group->all;
    if (member->phase == PHASE_DOWN && member->group->kind == KIND_SHIFTING && all->is_calm &&
        !all->is_shifted)
        return;
    if (member->phase == PHASE_DOWN)
        begin(member);
    if (member->coordinator < 0)
        (void)groups_find(&member->call, member->group->name, 0, find_ended);
    else if (member->phase == PHASE_WORKS)
        work(member);
    else
        heartbeat(member);
}
