/* SPDX-License-Identifier: Apache-2.0 */
/* Reads each checkpoint at the moment it lands, and each manifest that the catalog gets. Of the
 * product it uses only the decoders of a checkpoint, a tail's index and a piece's entry. Checked:
 *
 *   every object that is named is there, and is never removed while it is named
 *   each row has the committed records from its start to its end
 *   in a whole checkpoint each group's offsets equal its committed copies, and lie within `t`
 *   no checkpoint is removed early, and never the last whole one */
#include "sim/backups.h"

#include "backup/manifest/format.h"
#include "base/memory.h"
#include "sim/simulated_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct reading {
    struct backups *backups;
    char where[BUCKET_KEY_BYTES];
    struct named_objects *named;
    const struct history *history; /* These three are of the row at hand. */
    struct saved_log *log;         /* NULL: the objects are only named. */
    int64_t end_offset;
};

struct read_tail {
    struct slice payload;
    struct tail_extent *extents;
    uint32_t count;
};

/* ---- objects ---- */

static struct slice object_use(struct reading *reading, enum object_kind kind,
                               const struct uuid *generation, const struct uuid *id)
{
    char key[BUCKET_KEY_BYTES];
    object_key(kind, generation, id, key);
    struct simulated_object *object = simulated_store_find(reading->backups->store, key);
    if (object == NULL)
        cluster_fail(reading->backups->cluster, "%s names %s, which is not in the bucket",
                     reading->where, key);
    struct named_objects *named = reading->named;
    if ((named->count & (named->count - 1)) == 0)
        named->objects = simulation_resize(named->objects, (2 * named->count + 1) *
                                                               sizeof(struct simulated_object *));
    named->objects[named->count++] = object;
    object->uses++;
    return slice_from(object->bytes, object->size - OBJECT_TRAILER_BYTES);
}

static void named_release(struct backups *backups, struct named_objects *named)
{
    for (size_t i = 0; i < named->count; i++) {
        named->objects[i]->uses--;
        named->objects[i]->used_ms = backups_wall_ms(backups);
    }
    free(named->objects);
    *named = (struct named_objects){0};
}

/* The batches answer for all offsets between the two, in place of what was read before. */
static void cover(struct reading *reading, struct slice batches, int64_t from_offset,
                  int64_t to_offset)
{
    if (to_offset > reading->end_offset)
        to_offset = reading->end_offset;
    for (int64_t offset = from_offset; offset < to_offset; offset++)
        *saved_at(reading->log, offset) = (struct saved_record){.is_covered = true};
    (void)saved_add(reading->log, reading->history, batches, from_offset, to_offset);
}

static const uint8_t *pieces_read(struct reading *reading, const uint8_t *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++, entries += LOG_PIECE_BYTES) {
        struct log_piece piece;
        bool is_sound = log_piece_decode(entries, &piece);
        ASSERT(is_sound);
        struct slice payload = object_use(reading, OBJECT_PIECE, &piece.generation, &piece.id);
        if (reading->log != NULL)
            cover(reading, slice_from(payload.data, piece.batch_bytes), piece.base_offset,
                  piece.end_offset);
    }
    return entries;
}

static void manifest_read(struct reading *reading, const struct manifest_head *head)
{
    if (uuid_is_zero(&head->id))
        return;
    const uint8_t *root = object_use(reading, OBJECT_MANIFEST, &head->generation, &head->id).data;
    const uint8_t *at = pieces_read(reading, root + MANIFEST_COUNTS_BYTES, load_be32(root));
    for (uint32_t i = 0; i < load_be32(root + 4); i++, at += MANIFEST_ENTRY_BYTES) {
        struct uuid id;
        memcpy(id.bytes, at, UUID_BYTES);
        struct slice page = object_use(reading, OBJECT_MANIFEST, &head->generation, &id);
        (void)pieces_read(reading, page.data, MANIFEST_PAGE_PIECES);
    }
    (void)pieces_read(reading, at, load_be32(root + 8));
}

/* ---- checkpoints ---- */

static void row_read(struct reading *reading, const struct checkpoint_row *row,
                     const struct read_tail *tails, uint32_t tail_count)
{
    manifest_read(reading, &row->manifest);
    int64_t pieces_end = uuid_is_zero(&row->manifest.id) ? 0 : row->manifest.end_offset;
    for (uint32_t i = row->first_tail; i < tail_count; i++) {
        for (uint32_t k = 0; k < tails[i].count; k++) {
            const struct tail_extent *extent = &tails[i].extents[k];
            if (extent->partition == row->partition && extent->end_offset > pieces_end &&
                uuid_equals(&extent->topic_id, &row->topic_id))
                cover(reading, slice_from(tails[i].payload.data + extent->position, extent->size),
                      extent->base_offset > pieces_end ? extent->base_offset : pieces_end,
                      extent->end_offset);
        }
    }
    bool has_gap = false;
    for (int64_t offset = row->start_offset; offset < row->end_offset; offset++) {
        has_gap = has_gap || saved_at(reading->log, offset)->kind == SAVED_NONE;
        if (!saved_at(reading->log, offset)->is_covered)
            cluster_fail(reading->backups->cluster, "%s: no object has offset %" PRId64 " of %s-%d",
                         reading->where, offset, reading->history->name, row->partition);
    }
    backups_met(MET_COMPACTED, has_gap);
    backups_met(MET_TRIMMED, row->start_offset > 0);
    backups_met(MET_PIECES_AND_TAIL, pieces_end > 0 && pieces_end < row->end_offset);
}

/* The rows equal the history by now, so it can stand for them. */
static void transactions_check(struct reading *reading, struct landed_checkpoint *landed)
{
    struct backups *backups = reading->backups;
    int64_t offsets[COPIES_GROUPS][CLUSTER_PARTITIONS] = {{0}}, ends[CLUSTER_PARTITIONS] = {0};
    bool has_open = false;
    for (uint32_t i = 0; i < backups->history_count; i++) {
        const struct history *history = &backups->histories[i];
        if (strcmp(history->name, "t") == 0)
            ends[history->partition] = landed->ends[i];
        for (int64_t offset = 0; offset < landed->ends[i]; offset++) {
            const struct saved_record *record = &history->log.records[offset];
            if (record->kind != SAVED_TRANSACTIONAL || record->group < 0)
                continue;
            enum saved_kind fate = saved_fate(&history->log, offset, landed->ends[i]);
            has_open = has_open || fate == SAVED_NONE;
            if (fate == SAVED_COMMIT && history->is_compacted)
                offsets[record->group][record->source] = record->source_offset;
            else if (fate == SAVED_COMMIT)
                landed->copied[record->group][history->partition]++;
        }
    }
    backups_met(MET_OPEN, has_open);
    for (int group = 0; landed->name.is_whole && !backups->was_torn && group < COPIES_GROUPS;
         group++) {
        for (int i = 0; i < CLUSTER_PARTITIONS; i++) {
            if (offsets[group][i] != landed->copied[group][i] || offsets[group][i] > ends[i])
                cluster_fail(backups->cluster,
                             "%s: copies-%d is at %" PRId64 " of t-%d, which ends at %" PRId64
                             ", and has committed %" PRId64 " copies",
                             reading->where, group, offsets[group][i], i, ends[i],
                             landed->copied[group][i]);
        }
    }
}

static void rows_read(struct reading *reading, const struct checkpoint *checkpoint,
                      const struct read_tail *tails, struct landed_checkpoint *landed)
{
    struct backups *backups = reading->backups;
    for (uint32_t i = 0; i < checkpoint->row_count; i++) {
        const struct checkpoint_row *row = &checkpoint->rows[i];
        struct history *history = history_find(backups, &row->topic_id, row->partition);
        if (history == NULL && row->end_offset > 0)
            cluster_fail(backups->cluster, "%s has records that were never committed",
                         reading->where);
        if (history == NULL)
            continue;
        cluster_say(backups->cluster,
                    "  %s-%d from %" PRId64 ", pieces to %" PRId64 ", to %" PRId64, history->name,
                    row->partition, row->start_offset, row->manifest.end_offset, row->end_offset);
        struct saved_log log = {0};
        reading->history = history;
        reading->log = &log;
        reading->end_offset = row->end_offset;
        row_read(reading, row, tails, checkpoint->tail_count);
        history_check_log(backups, history, &log, row->start_offset, row->end_offset,
                          reading->where);
        free(log.records);
        reading->log = NULL;
        landed->starts[history - backups->histories] = row->start_offset;
        landed->ends[history - backups->histories] = row->end_offset;
        landed->is_behind[history - backups->histories] = row->is_behind;
    }
}

static void topics_read(struct reading *reading, const struct checkpoint *checkpoint,
                        struct landed_checkpoint *landed)
{
    struct backups *backups = reading->backups;
    struct catalog *catalog = NULL;
    enum error error =
        catalog_new(simulated_executor_seam(backups->cluster->client_events), &catalog);
    if (error == ERROR_NONE)
        error = catalog_restore(catalog, checkpoint->image.data, checkpoint->image.size);
    if (error != ERROR_NONE)
        cluster_fail(backups->cluster, "%s: its image: %s", reading->where, error_text(error));
    for (uint32_t i = 0; i < backups->history_count; i++) {
        const struct history *history = &backups->histories[i];
        const struct catalog_topic *topic = catalog_held_find_id(catalog, &history->topic_id);
        landed->has_topic[i] = topic != NULL && !restore_has_topic(catalog, topic);
        if (!landed->has_topic[i] && landed->ends[i] > 0)
            cluster_fail(backups->cluster, "%s: its image lacks %s", reading->where, history->name);
        /* A restore from this checkpoint reports a row that is behind. */
        bool is_excused = history->is_restored_alone && landed->is_behind[i];
        if (landed->has_topic[i] && landed->name.is_whole && !is_excused &&
            landed->ends[i] < history->restored_end)
            cluster_fail(backups->cluster, "%s lacks restored records of %s", reading->where,
                         history->name);
    }
    catalog_free(catalog);
}

static void checkpoint_read(struct backups *backups, struct landed_checkpoint *landed)
{
    struct reading reading = {.backups = backups, .named = &landed->named};
    struct checkpoint *checkpoint = NULL;
    struct failure failure = {0};
    struct slice payload;
    (void)snprintf(reading.where, sizeof reading.where, "checkpoint %s", landed->name.text);
    if (object_open(slice_from(landed->object->bytes, landed->object->size), OBJECT_CHECKPOINT,
                    landed->object->key, &payload, &failure) != ERROR_NONE ||
        checkpoint_decode(&landed->name, payload, &checkpoint) != ERROR_NONE)
        cluster_fail(backups->cluster, "%s cannot be decoded", reading.where);
    struct read_tail *tails = simulation_allocate((checkpoint->tail_count + 1) * sizeof *tails);
    for (uint32_t i = 0; i < checkpoint->tail_count; i++) {
        const struct tail_name *name = &checkpoint->tails[i];
        tails[i].payload = object_use(&reading, OBJECT_TAIL, &landed->name.generation, &name->id);
        if (tails[i].payload.size + OBJECT_TRAILER_BYTES != name->object_bytes ||
            tail_index_decode(
                name,
                slice_from(tails[i].payload.data + tail_index_position(name), name->index_bytes),
                &tails[i].extents, &tails[i].count) != ERROR_NONE)
            cluster_fail(backups->cluster, "%s: a tail cannot be decoded", reading.where);
    }
    rows_read(&reading, checkpoint, tails, landed);
    topics_read(&reading, checkpoint, landed);
    transactions_check(&reading, landed);
    backups_met(MET_GONE, checkpoint->gone_count > 0);
    backups_met(landed->name.is_whole ? MET_WHOLE : MET_TORN, 1);
    for (uint32_t i = 0; i < checkpoint->tail_count; i++)
        memory_free(tails[i].extents);
    free(tails);
    checkpoint_free(checkpoint);
}

/* ---- the store ---- */

static void change_note(struct backups *backups, const struct simulated_object *object,
                        const char *change)
{
    struct cluster *cluster = backups->cluster;
    cluster_say(cluster, "bucket: %s %s", change, object->key);
    cluster->trace = simulated_hash(cluster->trace, object->key, strlen(object->key));
    if (backups->sealed[0] != '\0' && strstr(object->key, backups->sealed) != NULL)
        cluster_fail(cluster, "the restored cluster %s %s", change, object->key);
}

static void stored(void *context, const struct simulated_object *object)
{
    struct backups *backups = context;
    struct checkpoint_name name;
    change_note(backups, object, "stores");
    if (!checkpoint_key_read(object->key, &name))
        return;
    struct landed_checkpoint *landed = simulation_allocate(sizeof *landed);
    landed->name = name;
    landed->object = object;
    list_push(&backups->checkpoints, &landed->link);
    checkpoint_read(backups, landed);
}

static void landed_free(struct backups *backups, struct landed_checkpoint *landed)
{
    list_remove(&landed->link);
    named_release(backups, &landed->named);
    free(landed);
}

static void removing(void *context, const struct simulated_object *object)
{
    struct backups *backups = context;
    struct landed_checkpoint *removed = NULL;
    bool has_whole = false;
    change_note(backups, object, "removes");
    if (object->uses > 0)
        cluster_fail(backups->cluster, "%s is removed, and a checkpoint or the catalog names it",
                     object->key);
    /* A node's clock and a late request may each take a quarter off. */
    if (backups_wall_ms(backups) - object->modified_ms < backups->grace_ms / 2 &&
        strstr(object->key, "/checkpoints/") != NULL)
        cluster_fail(backups->cluster, "%s is removed within the grace", object->key);
    list_each(struct landed_checkpoint, landed, &backups->checkpoints, link) {
        if (landed->object == object)
            removed = landed;
        else if (removed != NULL && landed->name.is_whole)
            has_whole = true;
    }
    backups_met(removed != NULL ? MET_THINNED : MET_COLLECTED, 1);
    if (removed != NULL && removed->name.is_whole && !has_whole)
        cluster_fail(backups->cluster, "%s is removed, the last whole checkpoint", object->key);
    if (removed != NULL)
        landed_free(backups, removed);
}

void backups_watch_store(struct backups *backups)
{
    list_init(&backups->checkpoints);
    *simulated_store_watcher(backups->store) = (struct simulated_store_watcher){
        .stored = stored, .removing = removing, .context = backups};
}

void backups_follow_manifests(struct backups *backups, const struct catalog *catalog)
{
    for (uint32_t i = 0; i < backups->history_count; i++) {
        const struct history *history = &backups->histories[i];
        struct manifest_head head =
            manifest_head_of(catalog, &history->topic_id, history->partition);
        if (uuid_equals(&head.id, &backups->heads[i].id))
            continue;
        cluster_say(backups->cluster, "the pieces of %s-%d are %" PRId64 " to %" PRId64,
                    history->name, history->partition, head.start_offset, head.end_offset);
        struct reading reading = {.backups = backups, .named = &backups->manifests[i]};
        (void)snprintf(reading.where, sizeof reading.where, "the catalog's manifest of %s-%d",
                       history->name, history->partition);
        /* No election is unclean here, so only a deposed leader could do that. */
        if (head.end_offset < backups->heads[i].end_offset &&
            uuid_equals(&head.generation, &backups->heads[i].generation))
            cluster_fail(backups->cluster, "%s goes back to %" PRId64, reading.where,
                         head.end_offset);
        backups->heads[i] = head;
        named_release(backups, reading.named);
        manifest_read(&reading, &head);
    }
}

void backups_reader_done(struct backups *backups)
{
    list_each_safe(struct landed_checkpoint, checkpoint, &backups->checkpoints, link)
        landed_free(backups, checkpoint);
    for (uint32_t i = 0; i < backups->history_count; i++)
        named_release(backups, &backups->manifests[i]);
}
