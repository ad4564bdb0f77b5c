/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the records of a plan with those of a live log, by hashes. Each pass takes one share of
 * the hashes, so that the table stays small. */
#include "aside/steps.h"

#include "base/account.h"
#include "base/numbers.h"

enum { TABLE_ROWS_MIN = 10000, TABLE_ROWS_MAX = 400000 };

/* A table is at least a quarter full, and is there one and a half times while it grows. */
enum { PLACES_PER_ROW = 6 };

struct pass {
    struct aside_plan *plan;
    struct aside_table table;
    uint64_t index, count;
};

static struct pass pass_first(struct aside_plan *plan, uint64_t rows, size_t row_bytes)
{
    size_t fitting = account_share(ACCOUNT_COPIES) / (PLACES_PER_ROW * row_bytes);
    uint32_t most = plan->question.table_rows_max;
    if (most == 0)
        most = (uint32_t)clamp((int64_t)fitting, TABLE_ROWS_MIN, TABLE_ROWS_MAX);
    return (struct pass){
        .plan = plan, .table.row_bytes = row_bytes, .count = (rows + most - 1) / most};
}

/* NULL: the hash belongs to another pass, or memory is lacking. */
static void *row_add(struct pass *pass, struct key_hash hash, struct aside_cursor *cursor)
{
    if (hash.high % pass->count != pass->index)
        return NULL;
    void *row = aside_table_add(&pass->table, hash);
    if (row == NULL)
        cursor->error = ERROR_OUT_OF_MEMORY;
    return row;
}

/* ---- records that are restored ---- */

/* A tail may hold equal records, so they are counted. */
struct restored_row {
    struct aside_row row;
    uint64_t count;
};

static struct key_hash record_hash(const struct record *record)
{
    struct key_hash hash = {.low = (uint64_t)record->timestamp,
                            .high = slice_is_null(record->key) + 2U * slice_is_null(record->value)};
    return key_hash_of(key_hash_of(key_hash_of(hash, record->key), record->value), record->headers);
}

static enum error restored_count(struct pass *pass, int64_t from)
{
    const struct aside_question *question = &pass->plan->question;
    struct aside_cursor cursor;
    aside_cursor_init(&cursor, question->target, from);
    while (aside_cursor_batch(&cursor)) {
        while (aside_batch_is_from(&cursor.batch, question->origin) &&
               aside_cursor_record_as_sent(&cursor)) {
            struct restored_row *row = row_add(pass, record_hash(&cursor.record), &cursor);
            if (row != NULL)
                row->count++;
        }
    }
    return aside_cursor_done(&cursor);
}

/* Among equal records an undecided one must not take the place of a committed one. */
static enum error restored_mark(struct pass *pass, unsigned undecided)
{
    struct aside_records records;
    aside_records_init(&records, pass->plan);
    while (aside_records_next(&records)) {
        if ((*records.fate & (FATE_ABORTED | FATE_PRESENT | FATE_UNDECIDED)) != undecided)
            continue;
        struct restored_row *row =
            aside_table_find(&pass->table, record_hash(&records.cursor.record));
        if (row != NULL && row->count > 0) {
            row->count--;
            *records.fate |= FATE_PRESENT;
        }
    }
    return aside_records_done(&records);
}

enum error aside_match_restored(struct aside_plan *plan, const struct aside_survey *target,
                                int64_t from)
{
    struct pass pass = pass_first(plan, target->restored_count, sizeof(struct restored_row));
    enum error error = ERROR_NONE;
    for (; error == ERROR_NONE && pass.index < pass.count; pass.index++) {
        error = restored_count(&pass, from);
        if (error == ERROR_NONE)
            error = restored_mark(&pass, 0);
        if (error == ERROR_NONE && plan->survey.ranges.count > 0)
            error = restored_mark(&pass, FATE_UNDECIDED);
        aside_table_done(&pass.table);
    }
    return error;
}

/* ---- batches that were sent again ---- */

enum { IN_FLIGHT_MAX = 5 };

static struct key_hash batch_hash(const struct batch_header *batch)
{
    const int64_t fields[] = {batch->producer_id, batch->producer_epoch, batch->base_sequence,
                              batch->record_count, batch->base_timestamp};
    return key_hash_of((struct key_hash){0}, slice_from(fields, sizeof fields));
}

/* Only a producer's first batches after the fork can be repetitions. The table counts them too. */
static enum error first_batches_collect(struct pass *pass, const struct aside_survey *own,
                                        int64_t from)
{
    struct aside_cursor cursor;
    const struct batch_header *batch = &cursor.batch;
    aside_cursor_init(&cursor, pass->plan->question.own, from);
    while (aside_cursor_batch(&cursor)) {
        if (!batch_has_producer(batch) || batch_is_control(batch) || aside_batch_is_restored(batch))
            continue;
        const struct batch_header producer = {.producer_id = batch->producer_id};
        struct restored_row *row = row_add(pass, batch_hash(&producer), &cursor);
        if (row != NULL && row->count++ < IN_FLIGHT_MAX &&
            aside_survey_outcome(own, batch) == OUTCOME_COMMITTED)
            (void)row_add(pass, batch_hash(batch), &cursor);
    }
    return aside_cursor_done(&cursor);
}

enum error aside_match_retried(struct aside_plan *plan, const struct aside_survey *own,
                               int64_t from)
{
    struct pass pass = pass_first(plan, 1, sizeof(struct restored_row));
    enum error error = first_batches_collect(&pass, own, from);
    if (error == ERROR_NONE && pass.table.count > 0) {
        struct aside_records records;
        int64_t base_offset = -1;
        bool is_retried = false;
        aside_records_init(&records, plan);
        while (aside_records_next(&records)) {
            const struct batch_header *batch = &records.cursor.batch;
            if (batch->base_offset != base_offset)
                is_retried = aside_table_find(&pass.table, batch_hash(batch)) != NULL;
            base_offset = batch->base_offset;
            *records.fate |= is_retried ? FATE_PRESENT : 0;
        }
        error = aside_records_done(&records);
    }
    aside_table_done(&pass.table);
    return error;
}

/* ---- keys ---- */

/* The offsets and the index are one too high, so that 0 means none. */
struct key_row {
    struct aside_row row;
    uint64_t present_index; /* The plan's last record with the key that is restored. */
    int64_t live_offset;    /* The log's last record with the key that no restore wrote. */
    int64_t restored_ms;    /* The latest time among those that a restore wrote. */
    bool is_named;
};

static struct key_hash key_hash(const struct record *record)
{
    return key_hash_of((struct key_hash){0}, record->key);
}

static enum error keys_collect(struct pass *pass)
{
    struct aside_records records;
    aside_records_init(&records, pass->plan);
    while (aside_records_next(&records)) {
        const struct record *record = &records.cursor.record;
        struct key_row *row = slice_is_null(record->key) || (*records.fate & FATE_ABORTED)
                                  ? NULL
                                  : row_add(pass, key_hash(record), &records.cursor);
        if (row != NULL && (*records.fate & FATE_PRESENT))
            row->present_index = records.index;
    }
    return aside_records_done(&records);
}

/* An open transaction counts, because it may commit. */
static enum error keys_look_up(struct pass *pass, struct aside_log *log,
                               const struct aside_survey *survey, int64_t from)
{
    struct aside_cursor cursor;
    aside_cursor_init(&cursor, log, from);
    while (aside_cursor_batch(&cursor)) {
        if (batch_is_control(&cursor.batch) ||
            aside_survey_outcome(survey, &cursor.batch) == OUTCOME_ABORTED)
            continue;
        bool is_restored = aside_batch_is_from(&cursor.batch, pass->plan->question.origin);
        while (aside_cursor_record_as_sent(&cursor)) {
            const struct record *record = &cursor.record;
            struct key_row *row = slice_is_null(record->key)
                                      ? NULL
                                      : aside_table_find(&pass->table, key_hash(record));
            if (row != NULL && !is_restored)
                row->live_offset = record->offset + 1;
            else if (row != NULL && record->timestamp > row->restored_ms)
                row->restored_ms = record->timestamp;
        }
    }
    return aside_cursor_done(&cursor);
}

static void target_judge(const struct aside_records *records, struct key_row *row)
{
    const struct aside_plan *plan = records->plan;
    const struct record *record = &records->cursor.record;
    /* A value behind the record is newer even if the copy's compaction has hidden the fork. */
    int64_t newer_offset =
        record->offset < plan->fork.other_offset ? record->offset : plan->fork.other_offset;
    if (plan->question.target != plan->question.own)
        newer_offset = 0;
    /* A restored value that is not in this plan comes from another fork. */
    bool is_newer =
        row->live_offset > newer_offset ||
        (row->present_index == 0 && row->restored_ms > 0 && row->restored_ms > record->timestamp);
    if (records->index <= row->present_index) {
        *records->fate |= FATE_PRESENT;
    } else if (is_newer) {
        *records->fate |= FATE_NEWER | (row->is_named ? 0 : FATE_NAMES_KEY);
        row->is_named = true;
    }
}

static enum error keys_judge(struct pass *pass, const struct aside_log *log)
{
    const struct aside_question *question = &pass->plan->question;
    struct aside_records records;
    aside_records_init(&records, pass->plan);
    while (aside_records_next(&records)) {
        const struct record *record = &records.cursor.record;
        struct key_row *row = slice_is_null(record->key) || (*records.fate & FATE_ABORTED)
                                  ? NULL
                                  : aside_table_find(&pass->table, key_hash(record));
        if (row == NULL)
            continue;
        /* Compaction removes a record only for a later one with its key. */
        if (log == question->own && (*records.fate & FATE_IN_GAP) &&
            row->live_offset > record->offset)
            *records.fate |= FATE_UNCOMPARED;
        if (log == question->target)
            target_judge(&records, row);
    }
    return aside_records_done(&records);
}

enum error aside_match_keys(struct aside_plan *plan, struct aside_log *log,
                            const struct aside_survey *survey, int64_t from)
{
    struct pass pass =
        pass_first(plan, survey->record_count == 0 ? 0 : plan->fate_count, sizeof(struct key_row));
    enum error error = ERROR_NONE;
    for (; error == ERROR_NONE && pass.index < pass.count; pass.index++) {
        error = keys_collect(&pass);
        if (error == ERROR_NONE)
            error = keys_look_up(&pass, log, survey, from);
        if (error == ERROR_NONE)
            error = keys_judge(&pass, log);
        aside_table_done(&pass.table);
    }
    return error;
}
