/* SPDX-License-Identifier: Apache-2.0 */
/* TOPIC/.inferred: a JSON Schema that is proposed from all values. A sample would miss the same
 * rare values at every run. The text is made at open(2), so a failure gives no bytes to register.
 *
 *   the latest of TOPIC-value --> today's columns --> the records (pool) --> print (pool) */
#include "fs/kinds/records/sample.h"
#include "fs/kinds/records/schema_choice.h"
#include "fs/kinds/tables/edition.h"
#include "fs/kinds/tables/tables.h"
#include "fs/kinds/values/small_file.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"
#include "registry/question.h"
#include "table/proposal.h"

#include <inttypes.h>
#include <stdio.h>

struct inference {
    struct node_op *op;
    struct registry_load load;
    struct timer deadline;      /* For the load. */
    struct edition_fetch fetch; /* Without an edition if the topic has no schema. */
    struct sample sample;

    /* A pool thread uses these. */
    struct proposal *proposal;
    uint64_t claim_count;
    struct text text;
};

/* ---- on a pool thread ---- */

static enum error record_take(struct sample *sample, const struct record *record)
{
    struct inference *job = container_of(sample, struct inference, sample);
    struct schema_tag claim;
    struct schema_datum datum;
    if (!claim_read(record, false, &claim, &datum))
        (void)proposal_add(job->proposal, record->value);
    else if (job->load.schema != NULL && schema_format_of(job->load.schema) == SCHEMA_JSON)
        (void)proposal_add(job->proposal, datum.bytes);
    else
        job->claim_count += !claim_is_doubtful(&claim);
    return ERROR_NONE;
}

static enum error inference_print(void *context)
{
    struct inference *job = context;
    enum error error = proposal_print(job->proposal, &job->text);
    proposal_free(job->proposal);
    job->proposal = NULL;
    return error;
}

/* ---- the steps ---- */

static void registry_fail(struct node_op *op, enum error error, const char *reason)
{
    if (!op->op.complete)
        node_op_fail(op, error, "%s",
                     reason[0] != '\0' ? reason : registry_silence(op->op.tree->broker->registry));
}

/* A load cannot be cancelled, so the op fails while its procedure still waits. */
static void deadline_passed(struct timer *timer)
{
    registry_fail(container_of(timer, struct inference, deadline)->op, ERROR_REQUEST_TIMED_OUT, "");
}

static void load_ended(struct registry_load *load)
{
    procedure_resume(&container_of(load, struct inference, load)->op->procedure);
}

/* Leaves load.schema NULL if the topic has none that this user can use. */
static bool latest_load_await(struct node_op *op, struct inference *job)
{
    char subject[TOPIC_NAME_BYTES_MAX + sizeof "-value"];
    struct tree *tree = op->op.tree;
    struct registry_load *load = &job->load;
    const char *topic = topic_around(op->op.inode)->name;
    if (tree->broker->registry == NULL)
        return true;
    (void)snprintf(subject, sizeof subject, "%s-value", topic);
    *load = (struct registry_load){
        .topic = slice_of(topic), .subject = slice_of(subject), .done = load_ended};
    job->deadline.fire = deadline_passed;
    executor_timer_start(tree_executor(tree), &job->deadline, tree->options.write_timeout_ms);
    registry_load_start(tree->broker->registry, load);
    (void)operation_await(&op->procedure, NULL, NULL);
    executor_timer_stop(tree_executor(tree), &job->deadline);
    if (load->error != ERROR_NONE && load->error != ERROR_NOT_FOUND &&
        load->error != ERROR_MALFORMED && load->error != ERROR_TOO_LARGE)
        registry_fail(op, load->error, load->problem.reason);
    if (op->op.complete)
        return false;
    /* The subject may be an alias of one that this user may not read. */
    if (load->schema != NULL && !schema_is_shown(tree, node_op_user(op), topic,
                                                 &(struct schema_tag){.id = load->id}, false)) {
        schema_release(load->schema);
        load->schema = NULL;
    }
    return true;
}

/* An older version may hold a user's choice that the latest lacks, so all versions count. The fetch
 * has a deadline of its own. */
static bool columns_await(struct node_op *op, struct inference *job)
{
    struct edition_fetch *fetch = &job->fetch;
    if (job->load.schema == NULL)
        return true;
    enum error error = edition_fetch_await(&op->procedure, fetch, op->op.tree, op->op.inode);
    if (error != ERROR_NONE && !op->op.complete)
        node_op_fail(op, error, "%s", fetch->failure.where);
    return !op->op.complete;
}

static bool records_await(struct node_op *op, struct inference *job)
{
    struct sample *sample = &job->sample;
    const struct edition *edition = job->fetch.edition;
    job->proposal = proposal_new(job->load.schema, edition == NULL ? NULL : edition->layout);
    *sample = (struct sample){.is_whole = true, .record = record_take};
    if (sample_await(&op->procedure, sample, op->op.tree, op->op.inode) != ERROR_NONE &&
        !op->op.complete)
        node_op_fail(op, sample->error, "%s", sample->reason);
    return !op->op.complete;
}

static void print_await(struct node_op *op, struct inference *job)
{
    enum error error = work_result_await(&op->procedure, WORK_REQUEST, inference_print, job);
    if (op->op.complete)
        return;
    if (error != ERROR_NOT_FOUND) {
        op->text = job->text;
        job->text = (struct text){0};
        node_op_done(op, error);
    } else if (job->sample.records_read == 0) {
        node_op_fail(op, ERROR_INVALID_RECORD,
                     "the topic has no committed records to infer a schema from");
    } else {
        node_op_fail(op, ERROR_INVALID_RECORD,
                     "none of the %" PRIu64 " values is a plain JSON object or array%s",
                     job->sample.records_read,
                     job->claim_count > 0 ? ": records that name a schema need no other" : "");
    }
}

static void inferred_render_run(struct node_op *op)
{
    struct inference job = {.op = op};
    if (!node_op_refresh_await(op, FOREIGN_TOPIC, inode_name(topic_around(op->op.inode)),
                               REFRESH_ALWAYS))
        return;
    if (latest_load_await(op, &job) && columns_await(op, &job) && records_await(op, &job))
        print_await(op, &job);
    proposal_free(job.proposal);
    edition_release(job.fetch.edition);
    schema_release(job.load.schema);
    text_done(&job.text);
}

const struct inode_class inferred_class = {
    .name = "inferred",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = inferred_render_run,
};
