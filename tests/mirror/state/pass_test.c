/* SPDX-License-Identifier: Apache-2.0 */
/* Passes from scripted brokers to a node: partial listings, delayed requests, expiry and faults. */
#include "base/memory.h"
#include "client/group_logs.h"
#include "foreign/cluster_fixture.h"
#include "group/group.h"
#include "handle/broker_fixture.h"
#include "handle/security/access.h"
#include "handle/security/acls.h"
#include "mirror/state/pass.h"
#include "wire/api_describe_acls.h"
#include "wire/api_list_groups.h"
#include "wire/api_metadata.h"
#include "wire/api_mirror_offsets.h"
#include "wire/api_offset_fetch.h"

#include <cmocka.h>

enum { END = 5000, DAY_MS = 86400000 };

static struct rig {
    struct broker_fixture *f;
    struct cluster_fixture *far;
    struct simulated_executor *unused_executor;
    struct group_logs *logs;
    struct mirrors mirrors;
    struct mirror_source source;
    struct mirror_definition definition;
    struct mirror_pass pass;
    struct uuid topic_id;
    bool is_done;
    /* The source has the groups g0, g1, ... with this offset, and this rule on the cluster. */
    struct fake_topic *orders, *offsets_topic;
    uint32_t group_count;
    int64_t offset;
    int32_t rights;
    enum error list_error;
    bool moves_coordinator;
    struct describe_acls_response_acl_description rules[2];
} rig;

static void groups_list(struct arena *arena, struct list_groups_response *response)
{
    rig.offsets_topic->leader_epoch += rig.moves_coordinator;
    response->error_code = error_to_kafka(rig.list_error);
    response->groups = arena_allocate_array(arena, rig.group_count, sizeof *response->groups);
    for (uint32_t i = 0; i < rig.group_count; i++)
        response->groups[response->groups_count++] = (struct list_groups_response_listed_group){
            arena_format(arena, "g%u", i), SLICE_EMPTY, slice_of("Empty"), slice_of("classic")};
}

static void offsets_give(struct arena *arena, const struct offset_fetch_request *request,
                         struct offset_fetch_response *response)
{
    static struct offset_fetch_response_partitions partition;
    static struct offset_fetch_response_topics topic = {.partitions = &partition,
                                                        .partitions_count = 1};
    partition.committed_offset = rig.offset;
    partition.committed_leader_epoch = 70000;
    topic.name = slice_of("orders");
    response->groups = arena_allocate_array(arena, request->groups_count, sizeof *response->groups);
    for (uint32_t i = 0; i < request->groups_count; i++)
        response->groups[response->groups_count++] = (struct offset_fetch_response_group){
            .group_id = request->groups[i].group_id, .topics = &topic, .topics_count = 1};
}

static void rules_give(struct describe_acls_response *response)
{
    static struct describe_acls_response_describe_acls_resource cluster = {
        .resource_type = ACL_CLUSTER, .pattern_type = ACL_LITERAL, .acls = rig.rules};
    cluster.resource_name = slice_of(ACL_CLUSTER_NAME);
    cluster.acls_count = rig.rules[1].operation == 0 ? 1 : 2;
    response->resources = &cluster;
    response->resources_count = 1;
}

static enum error serve(struct cluster_fixture *far, struct fake_broker *broker, struct call *call,
                        const void *request, void *response)
{
    (void)far;
    if (call->api->key == API_METADATA)
        ((struct metadata_response *)response)->cluster_authorized_operations = rig.rights;
    else if (call->api->key == API_LIST_GROUPS && broker->id == 1)
        groups_list(&call->arena, response);
    else if (call->api->key == API_OFFSET_FETCH)
        offsets_give(&call->arena, request, response);
    else if (call->api->key == API_DESCRIBE_ACLS)
        rules_give(response);
    return ERROR_NONE;
}

static void note_set(struct catalog_note note, const char *text)
{
    struct catalog_command command =
        catalog_note_command(note, -1, catalog_note_find(rig.f->broker.catalog, note), text);
    assert_int_equal(fixture_propose(rig.f, &command).error, ERROR_NONE);
}

static void topic_mark(uint32_t turn, bool is_switched)
{
    char text[MIRRORED_NOTE_BYTES];
    mirrored_topic_write(
        &(struct mirrored_topic){.mirror = "old",
                                 .source_id = rig.orders->id,
                                 .turn = turn,
                                 .is_switched = is_switched,
                                 .switched_ms = executor_wall_clock_ms(rig.f->broker.executor)},
        text);
    note_set(mirrored_note(&rig.topic_id, -1), text);
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

static void time_pass(int64_t ms)
{
    simulated_executor_run_for(rig.f->executor, ms);
}

static void pass_ended(struct mirror_pass *pass)
{
    (void)pass;
    rig.is_done = true;
}

static void pass_begin(bool is_last)
{
    rig.is_done = false;
    rig.pass.switching = is_last ? &rig.topic_id : NULL;
    rig.pass.switching_count = is_last;
    mirror_pass_start(&rig.pass);
}

static enum error pass(bool is_last)
{
    pass_begin(is_last);
    assert_true(simulated_executor_run_until(rig.f->executor, is_set, &rig.is_done, 60000));
    return rig.pass.error;
}

static void pass_fails(const char *trouble)
{
    assert_int_not_equal(pass(true), ERROR_NONE);
    assert_non_null(strstr(rig.pass.troubles.bytes, trouble));
}

static int64_t offset_here(const char *group)
{
    struct group_offset found;
    assert_int_equal(
        group_offset_find(rig.f->broker.groups, slice_of(group), slice_of("orders"), 0, &found),
        ERROR_NONE);
    assert_int_equal(found.leader_epoch, -1);
    return found.offset;
}

static void copies_as(int64_t on_source, int64_t expected)
{
    rig.offset = on_source;
    assert_int_equal(pass(false), ERROR_NONE);
    assert_int_equal(offset_here("g0"), expected);
}

static void source_open(void)
{
    void *far;
    (void)cluster_fixture_setup(&far);
    rig.far = far;
    rig.unused_executor = rig.far->executor;
    rig.far->executor = rig.f->executor;
    rig.far->options.executor = rig.f->broker.executor;
    rig.far->serve = serve;
    rig.orders = fake_topic_add(rig.far, "orders", 1);
    rig.offsets_topic = fake_topic_add(rig.far, "__consumer_offsets", 2);
    assert_int_equal(cluster_fixture_open(rig.far, KAFKA_NEWEST), ERROR_NONE);
    rig.source.broker = rig.far->broker;
}

static int setup(void **state)
{
    (void)broker_fixture_setup(state);
    struct broker_fixture *f = *state;
    rig = (struct rig){.f = f,
                       .mirrors.broker = &f->broker,
                       .group_count = 1,
                       .rights = 1 << ACL_DESCRIBE,
                       .pass = {.mirrors = &rig.mirrors,
                                .source = &rig.source,
                                .definition = &rig.definition,
                                .done = pass_ended}};
    fixture_set(f, "offsets.topic.num.partitions", "1");
    fixture_raise_level(f);
    assert_true(group_coordinator_change_over(f->broker.groups));
    assert_int_equal(group_logs_new(&f->broker, NULL, &rig.logs), ERROR_NONE);
    rig.topic_id = fixture_topic(f, "orders", 1)->id;
    fixture_append(f, "orders", 0, END, -1);
    source_open();
    topic_mark(1, false);
    struct text text = {0};
    char kind[MIRROR_KIND_BYTES];
    mirror_definition_init(&rig.definition, slice_of("old"));
    mirror_definition_write(&rig.definition, &text);
    note_set(mirror_note(NOTE_MIRROR, "old", kind), text.bytes);
    text_done(&text);
    copies_as(10, 10);
    return 0;
}

static int teardown(void **state)
{
    void *far = rig.far;
    mirror_pass_done(&rig.pass);
    foreign_stop(rig.far->cluster);
    time_pass(10);
    foreign_free(rig.far->cluster);
    rig.far->cluster = NULL;
    rig.far->executor = rig.unused_executor;
    (void)cluster_fixture_teardown(&far);
    group_logs_stop(rig.logs);
    time_pass(1);
    group_logs_free(rig.logs);
    return broker_fixture_teardown(state);
}

static void an_offset_follows_within_the_local_log(void **state)
{
    (void)state;
    copies_as(END + 1, END);
    copies_as(3, 3);
    rig.orders->id.bytes[3] ^= 1;
    (void)pass(false);
    time_pass(10000);
    copies_as(4, 3);
    pass_fails("does not show the topic orders");
}

static void a_partial_listing_is_an_error(void **state)
{
    (void)state;
    rig.list_error = ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    pass_fails("broker 1 of the source does not list");
    rig.list_error = ERROR_NONE;
    rig.far->brokers[2].hangs = true;
    pass_fails("broker 3 of the source does not list");
    rig.far->brokers[2].hangs = false;
    rig.offsets_topic->leader = -1;
    pass_fails("no steady leader");
    rig.offsets_topic->leader = 1;
    rig.moves_coordinator = true;
    pass_fails("no steady leader");
    rig.moves_coordinator = false;
    rig.group_count = 0;
    pass_fails("has the group g0, but did not list it");
    assert_int_equal(offset_here("g0"), 10);
    rig.group_count = 1;
    rig.rights = 0;
    pass_fails("may hide groups");
    memcpy(rig.definition.groups, "g0,g1", 6);
    pass_fails("may hide groups");
    rig.group_count = 2;
    assert_int_equal(pass(true), ERROR_NONE);
}

static void deliver(int64_t fence, int64_t turn, int64_t offset, int64_t expected)
{
    struct exchange exchange;
    struct mirror_offsets_request *body = exchange_begin(rig.f, &exchange, API_MIRROR_OFFSETS, 0);
    struct mirror_offsets_request_topic topic = {rig.topic_id, turn};
    struct mirror_offsets_request_offset one = {.offset = offset, .metadata = SLICE_EMPTY};
    struct mirror_offsets_request_group group = {slice_of("g0"), false, &one, 1};
    *body = (struct mirror_offsets_request){slice_of("old"), fence, false, &topic, 1, &group, 1};
    exchange.request.requester.peer_node_id = 2;
    assert_non_null(exchange_run(rig.f, &exchange));
    exchange_done(&exchange);
    assert_int_equal(offset_here("g0"), expected);
}

static void a_delayed_request_writes_nothing(void **state)
{
    (void)state;
    deliver(0, 1, 7, 7);
    assert_int_equal(pass(true), ERROR_NONE);
    deliver(0, 1, 7, 10);
    deliver(1, 0, 7, 10);
    deliver(1, 1, 8, 8);
    topic_mark(1, true);
    deliver(1, 1, 9, 8);
    copies_as(20, 8);
}

static void a_copy_ages_only_after_the_switch(void **state)
{
    (void)state;
    group_coordinator_resigned(rig.f->broker.groups, 0);
    group_coordinator_elected(rig.f->broker.groups, 0);
    time_pass(8LL * DAY_MS);
    assert_int_equal(offset_here("g0"), 10);
    topic_mark(1, true);
    time_pass(6LL * DAY_MS);
    assert_int_equal(offset_here("g0"), 10);
    time_pass(2LL * DAY_MS);
    assert_int_equal(offset_here("g0"), -1);
}

static void a_deleted_group_is_removed_after_a_while(void **state)
{
    (void)state;
    rig.group_count = 0;
    copies_as(-1, 10);
    time_pass(30000);
    copies_as(-1, -1);
}

static void thousands_of_groups_take_few_requests(void **state)
{
    (void)state;
    uint32_t before = rig.far->request_count;
    rig.group_count = 3000;
    assert_int_equal(pass(true), ERROR_NONE);
    assert_int_equal(rig.pass.count, 3000);
    assert_int_equal(offset_here("g2999"), 10);
    assert_in_range(rig.far->request_count - before, 30, 40);
}

static void a_pass_without_memory_fails_or_copies(void **state)
{
    (void)state;
    for (long countdown = 0, has_fired = 1; has_fired; countdown++) {
        rig.offset++;
        memory_fault_arm(countdown);
        enum error error = pass(true);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(error == ERROR_NONE ? offset_here("g0") == rig.offset : has_fired);
    }
}

static bool counts_down(void *steps)
{
    return rig.is_done || --*(int *)steps < 0;
}

static void a_cancelled_pass_ends_soon(void **state)
{
    (void)state;
    for (int steps = 0, left = -1; left < 0; steps++) {
        left = steps;
        pass_begin(true);
        assert_true(simulated_executor_run_until(rig.f->executor, counts_down, &left, 60000));
        mirror_pass_cancel(&rig.pass);
        assert_true(simulated_executor_run_until(rig.f->executor, is_set, &rig.is_done, 100));
        assert_int_equal(rig.pass.error, left < 0 ? ERROR_INTERRUPTED : ERROR_NONE);
    }
}

static bool may_alter(const char *principal)
{
    return access_allows_user(&rig.f->broker, slice_of(principal), ACL_ALTER, ACL_CLUSTER,
                              SLICE_NULL);
}

static void rules_neither_lock_out_nor_allow_more(void **state)
{
    struct broker_fixture *f = *state;
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    fixture_set(f, "allow.everyone.if.no.acl.found", "true");
    rig.pass.kind = MIRROR_PASS_SECURITY;
    rig.definition.copies_acls = true;
    rig.rules[0] = (struct describe_acls_response_acl_description){
        slice_of("User:bob"), slice_of("*"), ACL_ALL, ACL_ALLOW};
    pass_fails("would lock you out");
    assert_true(may_alter("User:ann"));
    fixture_allow_ann(f, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_ALL);
    rig.rules[1] = (struct describe_acls_response_acl_description){slice_of("User:*"),
                                                                   slice_of("*"), 99, ACL_DENY};
    pass_fails("a DENY rule that topicfs cannot hold");
    rig.rules[1].operation = ACL_ALTER;
    assert_int_equal(pass(false), ERROR_NONE);
    assert_true(may_alter("User:ann") && !may_alter("User:bob"));
    rig.rules[1].operation = 0;
    for (long countdown = 0, has_fired = 1; has_fired; countdown++) {
        const char *principal = may_alter("User:bob") ? "User:eve" : "User:bob";
        rig.rules[0].principal = slice_of(principal);
        memory_fault_arm(countdown);
        enum error error = pass(false);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(error == ERROR_NONE ? may_alter(principal) : has_fired);
        assert_false(error == ERROR_NONE && may_alter("User:bob") && may_alter("User:eve"));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_offset_follows_within_the_local_log),   TEST(a_partial_listing_is_an_error),
        TEST(a_delayed_request_writes_nothing),         TEST(a_copy_ages_only_after_the_switch),
        TEST(a_deleted_group_is_removed_after_a_while), TEST(thousands_of_groups_take_few_requests),
        TEST(a_pass_without_memory_fails_or_copies),    TEST(a_cancelled_pass_ends_soon),
        TEST(rules_neither_lock_out_nor_allow_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
