/* SPDX-License-Identifier: Apache-2.0 */
/* The wait of an op for a refresh. */
#include "fs/tree/refresh.h"

#include "client/await.h"
#include "handle/broker.h"

static void refresh_fail(struct node_op *op, enum foreign_subject subject, struct slice name,
                         enum error error)
{
    bool is_lookup = op->op.verb == NULL;
    bool is_topic = subject == FOREIGN_TOPIC;
    if (is_lookup) /* A look-up without a verb leaves no line. */
        op->op.verb = "lookup";
    if (error == ERROR_INVALID_REQUEST && subject == FOREIGN_GROUP_CONFIG)
        error = ERROR_UNSUPPORTED_VERSION; /* Kafka before 4.0 has no such type of resource. */
    if (error == ERROR_TOO_LARGE && subject == FOREIGN_TOPICS) {
        node_op_fail(
            op, error,
            "the list of topics is damaged, or has more than about two million partitions: "
            "topics can still be reached by name");
        return;
    }
    if (error != ERROR_TOPIC_AUTHORIZATION_FAILED && error != ERROR_GROUP_AUTHORIZATION_FAILED) {
        tree_can(op->op.tree)
            ->request_fail(op, &(struct client_target){.kind = CLIENT_TO_ANY_NODE}, error, false);
        return;
    }
    /* Kafka refuses alike whether the topic exists or not. With EACCES no mkdir would follow, to
     * which the user may have the right. */
    node_op_fail(op, is_lookup && is_topic ? ERROR_NOT_FOUND : error,
                 "the mount's user lacks %s on the %s %.*s",
                 is_topic ? "DESCRIBE" : "DESCRIBE_CONFIGS",
                 error == ERROR_TOPIC_AUTHORIZATION_FAILED ? "topic" : "group", SLICE_PRINT(name));
}

bool node_op_refresh_await(struct node_op *op, enum foreign_subject subject, struct slice name,
                           int64_t age_ms)
{
    struct tree *tree = op->op.tree;
    enum error error = ERROR_NONE;
    if (!client_is_fresh(tree->broker, subject, name, age_ms))
        error = client_refresh_await(&op->procedure, tree->broker, subject, name,
                                     tree->options.answer_timeout_ms);
    if (op->op.complete)
        return false;
    if (!inode_alive(tree, op->op.inode))
        node_op_done(op, ERROR_STALE);
    else if (error != ERROR_NONE)
        refresh_fail(op, subject, name, error);
    return !op->op.complete;
}

struct wanted_refresh {
    enum foreign_subject subject;
    struct slice name;
    int64_t age_ms;
    void (*then)(struct node_op *op);
};

static const struct op_state_class wanted_class = {.size = sizeof(struct wanted_refresh)};

static void refresh_run(struct node_op *op)
{
    const struct wanted_refresh *wanted = node_op_state(op, &wanted_class);
    if (slice_is_null(wanted->name))
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    else if (node_op_refresh_await(op, wanted->subject, wanted->name, wanted->age_ms))
        wanted->then(op);
}

void node_op_refresh(struct node_op *op, enum foreign_subject subject, struct slice name,
                     int64_t age_ms, void (*then)(struct node_op *op))
{
    if (client_is_fresh(op->op.tree->broker, subject, name, age_ms)) {
        then(op);
        return;
    }
    struct wanted_refresh *wanted = node_op_state(op, &wanted_class);
    if (wanted == NULL)
        return;
    node_op_spawn(op, refresh_run);
    struct slice copy = name.size == 0 ? SLICE_EMPTY : arena_copy(&op->procedure.arena, name);
    *wanted = (struct wanted_refresh){subject, copy, age_ms, then};
}

void tree_refresh_soon(struct tree *tree, enum foreign_subject subject, struct slice name,
                       int64_t age_ms)
{
    struct broker *broker = tree->broker;
    if (!client_is_fresh(broker, subject, name, age_ms))
        client_backend(broker)->refresh_soon(broker, subject, name);
}
