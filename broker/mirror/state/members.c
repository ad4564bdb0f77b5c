/* SPDX-License-Identifier: Apache-2.0 */
/* Before a switch: finds the members on the source that still use the switching topics. It comes
 * before the offsets are read, because a member commits when it leaves. */
#include "mirror/state/groups.h"

#include "wire/api_consumer_group_describe.h"
#include "wire/api_describe_groups.h"
#include "wire/api_share_group_describe.h"
#include "wire/api_streams_group_describe.h"
#include "wire/consumer_protocol.h"
#include "wire/reader.h"

enum { MEMBERS_NAMED = 3, SUBSCRIPTION_BYTES_MAX = 4 << 20 };

/* The members of one group that are in the way. */
struct users {
    const struct group_work *work;
    struct pass_group *group;
    struct slice topic; /* One that they use. Null: the group is rebalancing. */
    uint32_t count;
    struct text names;
};

static bool any_switches(struct users *users, const struct slice *names, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct pass_topic *topic = pass_topic_find(users->work, names[i]);
        if (topic != NULL) {
            users->topic = topic->name;
            return true;
        }
    }
    return false;
}

static void user_add(struct users *users, struct slice client_id, struct slice host)
{
    if (++users->count <= MEMBERS_NAMED)
        text_add(&users->names, "%s%.*s at %.*s", users->count > 1 ? ", " : "",
                 SLICE_PRINT(client_id), SLICE_PRINT(host));
}

/* ---- the four types: each judges one group of a response, and returns its error ---- */

/* During a rebalance the source shows no subscriptions. Every version begins as the first. */
static bool may_subscribe(struct users *users, struct slice metadata)
{
    struct consumer_protocol_subscription subscription;
    struct arena arena;
    struct reader reader;
    if (metadata.size < sizeof(int16_t))
        return true;
    arena_init(&arena, SUBSCRIPTION_BYTES_MAX);
    reader_init(&reader, metadata);
    (void)read_int16(&reader);
    bool may =
        consumer_protocol_subscription_decode(&reader, 0, &arena, &subscription) != ERROR_NONE ||
        any_switches(users, subscription.topics, subscription.topics_count);
    arena_done(&arena);
    return may;
}

static enum error classic_judge(struct users *users, const struct describe_groups_response *all)
{
    for (uint32_t i = 0; i < all->groups_count; i++) {
        const struct describe_groups_response_described_group *group = &all->groups[i];
        if (!slice_equals(group->group_id, users->group->id))
            continue;
        for (uint32_t k = 0; k < group->members_count; k++) {
            if (!slice_equals_text(group->protocol_type, "consumer"))
                users->group->has_hidden_members = true;
            else if (may_subscribe(users, group->members[k].member_metadata))
                user_add(users, group->members[k].client_id, group->members[k].client_host);
        }
        return error_from_kafka(group->error_code);
    }
    return ERROR_MALFORMED;
}

static bool is_assigned(struct users *users,
                        const struct consumer_group_describe_response_assignment *assignment)
{
    for (uint32_t i = 0; i < assignment->topic_partitions_count; i++)
        if (any_switches(users, &assignment->topic_partitions[i].topic_name, 1))
            return true;
    return false;
}

static enum error consumer_judge(struct users *users,
                                 const struct consumer_group_describe_response *all)
{
    for (uint32_t i = 0; i < all->groups_count; i++) {
        const struct consumer_group_describe_response_described_group *group = &all->groups[i];
        if (!slice_equals(group->group_id, users->group->id))
            continue;
        for (uint32_t k = 0; k < group->members_count; k++) {
            const struct consumer_group_describe_response_member *member = &group->members[k];
            if (any_switches(users, member->subscribed_topic_names,
                             member->subscribed_topic_names_count) ||
                is_assigned(users, &member->assignment) ||
                is_assigned(users, &member->target_assignment))
                user_add(users, member->client_id, member->client_host);
            else if (member->subscribed_topic_regex.size > 0 &&
                     member->target_assignment.topic_partitions_count == 0)
                users->group->has_hidden_members = true;
        }
        return error_from_kafka(group->error_code);
    }
    return ERROR_MALFORMED;
}

static enum error share_judge(struct users *users, const struct share_group_describe_response *all)
{
    for (uint32_t i = 0; i < all->groups_count; i++) {
        const struct share_group_describe_response_described_group *group = &all->groups[i];
        if (!slice_equals(group->group_id, users->group->id))
            continue;
        for (uint32_t k = 0; k < group->members_count; k++) {
            const struct share_group_describe_response_member *member = &group->members[k];
            if (any_switches(users, member->subscribed_topic_names,
                             member->subscribed_topic_names_count))
                user_add(users, member->client_id, member->client_host);
        }
        return error_from_kafka(group->error_code);
    }
    return ERROR_MALFORMED;
}

static bool topology_may_use(struct users *users,
                             const struct streams_group_describe_response_topology *topology)
{
    if (topology == NULL || topology->subtopologies_count == 0)
        return true;
    for (uint32_t i = 0; i < topology->subtopologies_count; i++) {
        const struct streams_group_describe_response_subtopology *part =
            &topology->subtopologies[i];
        if (any_switches(users, part->source_topics, part->source_topics_count) ||
            any_switches(users, part->repartition_sink_topics, part->repartition_sink_topics_count))
            return true;
        for (uint32_t k = 0; k < part->state_changelog_topics_count; k++)
            if (any_switches(users, &part->state_changelog_topics[k].name, 1))
                return true;
    }
    return false;
}

static enum error streams_judge(struct users *users,
                                const struct streams_group_describe_response *all)
{
    for (uint32_t i = 0; i < all->groups_count; i++) {
        const struct streams_group_describe_response_described_group *group = &all->groups[i];
        if (!slice_equals(group->group_id, users->group->id))
            continue;
        bool is_used = topology_may_use(users, group->topology);
        for (uint32_t k = 0; is_used && k < group->members_count; k++)
            user_add(users, group->members[k].client_id, group->members[k].client_host);
        return error_from_kafka(group->error_code);
    }
    return ERROR_MALFORMED;
}

/* ---- the requests ---- */

static enum error judge(struct users *users, const struct client_request *request)
{
    if (request->error != ERROR_NONE)
        return request->error;
    if (users->group->type == GROUP_CLASSIC)
        return classic_judge(users, request->response);
    if (users->group->type == GROUP_CONSUMER)
        return consumer_judge(users, request->response);
    return users->group->type == GROUP_SHARE ? share_judge(users, request->response)
                                             : streams_judge(users, request->response);
}

static void members_take(struct pass_run *run, const struct client_request *request)
{
    const struct group_work *work = run->work;
    for (struct pass_group *group = work->batch; group < work->batch_end; group++) {
        struct users users = {.work = work, .group = group};
        enum error error = group->is_empty ? ERROR_NONE : judge(&users, request);
        if (users.count > MEMBERS_NAMED)
            text_add(&users.names, " and %u more", users.count - MEMBERS_NAMED);
        if (error == ERROR_TOPIC_AUTHORIZATION_FAILED) /* It also reads topics of other users. */
            group->has_hidden_members = true;
        else if (error != ERROR_NONE)
            pass_group_fail(run, group, "members", error);
        else if (users.count > 0)
            pass_tell(run, PASS_OBSTACLE, "group %.*s has members on the source that %s%.*s: %s",
                      SLICE_PRINT(group->id),
                      slice_is_null(users.topic) ? "are rebalancing" : "use ",
                      SLICE_PRINT(users.topic), users.names.failed ? "" : users.names.bytes);
        text_done(&users.names);
    }
}

static void body_fill(void *body, enum group_type type, struct slice *ids, uint32_t count)
{
    if (type == GROUP_CLASSIC)
        *(struct describe_groups_request *)body =
            (struct describe_groups_request){.groups = ids, .groups_count = count};
    else if (type == GROUP_CONSUMER)
        *(struct consumer_group_describe_request *)body =
            (struct consumer_group_describe_request){.group_ids = ids, .group_ids_count = count};
    else if (type == GROUP_SHARE)
        *(struct share_group_describe_request *)body =
            (struct share_group_describe_request){.group_ids = ids, .group_ids_count = count};
    else
        *(struct streams_group_describe_request *)body =
            (struct streams_group_describe_request){.group_ids = ids, .group_ids_count = count};
}

static bool batch_check_await(struct pass_run *run)
{
    static const struct {
        int16_t key, version;
    } apis[GROUP_TYPE_COUNT] = {[GROUP_CLASSIC] = {API_DESCRIBE_GROUPS, 6},
                                [GROUP_CONSUMER] = {API_CONSUMER_GROUP_DESCRIBE, 1},
                                [GROUP_SHARE] = {API_SHARE_GROUP_DESCRIBE, 1},
                                [GROUP_STREAMS] = {API_STREAMS_GROUP_DESCRIBE, 0}};
    const struct group_work *work = run->work;
    enum group_type type = work->batch->type;
    struct client_request *request =
        pass_request(run, run->source, apis[type].key, apis[type].version);
    struct slice *ids = pass_array(run, &request->arena, PASS_BATCH_GROUPS, sizeof *ids);
    uint32_t count = 0;
    if (ids == NULL)
        return false;
    for (const struct pass_group *group = work->batch; group < work->batch_end; group++)
        if (!group->is_empty)
            ids[count++] = group->id;
    body_fill(request->body, type, ids, count);
    request->target = client_to_node(work->batch->node_id);
    if (count > 0)
        pass_send(run, request);
    if (!pass_answers_await(run))
        return false;
    members_take(run, request);
    return request->error == ERROR_NONE;
}

bool pass_members_check_await(struct pass_run *run)
{
    while (pass_batch_next(run, PASS_BATCH_GROUPS))
        if (!batch_check_await(run))
            return false;
    return run->pass->obstacles.size == 0 && run->pass->error == ERROR_NONE;
}
