/* SPDX-License-Identifier: Apache-2.0 */
/* Each round asks every other replica for its first batch in one absence.
 *
 *   one has a hole, or a record that has not expired ---> lost
 *   they have none -----------------------------------> deleted, unless the files prove the loss
 *   all have the same absence ------------------------> lost if it is suspect, else deleted
 *   none that could know answers in time -------------> lost, and the repair waits for them */
#include "partition/check/inquest.h"

#include "partition/replica.h"
#include "record/batch.h"

enum {
    PAUSE_MS = 100,
    OTHERS_WAIT_MS = 2000, /* One replica has answered, but it may be damaged too. */
    FIRST_WAIT_MS = 20000,
};

static struct log_absence *absence_of(struct inquest *inquest)
{
    return &inquest->absences.each[inquest->index];
}

static void step_after(struct inquest *inquest, int64_t ms)
{
    executor_timer_start(inquest->read.partition->table->options.executor, &inquest->timer, ms);
}

static void ask(struct inquest *inquest, int64_t offset)
{
    struct partition_peers *peers = inquest->read.partition->table->repairs.peers;
    inquest->read.question =
        (struct peer_question){.offset = offset, .epoch = -1, .fills_hole = true};
    if (peers != NULL && peers->read(peers, &inquest->read) == ERROR_NONE)
        return;
    inquest->round.has_missed_peer = true;
    step_after(inquest, 0);
}

/* ---- answers ---- */

static bool is_expired(const struct partition *partition, const struct batch_header *header)
{
    const struct log_config *config = &partition->topic->config.log;
    int64_t now_ms = executor_expiry_clock_ms(partition->table->options.executor);
    return config->delete_enabled && config->retention_ms >= 0 && header->max_timestamp >= 0 &&
           now_ms - header->max_timestamp > config->retention_ms;
}

static void found_note(struct inquest *inquest, int64_t base_offset)
{
    struct inquest_round *round = &inquest->round;
    int64_t offset = inquest->read.question.offset;
    if (base_offset - offset >= INT32_MAX / 2) /* No segment spans such a jump. */
        offset = base_offset;
    if (!round->is_found || offset < round->offset) {
        round->offset = offset;
        round->base_offset = base_offset < offset ? base_offset : offset;
    }
    round->is_found = true;
}

/* Timestamps have no order, so each batch counts. Returns the offset behind those that it has seen.
 */
static int64_t batches_judge(struct inquest *inquest, struct slice records)
{
    const struct log_absence *absence = absence_of(inquest);
    struct batch_header header;
    int64_t offset = 0;
    for (size_t at = 0;
         at < records.size &&
         batch_header_peek(records.data + at, records.size - at, &header) == ERROR_NONE &&
         header.base_offset < absence->end_offset;
         at += header.size) {
        inquest->round.is_needed |=
            !absence->is_front || !is_expired(inquest->read.partition, &header);
        offset = batch_last_offset(&header) + 1;
    }
    return offset;
}

static void answered(struct peer_read *read, enum error error, const struct peer_answer *answer,
                     struct slice records)
{
    struct inquest *inquest = container_of(read, struct inquest, read);
    struct inquest_round *round = &inquest->round;
    int64_t end = absence_of(inquest)->end_offset, next = end;
    struct batch_header header = {.base_offset = end};
    if (error == ERROR_NONE && records.size > 0)
        error = batch_header_peek(records.data, records.size, &header);
    if (error != ERROR_NONE || header.base_offset < 0) {
        /* A replica without a log will never answer. */
        round->has_missed_peer |= error != ERROR_CORRUPT_MESSAGE;
    } else if (header.base_offset < end) {
        found_note(inquest, header.base_offset);
        next = batches_judge(inquest, records);
        next = round->is_needed ? end : next;
    } else if (answer->is_hole) {
        found_note(inquest, read->question.offset);
        round->is_needed = true;
    } else if (answer->resume_offset > read->question.offset && answer->resume_offset < end) {
        next = answer->resume_offset;
    } else {
        round->is_denied |= answer->end_offset >= end;
    }
    if (next > read->question.offset && next < end)
        ask(inquest, next);
    else
        step_after(inquest, 0);
}

/* ---- rounds ---- */

/* False: the round is over. */
static bool next_ask(struct inquest *inquest)
{
    const struct partition *partition = inquest->read.partition;
    struct partition_quorum *quorum = partition->table->options.quorum;
    int32_t id;
    while ((id = quorum->replica_at(quorum, partition, inquest->round.next_replica++)) >= 0) {
        if (id == partition->table->options.node_id || quorum->node_epoch(quorum, id) < 0)
            continue;
        if (quorum->may_join_isr(quorum, id)) {
            inquest->read.node_id = id;
            ask(inquest, absence_of(inquest)->offset);
            return true;
        }
        inquest->round.has_missed_peer = true;
    }
    return false;
}

/* False: another round must follow. */
static bool round_judge(struct inquest *inquest)
{
    const struct partition_table *table = inquest->read.partition->table;
    const struct inquest_round *round = &inquest->round;
    struct log_absence *absence = absence_of(inquest);
    int64_t now_ms = executor_monotonic_ms(table->options.executor);
    if (!partition_table_is_leased(table)) /* The others are not to blame for this time. */
        inquest->begun_ms = now_ms;
    bool is_known = round->is_found || round->is_denied || absence->is_lost;
    if (round->has_missed_peer &&
        now_ms - inquest->begun_ms < (is_known ? OTHERS_WAIT_MS : FIRST_WAIT_MS))
        return false;
    if (round->is_found && absence->is_front) {
        absence->offset = round->offset;
        absence->base_offset = round->base_offset;
    }
    absence->is_lost |= is_known ? round->is_needed : round->has_missed_peer || absence->is_suspect;
    return true;
}

static void step(struct timer *timer)
{
    struct inquest *inquest = container_of(timer, struct inquest, timer);
    const struct partition *partition = inquest->read.partition;
    inquest->absences.is_judged = inquest->index == inquest->absences.count;
    if (inquest->absences.is_judged || partition->deleted || partition->table->closing) {
        inquest->is_running = false;
        inquest->done(inquest);
    } else if (!next_ask(inquest)) {
        bool is_judged = round_judge(inquest);
        inquest->index += is_judged;
        inquest->round = (struct inquest_round){0};
        step_after(inquest, is_judged ? 0 : PAUSE_MS);
    }
}

void inquest_begin(struct inquest *inquest, struct partition *partition)
{
    inquest->read.partition = partition;
    inquest->begun_ms = executor_monotonic_ms(partition->table->options.executor);
    inquest->read.done = answered;
    inquest->is_running = true;
    inquest->timer.fire = step;
    step_after(inquest, 0);
}

/* After a crash of all nodes, each may wait for the others with the same question. The answer names
 * no end, because it proves no deletion. */
enum error inquest_answer(const struct inquest *inquest, const struct peer_question *question,
                          struct peer_answer *ret_answer)
{
    for (uint32_t i = 0; question->fills_hole && i < inquest->absences.count; i++) {
        const struct log_absence *absence = &inquest->absences.each[i];
        if ((absence->is_front || absence->offset <= question->offset) &&
            question->offset < absence->end_offset) {
            *ret_answer = (struct peer_answer){
                .epoch = -1, .epoch_end_offset = -1, .resume_offset = absence->end_offset};
            return ERROR_NONE;
        }
    }
    return ERROR_STORAGE;
}
