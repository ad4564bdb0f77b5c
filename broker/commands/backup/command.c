/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a command line of `topicfs backup` into the fields that its verbs read. */
#include "commands/backup/command.h"

#include "base/calendar.h"
#include "commands/backup/progress.h"
#include "commands/diagnose/diagnose.h"
#include "commands/local_node.h"
#include "fs/formats/selector.h"

#include <errno.h>
#include <limits.h>
#include <unistd.h>

const char *backup_command_checkpoint(struct tool *tool, const char *typed, int64_t now_ms)
{
    struct selector time;
    char text[CALENDAR_TEXT_BYTES];
    /* A number is rather the beginning of a name than milliseconds since 1970. */
    if (strchr(typed, '-') == NULL ||
        !selector_parse(tool_format(tool, "@%s", typed), now_ms, &time))
        return typed;
    struct calendar_time when = {time.value / 1000, (int32_t)(time.value % 1000) * 1000000};
    return tool_format(tool, "%.*s", (int)calendar_print(when, 3, text), text);
}

const char *backup_command_url(struct tool *tool, const char *typed)
{
    if (strstr(typed, "://") != NULL)
        return typed;
    char *path = tool_allocate(tool, PATH_MAX, 1);
    if (realpath(typed, path) == NULL)
        tool_fail(tool, "%s: %s", typed, strerror(errno));
    return path;
}

static void words_check(const struct backup_command *command)
{
    const struct command_line *line = command->line;
    bool chooses = command->checkpoint[0] != '\0';
    if (line->verb->work.backup == backup_verify_run && command->all && chooses)
        line_fail(line, "both --all and --checkpoint");
    if (command->new_name[0] != '\0' && command->topic[0] == '\0')
        line_fail(line, "--as needs --topic");
    if (command->partition >= 0 && command->topic[0] == '\0')
        line_fail(line, "--partition needs --topic");
    if (command->cancels && (chooses || command->generation[0] || command->topic[0]))
        line_fail(line, "--cancel takes no checkpoint, generation or topic");
}

static void operands_take(struct backup_command *command)
{
    const struct command_line *line = command->line;
    uint32_t at = 0;
    if (line->verb->work.backup == backup_forget_run)
        command->generation = line->operands[at++];
    if (at < line->operand_count)
        command->url = line->operands[at++];
    if (at < line->operand_count)
        command->target = line->operands[at];
}

/* Scripts rely on localhost:9092, so a node there goes before the one of the service. */
static const char *default_brokers(struct tool *tool, const char *protocol)
{
    static const char usual[] = "localhost:9092";
    const char *local = local_node_brokers(tool, protocol);
    return strcmp(local, usual) == 0 ? usual : tool_format(tool, "%s,%s", usual, local);
}

int backup_command_run(struct command_line *line)
{
    struct backup_command command = {
        .line = line,
        .node = {.config_file = line_value(line, OPTION_CONFIG, NULL),
                 .container = access("/etc/topicfs/container", F_OK) == 0},
        .checkpoint = backup_command_checkpoint(
            &line->tool, line_value(line, OPTION_CHECKPOINT, ""), wall_clock_ms()),
        .typed_checkpoint = line_value(line, OPTION_CHECKPOINT, ""),
        .generation = line_value(line, OPTION_GENERATION, ""),
        .topic = line_value(line, OPTION_TOPIC, ""),
        .new_name = line_value(line, OPTION_AS, ""),
        .accept =
            line_value(line, OPTION_RESTORE_ACCEPT, line_value(line, OPTION_BUCKET_ACCEPT, "")),
        .is_offline = line_has(line, OPTION_OFFLINE) || line_has(line, OPTION_PARTITION),
        .keeps_expired = line_has(line, OPTION_KEEP_EXPIRED),
        .partition = (int32_t)line_number(line, OPTION_PARTITION, -1),
        .all = line_has(line, OPTION_ALL_CHECKPOINTS),
        .cancels = line_has(line, OPTION_CANCEL),
        .skips_damage = line_has(line, OPTION_SKIP_DAMAGED),
        .is_confirmed = line_has(line, OPTION_YES),
        .is_forced = line_has(line, OPTION_FORCE),
        .is_quick = line_has(line, OPTION_QUICK)};
    command.node.overrides = line_values(line, OPTION_OVERRIDE, &command.node.override_count);
    command.target_overrides =
        line_values(line, OPTION_TO_OVERRIDE, &command.target_override_count);
    operands_take(&command);
    words_check(&command);
    if (command.url == NULL)
        diagnose_choose_file(&command.node);
    command_tool_open(&command.tool, line->tool.name);
    command.tool.default_brokers = default_brokers;
    int status = line->verb->work.backup(&command);
    command_tool_close(&command.tool);
    return status;
}
