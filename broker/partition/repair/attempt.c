/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the sources of a repair, and checks their batches. */
#include "partition/repair/attempt.h"

#include "base/assertion.h"
#include "base/report.h"
#include "partition/replica.h"

#include <string.h>

struct asking {
    struct peer_read read;
    struct attempt *attempt;
    size_t size; /* Of the answer's records. */
    enum error error;
};

bool attempt_is_void(const struct attempt *attempt)
{
    const struct partition *partition = attempt->partition;
    return partition->deleted || partition->table->closing ||
           partition->leader_epoch != attempt->leader_epoch;
}

void attempt_answer_free(struct attempt *attempt)
{
    partition_batches_done(&attempt->batches);
    memory_free(attempt->bytes);
    attempt->bytes = NULL;
    attempt->answer = (struct peer_answer){.epoch = -1};
}

static void answered(struct peer_read *read, enum error error, const struct peer_answer *answer,
                     struct slice records)
{
    struct asking *asking = container_of(read, struct asking, read);
    struct attempt *attempt = asking->attempt;
    if (error == ERROR_NONE)
        attempt->answer = *answer;
    if (error == ERROR_NONE && records.size > 0) {
        attempt->bytes = memory_allocate_raw(records.size);
        if (attempt->bytes != NULL)
            memcpy(attempt->bytes, records.data, records.size);
        else
            error = ERROR_OUT_OF_MEMORY;
    }
    asking->size = records.size;
    asking->error = error;
    procedure_resume(&attempt->procedure);
}

static enum error read_await(struct asking *asking)
{
    struct attempt *attempt = asking->attempt;
    const struct table_repairs *repairs = &attempt->partition->table->repairs;
    struct partition_peers *peers =
        asking->read.node_id == PEER_BACKUP ? repairs->backup : repairs->peers;
    attempt_answer_free(attempt);
    if (peers == NULL || attempt_is_void(attempt))
        return ERROR_INTERRUPTED;
    enum error error = peers->read(peers, &asking->read);
    if (error != ERROR_NONE)
        return error;
    (void)operation_await(&attempt->procedure, NULL, NULL); /* Nobody cancels an attempt. */
    return asking->error;
}

static enum error batches_check(void *context)
{
    const struct asking *asking = context;
    struct partition_batches *batches = &asking->attempt->batches;
    struct codec_context codec;
    codec_context_init(&codec);
    enum error error =
        partition_batches_check(asking->attempt->bytes, asking->size, &codec, batches);
    codec_context_done(&codec);
    if (error == ERROR_NONE &&
        (batches->count == 0 ||
         batch_last_offset(&batches->facts[0].header) < asking->read.question.offset))
        return ERROR_CORRUPT_MESSAGE;
    return error;
}

enum error attempt_ask_await(struct attempt *attempt, int32_t source, struct peer_question question)
{
    ASSERT(source != attempt->partition->table->options.node_id && question.offset >= 0);
    struct asking asking = {.read = {attempt->partition, source, question, answered},
                            .attempt = attempt};
    enum error error = read_await(&asking);
    if (error == ERROR_NONE && asking.size > 0) {
        error = work_result_await(&attempt->procedure, WORK_COLD, batches_check, &asking);
        if (error == ERROR_CORRUPT_MESSAGE) {
            asking.read.question.is_unsound = true;
            (void)read_await(&asking); /* The source inspects its copy, and is asked again later. */
            error = ERROR_STORAGE;
        }
    }
    return attempt_is_void(attempt) ? ERROR_INTERRUPTED : error;
}

void attempt_report_wait(struct attempt *attempt, int64_t offset, const char *reason)
{
    struct partition *partition = attempt->partition;
    if (partition->repair.is_wait_told || attempt_is_void(attempt))
        return;
    partition->repair.is_wait_told = true;
    partition_report(partition, REPORT_INFO, "repair_waits", "offset=%lld reason=\"%s\"",
                     (long long)offset, reason);
}

uint32_t attempt_peers(const struct attempt *attempt, int32_t ret_ids[PARTITION_REPLICAS_MAX])
{
    const struct partition *partition = attempt->partition;
    const struct followers *followers = partition->followers;
    int32_t own_id = partition->table->options.node_id;
    uint32_t count = 0;
    if (partition->leader >= 0 && partition->leader != own_id)
        ret_ids[count++] = partition->leader;
    for (uint32_t i = 0; followers != NULL && i < followers->count; i++) {
        if (followers->each[i].node_id != own_id)
            ret_ids[count++] = followers->each[i].node_id;
    }
    return count;
}
