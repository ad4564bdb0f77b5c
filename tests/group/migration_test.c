/* SPDX-License-Identifier: Apache-2.0 */
/* Classic members beside those of KIP-848, and groups that change their type. */
#include "group/classic_fixture.h"
#include "group/consumer_fixture.h"
#include "group/share/share.h"

/* Some tests run twice, the second time with a crash after each step. */
static bool crashes;

static void pause_here(struct node *node)
{
    if (crashes)
        node_crash(node);
}

static int setup(void **state)
{
    crashes = false;
    return orders_setup(state);
}

static int setup_crashes(void **state)
{
    int result = setup(state);
    crashes = true;
    return result;
}

#define ONCE(name) cmocka_unit_test_setup_teardown(name, setup, node_teardown)
#define TWICE(name) ONCE(name), cmocka_unit_test_setup_teardown(name, setup_crashes, node_teardown)

static enum group_type type_of(struct node *node)
{
    struct group_view view;
    assert_error(group_describe(node->coordinator, group_name(), &view), ERROR_NONE);
    return view.type;
}

/* The classic member reads everything in generation 1, and the consumer has not joined yet. */
static void begin_classic(struct node *node, struct classic *classic, bool is_cooperative,
                          struct consumer *consumer)
{
    classic_init(classic, node, is_cooperative);
    classic_rejoin(classic);
    assert_int_equal(classic->owned, ALL_ORDERS);
    consumer_init(consumer, node, "new", "orders");
}

/* Each has three partitions, in epoch 2. */
static void begin_mixed(struct node *node, struct classic *classic, struct consumer *consumer)
{
    begin_classic(node, classic, false, consumer);
    consumer_follow(consumer);
    classic_rejoin(classic);
    consumers_settle(consumer, 1);
}

static void end(struct classic *classic, struct consumer *consumer)
{
    classic_done(classic);
    consumer_done(consumer);
}

static void an_eager_member_goes_through_an_upgrade_and_a_downgrade(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer consumer;
    begin_classic(node, &classic, false, &consumer);
    assert_error(commit(node, &classic.joiner, 5, ""), ERROR_NONE);
    consumer_follow(&consumer);
    pause_here(node);
    assert_group(node, "Reconciling", 2, 2);
    assert_int_equal(consumer.assigned.count, 0);
    assert_int_equal(committed(node, "orders"), 5);
    assert_error(classic_step(&classic), ERROR_REBALANCE_IN_PROGRESS);
    assert_error(commit(node, &classic.joiner, 6, ""), ERROR_NONE);
    assert_error(classic_step(&classic), ERROR_NONE);
    assert_int_equal(classic.joiner.join.generation_id, 2);
    assert_text(classic.joiner.join.leader, "");
    assert_text(classic.joiner.join.protocol_name, "range");
    pause_here(node);
    assert_error(classic_step(&classic), ERROR_NONE);
    assert_int_equal(classic.syncer.sync.assignment.data[1], 3); /* The subscription's version. */
    consumer_follow(&consumer);
    pause_here(node);
    assert_group(node, "Stable", 2, 2);
    assert_int_equal(consumer.assigned.count, 3);
    assert_int_equal(classic.owned ^ orders_mask(&consumer.assigned), ALL_ORDERS);
    assert_error(classic_step(&classic), ERROR_NONE);

    assert_error(consumer_leave(&consumer, -1), ERROR_NONE);
    pause_here(node);
    assert_group(node, "PreparingRebalance", 2, 1);
    assert_error(classic_step(&classic), ERROR_REBALANCE_IN_PROGRESS);
    assert_error(commit(node, &classic.joiner, 7, ""), ERROR_NONE);
    classic_rejoin(&classic);
    pause_here(node);
    assert_int_equal(type_of(node), GROUP_CLASSIC);
    assert_group(node, "Stable", 3, 1);
    assert_int_equal(classic.owned, ALL_ORDERS);
    assert_int_equal(committed(node, "orders"), 7);
    end(&classic, &consumer);
}

static void a_cooperative_member_keeps_its_epoch_until_it_has_revoked(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer consumer;
    begin_classic(node, &classic, true, &consumer);
    consumer_follow(&consumer);
    classic_rejoin(&classic);
    pause_here(node);
    assert_int_equal(classic.joiner.join.generation_id, 1);
    assert_int_equal(__builtin_popcount(classic.owned), 3);
    assert_error(heartbeat(node, &classic.joiner), ERROR_REBALANCE_IN_PROGRESS);
    consumer_follow(&consumer);
    assert_int_equal(consumer.assigned.count, 0);
    uint32_t kept = classic.owned;
    classic_rejoin(&classic);
    pause_here(node);
    consumer_follow(&consumer);
    assert_int_equal(classic.joiner.join.generation_id, 2);
    assert_int_equal(classic.owned, kept);
    assert_int_equal(kept ^ orders_mask(&consumer.assigned), ALL_ORDERS);
    end(&classic, &consumer);
}

static void a_new_classic_member_joins_again_when_its_partitions_are_free(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer consumer;
    consumer_init(&consumer, node, "new", "orders");
    consumers_settle(&consumer, 1);
    classic_init(&classic, node, false);
    classic_rejoin(&classic);
    pause_here(node);
    assert_int_equal(classic.owned, 0);
    assert_error(classic_step(&classic), ERROR_NONE);
    consumer_follow(&consumer);
    consumer_follow(&consumer);
    pause_here(node);
    assert_error(classic_step(&classic), ERROR_REBALANCE_IN_PROGRESS);
    classic_rejoin(&classic);
    assert_int_equal(classic.owned ^ orders_mask(&consumer.assigned), ALL_ORDERS);
    assert_error(leave(node, &classic.joiner), ERROR_NONE);
    pause_here(node);
    assert_error(classic_step(&classic), ERROR_UNKNOWN_MEMBER_ID);
    consumers_settle(&consumer, 1);
    assert_int_equal(orders_mask(&consumer.assigned), ALL_ORDERS);
    end(&classic, &consumer);
}

static void an_upgrade_ends_waiting_joins(void **state)
{
    struct node *node = *state;
    struct classic first, second;
    struct consumer consumer;
    begin_classic(node, &first, false, &consumer);
    classic_init(&second, node, false);
    assert_error(classic_step(&second), ERROR_MEMBER_ID_REQUIRED);
    assert_error(classic_step(&second), ERROR_NONE);
    assert_int_equal(second.phase, JOINING);
    consumer_follow(&consumer);
    assert_error(classic_step(&second), ERROR_REBALANCE_IN_PROGRESS);
    pause_here(node);
    classic_rejoin(&first);
    classic_rejoin(&second);
    consumers_settle(&consumer, 1);
    assert_int_equal(first.owned ^ second.owned ^ orders_mask(&consumer.assigned), ALL_ORDERS);
    classic_done(&second);
    end(&first, &consumer);
}

static void assert_not_upgraded(struct consumer *consumer, enum error error, const char *why)
{
    assert_error(consumer_send(consumer), error);
    assert_non_null(strstr((const char *)consumer->call.message.data, why));
    assert_group(consumer->node, "Stable", 1, 1);
}

static void a_refused_upgrade_leaves_the_classic_group_alone(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer consumer;
    begin_classic(node, &classic, false, &consumer);
    node->settings.migration = GROUP_MAY_DOWNGRADE;
    assert_not_upgraded(&consumer, ERROR_GROUP_ID_NOT_FOUND, "upgrade is disabled");
    node->settings.migration = GROUP_MAY_UPGRADE;
    node->settings.max_size = 0;
    assert_not_upgraded(&consumer, ERROR_GROUP_ID_NOT_FOUND, "maximum size");
    node->settings.max_size = 1;
    assert_not_upgraded(&consumer, ERROR_GROUP_MAX_SIZE_REACHED, "maximum capacity");
    node->settings.max_size = 2;
    consumer.request.subscribed_topic_regex = slice_of("(");
    assert_not_upgraded(&consumer, ERROR_INVALID_REGULAR_EXPRESSION, "RE2");
    assert_error(classic_step(&classic), ERROR_NONE);
    end(&classic, &consumer);
}

static void only_plain_consumers_are_upgraded(void **state)
{
    static const struct {
        const char *type, *subscription, *assignment, *why;
    } cases[] = {
        {"connect", "\0\0\0\0\0\0\0\0\0\0", "\0\0\0\0\0\0\0\0\0\0\0", "embedded protocol"},
        {"consumer", "\0\0\0\0\0\7\0\0\0\0", "\0\0\0\0\0\0\0\0\0\0\0", "malformed"},
        {"consumer", "\0\0\0\0\0\0\0\0\0\0", "\377\0\0\0\0\0\0\0\0\0\0", "malformed"},
        {"consumer", "\0\0\0\0\0\0\0\0\0\0", "\0\0\0\0\0\0\0\0\0\1x", "custom assignor"},
    };
    struct node *node = *state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct joiner joiner;
        struct syncer syncer;
        struct consumer consumer;
        joiner_init(&joiner, "", "range=-");
        joiner.join.protocol_type = slice_of(cases[i].type);
        joiner.join.starts_at_once = true;
        joiner.protocols[0].metadata = slice_from(cases[i].subscription, 10);
        assert_error(join_error(node, &joiner), ERROR_NONE);
        syncer_init(&syncer, &joiner);
        syncer.assignments[syncer.sync.assignment_count++] = (struct group_assignment){
            joiner.join.joined_member_id, slice_from(cases[i].assignment, 11)};
        syncer_send(node, &syncer);
        consumer_init(&consumer, node, "new", "orders");
        assert_not_upgraded(&consumer, ERROR_GROUP_ID_NOT_FOUND, cases[i].why);
        assert_error(leave(node, &joiner), ERROR_NONE);
        assert_error(delete_group(node), ERROR_NONE);
        consumer_done(&consumer);
        syncer_done(&syncer);
        joiner_done(&joiner);
    }
}

/* Without a heartbeat of the new kind, the classic ones must notice that the topic has grown. */
static void the_policy_can_keep_a_consumer_group_of_classic_members(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer consumer;
    begin_mixed(node, &classic, &consumer);
    node->settings.migration = GROUP_MAY_UPGRADE;
    assert_error(consumer_leave(&consumer, -1), ERROR_NONE);
    pause_here(node);
    classics_settle(&classic, 1);
    assert_int_equal(type_of(node), GROUP_CONSUMER);
    assert_int_equal(classic.owned, ALL_ORDERS);
    (void)node_set_topic(node, "orders", ORDERS_PARTITIONS + 1);
    classics_settle(&classic, 1);
    assert_int_equal(classic.owned, ALL_ORDERS << 1 | 1);
    end(&classic, &consumer);
}

static enum error join_with(struct node *node, const struct classic *like, const char *member_id,
                            const char *type, const char *protocols, size_t metadata_size)
{
    struct joiner joiner;
    joiner_init(&joiner, member_id, protocols);
    joiner.join.protocol_type = slice_of(type);
    joiner.protocols[0].metadata = like->joiner.protocols[0].metadata;
    if (metadata_size > 0)
        joiner.protocols[0].metadata.size = metadata_size;
    enum error error = join_error(node, &joiner);
    assert_int_equal(joiner.join.generation_id == -1, error != ERROR_NONE);
    joiner_done(&joiner);
    return error;
}

static void bad_joins_of_a_consumer_group_are_refused(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer consumer;
    const enum error inconsistent = ERROR_INCONSISTENT_GROUP_PROTOCOL;
    begin_mixed(node, &classic, &consumer);
    assert_error(join_with(node, &classic, "", "connect", "range=-", 0), inconsistent);
    assert_error(join_with(node, &classic, "", "consumer", "sticky=-", 0), inconsistent);
    assert_error(join_with(node, &classic, "", "consumer", "", 0), inconsistent);
    assert_error(join_with(node, &classic, "", "consumer", "range=-", 5), inconsistent);
    assert_error(join_with(node, &classic, "gone", "consumer", "range=-", 0),
                 ERROR_UNKNOWN_MEMBER_ID);
    struct joiner many;
    joiner_init(&many, "", "");
    many.join.protocols = (struct group_protocol[65]){0};
    many.join.protocol_count = 65;
    assert_error(join_error(node, &many), ERROR_INVALID_REQUEST);
    joiner_done(&many);
    node->settings.max_size = 2;
    assert_error(join_with(node, &classic, "", "consumer", "range=-", 0),
                 ERROR_GROUP_MAX_SIZE_REACHED);
    node->settings.max_size = 3;
    node->settings.migration = 0;
    assert_error(join_with(node, &classic, "", "consumer", "range=-", 0), inconsistent);
    assert_group(node, "Stable", 2, 2);
    node->settings.migration = GROUP_MAY_DOWNGRADE;
    assert_error(join_with(node, &classic, "", "consumer", "sticky=- range=-", 0), ERROR_NONE);
    end(&classic, &consumer);
}

static enum error sync_with(struct classic *classic, struct slice member_id, int32_t generation_id,
                            const char *protocol)
{
    struct syncer syncer;
    syncer_init(&syncer, &classic->joiner);
    syncer.sync.member_id = member_id;
    syncer.sync.generation_id = generation_id;
    syncer.sync.protocol_name = slice_of(protocol);
    syncer_send(classic->node, &syncer);
    assert_int_equal(syncer.answers, 1);
    syncer_done(&syncer);
    return syncer.sync.error;
}

static void bad_syncs_and_heartbeats_are_refused(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer consumer;
    begin_mixed(node, &classic, &consumer);
    struct slice id = slice_of(classic.id), other = consumer.request.member_id;
    assert_error(sync_with(&classic, id, 2, NULL), ERROR_NONE);
    assert_error(sync_with(&classic, id, 1, "range"), ERROR_ILLEGAL_GENERATION);
    assert_error(sync_with(&classic, id, 2, "sticky"), ERROR_INCONSISTENT_GROUP_PROTOCOL);
    assert_error(sync_with(&classic, other, 2, "range"), ERROR_UNKNOWN_MEMBER_ID);
    assert_error(group_heartbeat(node->coordinator, group_name(), id, SLICE_NULL, 3),
                 ERROR_ILLEGAL_GENERATION);
    assert_error(group_heartbeat(node->coordinator, group_name(), other, SLICE_NULL, 2),
                 ERROR_UNKNOWN_MEMBER_ID);
    assert_error(group_leave(node->coordinator, group_name(), slice_of("gone"), SLICE_NULL),
                 ERROR_UNKNOWN_MEMBER_ID);
    (void)node_set_topic(node, "orders", ORDERS_PARTITIONS + 2);
    consumer_follow(&consumer);
    assert_error(sync_with(&classic, id, 2, "range"), ERROR_REBALANCE_IN_PROGRESS);
    end(&classic, &consumer);
}

static void a_member_that_only_beats_is_removed_after_its_rebalance_timeout(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer consumer;
    begin_classic(node, &classic, false, &consumer);
    for (int ms = 0; ms < REBALANCE_MS; ms += HEARTBEAT_MS) {
        consumer_follow(&consumer);
        assert_error(heartbeat(node, &classic.joiner), ERROR_REBALANCE_IN_PROGRESS);
        node_run(node, HEARTBEAT_MS + 1);
    }
    assert_error(heartbeat(node, &classic.joiner), ERROR_UNKNOWN_MEMBER_ID);
    consumers_settle(&consumer, 1);
    assert_int_equal(orders_mask(&consumer.assigned), ALL_ORDERS);
    end(&classic, &consumer);
}

static void the_end_of_the_last_consumers_session_downgrades(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer consumer;
    begin_mixed(node, &classic, &consumer);
    pause_here(node);
    node_run(node, SESSION_MS / 2);
    assert_error(classic_step(&classic), ERROR_NONE);
    node_run(node, SESSION_MS / 2 + 100);
    pause_here(node);
    assert_int_equal(type_of(node), GROUP_CLASSIC);
    assert_error(sync_with(&classic, slice_of(classic.id), 2, "other"),
                 ERROR_REBALANCE_IN_PROGRESS);
    classics_settle(&classic, 1);
    assert_int_equal(classic.owned, ALL_ORDERS);
    end(&classic, &consumer);
}

static void static_members_succeed_each_other_across_protocols(void **state)
{
    struct node *node = *state;
    struct classic classic, back;
    struct consumer stays, comes;
    consumer_init(&stays, node, "stays", "orders");
    stays.request.instance_id = slice_of("one");
    consumers_settle(&stays, 1);
    classic_init(&classic, node, false);
    classic_init(&back, node, false);
    classic.instance_id = back.instance_id = "two";
    classic_rejoin(&classic);
    consumer_follow(&stays);
    consumer_follow(&stays);
    classics_settle(&classic, 1);
    classic_rejoin(&back);
    pause_here(node);
    assert_int_equal(back.owned, classic.owned);
    assert_error(heartbeat(node, &classic.joiner), ERROR_FENCED_INSTANCE_ID);
    consumer_init(&comes, node, "comes", "orders");
    comes.request.instance_id = slice_of("two");
    consumer_follow(&comes);
    pause_here(node);
    assert_int_equal(orders_mask(&comes.assigned), back.owned);
    assert_group(node, "Stable", 3, 2);
    classic.id[0] = '\0';
    classic.phase = MUST_JOIN;
    classic_rejoin(&classic);
    pause_here(node);
    assert_error(consumer_send(&comes), ERROR_FENCED_INSTANCE_ID);
    assert_int_equal(classic.owned, back.owned);
    assert_error(group_leave(node->coordinator, group_name(), slice_of("comes"), slice_of("one")),
                 ERROR_FENCED_INSTANCE_ID);
    assert_error(group_leave(node->coordinator, group_name(), SLICE_EMPTY, slice_of("one")),
                 ERROR_NONE);
    node_run(node, 100);
    pause_here(node);
    assert_group(node, "PreparingRebalance", 3, 1);
    end(&back, &comes);
    end(&classic, &stays);
}

static void succeed_the_last_consumer(struct node *node, bool has_left)
{
    struct classic classic;
    struct consumer consumer;
    consumer_init(&consumer, node, "new", "");
    consumer.request.instance_id = slice_of("one");
    consumer.request.subscribed_topic_regex = slice_of("ord.*");
    consumers_settle(&consumer, 1);
    if (has_left)
        assert_error(consumer_leave(&consumer, -2), ERROR_NONE);
    classic_init(&classic, node, false);
    classic.instance_id = "one";
    assert_error(classic_step(&classic), ERROR_NONE);
    pause_here(node);
    assert_int_equal(type_of(node), GROUP_CLASSIC);
    classics_settle(&classic, 1);
    assert_int_equal(classic.owned, ALL_ORDERS);
    end(&classic, &consumer);
}

static void a_classic_successor_of_the_last_consumer_downgrades(void **state)
{
    succeed_the_last_consumer(*state, true);
}

static void a_classic_successor_of_a_crashed_last_consumer_downgrades(void **state)
{
    succeed_the_last_consumer(*state, false);
}

/* The crashed consumer was revoking. Its successor owns nothing, so the other member goes on. */
static void a_classic_member_succeeds_a_consumer_that_crashed(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer crashed, other;
    consumer_init(&crashed, node, "crashed", "orders");
    crashed.request.instance_id = slice_of("one");
    consumers_settle(&crashed, 1);
    consumer_init(&other, node, "other", "orders");
    consumer_follow(&other);
    consumer_follow(&crashed);
    assert_int_equal(other.assigned.count, 0);
    pause_here(node);
    classic_init(&classic, node, false);
    classic.instance_id = "one";
    classic_rejoin(&classic);
    pause_here(node);
    assert_int_equal(classic.owned, orders_mask(&crashed.assigned));
    consumers_settle(&other, 1);
    assert_int_equal(orders_mask(&other.assigned), ALL_ORDERS & ~classic.owned);
    assert_error(consumer_commit(&crashed, crashed.epoch, "orders", 0, false),
                 ERROR_UNKNOWN_MEMBER_ID);
    consumer_done(&other);
    end(&classic, &crashed);
}

static void a_join_makes_an_empty_consumer_group_classic(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct consumer consumer;
    consumer_init(&consumer, node, "new", "orders");
    consumers_settle(&consumer, 1);
    assert_error(consumer_commit(&consumer, consumer.epoch, "orders", 0, false), ERROR_NONE);
    assert_error(consumer_leave(&consumer, -1), ERROR_NONE);
    classic_init(&classic, node, false);
    memcpy(classic.id, "gone", sizeof "gone");
    assert_error(classic_step(&classic), ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(type_of(node), GROUP_CONSUMER);
    node->settings.migration = 0;
    classic_rejoin(&classic);
    pause_here(node);
    assert_int_equal(type_of(node), GROUP_CLASSIC);
    assert_group(node, "Stable", 1, 1);
    assert_int_equal(committed(node, "orders"), 7);
    end(&classic, &consumer);
}

static void a_share_group_takes_no_classic_member(void **state)
{
    struct node *node = *state;
    struct classic classic;
    struct epoch_group *group;
    assert_error(epoch_group_open(node->coordinator, &share_type, group_name(), true, NULL, &group),
                 ERROR_NONE);
    epoch_group_commit(group, NULL, ERROR_NONE);
    classic_init(&classic, node, false);
    assert_error(classic_step(&classic), ERROR_INCONSISTENT_GROUP_PROTOCOL);
    struct epoch_member *member = epoch_member_add(group, slice_of("sharer"));
    assert_non_null(member);
    assert_error(classic_step(&classic), ERROR_INCONSISTENT_GROUP_PROTOCOL);
    assert_error(sync_with(&classic, member->id, 0, NULL), ERROR_UNKNOWN_MEMBER_ID);
    assert_error(group_heartbeat(node->coordinator, group_name(), member->id, SLICE_NULL, 0),
                 ERROR_UNKNOWN_MEMBER_ID);
    assert_error(group_leave(node->coordinator, group_name(), member->id, SLICE_NULL),
                 ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(type_of(node), GROUP_SHARE);
    classic_done(&classic);
}

/* Zeros are a subscription to nothing, with any number of bytes behind it. */
static void a_group_beyond_a_classic_limit_is_not_downgraded(void **state)
{
    static const uint8_t zeros[1000000];
    struct node *node = *state;
    struct consumer consumer;
    struct joiner joiners[10];
    consumer_init(&consumer, node, "new", "orders");
    consumer_follow(&consumer);
    node->settings.max_size = 11;
    for (int i = 0; i < 10; i++) {
        joiner_init(&joiners[i], "", "range=-");
        joiners[i].protocols[0].metadata = slice_from(zeros, sizeof zeros);
        assert_error(join_error(node, &joiners[i]), ERROR_NONE);
    }
    assert_error(consumer_leave(&consumer, -1), ERROR_NONE);
    assert_int_equal(type_of(node), GROUP_CONSUMER);
    node->coordinator->options.config.max_size = 10;
    assert_error(leave(node, &joiners[9]), ERROR_NONE);
    assert_int_equal(type_of(node), GROUP_CONSUMER);
    assert_error(leave(node, &joiners[8]), ERROR_NONE);
    node_crash(node);
    assert_group(node, "PreparingRebalance", 2, 8);
    for (int i = 0; i < 10; i++)
        joiner_done(&joiners[i]);
    consumer_done(&consumer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(an_eager_member_goes_through_an_upgrade_and_a_downgrade),
        TWICE(a_cooperative_member_keeps_its_epoch_until_it_has_revoked),
        TWICE(a_new_classic_member_joins_again_when_its_partitions_are_free),
        TWICE(an_upgrade_ends_waiting_joins),
        ONCE(a_refused_upgrade_leaves_the_classic_group_alone),
        ONCE(only_plain_consumers_are_upgraded),
        TWICE(the_policy_can_keep_a_consumer_group_of_classic_members),
        ONCE(bad_joins_of_a_consumer_group_are_refused),
        ONCE(bad_syncs_and_heartbeats_are_refused),
        ONCE(a_member_that_only_beats_is_removed_after_its_rebalance_timeout),
        TWICE(the_end_of_the_last_consumers_session_downgrades),
        TWICE(static_members_succeed_each_other_across_protocols),
        TWICE(a_classic_successor_of_the_last_consumer_downgrades),
        TWICE(a_classic_successor_of_a_crashed_last_consumer_downgrades),
        TWICE(a_classic_member_succeeds_a_consumer_that_crashed),
        TWICE(a_join_makes_an_empty_consumer_group_classic),
        ONCE(a_share_group_takes_no_classic_member),
        ONCE(a_group_beyond_a_classic_limit_is_not_downgraded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
