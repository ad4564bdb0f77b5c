/* SPDX-License-Identifier: Apache-2.0 */
/* Logs outlive the backup, so their source of pieces is the table, which passes the calls on. */
#include "partition/replica.h"

#include "base/report.h"
#include "log/shedding.h"
#include "partition/cleaner.h"

enum error tiering_get(struct piece_source *source, const struct log_piece *pieces, uint32_t count,
                       struct log_lookup *lookup, struct piece_file **ret_file)
{
    struct partition_table *table = container_of(source, struct partition_table, piece_source);
    struct failure why = {0};
    enum error error =
        table->tiers != NULL
            ? table->tiers->get(table->tiers, pieces, count, lookup, ret_file, &why)
            : failure_because(&why, ERROR_STORAGE,
                              "the records are in a bucket, and topicfs.backup.url is not set");
    if (error != ERROR_NONE) {
        table->piece_miss = why;
        table->piece_miss.code = error;
    }
    return error;
}

static void consider_one(void *context, struct partition *partition)
{
    (void)context;
    tiering_consider(partition);
}

void partition_table_tiers(struct partition_table *table, struct partition_tiers *tiers)
{
    table->tiers = tiers;
    if (tiers != NULL)
        partition_table_each(table, consider_one, NULL);
}

struct partition_uploaded partition_uploaded(const struct partition *partition)
{
    struct partition_tiers *tiers = partition->table->tiers;
    return tiers == NULL ? (struct partition_uploaded){0} : tiers->uploaded(tiers, partition);
}

static bool has_pieces(const struct log *log)
{
    return log_local_start(log) > log_start_offset(log);
}

bool partition_has_local_limit(const struct partition *partition)
{
    const struct log_config *config = &partition->topic->config.log;
    return config->remote_enabled &&
           (config->local_retention_ms >= 0 || config->local_retention_bytes >= 0);
}

bool partition_has_uncompacted_pieces(const struct partition *partition)
{
    return partition->role == PARTITION_LEADER && partition->log != NULL &&
           log_pieces_differ(partition->log) &&
           partition_cleaned_offset(partition) > log_local_start(partition->log);
}

static bool may_shed(const struct partition *partition)
{
    const struct log_config *config = &partition->topic->config.log;
    return partition->log != NULL && partition_has_local_limit(partition) &&
           (config->local_retention_ms >= 0 ||
            log_local_bytes(partition->log) > config->local_retention_bytes);
}

void partition_shed_soon(struct partition *partition)
{
    if (may_shed(partition))
        partition_retain_soon(partition);
}

/* Pieces take the place of synced segments only, and not every durability syncs by itself. */
static void sync_uploaded(struct partition *partition)
{
    int64_t synced = log_synced_offset(partition->log);
    partition->sheds_when_synced = may_shed(partition) && synced < log_end_offset(partition->log) &&
                                   synced < partition_uploaded(partition).end_offset;
    if (partition->sheds_when_synced)
        (void)partition_sync(partition); /* A failure was reported when it came. */
}

void tiering_prepare(struct partition *partition)
{
    struct partition_tiers *tiers = partition->table->tiers;
    sync_uploaded(partition);
    if (tiers != NULL &&
        (partition->topic->config.log.remote_enabled || has_pieces(partition->log)))
        tiers->prepare(tiers, partition, partition->log);
}

void tiering_opened(struct partition *partition)
{
    if (!has_pieces(partition->log) && (!partition->topic->config.log.remote_enabled ||
                                        partition_uploaded(partition).end_offset == 0))
        return;
    if (partition->table->tiers == NULL)
        partition_report(partition, REPORT_ERROR, "bucket_missing",
                         "local_start=%lld lost=nothing do=\"set topicfs.backup.url: the records "
                         "below this offset are only in the bucket\"",
                         (long long)log_local_start(partition->log));
    else /* The list may be lost, and pieces may have been replaced, given up or switched off. */
        partition_retain_soon(partition);
}

void partition_drop_pieces(struct partition *partition, const char *reason)
{
    int64_t start = log_local_start(partition->log);
    if (!has_pieces(partition->log) || start <= partition->leader_start)
        return;
    partition_report(partition, REPORT_NOTICE, "tiered_records_deleted",
                     "from=%lld log_start_offset=%lld reason=%s",
                     (long long)log_start_offset(partition->log), (long long)start, reason);
    partition->leader_start = start;
    partition_advance(partition);
}

/* Without such a manifest the follower copies the records, which the leader downloads for it. */
bool tiering_spares_copy(const struct partition *partition, int64_t offset)
{
    int64_t local_start = log_local_start(partition->log);
    if (offset >= local_start)
        return false;
    struct partition_uploaded uploaded = partition_uploaded(partition);
    return uploaded.start_offset <= log_start_offset(partition->log) &&
           uploaded.end_offset >= local_start;
}

/* ---- room on the disk ---- */

enum error tiering_admit(struct partition *partition, size_t bytes)
{
    struct partition_table *table = partition->table;
    if (table->tiers == NULL)
        return ERROR_NONE;
    enum error error = table->tiers->admit(table->tiers, bytes, partition->queue.bytes,
                                           partition_has_local_limit(partition));
    if (error != ERROR_NONE)
        partition_shed_soon(partition);
    if (error == ERROR_DISK_FULL)
        partition_report(partition, REPORT_ERROR, "append_refused",
                         "error=\"%s\" lost=nothing do=\"look at the upload in .health, lower "
                         "local.retention.bytes, or free space\"",
                         error_text(error));
    return error;
}

void tiering_note_copy(struct partition *partition, size_t bytes)
{
    struct partition_tiers *tiers = partition->table->tiers;
    if (tiers != NULL)
        (void)tiers->admit(tiers, bytes, 0, false); /* A follower is never refused. */
}

static void resume_one(void *context, struct partition *partition)
{
    (void)context;
    if (partition->log == NULL || list_empty(&partition->queue.held))
        return;
    appends_resume(partition);
    queue_start(partition);
}

void partition_table_resume_appends(struct partition_table *table)
{
    if (table != NULL)
        partition_table_each(table, resume_one, NULL);
}

/* ---- reading ---- */

struct piece_watch piece_watch_begin(struct partition_table *table, struct log_lookup *lookup)
{
    table->piece_miss.code = ERROR_NONE;
    return (struct piece_watch){table, lookup, lookup->awaited};
}

const struct failure *piece_watch_miss(const struct piece_watch *watch)
{
    return watch->table->piece_miss.code == ERROR_NONE ? NULL : &watch->table->piece_miss;
}

bool piece_watch_leave(const struct piece_watch *watch, struct task *task)
{
    if (watch->table->piece_miss.code != ERROR_PENDING)
        return false;
    if (task != NULL) {
        list_remove(&task->link);
        list_push(watch->lookup->awaited, &task->link);
    }
    watch->lookup->awaited = watch->awaited;
    return true;
}

static bool log_has_piece(const struct log *log, const struct log_piece *piece)
{
    uint32_t low = 0, high;
    const struct log_piece *pieces = log_pieces(log, &high);
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (uuid_equals(&pieces[middle].id, &piece->id))
            return true;
        if (pieces[middle].end_offset < piece->end_offset)
            low = middle + 1;
        else
            high = middle;
    }
    return false;
}

struct piece_search {
    const struct log_piece *piece;
    struct partition *found;
};

static void piece_search_in(void *context, struct partition *partition)
{
    struct piece_search *search = context;
    if (search->found == NULL && partition->log != NULL &&
        log_has_piece(partition->log, search->piece))
        search->found = partition;
}

struct partition *partition_of_piece(struct partition_table *table, const struct log_piece *piece)
{
    struct piece_search search = {.piece = piece};
    partition_table_each(table, piece_search_in, &search);
    return search.found;
}

bool partition_has_dropped_piece(const struct partition *partition, const struct log_piece *piece)
{
    return partition->log != NULL && !log_has_piece(partition->log, piece);
}

/* ---- catching up ---- */

bool partition_ends_below_pieces(struct partition *partition)
{
    if (!partition->topic->config.log.remote_enabled || partition->mirroring.is_rewinding ||
        (partition->log == NULL && partition->lent.log == NULL && partition_has_log(partition)))
        return false;
    struct partition_position own = loan_position(partition);
    struct partition_uploaded uploaded = partition_uploaded(partition);
    return own.end_offset < uploaded.end_offset && own.last_epoch <= uploaded.last_epoch;
}

/* The comparison comes first: another replica may have more than the pieces. A damaged log cannot
 * begin anew, and serves its sound records. */
void tiering_consider(struct partition *partition)
{
    bool awaits = partition->role == PARTITION_LEADER && !partition->comparing &&
                  !partition->is_restoring && !partition->deleted &&
                  partition_ends_below_pieces(partition) && !partition_is_damaged(partition);
    if (awaits == partition->awaits_pieces)
        return;
    partition->awaits_pieces = awaits;
    partition_wake_waits(partition);
    if (!awaits)
        return;
    queue_revoke(partition, ERROR_NOT_LEADER_OR_FOLLOWER);
    partition_report(
        partition, REPORT_NOTICE, "leader_awaits_pieces",
        "end=%lld pieces_end=%lld reason=\"the bucket has records that this log lacks\"",
        (long long)loan_position(partition).end_offset,
        (long long)partition_uploaded(partition).end_offset);
    partition->table->tiers->awaited(partition->table->tiers);
}

bool partition_awaits_pieces(struct partition *partition, struct partition_catch_up *ret_catch_up)
{
    if (partition->awaits_pieces)
        tiering_consider(partition);
    if (!partition->awaits_pieces)
        return false;
    struct partition_uploaded uploaded = partition_uploaded(partition);
    int64_t start = loan_position(partition).log_start_offset;
    *ret_catch_up = (struct partition_catch_up){
        .partition = partition,
        .leader_epoch = partition->leader_epoch,
        .start_offset = start > uploaded.start_offset ? start : uploaded.start_offset,
        .local_start = uploaded.end_offset};
    return true;
}

static void catch_up_ended(struct task *task)
{
    struct partition_catch_up *catch_up = container_of(task, struct partition_catch_up, task);
    catch_up->done(catch_up);
}

void partition_catch_up(struct partition_catch_up *catch_up)
{
    struct partition_table *table = catch_up->partition->table;
    catch_up->task.run = catch_up_ended;
    if (table->tiers != NULL) {
        table->tiers->catch_up(table->tiers, catch_up);
        return;
    }
    catch_up->error = ERROR_OFFSET_MOVED_TO_TIERED_STORAGE;
    executor_post(table->options.executor, &catch_up->task);
}
