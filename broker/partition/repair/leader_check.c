/* SPDX-License-Identifier: Apache-2.0 */
/* Proves that the leader's log is whole, before this replica gives up its own. The leader may have
 * damage that nobody has found, and only a log that is still in place can fill that. */
#include "partition/repair/attempt.h"
#include "partition/repair/dispute.h"
#include "partition/replica.h"

static struct partition_position own_position(const struct partition *partition)
{
    struct partition_position own = loan_position(partition);
    if (partition->log == NULL && partition->lent.log == NULL) {
        const struct log_directory *directory = partition->table->options.directory;
        const char *topic = partition->topic->directory;
        own.end_offset = log_directory_recovery_point(directory, topic, partition->index);
        own.high_watermark = log_directory_high_watermark(directory, topic, partition->index);
    }
    return own;
}

/* Whether the leader lacks records of ours that may have been acknowledged: see comparison_keeps.
 */
static bool has_more_than(const struct partition *partition, const struct partition_position *own,
                          struct log_reach leader)
{
    bool differs = leader.epoch != own->last_epoch || leader.end_offset < own->end_offset;
    bool is_doubted = partition->agreed_epoch < partition->doubted_epoch &&
                      own->last_epoch < partition->doubted_epoch;
    return leader.end_offset < own->high_watermark || (differs && is_doubted);
}

void leader_check_await(struct attempt *attempt)
{
    struct partition *partition = attempt->partition;
    const struct partition_batches *batches = &attempt->batches;
    const struct partition_position own = own_position(partition);
    struct peer_question question = {.offset = own.log_start_offset, .epoch = own.last_epoch};
    int32_t leader = partition->leader;
    if (attempt_is_void(attempt) || leader < 0)
        return;
    if (repair_awaits_order(partition)) {
        attempt_report_wait(attempt, question.offset, "the leader differs from this replica");
        return;
    }
    enum error error = attempt_ask_await(attempt, leader, question);
    const struct peer_answer first = attempt->answer;
    while (error == ERROR_NONE && batches->count > 0) {
        question.offset = batch_last_offset(&batches->facts[batches->count - 1].header) + 1;
        if (question.offset >= first.end_offset)
            break;
        error = attempt_ask_await(attempt, leader, question);
    }
    if (error != ERROR_NONE) {
        attempt_report_wait(attempt, question.offset, error_text(error));
        return;
    }
    struct log_reach shared = {first.epoch,
                               first.epoch >= 0 ? first.epoch_end_offset : first.end_offset};
    partition->repair.keeps_copy = has_more_than(partition, &own, shared);
    if (shared.end_offset > own.end_offset)
        shared.end_offset = own.end_offset;
    partition->repair.shared = shared;
    condition_step(partition, ON_LEADER_CHECKED);
    attempt->has_progressed = true;
}
