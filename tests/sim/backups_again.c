/* SPDX-License-Identifier: Apache-2.0 */
/* One topic is restored as "again" into the running cluster. Its history begins as a copy of its
 * source's, so the other checks apply to it. A tiered one shares pieces with its source. */
#include "sim/backups.h"

#include "sim/process_memory.h"

enum { FIRST_MS = 12000, PAUSE_MS = 2000 };

static const char new_name[] = "again";

static const char *source_of(const struct backups *backups)
{
    static const char *const names[] = {"copies", "copies", "events", "events", "table", "t"};
    uint64_t choice = backups->cluster->seed % 11;
    return choice < 5 ? NULL : names[choice - 5];
}

static void ordered(struct restore_order *order)
{
    struct backups *backups = container_of(order, struct backups, again.order);
    cluster_say(backups->cluster, "restore of one topic: %s %s", error_name(order->error),
                order->failure.where);
    backups->again.asked = NULL;
}

void backups_again_act(struct backups *backups)
{
    struct cluster *cluster = backups->cluster;
    struct backups_again *again = &backups->again;
    int64_t now_ms = cluster_now_ms(cluster);
    if (source_of(backups) == NULL || again->has_begun || now_ms < FIRST_MS + again->next_ms ||
        (again->asked != NULL && again->asked->life == again->asked_life))
        return;
    struct cluster_node *node =
        &cluster->nodes[random_below(&backups->random, cluster->node_count)];
    if (node->state != NODE_SERVING)
        return;
    again->order = (struct restore_order){.topic = source_of(backups),
                                          .new_name = new_name,
                                          .accept = "records,retention",
                                          .done = ordered};
    again->asked = node;
    again->asked_life = node->life;
    again->next_ms = now_ms - FIRST_MS + PAUSE_MS;
    uint32_t before = process_memory_select(node->number + 1);
    restore_begin(node->core.backup, &again->order);
    (void)process_memory_select(before);
}

static void history_copy(struct backups *backups, const struct landed_checkpoint *landed,
                         uint32_t source, const struct uuid *topic_id)
{
    const struct history *from = &backups->histories[source];
    ASSERT(backups->history_count < HISTORIES_MAX);
    struct history *to = &backups->histories[backups->history_count++];
    *to = (struct history){.topic_id = *topic_id,
                           .partition = from->partition,
                           .is_compacted = from->is_compacted,
                           .end_offset = landed->ends[source],
                           .start_max = landed->starts[source],
                           .restored_start = landed->starts[source],
                           .restored_end = landed->ends[source],
                           .is_restored_alone = true};
    memcpy(to->name, new_name, sizeof new_name);
    for (int64_t offset = 0; offset < to->end_offset; offset++) {
        *saved_at(&to->log, offset) = from->log.records[offset];
        saved_at(&to->log, offset)->group = -1;
    }
}

void backups_again_follow(struct backups *backups, const struct catalog *catalog)
{
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(new_name));
    struct checkpoint_name name;
    if (topic == NULL || backups->again.has_begun || !restore_checkpoint(catalog, &name))
        return;
    backups->again.has_begun = true;
    backups_met(MET_AGAIN, 1);
    list_each(const struct landed_checkpoint, landed, &backups->checkpoints, link) {
        for (uint32_t i = 0;
             strcmp(landed->name.text, name.text) == 0 && i < backups->history_count; i++)
            if (strcmp(backups->histories[i].name, source_of(backups)) == 0)
                history_copy(backups, landed, i, &topic->id);
    }
}
