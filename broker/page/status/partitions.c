/* SPDX-License-Identifier: Apache-2.0 */
/* The table of partitions, on the page of a topic and on that of a node. */
#include "page/copies.h"
#include "page/status/listing.h"
#include "page/status/pages.h"

enum { BEHIND = 3, RECORDS = 6, SIZE = 7 };

static const struct listing_kind kind = {.id = "partitions",
                                         .empty = "No partition has a replica here.",
                                         .columns = {{"Partition", "", "name"},
                                                     {"Leader", "wide", NULL},
                                                     {"Replicas", "chips", NULL},
                                                     {"Behind", "n wide", "behind"},
                                                     {"First offset", "n wider", NULL},
                                                     {"End offset", "n wider", NULL},
                                                     {"Records", "n wide", "records"},
                                                     {"Size", "n", "size"}}};

/* Records that the slowest replica outside the in-sync set lacks; -1: not known. */
static int64_t records_behind(const struct picture_partition *partition)
{
    int64_t records = picture_partition_records(partition);
    double most = 0;
    for (uint32_t i = 0; i < partition->replicas; i++) {
        const struct picture_replica *replica = &partition->each_replica[i];
        if (!replica->is_in_sync && !replica->is_added && replica->end_offset < 0)
            return -1;
        double share = copy_share_left(partition, replica);
        most = share > most ? share : most;
    }
    return records < 0 ? -1 : most >= 1 ? records : (int64_t)(most * (double)records + 0.5);
}

static bool has_replica_on(const struct picture_partition *partition, int32_t node_id)
{
    for (uint32_t i = 0; i < partition->replicas; i++) {
        if (partition->each_replica[i].node_id == node_id)
            return true;
    }
    return false;
}

static void add_replica(struct view *view, const struct picture_partition *partition,
                        const struct picture_replica *replica)
{
    const struct picture_node *node = picture_node_find(&view->picture, replica->node_id);
    bool is_down = node == NULL || node->view.state == CLUSTER_NODE_FENCED;
    bool leads = replica->node_id == partition->leader;
    view_add(view, "<a class=\"badge%s\" href=\"node?id=%d\">%s%d%s",
             is_down                ? " bad"
             : !replica->is_in_sync ? " warn"
             : leads                ? " good"
                                    : "",
             replica->node_id, leads ? "<b>" : "", replica->node_id, leads ? "</b>" : "");
    if (is_down)
        view_add(view, " down");
    else if (replica->is_removed)
        view_add(view, " leaves");
    else if (!replica->is_in_sync)
        view_add(view, " %s %d%%", replica->is_added ? "copies" : "has",
                 (int)(100 - 100 * copy_share_left(partition, replica)));
    view_add(view, "</a> ");
}

static void add_row(struct listing *listing, const struct row *row, bool with_topic)
{
    struct view *view = listing->view;
    const struct picture_partition *partition = row->item;
    if (with_topic) {
        view_add(view, "<span class=\"name\">");
        view_topic_link(view, view->picture.topics[partition->topic].name);
    }
    view_add(view, with_topic ? "/%d</span>" : "%d", partition->index);
    listing_cell(listing);
    if (partition->leader < 0)
        view_badge(view, TONE_BAD, "none");
    else
        view_node_link(view, partition->leader);
    listing_cell(listing);
    for (uint32_t i = 0; i < partition->replicas; i++)
        add_replica(view, partition, &partition->each_replica[i]);
    listing_cell(listing);
    view_number(view, row->values[BEHIND], false);
    listing_cell(listing);
    view_number(view, partition->high_watermark < 0 ? -1 : partition->start_offset, false);
    listing_cell(listing);
    view_number(view, partition->high_watermark, false);
    listing_cell(listing);
    view_number(view, row->values[RECORDS], false);
    listing_cell(listing);
    view_bytes(view, partition->size_bytes, false);
}

void partitions_table(struct view *view, const struct picture_topic *topic, int32_t node_id)
{
    const struct picture *picture = &view->picture;
    uint32_t count = topic == NULL ? picture->partition_count : topic->partition_count;
    struct listing listing;
    if (!listing_init(&listing, view, &kind, count))
        return;
    for (uint32_t i = 0; i < count; i++) {
        const struct picture_partition *partition =
            &picture->partitions[topic == NULL ? i : topic->first + i];
        if (topic == NULL && !has_replica_on(partition, node_id))
            continue;
        struct row *row = listing_row(&listing, SLICE_EMPTY, partition);
        row->is_internal = picture->topics[partition->topic].is_internal;
        row->values[BEHIND] = records_behind(partition);
        row->values[RECORDS] = picture_partition_records(partition);
        row->values[SIZE] = partition->size_bytes;
    }
    if (topic == NULL && slice_is_null(http_request_parameter(view->request, "sort")))
        listing.sort = SIZE;
    listing_begin(&listing, "Partitions");
    for (const struct row *row; (row = listing_next(&listing)) != NULL;)
        add_row(&listing, row, topic == NULL);
}
