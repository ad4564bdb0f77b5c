/* SPDX-License-Identifier: Apache-2.0 */
/* Passes from scripted brokers to a node: partial listings, delayed requests, expiry and faults. */
#include "base/memory.h"
#include "group/expiry.h"
#include "group/group.h"
#include "handle/security/access.h"
#include "handle/security/acls.h"
#include "mirror/state/pass_rig.h"
#include "tests/test.h"
#include "wire/api_mirror_offsets.h"

enum { END = 5000, DAY_MS = 86400000 };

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

static void pass_ended(struct procedure *procedure)
{
    (void)procedure;
    rig.is_done = true;
}

static bool copies_topic(const struct mirror_pass *pass, struct slice name)
{
    (void)pass;
    return name.data[0] != '_';
}

static bool is_compared(const struct mirror_pass *pass, const struct uuid *topic_id,
                        int32_t partition, int64_t *ret_ms)
{
    (void)pass, (void)topic_id, (void)partition;
    *ret_ms = rig.is_uncompared ? -1 : executor_monotonic_ms(rig.f->broker.executor);
    return true;
}

static void pass_begin(bool is_last)
{
    rig.is_done = false;
    rig.pass.switching = is_last ? &rig.topic_id : NULL;
    rig.pass.switching_count = is_last;
    mirror_pass_start(&rig.pass, NULL, pass_ended);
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
    rig.far->serve = rig_serve;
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
                       .end = END,
                       .rights = 1 << ACL_DESCRIBE,
                       .pass = {.mirrors = &rig.mirrors,
                                .source = &rig.source,
                                .definition = &rig.definition,
                                .copies_topic = copies_topic,
                                .is_compared = is_compared,
                                .is_urgent = true}};
    fixture_set(f, "offsets.topic.num.partitions", "1");
    fixture_raise_level(f);
    assert_true(group_coordinator_change_over(f->broker.groups));
    rig.logs = group_logs_new(&f->broker, NULL);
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

FIXTURE(setup, teardown);

TEST(an_offset_follows_within_the_local_log)
{
    copies_as(END + 1, END);
    copies_as(3, 3);
    rig.orders->id.bytes[3] ^= 1;
    (void)pass(false);
    time_pass(10000);
    copies_as(4, 3);
    pass_fails("does not show the topic orders");
}

/* A mirrored partition refuses the fixture's producer. */
static void records_copy(uint32_t count)
{
    note_set(mirrored_note(&rig.topic_id, -1), NULL);
    fixture_append(rig.f, "orders", 0, count, -1);
    topic_mark(1, false);
}

TEST(offsets_wait_for_the_ends_of_their_reading)
{
    rig.end = END + 10;
    copies_as(20, 10);
    assert_non_null(strstr(rig.pass.remarks.bytes, "orders/0 is behind"));
    assert_int_equal(rig.pass.offsets_ms, 0);
    pass_fails("orders/0 is behind");
    for (int i = 1; i <= 40; i++) { /* Far more readings than are kept. */
        time_pass(2000);
        rig.end += 10;
        copies_as(20 + i, 10);
    }
    records_copy(10);
    copies_as(60, 20);
    records_copy(200);
    assert_int_equal(pass(false), ERROR_NONE);
    assert_in_range(offset_here("g0"), 30, 40);
    copies_as(5, 5); /* A lower offset skips nothing. */
    records_copy(200);
    copies_as(70, 70);
}

TEST(a_reading_ends_with_the_leader_of_the_source)
{
    rig.end = END + 10;
    copies_as(20, 10);
    rig.orders->leader_epoch++;
    rig.end = END + 20;
    records_copy(10);
    copies_as(30, 10);
}

static void partition_mark(enum mirrored_state state)
{
    char text[MIRRORED_NOTE_BYTES];
    mirrored_partition_write(&(struct mirrored_partition){.state = state, .offset = END}, 1, text);
    note_set(mirrored_note(&rig.topic_id, 0), state == MIRRORED_COPYING ? NULL : text);
}

TEST(only_a_compared_copy_of_every_topic_counts)
{
    rig.is_uncompared = true;
    copies_as(20, 10);
    rig.is_uncompared = false;
    partition_mark(MIRRORED_STOPPED);
    rig.group_count = 2;
    copies_as(30, 10);
    assert_non_null(strstr(rig.pass.remarks.bytes, "orders/0 is stopped"));
    assert_int_equal(offset_here("g1"), 0);
    partition_mark(MIRRORED_COPYING);
    copies_as(40, 40);
    (void)fake_topic_add(rig.far, "results", 1);
    copies_as(50, 40);
    assert_non_null(strstr(rig.pass.remarks.bytes, "results/0 is not copied"));
}

static void forced_as(int64_t expected, const char *repeating)
{
    rig.pass.is_forced = true;
    assert_int_equal(pass(true), ERROR_NONE);
    rig.pass.is_forced = false;
    assert_int_equal(offset_here("g0"), expected);
    const char *note = catalog_note_find(rig.f->broker.catalog,
                                         (struct catalog_note){NOTE_REPEATED, rig.topic_id, -1});
    assert_string_equal(note == NULL ? "" : note, repeating);
}

TEST(no_offset_is_safe_between_a_rewind_and_the_next_reading)
{
    struct catalog_note note = {NOTE_OFFSETS, rig.topic_id, -1};
    forced_as(10, "");
    note_set(note, OFFSETS_REWOUND);
    copies_as(20, 20);
    forced_as(20, "");
    note_set(note, OFFSETS_REWOUND);
    rig.end = END + 1;
    copies_as(30, 20);
    forced_as(0, "1 g0");
}

static void commit_ended(struct group_commit *commit)
{
    (void)commit;
    rig.is_done = true;
}

static void local_commit(int64_t offset)
{
    struct group_offset one = {
        .topic = slice_of("orders"), .offset = offset, .leader_epoch = -1, .metadata = SLICE_EMPTY};
    struct group_commit commit = {.group_id = slice_of("g0"),
                                  .generation_id = -1,
                                  .offsets = &one,
                                  .offset_count = 1,
                                  .done = commit_ended};
    rig.is_done = false;
    group_commit_start(rig.f->broker.groups, &commit);
    assert_true(simulated_executor_run_until(rig.f->executor, is_set, &rig.is_done, 60000));
    assert_int_equal(offset_here("g0"), offset);
}

TEST(only_a_reader_of_this_turn_has_read_further)
{
    local_commit(100);
    copies_as(20, 100);
    note_set((struct catalog_note){NOTE_OFFSETS, rig.topic_id, -1}, OFFSETS_REWOUND);
    forced_as(100, "");
    topic_mark(2, false);
    local_commit(100);
    copies_as(20, 20);
}

TEST(a_partial_listing_is_an_error)
{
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
    struct mirror_offsets_request_topic topic = {.topic_id = rig.topic_id, .turn = turn};
    struct mirror_offsets_request_offset one = {.offset = offset, .metadata = SLICE_EMPTY};
    struct mirror_offsets_request_group group = {slice_of("g0"), false, &one, 1};
    *body = (struct mirror_offsets_request){.name = slice_of("old"),
                                            .fence = fence,
                                            .topics = &topic,
                                            .topics_count = 1,
                                            .groups = &group,
                                            .groups_count = 1};
    exchange.request.requester.peer_node_id = 2;
    assert_non_null(exchange_run(rig.f, &exchange));
    exchange_done(&exchange);
    assert_int_equal(offset_here("g0"), expected);
}

TEST(a_delayed_request_writes_nothing)
{
    deliver(0, 1, 7, 7);
    assert_int_equal(pass(true), ERROR_NONE);
    deliver(0, 1, 7, 10);
    deliver(1, 0, 7, 10);
    deliver(1, 1, 8, 8);
    topic_mark(1, true);
    deliver(1, 1, 9, 8);
    copies_as(20, 8);
}

TEST(a_copy_ages_only_after_the_switch)
{
    group_coordinator_keep_offsets(rig.f->broker.groups, 7LL * DAY_MS);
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

TEST(a_deleted_group_is_removed_after_a_while)
{
    rig.group_count = 0;
    copies_as(-1, 10);
    time_pass(30000);
    copies_as(-1, -1);
}

TEST(thousands_of_groups_take_few_requests)
{
    uint32_t before = rig.far->request_count;
    rig.group_count = 3000;
    assert_int_equal(pass(true), ERROR_NONE);
    assert_int_equal(rig.pass.count, 3000);
    assert_int_equal(offset_here("g2999"), 10);
    assert_in_range(rig.far->request_count - before, 30, 45);
}

static bool has_many_proposals(void *least)
{
    return (int)list_length(&rig.f->broker.proposals) >= *(int *)least;
}

TEST(the_notes_of_all_topics_travel_at_once)
{
    int count = 50;
    char name[16];
    for (int i = 0; i < count; i++) {
        (void)snprintf(name, sizeof name, "t%d", i);
        rig.topic_id = fixture_topic(*state, name, 1)->id;
        topic_mark(1, false);
        note_set((struct catalog_note){NOTE_REPEATED, rig.topic_id, -1}, "1 gone");
    }
    note_set((struct catalog_note){NOTE_OFFSETS, rig.topic_id, -1}, OFFSETS_REWOUND);
    rig.pass.is_forced = true;
    pass_begin(true);
    assert_true(simulated_executor_run_until(rig.f->executor, has_many_proposals, &count, 60000));
    assert_true(simulated_executor_run_until(rig.f->executor, is_set, &rig.is_done, 60000));
    assert_int_equal(rig.pass.error, ERROR_NONE);
}

TEST(a_pass_without_memory_fails_or_copies)
{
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

TEST(a_cancelled_pass_ends_soon)
{
    for (int steps = 0, left = -1; left < 0; steps++) {
        left = steps;
        pass_begin(true);
        assert_true(simulated_executor_run_until(rig.f->executor, counts_down, &left, 60000));
        procedure_cancel(&rig.pass.procedure);
        assert_true(simulated_executor_run_until(rig.f->executor, is_set, &rig.is_done, 100));
        assert_int_equal(rig.pass.error, left < 0 ? ERROR_INTERRUPTED : ERROR_NONE);
    }
}

static bool may_alter(const char *principal)
{
    return access_allows_user(&rig.f->broker, slice_of(principal), ACL_ALTER, ACL_CLUSTER,
                              SLICE_NULL);
}

TEST(rules_neither_lock_out_nor_allow_more)
{
    struct broker_fixture *f = *state;
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    fixture_set(f, "allow.everyone.if.no.acl.found", "true");
    rig.pass.kind = MIRROR_PASS_SECURITY;
    rig.definition.copies_acls = true;
    rig.rules[0] = (struct describe_acls_response_acl_description){
        slice_of("User:bob"), slice_of("*"), ACL_ALL, ACL_ALLOW, false};
    pass_fails("would lock you out");
    assert_true(may_alter("User:ann"));
    fixture_allow_ann(f, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_ALL);
    rig.rules[1] = (struct describe_acls_response_acl_description){
        slice_of("User:*"), slice_of("*"), 99, ACL_DENY, false};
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
    /* A copied range allows only while it does on the source. */
    for (int turn = 0; turn < 4; turn++) {
        rig.rules[0] = (struct describe_acls_response_acl_description){
            slice_of("User:bob"), slice_of("127.0.0.0/8"), ACL_ALL, ACL_ALLOW, turn % 2 == 1};
        assert_int_equal(pass(false), ERROR_NONE);
        assert_int_equal(may_alter("User:bob"), turn % 2 == 1);
    }
    rig.rules[0].principal = slice_of("User:eve");
    assert_int_equal(pass(false), ERROR_NONE);
    assert_false(may_alter("User:bob"));
}
