/* SPDX-License-Identifier: Apache-2.0 */
/* TOPIC/.inferred: a JSON Schema that is proposed from a sample of the values. The text is made at
 * open(2), so a failure gives no bytes that could be registered.
 *
 *   the latest of TOPIC-value --> the sample (pool) --> print (pool) --> the op's text
 *
 * A load cannot be cancelled, so a job outlives its op. */
#include "fs/kinds/records/sample.h"
#include "fs/kinds/records/schema_choice.h"
#include "fs/kinds/tables/tables.h"
#include "fs/kinds/values/small_file.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"
#include "registry/question.h"
#include "table/proposal.h"

#include <inttypes.h>
#include <stdio.h>

enum { SAMPLE_PARTITIONS = 16, SAMPLE_RECORDS = 48000, SAMPLE_MIB = 48, COMMENT_BYTES = 400 };

struct inference {
    struct node_op *op; /* NULL: it is complete. */
    char topic[TOPIC_NAME_BYTES_MAX + 1];
    char subject[TOPIC_NAME_BYTES_MAX + sizeof "-value"];
    struct registry_load load;
    struct timer deadline; /* For the load. */
    struct sample sample;
    struct work work;

    /* A pool thread uses these. */
    struct proposal *proposal;
    uint64_t json_count, claim_count;
    struct text text;
    enum error error;
};

struct inference_wait {
    struct inference *job;
};

static void wait_cancel(void *state)
{
    struct inference_wait *wait = state;
    struct inference *job = wait->job;
    if (job == NULL)
        return;
    executor_timer_stop(tree_executor(job->op->op.tree), &job->deadline);
    sample_stop(&job->sample);
    job->op = NULL;
    wait->job = NULL;
}

static const struct op_state_class wait_class = {sizeof(struct inference_wait), wait_cancel, NULL};

static struct node_op *op_take(struct inference *job)
{
    struct node_op *op = job->op;
    wait_cancel(node_op_state(op, &wait_class));
    return op;
}

static void job_free(struct inference *job)
{
    proposal_free(job->proposal);
    schema_release(job->load.schema);
    text_done(&job->text);
    memory_free(job);
}

/* ---- on a pool thread ---- */

static enum error record_take(struct sample *sample, const struct record *record)
{
    struct inference *job = container_of(sample, struct inference, sample);
    struct schema_tag claim;
    struct schema_datum datum;
    if (job->proposal == NULL && (job->proposal = proposal_new(job->load.schema)) == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (!claim_read(record, false, &claim, &datum))
        job->json_count += proposal_add(job->proposal, record->value);
    else if (job->load.schema != NULL && schema_format_of(job->load.schema) == SCHEMA_JSON)
        job->json_count += proposal_add(job->proposal, datum.bytes);
    else
        job->claim_count += !claim_is_doubtful(&claim);
    return ERROR_NONE;
}

static void print_run(struct work *work)
{
    char comment[COMMENT_BYTES];
    struct inference *job = container_of(work, struct inference, work);
    const struct sample *sample = &job->sample;
    (void)snprintf(comment, sizeof comment,
                   "Inferred from a sample: %" PRIu64 " JSON values among %" PRIu64
                   " old and new records, in %u of %u partitions. Other records may differ.",
                   job->json_count, sample->records_read, sample->partitions_read,
                   sample->partition_count);
    job->error = job->proposal == NULL ? ERROR_NOT_FOUND
                                       : proposal_print(job->proposal, comment, &job->text);
    proposal_free(job->proposal);
    job->proposal = NULL;
}

/* ---- the steps ---- */

static void answer(struct inference *job, struct node_op *op)
{
    if (job->error != ERROR_NOT_FOUND) {
        op->text = job->text;
        job->text = (struct text){0};
        node_op_done(op, job->error);
    } else if (job->sample.records_read == 0) {
        node_op_fail(op, ERROR_INVALID_RECORD,
                     "the topic has no committed records to infer a schema from");
    } else {
        node_op_fail(op, ERROR_INVALID_RECORD,
                     "none of the %" PRIu64 " sampled values is a plain JSON object or array%s",
                     job->sample.records_read,
                     job->claim_count > 0 ? ": records that name a schema need no other" : "");
    }
}

static void print_done(struct work *work)
{
    struct inference *job = container_of(work, struct inference, work);
    struct tree *tree = job->sample.tree;
    if (job->op != NULL)
        answer(job, op_take(job));
    job_free(job);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

static void sampled(struct sample *sample)
{
    struct inference *job = container_of(sample, struct inference, sample);
    if (job->op != NULL && sample->error != ERROR_NONE)
        node_op_fail(op_take(job), sample->error, "%s", sample->reason);
    if (job->op == NULL) {
        job_free(job);
        return;
    }
    atomic_fetch_add_explicit(&sample->tree->operations, 1, memory_order_relaxed);
    job->work = (struct work){.run = print_run, .done = print_done};
    executor_work(tree_executor(sample->tree), &job->work);
}

static void registry_fail(struct inference *job, enum error error, const char *reason)
{
    struct node_op *op = op_take(job);
    node_op_fail(op, error, "%s",
                 reason[0] != '\0' ? reason : registry_silence(op->op.tree->broker->registry));
}

static void deadline_passed(struct timer *timer)
{
    registry_fail(container_of(timer, struct inference, deadline), ERROR_REQUEST_TIMED_OUT, "");
}

static void loaded(struct registry_load *load)
{
    struct inference *job = container_of(load, struct inference, load);
    if (job->op != NULL && load->error != ERROR_NONE && load->error != ERROR_NOT_FOUND &&
        load->error != ERROR_MALFORMED && load->error != ERROR_TOO_LARGE)
        registry_fail(job, load->error, load->problem.reason);
    if (job->op == NULL) {
        job_free(job);
        return;
    }
    struct op *op = &job->op->op;
    executor_timer_stop(tree_executor(op->tree), &job->deadline);
    /* The subject may be an alias of one that this user may not read. */
    if (load->schema != NULL && !schema_is_shown(op->tree, principal_user(op->caller), job->topic,
                                                 &(struct schema_tag){.id = load->id}, false)) {
        schema_release(load->schema);
        load->schema = NULL;
    }
    sample_start(&job->sample, op->tree, op->inode);
}

static void topic_known(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct inference_wait *wait = node_op_state(op, &wait_class);
    if (wait == NULL)
        return;
    struct inference *job = wait->job = memory_allocate(sizeof *job);
    if (job == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    uint32_t count = inode_topic(tree, op->op.inode)->partition_count;
    uint32_t windows =
        SAMPLE_WINDOWS * (count > 0 && count < SAMPLE_PARTITIONS ? count : SAMPLE_PARTITIONS);
    job->op = op;
    job->sample = (struct sample){.partitions_max = windows / SAMPLE_WINDOWS,
                                  .window_records = SAMPLE_RECORDS / windows,
                                  .window_bytes = ((size_t)SAMPLE_MIB << 20) / windows,
                                  .record = record_take,
                                  .done = sampled};
    if (tree->broker->registry == NULL) {
        sample_start(&job->sample, tree, op->op.inode);
        return;
    }
    (void)snprintf(job->topic, sizeof job->topic, "%s", topic_around(op->op.inode)->name);
    (void)snprintf(job->subject, sizeof job->subject, "%s-value", topic_around(op->op.inode)->name);
    job->load = (struct registry_load){
        .topic = slice_of(job->topic), .subject = slice_of(job->subject), .done = loaded};
    job->deadline.fire = deadline_passed;
    executor_timer_start(tree_executor(tree), &job->deadline, tree->options.write_timeout_ms);
    registry_load_start(tree->broker->registry, &job->load);
}

static void inferred_render(struct node_op *op)
{
    node_op_refresh(op, FOREIGN_TOPIC, inode_name(topic_around(op->op.inode)), REFRESH_ALWAYS,
                    topic_known);
}

const struct inode_class inferred_class = {
    .name = "inferred",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render = inferred_render,
};
