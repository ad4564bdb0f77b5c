/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a node's answer into JSON. */
#include "base/typed_text.h"
#include "commands/json_output.h"
#include "commands/mirror/order.h"
#include "mirror/control/report.h"

static bool is_among(struct slice word, const char *words)
{
    for (struct slice rest = slice_of(words); rest.size > 0;) {
        if (slice_equals(typed_word(&rest), word))
            return true;
    }
    return false;
}

static void settings_output(struct json_output *json, struct tool *tool, struct slice lines)
{
    while (lines.size > 0) {
        struct slice value = field_take(&lines, '\n'), name = field_take(&value, '=');
        const char *key = tool_format(tool, "%.*s", SLICE_PRINT(name));
        if (is_among(name, "schemas acls quotas"))
            output_flag(json, key, slice_equals_text(value, "true"));
        else if (is_among(name, "rate lag.max.ms"))
            output_number(json, key, field_number(value));
        else
            output_slice(json, key, value);
    }
}

static void partitions_output(struct json_output *json, const struct mirror_response_report *report)
{
    output_open(json, "partitions", '[');
    for (uint32_t i = 0; i < report->rows_count; i++) {
        const struct mirror_response_row *row = &report->rows[i];
        output_open(json, NULL, '{');
        output_slice(json, "topic", row->topic);
        output_number(json, "partition", row->partition);
        output_slice(json, "state", row->state);
        output_number(json, "end", row->end);
        output_number(json, "source_end", row->source_end);
        output_number(json, "lag_records", row->lag_records);
        output_number(json, "lag_ms", row->lag_ms);
        output_slice(json, "remark", row->remark);
        output_close(json, '}');
    }
    output_close(json, ']');
}

static void remarks_output(struct json_output *json, const struct mirror_response_report *report)
{
    const struct mirror_response_remark *remarks = report->remarks;
    output_open(json, "troubles", '[');
    for (uint32_t i = 0; i < report->remarks_count; i++) {
        if (slice_equals_text(remarks[i].kind, MIRROR_TROUBLE))
            output_slice(json, NULL, remarks[i].text);
    }
    output_close(json, ']');
    output_open(json, "remarks", '[');
    for (uint32_t i = 0; i < report->remarks_count; i++) {
        if (slice_equals_text(remarks[i].kind, MIRROR_TROUBLE))
            continue;
        output_open(json, NULL, '{');
        output_slice(json, "kind", remarks[i].kind);
        output_slice(json, "text", remarks[i].text);
        output_close(json, '}');
    }
    output_close(json, ']');
}

/* The text shows tenths of a second, and a script may compare the lag with 0. */
static int64_t lag_rounded(int64_t ms)
{
    return ms < 0 ? ms : ms / 100 * 100 + (ms % 100 >= 50 ? 100 : 0);
}

static void mirror_output(struct json_output *json, const struct mirror_response_report *report)
{
    output_open(json, NULL, '{');
    output_slice(json, "name", report->name);
    output_slice(json, "state", report->state);
    output_slice(json, "source", report->source);
    output_slice(json, "schemas", report->schemas);
    output_slice(json, "security", report->security);
    output_number(json, "topics", report->topics);
    output_number(json, "partitions", report->partitions);
    output_number(json, "switched_topics", report->switched_topics);
    output_flag(json, "lag_is_lower_bound", report->is_lag_lower_bound);
    output_number(json, "lag_records", report->lag_records);
    output_number(json, "lag_ms", lag_rounded(report->lag_ms));
    output_number(json, "groups", report->groups);
    output_number(json, "groups_age_seconds", report->groups_age_seconds);
    remarks_output(json, report);
    output_close(json, '}');
}

static void reports_output(struct json_output *json, struct mirror_command *command,
                           const struct mirror_response *response)
{
    if (!response->has_reports)
        tool_fail(&command->tool,
                  "this node or the controller runs release 0.7.0 or older, and sends no figures. "
                  "Until the upgrade is finished, leave out --json or use that release's program");
    output_flag(json, "needs_attention", response->has_trouble);
    if (slice_equals_text(command->request.verb, "partitions")) {
        if (response->reports_count != 1)
            tool_fail(&command->tool, "the node gave %u reports for one mirror",
                      response->reports_count);
        partitions_output(json, response->reports);
        return;
    }
    output_open(json, "mirrors", '[');
    for (uint32_t i = 0; i < response->reports_count; i++)
        mirror_output(json, &response->reports[i]);
    output_close(json, ']');
}

void mirror_answer_output(struct mirror_command *command, const struct mirror_response *response)
{
    struct json_output json = {0};
    struct slice verb = command->request.verb;
    if (slice_equals_text(verb, "list"))
        output_lines(&json, "mirrors", response->text);
    else if (slice_equals_text(verb, "settings"))
        settings_output(&json, &command->tool, response->text);
    else
        reports_output(&json, command, response);
    output_print(&json, &command->tool);
}
