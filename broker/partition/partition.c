/* SPDX-License-Identifier: Apache-2.0 */
/* A replica's life once it is there: read, waited on, counted across a deletion, closed. */
#include "partition/replica.h"

#include "base/assertion.h"
#include "base/report.h"
#include "log/check/damage.h"
#include "log/consumer_read.h"
#include "partition/check/found.h"
#include "partition/resting.h"

#include <stdarg.h>
#include <stdio.h>

void partition_report(struct partition *partition, int level, const char *event, const char *format,
                      ...)
{
    struct partition_reporter *reporter = partition->table->options.reporter;
    if (reporter == NULL)
        return;
    char detail[400];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(detail, sizeof detail, format, arguments);
    va_end(arguments);
    reporter->report(reporter, level, event, partition->topic->name, partition->index, detail);
}

void partition_close_log(struct partition *partition, bool clean)
{
    if (partition->log == NULL)
        return;
    ASSERT(!partition->syncing);
    (void)partition_note_checkpoint(partition); /* Without memory recovery reads more. */
    log_close(partition->log, clean);
    partition->log = NULL;
    partition->was_clean = clean;
}

void partition_discard_log(struct partition *partition)
{
    ASSERT(partition->deleted);
    /* A late ticket or resume point would replace that of the next log of this name. */
    bool writes_by_name =
        partition->journal.writes_ticket || (partition->syncing && partition->sync->resume != NULL);
    if (!queue_is_busy(partition) && !writes_by_name)
        directory_move_release(partition->table, &partition->removal);
    if (partition->syncing || partition->journal.is_member || queue_is_busy(partition))
        return; /* Whichever ends last comes here again. */
    log_discard(partition->log);
    partition->log = NULL;
}

void partition_finish_log(struct partition *partition)
{
    if (queue_is_busy(partition))
        return; /* It comes here at its end. */
    if (partition->log != NULL)
        log_finish(partition->log);
    (void)partition_sync(partition); /* Whatever the durability: a clean stop keeps everything. */
}

/* A follower may hear late of the high watermark while nobody reads or waits there. */
static void await_high_watermark(struct partition *partition)
{
    if (partition->role == PARTITION_FOLLOWER &&
        partition->high_watermark < loan_position(partition).end_offset)
        partition_tell(partition, PARTITION_NEWS_AWAITED);
}

enum error partition_log(struct partition *partition, struct log **ret_log)
{
    enum error error = partition_open(partition);
    if (error != ERROR_NONE)
        return error;
    *ret_log = partition->log;
    await_high_watermark(partition);
    return ERROR_NONE;
}

bool partition_is_settled(struct partition *partition)
{
    struct log *log;
    if (partition->is_restoring || partition->awaits_pieces)
        return false;
    if (!partition_has_log(partition))
        return true;
    enum error error = partition_log(partition, &log);
    return error == ERROR_NONE ? found_records_are_known(partition) : error != ERROR_PENDING;
}

enum error partition_check_leader(const struct partition *partition, int32_t current_leader_epoch)
{
    if (partition->deleted)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (partition->role == PARTITION_OFFLINE)
        return ERROR_STORAGE;
    if (current_leader_epoch >= 0 && current_leader_epoch < partition->leader_epoch)
        return ERROR_FENCED_LEADER_EPOCH;
    if (current_leader_epoch > partition->leader_epoch)
        return ERROR_UNKNOWN_LEADER_EPOCH;
    if (!partition_leads(partition) || !partition_table_is_leased(partition->table))
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    return ERROR_NONE;
}

enum error partition_offsets(struct partition *partition, struct partition_offsets *ret_offsets)
{
    enum error error = partition_open(partition);
    if (error != ERROR_NONE)
        return error;
    *ret_offsets = (struct partition_offsets){
        .log_start_offset = log_start_offset(partition->log),
        .high_watermark = partition->high_watermark,
        .last_stable_offset = partition_committed_end(partition),
        .log_end_offset = log_end_offset(partition->log),
        .leader_epoch = partition->leader_epoch,
    };
    return ERROR_NONE;
}

bool partition_is_resting(const struct partition *partition)
{
    const struct log_directory *directory = partition->table->options.directory;
    const char *topic = partition->topic->directory;
    int64_t high_watermark = log_directory_high_watermark(directory, topic, partition->index);
    return partition->log == NULL && partition->lent.log == NULL && partition->opening == NULL &&
           partition->was_clean && high_watermark >= 0 &&
           high_watermark == log_directory_recovery_point(directory, topic, partition->index);
}

void partition_glance(const struct partition *partition, struct partition_glance *ret_glance)
{
    const struct log_directory *directory = partition->table->options.directory;
    const char *topic = partition->topic->directory;
    if (partition->log != NULL || partition->lent.log != NULL) {
        *ret_glance = (struct partition_glance){
            .log_start_offset = loan_position(partition).log_start_offset,
            .high_watermark = partition->high_watermark,
            .size_bytes = partition->log != NULL ? log_local_bytes(partition->log)
                                                 : partition->lent.size_bytes};
        if (partition->log != NULL && !found_records_are_known(partition))
            ret_glance->high_watermark = -1;
        return;
    }
    int64_t start = log_directory_start_offset(directory, topic, partition->index);
    int64_t high_watermark = log_directory_high_watermark(directory, topic, partition->index);
    start = start < 0 ? 0 : start;
    *ret_glance = (struct partition_glance){
        .log_start_offset = start,
        .high_watermark = high_watermark < start ? start : high_watermark,
        .size_bytes = partition->nothing_stored ? 0 : -1,
    };
    if ((partition->opening != NULL || partition_is_unloaded(partition)) && !partition->was_clean)
        ret_glance->high_watermark = -1; /* The checkpoint may be old. */
}

enum error partition_is_durable(struct partition *partition, int64_t offset, bool *ret_durable)
{
    enum error error = partition_open(partition);
    *ret_durable = error == ERROR_NONE && partition->high_watermark >= offset &&
                   log_synced_offset(partition->log) >= offset;
    return error == ERROR_PENDING ? ERROR_NONE : error;
}

enum error partition_slice_find(struct partition *partition, int64_t offset, size_t max_bytes,
                                bool at_least_one, enum partition_isolation isolation,
                                struct log_lookup *lookup, struct log_slice *ret_slice,
                                struct partition_offsets *ret_offsets)
{
    enum log_read_limit limit =
        isolation == PARTITION_READ_COMMITTED ? LOG_READ_STABLE : LOG_READ_VISIBLE;
    struct partition_offsets offsets;
    if (partition->is_restoring || partition->awaits_pieces)
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    enum error error = partition_need_log(partition, lookup);
    if (error == ERROR_NONE)
        error = partition_offsets(partition, &offsets);
    if (error != ERROR_NONE)
        return error;
    if (offset < offsets.log_start_offset || offset > offsets.log_end_offset)
        return ERROR_OFFSET_OUT_OF_RANGE;

    struct log_slice slice = {0};
    if (offset < offsets.high_watermark)
        error = partition_read_failed(partition, offset,
                                      log_consumer_read(partition->log, offset, max_bytes,
                                                        at_least_one, limit, lookup, &slice));
    else
        error = partition_end_error(partition,
                                    limit == LOG_READ_STABLE ? LOG_VIEW_COMMITTED : LOG_VIEW_ALL);
    if (error != ERROR_NONE)
        return error;
    *ret_slice = slice;
    *ret_offsets = offsets;
    return ERROR_NONE;
}

enum error partition_read_local(struct partition *partition, int64_t offset, size_t max_bytes,
                                bool at_least_one, enum partition_isolation isolation,
                                struct log_lookup *lookup, struct log_slice *ret_slice,
                                struct partition_offsets *ret_offsets)
{
    enum error error = partition_slice_find(partition, offset, max_bytes, at_least_one, isolation,
                                            lookup, ret_slice, ret_offsets);
    if (error != ERROR_NONE)
        return error;
    return partition_read_failed(partition, offset,
                                 log_slice_check(partition->log, lookup, ret_slice));
}

enum error partition_read(struct partition *partition, int32_t current_leader_epoch, int64_t offset,
                          size_t max_bytes, bool at_least_one, enum partition_isolation isolation,
                          struct log_lookup *lookup, struct log_slice *ret_slice,
                          struct partition_offsets *ret_offsets)
{
    enum error error = partition_check_leader(partition, current_leader_epoch);
    if (error != ERROR_NONE)
        return error;
    return partition_read_local(partition, offset, max_bytes, at_least_one, isolation, lookup,
                                ret_slice, ret_offsets);
}

void partition_wait_add(struct partition *partition, struct partition_wait *wait)
{
    ASSERT(!wait->posted);
    list_push(&partition->waits, &wait->link);
    await_high_watermark(partition);
}

void partition_wait_remove(struct partition_wait *wait)
{
    list_remove(&wait->link);
    if (wait->posted)
        list_remove(&wait->task.link);
    wait->posted = false;
}

enum partition_role partition_role(const struct partition *partition)
{
    return partition->role;
}

int32_t partition_leader(const struct partition *partition)
{
    return partition->leader;
}

int32_t partition_epoch(const struct partition *partition)
{
    return partition->partition_epoch;
}

int32_t partition_leader_epoch(const struct partition *partition)
{
    return partition->leader_epoch;
}

const char *partition_topic(const struct partition *partition)
{
    return partition->topic->name;
}

int32_t partition_index(const struct partition *partition)
{
    return partition->index;
}

struct uuid partition_topic_id(const struct partition *partition)
{
    return partition->topic->id;
}

const struct partition_config *partition_config(const struct partition *partition)
{
    return &partition->topic->config;
}

bool partition_deleted(const struct partition *partition)
{
    return partition->deleted;
}

struct partition *partition_ref(struct partition *partition)
{
    ASSERT(partition->references > 0);
    partition->references++;
    return partition;
}

void partition_unref(struct partition *partition)
{
    if (partition == NULL)
        return;
    ASSERT(partition->references > 0);
    if (--partition->references == 0)
        partition_free(partition);
}
