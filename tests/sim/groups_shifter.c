/* SPDX-License-Identifier: Apache-2.0 */
/* The administrator of the shifting group, whose members speak any protocol and do not stay long.
 * It deletes the group, and moves and deletes its start offsets, whatever its type is.
 *
 * Checked: a change that was answered is what the next description shows, if no share member ran
 * meanwhile. Without faults the empty group can be deleted, and then begins anew as a share group.
 */
#include "sim/groups.h"

#include "sim/simulated_file.h"
#include "wire/api_alter_share_group_offsets.h"
#include "wire/api_delete_groups.h"
#include "wire/api_delete_share_group_offsets.h"
#include "wire/api_describe_share_group_offsets.h"

#include <inttypes.h>

enum { START_NONE = -1, START_MAX = 3 };

struct groups_shifter {
    struct client_call call;
    struct member_group *group;
    int32_t coordinator; /* -1: to be found. */
    int64_t next_ms;
    int64_t start;  /* The start of q-0, after the last change. */
    bool is_known;  /* That change was answered. */
    uint32_t quiet; /* By quiet_of when it was sent. */
};

static struct groups_shifter *shifter_of(struct client_call *call)
{
    return container_of(call, struct groups_shifter, call);
}

/* Stays the same for as long as no member runs; 0: one does. */
static uint32_t quiet_of(const struct member_group *group)
{
    uint32_t lives = 1;
    for (uint32_t i = 0; i < group->member_count; i++) {
        if (group->members[i].phase != PHASE_DOWN || queue_consumer_is_busy(&group->members[i]))
            return 0;
        lives += group->members[i].life;
    }
    return lives;
}

static void *request_open(struct groups_shifter *shifter, int16_t key, int16_t version)
{
    return client_call_open(&shifter->call, key, version, shifter->coordinator, CALL_CONTROL,
                            GROUPS_CALL_MS);
}

static void find_ended(struct client_call *call)
{
    shifter_of(call)->coordinator = groups_found(call);
}

/* ---- changes ---- */

static void change_take(struct groups_shifter *shifter, int16_t code)
{
    struct cluster *cluster = shifter->call.cluster;
    enum error error = shifter->call.call.error != ERROR_NONE ? ERROR_COORDINATOR_NOT_AVAILABLE
                                                              : error_from_kafka(code);
    cluster_say(cluster, "shifting: key %d for the start %" PRId64 ": %s",
                shifter->call.call.api->key, shifter->start, error_text(error));
    shifter->is_known = error == ERROR_NONE;
    if (groups_is_retriable(error))
        shifter->coordinator = -1;
    else if (error != ERROR_NONE && error != ERROR_NON_EMPTY_GROUP &&
             error != ERROR_GROUP_ID_NOT_FOUND && error != ERROR_UNKNOWN_TOPIC_OR_PARTITION)
        cluster_fail(cluster, "shifting: key %d: error %d", shifter->call.call.api->key, code);
}

static void alter_ended(struct client_call *call)
{
    const struct alter_share_group_offsets_response *response = call->call.response;
    int16_t code = response == NULL ? 0 : response->error_code;
    if (response != NULL && code == 0)
        code = response->responses->partitions->error_code;
    change_take(shifter_of(call), code);
}

static void alter(struct groups_shifter *shifter)
{
    struct client_call *call = &shifter->call;
    struct alter_share_group_offsets_request *body =
        request_open(shifter, API_ALTER_SHARE_GROUP_OFFSETS, 0);
    shifter->start = random_between(&shifter->group->all->random, 0, START_MAX);
    body->group_id = slice_of(shifter->group->name);
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->topic_name = slice_of(groups_topic_names[TOPIC_Q]);
    body->topics->partitions = client_call_take(call, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    body->topics->partitions->start_offset = shifter->start;
    client_call_start(call, alter_ended);
}

static void forget_ended(struct client_call *call)
{
    const struct delete_share_group_offsets_response *response = call->call.response;
    int16_t code = response == NULL ? 0 : response->error_code;
    if (response != NULL && code == 0)
        code = response->responses->error_code;
    change_take(shifter_of(call), code);
}

static void forget(struct groups_shifter *shifter)
{
    struct delete_share_group_offsets_request *body =
        request_open(shifter, API_DELETE_SHARE_GROUP_OFFSETS, 0);
    body->group_id = slice_of(shifter->group->name);
    body->topics = client_call_take(&shifter->call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->topic_name = slice_of(groups_topic_names[TOPIC_Q]);
    client_call_start(&shifter->call, forget_ended);
}

static void delete_ended(struct client_call *call)
{
    struct groups_shifter *shifter = shifter_of(call);
    struct client_groups *all = shifter->group->all;
    const struct delete_groups_response *response = call->call.response;
    int16_t code = response == NULL ? 0 : response->results->error_code;
    change_take(shifter, code);
    if (shifter->is_known)
        groups_met(MET_GROUP_DELETED);
    if (all->is_calm && shifter->quiet != 0 && shifter->quiet == quiet_of(shifter->group) &&
        (shifter->is_known || code == error_to_kafka(ERROR_GROUP_ID_NOT_FOUND)))
        all->is_shifted = true;
}

static void delete_group(struct groups_shifter *shifter)
{
    struct delete_groups_request *body = request_open(shifter, API_DELETE_GROUPS, 2);
    body->groups_names = client_call_take(&shifter->call, sizeof *body->groups_names);
    body->groups_names_count = 1;
    *body->groups_names = slice_of(shifter->group->name);
    client_call_start(&shifter->call, delete_ended);
}

/* ---- their result ---- */

static void describe_ended(struct client_call *call)
{
    struct groups_shifter *shifter = shifter_of(call);
    const struct describe_share_group_offsets_response *response = call->call.response;
    if (response == NULL || response->groups->error_code != 0 ||
        response->groups->topics->partitions->error_code != 0 || shifter->quiet == 0 ||
        shifter->quiet != quiet_of(shifter->group))
        return;
    int64_t start = response->groups->topics->partitions->start_offset;
    if (start != shifter->start)
        cluster_fail(call->cluster, "shifting: q-0 starts at %" PRId64 ", not at %" PRId64, start,
                     shifter->start);
    groups_met(MET_START_CHANGED);
}

static void describe(struct groups_shifter *shifter)
{
    struct client_call *call = &shifter->call;
    struct describe_share_group_offsets_request *body =
        request_open(shifter, API_DESCRIBE_SHARE_GROUP_OFFSETS, 1);
    body->groups = client_call_take(call, sizeof *body->groups);
    body->groups_count = 1;
    body->groups->group_id = slice_of(shifter->group->name);
    __auto_type topic = body->groups->topics = client_call_take(call, sizeof *body->groups->topics);
    body->groups->topics_count = 1;
    topic->topic_name = slice_of(groups_topic_names[TOPIC_Q]);
    topic->partitions =
        groups_units_write(call, 1U << TOPIC_Q * TOPIC_UNITS, TOPIC_Q, &topic->partitions_count);
    client_call_start(call, describe_ended);
}

void groups_shifter_act(struct client_groups *all)
{
    struct groups_shifter *shifter = all->shifter;
    if (shifter->group->member_count == 0 || all->is_shifted || shifter->call.in_flight ||
        cluster_now_ms(all->cluster) < shifter->next_ms)
        return;
    shifter->next_ms = groups_later(all, 10, 700);
    if (shifter->coordinator < 0) {
        (void)groups_find(&shifter->call, shifter->group->name, 0, find_ended);
    } else if (shifter->is_known && groups_mishap(all, 70)) {
        describe(shifter);
    } else {
        shifter->start = START_NONE;
        shifter->quiet = quiet_of(shifter->group);
        if (groups_mishap(all, 30))
            alter(shifter);
        else if (groups_mishap(all, 30))
            forget(shifter);
        else
            delete_group(shifter);
    }
}

void groups_shifter_init(struct client_groups *all)
{
    struct groups_shifter *shifter = all->shifter = simulation_allocate(sizeof *shifter);
    shifter->group = &all->groups[KIND_SHIFTING];
    shifter->call.cluster = all->cluster;
    shifter->call.lane = cluster_lane(all->cluster);
    shifter->coordinator = -1;
}
