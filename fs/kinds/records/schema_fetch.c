/* SPDX-License-Identifier: Apache-2.0 */
/* Loads of the registry with a deadline. They cannot be cancelled, so a job outlives its fetch. */
#include "fs/kinds/records/schema_fetch.h"

#include "fs/kinds/records/appender.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/records/schema_choice.h"
#include "fs/tree/user_inode.h"
#include "handle/broker.h"
#include "registry/question.h"

#include <limits.h>
#include <stdio.h>

enum {
    RETRY_MS = 500,
    TAGS_ASKED_MAX = 32,
    SUBJECT_BYTES = TOPIC_NAME_BYTES_MAX + sizeof "-value"
};

#define GONE_REASON                                                                                \
    "a schema of this file was deleted for good, or the topic _schemas was: open the file again"

struct job_load {
    struct registry_load load;
    struct schema_job *job;
    struct schema_tag claim;
    enum claim_verdict verdict;
};

struct schema_job {
    struct schema_fetch *fetch; /* NULL: it was stopped, and only waits for the registry. */
    struct tree *tree;
    struct inode *inode;    /* A reader's, or NULL. */
    struct open_file *file; /* A writer's, or NULL. */
    struct schema_set *set;
    struct slice user;
    struct trial trial;
    struct failure trial_failure;
    bool is_refresh; /* The answers are only compared with the set's. */
    int32_t partition;
    int64_t unknown_to;
    uint64_t topic_mark; /* The registry's, when the loads began. */
    struct timer timer;  /* The deadline, or a follower's next attempt. */
    struct registry_question refresh;
    struct schema_tag unknown[TAGS_ASKED_MAX];
    bool has_complained; /* A follower's wait is in `.errors`. */
    char topic[TOPIC_NAME_BYTES_MAX + 1];
    char subjects[2][SUBJECT_BYTES];
    uint32_t pending;
    uint32_t count;
    struct job_load loads[];
};

static void schemas_release(struct schema_job *job)
{
    for (uint32_t i = 0; i < job->count; i++) {
        schema_release(job->loads[i].load.schema);
        job->loads[i].load.schema = NULL;
    }
}

static void job_free(struct schema_job *job)
{
    schemas_release(job);
    memory_free(job);
}

void schema_fetch_stop(struct schema_fetch *fetch)
{
    struct schema_job *job = fetch->job;
    if (job == NULL)
        return;
    executor_timer_stop(tree_executor(job->tree), &job->timer);
    trial_stop(&job->trial);
    fetch->job = NULL;
    job->fetch = NULL;
    if (job->pending == 0)
        job_free(job);
}

static bool is_flawed(const struct registry_load *load)
{
    return load->error == ERROR_MALFORMED || load->error == ERROR_TOO_LARGE;
}

/* NULL: no load has words for this error. */
static const char *problem_of(const struct schema_job *job, enum error error)
{
    if (job->trial_failure.code == error && job->trial_failure.where[0] != '\0')
        return job->trial_failure.where;
    for (uint32_t i = 0; i < job->count; i++) {
        const struct registry_load *load = &job->loads[i].load;
        if (load->error == error && load->problem.reason[0] != '\0')
            return load->problem.reason;
    }
    return NULL;
}

static const char *reason_keep(const struct schema_job *job, enum error error)
{
    char *kept = job->tree->kinds->schema_reason;
    if (error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY)
        return NULL;
    if (error == ERROR_STALE)
        return GONE_REASON;
    const char *problem = problem_of(job, error);
    if (problem == NULL)
        return registry_silence(job->tree->broker->registry);
    (void)snprintf(kept, sizeof job->tree->kinds->schema_reason, "%s", problem);
    return kept;
}

static void job_end(struct schema_job *job, enum error error)
{
    struct schema_fetch *fetch = job->fetch;
    const char *reason = reason_keep(job, error);
    schema_fetch_stop(fetch);
    fetch->done(fetch, error, reason);
}

static enum error answer_take(const struct schema_job *job, const struct job_load *own,
                              struct schema_set *set)
{
    const struct registry_load *load = &own->load;
    struct schema_answer answer = {.tag = own->claim,
                                   .verdict = own->verdict,
                                   .partition = job->partition,
                                   .id = load->id,
                                   .schema = own->verdict == CLAIM_ACCEPTED ? load->schema : NULL,
                                   .unknown_to = job->unknown_to,
                                   .flaw = is_flawed(load) ? load->problem.reason : NULL};
    if (own->verdict == CLAIM_ACCEPTED && load->error != ERROR_NONE &&
        load->error != ERROR_NOT_FOUND && !is_flawed(load))
        return load->error;
    if (job->file != NULL && load->write_rule[0] != '\0')
        answer.write_rule = load->write_rule;
    if (job->file == NULL || slice_is_null(load->subject))
        return schema_set_add(set, &answer);
    bool is_absent = load->error == ERROR_NOT_FOUND;
    appender_of(job->file)->encoder.latest[own->load.is_key] =
        is_absent ? SUBJECT_ABSENT : load->id;
    answer.tag = (struct schema_tag){.id = load->id};
    return is_absent ? ERROR_NONE : schema_set_add(set, &answer);
}

static const atomic_uint_fast64_t *current_mark(const struct schema_job *job)
{
    return registry_topic_mark(job->tree->broker->registry);
}

static enum error answers_take(const struct schema_job *job, struct schema_set *set)
{
    enum error error = schema_set_bind(set, current_mark(job));
    if (schema_set_is_empty(set))
        set->id_reuses = registry_id_reuses(job->tree->broker->registry);
    schema_set_forget(set, true);
    for (uint32_t i = 0; i < job->count && error == ERROR_NONE; i++)
        error = answer_take(job, &job->loads[i], set);
    return error;
}

/* The next program must make the same lines and batches, so the answers are saved before use. */
static enum error answers_store(const struct schema_job *job)
{
    if (job->file == NULL) {
        enum error error = answers_take(job, job->set);
        if (job->inode->is_kept)
            decoded_inode_save(job->tree, job->inode, NULL);
        return error;
    }
    struct appender *appender = appender_of(job->file);
    (void)pthread_mutex_lock(&appender->writing);
    enum error error = answers_take(job, &appender->encoder.set);
    if (!list_empty(&job->file->link))
        kept_put_with(job->tree->kept, KEPT_SUBJECTS, job->file->kernel_number,
                      appender->encoder.latest, sizeof appender->encoder.latest,
                      slice_from(&appender->encoder.set.topic_mark, sizeof(uint64_t)));
    (void)pthread_mutex_unlock(&appender->writing);
    return error;
}

static bool job_follows(const struct schema_job *job)
{
    return job->inode != NULL && !job->is_refresh && job->inode->class->follows;
}

static void loads_start(struct schema_job *job);

/* The follower gets no error, so only `.errors` can say why it shows nothing. */
static void follower_retry(struct schema_job *job, enum error error)
{
    char path[PATH_MAX];
    const char *problem = problem_of(job, error);
    if (problem != NULL && !job->has_complained)
        guard_note(job->tree, NULL, "read", inode_path(job->inode, path, sizeof path), error,
                   problem);
    job->has_complained |= problem != NULL;
    executor_timer_start(tree_executor(job->tree), &job->timer, RETRY_MS);
}

static bool has_accepted(const struct schema_job *job)
{
    for (uint32_t i = 0; i < job->count; i++)
        if (job->loads[i].load.schema != NULL && job->loads[i].verdict == CLAIM_ACCEPTED)
            return true;
    return false;
}

static void judged(struct trial *trial, enum error error, const char *reason)
{
    struct schema_job *job = container_of(trial, struct schema_job, trial);
    if (job->topic_mark !=
        atomic_load(current_mark(job))) { /* The answers may be of either topic. */
        loads_start(job);
        return;
    }
    if (error != ERROR_NONE)
        (void)failure_because(&job->trial_failure, error, "%s", reason);
    else if (job->is_refresh)
        error = has_accepted(job) ? ERROR_STALE : ERROR_NONE;
    else
        error = answers_store(job);
    if (job_follows(job) && error != ERROR_NONE && error_is_retriable(error))
        follower_retry(job, error);
    else
        job_end(job, error);
}

/* Sets the verdict, or leaves it to the trial. */
static void load_judge(struct schema_job *job, struct job_load *own)
{
    const struct registry_load *load = &own->load;
    const struct schema_tag tag =
        slice_is_null(load->subject) ? load->tag : (struct schema_tag){.id = load->id};
    bool is_doubtful = claim_is_doubtful(&own->claim);
    own->verdict = CLAIM_ACCEPTED;
    if ((load->schema != NULL || is_flawed(load)) &&
        !schema_is_shown(job->tree, job->user, job->topic, &tag, load->is_key))
        own->verdict = CLAIM_FORBIDDEN;
    else if (is_doubtful && load->error == ERROR_CLUSTER_AUTHORIZATION_FAILED)
        own->verdict = CLAIM_DOUBTED;
    else if (is_doubtful && load->schema != NULL)
        trial_add(&job->trial, &(struct evidence){.claim = own->claim, .schema = load->schema},
                  &own->verdict);
}

static void load_done(struct registry_load *load)
{
    struct schema_job *job = container_of(load, struct job_load, load)->job;
    if (--job->pending > 0)
        return;
    if (job->fetch == NULL) {
        job_free(job);
        return;
    }
    for (uint32_t i = 0; i < job->count; i++) {
        load_judge(job, &job->loads[i]);
    }
    job->trial.done = judged;
    job->trial_failure = (struct failure){0};
    if (!trial_start(&job->trial, job->tree, job->inode))
        judged(&job->trial, ERROR_NONE, "");
}

static void loads_start(struct schema_job *job)
{
    schemas_release(job);
    job->topic_mark = atomic_load(current_mark(job));
    job->pending = job->count;
    for (uint32_t i = 0; i < job->count; i++) {
        job->loads[i].job = job;
        job->loads[i].load.topic = slice_of(job->topic);
        job->loads[i].load.done = load_done;
        registry_load_start(job->tree->broker->registry, &job->loads[i].load);
    }
}

static void timer_fired(struct timer *timer)
{
    struct schema_job *job = container_of(timer, struct schema_job, timer);
    if (job_follows(job))
        loads_start(job);
    else if (job->trial.job == NULL || job->is_refresh) /* A trial has deadlines of its own. */
        job_end(job, ERROR_REQUEST_TIMED_OUT);
}

/* With room for the wanted tags and two subjects. NULL: out of memory. */
static struct schema_job *job_new(struct schema_fetch *fetch, struct tree *tree,
                                  struct inode *inode, struct schema_cursor *cursor)
{
    struct schema_job *job =
        memory_allocate(sizeof *job + (cursor->wanted_count + 2) * sizeof job->loads[0]);
    ASSERT(fetch->job == NULL);
    if (job != NULL) {
        *job = (struct schema_job){.fetch = fetch,
                                   .tree = tree,
                                   .set = cursor->set,
                                   .user = slice_is_null(cursor->user) ? user_inode_user(inode)
                                                                       : cursor->user,
                                   .partition = cursor->partition,
                                   .unknown_to = cursor->wanted_to,
                                   .timer.fire = timer_fired,
                                   .count = cursor->wanted_count};
        (void)snprintf(job->topic, sizeof job->topic, "%s", topic_around(inode)->name);
        for (uint32_t i = 0; i < job->count; i++) {
            job->loads[i].claim = cursor->wanted[i];
            job->loads[i].load.tag = claim_tag(&cursor->wanted[i]);
            job->loads[i].load.is_key = cursor->is_wanted_for_key[i];
        }
    }
    cursor->wanted_count = 0;
    cursor->wanted_to = 0;
    return fetch->job = job;
}

static void job_start(struct schema_fetch *fetch)
{
    struct schema_job *job = fetch->job;
    if (job == NULL) {
        fetch->done(fetch, ERROR_OUT_OF_MEMORY, NULL);
    } else if (job->count == 0) { /* Another write of the file has taken the wants. */
        job_end(job, ERROR_NONE);
    } else {
        if (!job_follows(job))
            executor_timer_start(tree_executor(job->tree), &job->timer,
                                 job->tree->options.write_timeout_ms);
        loads_start(job);
    }
}

void schema_fetch_for_reader(struct schema_fetch *fetch, struct tree *tree, struct inode *inode,
                             struct schema_cursor *cursor, int64_t end_offset)
{
    if (cursor->wanted_to < end_offset)
        cursor->wanted_to = end_offset;
    struct schema_job *job = job_new(fetch, tree, inode, cursor);
    if (job != NULL)
        job->inode = inode;
    job_start(fetch);
}

void schema_fetch_for_writer(struct schema_fetch *fetch, struct tree *tree, struct open_file *file)
{
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_lock(&appender->writing);
    struct schema_job *job = job_new(fetch, tree, file->inode, &appender->encoder.cursor);
    for (size_t is_key = 0; is_key < 2; is_key++) {
        if (job != NULL && appender->encoder.wants_latest[is_key]) {
            struct job_load *own = &job->loads[job->count++];
            (void)snprintf(job->subjects[is_key], SUBJECT_BYTES, "%s-%s", appender->input.topic,
                           is_key ? "key" : "value");
            own->load.subject = slice_of(job->subjects[is_key]);
            own->load.is_key = is_key;
        }
        appender->encoder.wants_latest[is_key] = false;
    }
    (void)pthread_mutex_unlock(&appender->writing);
    if (job != NULL) {
        job->file = file;
        job->user = principal_user(file->caller);
        job->unknown_to = 1; /* A writer's lines all count as offset 0. */
    }
    job_start(fetch);
}

static void refreshed(struct registry_question *question, enum error error, const char *reason)
{
    struct schema_job *job = container_of(question, struct schema_job, refresh);
    (void)reason;
    job->pending = 0;
    if (job->fetch == NULL)
        job_free(job);
    else if (error == ERROR_NONE && job->count > 0)
        loads_start(job);
    else
        job_end(job, error);
}

void schema_fetch_refresh(struct schema_fetch *fetch, struct tree *tree, struct inode *inode,
                          int64_t timeout_ms)
{
    struct schema_cursor doubted = {0};
    doubted.wanted_count =
        schema_set_doubted(&records_of(inode)->schemas, doubted.wanted, TAGS_ASKED_MAX);
    for (uint32_t i = 0; i < doubted.wanted_count; i++)
        doubted.is_wanted_for_key[i] = claim_is_doubtful_key(&doubted.wanted[i]);
    struct schema_job *job = job_new(fetch, tree, inode, &doubted);
    if (job == NULL) {
        fetch->done(fetch, ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    job->inode = inode;
    job->is_refresh = true;
    job->pending = 1;
    job->refresh = (struct registry_question){.kind = QUESTION_TAGS,
                                              .subject = slice_of(job->topic),
                                              .tags = job->unknown,
                                              .done = refreshed};
    job->refresh.tag_count =
        schema_set_unknown(&records_of(inode)->schemas, job->unknown, TAGS_ASKED_MAX);
    executor_timer_start(tree_executor(tree), &job->timer, timeout_ms);
    registry_ask(tree->broker->registry, &job->refresh);
}
