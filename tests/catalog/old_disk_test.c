/* SPDX-License-Identifier: Apache-2.0 */
/* Registrations from old disks, and leaders that compare their log before they serve. */
#include "base/memory.h"
#include "catalog/survivors.h"
#include "catalog_fixture.h"
#include "tests/test.h"

static int64_t epoch_of(const struct catalog_fixture *f, int32_t id)
{
    return catalog_node_find(f->catalog, id)->epoch;
}

/* Registers after a clean stop, from a disk that holds the registration `stored`. */
static void come_back(struct catalog_fixture *f, int32_t id, int64_t stored)
{
    struct catalog_command command = node_command(id);
    command.node.incarnation_id = id_of((uint8_t)(f->index + 50));
    command.node.directory_id = catalog_node_find(f->catalog, id)->directory_id;
    command.node.fenced = true;
    command.node.stored_epoch = stored;
    command.clean = true;
    apply_expecting(f, &command, ERROR_NONE);
}

static void confirm(struct catalog_fixture *f, int32_t id)
{
    struct catalog_command command = {
        .kind = CATALOG_NODE_STORED, .node_id = id, .node_epoch = epoch_of(f, id)};
    apply_expecting(f, &command, ERROR_NONE);
}

/* Replicas 1, 2 and 3 are all down. 1 and 3 are eligible. */
static void all_go_down(struct catalog_fixture *f, int16_t level)
{
    static const struct catalog_assignment all = {.replicas = {1, 2, 3}, .replica_count = 3};
    raise_level(f, level);
    configure(f, "", "min.insync.replicas", "2");
    struct catalog_command command = topic_command("t", 1, 1);
    command.assignments = &all;
    apply_expecting(f, &command, ERROR_NONE);
    fence_node(f, 2, true);
    fence_node(f, 3, true);
    fence_node(f, 1, true);
}

static void expect(const struct catalog_fixture *f, int32_t leader, uint32_t eligible,
                   bool comparing)
{
    struct catalog_partition partition = partition_of(f, "t", 0);
    assert_int_equal(partition.leader, leader);
    assert_int_equal(partition.elr_count, eligible);
    assert_int_equal(partition.comparing, comparing);
    if (comparing)
        assert_int_equal(partition.doubted_epoch, partition.leader_epoch);
}

static struct catalog_command claim(const struct catalog_fixture *f, int32_t id, bool sound)
{
    return (struct catalog_command){
        .kind = CATALOG_LEADER_CLAIM,
        .topic_id = id_of(1),
        .partition = {.partition_epoch = partition_of(f, "t", 0).partition_epoch},
        .node_id = id,
        .node_epoch = epoch_of(f, id),
        .clean = sound};
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

TEST(a_clean_stop_counts_only_for_its_registration)
{
    struct catalog_fixture *f = *state;
    all_go_down(f, CATALOG_LEVEL_RECOVERY);
    int64_t first = epoch_of(f, 3);
    confirm(f, 3);
    come_back(f, 3, first);
    come_back(f, 3, first); /* It crashed before it stored the new registration. */
    expect(f, -1, 2, false);
    confirm(f, 3);

    come_back(f, 3, first);
    fence_node(f, 3, false);

    expect(f, -1, 1, false);
    fence_node(f, 1, false);
    expect(f, 1, 0, true);
}

TEST(a_disk_without_a_registration_is_old)
{
    struct catalog_fixture *f = *state;
    all_go_down(f, CATALOG_LEVEL_RECOVERY);
    come_back(f, 3, -1); /* The cluster knows of none either. */
    expect(f, -1, 2, false);
    confirm(f, 3);
    come_back(f, 3, -1);
    expect(f, -1, 1, false);
}

TEST(an_old_disk_with_the_only_replica_waits_for_the_operator)
{
    static const struct catalog_assignment alone = {.replicas = {3}, .replica_count = 1};
    struct catalog_fixture *f = *state;
    raise_level(f, CATALOG_LEVEL_RECOVERY);
    struct catalog_command command = topic_command("t", 1, 1);
    command.assignments = &alone;
    apply_expecting(f, &command, ERROR_NONE);
    confirm(f, 3);

    come_back(f, 3, -1);
    fence_node(f, 3, false);

    expect(f, -1, 0, false);
    configure(f, "t", "unclean.leader.election.enable", "true");
    expect(f, 3, 0, false);
}

TEST(the_leaders_first_isr_change_ends_the_comparison)
{
    struct catalog_fixture *f = *state;
    all_go_down(f, CATALOG_LEVEL_RECOVERY);
    fence_node(f, 3, false);
    fence_node(f, 2, false);
    expect(f, 3, 1, true);

    struct catalog_command command = isr_command(f, "t", 0, (const int32_t[]){3}, 1);
    apply_expecting(f, &command, ERROR_NONE);

    expect(f, 3, 1, false);
    assert_true(partition_of(f, "t", 0).doubted_epoch > 0);
    command = claim(f, 2, true);
    apply_expecting(f, &command, ERROR_INVALID_REQUEST);
}

TEST(a_claim_moves_the_leadership_once)
{
    struct catalog_fixture *f = *state;
    all_go_down(f, CATALOG_LEVEL_RECOVERY);
    fence_node(f, 3, false);
    struct catalog_command command = claim(f, 2, true);
    apply_expecting(f, &command, ERROR_INELIGIBLE_REPLICA);
    fence_node(f, 2, false);
    fence_node(f, 1, false);
    struct catalog_command late = claim(f, 1, false);

    apply_expecting(f, &command, ERROR_NONE);
    expect(f, 2, 2, true);
    apply_expecting(f, &late, ERROR_INVALID_UPDATE_VERSION);
    late = claim(f, 1, false);
    apply_expecting(f, &late, ERROR_NONE);

    expect(f, 1, 1, true); /* Node 2 lacked committed records. */
    assert_int_equal(partition_of(f, "t", 0).elr[0], 3);
}

TEST(no_replica_is_dropped_while_the_leader_compares)
{
    static const struct catalog_assignment alone = {.replicas = {3}, .replica_count = 1};
    struct catalog_fixture *f = *state;
    all_go_down(f, CATALOG_LEVEL_RECOVERY);
    struct catalog_command command = reassign_command(f, "t", 0, &alone);
    apply_expecting(f, &command, ERROR_NONE);
    fence_node(f, 3, false);

    fence_node(f, 1, false);

    assert_int_equal(partition_of(f, "t", 0).replica_count, 3);
    command = isr_command(f, "t", 0, (const int32_t[]){3}, 1);
    apply_expecting(f, &command, ERROR_NONE);
    assert_int_equal(partition_of(f, "t", 0).replica_count, 1);
}

TEST(a_snapshot_keeps_all_of_it)
{
    struct catalog_fixture *f = *state;
    all_go_down(f, CATALOG_LEVEL_RECOVERY);
    confirm(f, 3);
    fence_node(f, 3, false);
    uint8_t *bytes;
    size_t size;
    assert_int_equal(catalog_snapshot(f->catalog, &bytes, &size), ERROR_NONE);

    assert_int_equal(catalog_restore(f->catalog, bytes, size), ERROR_NONE);

    memory_free(bytes);
    expect(f, 3, 1, true);
    assert_int_equal(catalog_node_find(f->catalog, 3)->stored_epoch, epoch_of(f, 3));
}

TEST(nothing_changes_while_older_nodes_are_in_the_cluster)
{
    struct catalog_fixture *f = *state;
    all_go_down(f, CATALOG_LEVEL_TRASH);
    fence_node(f, 3, false);
    expect(f, 3, 1, false);
    struct catalog_command command = {.kind = CATALOG_NODE_STORED, .node_id = 3};
    apply_expecting(f, &command, ERROR_UNSUPPORTED_VERSION);
}

/* Also when no stored registration is known, and after a clean stop. */
TEST(a_node_that_set_its_logs_aside_loses_its_places)
{
    struct catalog_fixture *f = *state;
    all_go_down(f, CATALOG_LEVEL_RECOVERY);
    come_back(f, 3, CATALOG_STORED_SET_ASIDE);
    fence_node(f, 3, false);
    expect(f, -1, 1, false);
}

TEST(a_fenced_replica_raises_the_leader_epoch_and_never_lowers_it)
{
    struct catalog_fixture *f = *state;
    all_go_down(f, CATALOG_LEVEL_RECOVERY);
    struct catalog_command command = claim(f, 1, false);
    command.kind = CATALOG_EPOCH_RAISE;
    command.partition.leader_epoch = 40;
    apply_expecting(f, &command, ERROR_NONE);
    command.partition.leader_epoch = 30;
    apply_expecting(f, &command, ERROR_NONE);
    command.partition.leader_epoch = INT32_MAX;
    apply_expecting(f, &command, ERROR_INVALID_REQUEST);
    fence_node(f, 1, false);
    assert_int_equal(partition_of(f, "t", 0).leader_epoch, 41);
    command.partition.leader_epoch = 50;
    apply_expecting(f, &command, ERROR_INVALID_REQUEST);
}

TEST(a_crash_of_a_sole_replica_is_a_setback_that_voids_producer_ids)
{
    static const struct catalog_assignment one = {.replicas = {1}, .replica_count = 1};
    struct catalog_fixture *f = *state;
    struct catalog_command command = topic_command("__transaction_state", 1, 1);
    command.assignments = &one;
    raise_level(f, CATALOG_LEVEL_SETBACKS);
    configure(f, "", "topicfs.durability", "fsync");
    apply_expecting(f, &command, ERROR_NONE);
    command = (struct catalog_command){.kind = CATALOG_PRODUCER_IDS, .node_id = 1};
    apply_expecting(f, &command, ERROR_NONE);
    for (int has_crashed = 0; has_crashed <= 1; has_crashed++) {
        command = node_command(1);
        command.node.incarnation_id = id_of((uint8_t)(50 + has_crashed));
        command.node.directory_id = catalog_node_find(f->catalog, 1)->directory_id;
        command.clean = !has_crashed;
        apply_expecting(f, &command, ERROR_NONE);
        assert_int_equal(partition_of(f, "__transaction_state", 0).setback_epoch, has_crashed);
        assert_int_equal(survivors_first_producer_id(f->catalog) > 0, has_crashed);
    }
}
