/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of `topicfs set-aside`. */
#include "commands/set_aside/command.h"

#include "base/topic_name.h"
#include "commands/set_aside/state.h"

static unsigned fates_of(const char *kinds)
{
    return (strstr(kinds, "undecided") != NULL ? FATE_UNDECIDED : 0U) |
           (strstr(kinds, "newer") != NULL ? FATE_NEWER : 0U) |
           (strstr(kinds, "results") != NULL ? FATE_RESULT : 0U) |
           (strstr(kinds, "uncompared") != NULL ? FATE_UNCOMPARED : 0U);
}

static void options_take(struct aside_command *command, struct command_line *line)
{
    for (uint32_t i = 0; i < line->option_count; i++) {
        enum option_id id = line->options[i].id;
        const char *value = line->options[i].value, *accepted = command->doubts.accepted;
        if (id == OPTION_INTO && (command->into != NULL || !topic_name_valid(slice_of(value))))
            line_fail(line, "--into takes the name of one topic, not %s", value);
        if (id == OPTION_INTO)
            command->into = value;
        else if (id == OPTION_INCLUDE)
            command->included |= fates_of(value);
        else if (id == OPTION_ASIDE_ACCEPT)
            command->doubts.accepted =
                accepted == NULL ? value : tool_format(&line->tool, "%s,%s", accepted, value);
    }
}

int set_aside_command_run(struct command_line *line)
{
    struct aside_command command = {.operands = line->operands,
                                    .operand_count = line->operand_count,
                                    .names_all = line->operand_count == 0,
                                    .restores = line->verb->work.aside == aside_restore,
                                    .is_verbose = line_has(line, OPTION_VERBOSE),
                                    .prints_json = line_has(line, OPTION_JSON)};
    bool says_all = line_has(line, OPTION_ALL_ASIDE);
    options_take(&command, line);
    if (says_all && !command.names_all)
        line_fail(line, "--all goes without a name, such as %s", line->operands[0]);
    if (!says_all && command.names_all && line->verb->work.aside != aside_list)
        line_fail(line, "it needs TOPIC, TOPIC/PARTITION, NODE:PATH or --all");
    command_tool_open(&command.tool, "topicfs set-aside");
    session_open(&command.session, &command.tool, line, "topicfs set-aside");
    aside_jobs_init(&command.jobs);
    aside_gather(&command);
    int status = line->verb->work.aside(&command);
    for (uint32_t i = 0; i < command.copy_count; i++)
        text_done(&command.copies[i].details);
    aside_jobs_done(&command.jobs);
    doubts_done(&command.doubts);
    admin_close(&command.session.admin);
    command_tool_close(&command.tool);
    return status;
}
