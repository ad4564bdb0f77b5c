/* SPDX-License-Identifier: Apache-2.0 */
/* A producer counts with its epoch, because a mount uses one id for many writers in turn. */
#include "aside/jobs.h"

#include "base/array.h"
#include "base/memory.h"
#include "wire/group_records.h"
#include "wire/reader.h"

#include <stdio.h>

enum { COMMIT_KEY_VERSION_MAX = 1 };

struct committer {
    struct aside_row row;
    char name[ASIDE_JOB_NAME_BYTES];
    /* A bit for each epoch with a commit. A producer may get a new one for each transaction. */
    uint8_t *epochs;
    size_t epoch_bytes;
};

static struct key_hash hash_of(int64_t producer_id)
{
    return key_hash_of((struct key_hash){0}, slice_from(&producer_id, sizeof producer_id));
}

void aside_jobs_init(struct aside_jobs *jobs)
{
    *jobs = (struct aside_jobs){.committers.row_bytes = sizeof(struct committer),
                                .producers.row_bytes = sizeof(struct aside_row),
                                .compacted_ms = INT64_MIN};
}

void aside_jobs_done(struct aside_jobs *jobs)
{
    size_t position = 0;
    for (struct committer *committer;
         (committer = aside_table_next(&jobs->committers, &position)) != NULL;)
        memory_free(committer->epochs);
    aside_table_done(&jobs->committers);
    aside_table_done(&jobs->producers);
}

void aside_jobs_miss(struct aside_jobs *jobs)
{
    jobs->has_groups = true;
    jobs->compacted_ms = INT64_MAX;
}

/* ---- the coordinators' logs ---- */

static bool epoch_add(struct committer *committer, uint16_t epoch)
{
    if (!array_extend(committer->epochs, committer->epoch_bytes, epoch / 8U + 1))
        return false;
    committer->epochs[epoch / 8] |= (uint8_t)(1U << (epoch % 8));
    return true;
}

static bool has_epoch(const struct committer *committer, uint16_t epoch)
{
    return epoch / 8U < committer->epoch_bytes &&
           (committer->epochs[epoch / 8] & (1U << (epoch % 8))) != 0;
}

static void name_read(struct committer *committer, struct slice bytes)
{
    struct offset_commit_key key;
    struct reader reader;
    struct arena arena;
    if (bytes.size < sizeof(int16_t))
        return;
    arena_init(&arena, bytes.size);
    reader_init(&reader, bytes);
    if (read_int16(&reader) <= COMMIT_KEY_VERSION_MAX &&
        offset_commit_key_decode(&reader, 0, &arena, &key) == ERROR_NONE)
        (void)snprintf(committer->name, sizeof committer->name, "group %.*s, which reads %.*s",
                       SLICE_PRINT(key.group), SLICE_PRINT(key.topic));
    arena_done(&arena);
}

static void commit_note(struct aside_jobs *jobs, struct aside_cursor *cursor)
{
    struct committer *committer =
        aside_table_add(&jobs->committers, hash_of(cursor->batch.producer_id));
    if (committer == NULL || !epoch_add(committer, (uint16_t)cursor->batch.producer_epoch))
        cursor->error = ERROR_OUT_OF_MEMORY;
    else if (committer->name[0] == '\0' && aside_cursor_record(cursor))
        name_read(committer, cursor->record.key);
}

enum error aside_jobs_read_offsets(struct aside_jobs *jobs, struct aside_log *log)
{
    struct aside_cursor cursor;
    const struct batch_header *batch = &cursor.batch;
    aside_cursor_init(&cursor, log, 0);
    for (int64_t expected = log->segments == NULL ? 0 : cursor.from; aside_cursor_batch(&cursor);
         expected = cursor.next_offset) {
        jobs->has_groups = true;
        if (batch->base_offset > expected && batch->max_timestamp > jobs->compacted_ms)
            jobs->compacted_ms = batch->max_timestamp;
        if (batch_is_transactional(batch) && !batch_is_control(batch))
            commit_note(jobs, &cursor);
    }
    return aside_cursor_done(&cursor);
}

/* In every version a value begins with that version and the producer id. */
enum error aside_jobs_read_transactions(struct aside_jobs *jobs, struct aside_log *log)
{
    struct aside_cursor cursor;
    aside_cursor_init(&cursor, log, 0);
    while (aside_cursor_next(&cursor)) {
        struct slice value = cursor.record.value;
        if (value.size < sizeof(int16_t) + sizeof(int64_t))
            continue;
        int64_t id = (int64_t)load_be64(value.data + sizeof(int16_t));
        if (aside_table_add(&jobs->producers, hash_of(id)) == NULL)
            cursor.error = ERROR_OUT_OF_MEMORY;
    }
    return aside_cursor_done(&cursor);
}

/* ---- a plan ---- */

/* The logs of another cluster have the commits of a producer that no coordinator here knows. */
static bool is_explained(const struct aside_jobs *jobs, const struct batch_header *batch)
{
    return !jobs->has_groups ||
           (batch->max_timestamp > jobs->compacted_ms &&
            aside_table_find(&jobs->producers, hash_of(batch->producer_id)) != NULL);
}

enum error aside_results_mark(const struct aside_jobs *jobs, struct aside_plan *plan,
                              struct aside_results *ret_results)
{
    struct aside_records records;
    const struct batch_header *batch = &records.cursor.batch;
    *ret_results = (struct aside_results){0};
    aside_records_init(&records, plan);
    while (aside_records_next(&records)) {
        if (!batch_is_transactional(batch) || (*records.fate & (FATE_ABORTED | FATE_PRESENT)))
            continue;
        const struct committer *committer =
            aside_table_find(&jobs->committers, hash_of(batch->producer_id));
        if (committer == NULL || !has_epoch(committer, (uint16_t)batch->producer_epoch)) {
            ret_results->unknown_count +=
                aside_goes_back(*records.fate, 0) && !is_explained(jobs, batch);
            continue;
        }
        *records.fate |= FATE_RESULT;
        if (plan->counts.results++ == 0)
            (void)snprintf(ret_results->job, sizeof ret_results->job, "%s",
                           committer->name[0] != '\0' ? committer->name : "a job");
    }
    return aside_records_done(&records);
}
