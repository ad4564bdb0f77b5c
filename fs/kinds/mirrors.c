/* SPDX-License-Identifier: Apache-2.0 */
/* .mirrors/: a directory for each mirror. Every operation is a Mirror request, so the files work
 * without a node too, and keep no state. */
#include "base/assertion.h"
#include "base/typed_text.h"
#include "fs/kinds/directories.h"
#include "fs/kinds/values/small_file.h"
#include "wire/api_mirror.h"

#include <stdio.h>

enum { POLL_MS = 50, REPORT_WAIT_MS = 5000 /* For a controller; ls -l waits too. */ };

/* ---- the request ---- */

struct order {
    void (*done)(struct node_op *op, struct slice text);
};

static const struct op_state_class order_state = {.size = sizeof(struct order)};

/* Takes the first line off `rest`. */
static struct slice line_next(struct slice *rest)
{
    const uint8_t *end = memchr(rest->data, '\n', rest->size);
    struct slice line = end == NULL ? *rest : slice_from(rest->data, (size_t)(end - rest->data));
    *rest = end == NULL ? SLICE_EMPTY : slice_from(end + 1, rest->size - line.size - 1);
    return line;
}

/* `.errors` has one line for all reasons. */
static void order_refuse(struct node_op *op, enum error error, struct slice reasons)
{
    static const char more[] = "... (topicfs mirror prints all reasons)";
    char joined[REASON_BYTES];
    size_t size = 0;
    while (reasons.size > 0 && size < sizeof joined) {
        struct slice line = line_next(&reasons);
        size += (size_t)snprintf(joined + size, sizeof joined - size, "%s%.*s",
                                 size > 0 ? "; " : "", SLICE_PRINT(line));
    }
    if (size >= sizeof joined)
        memcpy(joined + sizeof joined - sizeof more, more, sizeof more);
    op_complete(&op->op, error, size > 0 ? joined : NULL);
}

static void order_send(struct node_op *op);

static void order_answered(struct node_op *op)
{
    const struct client_request *request = &op->request;
    const struct mirror_request *body = request->body;
    const struct mirror_response *response = request->response;
    const struct order *order = node_op_state(op, &order_state);
    if (response == NULL) {
        tree_can(op->op.tree)
            ->request_fail(op, &request->target, request->error, request->maybe_applied);
        return;
    }
    enum error error = error_from_kafka(response->error_code);
    if (error == ERROR_RESOURCE_NOT_FOUND && slice_equals_text(body->verb, "remove") &&
        (request->maybe_applied || op->op.is_again))
        error = ERROR_NONE; /* An earlier attempt has removed it. */
    if (error != ERROR_NONE)
        order_refuse(op, error, response->text);
    else if (response->is_pending)
        node_op_again(op, POLL_MS, order_send);
    else
        order->done(op, response->text);
}

/* Other errors are final, even those that Kafka's clients retry: they may be the source's. */
static enum error controller_error(struct client_request *request)
{
    const struct mirror_response *response = request->response;
    enum error error = error_from_kafka(response->error_code);
    return error == ERROR_NOT_CONTROLLER ? error : ERROR_NONE;
}

static void order_send(struct node_op *op)
{
    const struct tree *tree = op->op.tree;
    int64_t wait_ms = op->need >= NEED_WRITE ? tree->options.write_timeout_ms : REPORT_WAIT_MS;
    op->request.error_of = controller_error;
    node_op_send(op, tree_answer_wait_ms(tree, wait_ms), order_answered);
}

/* Prepares the request for order_send. NULL: the op is complete. */
static struct mirror_request *order_begin(struct node_op *op, const char *verb, const char *name,
                                          void (*done)(struct node_op *op, struct slice text))
{
    struct order *order = node_op_state(op, &order_state);
    if (order == NULL || !node_op_request(op, API_MIRROR, 0))
        return NULL;
    struct mirror_request *body = op->request.body;
    order->done = done;
    body->verb = slice_of(verb);
    body->name = arena_copy(&op->request.arena, slice_of(name));
    body->order_id = (int64_t)executor_random(tree_executor(op->op.tree));
    body->timeout_ms = (int32_t)op->op.tree->options.write_timeout_ms;
    if (!slice_is_null(body->name))
        return body;
    node_op_done(op, ERROR_OUT_OF_MEMORY);
    return NULL;
}

static void order_run(struct node_op *op, const char *verb, const char *name,
                      void (*done)(struct node_op *op, struct slice text))
{
    if (order_begin(op, verb, name, done) != NULL)
        order_send(op);
}

static void order_finish(struct node_op *op, struct slice text)
{
    (void)text;
    node_op_done(op, ERROR_NONE);
}

/* ---- the files of a mirror ---- */

static const char *mirror_name(const struct node_op *op)
{
    return op->op.inode->parent->name;
}

static void report_add(struct node_op *op, struct slice text)
{
    text_add_bytes(&op->text, text.data, text.size);
    node_op_done(op, ERROR_NONE);
}

static void status_render(struct node_op *op)
{
    order_run(op, "status", mirror_name(op), report_add);
}

static void partitions_render(struct node_op *op)
{
    order_run(op, "partitions", mirror_name(op), report_add);
}

static void setting_add(struct node_op *op, struct slice settings)
{
    struct slice key = inode_name(op->op.inode);
    while (settings.size > 0) {
        struct slice line = line_next(&settings);
        if (line.size <= key.size || line.data[key.size] != '=' ||
            memcmp(line.data, key.data, key.size) != 0)
            continue;
        text_add(&op->text, "%.*s\n", (int)(line.size - key.size - 1), line.data + key.size + 1);
        node_op_done(op, ERROR_NONE);
        return;
    }
    node_op_fail(op, ERROR_NOT_FOUND, "the cluster does not have this setting");
}

static void setting_render(struct node_op *op)
{
    order_run(op, "settings", mirror_name(op), setting_add);
}

static void setting_send(struct node_op *op, const char *verb,
                         void (*done)(struct node_op *op, struct slice text))
{
    struct mirror_request *body = order_begin(op, verb, mirror_name(op), done);
    if (body == NULL)
        return;
    struct slice key = arena_copy(&op->request.arena, inode_name(op->op.inode));
    body->settings = arena_allocate(&op->request.arena, sizeof *body->settings);
    if (body->settings == NULL || slice_is_null(key)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    body->settings_count = 1;
    body->settings->key = key;
    body->settings->value = slice_equals_text(op->input, "default") ? SLICE_EMPTY : op->input;
    order_send(op);
}

static void setting_checked(struct node_op *op, struct slice text)
{
    (void)text;
    setting_send(op, "set", order_finish);
}

/* "set" alone would make a removed mirror again. */
static void setting_store(struct node_op *op)
{
    if (op->input.size == 0) /* With an unset variable, it would copy every topic. */
        node_op_fail(op, ERROR_INVALID_REQUEST, "the value is empty: write one, or default");
    else
        setting_send(op, "check", op->only_checks ? order_finish : setting_checked);
}

static const struct control_word {
    const char *word, *verb;
    bool takes_topics, needs_topics, is_without_source;
} control_words[] = {
    {"start", .verb = "start"},
    {"pause", .verb = "pause"},
    {"switch", "switch", .takes_topics = true},
    {"switch-without-source", "switch", .takes_topics = true, .is_without_source = true},
    {"rewind", "rewind", .takes_topics = true, .needs_topics = true},
    {"remove", .verb = "remove"},
};

/* Takes a last word accept=KINDS off the line. No topic has '=' in its name. */
static struct slice accept_take(struct slice *line)
{
    static const char key[] = "accept=";
    struct slice last = SLICE_EMPTY;
    for (struct slice rest = *line, word; (word = typed_word(&rest)).size > 0;)
        last = word;
    if (last.size <= strlen(key) || memcmp(last.data, key, strlen(key)) != 0)
        return SLICE_EMPTY;
    line->size = (size_t)(last.data - line->data);
    return slice_from(last.data + strlen(key), last.size - strlen(key));
}

/* NULL: the line is no order. */
static const struct control_word *control_parse(struct slice line, struct slice *ret_topics,
                                                struct slice *ret_accept)
{
    struct slice word = typed_word(&line);
    *ret_accept = accept_take(&line);
    *ret_topics = typed_trim(line);
    for (size_t i = 0; i < sizeof control_words / sizeof control_words[0]; i++) {
        const struct control_word *row = &control_words[i];
        if (slice_equals_text(word, row->word) &&
            (ret_topics->size > 0 ? row->takes_topics : !row->needs_topics))
            return row;
    }
    return NULL;
}

static void control_send(struct node_op *op, struct slice settings)
{
    struct slice topics, accept;
    const struct control_word *row = control_parse(op->input, &topics, &accept);
    ASSERT(row != NULL);
    (void)settings;
    struct mirror_request *body = order_begin(op, row->verb, mirror_name(op), order_finish);
    if (body == NULL)
        return;
    body->topics = topics;
    body->accept = accept;
    body->is_without_source = row->is_without_source;
    order_send(op);
}

/* It asks for the settings first, because "start" would make a removed mirror again. */
static void control_store(struct node_op *op)
{
    struct slice topics, accept;
    if (control_parse(op->input, &topics, &accept) == NULL)
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "unknown order: write start, pause, switch [PATTERNS], switch-without-source "
                     "[PATTERNS], rewind PATTERNS or remove; a last word may be accept=KINDS");
    else
        order_run(op, "settings", mirror_name(op), op->only_checks ? order_finish : control_send);
}

#define REPORT_FILE(variable, label, function)                                                     \
    static const struct inode_class variable = {                                                   \
        .name = label, .mode = S_IFREG | 0444, .file = &report_file_ops, .render = function}

REPORT_FILE(status_class, "mirror-status", status_render);
REPORT_FILE(partitions_class, "mirror-partitions", partitions_render);
REPORT_FILE(state_class, "mirror-state", setting_render);

static const struct inode_class setting_class = {
    .name = "mirror-setting",
    .mode = S_IFREG | 0644,
    .file = &value_file_ops,
    .needs_controller = true,
    .render = setting_render,
    .store = setting_store,
};

static const struct inode_class control_class = {
    .name = "mirror-control",
    .mode = S_IFREG | 0200,
    .file = &value_file_ops,
    .value_kind = VALUE_ORDER,
    .store = control_store,
};

/* ---- .mirrors/NAME/ ---- */

static const struct fixed_entry entries[] = {
    {".ctl", &control_class, true},
    {"acls", &setting_class, false},
    {"client", &setting_class, false},
    {"groups", &setting_class, false},
    {"lag.max.ms", &setting_class, false},
    {"partitions", &partitions_class, false},
    {"quotas", &setting_class, false},
    {"rate", &setting_class, false},
    {"schemas", &setting_class, false},
    {"state", &state_class, false},
    {"status", &status_class, false},
    {"topics", &setting_class, false},
    {NULL, NULL, false},
};

static void mirror_lookup(struct node_op *op)
{
    if (!fixed_lookup(op, entries))
        node_op_done(op, ERROR_NOT_FOUND);
}

static void mirror_list(struct node_op *op)
{
    fixed_list(op, entries);
    node_op_done(op, ERROR_NONE);
}

static struct inode *mirror_entry(struct tree *tree, struct inode *directory, const char *name)
{
    return fixed_inode(tree, directory, entries, name);
}

static void mirror_refuse_file(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "a mirror's files are fixed: write orders to .ctl, and remove it with rmdir");
}

static const struct inode_class mirror_class = {
    .name = "mirror",
    .mode = S_IFDIR | 0755,
    .lookup = mirror_lookup,
    .list = mirror_list,
    .entry = mirror_entry,
    .make_file = mirror_refuse_file,
    .remove_file = mirror_refuse_file,
};

/* ---- .mirrors/ ---- */

static struct inode *mirror_inode(struct tree *tree, struct inode *directory, const char *name)
{
    return inode_fixed(tree, directory, &mirror_class, name);
}

static void mirror_found(struct node_op *op, struct slice text)
{
    (void)text;
    node_op_found(op, mirror_inode(op->op.tree, op->op.inode, op->name));
}

static void names_search(struct node_op *op, struct slice names)
{
    while (names.size > 0) {
        if (slice_equals_text(line_next(&names), op->name)) {
            mirror_found(op, SLICE_EMPTY);
            return;
        }
    }
    node_op_done(op, ERROR_NOT_FOUND);
}

static void mirrors_lookup(struct node_op *op)
{
    if (op->finds != NULL) /* The hand-over cannot wait for an answer. */
        mirror_found(op, SLICE_EMPTY);
    else if (!guard_sees_cluster(op->op.tree, op->op.caller))
        node_op_done(op, ERROR_NOT_FOUND);
    else
        order_run(op, "list", "", names_search);
}

static void names_add(struct node_op *op, struct slice names)
{
    char name[sizeof op->name];
    while (names.size > 0) {
        struct slice line = line_next(&names);
        (void)snprintf(name, sizeof name, "%.*s", SLICE_PRINT(line));
        listing_add(&op->listing, true, name);
    }
    node_op_done(op, ERROR_NONE);
}

static void mirrors_list(struct node_op *op)
{
    order_run(op, "list", "", names_add);
}

static void mirror_make(struct node_op *op)
{
    order_run(op, "set", op->name, mirror_found);
}

static void mirror_remove(struct node_op *op)
{
    order_run(op, "remove", op->name, order_finish);
}

const struct inode_class mirrors_class = {
    .name = "mirrors",
    .mode = S_IFDIR | 0755,
    .lookup = mirrors_lookup,
    .list = mirrors_list,
    .entry = mirror_inode,
    .make_directory = mirror_make,
    .remove_directory = mirror_remove,
};
