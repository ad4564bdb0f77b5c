/* SPDX-License-Identifier: Apache-2.0 */
/* A change, step by step; each step that waits names the next. */
#include "fs/kinds/schemas/change.h"

#include "base/memory.h"
#include "client/transaction.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/schemas/judge.h"
#include "fs/kinds/schemas/schema_record.h"
#include "fs/tree/kept.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"
#include "handle/security/access.h"
#include "record/build.h"
#include "wire/api_create_topics.h"

enum {
    CREATE_TOPICS_VERSION = 7,
    CHANGE_MS_MAX = 20000,
    CREATION_WAIT_MS = 10000,
    PAUSE_MS_MIN = 50,
    PAUSE_MS_MAX = 1000,
};

struct change {
    struct list link;
    struct registry *registry;
    struct node_op *op; /* Referenced; it may have been interrupted. */
    struct change_wanted wanted;
    struct text subject; /* What `wanted` points to. */
    struct text text;
    int64_t deadline_ms;
    struct client_request creation;
    struct client_transaction producer;
    struct registry_wait wait;
    struct judgement judgement;
    struct buffer *batch; /* The record. */
    bool is_alone;        /* Nobody else can write until it is done. */
    bool is_written;      /* The record is on its way to be committed. */
    bool is_in_doubt;     /* A commit failed, and may have taken effect. */
    struct timer retry;
    int64_t patience_ms; /* The next pause is at most so long. */
};

static void begin(struct registry *registry);

/* ---- the end ---- */

static void change_free(struct change *change)
{
    client_transaction_done(&change->producer);
    judgement_done(&change->judgement);
    client_request_done(&change->creation);
    buffer_unref(change->batch);
    text_done(&change->subject);
    text_done(&change->text);
    memory_free(change);
}

static void finish(struct change *change, enum error error, const char *reason)
{
    struct registry *registry = change->registry;
    struct node_op *op = change->op;
    if (error != ERROR_NONE && change->is_in_doubt)
        reason = "the commit was not confirmed, so the change may be stored: repeating it is safe";
    kept_drop(registry->tree->kept, KEPT_SCHEMA_CHANGE, 0);
    if (!op->op.complete && reason != NULL && reason[0] != '\0')
        node_op_fail(op, error, "%s", reason);
    else if (!op->op.complete)
        node_op_done(op, error);
    op_unref(&op->op);
    change_free(change);
    registry->changing = NULL;
    atomic_fetch_sub_explicit(&registry->tree->operations, 1, memory_order_release);
    if (!list_empty(&registry->changes))
        begin(registry);
}

static struct tree *tree_of_change(const struct change *change)
{
    return change->registry->tree;
}

static int64_t time_left_ms(const struct change *change)
{
    int64_t left_ms =
        change->deadline_ms - executor_monotonic_ms(tree_executor(tree_of_change(change)));
    return tree_of_change(change)->closing || left_ms < 0 ? 0 : left_ms;
}

static void refresh(struct change *change,
                    void (*next)(struct registry_wait *wait, enum error error))
{
    change->wait.done = next;
    registry_refresh(change->registry, &change->wait);
}

/* ---- writing ---- */

static void fence(struct change *change);

static void settled(struct registry_wait *wait, enum error error)
{
    (void)error; /* It is written; whoever looks reads it himself. */
    finish(container_of(wait, struct change, wait), ERROR_NONE, NULL);
}

/* Another node has begun a change: this one starts over, with what that one has written. */
static bool is_fenced(enum error error)
{
    return error == ERROR_PRODUCER_FENCED || error == ERROR_INVALID_PRODUCER_EPOCH ||
           error == ERROR_INVALID_TXN_STATE || error == ERROR_TRANSACTION_ABORTABLE ||
           error == ERROR_INVALID_PRODUCER_ID_MAPPING;
}

static void pause_over(struct timer *timer)
{
    fence(container_of(timer, struct change, retry));
}

/* Nodes that end each other's changes again and again would never get done: each waits for another
 * while, and longer every time. */
static void start_over(struct change *change)
{
    struct executor *executor = tree_executor(tree_of_change(change));
    judgement_done(&change->judgement);
    change->patience_ms = change->patience_ms == 0 ? PAUSE_MS_MIN : 2 * change->patience_ms;
    if (change->patience_ms > PAUSE_MS_MAX)
        change->patience_ms = PAUSE_MS_MAX;
    change->retry.fire = pause_over;
    executor_timer_start(executor, &change->retry,
                         (int64_t)(executor_random(executor) % (uint64_t)change->patience_ms));
}

static void produced(struct client_transaction *producer, enum error error)
{
    struct change *change = container_of(producer, struct change, producer);
    change->is_in_doubt = change->is_in_doubt || producer->is_in_doubt;
    if (is_fenced(error) && time_left_ms(change) > 0) {
        start_over(change);
    } else if (error != ERROR_NONE) {
        finish(change, error, NULL);
    } else if (change->is_written) {
        refresh(change, settled);
    } else {
        change->is_written = true;
        client_transaction_commit(producer, time_left_ms(change));
    }
}

static enum error batch_make(struct change *change, const struct schema_record *record)
{
    char *key = NULL;
    char *value = NULL;
    struct batch_builder builder;
    struct batch_options options = batch_options_default();
    options.is_transactional = true;
    enum error error = schema_record_write(record, &key, &value);
    if (error != ERROR_NONE)
        return error;
    batch_builder_init(&builder, &options);
    error = batch_builder_append_next(&builder,
                                      executor_wall_clock_ms(tree_executor(tree_of_change(change))),
                                      slice_of(key), slice_of(value));
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, NULL, &change->batch);
    batch_builder_done(&builder);
    memory_free(key);
    memory_free(value);
    return error;
}

static void become_alone(struct change *change);

static void record_send(struct change *change, const struct schema_record *record)
{
    if (!change->is_alone) { /* Something is to be written: once more, with nobody else. */
        judgement_done(&change->judgement);
        become_alone(change);
        return;
    }
    buffer_unref(change->batch);
    change->batch = NULL;
    enum error error = batch_make(change, record);
    if (error != ERROR_NONE) {
        finish(change, error, NULL);
        return;
    }
    const struct transaction_batch batch = {
        .topic_id = change->registry->topic_id, .batch = change->batch, .record_count = 1};
    change->is_written = false;
    client_transaction_send(&change->producer, &batch, time_left_ms(change));
}

/* ---- deciding ---- */

/* Who has data with an id finds one schema by it, in whatever subject. */
static int32_t id_choose(const struct registry *registry, const char *text)
{
    const struct schema_subject *subject;
    const struct schema_subject *next;
    HASH_ITER(hh, registry->subjects, subject, next)
    {
        for (uint32_t i = 0; i < subject->count; i++) {
            const struct schema_version *version = &subject->versions[i];
            if (strcmp(version->text, text) == 0 && strcmp(version->type, "AVRO") == 0)
                return version->id;
        }
    }
    return registry->id_max + 1;
}

static bool is_registered(const struct schema_subject *subject, const char *text)
{
    for (uint32_t i = 0; subject != NULL && i < subject->count; i++) {
        if (!subject->versions[i].is_deleted && strcmp(subject->versions[i].text, text) == 0)
            return true;
    }
    return false;
}

static void judged(struct work *work)
{
    struct change *change = container_of(work, struct change, judgement.work);
    const struct judgement *judgement = &change->judgement;
    const struct registry *registry = change->registry;
    const struct schema_subject *subject = registry_find(registry, change->subject.bytes);
    if (judgement->error != ERROR_NONE) {
        bool may_go_on = change->wanted.may_go_on && judgement->is_cut_off;
        finish(change, may_go_on ? ERROR_NONE : judgement->error, judgement->reason);
        return;
    }
    if (is_registered(subject, judgement->canonical)) {
        finish(change, ERROR_NONE, NULL);
        return;
    }
    uint32_t count = subject == NULL ? 0 : subject->count;
    const struct schema_record record = {
        .kind = SCHEMA_RECORD_VERSION,
        .subject = change->subject.bytes,
        .version = count == 0 ? 1 : subject->versions[count - 1].version + 1,
        .id = id_choose(registry, judgement->canonical),
        .type = "AVRO",
        .text = judgement->canonical,
    };
    record_send(change, &record);
}

static void judge(struct change *change)
{
    enum error error =
        judgement_init(&change->judgement, change->registry,
                       registry_find(change->registry, change->subject.bytes), change->wanted.text);
    if (error != ERROR_NONE) {
        finish(change, error, NULL);
        return;
    }
    change->judgement.work.run = judgement_run;
    change->judgement.work.done = judged;
    executor_work(tree_executor(tree_of_change(change)), &change->judgement.work);
}

/* What is to be deleted is not there. It may have been this change: its commit was on its way when
 * another node ended it. */
static enum error absence(const struct change *change)
{
    return change->is_written ? ERROR_NONE : ERROR_NOT_FOUND;
}

static void delete_version(struct change *change)
{
    const struct schema_subject *subject = registry_find(change->registry, change->subject.bytes);
    const struct schema_version *version = schema_version_find(subject, change->wanted.version);
    if (version == NULL || version->is_deleted) {
        finish(change, absence(change), NULL);
        return;
    }
    const struct schema_record record = {.kind = SCHEMA_RECORD_VERSION,
                                         .subject = subject->name,
                                         .version = version->version,
                                         .id = version->id,
                                         .is_deleted = true,
                                         .type = version->type,
                                         .text = version->text};
    record_send(change, &record);
}

static void delete_subject(struct change *change)
{
    const struct schema_subject *subject = registry_find(change->registry, change->subject.bytes);
    const struct schema_version *latest = schema_latest(subject);
    if (latest == NULL) {
        finish(change, absence(change), NULL);
        return;
    }
    const struct schema_record record = {.kind = SCHEMA_RECORD_SUBJECT_DELETED,
                                         .subject = subject->name,
                                         .version = latest->version};
    record_send(change, &record);
}

static void set_level(struct change *change)
{
    const char *subject = slice_is_null(change->wanted.subject) ? NULL : change->subject.bytes;
    const struct schema_subject *known =
        subject == NULL ? NULL : registry_find(change->registry, subject);
    const char *present = subject == NULL ? change->registry->level
                          : known == NULL ? NULL
                                          : known->level;
    const struct schema_record record = {
        .kind = SCHEMA_RECORD_LEVEL, .subject = subject, .level = change->text.bytes};
    if (present != NULL && strcmp(present, change->text.bytes) == 0)
        finish(change, ERROR_NONE, NULL);
    else
        record_send(change, &record);
}

static void decide(struct registry_wait *wait, enum error error)
{
    struct change *change = container_of(wait, struct change, wait);
    if (error != ERROR_NONE) {
        finish(change, error, NULL);
        return;
    }
    change->is_in_doubt = false; /* It follows a fence, so a commit that took effect was read. */
    switch (change->wanted.kind) {
    case CHANGE_REGISTER:
        judge(change);
        break;
    case CHANGE_LEVEL:
        set_level(change);
        break;
    case CHANGE_DELETE_VERSION:
        delete_version(change);
        break;
    case CHANGE_DELETE_SUBJECT:
        delete_subject(change);
        break;
    case CHANGE_ABORT:
        finish(change, ERROR_NONE, NULL);
        break;
    }
}

/* ---- beginning ---- */

static void fenced(struct client_transaction *producer, enum error error)
{
    struct change *change = container_of(producer, struct change, producer);
    producer->done = produced;
    change->is_alone = true;
    if (error == ERROR_NONE)
        refresh(change, decide);
    else
        finish(change, error, NULL);
}

static void fence(struct change *change)
{
    kept_put(tree_of_change(change)->kept, KEPT_SCHEMA_CHANGE, 0, "", 0);
    change->producer.done = fenced;
    client_transaction_abort(&change->producer, time_left_ms(change));
}

static enum error creation_error(struct client_request *request)
{
    const struct create_topics_response *response = request->response;
    return response->topics_count == 1 ? error_from_kafka(response->topics[0].error_code)
                                       : ERROR_UNKNOWN_SERVER;
}

static void topic_made(struct client_request *request)
{
    struct change *change = container_of(request, struct change, creation);
    if (request->error == ERROR_NONE || request->error == ERROR_TOPIC_ALREADY_EXISTS)
        fence(change);
    else
        finish(change, request->error, NULL);
}

/* As a registry makes it: one partition, whose last value of each key stays. */
static bool topic_fill(struct create_topics_request *body, struct arena *arena)
{
    struct create_topics_request_creatable_topic *topic = arena_allocate(arena, sizeof *topic);
    struct create_topics_request_creatable_topic_config *config =
        arena_allocate(arena, sizeof *config);
    if (topic == NULL || config == NULL)
        return false;
    create_topics_request_creatable_topic_init(topic);
    create_topics_request_creatable_topic_config_init(config);
    config->name = slice_of("cleanup.policy");
    config->value = slice_of("compact");
    topic->name = slice_of(schemas_topic);
    topic->num_partitions = 1;
    topic->replication_factor = -1;
    topic->assignments = WIRE_EMPTY;
    topic->configs = config;
    topic->configs_count = 1;
    body->topics = topic;
    body->topics_count = 1;
    body->timeout_ms = CREATION_WAIT_MS;
    return true;
}

static void topic_make(struct change *change)
{
    struct client_request *request = &change->creation;
    enum error error = client_request_init(request, tree_of_change(change)->broker, SLICE_NULL,
                                           API_CREATE_TOPICS, CREATE_TOPICS_VERSION);
    if (error == ERROR_NONE && !topic_fill(request->body, &request->arena))
        error = ERROR_OUT_OF_MEMORY;
    if (error != ERROR_NONE) {
        finish(change, error, NULL);
        return;
    }
    request->waits_for_handler = true;
    request->error_of = creation_error;
    request->done = topic_made;
    client_request_start(request, 0);
}

static void become_alone(struct change *change)
{
    const struct catalog *catalog = tree_of_change(change)->broker->catalog;
    if (catalog_topic_find(catalog, slice_of(schemas_topic)) == NULL)
        topic_make(change);
    else
        fence(change);
}

static void begin(struct registry *registry)
{
    registry->changing = container_of(list_take(&registry->changes), struct change, link);
    if (registry->changing->wanted.kind == CHANGE_ABORT)
        fence(registry->changing);
    else
        refresh(registry->changing, decide);
}

void change_start(struct node_op *op, const struct change_wanted *wanted)
{
    struct tree *tree = op->op.tree;
    struct change *change = memory_allocate(sizeof *change);
    if (change == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    change->registry = tree->kinds->schemas;
    change->op = op;
    change->wanted = *wanted;
    text_add_bytes(&change->subject, wanted->subject.data, wanted->subject.size);
    text_add_bytes(&change->text, wanted->text.data, wanted->text.size);
    change->wanted.text = slice_from(change->text.bytes, change->text.size);
    change->deadline_ms = executor_monotonic_ms(tree_executor(tree)) + CHANGE_MS_MAX;
    change->producer = (struct client_transaction){
        .broker = tree->broker, .id = ACCESS_SCHEMAS_ID, .is_stopping = &tree->closing};
    if (change->subject.failed || change->text.failed) {
        change_free(change);
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    list_push(&tree->kinds->schemas->changes, &change->link);
    if (tree->kinds->schemas->changing == NULL)
        begin(tree->kinds->schemas);
}

static bool reply_to_nobody(struct op *op)
{
    (void)op;
    return true;
}

void change_resume(struct tree *tree)
{
    const struct change_wanted wanted = {.kind = CHANGE_ABORT};
    if (slice_is_null(kept_left(tree->kept, KEPT_SCHEMA_CHANGE, 0)))
        return;
    struct node_op *op = node_op_new(tree, NULL, tree->root, NULL, reply_to_nobody);
    if (op == NULL)
        return; /* The coordinator aborts it when its time is up. */
    op_enter(&op->op);
    change_start(op, &wanted);
    op_settle(&op->op); /* Without a request of the kernel this may run inside the monitor. */
}
