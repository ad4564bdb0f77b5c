/* SPDX-License-Identifier: Apache-2.0 */
/* Answers a replica that reads this one's batches for its repair. */
#include "partition/repair/peer_read.h"

#include "log/check/damage.h"
#include "log/purges.h"
#include "partition/check/inquest.h"
#include "partition/cleaner.h"
#include "partition/replica.h"

enum { READ_BYTES = 1 << 20 };

void partition_table_peers(struct partition_table *table, struct partition_peers *peers)
{
    table->repairs.peers = peers;
    if (peers != NULL) /* The table has all its replicas by now. */
        former_logs_review(table);
}

void partition_table_backup(struct partition_table *table, struct partition_peers *backup)
{
    table->repairs.backup = backup;
}

struct compaction_reach partition_compaction_reach(const struct partition *partition)
{
    int64_t cleaned = partition_cleaned_offset(partition);
    return (struct compaction_reach){cleaned > 0 ? cleaned : 0,
                                     log_purges(partition->log).purged_offset};
}

static enum error refusal_of(const struct partition *partition, bool fills_hole)
{
    if (partition_log_is_stopped(partition) || partition->role == PARTITION_OFFLINE)
        return ERROR_STORAGE;
    if (fills_hole && partition->rewind_check.awaits_repair)
        return ERROR_CORRUPT_MESSAGE;
    if (fills_hole)
        return partition->log != NULL && rewinds_may_be_missed(partition) ? ERROR_STORAGE
                                                                          : ERROR_NONE;
    if (partition->role != PARTITION_LEADER || partition->awaits_pieces)
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    return partition_is_damaged(partition) || partition->inspecting ||
                   repair_is_distrusted(partition) || partition->failure != LOG_WORKS
               ? ERROR_STORAGE
               : ERROR_NONE;
}

static enum error records_read(struct partition *partition, const struct peer_question *question,
                               struct log_lookup *lookup, struct log_slice *ret_slice)
{
    struct log *log = partition->log;
    int64_t offset = question->offset;
    if (offset < log_local_start(log) && !question->fills_hole)
        offset = log_local_start(log);
    if (offset >= log_end_offset(log))
        return ERROR_NONE;
    enum error error = ERROR_NONE;
    if (!question->fills_hole) { /* A deleted file can be read for as long as it is open. */
        int64_t next;
        error = log_segment_check(log, offset, LOG_CHECK_SIZES, lookup, &next);
        if (error == ERROR_NONE)
            error = refusal_of(partition, false);
    }
    if (error == ERROR_NONE)
        error = log_read(log, offset, READ_BYTES, true, LOG_READ_END, lookup, ret_slice);
    (void)partition_read_failed(partition, offset, error); /* The peer gets the true cause. */
    return error;
}

/* Where this log has records again, after a read at `offset` has failed; -1: not known yet. */
static int64_t resumption_find(const struct partition *partition, int64_t offset)
{
    struct log_damage damage = partition->damage;
    if (offset < log_local_start(partition->log))
        return log_local_start(partition->log);
    if (damage.offset > offset || damage.end_offset <= offset)
        damage = log_damage_from(partition->log, offset);
    return damage.offset >= 0 && damage.offset <= offset ? damage.end_offset : -1;
}

enum error partition_peer_answer(struct partition *partition, const struct peer_question *question,
                                 struct log_lookup *lookup, struct peer_answer *ret_answer,
                                 struct log_slice *ret_slice)
{
    *ret_slice = (struct log_slice){0};
    *ret_answer = (struct peer_answer){0};
    if (partition->role == PARTITION_OFFLINE && partition_is_damaged(partition))
        return ERROR_CORRUPT_MESSAGE;
    if (opening_inquest(partition) != NULL)
        return inquest_answer(opening_inquest(partition), question, ret_answer);
    enum error error = partition_await_stored(partition, lookup);
    if (error == ERROR_NONE && question->is_unsound) {
        partition_suspect(partition, question->offset, READ_BYTES);
        return ERROR_STORAGE;
    }
    if (error == ERROR_NONE)
        error = refusal_of(partition, question->fills_hole);
    if (error == ERROR_NONE)
        error = partition_epoch_end(partition, question->epoch, &ret_answer->epoch,
                                    &ret_answer->epoch_end_offset);
    if (error != ERROR_NONE || partition->log == NULL)
        return error;
    ret_answer->end_offset = log_end_offset(partition->log);
    ret_answer->high_watermark = partition->high_watermark;
    if (question->fills_hole)
        ret_answer->reach = partition_compaction_reach(partition);
    error = records_read(partition, question, lookup, ret_slice);
    if (!question->fills_hole ||
        (error != ERROR_CORRUPT_MESSAGE && error != ERROR_OFFSET_OUT_OF_RANGE))
        return error;
    ret_answer->resume_offset = resumption_find(partition, question->offset);
    ret_answer->is_hole = question->offset >= log_local_start(partition->log);
    if (ret_answer->resume_offset >= 0)
        return ERROR_NONE;
    renewal_measure(partition, question->offset);
    return ERROR_STORAGE; /* The leader asks again. */
}
