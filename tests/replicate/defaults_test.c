/* SPDX-License-Identifier: Apache-2.0 */
/* How many replicas topics have in a cluster that grows. */
#include "base/memory.h"
#include "catalog/roles.h"
#include "replicate/controller_fixture.h"
#include "tests/test.h"

static int setup_of(void **state, uint32_t count)
{
    struct control *control = test_calloc(1, sizeof *control);
    control_setup(control, count);
    *state = control;
    return 0;
}

static int setup(void **state)
{
    return setup_of(state, 3);
}

static int setup_two(void **state)
{
    return setup_of(state, 2);
}

static int teardown(void **state)
{
    control_teardown(*state);
    test_free(*state);
    return 0;
}

FIXTURE(setup_two, teardown);

static const char *cluster_default(struct control *control, const char *key)
{
    return config_set_get(catalog_node_config(control->cluster.nodes[0].catalog, -1), key);
}

/* Three nodes that serve: topics are replicated from now on. Not before, and proposed once. */
TEST(the_third_node_brings_replication)
{
    struct control *control = *state;
    control_live(control, 3000);
    assert_null(cluster_default(control, "default.replication.factor"));
    (void)cluster_register(&control->cluster, 5, false);
    control_live(control, 1500);
    assert_string_equal(cluster_default(control, "default.replication.factor"), "3");
    assert_string_equal(cluster_default(control, "min.insync.replicas"), "2");
    uint32_t taken = control->cluster.proposals_taken;
    control_live(control, 300);
    assert_int_equal(control->cluster.proposals_taken, taken);
}

/* One more node than the fixture has is alive. */
static void live_with(struct control *control, int32_t id, int64_t ms)
{
    for (int64_t passed = 0; passed < ms; passed += 500) {
        struct node_heartbeat_request beat = control_beat(control, 0);
        beat.node_id = id;
        beat.node_epoch = cluster_node_known(&control->cluster, id)->epoch;
        (void)control_send(control, 0, &beat);
        control_live_and_catch_up(control, 500);
    }
}

static void assert_replicas(struct control *control, const char *topic, uint32_t count)
{
    struct catalog_partition partition;
    cluster_partition(&control->cluster, topic, 0, &partition);
    assert_int_equal(partition.replica_count, count);
    assert_int_equal(partition.isr_count, count);
}

/* Topics that are there by then are replicated, too: a disk that fails must not take them along.
 * A later one keeps what it was given, and so does one that an operator placed. */
TEST(the_third_node_brings_replicas_of_old_topics)
{
    struct control *control = *state;
    static const char *const replicas[] = {"0"};
    struct catalog_partition partition;
    cluster_topic(&control->cluster, "orders", replicas, 1);
    cluster_topic(&control->cluster, "placed", replicas, 1);
    cluster_partition(&control->cluster, "placed", 0, &partition);
    struct catalog_assignment target = {.replicas = {1}, .replica_count = 1};
    struct catalog_command place = {
        .kind = CATALOG_REASSIGN,
        .topic_id = catalog_topic_find(control->cluster.nodes[0].catalog, slice_of("placed"))->id,
        .assignments = &target,
        .assignment_count = 1,
        .placed = true};
    assert_int_equal(cluster_apply(&control->cluster, &place).error, ERROR_NONE);
    control_live_and_catch_up(control, 3000);
    assert_replicas(control, "orders", 1);
    (void)cluster_register(&control->cluster, 5, false);
    live_with(control, 5, 5000);
    assert_replicas(control, "orders", 3);
    assert_replicas(control, "placed", 1);
    assert_int_equal(control_events(control, 0, "its topics have 3 replicas now"), 1);
    cluster_topic(&control->cluster, "single", replicas, 1);
    live_with(control, 5, 5000);
    assert_replicas(control, "single", 1);
}

static void grow_with(struct control *control, const char *key, const char *value)
{
    static const char *const replicas[] = {"0"};
    control_set(control, key, value);
    cluster_topic(&control->cluster, "orders", replicas, 1);
    control_live_and_catch_up(control, 3000);
    assert_replicas(control, "orders", 1);
    (void)cluster_register(&control->cluster, 5, false);
    live_with(control, 5, 5000);
}

TEST(a_chosen_minimum_stays_and_topics_grow)
{
    grow_with(*state, "min.insync.replicas", "1");
    assert_replicas(*state, "orders", 3);
    assert_string_equal(cluster_default(*state, "default.replication.factor"), "3");
    assert_null(cluster_default(*state, "min.insync.replicas"));
}

TEST(old_topics_get_a_chosen_factor)
{
    grow_with(*state, "default.replication.factor", "2");
    assert_replicas(*state, "orders", 2);
    assert_null(cluster_default(*state, "default.replication.factor"));
    assert_null(cluster_default(*state, "min.insync.replicas"));
}

TEST(a_chosen_factor_of_one_stays)
{
    grow_with(*state, "default.replication.factor", "1");
    assert_replicas(*state, "orders", 1);
}

static void broker_join(struct control *control, int16_t roles)
{
    char name[ROLES_NOTE_BYTES];
    struct catalog_command command = {
        .kind = CATALOG_FEATURE_SET, .feature = roles_note(5, name), .feature_level = roles};
    assert_int_equal(cluster_apply(&control->cluster, &command).error, ERROR_NONE);
    (void)cluster_register(&control->cluster, 5, false);
    live_with(control, 5, 3000);
    assert_null(cluster_default(control, "min.insync.replicas"));
}

TEST(the_factor_of_a_separate_broker_stays)
{
    broker_join(*state, ROLES_BROKER_ONLY | ROLES_OWN_DEFAULTS);
    assert_null(cluster_default(*state, "default.replication.factor"));
}

TEST(the_minimum_of_a_separate_broker_is_no_factor)
{
    broker_join(*state, ROLES_BROKER_ONLY | ROLES_OWN_DEFAULTS | ROLES_ONLY_MINIMUM);
    assert_string_equal(cluster_default(*state, "default.replication.factor"), "3");
}

/* As release 0.4.0 leaves a cluster that has grown. */
TEST_WITH(an_upgrade_moves_no_data, setup, teardown)
{
    struct control *control = *state;
    static const char *const replicas[] = {"0"};
    control_set(control, "min.insync.replicas", "2");
    cluster_topic(&control->cluster, "orders", replicas, 1);
    control_live_and_catch_up(control, 5000);
    assert_replicas(control, "orders", 1);
    assert_string_equal(cluster_default(control, "default.replication.factor"), "3");
}

TEST_WITH(an_altered_default_stays, setup, teardown)
{
    struct control *control = *state;
    struct catalog_pair pair = {.key = slice_of("default.replication.factor"),
                                .value = slice_of("1")};
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_NODE,
                                      .resource_name = SLICE_EMPTY,
                                      .pairs = &pair,
                                      .pair_count = 1};
    assert_int_equal(cluster_apply(&control->cluster, &command).error, ERROR_NONE);
    control_live(control, 3000);
    assert_string_equal(cluster_default(control, "default.replication.factor"), "1");
    assert_null(cluster_default(control, "min.insync.replicas"));
}

/* While a topic has three replicas, the cluster only waits for a replacement. */
TEST_WITH(the_defaults_end_when_the_cluster_has_shrunk, setup, teardown)
{
    struct control *control = *state;
    static const char *const replicas[] = {"0,1,2"};
    cluster_topic(&control->cluster, "orders", replicas, 1);
    control_live(control, 3000);
    struct catalog_command removal = {.kind = CATALOG_NODE_UNREGISTER, .node_id = 2};
    control->silent[2] = true;
    assert_int_equal(cluster_apply(&control->cluster, &removal).error, ERROR_NONE);
    control_live(control, 3000);
    assert_string_equal(cluster_default(control, "min.insync.replicas"), "2");
    struct catalog_command deletion = {
        .kind = CATALOG_TOPIC_DELETE,
        .topic_id = catalog_topic_find(control->cluster.nodes[0].catalog, slice_of("orders"))->id};
    assert_int_equal(cluster_apply(&control->cluster, &deletion).error, ERROR_NONE);
    control_live(control, 3000);
    assert_null(cluster_default(control, "default.replication.factor"));
    assert_null(cluster_default(control, "min.insync.replicas"));
}
