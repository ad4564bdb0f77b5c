/* SPDX-License-Identifier: Apache-2.0 */
/* A close(2) that stores nothing. The node cannot know that a close is the last, so only the
 * release stores the tail. But no program learns the result of a release. So the close builds the
 * tail's batch on trial, and fails if that batch would be refused.
 *
 *   buffered records --> settings --> the batch <--> schemas --> the topic's checks
 *                                              the user's rights <-- the partition's state <--' */
#include "fs/kinds/records/append_op.h"

#include "base/memory.h"
#include "catalog/mirroring.h"
#include "secure/acl.h"
#include "wire/api_metadata.h"

#include <stdio.h>

enum { METADATA_VERSION = 12, RIGHTS_WAIT_MS = 2000 };
enum { PLACED_LINE_BYTES_MAX = 16384 }; /* Each piece of a line costs a trial of the whole. */

struct schema_trial {
    struct write_check check;
    struct append_op *op;
};

/* The writer is told that the tail is not stored, so the release must not store it after all. What
 * another process still adds to it is refused too. */
static void tail_lose(struct append_op *op, enum error error)
{
    struct appender *appender = appender_of(op->file);
    (void)pthread_mutex_lock(&appender->writing);
    lines_drop_kept(&appender->lines);
    appender->lines.refusing = error;
    appender->tail_error = error; /* The close may be a child's, so the next fsync(2) tells too. */
    appender_save_failure(op->op.tree, op->file, op->op.request, error);
    (void)pthread_mutex_unlock(&appender->writing);
}

/* A failure that says nothing about the tail is not reported, since the release may still store it.
 */
static void check_finish(struct append_op *op, const struct append_outcome *outcome)
{
    enum error error = outcome->error;
    if (error == ERROR_INTERRUPTED || error == ERROR_CLOSING || error == ERROR_OUT_OF_MEMORY ||
        (error == ERROR_MALFORMED && op->trial.may_be_mended))
        error = ERROR_NONE;
    else if (error_is_retriable(error) || op->writable.done != NULL)
        tail_lose(op, error);
    op_complete(&op->op, error, error == ERROR_NONE ? NULL : outcome->reason);
}

static void check_end(struct append_op *op, enum error error)
{
    if (error != ERROR_NONE) {
        append_refuse(op, error);
        return;
    }
    executor_timer_stop(tree_executor(op->op.tree), &op->grace);
    op_complete(&op->op, ERROR_NONE, NULL);
}

/* ---- the leader ---- */

/* A broker that tells no rights sets no bit, not even that of the request which it has answered. */
static enum error rights_error(struct client_request *request)
{
    const struct metadata_response *response = request->response;
    if (response->topics_count != 1)
        return ERROR_NONE;
    int32_t rights = response->topics->topic_authorized_operations;
    bool is_refused =
        error_from_kafka(response->topics->error_code) == ERROR_TOPIC_AUTHORIZATION_FAILED ||
        ((rights & 1 << ACL_DESCRIBE) != 0 && (rights & 1 << ACL_WRITE) == 0);
    return is_refused ? ERROR_TOPIC_AUTHORIZATION_FAILED : ERROR_NONE;
}

static void leader_answered(struct client_request *request)
{
    struct append_op *op = request->context;
    enum error error = request->error;
    client_request_done(request);
    memory_free(request);
    if (!op->op.complete)
        check_end(op, error == ERROR_TOPIC_AUTHORIZATION_FAILED ? error : ERROR_NONE);
    op_unref(&op->op);
}

static void leader_cancel(struct op *op)
{
    client_request_cancel(container_of(op, struct append_op, op)->context);
    op_complete(op, ERROR_NONE, NULL);
}

/* Only a broker knows the rights of a client's user. */
static void rights_ask(struct append_op *op)
{
    struct tree *tree = op->op.tree;
    const struct catalog_topic *topic = inode_topic(tree, op->op.inode);
    if (tree_can(tree)->checks_rights || topic == NULL) {
        check_end(op, ERROR_NONE);
        return;
    }
    struct client_request *request = memory_new(sizeof *request);
    client_request_init(request, tree->broker, SLICE_NULL, API_METADATA, METADATA_VERSION);
    struct metadata_request_topic *asked = arena_new(&request->arena, sizeof *asked);
    struct slice name = arena_copy(&request->arena, slice_of(topic->name));
    request->context = op;
    op_ref(&op->op);
    if (slice_is_null(name)) {
        leader_answered(request);
        return;
    }
    struct metadata_request *body = request->body;
    metadata_request_topic_init(asked);
    asked->name = name;
    body->topics = asked;
    body->topics_count = 1;
    body->allow_auto_topic_creation = false;
    body->include_topic_authorized_operations = true;
    request->target = client_to_leader(op->topic_id, op->batches->sent.partition);
    request->error_of = rights_error;
    request->done = leader_answered;
    op->context = request;
    op->op.cancel = leader_cancel;
    client_request_start(request, RIGHTS_WAIT_MS);
}

static void leader_ask(struct append_op *op)
{
    bool is_cancelled = timer_running(&op->grace);
    if (is_cancelled || op->batches == NULL)
        check_end(op, ERROR_NONE);
    else
        append_await_writable(op, op->batches->sent.partition, CLIENT_WRITE_LATER, rights_ask);
}

/* ---- the topic's rules ---- */

static void schemas_checked(struct write_check *check, enum error error,
                            const struct batch_refusal *refusal)
{
    struct schema_trial *trial = container_of(check, struct schema_trial, check);
    struct append_op *op = trial->op;
    memory_free(trial);
    if (refusal != NULL)
        (void)snprintf(op->reason, sizeof op->reason, "%.480s; nothing is stored", refusal->text);
    if (!op->op.complete && error == ERROR_NONE)
        leader_ask(op);
    else if (!op->op.complete)
        check_end(op, error);
    op_unref(&op->op);
}

/* Every node has the registry, so the partition's leader need not be asked. */
static void schemas_check(struct append_op *op, const struct catalog_topic *topic)
{
    struct broker *broker = op->op.tree->broker;
    struct schema_rules rules = {0};
    if (broker->write_checks != NULL && op->batches != NULL)
        rules = schema_rules_of(broker->config, topic->config);
    if (!write_checks_cover(broker, topic->name, &rules)) {
        leader_ask(op);
        return;
    }
    struct schema_trial *trial = memory_new(sizeof *trial);
    *trial = (struct schema_trial){.check = {.topic = topic->name,
                                             .rules = &rules,
                                             .header = &op->batches->sent.append.facts.header,
                                             .done = schemas_checked},
                                   .op = op};
    enum error error = broker->write_checks->start(broker->write_checks, &trial->check);
    if (error == ERROR_NONE) {
        op_ref(&op->op);
        return;
    }
    memory_free(trial);
    check_end(op, error);
}

static void tail_check(struct append_op *op)
{
    struct tree *tree = op->op.tree;
    struct appender *appender = appender_of(op->file);
    const struct catalog_topic *topic = inode_topic(tree, op->op.inode);
    if (topic == NULL || topic->deleted_ms != 0) {
        check_end(op, ERROR_STALE);
        return;
    }
    if (mirrored_is_closed(tree->broker->catalog, &topic->id, op->route.partition)) {
        (void)mirrored_refusal(tree->broker->catalog, topic->id, op->reason);
        check_end(op, ERROR_MIRRORED);
        return;
    }
    (void)pthread_mutex_lock(&appender->writing);
    appender->settings = append_settings_of(tree, op->op.inode);
    enum error error = append_build_trial(op);
    (void)pthread_mutex_unlock(&appender->writing);
    if (error == ERROR_PENDING)
        append_await_schemas(op, tail_check);
    else if (error != ERROR_NONE)
        check_end(op, error);
    else
        schemas_check(op, topic);
}

/* A key decides the partition, so a line that may be whole is built on trial. */
int32_t append_line_partition(const struct append_op *write)
{
    struct appender *appender = appender_of(write->file);
    if (write->route.partition_count <= 1 || write->bytes.size % WRITER_BUFFER_BYTES_MIN == 0)
        return write->route.partition;
    struct append_op *trial = append_op_new(write->op.tree, NULL, write->op.inode, "write");
    trial->file = write->file;
    trial->route = write->route;
    (void)pthread_mutex_lock(&appender->writing);
    bool is_built = lines_kept(&appender->lines).size <= PLACED_LINE_BYTES_MAX &&
                    append_build_trial(trial) == ERROR_NONE && trial->batches != NULL;
    (void)pthread_mutex_unlock(&appender->writing);
    int32_t partition = is_built ? trial->batches->sent.partition : write->route.partition;
    op_unref(&trial->op);
    return partition;
}

/* ---- the request ---- */

static void settings_known(struct settings_wait *wait)
{
    tail_check(container_of(wait, struct append_op, settings_wait));
}

static void records_acknowledged(struct behind_waiter *waiter, enum error error, const char *reason)
{
    struct append_op *op = container_of(waiter, struct append_op, room);
    op->op.cancel = append_cancel;
    op->settings_wait.done = settings_known;
    if (error != ERROR_NONE || !op->trial.checks_tail)
        op_complete(&op->op, error, reason);
    else if (!topic_settings_wait(op->op.tree, &op->topic_id, &op->settings_wait))
        tail_check(op);
}

static void wait_cancel(struct op *op)
{
    list_remove(&container_of(op, struct append_op, op)->room.link);
    op_complete(op, ERROR_INTERRUPTED, NULL);
}

void append_check(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                  struct close_check check)
{
    if (appender_repeats_failure(tree, fuse, file, "close"))
        return;
    struct append_op *op = append_op_new(tree, fuse, file->inode, "close");
    op->op.caller = file->caller;
    op->op.reply = op_reply_status;
    op->op.cancel = wait_cancel;
    op->finish = check_finish;
    op->file = file;
    op->trial = check;
    op->room.done = records_acknowledged;
    monitor_enter(tree->monitor);
    op_enter(&op->op);
    if (check.checks_tail)
        append_route(op, 0, 0);
    if (check.awaits_records)
        write_behind_wait(appender_of(file)->behind, &op->room);
    else
        records_acknowledged(&op->room, ERROR_NONE, NULL);
    monitor_leave(tree->monitor);
    op_settle(&op->op);
}
