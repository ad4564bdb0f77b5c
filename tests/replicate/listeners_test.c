/* SPDX-License-Identifier: Apache-2.0 */
/* A node tells its listeners when the cluster can take them, and again whenever they are not what
 * the catalog says. */
#include "replicate/core/listeners.h"

#include "base/memory.h"
#include "replicate/cluster_fixture.h"
#include "tests/test.h"

struct telling {
    struct cluster_fixture cluster;
    struct listeners listeners;
};

static const struct catalog_listener own[] = {{"INSIDE", "a", 1}, {"OUTSIDE", "b", 2}};

static int setup(void **state)
{
    struct telling *t = test_calloc(1, sizeof *t);
    cluster_setup(&t->cluster, 1);
    cluster_raise_level(&t->cluster);
    cluster_elect(&t->cluster, 0);
    struct listeners_options options = {.executor = t->cluster.executor,
                                        .catalog = t->cluster.nodes[0].catalog,
                                        .listeners = own,
                                        .count = 2,
                                        .node_id = 0};
    catalog_set_proposer(options.catalog, &t->cluster.nodes[0].local);
    listeners_start(&t->listeners, &options);
    *state = t;
    return 0;
}

static int teardown(void **state)
{
    struct telling *t = *state;
    listeners_stop(&t->listeners);
    listeners_stop(&t->listeners);
    cluster_run_for(&t->cluster, 100);
    assert_true(listeners_idle(&t->listeners));
    cluster_teardown(&t->cluster);
    test_free(t);
    return 0;
}

FIXTURE(setup, teardown);

static uint32_t told(struct telling *t)
{
    cluster_run_for(&t->cluster, 2000);
    return cluster_node_known(&t->cluster, 0)->listener_count;
}

/* A registration forgets them; one that is not this process's is left alone. */
TEST(each_registration_tells_them)
{
    struct telling *t = *state;
    listeners_registered(&t->listeners, cluster_register(&t->cluster, 0, true));
    assert_int_equal(told(t), 2);
    assert_int_equal(t->cluster.proposals_taken, 1);
    int64_t epoch = cluster_register(&t->cluster, 0, true);
    assert_int_equal(told(t), 0);
    listeners_registered(&t->listeners, epoch);
    assert_int_equal(told(t), 2);
}

/* A refused proposal is made again. */
TEST(a_failure_is_made_good)
{
    struct telling *t = *state;
    t->cluster.proposal_error = ERROR_DISK_FULL;
    listeners_registered(&t->listeners, cluster_register(&t->cluster, 0, true));
    assert_int_equal(told(t), 0);
    t->cluster.proposal_error = ERROR_NONE;
    assert_int_equal(told(t), 2);
}
