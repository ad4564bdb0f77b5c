/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the status as text or as JSON. */
#include "commands/status/command.h"

#include "commands/json_output.h"
#include "commands/status/gather.h"

#include <inttypes.h>

enum { FAULTS_SHOWN = 20, TOPICS_SHOWN = 10, KINDS_SHOWN = 4, COLUMNS = 9 };

/* ---- text ---- */

static void labelled_print(const char *label, struct slice text)
{
    tool_print("%-12s %.*s\n", label, SLICE_PRINT(text));
}

static void health_print(const struct status *status)
{
    struct slice lines = slice_of(status->health);
    uint32_t count = 0;
    for (; lines.size > 0; count++) {
        struct slice line = field_take(&lines, '\n');
        if (count < FAULTS_SHOWN)
            labelled_print(count == 0 ? "health" : "", line);
    }
    if (count > FAULTS_SHOWN)
        tool_print("%-12s and %u more: topicfs files cat .health\n", "", count - FAULTS_SHOWN);
}

static void differences_print(const struct status *status)
{
    const char *label = "settings";
    for (struct slice lines = slice_of(status->differences); lines.size > 0; label = "")
        labelled_print(label, field_take(&lines, '\n'));
}

/* This is no fault, because an operator may want it. */
static void unreplicated_print(const struct status *status)
{
    uint32_t count = status->unreplicated_count;
    if (count == 0)
        return;
    tool_print("%-12s", "one replica");
    for (uint32_t i = 0; i < count && i < TOPICS_SHOWN; i++)
        tool_print("%s %s", i == 0 ? "" : ",", status->unreplicated[i]);
    if (count > TOPICS_SHOWN)
        tool_print(", and %u more, which --json lists", count - TOPICS_SHOWN);
    tool_print(
        "\n%-12s to survive a lost disk: topicfs files write %s/.config/replication.factor 3\n", "",
        count == 1 ? status->unreplicated[0] : "TOPIC");
}

static void memory_print(const struct status *status)
{
    char used[AMOUNT_BYTES], limit[AMOUNT_BYTES];
    if (status->memory_limit_bytes == 0)
        return;
    tool_print("%-12s %s of %s on the node that answered", "memory",
               size_text(status->memory_used_bytes, used),
               size_text(status->memory_limit_bytes, limit));
    for (uint32_t i = 0; i < status->memory_count && i < KINDS_SHOWN && status->memory[i].bytes > 0;
         i++)
        tool_print("%s %s %s", i == 0 ? ":" : ",", status->memory[i].kind,
                   size_text(status->memory[i].bytes, used));
    tool_print("\n");
}

static const char *backup_text(struct tool *tool, const struct status *status)
{
    char age[AMOUNT_BYTES];
    if (status->backup_url == NULL)
        return "none";
    if (status->is_backup_read_only || status->backup_age_seconds < 0)
        return tool_format(tool, "%s, %s", status->backup_url,
                           status->is_backup_read_only ? "read-only" : "nothing saved yet");
    return tool_format(tool, "%s, saved %s ago", status->backup_url,
                       duration_text(status->backup_age_seconds * 1000, age));
}

struct row {
    const char *cells[COLUMNS];
};

static const char *number_text(struct tool *tool, int64_t number)
{
    return number < 0 ? "" : tool_format(tool, "%" PRId64, number);
}

static struct row row_of(struct tool *tool, const struct status_node *node)
{
    char *size = tool_allocate(tool, AMOUNT_BYTES, 1);
    return (struct row){{number_text(tool, node->id), node->address, node->state, node->role,
                         node->rack, node->version, number_text(tool, node->leaders),
                         number_text(tool, node->replicas),
                         node->free_bytes < 0 ? "" : size_text(node->free_bytes, size)}};
}

static void nodes_print(struct tool *tool, const struct status *status)
{
    struct row *rows = tool_allocate(tool, status->node_count + 1, sizeof *rows);
    int widths[COLUMNS] = {0};
    rows[0] = (struct row){
        {"NODE", "ADDRESS", "STATE", "ROLE", "RACK", "VERSION", "LEADERS", "REPLICAS", "FREE"}};
    for (uint32_t i = 0; i <= status->node_count; i++) {
        if (i > 0)
            rows[i] = row_of(tool, &status->nodes[i - 1]);
        for (int column = 0; column + 1 < COLUMNS; column++)
            widths[column] = column_widen(widths[column], slice_of(rows[i].cells[column]));
    }
    for (uint32_t i = 0; i <= status->node_count; i++) {
        for (int column = 0; column < COLUMNS; column++) {
            const char *cell = rows[i].cells[column];
            tool_print("%-*s%s", widths[column], cell[0] == '\0' ? "-" : cell,
                       column + 1 < COLUMNS ? "  " : "\n");
        }
    }
}

static void status_print(struct tool *tool, const struct status *status)
{
    health_print(status);
    labelled_print("cluster", slice_of(status->cluster_id));
    if (status->access[0] != '\0')
        labelled_print("access", slice_of(status->access));
    differences_print(status);
    tool_print("%-12s %" PRId64 " with %" PRId64 " partition%s\n", "topics", status->topics,
               status->partitions, plural(status->partitions));
    unreplicated_print(status);
    memory_print(status);
    labelled_print("backup", slice_of(backup_text(tool, status)));
    if (status->work == NULL)
        labelled_print("in progress", slice_of("nothing"));
    for (const struct status_work *work = status->work; work != NULL; work = work->next)
        tool_print("%-12s %s: %s\n", work == status->work ? "in progress" : "", work->kind,
                   work->text);
    tool_print("\n");
    nodes_print(tool, status);
}

/* ---- JSON ---- */

static void node_output(struct json_output *json, const struct status_node *node)
{
    output_open(json, NULL, '{');
    output_number(json, "id", node->id);
    output_text(json, "address", node->address);
    output_text(json, "state", node->state);
    output_text(json, "role", node->role);
    output_text(json, "rack", node->rack);
    output_text(json, "version", node->version);
    output_number(json, "leaders", node->leaders);
    output_number(json, "replicas", node->replicas);
    output_number(json, "disk_bytes", node->disk_bytes);
    output_number(json, "free_bytes", node->free_bytes);
    output_number(json, "uptime_seconds", node->uptime_seconds);
    output_close(json, '}');
}

static void memory_output(struct json_output *json, const struct status *status)
{
    if (status->memory_limit_bytes == 0) {
        output_text(json, "memory", NULL);
        return;
    }
    output_open(json, "memory", '{');
    output_number(json, "limit_bytes", status->memory_limit_bytes);
    output_number(json, "used_bytes", status->memory_used_bytes);
    output_open(json, "kinds", '{');
    for (uint32_t i = 0; i < status->memory_count; i++)
        output_number(json, status->memory[i].kind, status->memory[i].bytes);
    output_close(json, '}');
    output_close(json, '}');
}

static void status_output(const struct tool *tool, const struct status *status)
{
    struct json_output json = {0};
    output_flag(&json, "healthy", status->faults[0] == '\0');
    output_lines(&json, "faults", slice_of(status->faults));
    output_lines(&json, "notices", status->notices);
    output_text(&json, "cluster", status->cluster_id);
    output_text(&json, "access", status->access);
    output_lines(&json, "settings_that_differ", slice_of(status->differences));
    output_number(&json, "controller", status->controller);
    output_number(&json, "topics", status->topics);
    output_number(&json, "partitions", status->partitions);
    output_open(&json, "topics_with_one_replica", '[');
    for (uint32_t i = 0; i < status->unreplicated_count; i++)
        output_text(&json, NULL, status->unreplicated[i]);
    output_close(&json, ']');
    memory_output(&json, status);
    if (status->backup_url == NULL) {
        output_text(&json, "backup", NULL);
    } else {
        output_open(&json, "backup", '{');
        output_text(&json, "url", status->backup_url);
        output_flag(&json, "read_only", status->is_backup_read_only);
        output_number(&json, "age_seconds", status->backup_age_seconds);
        output_close(&json, '}');
    }
    output_open(&json, "in_progress", '[');
    for (const struct status_work *work = status->work; work != NULL; work = work->next) {
        output_open(&json, NULL, '{');
        output_text(&json, "kind", work->kind);
        output_text(&json, "text", work->text);
        output_close(&json, '}');
    }
    output_close(&json, ']');
    output_open(&json, "nodes", '[');
    for (uint32_t i = 0; i < status->node_count; i++)
        node_output(&json, &status->nodes[i]);
    output_close(&json, ']');
    output_print(&json, tool);
}

int status_command_run(struct command_line *line)
{
    struct tool tool;
    struct status status = {0};
    command_tool_open(&tool, line->tool.name);
    session_open(&status.session, &tool, line, "topicfs status");
    status_gather(&status);
    admin_close(&status.session.admin);
    if (line_has(line, OPTION_JSON))
        status_output(&tool, &status);
    else
        status_print(&tool, &status);
    bool is_healthy = status.faults[0] == '\0';
    command_tool_close(&tool);
    return is_healthy ? EXIT_SUCCESS : EXIT_UNSOUND;
}
