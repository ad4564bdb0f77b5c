/* SPDX-License-Identifier: Apache-2.0 */
/* The metrics with one sample for each partition. */
#include "page/partition_metrics.h"

#include "base/memory.h"
#include "base/series.h"
#include "page/names.h"

#include <string.h>

#define NO_SAMPLE INT64_MIN

/* Whether this node is the one that tells of the partition. */
static bool is_ours(const struct picture *picture, const struct picture_partition *partition)
{
    return (partition->leader < 0 ? picture->controller_id : partition->leader) == picture->node_id;
}

static int64_t current_offset(const struct picture_partition *partition)
{
    return partition->high_watermark < 0 ? NO_SAMPLE : partition->high_watermark;
}

static int64_t oldest_offset(const struct picture_partition *partition)
{
    return partition->start_offset < 0 ? NO_SAMPLE : partition->start_offset;
}

static int64_t leader(const struct picture_partition *partition)
{
    return partition->leader;
}

static int64_t leader_is_preferred(const struct picture_partition *partition)
{
    return partition->is_preferred;
}

static int64_t replicas(const struct picture_partition *partition)
{
    return partition->replicas;
}

static int64_t in_sync_replicas(const struct picture_partition *partition)
{
    return partition->in_sync;
}

static int64_t under_replicated(const struct picture_partition *partition)
{
    return partition->is_under_replicated;
}

static int64_t replica_lag(const struct picture_partition *partition)
{
    return partition->replica_lag < 0 ? NO_SAMPLE : partition->replica_lag;
}

static int64_t tombstones_held(const struct picture_partition *partition)
{
    return partition->holds_tombstones ? 1 : NO_SAMPLE;
}

static int64_t log_size(const struct picture_partition *partition)
{
    return partition->has_replica && partition->size_bytes >= 0 ? partition->size_bytes : NO_SAMPLE;
}

struct partition_family {
    const char *name, *help;
    int64_t (*value)(const struct picture_partition *partition);
    bool of_replicas; /* Every node tells of its own replica, not only the leader. */
};

static const struct partition_family partition_families[] = {
    {"kafka_topic_partition_current_offset",
     "The high watermark: the offset after the last record that all in-sync replicas have.",
     current_offset, false},
    {"kafka_topic_partition_oldest_offset", "Offset of the first record kept.", oldest_offset,
     false},
    {"kafka_topic_partition_leader", "Node id of the leader, -1 without one.", leader, false},
    {"kafka_topic_partition_leader_is_preferred",
     "1 while the leader is the preferred replica, which is the first in the partition's list of "
     "replicas.",
     leader_is_preferred, false},
    {"kafka_topic_partition_replicas", "Replicas of the partition.", replicas, false},
    {"kafka_topic_partition_in_sync_replica", "Replicas in sync.", in_sync_replicas, false},
    {"kafka_topic_partition_under_replicated_partition",
     "1 when a replica is not in sync. Replicas that a reassignment is adding do not count.",
     under_replicated, false},
    {"topicfs_partition_replica_lag",
     "Records by which the slowest replica lags behind the leader.", replica_lag, false},
    {"topicfs_partition_tombstones_held",
     "1 while tombstones or transaction markers are kept for a replica that lacks them. Otherwise "
     "the metric is absent.",
     tombstones_held, false},
    {"kafka_log_log_size",
     "Bytes of this node's replica. After the node starts, the metric is absent until the "
     "replica's log is first used.",
     log_size, true},
};

/* The labels of all partitions, one behind the other; `ends[i]` is where the one of i ends. */
struct partition_labels {
    struct text text;
    size_t *ends;
};

static void labels_write(struct partition_labels *labels, const struct picture *picture)
{
    struct text *text = &labels->text, topic = {0};
    uint32_t last = UINT32_MAX;
    labels->ends = memory_allocate_array(picture->partition_count, sizeof *labels->ends);
    text->failed = labels->ends == NULL;
    for (uint32_t i = 0; i < picture->partition_count && !text->failed; i++) {
        const struct picture_partition *partition = &picture->partitions[i];
        if (partition->topic != last) {
            last = partition->topic;
            topic.size = 0;
            text_add(&topic, "{topic=\"");
            name_add_label(&topic, picture->topics[last].name);
            text_add(&topic, "\",partition=\"");
        }
        text->failed = text->failed || topic.failed;
        text_add_bytes(text, topic.bytes, topic.size);
        text_add_number(text, partition->index);
        text_add_bytes(text, "\"}", 2);
        labels->ends[i] = text->size;
    }
    text_done(&topic);
}

void partition_metrics_add(struct text *text, const struct picture *picture)
{
    const size_t families = sizeof partition_families / sizeof *partition_families;
    enum { VALUE_BYTES = 8 }; /* Mostly. */
    struct partition_labels labels = {.ends = NULL};
    size_t size = 0;
    labels_write(&labels, picture);
    text->failed = text->failed || labels.text.failed;
    for (size_t f = 0; f < families; f++)
        size += labels.text.size +
                picture->partition_count * (strlen(partition_families[f].name) + VALUE_BYTES);
    (void)text_reserve(text, size);
    for (size_t f = 0; f < families; f++) {
        const struct partition_family *family = &partition_families[f];
        series_begin(text, family->name, "gauge", family->help);
        size_t begin = 0;
        for (uint32_t i = 0; i < picture->partition_count && !text->failed; i++) {
            const struct picture_partition *partition = &picture->partitions[i];
            int64_t value = family->of_replicas || is_ours(picture, partition)
                                ? family->value(partition)
                                : NO_SAMPLE;
            if (value != NO_SAMPLE)
                series_add(text, family->name,
                           slice_from(labels.text.bytes + begin, labels.ends[i] - begin), value);
            begin = labels.ends[i];
        }
    }
    memory_free(labels.ends);
    text_done(&labels.text);
}
