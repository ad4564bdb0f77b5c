/* SPDX-License-Identifier: Apache-2.0 */
/* What this node coordinates, and when it does not. */
#include "group/group_fixture.h"
#include "partition/handover.h"
#include "tests/test.h"

FIXTURE(node_setup, node_teardown);

/* Without the offsets topic the first use asks for it; nobody coordinates until it is there. */
TEST(the_first_use_makes_the_offsets_topic)
{
    struct node *node = *state;
    node_stop(node, true);
    node_start(node);
    node->partition_count = 0;
    assert_error(group_coordinator_check(node->coordinator, group_name()),
                 ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(node->creations, 1);
    node->partition_count = OFFSETS_PARTITIONS;
    assert_error(group_coordinator_check(node->coordinator, group_name()), ERROR_NOT_COORDINATOR);
    node_lead(node);
    node_load(node);
    assert_error(group_coordinator_check(node->coordinator, group_name()), ERROR_NONE);
}

/* Leadership goes while a member waits: it is told, nothing is answered here, until it is back. */
TEST(a_resigned_coordinator_sends_its_clients_away)
{
    struct node *node = *state;
    struct joiner joiner;
    int32_t partition = group_partition_of(group_name(), OFFSETS_PARTITIONS, GROUP_RULE_OLD);
    assert_error(commit(node, NULL, 7, ""), ERROR_NONE);
    joiner_init(&joiner, "", "range=");
    joiner_send(node, &joiner);
    group_coordinator_resigned(node->coordinator, partition);
    node_run(node, 0);
    assert_int_equal(joiner.answers, 1);
    assert_error(joiner.join.error, ERROR_NOT_COORDINATOR);
    assert_error(group_coordinator_check(node->coordinator, group_name()), ERROR_NOT_COORDINATOR);
    group_coordinator_elected(node->coordinator, partition);
    node_load(node);
    assert_int_equal(committed(node, "orders"), 7);
    joiner_done(&joiner);
}

/* Resigns as soon as something is committed, before anybody hears of that. */
struct resignation {
    struct partition_news news;
    struct task task;
    struct node *node;
    int32_t partition;
    bool is_due;
};

static void resign(struct task *task)
{
    struct resignation *resignation = container_of(task, struct resignation, task);
    group_coordinator_resigned(resignation->node->coordinator, resignation->partition);
}

static void changed(struct partition_news *news, unsigned kinds)
{
    struct resignation *resignation = container_of(news, struct resignation, news);
    if ((kinds & PARTITION_NEWS_HIGH_WATERMARK) == 0 || !resignation->is_due)
        return;
    resignation->is_due = false;
    executor_post(resignation->node->disk.executor, &resignation->task);
}

static void count(void *context, const struct group_view *group)
{
    (void)group;
    ++*(int *)context;
}

/* What was committed a moment ago belongs to the next coordinator: a group left here would be
 * listed by both, for ever. */
TEST(a_resigned_coordinator_keeps_no_group)
{
    struct node *node = *state;
    int32_t partition = group_partition_of(group_name(), OFFSETS_PARTITIONS, GROUP_RULE_OLD);
    struct partition *log =
        partition_table_find(node->table, slice_of("__consumer_offsets"), partition);
    struct resignation resignation = {.news.changed = changed,
                                      .task.run = resign,
                                      .node = node,
                                      .partition = partition,
                                      .is_due = true};
    int groups = 0;
    list_init(&resignation.news.link);
    list_init(&resignation.task.link);
    partition_news_add(log, &resignation.news);
    (void)commit(node, NULL, 7, "");
    partition_news_remove(&resignation.news);
    assert_false(resignation.is_due);
    group_each(node->coordinator, count, &groups);
    assert_int_equal(groups, 0);
    group_coordinator_elected(node->coordinator, partition);
    node_load(node);
    assert_int_equal(committed(node, "orders"), 7);
}

/* Kafka: Utils.abs("...".hashCode()) % partitions; the hashes are Java's. */
TEST_WITH(a_group_is_where_java_hashes_it, NULL, NULL)
{
    static const struct {
        const char *id;
        uint32_t hash;
    } samples[] = {
        {"", 0},
        {"a", 97},
        {"hello", 99162322},
        {"console-consumer-1", 35782224},
        {"gr\xc3\xbc\xc3\x9f"
         "e",
         98768023},
        {"\xe6\x97\xa5\xe6\x9c\xac", 835047},
        {"\xf0\x9f\x98\x80", 1772899},
        {"polygenelubricants", 0}, /* Integer.MIN_VALUE, whose abs is 0. */
    };
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        struct slice id = slice_of(samples[i].id);
        assert_int_equal(group_partition_of(id, 50, GROUP_RULE_KAFKA), samples[i].hash % 50);
        assert_int_equal(group_partition_of(id, 50, GROUP_RULE_OLD), samples[i].hash % 50);
        assert_int_equal(group_partition_of(id, 2147483647, GROUP_RULE_KAFKA),
                         samples[i].hash % 2147483647);
    }
}

/* Where a hash is negative the first releases had another partition, as seen beside Apache Kafka:
 * two partitions exchange such groups. */
TEST_WITH(negative_hashes_move, NULL, NULL)
{
    static const struct {
        const char *id;
        int32_t kafka, old;
    } samples[] = {{"billing", 9, 39}, {"my-group", 12, 36}};
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        struct slice id = slice_of(samples[i].id);
        assert_int_equal(group_partition_of(id, 50, GROUP_RULE_KAFKA), samples[i].kafka);
        assert_int_equal(group_partition_of(id, 50, GROUP_RULE_MOVING), samples[i].kafka);
        assert_int_equal(group_partition_of(id, 50, GROUP_RULE_OLD), samples[i].old);
        assert_int_equal(group_partition_before(samples[i].kafka, 50), samples[i].old);
        assert_int_equal(group_partition_before(samples[i].old, 50), samples[i].kafka);
    }
}

/* Invariant 16: whoever lost its lease may have been replaced, by one that knows of newer commits.
 */
TEST(without_the_lease_this_node_coordinates_nothing)
{
    struct node *node = *state;
    struct group_offset found;
    assert_error(commit(node, NULL, 42, "note"), ERROR_NONE);
    partition_table_lease(node->table, false);
    assert_error(group_coordinator_check(node->coordinator, group_name()), ERROR_NOT_COORDINATOR);
    assert_error(group_offset_find(node->coordinator, group_name(), slice_of("orders"), 0, &found),
                 ERROR_NOT_COORDINATOR);
    partition_table_lease(node->table, true);
    assert_int_equal(committed(node, "orders"), 42);
}

static void hand_over(struct node *node, enum handover_step step)
{
    for (int32_t i = 0; i < (int32_t)node->partition_count; i++) {
        struct partition *log =
            partition_table_find(node->table, slice_of("__consumer_offsets"), i);
        (void)partition_hand_over(log, step, partition_leader_epoch(log), 9);
    }
}

TEST(a_coordinator_that_may_have_a_successor_gives_no_old_offset)
{
    struct node *node = *state;
    struct group_offset found;
    assert_error(commit(node, NULL, 42, "note"), ERROR_NONE);
    hand_over(node, HANDOVER_SWITCH);
    assert_error(group_offset_find(node->coordinator, group_name(), slice_of("orders"), 0, &found),
                 ERROR_NOT_COORDINATOR);
    hand_over(node, HANDOVER_NONE);
    assert_int_equal(committed(node, "orders"), 42);
}
