/* SPDX-License-Identifier: Apache-2.0 */
/* `topicfs set-aside list`, and the lines that the other verbs print too. */
#include "base/escape.h"
#include "commands/json_output.h"
#include "commands/set_aside/state.h"

#include <inttypes.h>
#include <stdio.h>

enum { DETAILS_MAX = 20, KEY_BYTES_MAX = 200 };

const char *aside_copy_label(const struct aside_copy *copy)
{
    return tool_format(&copy->command->tool, "%s/%d", copy->parts->topic_name,
                       copy->parts->entry->partition);
}

const char *aside_counts_text(struct tool *tool, const struct aside_counts *counts)
{
    const struct {
        uint64_t count;
        const char *words;
    } rows[] = {{counts->missing, "missing"},         {counts->present, "restored"},
                {counts->newer, "with newer values"}, {counts->undecided, "undecided"},
                {counts->uncompared, "uncompared"},   {counts->aborted, "aborted"}};
    const char *text = "";
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].count > 0)
            text = tool_format(tool, "%s, %" PRIu64 " %s", text, rows[i].count, rows[i].words);
    }
    if (counts->results > 0)
        text = tool_format(tool, "%s; %" PRIu64 " made by a job", text, counts->results);
    return text[0] == '\0' ? "no record is missing" : text + 2;
}

static void bytes_add(struct text *text, const char *name, struct slice bytes)
{
    if (slice_is_null(bytes))
        return;
    text_add(text, " %s \"", name);
    escape_json(text,
                slice_from(bytes.data, bytes.size < KEY_BYTES_MAX ? bytes.size : KEY_BYTES_MAX));
    text_add(text, bytes.size > KEY_BYTES_MAX ? "\"..." : "\"");
}

enum error aside_details_add(const struct aside_command *command, const struct aside_plan *plan,
                             unsigned included, struct text *text)
{
    uint64_t most = command->is_verbose ? UINT64_MAX : DETAILS_MAX, keys = 0, undecided = 0;
    struct aside_records records;
    if (plan->counts.newer + plan->counts.undecided == 0)
        return ERROR_NONE;
    aside_records_init(&records, plan);
    while (aside_records_next(&records)) {
        const struct record *record = &records.cursor.record;
        unsigned fate = *records.fate & FATE_PRESENT ? 0 : *records.fate & ~included;
        if ((fate & FATE_NEWER) && (fate & FATE_NAMES_KEY) && keys++ < most) {
            text_add(text, "    newer value:");
            bytes_add(text, "key", record->key);
            text_add(text, "\n");
        }
        if ((fate & FATE_UNDECIDED) && undecided++ < most) {
            text_add(text, "    undecided: offset %" PRId64 " of producer %" PRId64, record->offset,
                     records.cursor.batch.producer_id);
            bytes_add(text, "key", record->key);
            bytes_add(text, "value", record->value);
            text_add(text, "\n");
        }
    }
    if (keys > most || undecided > most)
        text_add(text,
                 "    --verbose names all %" PRIu64 " keys and %" PRIu64 " undecided records\n",
                 keys, undecided);
    enum error error = aside_records_done(&records);
    return error == ERROR_NONE && text->failed ? ERROR_OUT_OF_MEMORY : error;
}

bool aside_doubts_refuse(struct aside_command *command)
{
    struct text text = {0};
    doubts_show(&command->doubts, "--accept ", &text);
    (void)fflush(stdout);
    for (const char *line = text.bytes; line != NULL && *line != '\0';) {
        size_t size = strcspn(line, "\n");
        tool_warn(&command->tool, "%.*s", (int)size, line);
        line += size + (line[size] == '\n');
    }
    text_done(&text);
    return doubts_refuse(&command->doubts);
}

/* ---- list ---- */

static const char *reason_of(const struct set_aside_response_entry *entry)
{
    static const char *const reasons[ASIDE_KINDS] = {
        [ASIDE_OTHER] = "unknown files",
        [ASIDE_METADATA] = "metadata that the cluster has lost",
        [ASIDE_JOURNAL] = "a file of a damaged journal",
        [ASIDE_TAIL] = "cut off the log",
        [ASIDE_MOVED] = "a replica that was moved away or copied anew",
        [ASIDE_CONFLICT] = "a log under lost metadata",
        [ASIDE_STRAY] = "a damaged replica, or one of an unknown topic"};
    return reasons[entry->kind > 0 && entry->kind < ASIDE_KINDS ? entry->kind : ASIDE_OTHER];
}

static void part_print(const struct aside_part *part, const char *indent)
{
    const struct set_aside_response_entry *entry = part->entry;
    char size[AMOUNT_BYTES], time[TIME_TEXT_BYTES];
    tool_print("%s%s  %s", indent, part->name, reason_of(entry));
    if (entry->time_ms > 0)
        tool_print(" at %s", text_time(entry->time_ms, time));
    if (entry->size > 0)
        tool_print(", %s", size_text(entry->size, size));
    tool_print("\n");
}

static void summary_print(const struct aside_copy *fork)
{
    struct aside_command *command = fork->command;
    const struct aside_plan *plan = &fork->plan;
    tool_print("%s: ", aside_copy_label(fork));
    if (fork->problem != NULL) {
        tool_print("not compared\n");
        doubt_add(&command->doubts, "comparison", "%s", fork->problem);
        return;
    }
    if (plan->first_offset < plan->end_offset)
        tool_print("offsets %" PRId64 " to %" PRId64 ": ", plan->first_offset,
                   plan->end_offset - 1);
    tool_print("%s", aside_counts_text(&command->tool, &plan->counts));
    if (plan->damage_count > 0)
        tool_print("; damaged in %u place%s", plan->damage_count, plural(plan->damage_count));
    if (aside_copy_has_schemas(fork))
        tool_print("; only the versions of schemas are restored");
    else if (aside_copy_is_internal(fork))
        tool_print("; an internal topic is not restored");
    else if (aside_copy_topic(fork) == NULL)
        tool_print("; its %s", fork->parts->topic == NULL ? "topic is deleted or made anew"
                                                          : "partition no longer exists");
    uint64_t left = 0;
    const aside_topic *target = aside_copy_restored(fork, &left);
    if (target != NULL)
        tool_print("; was restored into %.*s%s", SLICE_PRINT(target->name),
                   left > 0 ? " in part" : "");
    tool_print("\n");
}

static void fork_print(const struct aside_copy *fork)
{
    const struct aside_command *command = fork->command;
    summary_print(fork);
    for (const struct aside_copy *copy = fork; copy < command->copies + command->copy_count;
         copy++) {
        for (uint32_t i = 0; (copy == fork || copy->longer == fork) && i < copy->part_count; i++)
            part_print(&copy->parts[i], "    ");
    }
    if (fork->details.size > 0)
        tool_print("%s", fork->details.bytes);
}

static void list_print(struct aside_command *command)
{
    for (uint32_t i = 0; i < command->copy_count; i++) {
        if (command->copies[i].longer == NULL)
            fork_print(&command->copies[i]);
    }
    for (uint32_t i = 0; i < command->part_count; i++) {
        if (command->parts[i].is_named && command->parts[i].topic_name[0] == '\0')
            part_print(&command->parts[i], "");
    }
    if (command->part_count == 0 && command->doubts.kind_count == 0)
        tool_print("nothing is set aside\n");
}

static void part_output(struct json_output *json, const struct aside_part *part)
{
    output_open(json, NULL, '{');
    output_text(json, "name", part->name);
    output_number(json, "node", part->node_id);
    output_text(json, "reason", reason_of(part->entry));
    output_time(json, "time", part->entry->time_ms);
    output_number(json, "bytes", part->entry->size);
    output_close(json, '}');
}

static void comparison_output(struct json_output *json, const struct aside_copy *fork)
{
    const struct aside_plan *plan = &fork->plan;
    bool has_offsets = plan->first_offset < plan->end_offset;
    uint64_t left = 0;
    const aside_topic *target = aside_copy_restored(fork, &left);
    output_number(json, "first_offset", has_offsets ? plan->first_offset : -1);
    output_number(json, "last_offset", has_offsets ? plan->end_offset - 1 : -1);
    output_number(json, "missing", (int64_t)plan->counts.missing);
    output_number(json, "restored", (int64_t)plan->counts.present);
    output_number(json, "newer", (int64_t)plan->counts.newer);
    output_number(json, "undecided", (int64_t)plan->counts.undecided);
    output_number(json, "uncompared", (int64_t)plan->counts.uncompared);
    output_number(json, "aborted", (int64_t)plan->counts.aborted);
    output_number(json, "results", (int64_t)plan->counts.results);
    output_number(json, "damaged_places", plan->damage_count);
    output_slice(json, "restored_into", target != NULL ? target->name : SLICE_NULL);
    output_flag(json, "restored_in_part", target != NULL && left > 0);
}

static void fork_output(struct json_output *json, const struct aside_copy *fork)
{
    struct aside_command *command = fork->command;
    output_open(json, NULL, '{');
    output_text(json, "topic", fork->parts->topic_name);
    output_number(json, "partition", fork->parts->entry->partition);
    output_flag(json, "partition_exists", aside_copy_topic(fork) != NULL);
    output_flag(json, "internal", aside_copy_is_internal(fork));
    output_flag(json, "compared", fork->problem == NULL);
    if (fork->problem == NULL)
        comparison_output(json, fork);
    else
        doubt_add(&command->doubts, "comparison", "%s", fork->problem);
    output_open(json, "copies", '[');
    for (const struct aside_copy *copy = fork; copy < command->copies + command->copy_count;
         copy++) {
        for (uint32_t i = 0; (copy == fork || copy->longer == fork) && i < copy->part_count; i++)
            part_output(json, &copy->parts[i]);
    }
    output_close(json, ']');
    output_lines(json, "details", slice_from(fork->details.bytes, fork->details.size));
    output_close(json, '}');
}

static void list_output(struct aside_command *command)
{
    struct json_output json = {0};
    output_open(&json, "forks", '[');
    for (uint32_t i = 0; i < command->copy_count; i++) {
        if (command->copies[i].longer == NULL)
            fork_output(&json, &command->copies[i]);
    }
    output_close(&json, ']');
    output_open(&json, "other_files", '[');
    for (uint32_t i = 0; i < command->part_count; i++) {
        if (command->parts[i].is_named && command->parts[i].topic_name[0] == '\0')
            part_output(&json, &command->parts[i]);
    }
    output_close(&json, ']');
    output_doubts(&json, &command->doubts);
    output_print(&json, &command->tool);
}

int aside_list(struct aside_command *command)
{
    if (command->prints_json)
        list_output(command);
    else
        list_print(command);
    return aside_doubts_refuse(command) ? EXIT_FAILURE : EXIT_SUCCESS;
}
