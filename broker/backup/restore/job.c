/* SPDX-License-Identifier: Apache-2.0 */
/* The notes of a restore are words, and a failure's text at the end. The catalog trims blanks, so
 * a '*' stands for the whole cluster. */
#include "backup/restore/job.h"

#include <stdio.h>
#include <stdlib.h>

struct words {
    const char *at;
    bool failed;
};

static void word_take(struct words *words, char *ret_word, size_t capacity)
{
    size_t size = strcspn(words->at, " ");
    words->failed = words->failed || size == 0 || size >= capacity;
    ret_word[0] = '\0';
    if (words->failed)
        return;
    memcpy(ret_word, words->at, size);
    ret_word[size] = '\0';
    words->at += size + (words->at[size] == ' ');
}

static int64_t number_take(struct words *words, int64_t most)
{
    char word[24], *end;
    word_take(words, word, sizeof word);
    long long number = strtoll(word, &end, 10);
    words->failed = words->failed || end == word || *end != '\0' || number < 0 || number > most;
    return words->failed ? 0 : number;
}

static struct uuid id_take(struct words *words)
{
    char word[OBJECT_HEX_BYTES];
    struct uuid id = UUID_ZERO;
    word_take(words, word, sizeof word);
    words->failed = words->failed || !object_hex_read(word, &id);
    return id;
}

/* The numbers of errors may differ between releases, so only the text is kept. */
static struct failure failure_take(const struct words *words, enum error code)
{
    struct failure failure = {0};
    if (!words->failed && words->at[0] != '\0')
        (void)failure_because(&failure, code, "%s", words->at);
    return failure;
}

void restore_job_write(const struct restore_job *job, char ret_text[RESTORE_JOB_BYTES])
{
    char generation[OBJECT_HEX_BYTES], source[OBJECT_HEX_BYTES], target[OBJECT_HEX_BYTES];
    char head[32] = "";
    if (restore_job_refills(job))
        (void)snprintf(head, sizeof head, NOTE_RESTORE_REFILLS "%d %d ", (int)job->kind,
                       job->partition + 1);
    else if (job->state == RESTORE_PREPARING && restore_job_is_whole(job))
        head[0] = NOTE_RESTORE_CLOSES[0];
    object_hex(&job->checkpoint.generation, generation);
    object_hex(&job->source, source);
    object_hex(&job->target, target);
    (void)snprintf(ret_text, RESTORE_JOB_BYTES, "%s%d %u %u %lld %lld %u %s %s %lld %d %s %s %s %s",
                   head, (int)job->state, job->attempt, job->flags, (long long)job->started_ms,
                   (long long)job->bytes, job->partitions, generation, job->checkpoint.text,
                   (long long)job->checkpoint.time_ms, job->checkpoint.is_whole, source, target,
                   job->topic[0] == '\0' ? "*" : job->topic, job->failure.where);
}

struct restore_job restore_job_read(const char *text)
{
    struct words words = {.at = text == NULL ? "" : text + strspn(text, NOTE_RESTORE_CLOSES)};
    struct restore_job job = {.partition = -1};
    if (words.at[0] == NOTE_RESTORE_REFILLS[0]) {
        words.at++;
        job.kind = (enum restore_kind)number_take(&words, RESTORE_OF_SURVIVORS);
        job.partition = (int32_t)number_take(&words, INT32_MAX) - 1;
    }
    job.state = (enum restore_state)number_take(&words, RESTORE_CANCELLED);
    job.attempt = (uint32_t)number_take(&words, INT32_MAX);
    job.flags = (unsigned)number_take(&words, INT32_MAX);
    job.started_ms = number_take(&words, INT64_MAX);
    job.bytes = number_take(&words, INT64_MAX);
    job.partitions = (uint32_t)number_take(&words, UINT32_MAX);
    job.checkpoint.generation = id_take(&words);
    word_take(&words, job.checkpoint.text, sizeof job.checkpoint.text);
    job.checkpoint.time_ms = number_take(&words, INT64_MAX);
    job.checkpoint.is_whole = number_take(&words, 1) == 1;
    job.source = id_take(&words);
    job.target = id_take(&words);
    word_take(&words, job.topic, sizeof job.topic);
    if (job.topic[0] == '*')
        job.topic[0] = '\0';
    job.failure = failure_take(&words, ERROR_INVALID_REQUEST);
    return words.failed ? (struct restore_job){.state = RESTORE_NONE} : job;
}

void restore_mark_write(const struct restore_mark *mark, char ret_text[RESTORE_MARK_BYTES])
{
    (void)snprintf(ret_text, RESTORE_MARK_BYTES, "%lld %u %s", (long long)mark->bytes,
                   mark->failed_attempt, mark->failure.where);
}

struct restore_mark restore_mark_read(const char *text)
{
    struct words words = {.at = text};
    struct restore_mark mark = {.bytes = number_take(&words, INT64_MAX)};
    mark.failed_attempt = (uint32_t)number_take(&words, INT32_MAX);
    mark.failure =
        failure_take(&words, mark.failed_attempt > 0 ? ERROR_CORRUPT_MESSAGE : ERROR_NETWORK);
    return mark;
}

bool restore_has_partition(const struct catalog *catalog, const struct uuid *topic_id,
                           int32_t partition)
{
    return catalog_is_restoring(catalog, topic_id, partition);
}

bool restore_has_topic(const struct catalog *catalog, const struct catalog_topic *topic)
{
    if (restore_job_text(catalog) == NULL || catalog_restore_refills(catalog))
        return false;
    for (uint32_t i = 0; i < topic->partition_count; i++)
        if (catalog_is_restoring(catalog, &topic->id, (int32_t)i))
            return true;
    return false;
}

bool restore_has_cluster(const struct catalog *catalog)
{
    struct restore_job job = restore_job_of(catalog);
    return catalog_awaits_refill(catalog) ||
           (restore_job_runs(&job) && restore_job_is_whole(&job) && job.kind != RESTORE_OF_OFFLINE);
}

bool restore_gave_up(const struct catalog *catalog, int64_t after_ms)
{
    struct restore_job job = restore_job_of(catalog);
    return restore_job_refills(&job) && job.state == RESTORE_CANCELLED &&
           job.failure.code == ERROR_NONE && job.started_ms >= after_ms;
}

bool restore_checkpoint(const struct catalog *catalog, struct checkpoint_name *ret_name)
{
    struct restore_job job = restore_job_of(catalog);
    *ret_name = job.checkpoint;
    return restore_job_runs(&job);
}
