/* SPDX-License-Identifier: Apache-2.0 */
/* Share groups through their requests, with the node's own share coordinator behind them. */
#include "base/memory.h"
#include "group/group.h"
#include "group/share/requests.h"
#include "handle/memory_sweep.h"
#include "handle/share/share_state.h"
#include "secure/acl.h"
#include "tests/test.h"
#include "wire/api_create_acls.h"
#include "wire/api_delete_groups.h"
#include "wire/api_describe_share_group_offsets.h"

#include <stdio.h>

static const char *user; /* NULL: the node itself asks. */

static void prepare(struct broker_fixture *f)
{
    user = NULL;
    fixture_raise_level(f);
    assert_true(group_coordinator_change_over(f->broker.groups));
    fixture_set(f, "offsets.topic.num.partitions", "1");
    fixture_set(f, "share.coordinator.state.topic.num.partitions", "2");
    fixture_topic(f, "jobs", 2);
    (void)group_coordinator_check(f->broker.groups, slice_of("g"));
    simulated_executor_run_for(f->executor, 100);
}

static void reload(struct broker_fixture *f)
{
    group_coordinator_resigned(f->broker.groups, 0);
    group_coordinator_elected(f->broker.groups, 0);
    simulated_executor_run_for(f->executor, 1000);
}

static bool is_answered(void *context)
{
    return ((const struct exchange *)context)->done > 0;
}

static void *answer_of(struct broker_fixture *f, struct exchange *exchange)
{
    assert_true(simulated_executor_run_until(f->executor, is_answered, exchange, 30000));
    return exchange_answer(exchange);
}

static void *ask(struct broker_fixture *f, struct exchange *exchange)
{
    if (user != NULL)
        exchange->request.requester = (struct requester){.principal = slice_of(user),
                                                         .client_host = slice_of("/10.0.0.7"),
                                                         .listener_name = "OUTSIDE",
                                                         .peer_node_id = PEER_CLIENT};
    exchange_start(f, exchange);
    return answer_of(f, exchange);
}

static enum error end(struct exchange *exchange, int16_t code)
{
    exchange_done(exchange);
    return error_from_kafka(code);
}

struct member {
    const char *id;
    int32_t epoch, interval_ms;
    uint32_t partitions; /* A bit for each. */
};

static void fill_join(struct broker_fixture *f, struct arena *arena, void *argument)
{
    struct share_group_heartbeat_request *body = argument;
    (void)f;
    body->group_id = slice_of("g");
    body->member_id = slice_of("a");
    body->subscribed_topic_names = arena_allocate(arena, sizeof(struct slice));
    body->subscribed_topic_names[0] = slice_of("jobs");
    body->subscribed_topic_names_count = 1;
}

static enum error beat(struct broker_fixture *f, struct member *member)
{
    struct exchange exchange;
    struct share_group_heartbeat_request *body =
        exchange_begin(f, &exchange, API_SHARE_GROUP_HEARTBEAT, 1);
    if (member->epoch == 0)
        fill_join(f, &exchange.arena, body);
    body->group_id = slice_of("g");
    body->member_id = slice_of(member->id);
    body->member_epoch = member->epoch;
    const struct share_group_heartbeat_response *answer = ask(f, &exchange);
    if (answer->error_code == 0) {
        member->epoch = answer->member_epoch;
        member->interval_ms = answer->heartbeat_interval_ms;
    }
    member->partitions = answer->assignment != NULL ? 0 : member->partitions;
    if (answer->assignment != NULL && answer->assignment->topic_partitions_count > 0) {
        for (uint32_t i = 0; i < answer->assignment->topic_partitions->partitions_count; i++)
            member->partitions |= 1U << answer->assignment->topic_partitions->partitions[i];
    }
    return end(&exchange, answer->error_code);
}

/* Beats as a client does until the member has these partitions. Gives the time that took. */
static int64_t beat_until(struct broker_fixture *f, struct member *member, uint32_t partitions)
{
    int64_t began_ms = executor_monotonic_ms(f->broker.executor);
    for (int i = 0; i < 50; i++) {
        assert_int_equal(beat(f, member), ERROR_NONE);
        if (member->partitions == partitions)
            break;
        simulated_executor_run_for(f->executor, member->interval_ms);
    }
    assert_int_equal(member->partitions, partitions);
    return executor_monotonic_ms(f->broker.executor) - began_ms;
}

static void leave(struct broker_fixture *f, struct member *member)
{
    member->epoch = -1;
    assert_int_equal(beat(f, member), ERROR_NONE);
    *member = (struct member){.id = member->id};
}

/* Partition 1 of "jobs" is to start at 3. */
static void fill_alter(struct broker_fixture *f, struct arena *arena, void *argument)
{
    struct alter_share_group_offsets_request *body = argument;
    (void)f;
    body->group_id = slice_of("g");
    body->topics_count = 1;
    body->topics = arena_allocate(arena, sizeof *body->topics);
    body->topics->topic_name = slice_of("jobs");
    body->topics->partitions_count = 1;
    body->topics->partitions = arena_allocate(arena, sizeof *body->topics->partitions);
    body->topics->partitions->partition_index = 1;
    body->topics->partitions->start_offset = 3;
}

static int16_t alter_error(const void *argument)
{
    const struct alter_share_group_offsets_response *answer = argument;
    if (answer->error_code != 0 || answer->responses_count == 0)
        return answer->error_code;
    return answer->responses->partitions->error_code;
}

/* A NULL topic: none at all. */
static enum error alter(struct broker_fixture *f, const char *topic, int32_t index, int64_t start)
{
    struct exchange exchange;
    struct alter_share_group_offsets_request *body =
        exchange_begin(f, &exchange, API_ALTER_SHARE_GROUP_OFFSETS, 0);
    fill_alter(f, &exchange.arena, body);
    body->topics_count = topic != NULL;
    body->topics->topic_name = slice_of(topic);
    body->topics->partitions->partition_index = index;
    body->topics->partitions->start_offset = start;
    return end(&exchange, alter_error(ask(f, &exchange)));
}

static void fill_delete(struct broker_fixture *f, struct arena *arena, void *argument)
{
    struct delete_share_group_offsets_request *body = argument;
    (void)f;
    body->group_id = slice_of("g");
    body->topics_count = 1;
    body->topics = arena_allocate(arena, sizeof *body->topics);
    body->topics->topic_name = slice_of("jobs");
}

static int16_t delete_error(const void *argument)
{
    const struct delete_share_group_offsets_response *answer = argument;
    return (int16_t)(answer->error_code != 0 ? answer->error_code : answer->responses->error_code);
}

static enum error delete_offsets(struct broker_fixture *f)
{
    struct exchange exchange;
    void *body = exchange_begin(f, &exchange, API_DELETE_SHARE_GROUP_OFFSETS, 0);
    fill_delete(f, &exchange.arena, body);
    return end(&exchange, delete_error(ask(f, &exchange)));
}

static void fill_delete_group(struct broker_fixture *f, struct arena *arena, void *argument)
{
    struct delete_groups_request *body = argument;
    (void)f;
    body->groups_names = arena_allocate(arena, sizeof(struct slice));
    body->groups_names[0] = slice_of("g");
    body->groups_names_count = 1;
}

static int16_t delete_group_error(const void *answer)
{
    return ((const struct delete_groups_response *)answer)->results->error_code;
}

static enum error delete_group(struct broker_fixture *f)
{
    struct exchange exchange;
    void *body = exchange_begin(f, &exchange, API_DELETE_GROUPS, 2);
    fill_delete_group(f, &exchange.arena, body);
    return end(&exchange, delete_group_error(ask(f, &exchange)));
}

static void fill_offsets(struct broker_fixture *f, struct arena *arena, void *argument)
{
    struct describe_share_group_offsets_request *body = argument;
    (void)f;
    body->groups_count = 1;
    body->groups = arena_allocate(arena, sizeof *body->groups);
    body->groups->group_id = slice_of("g");
}

/* "TOPIC/PARTITION=START+LAG ...", or the error's name. A topic is asked for its partition 1. */
static const char *offsets(struct broker_fixture *f, const char *named)
{
    static char text[256];
    struct exchange exchange;
    struct describe_share_group_offsets_request *body =
        exchange_begin(f, &exchange, API_DESCRIBE_SHARE_GROUP_OFFSETS, 1);
    struct describe_share_group_offsets_request_topic asked = {
        .topic_name = slice_of(named), .partitions = (int32_t[]){1}, .partitions_count = 1};
    fill_offsets(f, &exchange.arena, body);
    body->groups->topics = named == NULL ? NULL : &asked;
    body->groups->topics_count = named != NULL;
    const struct describe_share_group_offsets_response *answer = ask(f, &exchange);
    int16_t code = answer->groups->error_code;
    int at = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < answer->groups->topics_count; i++) {
        const struct describe_share_group_offsets_response_topic *topic =
            &answer->groups->topics[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            at += snprintf(
                text + at, sizeof text - (size_t)at, "%s%.*s/%d=%lld+%lld", at > 0 ? " " : "",
                SLICE_PRINT(topic->topic_name), topic->partitions[k].partition_index,
                (long long)topic->partitions[k].start_offset, (long long)topic->partitions[k].lag);
            if (topic->partitions[k].error_code != 0)
                code = topic->partitions[k].error_code;
        }
    }
    enum error error = end(&exchange, code);
    return error == ERROR_NONE ? text : error_name(error);
}

static void fill_describe(struct broker_fixture *f, struct arena *arena, void *argument)
{
    struct share_group_describe_request *body = argument;
    (void)f;
    body->group_ids = arena_allocate(arena, sizeof(struct slice));
    body->group_ids[0] = slice_of("g");
    body->group_ids_count = 1;
}

/* "STATE MEMBER:PARTITIONS ...", or the error's name. */
static const char *describe(struct broker_fixture *f)
{
    static char text[256];
    struct exchange exchange;
    void *body = exchange_begin(f, &exchange, API_SHARE_GROUP_DESCRIBE, 1);
    fill_describe(f, &exchange.arena, body);
    const struct share_group_describe_response *answer = ask(f, &exchange);
    int at = snprintf(text, sizeof text, "%.*s", SLICE_PRINT(answer->groups->group_state));
    for (uint32_t i = 0; i < answer->groups->members_count; i++) {
        const struct share_group_describe_response_member *member = &answer->groups->members[i];
        at += snprintf(text + at, sizeof text - (size_t)at, " %.*s:%u",
                       SLICE_PRINT(member->member_id),
                       member->assignment.topic_partitions_count == 0
                           ? 0
                           : member->assignment.topic_partitions->partitions_count);
    }
    enum error error = end(&exchange, answer->groups->error_code);
    return error == ERROR_NONE ? text : error_name(error);
}

static void ignore(struct state_request *request)
{
    (void)request;
}

/* The share coordinator's state for a partition of "jobs"; -2: nothing. */
static int64_t stored_start(struct broker_fixture *f, int32_t index)
{
    struct state_request request = {
        .operation = STATE_READ,
        .key = {slice_of("g"), catalog_topic_find(f->broker.catalog, slice_of("jobs"))->id, index},
        .value.leader_epoch = -1,
        .done = ignore};
    (void)state_request_start(f->broker.share_state->coordinator, &request);
    simulated_executor_run_until_idle(f->executor);
    assert_true(request.error == ERROR_NONE || request.error == ERROR_INVALID_REQUEST);
    return request.error == ERROR_NONE ? request.value.start_offset : -2;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_member_gets_partitions_soon_after_they_have_state)
{
    struct broker_fixture *f = *state;
    struct member a = {.id = "a"}, b = {.id = "b"}, c = {.id = "c"};
    prepare(f);
    assert_int_equal(beat(f, &a), ERROR_NONE);
    assert_int_equal(a.epoch, 2);
    assert_int_equal(a.partitions, 0);
    assert_true(beat_until(f, &a, 3) < 300);
    assert_int_equal(a.interval_ms, 5000);
    assert_int_equal(stored_start(f, 1), -1);
    beat_until(f, &b, 2);
    beat_until(f, &a, 1);
    reload(f);
    assert_string_equal(describe(f), "Stable a:1 b:1");
    assert_int_equal(beat(f, &c), ERROR_NONE);
    assert_int_not_equal(c.partitions, 0);
    assert_int_equal(c.interval_ms, 5000); /* The load has found that the state is there. */
    leave(f, &c);
    simulated_executor_run_for(f->executor, 50000);
    assert_string_equal(describe(f), "Empty");
    assert_int_equal(beat(f, &a), ERROR_UNKNOWN_MEMBER_ID);
}

TEST(heartbeats_are_checked)
{
    struct broker_fixture *f = *state;
    prepare(f);
    assert_int_equal(beat(f, &(struct member){.id = "a", .epoch = 2}), ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(beat(f, &(struct member){.id = ""}), ERROR_INVALID_REQUEST);
    assert_int_equal(beat(f, &(struct member){.id = "a", .epoch = -2}), ERROR_INVALID_REQUEST);
    assert_int_equal(beat(f, &(struct member){.id = "0123456789012345678901234567890123456"}),
                     ERROR_INVALID_REQUEST);
    assert_string_equal(describe(f), "GROUP_ID_NOT_FOUND");
    struct member a = {.id = "a"};
    beat_until(f, &a, 3);
    struct member late = {.id = "a", .epoch = 2}; /* The answer with the partitions was lost. */
    assert_int_equal(beat(f, &late), ERROR_NONE);
    assert_int_equal(late.partitions, 3);
    late.epoch++;
    assert_int_equal(beat(f, &late), ERROR_FENCED_MEMBER_EPOCH);
}

/* KAFKA-20742 */
TEST(added_partitions_start_at_their_first_record)
{
    struct broker_fixture *f = *state;
    struct member a = {.id = "a"};
    prepare(f);
    beat_until(f, &a, 3);
    struct catalog_command command = {
        .kind = CATALOG_PARTITIONS_ADD,
        .topic_id = catalog_topic_find(f->broker.catalog, slice_of("jobs"))->id,
        .expected_count = 2,
        .assignments = &(struct catalog_assignment){.replicas = {1}, .replica_count = 1},
        .assignment_count = 1};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    reload(f);
    assert_true(beat_until(f, &a, 7) < 300);
    assert_string_equal(offsets(f, NULL), "jobs/0=-1+-1 jobs/1=-1+-1 jobs/2=0+0");
    /* A new topic of the same name is new to the group. */
    command.kind = CATALOG_TOPIC_DELETE;
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    fixture_topic(f, "jobs", 1);
    beat_until(f, &a, 1);
    assert_string_equal(offsets(f, NULL), "jobs/0=-1+-1");
}

TEST(offsets_are_set_and_deleted_in_an_empty_group)
{
    struct broker_fixture *f = *state;
    struct member a = {.id = "a"};
    prepare(f);
    fixture_append(f, "jobs", 1, 10, -1);
    assert_int_equal(delete_offsets(f), ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(alter(f, NULL, 0, 0), ERROR_NONE);
    reload(f);
    assert_string_equal(describe(f), "Empty");
    assert_int_equal(delete_offsets(f), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(alter(f, "none", 0, 0), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(alter(f, "jobs", 2, 0), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(alter(f, "jobs", 0, -2), ERROR_INVALID_REQUEST);
    assert_string_equal(offsets(f, "jobs"), "jobs/1=-1+-1");
    assert_int_equal(alter(f, "jobs", 1, 7), ERROR_NONE);
    assert_int_equal(alter(f, "jobs", 1, 4), ERROR_NONE);
    reload(f);
    assert_true(beat_until(f, &a, 3) < 50);
    assert_string_equal(offsets(f, NULL), "jobs/0=-1+-1 jobs/1=4+6");
    assert_string_equal(offsets(f, "none"), "none/1=-1+-1");
    assert_int_equal(alter(f, "jobs", 1, 0), ERROR_NON_EMPTY_GROUP);
    assert_int_equal(delete_offsets(f), ERROR_NON_EMPTY_GROUP);
    assert_int_equal(delete_group(f), ERROR_NON_EMPTY_GROUP);
    leave(f, &a);
    assert_int_equal(delete_offsets(f), ERROR_NONE);
    assert_int_equal(stored_start(f, 1), -2);
    reload(f);
    assert_string_equal(offsets(f, NULL), "");
    assert_int_equal(alter(f, "jobs", 1, 7), ERROR_NONE);
    assert_int_equal(delete_group(f), ERROR_NONE);
    assert_int_equal(stored_start(f, 0), -2);
    assert_int_equal(stored_start(f, 1), -2);
    reload(f);
    assert_string_equal(describe(f), "GROUP_ID_NOT_FOUND");
}

TEST(nobody_joins_while_offsets_change)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    prepare(f);
    void *body = exchange_begin(f, &exchange, API_ALTER_SHARE_GROUP_OFFSETS, 0);
    fill_alter(f, &exchange.arena, body);
    f->proposals_wait = true; /* The state topic is not made yet. */
    exchange_start(f, &exchange);
    assert_int_equal(beat(f, &(struct member){.id = "a"}), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(delete_group(f), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(end(&exchange, alter_error(answer_of(f, &exchange))),
                     ERROR_COORDINATOR_NOT_AVAILABLE);
    /* Members wait as long, and ask less and less often. */
    struct member a = {.id = "a"};
    for (int i = 0; i < 20; i++, simulated_executor_run_for(f->executor, a.interval_ms))
        assert_int_equal(beat(f, &a), ERROR_NONE);
    assert_int_equal(a.partitions, 0);
    assert_int_equal(a.interval_ms, 5000);
    fixture_propose_waiting(f);
    beat_until(f, &a, 3);
}

static void prepare_offsets(struct broker_fixture *f)
{
    prepare(f);
    fixture_append(f, "jobs", 1, 10, -1);
    assert_int_equal(alter(f, "jobs", 1, 7), ERROR_NONE);
}

/* The group's coordinator is replaced after each step of a request in turn. The group then shows
 * the old offsets or the new ones, and the next member gets partitions that have that state. */
static void fail_over_during(enum api_key key, int16_t (*error_of)(const void *answer),
                             void (*fill)(struct broker_fixture *, struct arena *, void *),
                             const char *changed)
{
    for (int steps = 0, is_complete = 0; !is_complete; steps++) {
        void *state;
        struct exchange exchange;
        assert_int_equal(broker_fixture_setup(&state), 0);
        struct broker_fixture *f = state;
        prepare_offsets(f);
        void *body = exchange_begin(f, &exchange, (int16_t)key, 0);
        fill(f, &exchange.arena, body);
        exchange_start(f, &exchange);
        for (int i = 0; i < steps && exchange.done == 0; i++)
            assert_true(simulated_executor_step(f->executor));
        is_complete = exchange.done;
        group_coordinator_resigned(f->broker.groups, 0);
        enum error error = end(&exchange, error_of(answer_of(f, &exchange)));
        assert_true(error == ERROR_NONE || error_is_retriable(error));
        reload(f);
        beat_until(f, &(struct member){.id = "a"}, 3);
        const char *found = offsets(f, "jobs");
        if (error == ERROR_NONE || strcmp(found, "jobs/1=7+3") != 0)
            assert_string_equal(found, changed);
        assert_true(stored_start(f, 0) == -1 && stored_start(f, 1) != -2);
        assert_int_equal(broker_fixture_teardown(&state), 0);
    }
}

TEST_WITH(an_interrupted_change_is_finished_or_without_effect, NULL, NULL)
{
    fail_over_during(API_ALTER_SHARE_GROUP_OFFSETS, alter_error, fill_alter, "jobs/1=3+7");
    fail_over_during(API_DELETE_SHARE_GROUP_OFFSETS, delete_error, fill_delete, "jobs/1=-1+-1");
    fail_over_during(API_DELETE_GROUPS, delete_group_error, fill_delete_group, "jobs/1=-1+-1");
}

static void allow(struct broker_fixture *f, int8_t resource, const char *name, int8_t operation)
{
    struct exchange exchange;
    struct create_acls_request_acl_creation rule = {
        resource, slice_of(name), ACL_LITERAL, slice_of(user), slice_of("*"), operation, ACL_ALLOW};
    struct create_acls_request *body = exchange_begin(f, &exchange, API_CREATE_ACLS, 3);
    *body = (struct create_acls_request){.creations = &rule, .creations_count = 1};
    const struct create_acls_response *answer = exchange_run(f, &exchange);
    assert_int_equal(end(&exchange, answer->results->error_code), ERROR_NONE);
}

TEST(access_rules_apply)
{
    struct broker_fixture *f = *state;
    struct member a = {.id = "a"};
    prepare_offsets(f);
    beat_until(f, &a, 3);
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    user = "User:ann";
    assert_int_equal(beat(f, &(struct member){.id = "b"}), ERROR_GROUP_AUTHORIZATION_FAILED);
    assert_int_equal(alter(f, "jobs", 1, 0), ERROR_GROUP_AUTHORIZATION_FAILED);
    assert_string_equal(offsets(f, NULL), "GROUP_AUTHORIZATION_FAILED");
    assert_string_equal(describe(f), "GROUP_AUTHORIZATION_FAILED");
    allow(f, ACL_GROUP, "g", ACL_READ);
    assert_int_equal(beat(f, &(struct member){.id = "b"}), ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_string_equal(describe(f), "TOPIC_AUTHORIZATION_FAILED");
    assert_string_equal(offsets(f, NULL), "");
    assert_string_equal(offsets(f, "jobs"), "TOPIC_AUTHORIZATION_FAILED");
    leave(f, &a);
    allow(f, ACL_TOPIC, "jobs", ACL_DESCRIBE);
    assert_int_equal(alter(f, "jobs", 1, 0), ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(delete_offsets(f), ERROR_GROUP_AUTHORIZATION_FAILED);
    allow(f, ACL_GROUP, "g", ACL_DELETE);
    assert_int_equal(delete_offsets(f), ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_string_equal(offsets(f, "jobs"), "jobs/1=7+3");
    allow(f, ACL_TOPIC, "jobs", ACL_READ);
    assert_int_equal(alter(f, "jobs", 1, 0), ERROR_NONE);
    assert_int_equal(delete_offsets(f), ERROR_NONE);
}

static void prepare_member(struct broker_fixture *f)
{
    prepare_offsets(f);
    beat_until(f, &(struct member){.id = "b"}, 3);
}

static int16_t heartbeat_error(const void *answer)
{
    return ((const struct share_group_heartbeat_response *)answer)->error_code;
}

static int16_t describe_error(const void *answer)
{
    return ((const struct share_group_describe_response *)answer)->groups->error_code;
}

static int16_t offsets_error(const void *answer)
{
    return ((const struct describe_share_group_offsets_response *)answer)->groups->error_code;
}

#define SWEEP(key, ...)                                                                            \
    sweep_handler(&(struct swept){key, api_find(key)->version_max, false, false, __VA_ARGS__})

TEST_WITH(requests_survive_each_refused_allocation, NULL, NULL)
{
    SWEEP(API_SHARE_GROUP_HEARTBEAT, prepare_member, fill_join, heartbeat_error);
    SWEEP(API_SHARE_GROUP_DESCRIBE, prepare_member, fill_describe, describe_error);
    SWEEP(API_DESCRIBE_SHARE_GROUP_OFFSETS, prepare_offsets, fill_offsets, offsets_error);
    SWEEP(API_ALTER_SHARE_GROUP_OFFSETS, prepare_offsets, fill_alter, alter_error);
    SWEEP(API_DELETE_SHARE_GROUP_OFFSETS, prepare_offsets, fill_delete, delete_error);
    SWEEP(API_DELETE_GROUPS, prepare_offsets, fill_delete_group, delete_group_error);
}

/* The first join starts work that no request waits for; then the group is loaded. */
TEST_WITH(a_first_join_survives_each_refused_allocation, NULL, NULL)
{
    for (long countdown = 0, fired = 1; fired; countdown++) {
        struct exchange exchange;
        assert_int_equal(broker_fixture_setup(state), 0);
        struct broker_fixture *f = *state;
        prepare_offsets(f);
        assert_int_equal(delete_group(f), ERROR_NONE);
        void *body = exchange_begin(f, &exchange, API_SHARE_GROUP_HEARTBEAT, 1);
        fill_join(f, &exchange.arena, body);
        exchange_encode(&exchange);
        memory_fault_arm(countdown);
        handle_start(&exchange.request);
        simulated_executor_run_for(f->executor, 1000);
        reload(f);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(exchange.done, 1);
        exchange_done(&exchange);
        beat_until(f, &(struct member){.id = "a"}, 3);
        assert_int_equal(stored_start(f, 1), -1);
        assert_int_equal(broker_fixture_teardown(state), 0);
    }
}
