/* SPDX-License-Identifier: Apache-2.0 */
/* Each run has its own sets, so it sees new versions. The registry's client keeps the schemas. */
#include "pipe/lines/schemas.h"

#include "handle/broker.h"
#include "pipe/worker/messages.h"
#include "registry/context.h"
#include "registry/question.h"

#include <stdio.h>

enum { RETRY_MS = 500 };

struct lookup {
    const struct pipe_topic *input; /* NULL: the schemas are for a table. */
    const struct inbox *sample;
    struct pipe_worker *worker;
    struct procedure *waiter;
    struct registry_load load;
    struct registry_question question;
    enum error question_error;
    struct evidence evidence;
};

static enum error retry_await(struct procedure *self, struct pipe_worker *worker, enum error error,
                              const char *reason)
{
    if (reason[0] == '\0')
        reason = registry_silence(worker->broker->registry);
    if (!error_is_retriable(error) || !worker->options->retries)
        return pipe_fail(worker, "cannot get a schema: %s", reason);
    pipe_warn(worker, "cannot get a schema yet, trying again: %s", reason);
    return pause_await(self, RETRY_MS);
}

static void loaded(struct registry_load *load)
{
    procedure_resume(container_of(load, struct lookup, load)->waiter);
}

static bool is_flawed(const struct registry_load *load)
{
    return load->error == ERROR_MALFORMED || load->error == ERROR_TOO_LARGE;
}

/* The caller releases load.schema in any case. */
static enum error load_await(struct procedure *self, struct lookup *lookup,
                             struct registry_load wanted)
{
    struct registry_load *load = &lookup->load;
    enum error error = ERROR_NONE;
    wanted.done = loaded;
    while (error == ERROR_NONE) {
        *load = wanted;
        registry_load_start(lookup->worker->broker->registry, load);
        error = operation_await(self, NULL, NULL);
        if (error != ERROR_NONE || load->error == ERROR_NONE || load->error == ERROR_NOT_FOUND ||
            is_flawed(load))
            break;
        error = retry_await(self, lookup->worker, load->error, load->problem.reason);
    }
    return error;
}

static struct schema_answer answer_of(const struct registry_load *load, struct schema_tag tag)
{
    return (struct schema_answer){.tag = tag,
                                  .id = load->id,
                                  .schema = load->schema,
                                  .unknown_to = INT64_MAX,
                                  .flaw = is_flawed(load) ? load->problem.reason : NULL,
                                  .write_rule =
                                      load->write_rule[0] != '\0' ? load->write_rule : NULL};
}

/* ---- the input: see fs/formats/claim.h ---- */

static struct schema_tag *sure_tag_of(const struct lookup *lookup)
{
    return &lookup->worker
                ->sure_tags[lookup->load.is_key][(uint32_t)lookup->load.id % PIPE_SURE_TAGS];
}

static void holder_take(struct registry_question *question, const struct registry_item *item)
{
    struct lookup *lookup = container_of(question, struct lookup, question);
    enum kinship kinship =
        kinship_of(without_context(item->word), lookup->input->name, question->is_key);
    if (lookup->evidence.kinship < kinship)
        lookup->evidence.kinship = kinship;
}

static void holders_told(struct registry_question *question, enum error error, const char *reason)
{
    struct lookup *lookup = container_of(question, struct lookup, question);
    lookup->question_error = error;
    (void)snprintf(lookup->load.problem.reason, sizeof lookup->load.problem.reason, "%s", reason);
    procedure_resume(lookup->waiter);
}

static enum error evidence_gather(void *context)
{
    struct lookup *lookup = context;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < lookup->sample->count && error == ERROR_NONE; i++) {
        const struct record record = inbox_record(lookup->sample, i);
        error = evidence_add(&lookup->evidence, &record);
    }
    return error;
}

static enum error trial_await(struct procedure *self, struct lookup *lookup,
                              struct schema_answer *answer)
{
    const struct registry_load *load = &lookup->load;
    enum error error = ERROR_NONE;
    lookup->evidence = (struct evidence){
        .claim = answer->tag,
        .schema = load->schema,
        .has_sure_use = memcmp(sure_tag_of(lookup), &load->tag, sizeof load->tag) == 0};
    while (error == ERROR_NONE) {
        lookup->question = (struct registry_question){.kind = QUESTION_HOLDERS,
                                                      .subject = load->topic,
                                                      .tag = load->tag,
                                                      .is_key = load->is_key,
                                                      .each = holder_take,
                                                      .done = holders_told};
        registry_ask(lookup->worker->broker->registry, &lookup->question);
        error = operation_await(self, NULL, NULL);
        if (error != ERROR_NONE || lookup->question_error == ERROR_NONE)
            break;
        error = retry_await(self, lookup->worker, lookup->question_error, load->problem.reason);
    }
    if (error == ERROR_NONE && lookup->evidence.kinship != KIN_OWN)
        error = work_result_await(self, WORK_REQUEST, evidence_gather, lookup);
    answer->verdict = evidence_judge(&lookup->evidence, (const bool[2]){false, false});
    if (answer->verdict != CLAIM_ACCEPTED)
        answer->schema = NULL;
    return error;
}

/* ---- both directions ---- */

static enum error wanted_await(struct procedure *self, struct lookup *lookup,
                               struct schema_cursor *cursor, const struct pipe_topic *topic)
{
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < cursor->wanted_count && error == ERROR_NONE; i++) {
        const struct schema_tag *claim = &cursor->wanted[i];
        const struct registry_load wanted = {.tag = claim_tag(claim),
                                             .topic = slice_of(topic->name),
                                             .is_key = cursor->is_wanted_for_key[i]};
        error = load_await(self, lookup, wanted);
        struct schema_answer answer = answer_of(&lookup->load, *claim);
        if (error == ERROR_NONE && answer.schema != NULL && topic == lookup->input) {
            if (claim_is_doubtful(claim))
                error = trial_await(self, lookup, &answer);
            else
                *sure_tag_of(lookup) = *claim;
        }
        if (error == ERROR_NONE)
            error = schema_set_add(cursor->set, &answer);
        schema_release(lookup->load.schema);
    }
    cursor->wanted_count = 0;
    return error;
}

static enum error latest_await(struct procedure *self, struct lookup *lookup,
                               struct line_encoder *encoder, const char *topic, bool is_key)
{
    const struct registry_load *load = &lookup->load;
    char subject[TOPIC_NAME_BYTES_MAX + sizeof "-value"];
    (void)snprintf(subject, sizeof subject, "%s-%s", topic, is_key ? "key" : "value");
    const struct registry_load wanted = {
        .topic = slice_of(topic), .is_key = is_key, .subject = slice_of(subject)};
    enum error error = load_await(self, lookup, wanted);
    const struct schema_answer answer = answer_of(load, (struct schema_tag){.id = load->id});
    if (error == ERROR_NONE && is_flawed(load))
        error = pipe_fail(lookup->worker, "cannot use the subject %s: %s", subject, answer.flaw);
    encoder->wants_latest[is_key] = false;
    encoder->latest[is_key] = load->error == ERROR_NOT_FOUND ? SUBJECT_ABSENT : load->id;
    if (error == ERROR_NONE && load->error != ERROR_NOT_FOUND)
        error = schema_set_add(&encoder->set, &answer);
    schema_release(load->schema);
    return error;
}

enum error pipe_schemas_await(struct procedure *self, struct pipe_worker *worker,
                              const struct pipe_topic *input, const struct inbox *sample,
                              struct pipe_lines *lines)
{
    struct lookup lookup = {.input = input, .sample = sample, .worker = worker, .waiter = self};
    struct line_encoder *encoder = lines->encoders[lines->route];
    const struct pipe_topic *output = &worker->outputs[lines->route];
    enum error error = wanted_await(self, &lookup, &lines->cursor, input);
    if (error != ERROR_NONE || encoder == NULL)
        return error;
    error = wanted_await(self, &lookup, &encoder->cursor, output);
    for (int is_key = 0; is_key < 2 && error == ERROR_NONE; is_key++) {
        if (encoder->wants_latest[is_key])
            error = latest_await(self, &lookup, encoder, output->name, is_key);
    }
    return error;
}

enum error pipe_table_schemas_await(struct procedure *self, struct pipe_worker *worker,
                                    struct schema_cursor *cursor, const struct pipe_topic *topic)
{
    struct lookup lookup = {.worker = worker, .waiter = self};
    return wanted_await(self, &lookup, cursor, topic);
}
