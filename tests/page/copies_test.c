/* SPDX-License-Identifier: Apache-2.0 */
/* Bytes left and time left of drains, moves and recoveries. */
#include "page/copies.h"
#include "tests/test.h"

/* Node 1 leads and is drained, node 2 catches up, node 3 is being added. */
TEST(each_replica_belongs_to_one_job)
{
    struct picture_node nodes[] = {
        {.id = 1, .view = {.state = CLUSTER_NODE_DRAINING, .draining = true}},
        {.id = 2},
        {.id = 3}};
    struct picture_replica replicas[] = {{.node_id = 1, .is_in_sync = true},
                                         {.node_id = 2, .end_offset = 175},
                                         {.node_id = 3, .is_added = true, .end_offset = 150}};
    struct picture_partition partition = {.leader = 1,
                                          .replicas = 3,
                                          .each_replica = replicas,
                                          .start_offset = 100,
                                          .high_watermark = 200,
                                          .size_bytes = 1000};
    struct picture picture = {.node_id = 2,
                              .nodes = nodes,
                              .node_count = 3,
                              .partitions = &partition,
                              .partition_count = 1};
    arena_init(&picture.arena, SIZE_MAX);
    const struct copy_job *jobs = copies_sum(&picture, false);
    assert_int_equal(jobs[COPY_DRAIN].bytes_left, 500);
    assert_int_equal(jobs[COPY_KINDS + COPY_RECOVERY].bytes_left, 250);
    assert_int_equal(jobs[2 * COPY_KINDS + COPY_MOVE].bytes_left, 500);
    assert_int_equal(jobs[2 * COPY_KINDS + COPY_RECOVERY].partitions, 0);
    assert_int_equal(copies_sum(&picture, true)[COPY_DRAIN].partitions, 0);
    nodes[1].view.state = CLUSTER_NODE_FENCED;
    assert_int_equal(copies_sum(&picture, false)[COPY_KINDS + COPY_RECOVERY].partitions, 0);
    arena_done(&picture.arena);
}

static struct copy_progress progress_after(const float *last, size_t count)
{
    float points[HISTORY_POINTS] = {0};
    struct copy_job job = {COPY_MOVE, .bytes_left = 5000, .bytes_total = 8000};
    points[10] = 1e9f; /* An earlier move. */
    memcpy(points + HISTORY_POINTS - count, last, count * sizeof *last);
    return copy_progress(&job, points);
}

TEST(the_time_left_follows_the_recent_speed)
{
    struct copy_progress progress =
        progress_after((float[]){20000, 9000, 8000, 7000, 6000, 5000}, 6);
    assert_in_range(progress.seconds_left, 49, 50);
    assert_true(progress.done == 0.75);
    progress = progress_after((float[]){6000}, 1);
    assert_int_equal(progress.seconds_left, COPY_NOT_MEASURED);
    assert_true(progress.done == 0.375);
    assert_int_equal(progress_after((float[]){5000, 5000, 5000, 5000}, 4).seconds_left,
                     COPY_STALLED);
    assert_int_equal(progress_after((float[]){2000, 3000, 4000, 5000}, 4).seconds_left,
                     COPY_STALLED);
}
