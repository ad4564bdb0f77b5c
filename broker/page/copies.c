/* SPDX-License-Identifier: Apache-2.0 */
/* Leaders know how many records a replica lacks. Bytes are estimated in the same proportion. */
#include "page/copies.h"

#include "base/byteorder.h"

enum { WINDOW_STEPS_MIN = 3, WINDOW_STEPS_MAX = 60 };

double copy_share_left(const struct picture_partition *partition,
                       const struct picture_replica *replica)
{
    int64_t records = picture_partition_records(partition);
    if (replica->is_in_sync)
        return 0;
    if (records <= 0 || replica->end_offset <= partition->start_offset)
        return 1;
    int64_t behind = partition->high_watermark - replica->end_offset;
    return behind <= 0 ? 0 : (double)behind / (double)records;
}

/* A drained replica is needed until the slowest new one has caught up. */
static double drain_share_left(const struct picture_partition *partition)
{
    double most = -1;
    for (uint32_t i = 0; i < partition->replicas; i++) {
        double share = copy_share_left(partition, &partition->each_replica[i]);
        if (partition->each_replica[i].is_added && share > most)
            most = share;
    }
    return most < 0 ? 1 : most;
}

static void job_add(struct copy_job *job, const struct picture_partition *partition, double share)
{
    int64_t size = partition->size_bytes > 0 ? partition->size_bytes : 1;
    int64_t left = (int64_t)((double)size * share);
    job->partitions++;
    job->bytes_total += size;
    job->bytes_left += left > 0 ? left : 1;
}

static void partition_add(const struct picture *picture, const struct picture_partition *partition,
                          struct copy_job *jobs)
{
    for (uint32_t i = 0; i < partition->replicas; i++) {
        const struct picture_replica *replica = &partition->each_replica[i];
        const struct picture_node *node = picture_node_find(picture, replica->node_id);
        if (node == NULL)
            continue;
        struct copy_job *own = &jobs[(node - picture->nodes) * COPY_KINDS];
        double share = copy_share_left(partition, replica);
        if (node->view.draining)
            job_add(&own[COPY_DRAIN], partition, drain_share_left(partition));
        else if (replica->is_added && !replica->is_in_sync)
            job_add(&own[COPY_MOVE], partition, share);
        else if (!replica->is_in_sync && !replica->is_removed && partition->leader >= 0 &&
                 node->view.state == CLUSTER_NODE_ALIVE)
            job_add(&own[COPY_RECOVERY], partition, share);
    }
}

struct copy_job *copies_sum(struct picture *picture, bool only_led)
{
    uint32_t count = picture->node_count * COPY_KINDS;
    struct copy_job *jobs = arena_allocate_array(&picture->arena, count, sizeof *jobs);
    if (jobs == NULL)
        return NULL;
    for (uint32_t i = 0; i < count; i++)
        jobs[i] = (struct copy_job){.kind = (enum copy_kind)(i % COPY_KINDS),
                                    .node_id = picture->nodes[i / COPY_KINDS].id};
    for (uint32_t i = 0; i < picture->partition_count; i++) {
        if (!only_led || picture->partitions[i].leader == picture->node_id)
            partition_add(picture, &picture->partitions[i], jobs);
    }
    return jobs;
}

int64_t copy_history_key(const struct copy_job *job)
{
    uint8_t name[5] = {(uint8_t)job->kind};
    store_be32(name + 1, (uint32_t)job->node_id);
    return history_key(HISTORY_COPY, slice_from(name, sizeof name));
}

struct copy_progress copy_progress(const struct copy_job *job, const float points[HISTORY_POINTS])
{
    const int newest = HISTORY_POINTS - 1;
    struct copy_progress progress = {.seconds_left = COPY_NOT_MEASURED};
    int first = HISTORY_POINTS, peak = newest;
    while (first > 0 && points[first - 1] > 0) {
        first--;
        peak = points[first] > points[peak] ? first : peak;
    }
    /* A replica that catches up had most of its records before. */
    double left = (double)job->bytes_left;
    double whole = job->kind == COPY_RECOVERY ? left : (double)job->bytes_total;
    whole = points[peak] > whole ? points[peak] : whole;
    progress.done = whole > 0 ? 1 - left / whole : 0;
    /* The speed is that of the shortest recent window with a clear drop. */
    int from = newest;
    while (from > peak && newest - from < WINDOW_STEPS_MAX &&
           (newest - from < WINDOW_STEPS_MIN || points[from] < points[newest] * 1.1))
        from--;
    if (points[from] > points[newest]) {
        progress.bytes_per_second =
            (points[from] - points[newest]) * 1000.0 / ((newest - from) * HISTORY_STEP_MS);
        progress.seconds_left = (int64_t)(left / (progress.bytes_per_second + 1e-3));
    } else if (newest - first >= WINDOW_STEPS_MIN) {
        progress.seconds_left = COPY_STALLED;
    }
    return progress;
}
