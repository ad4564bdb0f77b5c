/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the files that describe the cluster, and asks for replicas, moves, a restore and mirrors.
 */
#include "commands/status/gather.h"

#include "catalog/growth.h"
#include "commands/backup/command.h"
#include "commands/json_output.h"
#include "handle/cluster/backup_request.h"
#include "handle/cluster/files_request.h"
#include "wire/api_backup.h"
#include "wire/api_files.h"
#include "wire/api_list_partition_reassignments.h"
#include "wire/api_mirror.h"

#include <errno.h>
#include <inttypes.h>

/* ---- files ---- */

/* An open file ends with its connection, so nothing is repeated. */
static const void *ask(struct session *session, enum api_key key, const void *request)
{
    const char *problem;
    const void *response = admin_try(&session->admin, NULL, key, request, &problem);
    if (response == NULL)
        tool_fail(session->tool, "%s", problem);
    return response;
}

static const struct files_response *result_wait(struct session *session,
                                                const struct files_response *response)
{
    while (response->is_pending)
        response = ask(session, API_FILES, &(struct files_request){.action = FILES_WAIT});
    return response;
}

static const void *first_attempt(struct session *session, const void *request,
                                 const char **ret_problem)
{
    const struct files_response *response =
        admin_try(&session->admin, NULL, API_FILES, request, ret_problem);
    if (response == NULL || result_wait(session, response)->error_number != EAGAIN)
        return response;
    *ret_problem =
        tool_format(session->tool, "%s is starting or stopping", session->admin.last->address);
    return NULL;
}

/* A node may have been removed a moment ago, or wait for its upgrade. */
static bool may_be_missing(const char *path)
{
    return strstr(path, ".brokers/") == path || strcmp(path, ".cluster/memory") == 0;
}

/* NULL: such a file is missing. */
static const struct files_response *file_ask(struct session *session, enum files_action action,
                                             const char *path)
{
    const struct files_request request = {.action = (int8_t)action,
                                          .path = slice_of(action >= FILES_OPEN ? path : "")};
    const struct files_response *response = result_wait(session, ask(session, API_FILES, &request));
    int number = response->error_number;
    if (number == 0)
        return response;
    if (number == ENOENT && action == FILES_OPEN && may_be_missing(path))
        return NULL;
    tool_fail(session->tool, "%s: %s%s%.*s%s", path, strerror(number),
              response->reason.size > 0 ? ": " : "", SLICE_PRINT(response->reason),
              number == EACCES ? "; -F FILE gives a login" : "");
}

/* A directory gives a line for each name. The last newline is cut off. */
static const char *path_read(struct session *session, enum files_action action, const char *path)
{
    struct text text = {0};
    const struct files_response *response = file_ask(session, action, path);
    if (response == NULL)
        return "";
    while ((response = file_ask(session, FILES_READ, path)) != NULL && response->data.size > 0)
        text_add_bytes(&text, response->data.data, response->data.size);
    (void)file_ask(session, FILES_CLOSE, path);
    if (text.failed)
        tool_fail(session->tool, "out of memory");
    char *copy = tool_allocate(session->tool, text.size + 1, 1);
    for (size_t i = 0; i < text.size; i++)
        copy[i] = (char)(text.bytes[i] == '\0' ? '\n' : text.bytes[i]);
    if (text.size > 0 && copy[text.size - 1] == '\n')
        copy[text.size - 1] = '\0';
    text_done(&text);
    return copy;
}

static const char *file_read(struct status *status, const char *path)
{
    return path_read(&status->session, FILES_OPEN, path);
}

static int64_t number_of(const char *text)
{
    return field_number(slice_of(text));
}

/* The rest of the line that begins with `key` and `separator`; empty if there is none. */
static struct slice row_find(struct slice lines, const char *key, char separator)
{
    while (lines.size > 0) {
        struct slice row = field_take(&lines, '\n');
        if (slice_equals_text(field_take(&row, separator), key))
            return row;
    }
    return SLICE_EMPTY;
}

/* ---- nodes ---- */

static const char *node_file(struct status *status, const char *id, const char *name)
{
    const char *text =
        file_read(status, tool_format(status->session.tool, ".brokers/%s/%s", id, name));
    return strcmp(text, "-") == 0 ? "" : text;
}

static void node_read(struct status *status, const char *id, const char *quorum)
{
    struct tool *tool = status->session.tool;
    struct status_node node = {.id = number_of(id)};
    struct slice member = row_find(slice_of(quorum), id, '\t'), role = field_take(&member, '\t');
    struct slice disk = slice_of(node_file(status, id, "disk"));
    const char *host = node_file(status, id, "host"), *port = node_file(status, id, "port");
    (void)field_take(&disk, '\n');
    node.disk_bytes = field_number(field_take(&disk, '\t'));
    node.free_bytes = field_number(disk);
    node.address = tool_format(tool, strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host, port);
    node.leaders = number_of(node_file(status, id, "leaders"));
    node.replicas = number_of(node_file(status, id, "replicas"));
    node.uptime_seconds = number_of(node_file(status, id, "uptime"));
    node.rack = node_file(status, id, "rack");
    node.version = node_file(status, id, "version");
    node.state = node_file(status, id, "state");
    node.role = node.id == status->controller || slice_equals_text(role, "leader")
                    ? "controller"
                    : tool_format(tool, "%.*s", SLICE_PRINT(role));
    if (node.state[0] == '\0')
        return;
    /* Without a majority nobody fences a node, so its file still says "online". */
    if (slice_equals_text(role, "unreachable")) {
        node.state = "unreachable";
        node.role = "voter";
    }
    status->nodes[status->node_count++] = node;
}

static int node_compare(const void *left, const void *right)
{
    const struct status_node *first = left, *second = right;
    return (first->id > second->id) - (first->id < second->id);
}

static void nodes_read(struct status *status)
{
    struct tool *tool = status->session.tool;
    const char *quorum = file_read(status, ".cluster/quorum");
    uint32_t count;
    char **ids = tool_split(tool, path_read(&status->session, FILES_OPEN_DIRECTORY, ".brokers"),
                            '\n', &count);
    status->nodes = tool_allocate(tool, count, sizeof *status->nodes);
    for (uint32_t i = 0; i < count; i++)
        node_read(status, ids[i], quorum);
    qsort(status->nodes, status->node_count, sizeof *status->nodes, node_compare);
}

/* ---- memory ---- */

static int memory_compare(const void *left, const void *right)
{
    const struct status_memory *first = left, *second = right;
    return first->bytes != second->bytes ? (first->bytes < second->bytes ? 1 : -1)
                                         : strcmp(first->kind, second->kind);
}

static void memory_read(struct status *status)
{
    struct tool *tool = status->session.tool;
    uint32_t count;
    char **lines = tool_split(tool, file_read(status, ".cluster/memory"), '\n', &count);
    status->memory = tool_allocate(tool, count, sizeof *status->memory);
    for (uint32_t i = 1; i < count; i++) {
        struct slice row = slice_of(lines[i]), kind = field_take(&row, '\t');
        if (slice_equals_text(kind, "limit"))
            status->memory_limit_bytes = field_number(row);
        else if (slice_equals_text(kind, "used"))
            status->memory_used_bytes = field_number(row);
        else
            status->memory[status->memory_count++] = (struct status_memory){
                tool_format(tool, "%.*s", SLICE_PRINT(kind)), field_number(row)};
    }
    qsort(status->memory, status->memory_count, sizeof *status->memory, memory_compare);
}

/* ---- topics ---- */

static bool is_unreplicated(const struct metadata_response_topic *topic)
{
    for (uint32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].replica_nodes_count == 1)
            return true;
    }
    return false;
}

static int name_compare(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

static void unreplicated_find(struct status *status)
{
    struct tool *tool = status->session.tool;
    if (status->node_count < GROWTH_BROKERS)
        return;
    const struct metadata_response *metadata =
        ask(&status->session, API_METADATA, &(struct metadata_request){.topics = NULL});
    if (metadata->brokers_count < GROWTH_BROKERS || metadata->topics_count == 0)
        return;
    status->unreplicated =
        tool_allocate(tool, metadata->topics_count, sizeof *status->unreplicated);
    for (uint32_t i = 0; i < metadata->topics_count; i++) {
        if (is_unreplicated(&metadata->topics[i]))
            status->unreplicated[status->unreplicated_count++] =
                tool_format(tool, "%.*s", SLICE_PRINT(metadata->topics[i].name));
    }
    qsort(status->unreplicated, status->unreplicated_count, sizeof *status->unreplicated,
          name_compare);
}

/* ---- work in progress ---- */

static void work_add(struct status *status, const char *kind, const char *text)
{
    struct status_work **end = &status->work;
    while (*end != NULL)
        end = &(*end)->next;
    *end = tool_allocate(status->session.tool, 1, sizeof **end);
    **end = (struct status_work){.kind = kind, .text = text};
}

/* The health matters most when the node refuses other requests, so the command goes on. */
static bool is_answer(struct status *status, const char *subject, int16_t code,
                      struct slice message)
{
    struct slice lines = tool_message(code, message), reason = field_take(&lines, '\n');
    if (code != 0)
        work_add(status, "unknown",
                 tool_format(status->session.tool, "the node cannot tell of %s: %.*s", subject,
                             SLICE_PRINT(reason)));
    return code == 0;
}

static void node_work_find(struct status *status)
{
    struct tool *tool = status->session.tool;
    const char *first = "", *other = "";
    for (uint32_t i = 0; i < status->node_count; i++) {
        const struct status_node *node = &status->nodes[i];
        if (strcmp(node->state, "draining") == 0)
            work_add(status, "drain",
                     tool_format(tool, "node %" PRId64 " has %" PRId64 " replica%s left", node->id,
                                 node->replicas, plural(node->replicas)));
        if (first[0] == '\0')
            first = node->version;
        else if (node->version[0] != '\0' && strcmp(node->version, first) != 0)
            other = node->version;
    }
    if (other[0] != '\0')
        work_add(status, "upgrade", tool_format(tool, "nodes run %s and %s", first, other));
    if (strstr(file_read(status, ".cluster/token"), "\tboth\t") != NULL)
        work_add(status, "token change", "topicfs files cat .cluster/token shows the next steps");
}

static void moves_find(struct status *status)
{
    struct list_partition_reassignments_request request;
    list_partition_reassignments_request_init(&request);
    const struct list_partition_reassignments_response *moves =
        ask(&status->session, API_LIST_PARTITION_REASSIGNMENTS, &request);
    uint32_t count = 0;
    if (!is_answer(status, "moves", moves->error_code, moves->error_message))
        return;
    for (uint32_t i = 0; i < moves->topics_count; i++)
        count += moves->topics[i].partitions_count;
    if (count > 0)
        work_add(status, "reassignment",
                 tool_format(status->session.tool, "%u partition%s of %.*s%s", count, plural(count),
                             SLICE_PRINT(moves->topics[0].name),
                             moves->topics_count > 1 ? " and other topics" : ""));
}

static void backup_read(struct status *status)
{
    struct tool *tool = status->session.tool;
    struct slice lines = slice_of(file_read(status, ".cluster/backup"));
    struct slice url = row_find(lines, "url", ' ');
    struct backup_request request;
    if (slice_equals_text(url, "none"))
        return;
    status->backup_url = tool_format(tool, "%.*s", SLICE_PRINT(url));
    status->backup_age_seconds = field_number(row_find(lines, "age_seconds", ' '));
    status->is_backup_read_only = slice_equals_text(row_find(lines, "mode", ' '), "read-only");
    backup_request_init(&request);
    request.action = BACKUP_LOOK;
    const struct backup_response *job = ask(&status->session, API_BACKUP, &request);
    const char *restore = backup_running_restore(tool, job);
    if (is_answer(status, "a restore", job->error_code, job->error_message) && restore != NULL)
        work_add(status, "restore", restore);
}

static struct slice mirror_ask(struct status *status, const char *verb, struct slice name)
{
    struct mirror_request request;
    mirror_request_init(&request);
    request.verb = slice_of(verb);
    request.name = name;
    const struct mirror_response *answer = ask(&status->session, API_MIRROR, &request);
    return is_answer(status, "mirrors", answer->error_code, answer->text) ? answer->text
                                                                          : SLICE_EMPTY;
}

static void mirrors_find(struct status *status)
{
    for (struct slice names = mirror_ask(status, "list", SLICE_EMPTY); names.size > 0;) {
        struct slice name = field_take(&names, '\n');
        struct slice state = row_find(mirror_ask(status, "settings", name), "state", '=');
        if (state.size > 0 && !slice_equals_text(state, "switched"))
            work_add(status, "mirror",
                     tool_format(status->session.tool, "%.*s is %.*s", SLICE_PRINT(name),
                                 SLICE_PRINT(state)));
    }
}

void status_gather(struct status *status)
{
    (void)session_ask(&status->session, first_attempt,
                      &(struct files_request){.action = FILES_STAT});
    status->health = file_read(status, ".health");
    struct slice rest = slice_of(status->health);
    bool is_ok = slice_equals_text(field_take(&rest, '\n'), "ok");
    status->faults = is_ok ? "" : status->health;
    status->notices = is_ok ? rest : SLICE_EMPTY;
    status->cluster_id = file_read(status, ".cluster/id");
    status->access = file_read(status, ".cluster/access");
    status->differences = file_read(status, ".cluster/settings");
    status->controller = number_of(file_read(status, ".cluster/controller"));
    status->topics = number_of(file_read(status, ".cluster/topics"));
    status->partitions = number_of(file_read(status, ".cluster/partitions"));
    memory_read(status);
    nodes_read(status);
    unreplicated_find(status);
    node_work_find(status);
    moves_find(status);
    backup_read(status);
    mirrors_find(status);
}
