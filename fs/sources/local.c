/* SPDX-License-Identifier: Apache-2.0 */
/* The source for a partition with a replica on this node. It reads the log itself. */
#include "fs/sources/rows.h"

#include "handle/cluster/backup_service.h"
#include "log/check/damage.h"
#include "log/text_era.h"
#include "partition/check/found.h"
#include "partition/cleaner.h"
#include "partition/tiering.h"

/* A waiting reader is not woken when its replica leaves the ISR, so it checks this often. */
enum { CHECK_AGAIN_MS = 2000 };

static struct log *local_log(const struct source *source)
{
    struct log *log;
    struct partition *replica = source->replica;
    return partition_has_log(replica) && partition_log(replica, &log) == ERROR_NONE ? log : NULL;
}

static struct source_extent local_extent(const struct source *source)
{
    struct log *log;
    struct partition *replica = source->replica;
    struct source_extent extent = {.offsets.leader_epoch = partition_leader_epoch(replica)};
    if (!partition_has_log(replica)) {
        extent.state = EXTENT_UNUSED;
        return extent;
    }
    if ((extent.error = partition_log(replica, &log)) != ERROR_NONE ||
        (extent.error = log_text_start_error(log)) != ERROR_NONE ||
        (extent.error = partition_offsets(replica, &extent.offsets)) != ERROR_NONE)
        return extent;
    extent.state = EXTENT_KNOWN;
    extent.text_start = log_view_start(log, tree_view(source->tree)) - (uint64_t)source->shift;
    extent.text_end =
        partition_text_end(replica, tree_view(source->tree)) - (uint64_t)source->shift;
    extent.end_offset = tree_end_offset(source->tree, extent.offsets.high_watermark,
                                        extent.offsets.last_stable_offset);
    extent.is_tiered = partition_config(replica)->log.remote_enabled;
    extent.may_lag = !partition_is_settled(replica);
    return extent;
}

static int64_t local_figure(const struct source *source, enum source_figure figure)
{
    struct partition_offsets offsets;
    if (figure == FIGURE_END_OFFSET && partition_has_log(source->replica) &&
        partition_offsets(source->replica, &offsets) == ERROR_NONE)
        return tree_end_offset(source->tree, offsets.high_watermark, offsets.last_stable_offset);
    struct log *log = local_log(source);
    if (log == NULL || figure == FIGURE_END_OFFSET)
        return -1;
    if (figure == FIGURE_DISK_BYTES)
        return log_local_bytes(log);
    if (figure == FIGURE_DISK_START_OFFSET)
        return log_local_start(log);
    if (figure == FIGURE_COMPACTED_TO)
        return partition_compacted_to(source->replica);
    if (figure == FIGURE_CLEANED_OFFSET) {
        int64_t cleaned = partition_cleaned_offset(source->replica);
        return cleaned > 0 ? cleaned : 0;
    }
    return figure == FIGURE_LARGEST_TIME ? log_largest_timestamp(log) : log_newest_timestamp(log);
}

static bool local_is_settled(const struct source *source)
{
    return partition_await_stored(source->replica, NULL) != ERROR_PENDING &&
           (partition_is_settled(source->replica) || sources_are_past_settling(source->tree));
}

static bool local_is_current(const struct source *source)
{
    return local_is_settled(source) && source_end_is_proved(source);
}

/* ---- finding ---- */

/* A place, inside what is there. It becomes an offset at once: the end moves on between attempts.
 */
static enum error place_find(struct tree *tree, const struct partition *replica, struct log *log,
                             struct source_place *place, struct log_lookup *lookup)
{
    int64_t end = tree_end_offset(tree, log_visible_offset(log), log_stable_offset(log));
    bool is_sound = place->kind == SOURCE_OFFSET && place->value <= end;
    if (!is_sound && tree_view(tree) == LOG_VIEW_COMMITTED && log_damage_holds_stable(log))
        return partition_end_error(replica, LOG_VIEW_COMMITTED);
    if (place->kind == SOURCE_TIME) {
        struct log_found found;
        enum error error = log_find_timestamp(log, place->value, lookup, &found);
        if (error != ERROR_NONE)
            return error;
        place->value = found.offset >= 0 ? found.offset : end;
    } else if (place->kind == SOURCE_BEFORE_END) {
        struct log_last last;
        if (place->offset == 0 || place->offset > end)
            place->offset = end; /* Later attempts count from the same end. */
        enum error error =
            log_view_last(log, tree_view(tree), place->offset, place->value, lookup, &last);
        if (error != ERROR_NONE)
            return error;
        place->value = last.offset;
    }
    place->kind = SOURCE_OFFSET;
    if (place->value >= end) {
        place->offset = end;
        place->text = log_view_end(log, tree_view(tree));
        return ERROR_NONE;
    }
    place->offset = place->value < log_start_offset(log) ? log_start_offset(log) : place->value;
    return log_view_of_offset(log, tree_view(tree), place->offset, lookup, &place->text);
}

/* A log that starts inside a piece knows its exact size only with that piece. Without it the file
 * can still be opened and appended to. */
static bool start_is_awaited(struct source_find *find, struct log *log, bool is_overdue)
{
    const struct broker *broker = find->source->tree->broker;
    struct piece_watch watch = piece_watch_begin(broker->partitions, &find->lookup);
    bool is_failing = broker->backup != NULL &&
                      broker->backup->status.troubles[BACKUP_JOB_READS].code != ERROR_NONE;
    return log_start_find(log, &find->lookup) == ERROR_PENDING &&
           !((is_failing || is_overdue) && piece_watch_leave(&watch, NULL));
}

static enum error places_find(struct source_find *find)
{
    struct tree *tree = find->source->tree;
    struct log *log = local_log(find->source);
    bool is_overdue = sources_now_ms(tree) >= find->deadline_ms;
    if (log == NULL) /* In a partition that was never used all places are at 0. */
        return find->place_count == 0 ? ERROR_NONE : local_extent(find->source).error;
    if (start_is_awaited(find, log, is_overdue))
        return ERROR_PENDING;
    struct piece_watch watch = piece_watch_begin(tree->broker->partitions, &find->lookup);
    enum error error = log_text_start_error(log);
    for (uint32_t i = 0; error == ERROR_NONE && i < find->place_count; i++) {
        error = place_find(tree, find->source->replica, log, &find->places[i], &find->lookup);
        find->places[i].text -= (uint64_t)find->source->shift;
    }
    const struct failure *miss = piece_watch_miss(&watch);
    if (error == ERROR_NONE || miss == NULL || (error == ERROR_PENDING && !is_overdue))
        return error;
    (void)piece_watch_leave(&watch, NULL);
    find->miss = *miss;
    return ERROR_STORAGE;
}

static void find_resumed(struct log_lookup *lookup)
{
    source_find_attempt(container_of(lookup, struct source_find, lookup));
}

static const char *lag_reason(struct source_find *find)
{
    if (find->allowed_lag == LAG_ANY)
        return NULL;
    const struct source_extent extent = local_extent(find->source);
    return extent.error != ERROR_NONE ? NULL : source_lag_check(&find->lag, find->source, &extent);
}

static void local_find(struct source_find *find)
{
    struct partition *replica = find->source->replica;
    enum error error = find->makes_log ? partition_need_log(replica, &find->lookup)
                                       : partition_await_stored(replica, &find->lookup);
    if (error == ERROR_NONE && !find->only_opens) {
        if (!source_find_settle(find) || !source_find_bears_lag(find, lag_reason(find)))
            return;
        error = places_find(find);
    }
    struct tree *tree = find->source->tree;
    if (log_lookup_wait(&find->lookup, tree_executor(tree), find_resumed))
        return;
    if (find->miss.code == ERROR_NONE && source_has_spare(find->source, error) &&
        sources_now_ms(tree) < find->deadline_ms) {
        log_lookup_end(&find->lookup);
        executor_timer_start(tree_executor(tree), &find->timer, REPEAT_PAUSE_MS);
    } else {
        source_find_finish(find, error);
    }
}

static void local_refresh(struct source_find *find)
{
    source_find_finish(find, ERROR_NONE);
}

/* ---- reading ---- */

/* Changes whenever text positions may have moved: after a compaction, and also when the replica was
 * repaired or copied anew. It is never UINT32_MAX, which stands for an unknown value. */
static uint32_t moves_of(const struct log *log)
{
    return log_generation(log) >> 1;
}

/* Finds a reader's place by its offset, if the text may have moved since its last read. */
static enum error anchor_follow(struct tree *tree, struct log *log,
                                const struct text_anchor *anchor, struct log_lookup *lookup,
                                uint64_t *text)
{
    uint64_t moved;
    if (anchor->offset < 0 || anchor->moves == moves_of(log))
        return ERROR_NONE;
    enum error error = log_view_of_offset(log, tree_view(tree), anchor->offset, lookup, &moved);
    if (error == ERROR_NONE)
        *text = moved + anchor->line_bytes;
    else if (anchor->offset < log_start_offset(log))
        *text = log_view_start(log, tree_view(tree));
    /* If the offset lies in a hole, its old position may be another record's by now. */
    return error == ERROR_CORRUPT_MESSAGE || error == ERROR_OUT_OF_MEMORY ? error : ERROR_NONE;
}

static enum error batches_locate(struct source_cursor *cursor, const struct source_point *at,
                                 struct log_lookup *lookup, struct source_batches *ret_batches)
{
    struct log *log;
    struct log_text_location location = {0};
    struct tree *tree = cursor->source->tree;
    enum error error = partition_log(cursor->source->replica, &log);
    if (error != ERROR_NONE)
        return error;
    uint64_t shift = (uint64_t)cursor->source->shift;
    uint64_t start = log_view_start(log, tree_view(tree));
    uint64_t asked = at->text + shift;
    error = anchor_follow(tree, log, &at->anchor, lookup, &asked);
    uint64_t wanted = text_is_before(asked, start) ? start : asked;
    if (log_lookup_is_pending(lookup))
        error = ERROR_PENDING;
    if (error == ERROR_NONE)
        error = log_view_locate(log, tree_view(tree), wanted, lookup, &location);
    if (error == ERROR_NONE && location.slice.size == 0)
        error = partition_end_error(cursor->source->replica, tree_view(tree));
    if (error == ERROR_NONE && location.slice.size == 0 && cursor->needs_true_end &&
        source_end_doubt(cursor) != NULL)
        error = ERROR_OFFSET_NOT_AVAILABLE;
    if (error == ERROR_NONE)
        error = log_view_extend(log, tree_view(tree), SIZE_MAX, &location);
    if (error != ERROR_NONE)
        return error;
    int64_t first_offset = location.slice.base_offset;
    *ret_batches = (struct source_batches){
        .window = batch_window_of_log(&location),
        .first_offset = first_offset,
        .first_text = location.text_position - shift,
        .text = wanted - shift,
        .start_text = start - shift,
        .below_start = wanted == start && at->text + shift != start,
        .moves = moves_of(log),
        .shifted_ns = partition_text_shifted_ns(cursor->source->replica, tree_view(tree), asked,
                                                &location.slice),
        .end_offset = tree_end_offset(tree, log_visible_offset(log), log_stable_offset(log)),
        .end_text = log_view_end(log, tree_view(tree)) - shift,
    };
    source_anchor_set(cursor->source, ret_batches->end_offset, ret_batches->end_text);
    source_cursor_rely(cursor, ret_batches->end_offset, log_epoch_latest(log));
    return ERROR_NONE;
}

static enum error direct_attempt(struct source_cursor *cursor, const struct source_point *at,
                                 struct log_lookup *lookup, struct source_batches *ret_batches)
{
    struct source *source = cursor->source;
    if (!inode_alive(source->tree, source->inode))
        return ERROR_STALE;
    (void)source_choose(source);
    if (source->replica == NULL || source_cursor_is_due(cursor))
        return ERROR_PENDING;
    struct piece_watch watch = piece_watch_begin(source->tree->broker->partitions, lookup);
    enum error error = batches_locate(cursor, at, lookup, ret_batches);
    bool must_wait = error == ERROR_OFFSET_NOT_AVAILABLE || source_has_spare(source, error);
    if (error == ERROR_NONE || (piece_watch_miss(&watch) == NULL && !must_wait))
        return error;
    /* No thread waits for the bucket or a leader: the read becomes an op, which can be interrupted.
     */
    log_lookup_end(lookup);
    return ERROR_PENDING;
}

/* The only part of a read that enters the monitor. This thread reads the index, as it reads the
 * records afterwards. */
static enum error local_read_direct(struct source_cursor *cursor, const struct source_point *at,
                                    struct source_batches *ret_batches, bool *ret_is_cold)
{
    struct log_lookup lookup = {0};
    for (;;) {
        monitor_enter(cursor->source->tree->monitor);
        enum error error = direct_attempt(cursor, at, &lookup, ret_batches);
        bool needs_index = error == ERROR_PENDING && log_lookup_is_pending(&lookup);
        monitor_leave(cursor->source->tree->monitor);
        if (!needs_index) {
            log_lookup_end(&lookup);
            return error;
        }
        if (ret_is_cold == NULL) {
            log_lookup_answer(&lookup);
        } else if (!log_lookup_answer_cached(&lookup)) {
            log_lookup_end(&lookup);
            *ret_is_cold = true;
            return ERROR_PENDING;
        }
    }
}

static void read_resumed(struct log_lookup *lookup)
{
    source_read_attempt(container_of(lookup, struct source_read, lookup));
}

static bool end_is_awaited(const struct source_cursor *cursor)
{
    struct tree *tree = cursor->source->tree;
    if (!source_cursor_is_in_doubt(cursor))
        return sources_expect_leaders(tree);
    return sources_now_ms(tree) < cursor->doubt_until_ms && !sources_doubt_lasts(tree);
}

static void local_read(struct source_read *read)
{
    struct tree *tree = read->tree;
    enum error error = partition_need_log(read->cursor->source->replica, &read->lookup);
    if (error == ERROR_NONE) {
        struct piece_watch watch = piece_watch_begin(tree->broker->partitions, &read->lookup);
        error = batches_locate(read->cursor, &read->at, &read->lookup, &read->batches);
        if (error != ERROR_NONE && piece_watch_miss(&watch) != NULL)
            read->miss = *piece_watch_miss(&watch);
    }
    bool is_early_end = error == ERROR_OFFSET_NOT_AVAILABLE;
    if (sources_now_ms(tree) < read->deadline_ms && read->miss.code == ERROR_NONE &&
        (is_early_end ? end_is_awaited(read->cursor) : source_read_repeats(read, error))) {
        source_read_pause(read);
        return;
    }
    if (is_early_end) {
        read->lag_reason = source_end_doubt(read->cursor);
        error = ERROR_REQUEST_TIMED_OUT;
    }
    bool is_overdue = read->miss.code == ERROR_PENDING && sources_now_ms(tree) >= read->deadline_ms;
    if (error == ERROR_NONE || is_overdue ||
        !log_lookup_wait(&read->lookup, tree_executor(tree), read_resumed))
        source_read_finish(read, error);
}

static void local_suspect(struct source_cursor *cursor, uint64_t text)
{
    struct source_batches batches = {0};
    const struct source *source = cursor->source;
    const struct source_point at = {.text = text, .anchor = {.offset = -1}};
    if (local_read_direct(cursor, &at, &batches, NULL) != ERROR_NONE)
        return;
    monitor_enter(source->tree->monitor);
    if (batches.window.slice.size > 0 && source->replica != NULL)
        partition_suspect(source->replica, batches.window.slice.base_offset, SUSPECT_BYTES);
    monitor_leave(source->tree->monitor);
    batch_window_close(&batches.window);
}

/* ---- waiting ---- */

static bool local_has_grown(const struct source *source, const struct source_batches *batches)
{
    struct source_extent extent = local_extent(source);
    return extent.state == EXTENT_KNOWN && text_is_before(batches->end_text, extent.text_end);
}

static void has_grown(struct task *task)
{
    struct source_wait *wait = container_of(task, struct source_wait, growth.task);
    wait->growth.posted = false;
    source_wait_finish(wait, -1);
}

static void check_due(struct timer *timer)
{
    struct source_wait *wait = container_of(timer, struct source_wait, timer);
    if (replica_is_passed_over(wait->tree, wait->replica, false))
        source_wait_finish(wait, -1);
    else
        executor_timer_start(tree_executor(wait->tree), timer, CHECK_AGAIN_MS);
}

static void wait_stop(struct source_wait *wait)
{
    executor_timer_stop(tree_executor(wait->tree), &wait->timer);
    partition_wait_remove(&wait->growth);
    partition_unref(wait->replica);
}

static void local_wait(struct source_wait *wait, struct source *source, int64_t offset)
{
    (void)offset;
    list_init(&wait->growth.link);
    list_init(&wait->growth.task.link);
    wait->growth.task.run = has_grown;
    wait->stop = wait_stop;
    wait->replica = partition_ref(source->replica);
    partition_wait_add(wait->replica, &wait->growth);
    wait->timer.fire = check_due;
    if (partition_role(wait->replica) != PARTITION_LEADER)
        executor_timer_start(tree_executor(wait->tree), &wait->timer, CHECK_AGAIN_MS);
}

const struct source_ops local_source = {
    .has_live_extent = true,
    .extent = local_extent,
    .figure = local_figure,
    .is_settled = local_is_settled,
    .find = local_find,
    .refresh = local_refresh,
    .read = local_read,
    .wait = local_wait,
    .supply = local_supply,
    .is_current = local_is_current,
    .has_grown = local_has_grown,
    .read_direct = local_read_direct,
    .suspect = local_suspect,
    .log = local_log,
};
