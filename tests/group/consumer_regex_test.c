/* SPDX-License-Identifier: Apache-2.0 */
/* Members of a consumer group that subscribe by regular expression. */
#include "base/memory.h"
#include "group/consumer/consumer.h"
#include "group/consumer/matching.h"
#include "group/consumer_fixture.h"
#include "tests/test.h"

#include <stdio.h>

static int setup(void **state)
{
    int result = node_setup(state);
    (void)node_set_topic(*state, "a1", 1);
    (void)node_set_topic(*state, "a22", 2);
    (void)node_set_topic(*state, "ba1", 4);
    return result;
}

FIXTURE(setup, node_teardown);

static void regex_init(struct consumer *consumer, struct node *node, const char *id,
                       const char *pattern)
{
    consumer_init(consumer, node, id, "");
    consumer->request.subscribed_topic_regex = slice_of(pattern);
}

/* The topics have 1, 2 and 4 partitions, so the count tells which ones it has. */
static uint32_t settled_count(struct consumer *consumer)
{
    consumers_settle(consumer, 1);
    return consumer->assigned.count;
}

TEST(a_pattern_matches_whole_names_and_follows_the_topics)
{
    struct node *node = *state;
    struct consumer consumer;
    regex_init(&consumer, node, "one", "a\\d+");
    consumer_follow(&consumer);
    assert_int_equal(consumer.assigned.count, 0);
    assert_true(consumer.response.heartbeat_interval_ms < HEARTBEAT_MS);
    consumer_follow(&consumer);
    assert_int_equal(consumer.assigned.count, 3);
    assert_int_equal(consumer.response.heartbeat_interval_ms, HEARTBEAT_MS);
    int32_t epoch = consumer.epoch;
    (void)node_set_topic(node, "a3x", 16);
    assert_int_equal(settled_count(&consumer), 3);
    assert_int_equal(consumer.epoch, epoch);
    (void)node_set_topic(node, "a0", 8);
    (void)node_set_topic(node, "a1", 0);
    consumer.is_brief = true;
    consumer_follow(&consumer);
    consumer.is_brief = false;
    assert_int_equal(settled_count(&consumer), 10);
    consumer.request.subscribed_topic_regex = slice_of("(^b.*)|(^a2.*)");
    assert_int_equal(settled_count(&consumer), 6);
    consumer_subscribe(&consumer, "a0 ba1");
    assert_int_equal(settled_count(&consumer), 14);
    consumer.request.subscribed_topic_regex = SLICE_EMPTY;
    assert_int_equal(settled_count(&consumer), 12);
    consumer_done(&consumer);
}

TEST(a_result_survives_a_failover_and_goes_with_its_last_member)
{
    struct node *node = *state;
    struct consumer consumers[2];
    regex_init(&consumers[0], node, "one", "a.*");
    regex_init(&consumers[1], node, "two", "a.*");
    consumer_follow(&consumers[0]);
    node_crash(node); /* Before there is a result. */
    consumers_settle(consumers, 2);
    int32_t epoch = consumers[0].epoch;
    node_crash(node);
    consumer_follow(&consumers[0]);
    consumer_follow(&consumers[1]);
    assert_int_equal(consumers[0].assigned.count + consumers[1].assigned.count, 3);
    assert_group(node, "Stable", epoch, 2);
    assert_error(consumer_leave(&consumers[1], -1), ERROR_NONE);
    node_crash(node);
    assert_int_equal(settled_count(consumers), 3);
    assert_error(consumer_leave(&consumers[0], -1), ERROR_NONE);
    node_crash(node);
    assert_null(consumer_group_of(group_find(node->coordinator, group_name())->epochs)->regexes);
    consumer_done(&consumers[0]);
    consumer_done(&consumers[1]);
}

TEST(only_a_subscribers_rights_count_and_they_are_checked_again)
{
    struct node *node = *state;
    struct consumer consumers[2];
    regex_init(&consumers[0], node, "one", "a.*");
    regex_init(&consumers[1], node, "two", "b.*");
    consumers[0].denied = "a22";
    consumers_settle(consumers, 2);
    assert_int_equal(consumers[0].assigned.count, 1);
    consumers[0].denied = "a1";
    node->settings.regex_refresh_ms = 2 * SESSION_MS;
    for (int ms = 0; ms <= 2 * SESSION_MS; ms += SESSION_MS / 2) {
        node_run(node, SESSION_MS / 2);
        consumers_settle(consumers, 2);
    }
    assert_int_equal(consumers[0].assigned.count, 2);
    consumer_done(&consumers[0]);
    consumer_done(&consumers[1]);
}

TEST(syntax_beyond_re2_is_refused_and_changes_nothing)
{
    static const char *const patterns[] = {"(",   "[",    "(a)\\1",    "(?=a)a",  "(?>a)",
                                           "a*+", "(?R)", "(*ACCEPT)", "a{1001}", "(?(1)a)"};
    struct node *node = *state;
    struct consumer consumer;
    regex_init(&consumer, node, "one", "(");
    assert_error(consumer_send(&consumer), ERROR_INVALID_REGULAR_EXPRESSION);
    assert_group(node, NULL, 0, 0);
    consumer.request.subscribed_topic_regex = slice_of("a1");
    assert_int_equal(settled_count(&consumer), 1);
    consumer_subscribe(&consumer, "ba1");
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        consumer.request.subscribed_topic_regex = slice_of(patterns[i]);
        assert_error(consumer_send(&consumer), ERROR_INVALID_REGULAR_EXPRESSION);
        assert_group(node, "Stable", consumer.epoch, 1);
    }
    consumer_done(&consumer);
}

TEST(a_costly_pattern_gets_a_verdict_or_an_error)
{
    static char long_name[250];
    struct node *node = *state;
    struct consumer consumer;
    (void)node_set_topic(node, "company.department.service.orders.v1-dlq", 8);
    (void)node_set_topic(node, "company.department.service.orders.v1", 16);
    regex_init(&consumer, node, "one", "(\\w+\\.?)+-dlq");
    assert_int_equal(settled_count(&consumer), 8);
    memset(long_name, 'x', sizeof long_name - 1);
    (void)node_set_topic(node, long_name, 32);
    consumer.request.subscribed_topic_regex = slice_of("a1|(x?){500}[yz]");
    consumer.denied = long_name;
    assert_int_equal(settled_count(&consumer), 1);
    consumer.denied = NULL;
    (void)node_set_topic(node, "another", 1);
    consumer_follow(&consumer);
    assert_error(consumer_send(&consumer), ERROR_INVALID_REGULAR_EXPRESSION);
    consumer_done(&consumer);
}

TEST(a_group_has_at_most_256_patterns)
{
    struct node *node = *state;
    struct consumer consumer;
    char text[16];
    node->settings.max_size = 1000;
    for (int i = 0; i <= 256; i++) {
        (void)snprintf(text, sizeof text, "p%d", i);
        regex_init(&consumer, node, text, text);
        assert_error(consumer_send(&consumer),
                     i < 256 ? ERROR_NONE : ERROR_INVALID_REGULAR_EXPRESSION);
        consumer_done(&consumer);
    }
    regex_init(&consumer, node, "p0", "another");
    assert_error(consumer_send(&consumer), ERROR_NONE);
    consumer_done(&consumer);
    regex_init(&consumer, node, "p256", "p1");
    assert_error(consumer_send(&consumer), ERROR_NONE);
    consumer_done(&consumer);
}

/* The sanitizers' builds see what the work would touch afterwards. */
TEST(the_group_may_go_while_its_patterns_are_matched)
{
    struct node *node = *state;
    for (int way = 0; way < 2; way++) {
        struct consumer consumers[2];
        regex_init(&consumers[0], node, "one", "a.*");
        regex_init(&consumers[1], node, "two", "b.*");
        consumer_start(&consumers[0]);
        consumer_start(&consumers[1]);
        assert_non_null(node->coordinator->matcher);
        for (int32_t i = 0; way == 0 && i < OFFSETS_PARTITIONS; i++)
            group_coordinator_resigned(node->coordinator, i);
        assert_false(group_coordinator_idle(node->coordinator));
        node_restart(node);
        assert_int_equal(consumers[0].answers + consumers[1].answers, 2);
        consumer_done(&consumers[0]);
        consumer_done(&consumers[1]);
    }
}

/* ---- a catalog with many topics ---- */

static int many_count;

static void each_of_many(void *context,
                         void (*each)(void *argument, const struct group_topic *topic),
                         void *argument)
{
    static char names[6000][200];
    (void)context;
    for (int i = 0; i < many_count; i++) {
        (void)snprintf(names[i], sizeof names[i], "%0190d", i * 7919 % 6000);
        each(argument, &(struct group_topic){.name = slice_of(names[i]), .partition_count = 1});
    }
}

static void use_many(struct node *node, int count)
{
    static struct group_catalog catalog;
    catalog = *node->coordinator->options.catalog;
    catalog.topic_each = each_of_many;
    node->coordinator->options.catalog = &catalog;
    node->topics_version++;
    many_count = count;
}

/* Returns the number of the executor's events until the next result, which it checks. */
static int events_until_result(struct node *node, struct matching *matching)
{
    struct matching_result before, result;
    int events = 0;
    assert_error(matching_poll(matching, &before), ERROR_NONE);
    for (result = before; result.number == before.number; events++) {
        assert_true(simulated_executor_step(node->disk.time));
        assert_error(matching_poll(matching, &result), ERROR_NONE);
    }
    assert_int_equal(result.names->count, many_count);
    for (uint32_t i = 0; i < result.names->count; i++)
        assert_int_equal(result.verdicts[i], result.names->items[i].data[189] == '7');
    return events;
}

TEST(names_are_matched_in_turns_and_only_once)
{
    struct node *node = *state;
    struct matching *matching = matching_new(node->coordinator, slice_of(".*7"));
    assert_non_null(matching);
    use_many(node, 3900);
    assert_true(events_until_result(node, matching) >= 30);
    use_many(node, 4000);
    assert_true(events_until_result(node, matching) <= 4);
    use_many(node, 2000);
    assert_true(events_until_result(node, matching) <= 4);
    matching_free(matching);
    assert_null(node->coordinator->matcher);
}

TEST(a_result_too_large_for_a_record_is_refused)
{
    struct consumer consumer;
    use_many(*state, 6000);
    regex_init(&consumer, *state, "one", ".*");
    consumer_follow(&consumer);
    assert_error(consumer_send(&consumer), ERROR_INVALID_REGULAR_EXPRESSION);
    assert_non_null(strstr((const char *)consumer.call.message.data, "1 MiB"));
    consumer_done(&consumer);
}

TEST(patterns_survive_each_refused_allocation)
{
    bool refused = true;
    for (long granted = 0; refused; granted++) {
        struct consumer consumer;
        assert_int_equal(node_teardown(state), 0);
        assert_int_equal(setup(state), 0);
        regex_init(&consumer, *state, "one", "a.*");
        memory_fault_arm(granted);
        for (int step = 0; step < 4; step++) {
            if (step == 2)
                consumer.request.subscribed_topic_regex = slice_of(".*1");
            enum error error = consumer_send(&consumer);
            assert_true(error == ERROR_NONE || error_is_retriable(error));
        }
        refused = memory_fault_fired();
        memory_fault_arm(-1);
        node_run(*state, 1000);
        assert_int_equal(settled_count(&consumer), 5);
        consumer_done(&consumer);
    }
}
