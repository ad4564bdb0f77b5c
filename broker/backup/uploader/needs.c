/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a leader's log with its manifest, and decides when a job is due. */
#include "backup/uploader/state.h"

#include "backup/restore.h"
#include "backup/tiers.h"
#include "base/byteorder.h"
#include "base/numbers.h"
#include "partition/tiering.h"

enum {
    ROLE_POLL_MS = 1000,
    WAIT_MS_MIN = 120000, /* For a small piece, unless the period is short. */
    TIMER_MS_MAX = 3600000
};

static const struct catalog_topic *topic_of(const struct upload_entry *entry)
{
    struct uuid id = partition_topic_id(entry->partition);
    return catalog_held_find_id(entry->uploader->catalog, &id);
}

bool upload_is_ours(const struct upload_entry *entry)
{
    const struct backup *backup = entry->uploader->backup;
    if (!backup->is_started || backup->is_stopped || uuid_is_zero(&backup->generation) ||
        partition_deleted(entry->partition) || !partition_leads(entry->partition) ||
        partition_ends_below_pieces(entry->partition))
        return false;
    const struct catalog_topic *topic = topic_of(entry);
    return topic != NULL && backup_saves(topic) &&
           !restore_has_partition(entry->uploader->catalog, &topic->id,
                                  partition_index(entry->partition));
}

/* ---- does the log go on where the manifest ends? ---- */

/* The log's end counts, not the high watermark: that of a new leader may lag. */
bool upload_log_agrees(const struct log *log, int64_t end_offset, int32_t last_epoch)
{
    return end_offset <= log_local_start(log) ||
           (end_offset <= log_end_offset(log) && log_epoch_at(log, end_offset - 1) == last_epoch);
}

static bool open_log_differs(struct upload_entry *entry, const struct upload_view *view)
{
    struct upload_knowledge *known = &entry->known;
    int64_t cleaned = partition_cleaned_offset(entry->partition);
    if (!known->has_doubt_offset)
        known->doubt_offset = log_end_offset(view->log);
    known->has_doubt_offset = true;
    known->checked_id = view->noted.id;
    known->is_checked =
        upload_log_agrees(view->log, view->head.end_offset, view->head.last_epoch) &&
        view->from_offset >= log_local_start(view->log) &&
        (cleaned <= view->from_offset || cleaned > log_end_offset(view->log));
    return !known->is_checked;
}

static bool closed_log_may_differ(const struct upload_entry *entry, const struct upload_view *view,
                                  const struct catalog_topic *topic)
{
    struct catalog_partition place;
    if (partition_cleaned_offset(entry->partition) > view->from_offset)
        return true;
    return !uuid_is_zero(&view->head.id) &&
           (view->high_watermark < view->head.end_offset ||
            !catalog_partition_find(entry->uploader->catalog, topic,
                                    partition_index(entry->partition), &place) ||
            place.doubted_epoch > view->head.last_epoch);
}

struct upload_view upload_view_of(struct upload_entry *entry)
{
    struct partition *partition = entry->partition;
    struct upload_knowledge *known = &entry->known;
    const struct catalog_topic *topic = topic_of(entry);
    if (known->leader_epoch != partition_leader_epoch(partition))
        upload_forget(entry);
    struct partition_glance glance;
    partition_glance(partition, &glance);
    struct upload_view view = {
        .noted = manifest_head_of(entry->uploader->catalog, &topic->id, partition_index(partition)),
        .start_offset = glance.log_start_offset,
        .from_offset = glance.log_start_offset,
        .high_watermark = glance.high_watermark};
    if (glance.size_bytes >= 0 && partition_has_log(partition) &&
        partition_log(partition, &view.log) != ERROR_NONE)
        view.log = NULL;
    bool is_current = !uuid_is_zero(&view.noted.id) &&
                      (uuid_equals(&view.noted.generation, &entry->uploader->backup->generation) ||
                       tiers_topic_is_tiered(topic));
    bool is_lost = is_current && uuid_equals(&view.noted.id, &known->lost_id);
    view.drops = is_current && view.noted.first_end_offset <= view.start_offset;
    if (is_current && !is_lost && view.noted.end_offset > view.start_offset) {
        view.head = view.noted;
        view.from_offset = view.head.end_offset;
    }
    if (is_lost || known->is_cleaned_beyond)
        view.is_outdated = true;
    else if (!known->is_checked || !uuid_equals(&known->checked_id, &view.noted.id))
        view.is_outdated = view.log != NULL ? open_log_differs(entry, &view)
                                            : closed_log_may_differ(entry, &view, topic);
    return view;
}

/* ---- how much is in no piece? ---- */

static enum error measure(struct upload_entry *entry, const struct upload_view *view)
{
    struct upload_knowledge *known = &entry->known;
    int64_t stable = log_stable_offset(view->log);
    if (known->from.offset != view->from_offset) {
        known->from = (struct log_anchor){.offset = view->from_offset};
        known->is_waiting = known->is_measured = false;
    }
    int64_t bytes = 0, open_bytes = 0;
    enum error error = log_backlog_bytes(view->log, &known->from, &entry->lookup, &bytes);
    if (error == ERROR_NONE && bytes >= entry->uploader->piece_bytes &&
        stable > view->from_offset && stable < log_visible_offset(view->log)) {
        /* A repeated look-up must ask the same, however fast the offset moves. */
        if (known->stable.offset <= view->from_offset ||
            (known->stable.is_found && known->stable.offset != stable))
            known->stable = (struct log_anchor){.offset = stable};
        error = log_backlog_bytes(view->log, &known->stable, &entry->lookup, &open_bytes);
    }
    if (error != ERROR_NONE)
        return error;
    known->is_measured = true;
    known->stable_bytes = stable > view->from_offset ? bytes - open_bytes : 0;
    upload_note_backlog(entry, bytes);
    return ERROR_NONE;
}

/* ---- when is a small piece due? ---- */

/* Compaction and local retention wait for the upload, also on replicas that roll at other offsets.
 */
static int64_t period_ms(const struct upload_entry *entry)
{
    const struct log_config *config = &partition_config(entry->partition)->log;
    int64_t period = entry->uploader->piece_ms;
    if (config->compact_enabled && config->segment_ms > 0)
        period = smaller(period, config->segment_ms);
    if (config->remote_enabled && config->local_retention_ms >= 0)
        period = smaller(period, config->local_retention_ms + (config->local_retention_ms == 0));
    return period;
}

/* Each partition has its own moment in every period of the wall clock. That spreads the uploads,
 * and needs no memory of the age across restarts and elections. */
static int64_t due_ms(const struct upload_entry *entry, uint64_t period, int64_t since_ms,
                      int64_t now_ms)
{
    struct uuid id = partition_topic_id(entry->partition);
    uint64_t hash = (load_be64(id.bytes) + (uint64_t)partition_index(entry->partition)) *
                    UINT64_C(0x9e3779b97f4a7c15);
    uint64_t phase = (hash ^ hash >> 29) % period;
    int64_t wall_ms = executor_wall_clock_ms(entry->uploader->executor) - (now_ms - since_ms);
    int64_t wait_ms = (int64_t)(period - ((uint64_t)wall_ms + phase) % period);
    int64_t least_ms = smaller((int64_t)period / 2, WAIT_MS_MIN);
    return since_ms + (wait_ms > least_ms ? wait_ms : least_ms);
}

static void look_again(struct upload_entry *entry, int64_t delay_ms)
{
    struct executor *executor = entry->uploader->executor;
    delay_ms = smaller(delay_ms, TIMER_MS_MAX);
    if (!timer_running(&entry->timer) ||
        entry->timer.due_ms > executor_monotonic_ms(executor) + delay_ms)
        executor_timer_start(executor, &entry->timer, delay_ms);
}

static void flush_consider(struct upload_entry *entry, const struct upload_view *view,
                           int64_t now_ms)
{
    struct upload_knowledge *known = &entry->known;
    const struct log_config *config = &partition_config(entry->partition)->log;
    int64_t stable = log_stable_offset(view->log);
    if (!known->is_waiting)
        known->waiting_ms = now_ms;
    known->is_waiting = known->stable_bytes > 0;
    if (!known->is_waiting || known->flush_offset > view->from_offset)
        return;
    int64_t wait_ms = due_ms(entry, (uint64_t)period_ms(entry), known->waiting_ms, now_ms) - now_ms;
    if (wait_ms <= 0)
        known->flush_offset = stable;
    else if (config->compact_enabled || config->remote_enabled)
        known->flush_offset = log_sealed_offset(view->log, stable);
    if (wait_ms > 0)
        look_again(entry, wait_ms);
}

/* ---- when are the pieces of a compacted log replaced? ---- */

/* The log's bytes at the offsets of the pieces. -1: it is not compacted, or cannot replace them. */
static int64_t compacted_bytes(const struct upload_entry *entry, const struct upload_view *view)
{
    /* Missing segments make a damaged log smaller too. */
    if (partition_damage(entry->partition) >= 0 ||
        !partition_config(entry->partition)->log.compact_enabled || !entry->known.is_measured ||
        entry->known.from.offset != view->from_offset || uuid_is_zero(&view->head.id) ||
        log_stable_offset(view->log) < view->from_offset ||
        log_local_start(view->log) > view->start_offset)
        return -1;
    return log_size_bytes(view->log) - entry->backlog_bytes;
}

/* Any other size counts, because a batch grows when its tombstone gets a horizon. One upload in
 * each topicfs.backup.keep.ms adds at most two copies of the log to the bucket. */
static void renewal_consider(struct upload_entry *entry, const struct upload_view *view,
                             int64_t now_ms)
{
    struct upload_knowledge *known = &entry->known;
    int64_t bytes = compacted_bytes(entry, view);
    if (bytes < 0)
        return;
    if (known->is_renewed || bytes == view->head.batch_bytes) {
        known->awaits_renewal = false;
        return;
    }
    const struct config_set *config = entry->uploader->backup->broker->config;
    uint64_t period = (uint64_t)config_node_number(config, "topicfs.backup.keep.ms");
    int64_t turn_ms = due_ms(entry, period, now_ms, now_ms);
    known->renewal_ms = known->awaits_renewal ? smaller(known->renewal_ms, turn_ms) : turn_ms;
    known->awaits_renewal = true;
    int64_t wait_ms =
        (known->renewal_ms > known->shrink_ms ? known->renewal_ms : known->shrink_ms) - now_ms;
    if (wait_ms > 0)
        look_again(entry, wait_ms);
}

bool upload_needs_renewal(const struct upload_entry *entry, const struct upload_view *view)
{
    const struct upload_knowledge *known = &entry->known;
    int64_t bytes = compacted_bytes(entry, view);
    int64_t now_ms = executor_monotonic_ms(entry->uploader->executor);
    return bytes >= 0 && known->shrink_ms <= now_ms &&
           (view->head.batch_bytes > 2 * bytes ||
            (known->awaits_renewal && known->renewal_ms <= now_ms));
}

/* ---- a look ---- */

static void rank(struct upload_entry *entry)
{
    struct uploader *uploader = entry->uploader;
    entry->ranked_bytes = entry->known.stable_bytes;
    uploader->ranked_bytes += entry->ranked_bytes;
    list_push(&uploader->ranks[63 - __builtin_clzll((uint64_t)entry->ranked_bytes)],
              &entry->queue_link);
}

/* `error` is left to the job, which meets it again and reports it. */
static void queue(struct upload_entry *entry, const struct upload_view *view, enum error error)
{
    const struct upload_knowledge *known = &entry->known;
    int64_t now_ms = executor_monotonic_ms(entry->uploader->executor);
    if (error == ERROR_NONE) {
        flush_consider(entry, view, now_ms);
        renewal_consider(entry, view, now_ms);
    }
    if (entry->job != NULL)
        return;
    bool is_due = error != ERROR_NONE || view->is_outdated || view->drops ||
                  known->stable_bytes >= entry->uploader->piece_bytes ||
                  (known->is_waiting && known->flush_offset > view->from_offset) ||
                  upload_needs_renewal(entry, view);
    bool is_ready = !list_empty(&entry->queue_link) && entry->ranked_bytes == 0;
    if (is_due && is_ready)
        return; /* It keeps its place. */
    upload_unqueue(entry);
    if (!is_due)
        upload_note_trouble(entry, NULL);
    if (known->retry_ms > now_ms)
        look_again(entry, known->retry_ms - now_ms);
    else if (is_due)
        list_push(&entry->uploader->ready, &entry->queue_link);
    else if (known->is_waiting)
        rank(entry);
}

void upload_look(struct upload_entry *entry)
{
    if (!upload_is_ours(entry)) {
        upload_forget(entry);
        /* No news tells when a leader begins to serve. */
        if (partition_role(entry->partition) == PARTITION_LEADER &&
            !partition_leads(entry->partition))
            look_again(entry, ROLE_POLL_MS);
        return;
    }
    struct upload_view view = upload_view_of(entry);
    enum error error = ERROR_NONE;
    /* Only an open log tells whether it was compacted since its upload. */
    bool is_compacted = partition_cleaned_offset(entry->partition) > view.start_offset;
    if (view.log == NULL && !view.is_outdated && !view.drops && !is_compacted &&
        view.high_watermark == view.from_offset) {
        entry->known.from = (struct log_anchor){.offset = view.from_offset};
        entry->known.is_measured = true;
        entry->known.is_waiting = false;
        entry->known.stable_bytes = 0;
        upload_note_backlog(entry, 0);
        upload_unqueue(entry);
        return;
    }
    if (view.log == NULL) {
        error = partition_need_log(entry->partition, &entry->lookup);
        view = upload_view_of(entry);
    }
    if (error == ERROR_NONE)
        error = measure(entry, &view);
    if (error == ERROR_PENDING)
        return;
    entry->known.is_unreadable = error != ERROR_NONE;
    entry->known.is_measured = error == ERROR_NONE;
    queue(entry, &view, error);
}
