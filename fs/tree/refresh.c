/* SPDX-License-Identifier: Apache-2.0 */
/* The wait of an op for a refresh. */
#include "fs/tree/refresh.h"

#include "handle/broker.h"

struct op_refresh {
    struct foreign_refresh refresh;
    struct node_op *op;
    void (*then)(struct node_op *op);
    struct text name;
};

static void refresh_cancel(void *state)
{
    struct op_refresh *wait = state;
    struct broker *broker = wait->op->op.tree->broker;
    client_backend(broker)->refresh_stop(broker, &wait->refresh);
}

static void refresh_done(void *state)
{
    text_done(&((struct op_refresh *)state)->name);
}

static const struct op_state_class refresh_class = {sizeof(struct op_refresh), refresh_cancel,
                                                    refresh_done};

static void refresh_failed(struct op_refresh *wait, enum error error)
{
    struct node_op *op = wait->op;
    bool is_lookup = op->op.verb == NULL;
    bool is_topic = wait->refresh.subject == FOREIGN_TOPIC;
    if (is_lookup) /* A look-up without a verb leaves no line. */
        op->op.verb = "lookup";
    if (error == ERROR_INVALID_REQUEST && wait->refresh.subject == FOREIGN_GROUP_CONFIG)
        error = ERROR_UNSUPPORTED_VERSION; /* Kafka before 4.0 has no such type of resource. */
    if (error == ERROR_TOO_LARGE && wait->refresh.subject == FOREIGN_TOPICS) {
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
                 error == ERROR_TOPIC_AUTHORIZATION_FAILED ? "topic" : "group",
                 SLICE_PRINT(wait->refresh.name));
}

static void refreshed(struct foreign_refresh *refresh, enum error error)
{
    struct op_refresh *wait = container_of(refresh, struct op_refresh, refresh);
    struct node_op *op = wait->op;
    if (!inode_alive(op->op.tree, op->op.inode))
        node_op_done(op, ERROR_STALE);
    else if (error != ERROR_NONE)
        refresh_failed(wait, error);
    else
        wait->then(op);
}

void node_op_refresh(struct node_op *op, enum foreign_subject subject, struct slice name,
                     int64_t age_ms, void (*then)(struct node_op *op))
{
    struct tree *tree = op->op.tree;
    struct broker *broker = tree->broker;
    if (client_is_fresh(broker, subject, name, age_ms)) {
        then(op);
        return;
    }
    struct op_refresh *wait = node_op_state(op, &refresh_class);
    if (wait == NULL)
        return;
    text_done(&wait->name);
    text_add(&wait->name, "%.*s", SLICE_PRINT(name));
    wait->op = op;
    wait->then = then;
    wait->refresh = (struct foreign_refresh){.subject = subject,
                                             .name = slice_from(wait->name.bytes, wait->name.size),
                                             .timeout_ms = tree->options.answer_timeout_ms,
                                             .done = refreshed};
    if (wait->name.failed ||
        client_backend(broker)->refresh_start(broker, &wait->refresh) != ERROR_NONE)
        node_op_done(op, ERROR_OUT_OF_MEMORY);
}

void tree_refresh_soon(struct tree *tree, enum foreign_subject subject, struct slice name,
                       int64_t age_ms)
{
    struct broker *broker = tree->broker;
    if (!client_is_fresh(broker, subject, name, age_ms))
        client_backend(broker)->refresh_soon(broker, subject, name);
}
