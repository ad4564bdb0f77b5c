/* SPDX-License-Identifier: Apache-2.0 */
/* Moves committed offsets out of lost records. Each offset has a stamp that names the log it was
 * committed for. After a setback it is compared with the leader's log, as a follower's log is.
 *
 *   stamp older than the setback --> where does its epoch end? --> move, stamp anew --> store
 *
 * The result counts before it is stored, because the next coordinator would come to the same. */
#include "group/state.h"

#include "base/byteorder.h"
#include "base/report.h"
#include "group/trash.h"

#include <stdio.h>

enum {
    LATE_COMMIT_MS = 300000, /* The default of max.poll.interval.ms. */
    STORE_BATCH_BYTES = 256 << 10,
    GROUP_SHOWN_BYTES = 256,
};

void group_coordinator_set_logs(struct group_coordinator *coordinator, struct group_logs *logs)
{
    coordinator->logs = logs;
}

void setbacks_wake(const struct group_coordinator *coordinator)
{
    if (coordinator->logs != NULL)
        coordinator->logs->wake(coordinator->logs);
}

/* ---- stamps ---- */

static bool log_find(const struct group *group, struct slice topic, int32_t partition,
                     struct group_log *ret_log)
{
    struct group_logs *logs = group->coordinator->logs;
    return logs != NULL && logs->find(logs, topic, partition, ret_log);
}

uint64_t offset_stamp_topic(const struct uuid *topic_id)
{
    uint64_t mark = load_be64(topic_id->bytes) ^ load_be64(topic_id->bytes + 8);
    return mark == 0 ? 1 : mark;
}

/* The leader epoch in whose log the offset is right. The client's epoch can only raise it, for a
 * catalog that lagged: some clients send 0 for none. An offset without a stamp was written before
 * the cluster recorded setbacks. */
static int32_t epoch_of(const struct stored_offset *offset, const struct group_log *log)
{
    if (offset->stamp.topic == 0)
        return log->setback_epoch - 1;
    return offset->leader_epoch > offset->stamp.epoch && offset->leader_epoch <= log->leader_epoch
               ? offset->leader_epoch
               : offset->stamp.epoch;
}

static enum offset_standing standing_in(const struct stored_offset *offset,
                                        const struct group_log *log)
{
    if (offset->stamp.topic != 0 && offset->stamp.topic != offset_stamp_topic(&log->topic_id))
        return OFFSET_ORPHANED;
    if (offset->offset < 0 || log->setback_epoch == 0 ||
        epoch_of(offset, log) >= log->setback_epoch)
        return OFFSET_SOUND;
    return log->is_open ? OFFSET_AWAITS_ANSWER : OFFSET_AWAITS_LEADER;
}

enum offset_standing offset_standing(const struct group *group,
                                     const struct group_offset_entry *entry)
{
    struct group_log log;
    return offset_is_committed(entry) &&
                   log_find(group, slice_of(entry->topic), entry->partition, &log)
               ? standing_in(&entry->committed, &log)
               : OFFSET_SOUND;
}

/* A consumer that has not noticed the setback yet commits its place in the lost records again. */
static bool is_late(const struct group *group, const struct lost_offset *lost,
                    const struct group_offset *offset)
{
    return lost->offset > 0 && offset->offset >= lost->offset && offset->leader_epoch >= 0 &&
           offset->leader_epoch == lost->leader_epoch &&
           executor_monotonic_ms(group->coordinator->options.executor) < lost->until_ms;
}

struct offset_stamp offset_stamp_now(struct group *group, const struct group_offset *offset)
{
    struct group_log log;
    if (!log_find(group, offset->topic, offset->partition, &log))
        return (struct offset_stamp){0};
    struct group_offset_entry *entry = offset_find(group, offset->topic, offset->partition);
    struct offset_stamp stamp = {.topic = offset_stamp_topic(&log.topic_id),
                                 .epoch = log.leader_epoch};
    /* No client can have read the new log yet. */
    if (log.setback_epoch > 0 && log.setback_epoch == log.leader_epoch && !log.is_open)
        stamp.epoch = log.setback_epoch - 1;
    if (entry == NULL || !offset_is_committed(entry))
        return stamp;
    enum offset_standing standing = standing_in(&entry->committed, &log);
    if (standing == OFFSET_ORPHANED)
        return stamp;
    stamp.fork = entry->committed.stamp.fork;
    if (standing != OFFSET_SOUND) /* The consumer got its place before the setback. */
        stamp.epoch = log.setback_epoch - 1;
    if (is_late(group, &entry->lost, offset))
        stamp.epoch = entry->lost.stamp_epoch;
    else
        entry->lost.offset = 0;
    return stamp;
}

/* ---- comparing ---- */

static void offset_report(const struct group *group, const struct group_log *log, int64_t from,
                          int64_t to, const char *why)
{
    struct partition_reporter *reporter = group->coordinator->logs->reporter;
    char name[GROUP_SHOWN_BYTES], detail[2 * GROUP_SHOWN_BYTES];
    if (reporter == NULL)
        return;
    (void)report_escape(group->id, group_id_of(group).size, name, sizeof name);
    if (from == to)
        (void)snprintf(detail, sizeof detail, "group=\"%s\" offset=%lld why=\"%s\"", name,
                       (long long)from, why);
    else
        (void)snprintf(detail, sizeof detail, "group=\"%s\" from=%lld to=%lld why=\"%s\"", name,
                       (long long)from, (long long)to, why);
    reporter->report(reporter, REPORT_WARNING,
                     from == to ? "group_offset_doubtful" : "group_offset_moved", log->topic,
                     log->partition, detail);
}

static void entry_compare(struct group *group, struct group_offset_entry *entry,
                          const struct group_log *log)
{
    struct group_logs *logs = group->coordinator->logs;
    struct stored_offset *stored = &entry->committed;
    struct setback_end end, fork;
    int32_t epoch = epoch_of(stored, log);
    bool has_end = logs->epoch_end(logs, log, epoch, &end);
    if (!logs->epoch_end(logs, log, log->setback_epoch - 1, &fork) || !has_end)
        return;
    int64_t common = setback_common_end(stored->stamp.fork, epoch, end);
    if (stored->offset > common) {
        offset_report(group, log, stored->offset, common,
                      "the log has lost records, and new ones get their offsets");
        if (entry->lost.offset == 0)
            entry->lost = (struct lost_offset){
                .offset = stored->offset,
                .leader_epoch = stored->leader_epoch,
                .stamp_epoch = epoch,
                .until_ms =
                    executor_monotonic_ms(group->coordinator->options.executor) + LATE_COMMIT_MS};
        stored->offset = common;
        stored->leader_epoch = -1;
        if (stored->stamp.author == STAMP_LOCAL) /* It has read other records than a mirror's. */
            stored->stamp = (struct offset_stamp){0};
    } else if (end.epoch < stored->leader_epoch && stored->leader_epoch <= epoch &&
               stored->offset < common) {
        offset_report(group, log, stored->offset, stored->offset,
                      "the log lacks the leader epoch that the group has read last, so it may have "
                      "other records before this offset");
    }
    stored->stamp.topic = offset_stamp_topic(&log->topic_id);
    stored->stamp.epoch = log->setback_epoch;
    stored->stamp.fork = (struct setback_fork){log->setback_epoch, fork.offset};
    stored->storing = OFFSET_UNSTORED;
}

/* ---- storing ---- */

static void results_end(struct group *group, enum error error)
{
    for (struct group_offset_entry *entry = group->offsets; entry != NULL; entry = entry->hh.next)
        if (entry->committed.storing == OFFSET_STORING)
            entry->committed.storing = error == ERROR_NONE ? OFFSET_STORED : OFFSET_UNSTORED;
}

static void results_stored(struct group_write *write, enum error error)
{
    results_end(write->group, error);
    if (error == ERROR_NONE)
        group_write_forget_offsets(write);
}

/* A result must not come behind a newer commit or a deletion in the log. So it waits for the
 * group's other writes, and for open transactions. */
static void results_store(struct group *group)
{
    if (group->writes > 0)
        return;
    struct group_write *write = group_write_new(group);
    enum error error = ERROR_NONE;
    for (struct group_offset_entry *entry = group->offsets;
         entry != NULL && error == ERROR_NONE &&
         batch_builder_size(&write->log.builder) < STORE_BATCH_BYTES;
         entry = entry->hh.next) {
        if (entry->committed.storing != OFFSET_UNSTORED || !list_empty(&entry->pending))
            continue;
        struct group_offset view = offset_view(group, entry);
        entry->committed.storing = OFFSET_STORING;
        error = group_write_offset(write, &view, view.offset < 0);
    }
    write->done = results_stored;
    if (error == ERROR_NONE && write->log.builder.record_count > 0) {
        group_write_submit(write);
        return;
    }
    results_end(group, error);
    group_write_free(write);
}

/* False: some results are not stored yet. */
static bool group_compare(struct group *group)
{
    bool is_stored = true;
    for (struct group_offset_entry *entry = group->offsets; entry != NULL; entry = entry->hh.next) {
        struct stored_offset *stored = &entry->committed;
        struct group_log log;
        if (!offset_is_committed(entry) ||
            !log_find(group, slice_of(entry->topic), entry->partition, &log))
            continue;
        enum offset_standing standing = standing_in(stored, &log);
        if (standing == OFFSET_ORPHANED) {
            offset_report(group, &log, stored->offset, -1, "the topic was deleted and made anew");
            stored->offset = stored->leader_epoch = -1;
            stored->stamp = (struct offset_stamp){0};
            stored->storing = OFFSET_UNSTORED;
        } else if (standing != OFFSET_SOUND) {
            entry_compare(group, entry, &log);
        }
        is_stored = is_stored && stored->storing == OFFSET_STORED;
    }
    if (!is_stored)
        results_store(group);
    return is_stored;
}

enum compare_progress group_offsets_compare(struct group_coordinator *coordinator)
{
    struct table_cursor *cursor = &coordinator->compare_cursor;
    /* Without the lease the catalog may be older than the offsets. */
    if (!partition_table_is_leased(coordinator->options.partitions)) {
        table_cursor_end(cursor);
        return coordinator->groups == NULL ? COMPARE_DONE : COMPARE_WAITS;
    }
    if (!table_cursor_has_more(cursor)) {
        (void)group_cursor_start(coordinator, cursor);
        coordinator->compare_waits = false;
    }
    uint32_t size = executor_turn_size(coordinator->options.executor, GROUP_TURN_OFFSETS);
    for (uint32_t spent = 0; spent < size && table_cursor_has_more(cursor);) {
        struct group *group = table_cursor_next(cursor);
        spent += 1 + HASH_COUNT(group->offsets);
        if (group_is_active(group) && !group_compare(group)) {
            coordinator->compare_waits = true;
            spent += GROUP_WRITE_COST;
        }
    }
    if (table_cursor_has_more(cursor))
        return COMPARE_GOES_ON;
    return coordinator->compare_waits ? COMPARE_WAITS : COMPARE_DONE;
}
