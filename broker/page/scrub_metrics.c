/* SPDX-License-Identifier: Apache-2.0 */
/* Names and explains the figures of partition/check/scrub.h. */
#include "page/scrub_metrics.h"

#include "base/series.h"

void scrub_metrics_add(struct text *text, const struct picture *picture)
{
    const struct scrub_figures *scrub = &picture->scrub;
    series_one(text, "topicfs_scrub_age_seconds", "gauge",
               "For how long this node has run since its scrub last ended a full pass, or else "
               "since its first start.",
               scrub->age_ms / 1000);
    series_one(text, "topicfs_scrub_running", "gauge", "1 during a full pass of the scrub.",
               scrub->is_running);
    series_one(text, "topicfs_scrub_behind", "gauge",
               "1 if that pass has taken more than twice topicfs.scrub.interval.ms, and more than "
               "an hour.",
               scrub->is_behind);
    series_one(text, "topicfs_scrub_read_bytes_total", "counter",
               "Bytes that this node has read to check its logs and to compare them.",
               scrub->read_bytes);
    series_one(text, "topicfs_scrub_comparisons_total", "counter",
               "Comparisons of a partition's replicas that this node has finished.",
               scrub->comparisons);
    series_one(text, "topicfs_scrub_uncompared_partitions", "gauge",
               "Partitions that this node has yet to compare. They wait while a replica is damaged "
               "or out of sync.",
               scrub->uncompared);
    series_one(text, "topicfs_replicas_differ_partitions", "gauge",
               "Partitions of the cluster whose replicas have different committed records.",
               picture->differing_partitions);
}
