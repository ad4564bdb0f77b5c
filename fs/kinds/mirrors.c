/* SPDX-License-Identifier: Apache-2.0 */
/* .mirrors/: a directory for each mirror. Every operation is a Mirror request, so the files work
 * without a node too, and keep no state. */
#include "base/typed_text.h"
#include "fs/kinds/directories.h"
#include "fs/kinds/values/small_file.h"
#include "wire/api_mirror.h"

#include <stdio.h>

enum { POLL_MS = 50, REPORT_WAIT_MS = 5000 /* For a controller; ls -l waits too. */ };

/* ---- the request ---- */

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

/* Other errors are final, even those that Kafka's clients retry: they may be the source's. */
static enum error controller_error(struct client_request *request)
{
    const struct mirror_response *response = request->response;
    enum error error = error_from_kafka(response->error_code);
    return error == ERROR_NOT_CONTROLLER ? error : ERROR_NONE;
}

/* Prepares the op's request. */
static struct mirror_request *order_begin(struct node_op *op, const char *verb, const char *name)
{
    struct mirror_request *body = node_op_request(op, API_MIRROR, 0);
    body->verb = slice_of(verb);
    body->name = slice_of(name);
    body->order_id = (int64_t)executor_random(tree_executor(op->op.tree));
    body->timeout_ms = (int32_t)op->op.tree->options.write_timeout_ms;
    op->request.error_of = controller_error;
    return body;
}

/* Repeats that request until the order is no longer pending. */
static const struct mirror_response *order_send_await(struct node_op *op)
{
    const struct tree *tree = op->op.tree;
    const struct client_request *request = &op->request;
    const struct mirror_request *body = request->body;
    int64_t wait_ms = op->need >= NEED_WRITE ? tree->options.write_timeout_ms : REPORT_WAIT_MS;
    do {
        if (!node_op_send_await(op, tree_answer_wait_ms(tree, wait_ms)))
            return NULL;
        const struct mirror_response *response = request->response;
        if (response == NULL) {
            tree_can(tree)->request_fail(op, &request->target, request->error,
                                         request->maybe_applied);
            return NULL;
        }
        enum error error = error_from_kafka(response->error_code);
        if (error == ERROR_RESOURCE_NOT_FOUND && slice_equals_text(body->verb, "remove") &&
            (request->maybe_applied || op->op.is_again))
            error = ERROR_NONE; /* An earlier attempt has removed it. */
        if (error != ERROR_NONE) {
            order_refuse(op, error, response->text);
            return NULL;
        }
        if (!response->is_pending)
            return response;
    } while (node_op_pause_await(op, POLL_MS));
    return NULL;
}

static const struct mirror_response *order_await(struct node_op *op, const char *verb,
                                                 const char *name)
{
    (void)order_begin(op, verb, name);
    return order_send_await(op);
}

/* ---- the files of a mirror ---- */

static const char *mirror_name(const struct node_op *op)
{
    return op->op.inode->parent->name;
}

/* The file's name is the verb. */
static void report_render_run(struct node_op *op)
{
    const struct mirror_response *report = order_await(op, op->op.inode->name, mirror_name(op));
    if (report == NULL)
        return;
    text_add_bytes(&op->text, report->text.data, report->text.size);
    node_op_done(op, ERROR_NONE);
}

static void setting_render_run(struct node_op *op)
{
    struct slice key = inode_name(op->op.inode);
    const struct mirror_response *response = order_await(op, "settings", mirror_name(op));
    if (response == NULL)
        return;
    for (struct slice settings = response->text; settings.size > 0;) {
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

static bool setting_send_await(struct node_op *op, const char *verb)
{
    struct mirror_request_setting setting = {
        .key = inode_name(op->op.inode),
        .value = slice_equals_text(op->input, "default") ? SLICE_EMPTY : op->input};
    struct mirror_request *body = order_begin(op, verb, mirror_name(op));
    body->settings = &setting;
    body->settings_count = 1;
    return order_send_await(op) != NULL;
}

/* "set" alone would make a removed mirror again. */
static void setting_store_await(struct node_op *op)
{
    /* Only the order asks the source whether further topics would be exposed, and a shell ignores
     * the result of close(2). So the write of that line gives the order. */
    bool only_checks =
        op->only_checks && !(op->may_go_on && strcmp(op->op.inode->name, "topics") == 0);
    if (op->input.size == 0) /* With an unset variable, it would copy every topic. */
        node_op_fail(op, ERROR_INVALID_REQUEST, "the value is empty: write one, or default");
    else if (setting_send_await(op, "check") && (only_checks || setting_send_await(op, "set")))
        node_op_done(op, ERROR_NONE);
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

/* It asks for the settings first, because "start" would make a removed mirror again. */
static void control_store_await(struct node_op *op)
{
    struct slice topics, accept;
    const struct control_word *row = control_parse(op->input, &topics, &accept);
    if (row == NULL) {
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "unknown order: write start, pause, switch [PATTERNS], switch-without-source "
                     "[PATTERNS], rewind PATTERNS or remove; a last word may be accept=KINDS");
        return;
    }
    if (order_await(op, "settings", mirror_name(op)) == NULL ||
        !value_order_begin(op, row->takes_topics))
        return;
    struct mirror_request *body = order_begin(op, row->verb, mirror_name(op));
    body->topics = topics;
    body->accept = accept;
    body->is_without_source = row->is_without_source;
    if (order_send_await(op) != NULL)
        node_op_done(op, ERROR_NONE);
}

#define REPORT_FILE(variable, label, function)                                                     \
    static const struct inode_class variable = {.name = label,                                     \
                                                .mode = S_IFREG | 0444,                            \
                                                .file = &report_file_ops,                          \
                                                .render_waits = true,                              \
                                                .render = function}

REPORT_FILE(status_class, "mirror-status", report_render_run);
REPORT_FILE(partitions_class, "mirror-partitions", report_render_run);
REPORT_FILE(state_class, "mirror-state", setting_render_run);

static const struct inode_class setting_class = {
    .name = "mirror-setting",
    .mode = S_IFREG | 0644,
    .file = &value_file_ops,
    .needs_controller = true,
    .render_waits = true,
    .render = setting_render_run,
    .store_await = setting_store_await,
};

static const struct inode_class control_class = {
    .name = "mirror-control",
    .mode = S_IFREG | 0200,
    .file = &value_file_ops,
    .value_kind = VALUE_ORDER,
    .store_await = control_store_await,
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

static void mirror_found(struct node_op *op)
{
    node_op_found(op, mirror_inode(op->op.tree, op->op.inode, op->name));
}

static void mirrors_lookup_run(struct node_op *op)
{
    const struct mirror_response *response = order_await(op, "list", "");
    if (response == NULL)
        return;
    for (struct slice names = response->text; names.size > 0;) {
        if (slice_equals_text(line_next(&names), op->name)) {
            mirror_found(op);
            return;
        }
    }
    node_op_done(op, ERROR_NOT_FOUND);
}

static void mirrors_lookup(struct node_op *op)
{
    if (op->finds != NULL) /* The hand-over cannot wait for an answer. */
        mirror_found(op);
    else if (!guard_sees_cluster(op->op.tree, op->op.caller))
        node_op_done(op, ERROR_NOT_FOUND);
    else
        node_op_spawn(op, mirrors_lookup_run);
}

static void mirrors_list_run(struct node_op *op)
{
    char name[sizeof op->name];
    const struct mirror_response *response = order_await(op, "list", "");
    if (response == NULL)
        return;
    for (struct slice names = response->text; names.size > 0;) {
        struct slice line = line_next(&names);
        (void)snprintf(name, sizeof name, "%.*s", SLICE_PRINT(line));
        listing_add(&op->listing, true, name);
    }
    node_op_done(op, ERROR_NONE);
}

static void mirrors_list(struct node_op *op)
{
    node_op_spawn(op, mirrors_list_run);
}

static void mirror_make_run(struct node_op *op)
{
    if (order_await(op, "set", op->name) != NULL)
        mirror_found(op);
}

static void mirror_make(struct node_op *op)
{
    node_op_spawn(op, mirror_make_run);
}

static void mirror_remove_run(struct node_op *op)
{
    if (order_await(op, "remove", op->name) != NULL)
        node_op_done(op, ERROR_NONE);
}

static void mirror_remove(struct node_op *op)
{
    node_op_spawn(op, mirror_remove_run);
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
