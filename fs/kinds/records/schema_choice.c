/* SPDX-License-Identifier: Apache-2.0 */
/*   the subjects of each claim --> a sample --> the subjects of its sure claims --> verdicts
 *               '-- all are the topic's own ------------------------------------------^
 *
 * The registry's calls cannot be cancelled, so a job outlives its trial and even its tree. */
#include "fs/kinds/records/schema_choice.h"

#include "fs/kinds/records/sample.h"
#include "handle/broker.h"
#include "registry/question.h"
#include "registry/rights.h"

#include <stdio.h>

enum { SAMPLE_PARTITIONS = 4, WINDOW_RECORDS = 512, WINDOW_BYTES = 512 << 10 };

struct trial_case {
    struct trial_case *next;
    struct trial_job *job;
    struct registry_question question;
    struct evidence evidence;
    enum claim_verdict *verdict;
};

struct trial_job {
    struct trial *trial; /* NULL: it was stopped. */
    struct tree *tree;
    struct inode *inode;
    char topic[TOPIC_NAME_BYTES_MAX + 1];
    struct trial_case *cases;
    /* The first sure claim of the sample's values, and of its keys. `job` is set if there is one.
     */
    struct trial_case witnesses[2];
    uint32_t pending;
    bool is_sampled;
    struct failure failure;
    struct sample sample;
};

/* ---- rights ---- */

bool schema_is_shown(struct tree *tree, struct slice user, const char *topic,
                     const struct schema_tag *tag, bool is_key)
{
    const struct registry *registry = tree->broker->registry;
    const struct registry_user asker = {.broker = tree->broker, .principal = user};
    if (slice_is_null(user) || registry_allows(&asker, RIGHT_READ, SLICE_NULL))
        return true;
    const struct registry_schema *schema =
        registry_schema_of_topic(registry, tag, slice_of(topic), is_key);
    bool is_shown = schema != NULL && registry_shows_schema(registry, &asker, schema);
    /* The user may have rights to a GUID in another context only. */
    for (schema = NULL; !is_shown && tag->id == 0 &&
                        (schema = registry_guid_next(registry, &tag->guid, schema)) != NULL;)
        is_shown = registry_shows_schema(registry, &asker, schema);
    return is_shown;
}

/* ---- the end ---- */

static void job_free(struct trial_job *job)
{
    for (struct trial_case *one = job->cases, *next; one != NULL; one = next) {
        next = one->next;
        schema_release(one->evidence.schema);
        memory_free(one);
    }
    memory_free(job);
}

void trial_stop(struct trial *trial)
{
    struct trial_job *job = trial->job;
    if (job == NULL)
        return;
    trial->job = NULL;
    job->trial = NULL;
    if (job->pending == 0)
        job_free(job);
    else
        sample_stop(&job->sample);
}

static void job_end(struct trial_job *job)
{
    struct trial *trial = job->trial;
    struct failure failure = job->failure;
    bool borrows[2];
    for (size_t i = 0; i < 2; i++) {
        enum kinship kinship = job->witnesses[i].evidence.kinship;
        borrows[i] = kinship != KIN_NONE && kinship != KIN_OWN;
    }
    for (struct trial_case *one = job->cases; one != NULL && failure.code == ERROR_NONE;
         one = one->next)
        *one->verdict = evidence_judge(&one->evidence, borrows);
    trial_stop(trial);
    trial->done(trial, failure.code, failure.where);
}

static bool is_open(const struct trial_case *one)
{
    return one->evidence.kinship != KIN_OWN && !one->evidence.has_misfit;
}

static bool has_open_case(const struct trial_job *job)
{
    const struct trial_case *one = job->cases;
    while (one != NULL && !is_open(one))
        one = one->next;
    return one != NULL;
}

static void call_end(struct trial_job *job, enum error error, const char *reason)
{
    if (error != ERROR_NONE && job->failure.code == ERROR_NONE)
        (void)failure_because(&job->failure, error, "%s", reason);
    if (--job->pending > 0)
        return;
    if (job->trial == NULL) {
        job_free(job);
    } else if (job->failure.code != ERROR_NONE || job->is_sampled || !has_open_case(job)) {
        job_end(job);
    } else {
        job->pending = 1;
        job->is_sampled = true;
        sample_start(&job->sample, job->tree, job->inode);
    }
}

/* ---- subjects ---- */

static void subject_take(struct registry_question *question, const struct registry_item *item)
{
    struct trial_case *one = container_of(question, struct trial_case, question);
    enum kinship kinship =
        kinship_of(without_context(item->word), one->job->topic, question->is_key);
    if (one->evidence.kinship < kinship)
        one->evidence.kinship = kinship;
}

static void subjects_done(struct registry_question *question, enum error error, const char *reason)
{
    call_end(container_of(question, struct trial_case, question)->job, error, reason);
}

static void subjects_ask(struct trial_case *one, bool is_key)
{
    one->question = (struct registry_question){.kind = QUESTION_HOLDERS,
                                               .subject = slice_of(one->job->topic),
                                               .tag = claim_tag(&one->evidence.claim),
                                               .is_key = is_key,
                                               .each = subject_take,
                                               .done = subjects_done};
    one->job->pending++;
    registry_ask(one->job->tree->broker->registry, &one->question);
}

/* ---- the sample ---- */

/* On a pool thread. EXISTS: every claim has its verdict. */
static enum error record_take(struct sample *sample, const struct record *record)
{
    struct trial_job *job = container_of(sample, struct trial_job, sample);
    struct schema_datum datum;
    for (int is_key = 0; is_key < 2; is_key++) {
        struct trial_case *witness = &job->witnesses[is_key];
        if (witness->job == NULL && claim_read(record, is_key, &witness->evidence.claim, &datum) &&
            !claim_is_doubtful(&witness->evidence.claim))
            witness->job = job;
    }
    for (struct trial_case *one = job->cases; one != NULL; one = one->next) {
        if (is_open(one) && evidence_add(&one->evidence, record) != ERROR_NONE)
            return ERROR_OUT_OF_MEMORY;
    }
    return has_open_case(job) ? ERROR_NONE : ERROR_EXISTS;
}

static void sampled(struct sample *sample)
{
    struct trial_job *job = container_of(sample, struct trial_job, sample);
    for (int is_key = 0; is_key < 2 && job->trial != NULL && sample->error == ERROR_NONE; is_key++)
        if (job->witnesses[is_key].job != NULL)
            subjects_ask(&job->witnesses[is_key], is_key);
    call_end(job, sample->error == ERROR_EXISTS ? ERROR_NONE : sample->error, sample->reason);
}

/* ---- the start ---- */

void trial_add(struct trial *trial, const struct evidence *known, enum claim_verdict *ret_verdict)
{
    if (trial->job == NULL)
        trial->job = memory_new(sizeof *trial->job);
    struct trial_case *one = memory_new(sizeof *one);
    *one = (struct trial_case){
        .next = trial->job->cases, .job = trial->job, .evidence = *known, .verdict = ret_verdict};
    (void)schema_hold(known->schema);
    trial->job->cases = one;
}

bool trial_start(struct trial *trial, struct tree *tree, struct inode *inode)
{
    struct trial_job *job = trial->job;
    if (job == NULL)
        return false;
    job->trial = trial;
    job->tree = tree;
    job->inode = inode;
    job->sample = (struct sample){.partitions_max = SAMPLE_PARTITIONS,
                                  .window_records = WINDOW_RECORDS,
                                  .window_bytes = WINDOW_BYTES,
                                  .takes_uncommitted = true,
                                  .record = record_take,
                                  .done = sampled};
    (void)snprintf(job->topic, sizeof job->topic, "%s", topic_around(inode)->name);
    for (struct trial_case *one = job->cases; one != NULL; one = one->next)
        subjects_ask(one, claim_is_doubtful_key(&one->evidence.claim));
    return true;
}
