/* SPDX-License-Identifier: Apache-2.0 */
/* The image after the loss of a majority: nodes, partitions, counters and notes. */
#include "catalog/survivors.h"

#include "catalog_fixture.h"
#include "tests/test.h"

static const int32_t only_one[] = {1};

static void topic_on(struct catalog_fixture *f, const char *name, uint8_t id,
                     struct catalog_assignment assignment)
{
    struct catalog_command command = topic_command(name, id, 1);
    command.assignments = &assignment;
    apply_expecting(f, &command, ERROR_NONE);
}

static void take_over(struct catalog_fixture *f, const int32_t *ids, uint32_t count)
{
    catalog_unwatch(f->catalog, &f->watcher);
    assert_int_equal(survivors_take_over(f->catalog, ids, count, 7), ERROR_NONE);
    catalog_watch(f->catalog, &f->watcher);
}

static uint32_t owed(const struct catalog_fixture *f, const char *name)
{
    return survivors_replicas_owed(f->catalog, catalog_topic_find(f->catalog, slice_of(name)));
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

TEST(every_partition_waits_for_a_survivor)
{
    struct catalog_fixture *f = *state;
    topic_on(f, "whole", 1, (struct catalog_assignment){{2, 1, 3}, 3});
    topic_on(f, "gone", 2, (struct catalog_assignment){{2, 3}, 2});
    topic_on(f, "own", 3, (struct catalog_assignment){{1}, 1});
    topic_on(f, "behind", 4, (struct catalog_assignment){{2, 1, 3}, 3});
    struct catalog_command shrink = isr_command(f, "behind", 0, (const int32_t[]){2, 3}, 2);
    apply_expecting(f, &shrink, ERROR_NONE);
    take_over(f, only_one, 1);
    assert_int_equal(catalog_node_count(f->catalog), 1);
    assert_true(survivors_awaited(f->catalog, catalog_node_find(f->catalog, 1)));
    static const char *const names[] = {"whole", "own", "behind", "gone"};
    static const uint32_t counts[] = {3, 0, 3, 2};
    for (size_t i = 0; i < 4; i++) {
        struct catalog_partition partition = partition_of(f, names[i], 0);
        assert_int_equal(partition.leader, -1);
        assert_int_equal(partition.replica_count, 1);
        assert_int_equal(partition.elr_count, 1);
        assert_int_equal(partition.elr[0], 1);
        assert_int_equal(partition.recovering, i >= 2);
        assert_true(partition.leader_epoch >= SURVIVORS_EPOCH_GAP);
        assert_int_equal(owed(f, names[i]), counts[i]);
    }
    assert_true(slice_is_null(survivors_spent_note(f->catalog)));
}

TEST(counters_jump_each_time)
{
    struct catalog_fixture *f = *state;
    topic_on(f, "orders", 1, (struct catalog_assignment){{1, 2, 3}, 3});
    assert_int_equal(survivors_first_producer_id(f->catalog), 0);
    for (uint32_t left = 2; left >= 1; left--) {
        int64_t first_producer_id = survivors_first_producer_id(f->catalog);
        int64_t index = catalog_applied_index(f->catalog);
        int32_t term = catalog_applied_term(f->catalog);
        int32_t node_id = catalog_node_id_next(f->catalog);
        take_over(f, (const int32_t[]){1, 2}, left);
        assert_true(survivors_first_producer_id(f->catalog) - first_producer_id >=
                    INT64_C(1) << SURVIVORS_PRODUCER_ID_BITS);
        assert_true(catalog_applied_index(f->catalog) - index >= 1 << SURVIVORS_INDEX_BITS);
        assert_true(catalog_applied_term(f->catalog) - term >= SURVIVORS_EPOCH_GAP);
        assert_int_equal(catalog_node_id_next(f->catalog), node_id + SURVIVORS_NODE_ID_GAP);
        assert_int_equal(owed(f, "orders"), 3);
    }
}

TEST(a_node_that_only_reads_leads_nothing)
{
    struct catalog_fixture *f = *state;
    topic_on(f, "own", 1, (struct catalog_assignment){{1, 2}, 2});
    topic_on(f, "other", 2, (struct catalog_assignment){{2, 1}, 2});
    catalog_unwatch(f->catalog, &f->watcher);
    assert_int_equal(survivors_resign(f->catalog, 1), ERROR_NONE);
    catalog_watch(f->catalog, &f->watcher);
    assert_int_equal(partition_of(f, "own", 0).leader, -1);
    assert_int_equal(partition_of(f, "own", 0).leader_epoch, 0);
    assert_int_equal(partition_of(f, "other", 0).leader, 2);
}
