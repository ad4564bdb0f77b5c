/* SPDX-License-Identifier: Apache-2.0 */
/* The part, and the manifests that replicas follow. Retention asks for a log's pieces whenever it
 * looks at the log. If the catalog names another manifest by then, the log is offered nothing, that
 * manifest is read, and retention looks again. So segments give way only to pieces that a manifest
 * has listed a moment ago, and that proof.c has read back. */
#include "backup/losses.h"
#include "backup/tiers/cache.h"
#include "backup/tiers/state.h"
#include "backup/uploader.h"
#include "base/table.h"
#include "catalog/notes.h"

enum { UPKEEP_MS = 10000 };

struct followed_key {
    struct uuid topic_id;
    int32_t index;
};

struct followed {
    struct followed_key key;
    UT_hash_handle hh;
    struct tiers *tiers;
    struct list link;          /* In loads_waiting, or alone. */
    struct manifest *manifest; /* NULL: none was read yet. */
    int64_t noted_end;         /* Of the manifest, when a note last changed. */
    int64_t gaps_end;          /* No piece of the manifest that ends above it is a gap. */
    bool is_loading;
    bool is_fresh; /* Just read: it is offered even if the catalog has gone on meanwhile. */
    bool has_failed;
    bool has_gap; /* The log has records that the manifest has given up. */
    struct proof proof;
    struct handover handover;
};

static struct partition *partition_of(const struct followed *followed)
{
    return partition_table_find_id(followed->tiers->backup->broker->partitions,
                                   &followed->key.topic_id, followed->key.index);
}

static struct manifest_head head_of(const struct tiers *tiers, const struct partition *partition)
{
    struct uuid id = partition_topic_id(partition);
    return manifest_head_of(tiers->backup->broker->catalog, &id, partition_index(partition));
}

void tiers_worker_start(struct tiers *tiers, struct tiers_worker *workers, int count,
                        procedure_function *run)
{
    for (int i = 0; i < count; i++) {
        if (!procedure_is_running(&workers[i].procedure)) {
            workers[i].tiers = tiers;
            procedure_start(&workers[i].procedure, tiers->backup->broker->executor, run, NULL);
            return;
        }
    }
}

/* ---- manifests ---- */

static void gaps_note(struct followed *followed, const struct manifest *manifest)
{
    const struct manifest *last = followed->manifest;
    int64_t seen = last != NULL && last->array == manifest->array ? last->head.end_offset : 0;
    if (seen == 0)
        followed->gaps_end = 0;
    for (uint32_t i = manifest->piece_count; i > 0 && manifest->pieces[i - 1].end_offset > seen;
         i--) {
        if (piece_is_gap(&manifest->pieces[i - 1])) {
            followed->gaps_end = manifest->pieces[i - 1].end_offset;
            return;
        }
    }
}

static void followed_load_await(struct procedure *self, struct followed *followed)
{
    struct backup *backup = followed->tiers->backup;
    const struct followed_key *key = &followed->key;
    struct manifest_load load = {
        .bucket = backup->bucket,
        .head = manifest_head_of(backup->broker->catalog, &key->topic_id, key->index),
        .known = followed->manifest};
    struct failure failure;
    followed->is_loading = true;
    enum error error = manifest_load_await(self, &load, &failure);
    followed->is_loading = false;
    if (error != ERROR_NONE || followed->has_failed)
        backup_trouble(backup, BACKUP_JOB_READS, error == ERROR_NONE ? NULL : &failure);
    followed->has_failed = error != ERROR_NONE;
    if (error != ERROR_NONE)
        return;
    gaps_note(followed, load.manifest);
    manifest_free(followed->manifest);
    followed->manifest = load.manifest;
    followed->is_fresh = true;
    struct partition *partition = partition_of(followed);
    if (partition != NULL)
        partition_retain_soon(partition);
}

static void loader_run(struct procedure *self)
{
    struct tiers *tiers = container_of(self, struct tiers_worker, procedure)->tiers;
    struct list *link;
    while (procedure_error(self) == ERROR_NONE && (link = list_take(&tiers->loads_waiting)) != NULL)
        followed_load_await(self, container_of(link, struct followed, link));
}

static void load_ask(struct followed *followed)
{
    struct tiers *tiers = followed->tiers;
    if (followed->is_loading || !list_empty(&followed->link) || tiers->backup->is_stopped)
        return;
    list_push(&tiers->loads_waiting, &followed->link);
    tiers_worker_start(tiers, tiers->loaders, TIERS_LOADERS, loader_run);
}

/* NULL: out of memory. */
static struct followed *followed_get(struct tiers *tiers, const struct partition *partition)
{
    struct followed_key key = {partition_topic_id(partition), partition_index(partition)};
    struct followed *followed = NULL;
    HASH_FIND(hh, tiers->followed, &key, sizeof key, followed);
    if (followed != NULL)
        return followed;
    followed = memory_new(sizeof *followed);
    followed->key = key;
    followed->tiers = tiers;
    list_init(&followed->link);
    proof_init(&followed->proof, tiers, partition);
    HASH_ADD(hh, tiers->followed, key, sizeof key, followed);
    if (followed->hh.tbl == NULL) {
        memory_free(followed);
        return NULL;
    }
    if (!timer_running(&tiers->timer))
        executor_timer_start(tiers->backup->broker->executor, &tiers->timer, UPKEEP_MS);
    return followed;
}

struct handover *tiers_handover(struct tiers *tiers, const struct partition *partition)
{
    struct followed *followed = tiers->backup->is_stopped ? NULL : followed_get(tiers, partition);
    return followed == NULL ? NULL : &followed->handover;
}

static void followed_free(struct followed *followed)
{
    HASH_DELETE(hh, followed->tiers->followed, followed);
    list_remove(&followed->link);
    proof_done(&followed->proof);
    manifest_free(followed->manifest);
    memory_free(followed);
}

static void upkeep(struct timer *timer)
{
    struct tiers *tiers = container_of(timer, struct tiers, timer);
    struct followed *followed, *next;
    HASH_ITER(hh, tiers->followed, followed, next)
    {
        struct partition *partition = partition_of(followed);
        if (followed->is_loading || !list_empty(&followed->link) || followed->proof.asked_count > 0)
            continue;
        if (partition == NULL && followed->has_failed)
            backup_trouble(tiers->backup, BACKUP_JOB_READS, NULL);
        if (partition != NULL && followed->has_failed)
            load_ask(followed);
        else if (partition == NULL || !partition_config(partition)->log.remote_enabled)
            followed_free(followed);
        else if (followed->has_gap)
            partition_retain_soon(partition);
    }
    if (tiers->followed != NULL)
        executor_timer_start(tiers->backup->broker->executor, timer, UPKEEP_MS);
}

/* NULL: the partition has none, or it is being read. */
static const struct manifest *manifest_current(struct tiers *tiers, struct partition *partition)
{
    struct manifest_head head = head_of(tiers, partition);
    struct followed *followed = uuid_is_zero(&head.id) ? NULL : followed_get(tiers, partition);
    if (followed == NULL)
        return NULL;
    bool is_fresh = followed->is_fresh;
    bool is_current =
        followed->manifest != NULL && uuid_equals(&followed->manifest->head.id, &head.id);
    followed->is_fresh = false;
    if (!is_current)
        load_ask(followed);
    return is_current || is_fresh ? followed->manifest : NULL;
}

/* ---- the seam ---- */

/* Only with a catalog that is up to date: an old one may show the time before the topic was tiered.
 * A read-only cluster also has pieces of topics that were never tiered. */
static bool drops_pieces(const struct backup *backup, const struct partition *partition)
{
    struct uuid id = partition_topic_id(partition);
    const struct catalog_topic *topic = catalog_topic_find_id(backup->broker->catalog, &id);
    return topic != NULL && !tiers_topic_is_tiered(topic) &&
           config_topic_boolean(NULL, topic->config, "remote.log.delete.on.disable") &&
           backup->is_started && !backup->bucket->is_read_only &&
           partition_table_is_leased(backup->broker->partitions);
}

/* The disk may have the only copy of the records from this offset on. */
static int64_t kept_offset(const struct backup *backup, const struct partition *partition,
                           const struct log *log)
{
    struct catalog_note place = {NOTE_LOST, partition_topic_id(partition),
                                 partition_index(partition)};
    struct loss loss;
    if (uuid_is_zero(&backup->generation) &&
        backup->service.status.round.code == ERROR_INVALID_CONFIG)
        return 0; /* The controller has refused the bucket. */
    if (note_find(backup->broker->catalog, place, &loss) == NOTE_MALFORMED)
        return 0;
    return loss_next(&loss, log_local_start(log));
}

static void prepare(struct partition_tiers *seam, struct partition *partition, struct log *log)
{
    struct tiers *tiers = container_of(seam, struct tiers, seam);
    if (tiers->backup->is_stopped)
        return;
    if (drops_pieces(tiers->backup, partition))
        partition_drop_pieces(partition, "remote.log.delete.on.disable");
    /* A log that sheds nothing must follow too: pieces may be replaced, or given up. */
    bool follows = partition_config(partition)->log.remote_enabled;
    const struct manifest *manifest =
        follows || log_pieces_are_lost(log) ? manifest_current(tiers, partition) : NULL;
    bool has_gap = manifest != NULL &&
                   followed_get(tiers, partition)->gaps_end > log_local_start(log) &&
                   mending_fills_gap(tiers, partition, log, manifest);
    if (manifest != NULL)
        followed_get(tiers, partition)->has_gap = has_gap;
    if (manifest == NULL || has_gap ||
        log_pieces_offer(log, manifest->array, manifest->pieces, manifest->piece_count) !=
            ERROR_NONE)
        (void)log_pieces_offer(log, NULL, NULL, 0); /* This needs no memory. */
    int64_t kept = manifest == NULL || has_gap ? 0 : kept_offset(tiers->backup, partition, log);
    log_segments_keep(log, kept);
    if (manifest == NULL)
        return;
    if (partition_has_uncompacted_pieces(partition))
        uploader_replace_manifest(tiers->backup, partition, &manifest->head.id);
    int64_t proved = proof_reach(&followed_get(tiers, partition)->proof, log, manifest);
    if (proved < kept)
        log_segments_keep(log, proved);
}

static enum error get(struct partition_tiers *seam, const struct log_piece *pieces, uint32_t count,
                      struct log_lookup *lookup, struct piece_file **ret_file, struct failure *why)
{
    struct tiers *tiers = container_of(seam, struct tiers, seam);
    return cache_get(tiers->cache, pieces, count, lookup, ret_file, why);
}

static struct partition_uploaded uploaded(struct partition_tiers *seam,
                                          const struct partition *partition)
{
    struct manifest_head head = head_of(container_of(seam, struct tiers, seam), partition);
    return (struct partition_uploaded){head.start_offset, head.end_offset, head.last_epoch};
}

/* Whether the log's own pieces may have been replaced. An upload makes the manifest longer. */
static bool may_be_mended(struct tiers *tiers, const struct partition *partition)
{
    struct followed *followed =
        partition_config(partition)->log.remote_enabled ? followed_get(tiers, partition) : NULL;
    if (followed == NULL)
        return false;
    int64_t last_end = followed->noted_end;
    followed->noted_end = head_of(tiers, partition).end_offset;
    return last_end == 0 || followed->noted_end <= last_end;
}

/* New settings and new pieces take effect at once, and not with the next round of retention. */
static void config_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                           struct slice name)
{
    struct broker *broker = container_of(watcher, struct tiers, watcher)->backup->broker;
    struct catalog_note note;
    if (resource == CATALOG_RESOURCE_NOTE && catalog_note_of_name(name, &note) &&
        note.partition >= 0) {
        struct partition *partition =
            partition_table_find_id(broker->partitions, &note.topic_id, note.partition);
        if (partition != NULL &&
            may_be_mended(container_of(watcher, struct tiers, watcher), partition))
            partition_retain_soon(partition);
        else if (partition != NULL)
            partition_shed_soon(partition);
    }
    const struct catalog_topic *topic =
        resource == CATALOG_RESOURCE_TOPIC ? catalog_topic_find(broker->catalog, name) : NULL;
    if (topic == NULL ||
        (!tiers_topic_is_tiered(topic) &&
         !config_topic_boolean(NULL, topic->config, "remote.log.delete.on.disable")))
        return;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        struct partition *partition = partition_table_find_id(broker->partitions, &topic->id, i);
        if (partition != NULL)
            partition_retain_soon(partition);
    }
}

/* ---- the part ---- */

static void tiers_make(struct backup *backup)
{
    struct tiers *tiers = memory_new(sizeof *tiers);
    struct cache *cache = cache_new(backup);
    *tiers = (struct tiers){
        .seam = {get, prepare, uploaded, adoption_catch_up, leaders_awaited, room_admit},
        .backup = backup,
        .cache = cache,
        .watcher.config_changed = config_changed,
        .timer.fire = upkeep,
        .mending_timer.fire = mending_due};
    list_init(&tiers->mendings);
    list_init(&tiers->loads_waiting);
    list_init(&tiers->proofs_waiting);
    list_init(&tiers->adoptions_waiting);
    list_init(&tiers->adoptions_running);
    backup->tiers = tiers;
    catalog_watch(backup->broker->catalog, &tiers->watcher);
    partition_table_tiers(backup->broker->partitions, &tiers->seam);
}

static void tiers_stop(struct backup *backup)
{
    struct tiers *tiers = backup->tiers;
    if (tiers == NULL)
        return;
    catalog_unwatch(backup->broker->catalog, &tiers->watcher);
    executor_timer_stop(backup->broker->executor, &tiers->timer);
    executor_timer_stop(backup->broker->executor, &tiers->leaders_timer);
    executor_timer_stop(backup->broker->executor, &tiers->room_timer);
    partition_table_resume_appends(backup->broker->partitions);
    for (int i = 0; i < TIERS_LOADERS; i++)
        procedure_cancel(&tiers->loaders[i].procedure);
    for (int i = 0; i < TIERS_PROVERS; i++)
        procedure_cancel(&tiers->provers[i].procedure);
    adoptions_stop(tiers);
    mendings_stop(tiers);
    cache_stop(tiers->cache);
}

static bool tiers_idle(const struct backup *backup)
{
    const struct tiers *tiers = backup->tiers;
    for (int i = 0; tiers != NULL && i < TIERS_LOADERS; i++)
        if (procedure_is_running(&tiers->loaders[i].procedure))
            return false;
    for (int i = 0; tiers != NULL && i < TIERS_PROVERS; i++)
        if (procedure_is_running(&tiers->provers[i].procedure))
            return false;
    return tiers == NULL ||
           (list_empty(&tiers->adoptions_running) && tiers->leaders_catching_up == 0 &&
            list_empty(&tiers->mendings) && cache_idle(tiers->cache));
}

static void tiers_free(struct backup *backup)
{
    struct tiers *tiers = backup->tiers;
    if (tiers == NULL)
        return;
    partition_table_tiers(backup->broker->partitions, NULL);
    executor_timer_stop(backup->broker->executor, &tiers->leaders_timer);
    struct followed *followed, *next;
    HASH_ITER(hh, tiers->followed, followed, next)
    {
        followed_free(followed);
    }
    cache_free(tiers->cache);
    memory_free(tiers);
    backup->tiers = NULL;
}

const struct backup_part tiers_part = {
    .make = tiers_make, .stop = tiers_stop, .idle = tiers_idle, .free = tiers_free};
