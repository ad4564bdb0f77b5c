/* SPDX-License-Identifier: Apache-2.0 */
/* What a leader proposes is asked for until its outcome is known. */
#include "base/memory.h"
#include "log/directory.h"
#include "partition/state_log.h"
#include "replicate/cluster_fixture.h"
#include "replicate/core/isr.h"
#include "sim/simulated_storage.h"
#include "tests/test.h"

#include <string.h>

enum { WAIT_MS = 5000 };

/* Node 0 leads the quorum and a partition. */
struct fixture {
    struct cluster_fixture cluster;
    struct simulated_storage *disk;
    struct log_directory *directory;
    struct isr_changes changes;
    struct partition_table *table;
    struct partition *partition;
    enum error written; /* What became of the record. */
    bool done;
    struct state_log_write write;
    struct catalog_watcher watcher;
};

static void assign_at(struct fixture *f, int32_t index)
{
    const struct catalog *catalog = f->cluster.nodes[0].catalog;
    struct partition_config config = {.log = {.segment_bytes = 1 << 20,
                                              .segment_ms = -1,
                                              .segment_index_bytes = 1 << 20,
                                              .index_interval_bytes = 4096,
                                              .retention_ms = -1,
                                              .retention_bytes = -1},
                                      .durability = PARTITION_REPLICATED,
                                      .max_message_bytes = 1 << 20,
                                      .min_insync_replicas = 2,
                                      .compression_codec = -1};
    struct catalog_partition known;
    cluster_partition(&f->cluster, "orders", index, &known);
    struct partition_assignment assignment = {.leader = known.leader,
                                              .leader_epoch = known.leader_epoch,
                                              .partition_epoch = known.partition_epoch,
                                              .replica_count = known.replica_count,
                                              .isr_count = known.isr_count};
    memcpy(assignment.replicas, known.replicas, sizeof known.replicas);
    memcpy(assignment.isr, known.isr, sizeof known.isr);
    struct uuid id = catalog_topic_find(catalog, slice_of("orders"))->id;
    assert_int_equal(partition_table_assign(f->table, "orders", &id, index, &config, &assignment,
                                            &f->partition, NULL),
                     ERROR_NONE);
}

static void follow_catalog(struct catalog_watcher *watcher, const struct catalog_topic *topic,
                           const int32_t *indexes, uint32_t count)
{
    (void)topic;
    for (uint32_t i = 0; i < count; i++)
        assign_at(container_of(watcher, struct fixture, watcher), indexes[i]);
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof *f);
    cluster_setup(&f->cluster, 1);
    struct cluster_node *node = &f->cluster.nodes[0];
    struct executor *executor = f->cluster.executor;
    cluster_elect(&f->cluster, 0);
    catalog_set_proposer(node->catalog, &node->local);
    f->disk = simulated_storage_new(1);
    struct storage *storage = simulated_storage_seam(f->disk);
    assert_int_equal(log_directory_open(storage, NULL, NULL, executor, &f->directory, NULL),
                     ERROR_NONE);
    isr_changes_init(&f->changes, executor, node->catalog, 0);
    struct partition_table_options options = {.storage = storage,
                                              .executor = executor,
                                              .directory = f->directory,
                                              .quorum = &f->changes.quorum,
                                              .replica_lag_time_max_ms = 30000,
                                              .retention_check_interval_ms = 300000,
                                              .checkpoint_interval_ms = 60000};
    f->table = partition_table_new(&options);
    f->watcher.partitions_changed = follow_catalog;
    list_init(&f->watcher.link);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    catalog_unwatch(f->cluster.nodes[0].catalog, &f->watcher);
    partition_table_stop(f->table);
    cluster_run_for(&f->cluster, 1000);
    assert_true(isr_changes_idle(&f->changes));
    (void)partition_table_close(f->table, true);
    log_directory_close(f->directory);
    cluster_teardown(&f->cluster);
    simulated_storage_free(f->disk);
    test_free(f);
    return 0;
}

FIXTURE(setup, teardown);

static void fence(struct fixture *f, int32_t id, bool fenced)
{
    struct catalog_command command = {.kind = CATALOG_NODE_FENCE, .node_id = id, .fenced = fenced};
    assert_int_equal(cluster_apply(&f->cluster, &command).error, ERROR_NONE);
}

static void written(struct state_log_write *write, enum error error)
{
    struct fixture *f = container_of(write, struct fixture, write);
    f->written = error;
    f->done = true;
}

/* A follower has caught up, and the disks of the quorum are full just then. It goes down before it
 * is asked for again: the others write on without it. */
TEST(a_follower_that_goes_before_it_is_taken_in_holds_nothing_up)
{
    struct fixture *f = *state;
    static const char *const replicas[] = {"0,1,2"};
    int64_t epochs[3];
    for (int32_t id = 0; id < 3; id++)
        epochs[id] = cluster_register(&f->cluster, id, false);
    cluster_topic(&f->cluster, "orders", replicas, 1);
    fence(f, 2, true);
    fence(f, 2, false);
    assign_at(f, 0);
    f->cluster.proposal_error = ERROR_DISK_FULL;
    partition_replica_progress(f->partition, 1, epochs[1], 0, 0, 0);
    partition_replica_progress(f->partition, 2, epochs[2], 0, 0, 0);
    cluster_run_for(&f->cluster, 100);
    fence(f, 2, true);
    f->cluster.proposal_error = ERROR_NONE;

    state_log_write_init(&f->write);
    f->write.done = written;
    assert_int_equal(
        batch_builder_append_next(&f->write.builder, 1, slice_of("key"), slice_of("value")),
        ERROR_NONE);
    state_log_write_submit(&f->write, f->cluster.executor, f->partition, WAIT_MS);
    cluster_run_for(&f->cluster, 100);
    partition_replica_progress(f->partition, 1, epochs[1], 1, 1, 0);
    cluster_run_for(&f->cluster, 2 * WAIT_MS);
    assert_true(f->done);
    assert_int_equal(f->written, ERROR_NONE);
    state_log_write_done(&f->write);
}

/* The disks stay full, and the node stops: it does not wait for that. */
TEST(a_node_that_stops_asks_no_more)
{
    struct fixture *f = *state;
    static const char *const replicas[] = {"0,1"};
    (void)cluster_register(&f->cluster, 0, false);
    int64_t epoch = cluster_register(&f->cluster, 1, false);
    cluster_topic(&f->cluster, "orders", replicas, 1);
    fence(f, 1, true);
    fence(f, 1, false);
    assign_at(f, 0);
    f->cluster.proposal_error = ERROR_DISK_FULL;
    partition_replica_progress(f->partition, 1, epoch, 0, 0, 0);
    cluster_run_for(&f->cluster, 5000);
    assert_false(isr_changes_idle(&f->changes));
    isr_changes_stop(&f->changes);
    cluster_run_for(&f->cluster, 1000);
    assert_true(isr_changes_idle(&f->changes));
}

/* ---- many partitions ---- */

enum { MANY = 5 * CATALOG_ISR_CHANGES_MAX };

/* Node `away` is fenced, and so out of all ISRs. */
static void many_make(struct fixture *f, int32_t away)
{
    static const char *replicas[MANY];
    for (int32_t id = 0; id < 3; id++)
        (void)cluster_register(&f->cluster, id, false);
    cluster_raise_level(&f->cluster);
    for (int i = 0; i < MANY; i++)
        replicas[i] = "0,1,2";
    cluster_topic(&f->cluster, "orders", replicas, MANY);
    catalog_watch(f->cluster.nodes[0].catalog, &f->watcher);
    fence(f, away, true);
}

static struct partition *local(struct fixture *f, int32_t index)
{
    return partition_table_find(f->table, slice_of("orders"), index);
}

/* Backwards, so that each batch has to be sorted. */
static void all_fetch(struct fixture *f, int32_t id)
{
    for (int32_t i = MANY - 1; i >= 0; i--)
        partition_replica_progress(local(f, i), id, cluster_node_known(&f->cluster, id)->epoch, 0,
                                   0, 0);
}

static int in_sync_count(struct fixture *f, int32_t id)
{
    int count = 0;
    for (int32_t i = 0; i < MANY; i++)
        count += partition_in_isr(local(f, i), id);
    return count;
}

static int unanswered_count(const struct fixture *f)
{
    return (int)list_length(&f->cluster.in_flight);
}

TEST(a_returning_node_costs_few_commands)
{
    struct fixture *f = *state;
    many_make(f, 2);
    fence(f, 2, false);
    f->cluster.quorum_stuck = true;
    all_fetch(f, 2);
    cluster_run_for(&f->cluster, 1000);
    assert_int_equal(unanswered_count(f), ISR_BATCHES_MAX);
    f->cluster.quorum_stuck = false;
    cluster_run_for(&f->cluster, 1000);
    assert_int_equal(in_sync_count(f, 2), MANY);
    assert_int_equal(f->cluster.proposals_taken, MANY / CATALOG_ISR_CHANGES_MAX);
}

TEST(refused_batches_and_lag_are_handled_in_turns)
{
    struct fixture *f = *state;
    many_make(f, 2);
    f->cluster.executor->turn_size_max = 100;
    fence(f, 2, false);
    all_fetch(f, 2);
    fence(f, 2, true);
    cluster_run_for(&f->cluster, 2000);
    assert_int_equal(in_sync_count(f, 2), 0);
    assert_int_equal(f->cluster.proposals_taken, MANY / CATALOG_ISR_CHANGES_MAX);
    fence(f, 2, false);
    cluster_run_for(&f->cluster, 2000);
    assert_int_equal(in_sync_count(f, 2), MANY);
    cluster_run_for(&f->cluster, 45000); /* Node 1 has never fetched. */
    assert_int_equal(in_sync_count(f, 1), 0);
}

TEST(a_change_that_moves_the_leader_has_its_own_command)
{
    struct fixture *f = *state;
    many_make(f, 2);
    fence(f, 2, false);
    struct catalog_assignment target = {.replicas = {1, 2}, .replica_count = 2};
    struct catalog_command move = {.kind = CATALOG_REASSIGN,
                                   .topic_id = partition_topic_id(local(f, 0)),
                                   .assignments = &target,
                                   .assignment_count = 1};
    assert_int_equal(cluster_apply(&f->cluster, &move).error, ERROR_NONE);
    f->cluster.quorum_stuck = true;
    all_fetch(f, 2);
    cluster_run_for(&f->cluster, 100);
    assert_int_equal(unanswered_count(f), ISR_BATCHES_MAX + 1);
    isr_changes_stop(&f->changes); /* The teardown checks that the waiting changes end. */
    f->cluster.quorum_stuck = false;
}
