/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the replicas of one partition, in steps that each stand alone. README.md in this folder
 * says why equal replicas get equal sums. */
#include "base/assertion.h"
#include "log/check/damage.h"
#include "log/check/sum.h"
#include "log/lookup_await.h"
#include "partition/replica.h"

enum {
    POLL_MS_MIN = 4,
    POLL_MS_MAX = 2000,
    CLEANING_WAIT_MS = 600000,
    COMMIT_WAIT_MS = 5000,
    STUCK_MS = 3600000,
    LONG_HOLD_MS = 1000,
};

struct agreement {
    struct procedure *self;
    struct scrub_peers *peers;
    struct scrub_task *task;
    struct partition *partition;
    int32_t partition_epoch;
    struct replica_set replicas;
    struct sums_question question;
    struct sums_answer answers[PARTITION_REPLICAS_MAX];
    int64_t bytes; /* About so many were read on each replica. */
    bool is_last;
    bool differs;
    struct difference difference;
};

bool agreement_is_own_job(const struct partition *partition)
{
    struct scrub_peers *peers = partition->table->scrub.peers;
    struct replica_set replicas;
    uint32_t rank = 0;
    (void)peers->replicas(peers, partition, &replicas);
    for (uint32_t i = 0; i < replicas.count; i++)
        rank += replicas.nodes[i] < partition->table->options.node_id;
    uint32_t hash = sum_term(load_be64(partition->topic->id.bytes), (uint64_t)partition->index, 0);
    return replicas.count > 0 && rank == hash % replicas.count;
}

/* ---- asking ---- */

static enum error one_ask_await(struct agreement *agreement, uint32_t index)
{
    int32_t node_id = agreement->replicas.nodes[index];
    struct sums_answer *answer = &agreement->answers[index];
    if (procedure_error(agreement->self) != ERROR_NONE)
        return procedure_error(agreement->self);
    if (node_id == agreement->partition->table->options.node_id)
        return partition_sums_answer(agreement->partition, node_id, &agreement->question, answer);
    return agreement->peers->sums_ask_await(agreement->self, agreement->peers, agreement->partition,
                                            node_id, &agreement->question, answer);
}

/* Each round asks all replicas, which keeps their sessions alive. */
static enum error all_ask_await(struct agreement *agreement, enum sums_step step, int64_t limit_ms)
{
    agreement->question.step = step;
    for (int64_t waited_ms = 0; waited_ms < limit_ms;) {
        bool is_pending = false;
        for (uint32_t i = 0; i < agreement->replicas.count; i++) {
            enum error error = one_ask_await(agreement, i);
            if (error != ERROR_NONE)
                return error;
            is_pending |= agreement->answers[i].is_pending;
        }
        if (agreement->partition->partition_epoch != agreement->partition_epoch)
            return ERROR_OFFSET_NOT_AVAILABLE;
        if (!is_pending)
            return ERROR_NONE;
        int64_t pause_ms = waited_ms < POLL_MS_MAX ? POLL_MS_MIN + waited_ms : POLL_MS_MAX;
        (void)pause_await(agreement->self, pause_ms);
        waited_ms += pause_ms;
    }
    return ERROR_REQUEST_TIMED_OUT;
}

static struct sums_answer highest_of(const struct agreement *agreement)
{
    struct sums_answer highest = {0};
    for (uint32_t i = 0; i < agreement->replicas.count; i++) {
        const struct sums_answer *answer = &agreement->answers[i];
        if (answer->start_offset > highest.start_offset)
            highest.start_offset = answer->start_offset;
        if (answer->stable_offset > highest.stable_offset)
            highest.stable_offset = answer->stable_offset;
        if (answer->end_offset > highest.end_offset)
            highest.end_offset = answer->end_offset;
        highest.was_cleaned |= answer->was_cleaned;
        highest.has_gaps |= answer->has_gaps;
        highest.has_too_many_keys |= answer->has_too_many_keys;
    }
    return highest;
}

static void side_join(struct agreement *agreement, uint32_t index, bool has_it)
{
    struct difference *difference = &agreement->difference;
    struct replica_set *side = has_it ? &difference->having : &difference->lacking;
    side->nodes[side->count++] = agreement->replicas.nodes[index];
}

/* ---- the offsets that all replicas can sum up ---- */

/* A replica that starts later may never have seen the transaction, so it gets time to end. */
static bool stays_open(struct agreement *agreement, int64_t offset)
{
    struct scrub_task *task = agreement->task;
    int64_t now_ms = scrub_clock_ms(agreement->partition->table);
    if (task->open_since_ms == 0 || task->open_offset != offset) {
        task->open_offset = offset;
        task->open_since_ms = now_ms;
    }
    return now_ms - task->open_since_ms > STUCK_MS;
}

/* One replica had no open transaction below the range's end. All now have every marker that it had
 * then, so a transaction that is still open there will never end. */
static enum error transactions_compare(struct agreement *agreement)
{
    const struct digest_range *range = &agreement->question.range;
    int64_t open = range->to;
    bool is_stable = true;
    for (uint32_t i = 0; i < agreement->replicas.count; i++) {
        const struct sums_answer *answer = &agreement->answers[i];
        is_stable &= answer->stable_offset >= range->to;
        if (answer->open_offset >= 0 && answer->open_offset < open)
            open = answer->open_offset;
    }
    if (open == range->to || is_stable || (open < range->from && !stays_open(agreement, open)))
        return is_stable || range->from >= range->to ? ERROR_NONE : ERROR_OFFSET_NOT_AVAILABLE;
    agreement->differs = true;
    agreement->difference = (struct difference){.offset = open > range->from ? open : range->from,
                                                .is_open_transaction = true};
    for (uint32_t i = 0; i < agreement->replicas.count; i++)
        side_join(agreement, i, agreement->answers[i].open_offset == open);
    return agreement->difference.lacking.count > 0 ? ERROR_NONE : ERROR_OFFSET_NOT_AVAILABLE;
}

static enum error bounds_await(struct agreement *agreement)
{
    struct sums_question *question = &agreement->question;
    enum error error = all_ask_await(agreement, SUMS_OPEN, CLEANING_WAIT_MS);
    if (error != ERROR_NONE)
        return error;
    question->range.to = highest_of(agreement).stable_offset;
    question->visible_offset = highest_of(agreement).end_offset;
    error = all_ask_await(agreement, SUMS_BOUNDS, COMMIT_WAIT_MS);
    question->range.from = highest_of(agreement).start_offset;
    return error != ERROR_NONE ? error : transactions_compare(agreement);
}

/* The bytes of this replica from that offset on. */
static enum error bytes_after_await(struct agreement *agreement, int64_t offset, int64_t *ret_bytes,
                                    int64_t *ret_offsets)
{
    struct partition *partition = agreement->partition;
    struct awaited_lookup awaited = {0};
    enum error error;
    do {
        error = partition_need_log(partition, &awaited.lookup);
        if (error != ERROR_NONE)
            continue;
        *ret_offsets = log_visible_offset(partition->log) - offset;
        *ret_bytes =
            log_visible_bytes_after(partition->log, offset, LOG_READ_VISIBLE, &awaited.lookup);
    } while (log_lookup_await(agreement->self, &awaited));
    return error;
}

/* A step by key reads the whole range. One by offset takes a turn's bytes, by the mean size. */
static enum error range_limit_await(struct agreement *agreement)
{
    struct digest_range *range = &agreement->question.range;
    struct scrub_task *task = agreement->task;
    int64_t offsets = 0;
    if (task->key_places > 0)
        return bytes_after_await(agreement, range->from, &agreement->bytes, &offsets);
    if (task->end_offset == 0 || task->end_offset > range->to)
        task->end_offset = range->to;
    range->to = task->end_offset;
    if (range->from < task->position)
        range->from = task->position;
    enum error error = bytes_after_await(agreement, range->from, &agreement->bytes, &offsets);
    int64_t turns = agreement->bytes / SCRUB_TURN_BYTES + 1;
    agreement->bytes /= turns;
    if (offsets > 0 && offsets / turns < range->to - range->from)
        range->to = range->from + offsets / turns + 1;
    return error;
}

/* ---- sums ---- */

/* -1: all sums are equal. */
static int differing_part(const struct agreement *agreement)
{
    for (int part = 0; part < DIGEST_PARTS; part++)
        for (uint32_t i = 1; i < agreement->replicas.count; i++)
            if (agreement->answers[i].sums[part] != agreement->answers[0].sums[part])
                return part;
    return -1;
}

/* Narrows the range down to the first offset that differs. */
static enum error difference_find_await(struct agreement *agreement)
{
    struct digest_range *range = &agreement->question.range;
    int part;
    for (;;) {
        int64_t size = digest_part_size(range);
        part = differing_part(agreement);
        if (part < 0 || part * size >= range->counted_to - range->from ||
            highest_of(agreement).has_too_many_keys)
            return ERROR_OFFSET_NOT_AVAILABLE;
        range->from += part * size;
        if (size == 1)
            break;
        if (size < range->counted_to - range->from)
            range->counted_to = range->from + size;
        if (range->key_to == 0)
            range->to = range->counted_to;
        enum error error = all_ask_await(agreement, SUMS_RANGE, PROCEDURE_FOREVER);
        if (error != ERROR_NONE)
            return error;
    }
    uint64_t record = 0;
    agreement->difference.offset = range->from;
    for (uint32_t i = 0; i < agreement->replicas.count; i++) {
        uint64_t sum = agreement->answers[i].sums[part];
        record = record == 0 ? sum : record;
        side_join(agreement, i, sum != 0 && sum == record);
    }
    ASSERT(agreement->difference.having.count > 0 && agreement->difference.lacking.count > 0);
    return ERROR_NONE;
}

static void keys_begin(struct scrub_task *task)
{
    task->position = 0;
    task->key_places = DIGEST_KEY_PLACES;
}

static enum error sums_compare_await(struct agreement *agreement)
{
    struct digest_range *range = &agreement->question.range;
    struct scrub_task *task = agreement->task;
    bool is_by_key = task->key_places > 0;
    enum error error = range->from < range->to ? range_limit_await(agreement) : ERROR_NONE;
    agreement->is_last = range->from >= range->to;
    if (error != ERROR_NONE || agreement->is_last)
        return error;
    range->counted_to = range->to;
    error = all_ask_await(agreement, SUMS_RANGE, PROCEDURE_FOREVER);
    if (error != ERROR_NONE)
        return error;
    struct sums_answer any = highest_of(agreement);
    bool is_compacted = any.was_cleaned || agreement->partition->topic->config.log.compact_enabled;
    if (is_by_key) /* All steps together count as one reading. */
        agreement->bytes /= DIGEST_KEY_PLACES / task->key_places;
    if (any.has_too_many_keys) {
        agreement->bytes = 0;
        if (task->key_places <= 1)
            return ERROR_TOO_LARGE;
        task->key_places /= 2;
    } else if (is_by_key && any.has_gaps && !is_compacted) {
        task->position = task->key_places = 0;
        task->counts_gaps = true;
    } else if (differing_part(agreement) < 0) {
        int64_t next = is_by_key ? range->key_to : range->to;
        agreement->is_last = next == (is_by_key ? DIGEST_KEY_PLACES : task->end_offset);
        if (!agreement->is_last)
            task->position = next;
    } else if (!is_by_key && any.has_gaps && (is_compacted || !task->counts_gaps)) {
        keys_begin(task); /* The topic may have been compacted in the past. */
    } else {
        agreement->differs = true;
        return task->is_suspect ? difference_find_await(agreement) : ERROR_NONE;
    }
    return ERROR_NONE;
}

/* ---- one step ---- */

static enum error session_await(struct agreement *agreement, struct scrub_lane *lane)
{
    struct executor *executor = lane->table->options.executor;
    struct sums_question *question = &agreement->question;
    struct scrub_task *task = agreement->task;
    int64_t begun_ns = executor_monotonic_ns(executor), begun_ms = scrub_clock_ms(lane->table);
    if (task->key_places == 0 && agreement->partition->topic->config.log.compact_enabled)
        keys_begin(task);
    question->session =
        (int64_t)(executor_random(executor) >> 2) * 2 + (lane->kind == SCRUB_RECHECK);
    question->leader_epoch = agreement->partition->leader_epoch;
    if (task->key_places > 0) {
        question->range.key_from = task->position;
        question->range.key_to = task->position + task->key_places;
    }
    enum error error = bounds_await(agreement);
    if (error == ERROR_NONE && !agreement->differs)
        error = sums_compare_await(agreement);
    /* Compaction goes on at once. A session that misses this ends by itself. */
    question->step = SUMS_CLOSE;
    for (uint32_t i = 0; question->range.key_to > 0 && i < agreement->replicas.count; i++)
        (void)one_ask_await(agreement, i);
    /* The cleaner gets a look at the log, and as much time as it has lost. */
    int64_t held_ms = scrub_clock_ms(lane->table) - begun_ms;
    int64_t look_ms = lane->table->options.cleaner.backoff_ms;
    if (question->range.key_to > 0 && held_ms > LONG_HOLD_MS)
        task->due_ms =
            begun_ms + 2 * held_ms + (look_ms < CLEANING_WAIT_MS ? look_ms : CLEANING_WAIT_MS);
    /* This node also sums up for the other replicas, so each has a share of the pace. */
    scrub_lane_spend(lane, agreement->bytes * agreement->replicas.count, begun_ns);
    return error != ERROR_NONE ? error : procedure_error(agreement->self);
}

static enum scrub_outcome conclude_await(struct agreement *agreement, struct scrub_lane *lane)
{
    struct scrub *scrub = &lane->table->scrub;
    if (agreement->peers->difference_note_await(
            agreement->self, agreement->peers, agreement->partition,
            agreement->differs ? &agreement->difference : NULL) != ERROR_NONE)
        return SCRUB_WAITS;
    scrub->comparisons++;
    if (!agreement->differs)
        return SCRUB_DONE;
    /* Without memory, the next survey adds it. */
    struct scrub_task *recheck = scrub_task_add(&scrub->lanes[SCRUB_RECHECK], agreement->task->key);
    if (recheck != NULL) {
        recheck->has_result = recheck->begins_anew = true;
        recheck->is_suspect = false;
        recheck->partition_epoch = agreement->partition_epoch;
    }
    return lane->kind == SCRUB_RECHECK ? SCRUB_WAITS : SCRUB_DONE;
}

/* GOES_ON: the replicas are to be compared now. */
static enum scrub_outcome readiness_of(struct agreement *agreement, enum scrub_lane_kind lane)
{
    struct scrub_peers *peers = agreement->peers;
    struct scrub_task *task = agreement->task;
    struct partition *partition = agreement->partition;
    if (peers == NULL)
        return SCRUB_WAITS;
    int64_t noted = peers->noted_offset(peers, partition);
    if (partition->topic->in_trash ||
        (lane == SCRUB_RECHECK ? noted < 0 : !task->is_asked && !agreement_is_own_job(partition)))
        return SCRUB_DONE;
    /* A replica that is copied anew leaves the ISR, and that changes the epoch. */
    bool is_unchanged = task->has_result && task->partition_epoch == partition->partition_epoch &&
                        noted >= loan_position(partition).log_start_offset;
    if (!is_unchanged && peers->replicas(peers, partition, &agreement->replicas))
        return SCRUB_GOES_ON;
    task->failing_since_ms = 0;
    if (lane == SCRUB_RECHECK) /* These are few, and an operator waits for them. */
        task->pause_ms = 0;
    return SCRUB_WAITS;
}

enum scrub_outcome agreement_step_await(struct scrub_lane *lane, struct scrub_task *task,
                                        struct partition *partition)
{
    struct agreement agreement = {.self = &lane->procedure,
                                  .peers = lane->table->scrub.peers,
                                  .task = task,
                                  .partition = partition,
                                  .partition_epoch = partition->partition_epoch};
    enum scrub_outcome readiness = readiness_of(&agreement, lane->kind);
    if (readiness != SCRUB_GOES_ON)
        return readiness;
    if (agreement.replicas.count == 1)
        return conclude_await(&agreement, lane);
    enum error error = session_await(&agreement, lane);
    /* Damage has its own health line. */
    if (error == ERROR_NONE || error == ERROR_CORRUPT_MESSAGE)
        task->failing_since_ms = 0;
    else if (task->failing_since_ms == 0)
        task->failing_since_ms = scrub_clock_ms(lane->table);
    /* A difference counts when two sessions in a row find one. A replica may have been about to
     * notice its damage, or a change of its leader. */
    bool was_suspect = task->is_suspect;
    task->is_suspect = error == ERROR_NONE && agreement.differs;
    if (error != ERROR_NONE)
        return SCRUB_WAITS;
    if (agreement.differs && !was_suspect)
        return SCRUB_RETRIES;
    return agreement.differs || agreement.is_last ? conclude_await(&agreement, lane)
                                                  : SCRUB_GOES_ON;
}
