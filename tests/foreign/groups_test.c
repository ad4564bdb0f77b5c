/* SPDX-License-Identifier: Apache-2.0 */
/* Groups and their members on brokers of every release. */
#include "cluster_fixture.h"

#include "base/memory.h"
#include "client/assignor.h"
#include "client/group_list.h"
#include "client/member.h"
#include "tests/test.h"
#include "wire/api_alter_share_group_offsets.h"
#include "wire/api_consumer_group_describe.h"
#include "wire/api_describe_share_group_offsets.h"
#include "wire/api_join_group.h"
#include "wire/api_leave_group.h"
#include "wire/api_list_groups.h"
#include "wire/api_offset_commit.h"
#include "wire/api_share_fetch.h"
#include "wire/api_share_group_describe.h"
#include "wire/api_share_group_heartbeat.h"
#include "wire/api_streams_group_describe.h"
#include "wire/api_sync_group.h"

#define assert_ok(call) assert_int_equal(call, ERROR_NONE)
#define FOR_RELEASES(release)                                                                      \
    for (enum fake_release release = KAFKA_0_11; release <= KAFKA_NEWEST; release++)
#define ONE(array) (array##_count = 1, (array) = zeroed(call, sizeof *(array)))

enum { COMMITTED = 42, SHARE_START = 7, MEMBERS = MEMBERS_AFAR_MAX + 1 };

/* The coordinators know the classic group "billing" and the share group "queue". */
static struct world {
    int32_t session_min_ms, session_ms;
    bool joins_wait;
    bool is_follower; /* Then the leader assigns partition `given`. */
    int32_t given;
    uint32_t join_lane, heartbeat_lane;
    bool has_left;
    bool forbids_no_topic;
    uint32_t share_members, share_joins;
    int64_t acquired_last;
    uint32_t partitions, assignments, ended, failed;
} world;

/* ---- the coordinators ---- */

static void *zeroed(struct call *call, size_t size)
{
    void *item = arena_allocate(&call->arena, size);
    assert_non_null(item);
    return item;
}

static int16_t unless_named(struct slice id, const char *name)
{
    return error_to_kafka(slice_equals_text(id, name) ? ERROR_NONE : ERROR_GROUP_ID_NOT_FOUND);
}

static void describe_serve(struct call *call, const struct describe_groups_request *request,
                           struct describe_groups_response *response)
{
    int16_t code = unless_named(request->groups[0], "billing");
    ONE(response->groups)->group_state = slice_of(code == 0 ? "Stable" : "Dead");
    response->groups->error_code = (int16_t)(call->version < 6 ? 0 : code);
}

static void fetch_serve(struct call *call, const struct offset_fetch_request *request,
                        struct offset_fetch_response *response)
{
    if (call->version < 8) {
        if (!slice_equals_text(request->group_id, "billing"))
            return;
        ONE(response->topics)->name = slice_of("orders");
        ONE(response->topics->partitions)->committed_offset = COMMITTED;
        response->topics->partitions->partition_index =
            request->topics == NULL ? 0 : request->topics->partition_indexes[0];
        return;
    }
    const struct offset_fetch_request_topics *asked = request->groups->topics;
    struct offset_fetch_response_group *group = ONE(response->groups);
    if (!slice_equals_text(request->groups->group_id, "billing"))
        return;
    ONE(group->topics)->name = slice_of("orders");
    ONE(group->topics->partitions)->committed_offset = COMMITTED;
    group->topics->partitions->partition_index = asked == NULL ? 0 : asked->partition_indexes[0];
}

static enum error join_serve(struct call *call, const struct join_group_request *request,
                             struct join_group_response *response)
{
    world.join_lane = call->lane;
    world.session_ms = request->session_timeout_ms;
    response->member_id = slice_of("me");
    response->protocol_name = slice_of(ASSIGNOR_NAME);
    if (request->session_timeout_ms < world.session_min_ms)
        response->error_code = error_to_kafka(ERROR_INVALID_SESSION_TIMEOUT);
    else if (call->version >= 4 && request->member_id.size == 0)
        response->error_code = error_to_kafka(ERROR_MEMBER_ID_REQUIRED);
    else if (world.joins_wait)
        return ERROR_PENDING;
    response->generation_id = 1;
    response->leader = slice_of(world.is_follower ? "other" : "me");
    ONE(response->members)->member_id = response->member_id;
    response->members->metadata = request->protocols->metadata;
    return ERROR_NONE;
}

static void sync_serve(const struct sync_group_request *request,
                       struct sync_group_response *response)
{
    static uint8_t given[] = "\0\0\0\0\0\1\0\6orders\0\0\0\1\0\0\0\0\xff\xff\xff\xff";
    given[sizeof given - 6] = (uint8_t)world.given;
    response->assignment =
        world.is_follower ? slice_from(given, sizeof given - 1) : request->assignments->assignment;
}

static void share_heartbeat_serve(const struct share_group_heartbeat_request *request,
                                  struct share_group_heartbeat_response *response)
{
    if (request->member_epoch < 0) {
        world.share_members--;
    } else if (world.forbids_no_topic &&
               !slice_equals_text(request->subscribed_topic_names[0], "orders")) {
        response->error_code = error_to_kafka(ERROR_TOPIC_AUTHORIZATION_FAILED);
    } else {
        world.share_members++;
        world.share_joins++;
    }
}

static void typed_serve(struct call *call, const void *request, void *response)
{
    const struct share_group_describe_request *describe = request;
    struct share_group_describe_response *share = response;
    struct consumer_group_describe_response *consumer = response;
    struct streams_group_describe_response *streams = response;
    struct describe_share_group_offsets_response *starts = response;
    struct share_fetch_response *fetched = response;
    int16_t missing = error_to_kafka(ERROR_GROUP_ID_NOT_FOUND);
    if (call->api->key == API_SHARE_GROUP_DESCRIBE) {
        ONE(share->groups)->error_code = unless_named(describe->group_ids[0], "queue");
    } else if (call->api->key == API_CONSUMER_GROUP_DESCRIBE) {
        ONE(consumer->groups)->error_code = missing;
    } else if (call->api->key == API_STREAMS_GROUP_DESCRIBE) {
        ONE(streams->groups)->error_code = missing;
    } else if (call->api->key == API_DESCRIBE_SHARE_GROUP_OFFSETS) {
        ONE(starts->groups);
        ONE(starts->groups->topics)->topic_name = slice_of("orders");
        ONE(starts->groups->topics->partitions)->start_offset = SHARE_START;
    } else if (call->api->key == API_SHARE_GROUP_HEARTBEAT) {
        share_heartbeat_serve(request, response);
    } else if (call->api->key == API_SHARE_FETCH) {
        ONE(fetched->responses);
        ONE(fetched->responses->partitions);
        ONE(fetched->responses->partitions->acquired_records)->last_offset = world.acquired_last;
    }
}

static enum error serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                        const void *request, void *response)
{
    const struct leave_group_request *leave = request;
    struct list_groups_response *listing = response;
    struct offset_commit_response *commit = response;
    (void)f;
    if (call->api->key == API_JOIN_GROUP)
        return join_serve(call, request, response);
    if (call->api->key == API_DESCRIBE_GROUPS) {
        describe_serve(call, request, response);
    } else if (call->api->key == API_OFFSET_FETCH) {
        fetch_serve(call, request, response);
    } else if (call->api->key == API_SYNC_GROUP) {
        sync_serve(request, response);
    } else if (call->api->key == API_HEARTBEAT) {
        world.heartbeat_lane = call->lane;
    } else if (call->api->key == API_LEAVE_GROUP) {
        world.has_left = slice_equals_text(
            call->version < 3 ? leave->member_id : leave->members->member_id, "me");
    } else if (call->api->key == API_LIST_GROUPS) {
        ONE(listing->groups)->group_id = slice_of(broker->id == 3 ? "audit" : "billing");
    } else if (call->api->key == API_OFFSET_COMMIT) {
        ONE(commit->topics);
        ONE(commit->topics->partitions)->error_code = error_to_kafka(ERROR_GROUP_ID_NOT_FOUND);
    } else {
        typed_serve(call, request, response);
    }
    return ERROR_NONE;
}

static struct cluster_fixture *reopen(void **state, enum fake_release release)
{
    struct cluster_fixture *f = *state;
    cluster_fixture_close(f);
    world = (struct world){0};
    f->truth = (struct fake_view){0};
    f->serve = serve;
    assert_ok(cluster_fixture_open(f, release));
    (void)cluster_fixture_topic(f, "orders", 2);
    memset(f->requests, 0, sizeof f->requests);
    return f;
}

/* ---- descriptions and offsets ---- */

static enum error type_of(struct cluster_fixture *f, const char *group, enum group_type *ret_type)
{
    struct client_request request;
    client_request_init(&request, f->broker, SLICE_NULL, API_DESCRIBE_GROUPS,
                        DESCRIBE_GROUPS_VERSION);
    enum error error = client_group_describe_fill(&request, slice_of(group))
                           ? cluster_fixture_run(f, &request)
                           : ERROR_OUT_OF_MEMORY;
    *ret_type = client_group_type(&request);
    client_request_done(&request);
    return error;
}

/* The offset of one partition, or with -1 of the first. `ret_offset` is -1 if there is none. */
static enum error position_of(struct cluster_fixture *f, const char *group, int32_t partition,
                              int64_t *ret_offset)
{
    struct client_request request;
    struct slice topic = partition < 0 ? SLICE_NULL : slice_of("orders");
    client_request_init(&request, f->broker, SLICE_NULL, API_OFFSET_FETCH, OFFSET_FETCH_VERSION);
    enum error error = client_group_positions_fill(&request, slice_of(group), topic, partition)
                           ? cluster_fixture_run(f, &request)
                           : ERROR_OUT_OF_MEMORY;
    *ret_offset = -1;
    if (error == ERROR_NONE) {
        const struct offset_fetch_response_topics *first = client_group_offsets(&request)->topics;
        assert_true(slice_equals_text(first->name, "orders"));
        assert_int_equal(first->partitions->partition_index, partition < 0 ? 0 : partition);
        *ret_offset = first->partitions->committed_offset;
    }
    client_request_done(&request);
    return error == ERROR_GROUP_ID_NOT_FOUND ? ERROR_NONE : error;
}

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

TEST(every_release_describes_groups_and_their_offsets)
{
    FOR_RELEASES(release)
    {
        struct cluster_fixture *f = reopen(state, release);
        bool has_queues = release == KAFKA_NEWEST;
        enum group_type type;
        int64_t offset;
        assert_ok(type_of(f, "billing", &type));
        assert_int_equal(type, GROUP_CLASSIC);
        assert_int_equal(type_of(f, "absent", &type), ERROR_GROUP_ID_NOT_FOUND);
        assert_int_equal(type_of(f, "queue", &type),
                         has_queues ? ERROR_NONE : ERROR_GROUP_ID_NOT_FOUND);
        assert_int_equal(type, has_queues ? GROUP_SHARE : GROUP_CLASSIC);
        for (int32_t partition = -1; partition < 2; partition++) {
            assert_ok(position_of(f, "billing", partition, &offset));
            assert_int_equal(offset, COMMITTED);
        }
        assert_ok(position_of(f, "absent", -1, &offset));
        assert_int_equal(offset, -1);
        assert_int_equal(f->requests[API_DESCRIBE_SHARE_GROUP_OFFSETS], 0);
        assert_ok(position_of(f, "queue", -1, &offset));
        assert_int_equal(offset, has_queues ? SHARE_START : -1);
    }
}

static void count_call(void *context)
{
    ++*(uint32_t *)context;
}

static void list_run(struct cluster_fixture *f, struct client_group_list *list)
{
    uint32_t calls = 0;
    client_group_list_done(list);
    *list = (struct client_group_list){.done = count_call, .context = &calls};
    client_group_list_start(list, f->broker, SLICE_NULL, 1000);
    simulated_executor_run_for(f->executor, 3000);
    assert_int_equal(calls, 1);
    list->context = NULL;
}

TEST(a_listing_asks_every_broker)
{
    struct cluster_fixture *f = reopen(state, KAFKA_0_11);
    struct client_group_list list = {0};
    list_run(f, &list);
    assert_ok(list.error);
    assert_int_equal(list.count, 2);
    assert_true(client_group_list_has(&list, slice_of("audit")));
    f->brokers[2].hangs = true;
    list_run(f, &list);
    assert_ok(list.error);
    assert_false(client_group_list_has(&list, slice_of("audit")));
    f->brokers[0].hangs = f->brokers[1].hangs = true;
    list_run(f, &list);
    assert_true(error_is_retriable(list.error));
    client_group_list_done(&list);
}

/* ---- members of classic groups ---- */

static void assigned(struct client_member *member, const int32_t *partitions, uint32_t count,
                     bool continues)
{
    (void)continues;
    const struct catalog_topic *topic = catalog_topic_find(member->broker->catalog, member->topic);
    assert_in_range(partitions[count - 1], 0, topic->partition_count - 1);
    world.partitions = count;
    world.assignments++;
}

static void failed(struct client_member *member, enum error error)
{
    (void)member;
    assert_int_equal(error, ERROR_TOO_MANY_OPEN_FILES);
    world.failed++;
}

static void ended(struct client_member *member)
{
    (void)member;
    world.ended++;
}

static void member_start(struct cluster_fixture *f, struct client_member *member)
{
    *member = (struct client_member){.broker = f->broker,
                                     .group = slice_of("billing"),
                                     .topic = slice_of("orders"),
                                     .assigned = assigned,
                                     .failed = failed,
                                     .ended = ended};
    client_member_start(member);
}

static void members_end(struct cluster_fixture *f, struct client_member *members, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        client_member_end(&members[i], true);
    simulated_executor_run_for(f->executor, 1000);
    assert_int_equal(world.ended, count);
    assert_null(f->broker->foreign->lanes);
}

TEST(a_member_joins_and_leaves_in_every_release)
{
    FOR_RELEASES(release)
    {
        struct cluster_fixture *f = reopen(state, release);
        struct client_member member;
        world.session_min_ms = release == KAFKA_2_1 ? 30000 : 6000;
        member_start(f, &member);
        simulated_executor_run_for(f->executor, 3000);
        assert_int_equal(world.assignments, 1);
        assert_int_equal(world.partitions, 2);
        assert_int_equal(world.session_ms, release == KAFKA_2_1 ? 45000 : 10000);
        assert_int_not_equal(world.join_lane, 0);
        assert_true(f->requests[API_HEARTBEAT] > 0 && world.heartbeat_lane == 0);
        members_end(f, &member, 1);
        assert_true(world.has_left);
    }
}

TEST(new_partitions_are_assigned_once_the_mirror_has_them)
{
    struct cluster_fixture *f = reopen(state, KAFKA_NEWEST);
    struct client_member member;
    member_start(f, &member);
    simulated_executor_run_for(f->executor, 3000);
    f->truth.topics[0].partition_count = 3;
    simulated_executor_run_for(f->executor, 12000);
    assert_int_equal(world.partitions, 3);
    assert_int_equal(world.assignments, 2);
    members_end(f, &member, 1);

    world = (struct world){.is_follower = true, .given = 3};
    f->truth.topics[0].partition_count = 4;
    member_start(f, &member);
    simulated_executor_run_for(f->executor, 3000);
    assert_int_equal(world.assignments, 1);
    members_end(f, &member, 1);
}

TEST(joins_that_wait_have_a_lane_each_up_to_the_limit)
{
    static struct client_member members[MEMBERS];
    struct cluster_fixture *f = reopen(state, KAFKA_NEWEST);
    world.joins_wait = true;
    for (uint32_t i = 0; i < MEMBERS; i++)
        member_start(f, &members[i]);
    simulated_executor_run_for(f->executor, 1000);
    assert_int_equal(world.failed, 1);
    uint32_t count = 0;
    for (const struct client_lane *lane = f->broker->foreign->lanes; lane != NULL;
         lane = lane->next, count++)
        assert_true(lane->next == NULL || lane->next->number > lane->number);
    assert_int_equal(count, MEMBERS_AFAR_MAX);
    members_end(f, members, MEMBERS);
}

/* `response` is to be freed with the request. */
static enum error body_run(struct cluster_fixture *f, struct client_request *request, int16_t key,
                           int16_t version, void *body)
{
    client_request_init(request, f->broker, SLICE_NULL, key, version);
    request->body = body;
    request->target = client_to_group(slice_of("billing"));
    request->should_retry = key == API_SHARE_FETCH ? client_never_retry : NULL;
    return cluster_fixture_run(f, request);
}

TEST(a_member_whose_group_has_expired_is_told_to_join)
{
    struct cluster_fixture *f = reopen(state, KAFKA_NEWEST);
    for (int is_member = 0; is_member < 2; is_member++) {
        struct client_request request;
        struct offset_commit_request body = {.member_id = slice_of(is_member ? "me" : "")};
        assert_ok(body_run(f, &request, API_OFFSET_COMMIT, 9, &body));
        const struct offset_commit_response *response = request.response;
        assert_int_equal(error_from_kafka(response->topics->partitions->error_code),
                         is_member ? ERROR_UNKNOWN_MEMBER_ID : ERROR_GROUP_ID_NOT_FOUND);
        client_request_done(&request);
    }
}

/* ---- share groups ---- */

static enum error queue_make(struct cluster_fixture *f)
{
    struct client_request request;
    struct alter_share_group_offsets_request body = {.group_id = slice_of("billing")};
    enum error error = body_run(f, &request, API_ALTER_SHARE_GROUP_OFFSETS, 0, &body);
    if (error == ERROR_NONE)
        error = error_from_kafka(
            ((struct alter_share_group_offsets_response *)request.response)->error_code);
    client_request_done(&request);
    return error;
}

TEST(a_member_that_joins_and_leaves_makes_a_queue)
{
    assert_int_equal(queue_make(reopen(state, KAFKA_2_8)), ERROR_UNSUPPORTED_VERSION);
    for (int forbids = 0; forbids < 2; forbids++) {
        struct cluster_fixture *f = reopen(state, KAFKA_NEWEST);
        world.forbids_no_topic = forbids;
        assert_ok(queue_make(f));
        assert_int_equal(world.share_joins, 1);
        assert_int_equal(world.share_members, 0);
    }
    assert_ok(queue_make(reopen(state, TOPICFS)));
    assert_int_equal(world.share_joins, 0);
}

static enum error share_fetch(struct cluster_fixture *f, int64_t acquired_last)
{
    struct client_request request;
    struct share_fetch_request body = {0};
    world.acquired_last = acquired_last;
    enum error error = body_run(f, &request, API_SHARE_FETCH, 2, &body);
    client_request_done(&request);
    return error;
}

TEST(a_share_fetch_needs_renewals_and_sound_ranges)
{
    enum group_type type;
    struct cluster_fixture *f = reopen(state, KAFKA_NEWEST);
    assert_ok(type_of(f, "billing", &type)); /* Finds the coordinator. */
    assert_ok(share_fetch(f, 0));
    assert_int_equal(share_fetch(f, -1), ERROR_NETWORK);
    assert_int_equal(share_fetch(f, INT64_MAX), ERROR_NETWORK);
    for (int i = 0; i < FAKE_BROKERS; i++) {
        f->brokers[i].version_max[API_SHARE_FETCH] = 1;
        fake_broker_disconnect(f, &f->brokers[i]);
    }
    assert_int_equal(share_fetch(f, 0), ERROR_UNSUPPORTED_VERSION);
}

static enum error life(struct cluster_fixture *f, enum fake_release release)
{
    enum group_type type;
    int64_t offset;
    enum error error = type_of(f, "absent", &type);
    if (error == ERROR_GROUP_ID_NOT_FOUND)
        error = position_of(f, "billing", 1, &offset);
    if (error == ERROR_NONE)
        error = position_of(f, "absent", -1, &offset);
    return error == ERROR_NONE && release == KAFKA_NEWEST ? queue_make(f) : error;
}

TEST(every_allocation_may_fail)
{
    for (int is_new = 0; is_new < 2; is_new++) {
        enum fake_release release = is_new ? KAFKA_NEWEST : KAFKA_0_11;
        bool has_fired = true;
        for (int countdown = 0; has_fired; countdown++) {
            struct cluster_fixture *f = reopen(state, release);
            struct client_member member;
            world.forbids_no_topic = true;
            memory_fault_arm(countdown);
            enum error error = life(f, release);
            member_start(f, &member);
            simulated_executor_run_for(f->executor, 900);
            has_fired = memory_fault_fired();
            memory_fault_arm(-1);
            assert_true(error == ERROR_NONE || (has_fired && error == ERROR_OUT_OF_MEMORY));
            assert_int_equal(world.partitions, 2);
            members_end(f, &member, 1);
        }
    }
}
