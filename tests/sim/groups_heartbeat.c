/* SPDX-License-Identifier: Apache-2.0 */
/* The heartbeats of consumer, streams and share members. As the Java client does, a member sends
 * all fields when it joins and after an error, and otherwise only those that have changed. */
#include "sim/groups.h"

#include "wire/api_consumer_group_heartbeat.h"
#include "wire/api_share_group_heartbeat.h"
#include "wire/api_streams_group_heartbeat.h"

#include <stdio.h>

enum { CONSUMER_VERSION = 1, STREAMS_VERSION = 0, SHARE_VERSION = 1, PATTERN_BYTES = 32 };
enum { EPOCH_OF_LEAVE = -1, EPOCH_OF_STATIC_LEAVE = -2 };
enum { STATUS_SOURCE_MISSING = 1, STATUS_INTERNAL_MISSING = 3, STATUS_DELAYED = 5 };

/* The parts of an answer that the three protocols share. */
struct heartbeat_answer {
    int16_t code;
    int32_t epoch;
    bool has_assignment;
    uint32_t units;
};

static struct groups_member *member_of(struct client_call *call)
{
    return container_of(call, struct groups_member, call);
}

/* ---- consumer ---- */

/* As librdkafka joins the patterns of a subscription. */
static struct slice pattern_of(struct groups_member *member)
{
    char *pattern = client_call_take(&member->call, PATTERN_BYTES);
    int used = 0;
    for (int topic = 0; topic <= TOPIC_R; topic++)
        if ((member->subscribed & units_of_topic(topic)) != 0)
            used += snprintf(pattern + used, (size_t)(PATTERN_BYTES - used), "%s(^%s.*)",
                             used == 0 ? "" : "|", groups_topic_names[topic]);
    return slice_of(pattern);
}

static void consumer_fill(struct groups_member *member, int32_t epoch)
{
    struct client_call *call = &member->call;
    struct consumer_group_heartbeat_request *body =
        member_call_open(member, API_CONSUMER_GROUP_HEARTBEAT, CONSUMER_VERSION);
    body->group_id = slice_of(member->group->name);
    body->member_id = slice_of(member->id);
    body->member_epoch = epoch;
    body->instance_id = slice_of(member->instance_id);
    if (member->sends_all)
        body->rebalance_timeout_ms = GROUPS_REBALANCE_MS;
    if (member->sends_subscription) {
        body->subscribed_topic_names = groups_names_write(
            call, member->by_pattern ? 0 : member->subscribed, &body->subscribed_topic_names_count);
        body->subscribed_topic_regex = member->by_pattern ? pattern_of(member) : SLICE_EMPTY;
        body->server_assignor = slice_of(member->assignor);
    }
    if (!member->sends_owned)
        return;
    body->topic_partitions = client_call_take(call, GROUPS_TOPICS * sizeof *body->topic_partitions);
    for (int i = 0; i < GROUPS_TOPICS; i++) {
        __auto_type topic = &body->topic_partitions[body->topic_partitions_count];
        topic->topic_id = member->group->all->topic_ids[i];
        topic->partitions = groups_units_write(call, member->owned, i, &topic->partitions_count);
        body->topic_partitions_count += topic->partitions_count > 0;
    }
}

static struct heartbeat_answer
consumer_read(const struct client_groups *all,
              const struct consumer_group_heartbeat_response *response)
{
    struct heartbeat_answer answer = {response->error_code, response->member_epoch,
                                      response->assignment != NULL, 0};
    for (uint32_t i = 0; answer.has_assignment && i < response->assignment->topic_partitions_count;
         i++) {
        __auto_type topic = &response->assignment->topic_partitions[i];
        answer.units |= groups_units_read(all, groups_topic_by_id(all, &topic->topic_id),
                                          topic->partitions, topic->partitions_count);
    }
    return answer;
}

/* ---- share ---- */

static void share_fill(struct groups_member *member, int32_t epoch)
{
    struct share_group_heartbeat_request *body =
        member_call_open(member, API_SHARE_GROUP_HEARTBEAT, SHARE_VERSION);
    body->group_id = slice_of(member->group->name);
    body->member_id = slice_of(member->id);
    body->member_epoch = epoch;
    if (member->sends_subscription)
        body->subscribed_topic_names = groups_names_write(&member->call, member->subscribed,
                                                          &body->subscribed_topic_names_count);
}

static struct heartbeat_answer share_read(const struct client_groups *all,
                                          const struct share_group_heartbeat_response *response)
{
    struct heartbeat_answer answer = {response->error_code, response->member_epoch,
                                      response->assignment != NULL, 0};
    for (uint32_t i = 0; answer.has_assignment && i < response->assignment->topic_partitions_count;
         i++) {
        __auto_type topic = &response->assignment->topic_partitions[i];
        answer.units |= groups_units_read(all, groups_topic_by_id(all, &topic->topic_id),
                                          topic->partitions, topic->partitions_count);
    }
    return answer;
}

/* ---- streams: each subtopology has the name of the topic that it reads ---- */

static struct streams_group_heartbeat_request_topic_info *
internal_topic(struct client_call *call, const char *name, int32_t partitions)
{
    struct streams_group_heartbeat_request_topic_info *topic =
        client_call_take(call, sizeof *topic);
    topic->name = slice_of(name);
    topic->partitions = partitions;
    topic->replication_factor = 3;
    return topic;
}

/* t -> a store with a changelog;  q -> app-repartition -> nothing. Only stateless tasks can follow
 * a topic that grows: a changelog keeps its size. */
static struct streams_group_heartbeat_request_topology *topology_make(struct client_call *call)
{
    struct streams_group_heartbeat_request_topology *topology =
        client_call_take(call, sizeof *topology);
    struct streams_group_heartbeat_request_subtopology *parts =
        client_call_take(call, 3 * sizeof *parts);
    const char *repartition = groups_topic_names[TOPIC_REPARTITION];
    topology->subtopologies = parts;
    topology->subtopologies_count = 3;
    for (int topic = TOPIC_T; topic <= TOPIC_Q; topic++) {
        parts[topic].subtopology_id = slice_of(groups_topic_names[topic]);
        parts[topic].source_topics =
            groups_names_write(call, units_of_topic(topic), &parts[topic].source_topics_count);
    }
    parts[TOPIC_T].state_changelog_topics = internal_topic(call, "app-changelog", 0);
    parts[TOPIC_T].state_changelog_topics_count = 1;
    parts[TOPIC_Q].repartition_sink_topics = groups_names_write(
        call, units_of_topic(TOPIC_REPARTITION), &parts[TOPIC_Q].repartition_sink_topics_count);
    parts[2].subtopology_id = slice_of(repartition);
    parts[2].repartition_source_topics = internal_topic(call, repartition, 1);
    parts[2].repartition_source_topics_count = 1;
    return topology;
}

static struct streams_group_heartbeat_request_task_ids *
tasks_write(struct client_call *call, uint32_t units, uint32_t *ret_count)
{
    struct streams_group_heartbeat_request_task_ids *tasks =
        client_call_take(call, GROUPS_TOPICS * sizeof *tasks);
    for (int i = 0; i < GROUPS_TOPICS; i++) {
        struct streams_group_heartbeat_request_task_ids *task = &tasks[*ret_count];
        task->subtopology_id = slice_of(groups_topic_names[i]);
        task->partitions = groups_units_write(call, units, i, &task->partitions_count);
        *ret_count += task->partitions_count > 0;
    }
    return tasks;
}

static void streams_fill(struct groups_member *member, int32_t epoch)
{
    static const char *const processes[] = {"process-0", "process-1", "process-2"};
    struct client_call *call = &member->call;
    struct streams_group_heartbeat_request *body =
        member_call_open(member, API_STREAMS_GROUP_HEARTBEAT, STREAMS_VERSION);
    body->group_id = slice_of(member->group->name);
    body->member_id = slice_of(member->id);
    body->member_epoch = epoch;
    if (epoch == 0) {
        body->rebalance_timeout_ms = GROUPS_REBALANCE_MS;
        body->topology = topology_make(call);
        body->process_id = slice_of(processes[member->process]);
        body->user_endpoint = client_call_take(call, sizeof *body->user_endpoint);
        body->user_endpoint->host = body->process_id;
        body->user_endpoint->port = 80;
    }
    if (!member->sends_owned)
        return;
    body->active_tasks = tasks_write(call, member->owned, &body->active_tasks_count);
    body->standby_tasks = tasks_write(call, member->owned >> UNITS, &body->standby_tasks_count);
    body->warmup_tasks = tasks_write(call, 0, &body->warmup_tasks_count);
}

static uint32_t tasks_read(const struct client_groups *all,
                           const struct streams_group_heartbeat_response_task_ids *tasks,
                           uint32_t count)
{
    uint32_t units = 0;
    for (uint32_t i = 0; i < count; i++)
        units |= groups_units_read(all, groups_topic_by_name(all, tasks[i].subtopology_id),
                                   tasks[i].partitions, tasks[i].partitions_count);
    return units;
}

static struct heartbeat_answer streams_read(const struct groups_member *member,
                                            const struct streams_group_heartbeat_response *response)
{
    const struct client_groups *all = member->group->all;
    uint32_t active = tasks_read(all, response->active_tasks, response->active_tasks_count);
    uint32_t standby = tasks_read(all, response->standby_tasks, response->standby_tasks_count);
    for (uint32_t i = 0; i < response->status_count; i++) {
        int8_t status = response->status[i].status_code;
        if (status != STATUS_SOURCE_MISSING && status != STATUS_INTERNAL_MISSING &&
            status != STATUS_DELAYED)
            member_fail(member, "has the status", status);
    }
    if ((response->active_tasks == NULL) != (response->standby_tasks == NULL) ||
        (response->active_tasks == NULL) != (response->warmup_tasks == NULL))
        member_fail(member, "gets only some of the task lists; error", response->error_code);
    if ((active & standby) != 0)
        member_fail(member, "has two copies of the tasks", active & standby);
    return (struct heartbeat_answer){response->error_code, response->member_epoch,
                                     response->active_tasks != NULL, active | standby << UNITS};
}

/* ---- all three ---- */

static struct heartbeat_answer answer_read(const struct groups_member *member, const void *response)
{
    if (member->protocol == SPEAKS_STREAMS)
        return streams_read(member, response);
    return member->protocol == SPEAKS_SHARE ? share_read(member->group->all, response)
                                            : consumer_read(member->group->all, response);
}

static void situations_note(const struct groups_member *member,
                            const struct heartbeat_answer *answer)
{
    uint32_t gained = answer->units & ~member->given;
    bool joins = member->phase == PHASE_JOINS;
    if (!joins && member->lost_answer && answer->epoch > member->epoch)
        groups_met(MET_ANSWER_REPEATED);
    if (!joins && member->last_coordinator != member->coordinator)
        groups_met(MET_FAILED_OVER);
    if (joins && gained != 0 && member->instance_id != NULL && member->life > 1 &&
        !member->may_be_unreleased)
        groups_met(MET_SUCCEEDED);
    if (member->by_pattern && (gained & units_of_topic(TOPIC_R)) != 0)
        groups_met(MET_MATCHED);
    if (member->protocol == SPEAKS_CONSUMER && gained != 0 &&
        slice_equals_text(slice_of(member->assignor), "range"))
        groups_met(MET_RANGE);
    if ((gained & member->group->all->added) != 0)
        groups_met(MET_GROWN);
    if ((gained & member->reported >> UNITS) != 0)
        groups_met(MET_STANDBY_PROMOTED);
}

static void assignment_take(struct groups_member *member, uint32_t units)
{
    struct client_groups *all = member->group->all;
    if ((member->given & ~units) != 0) {
        member->owes_report = true;
        member->revoke_ms = groups_mishap(all, 3)    ? groups_later(all, 0, 3 * GROUPS_REBALANCE_MS)
                            : groups_mishap(all, 30) ? groups_later(all, 0, 1500)
                                                     : 0;
    }
    member->given = units;
    all->queued |= member->group->kind == KIND_QUEUE ? units : 0;
    owners_set(member, member->protocol == SPEAKS_SHARE ? units : member->owned | units);
    member->next_ms = groups_later(all, 0, 100);
    member_say(member, "is assigned; its lease ends at", member->lease_ms);
}

static void heartbeat_ended(struct client_call *call)
{
    struct groups_member *member = member_of(call);
    struct client_groups *all = member->group->all;
    const void *response = member_answer(member);
    struct heartbeat_answer answer = {0};
    if (response != NULL)
        answer = answer_read(member, response);
    if (response == NULL || !member_error_take(member, answer.code, "heartbeat: error")) {
        member->sends_all = member->lost_answer = true;
        return;
    }
    if (answer.epoch < 1 || answer.epoch < member->epoch)
        member_fail(member, "is given the epoch", answer.epoch);
    situations_note(member, &answer);
    groups_trace(all, member->number, (uint64_t)answer.epoch, answer.units);
    owners_prove(member, member->owned);
    if (member->sends_owned)
        member->reported = member->owned;
    member->epoch = answer.epoch;
    member->phase = PHASE_WORKS;
    if (answer.has_assignment && answer.units != member->given)
        assignment_take(member, answer.units);
    if (member->sends_owned || member->protocol == SPEAKS_SHARE)
        member->owes_report = (member->owned & ~member->given) != 0;
    if (!member->owes_report) /* Otherwise its rebalance timeout may have begun earlier. */
        member_renew_lease(member);
    owners_note_epoch(member);
    member->last_coordinator = member->coordinator;
    member->is_confirmed = all->is_calm;
    member->sends_all = member->sends_subscription = member->lost_answer = false;
}

static void fill(struct groups_member *member, int32_t epoch)
{
    if (member->protocol == SPEAKS_STREAMS)
        streams_fill(member, epoch);
    else if (member->protocol == SPEAKS_SHARE)
        share_fill(member, epoch);
    else
        consumer_fill(member, epoch);
}

void heartbeat_send(struct groups_member *member)
{
    member->sends_all = member->sends_all || member->phase == PHASE_JOINS;
    member->sends_subscription = member->sends_subscription || member->sends_all;
    member->sends_owned = member->sends_all || member->owned != member->reported ||
                          (member->owes_report && member->owned == member->given);
    fill(member, member->epoch);
    client_call_start(&member->call, heartbeat_ended);
}

static void leave_ended(struct client_call *call)
{
    struct groups_member *member = member_of(call);
    const void *response = member_answer(member);
    member_end(member, response != NULL && answer_read(member, response).code == 0);
}

void heartbeat_leave(struct groups_member *member)
{
    bool returns = member->instance_id != NULL && random_chance(&member->group->all->random, 3, 4);
    member->sends_all = member->sends_subscription = member->sends_owned = false;
    fill(member, returns ? EPOCH_OF_STATIC_LEAVE : EPOCH_OF_LEAVE);
    client_call_start(&member->call, leave_ended);
}
