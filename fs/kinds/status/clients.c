/* SPDX-License-Identifier: Apache-2.0 */
/* `.cluster/clients`: asks every node for its roster, and keeps what the reader may see.
 *
 * The text begins with a line for each node whose part is incomplete. grep and jq would filter that
 * line away, so the file then also ends with an error. `clients-partial` has no such error. */
#include "fs/kinds/status/clients.h"

#include "base/memory.h"
#include "client/await.h"
#include "client/gather.h"
#include "fs/kinds/status/client_lines.h"
#include "fs/kinds/values/small_file.h"
#include "handle/clients/roster.h"
#include "handle/security/access.h"
#include "handle/security/enforcement.h"
#include "handle/security/quotas.h"
#include "handle/security/rehearsal.h"

#define GAP_LINE_START "{\"incomplete\":"

enum { NODE_WAIT_MS = 3000, FENCED_NODE_WAIT_MS = 500, ITEMS_IN_A_TURN = 2000 };

struct survey {
    struct node_op *op;
    struct broker *broker;
    struct client_gather gather;
    struct client_lines lines;
    size_t turn_items;
    bool lacks_memory;
};

/* ---- asking ---- */

static enum error answer_error(struct client_request *request)
{
    return error_from_kafka(((const struct text_stat_response *)request->response)->error_code);
}

static void node_ask(struct survey *survey, const struct catalog_node *node)
{
    struct client_request *request = client_gather_add(&survey->gather, API_TEXT_STAT, 0);
    ((struct text_stat_request *)request->body)->with_clients = true;
    request->target = client_to_node(node->id);
    request->channel = CALL_READ;
    request->is_from_node = true;
    request->error_of = answer_error;
    request->should_retry = node->fenced ? client_never_retry : NULL;
    client_gather_send(request, node->fenced ? FENCED_NODE_WAIT_MS : NODE_WAIT_MS);
}

/* NULL: the node has told all of its clients. */
static const char *gap_of(const struct client_request *request)
{
    const struct text_stat_response *response = request->response;
    if (request->error != ERROR_NONE)
        return "does not answer";
    return response->lacks_clients ? "has dropped entries, because its list was full" : NULL;
}

/* ---- rights ---- */

static bool may(const struct survey *survey, enum acl_operation operation,
                enum acl_resource resource, struct slice name)
{
    const struct principal *caller = survey->op->op.caller;
    return caller == NULL ||
           access_allows_user(survey->broker, principal_user(caller), operation, resource, name);
}

/* Replaces a topic's id by its name. False: the reader may not see it, or the id is gone. */
static bool subject_resolve(struct survey *survey, struct arena *arena, int8_t kind,
                            struct slice *name)
{
    if (kind == SUBJECT_TOPIC_ID && name->size == UUID_BYTES) {
        struct uuid id;
        memcpy(id.bytes, name->data, UUID_BYTES);
        const struct catalog_topic *topic = catalog_topic_find_id(survey->broker->catalog, &id);
        if (topic == NULL)
            return false;
        *name = arena_copy(arena, slice_of(topic->name));
        survey->lacks_memory |= slice_is_null(*name);
    } else if (kind != SUBJECT_TOPIC && kind != SUBJECT_GROUP) {
        return false;
    }
    /* The rules cannot judge a name that was cut. */
    if (name->size > ROSTER_NAME_BYTES_MAX)
        return survey->op->op.caller == NULL || survey->broker->access == NULL;
    return name->size > 0 &&
           may(survey, ACL_DESCRIBE, kind == SUBJECT_GROUP ? ACL_GROUP : ACL_TOPIC, *name);
}

/* A newer node may know more operations and resources. */
static bool finding_is_shown(const struct survey *survey,
                             const struct text_stat_response_finding *finding)
{
    return finding->operation >= ACL_READ && finding->operation <= ACL_TWO_PHASE_COMMIT &&
           finding->resource >= ACL_TOPIC && finding->resource <= ACL_USER &&
           may(survey, ACL_DESCRIBE, (enum acl_resource)finding->resource, finding->name);
}

static void entry_add(struct survey *survey, struct client_request *request,
                      struct text_stat_response_client *client, bool shows_limits)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < client->uses_count; i++)
        if (subject_resolve(survey, &request->arena, client->uses[i].kind, &client->uses[i].name))
            client->uses[kept++] = client->uses[i];
    client->uses_count = kept;
    kept = 0;
    for (uint32_t i = 0; i < client->findings_count; i++)
        if (finding_is_shown(survey, &client->findings[i]))
            client->findings[kept++] = client->findings[i];
    client->findings_count = kept;
    if (!subject_resolve(survey, &request->arena, client->refused_kind, &client->refused_name))
        client->refused_kind = SUBJECT_NONE;
    struct client_entry *entry = &survey->lines.entries[survey->lines.entry_count++];
    *entry = (struct client_entry){.told = client, .node_id = request->target.node_id};
    if (!shows_limits || client->via == VIA_MOUNT || client->user.size == 0)
        return;
    const struct requester requester = {.principal = client->user, .client_id = client->client_id};
    entry->write_limit = quotas_rate(survey->broker->quotas, &requester, QUOTA_PRODUCER_BYTES);
    entry->read_limit = quotas_rate(survey->broker->quotas, &requester, QUOTA_CONSUMER_BYTES);
}

/* ---- the text ---- */

static bool room_make(struct survey *survey)
{
    size_t entries = 0, uses = 0, findings = 0;
    list_each(const struct client_request, request, &survey->gather.requests, link) {
        const struct text_stat_response *response = request->response;
        for (uint32_t i = 0; request->error == ERROR_NONE && i < response->clients_count; i++) {
            entries++;
            uses += response->clients[i].uses_count;
            findings += response->clients[i].findings_count;
        }
    }
    survey->lines.entries = memory_allocate_array(entries, sizeof *survey->lines.entries);
    survey->lines.uses = memory_allocate_array(uses, sizeof *survey->lines.uses);
    survey->lines.findings = memory_allocate_array(findings, sizeof *survey->lines.findings);
    return survey->lines.entries != NULL && survey->lines.uses != NULL &&
           survey->lines.findings != NULL;
}

/* False: the op is complete. */
static bool answer_take_await(struct survey *survey, struct client_request *request)
{
    struct text_stat_response *response = request->response;
    int32_t node_id = request->target.node_id;
    bool shows_limits = may(survey, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, slice_of(ACL_CLUSTER_NAME));
    const char *gap = gap_of(request);
    if (gap != NULL)
        text_add(&survey->lines.text, GAP_LINE_START "\"node %d %s\",\"node\":%d}\n", node_id, gap,
                 node_id);
    for (uint32_t i = 0; request->error == ERROR_NONE && i < response->clients_count; i++) {
        survey->turn_items +=
            1 + response->clients[i].uses_count + response->clients[i].findings_count;
        entry_add(survey, request, &response->clients[i], shows_limits);
        if (survey->turn_items < ITEMS_IN_A_TURN)
            continue;
        survey->turn_items = 0;
        if (!node_op_pause_await(survey->op, 0))
            return false;
    }
    return true;
}

static enum error survey_await(struct survey *survey)
{
    struct procedure *self = &survey->op->procedure;
    catalog_for_nodes(node, survey->broker->catalog)
        node_ask(survey, node);
    survey->lines.now_ms = executor_wall_clock_ms(survey->broker->executor);
    enum error error = client_gather_await(self, &survey->gather);
    if (error != ERROR_NONE)
        return error;
    if (!room_make(survey))
        return ERROR_OUT_OF_MEMORY;
    list_each(struct client_request, request, &survey->gather.requests, link)
        if (!answer_take_await(survey, request))
            return ERROR_INTERRUPTED;
    error = work_await(self, WORK_REQUEST, client_lines_write, &survey->lines);
    return survey->lacks_memory || survey->lines.text.failed ? ERROR_OUT_OF_MEMORY : error;
}

static void clients_render_run(struct node_op *op)
{
    struct survey survey = {.op = op, .broker = op->op.tree->broker};
    client_gather_init(&survey.gather, survey.broker, SLICE_NULL);
    enum error error = survey_await(&survey);
    client_gather_done(&survey.gather);
    memory_free(survey.lines.entries);
    memory_free(survey.lines.uses);
    memory_free(survey.lines.findings);
    if (op->op.complete) {
        text_done(&survey.lines.text);
        return;
    }
    op->text = survey.lines.text;
    node_op_done(op, error);
}

/* ---- the files ---- */

static void clients_open(struct node_op *op, struct inode *inode)
{
    report_file_ops.open(op, inode);
}

static void clients_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                         const struct file_io *io)
{
    const struct text *text = &file->text;
    bool has_gap =
        text->size > 0 && strncmp(text->bytes, GAP_LINE_START, strlen(GAP_LINE_START)) == 0;
    if (has_gap && io->for_page_cache) /* splice(2) would not ask behind the text. */
        (void)reply_error(tree, request, ERROR_INVALID_REQUEST);
    else if (has_gap && io->position >= text->size)
        reply_refusal(tree, request, file->inode, "read", NULL, ERROR_UNKNOWN_SERVER,
                      "the list of clients is incomplete: .cluster/clients-partial has the known "
                      "part, and its first lines name the nodes that are missing");
    else
        small_file_read(tree, request, file, io);
}

const struct file_ops clients_file_ops = {
    .name = "clients",
    .open = clients_open,
    .read = clients_read,
};

const struct inode_class clients_class = {
    .name = "cluster-clients",
    .mode = S_IFREG | 0444,
    .file = &clients_file_ops,
    .render = clients_render_run,
    .render_waits = true,
};

const struct inode_class clients_partial_class = {
    .name = "cluster-clients-partial",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render = clients_render_run,
    .render_waits = true,
};
