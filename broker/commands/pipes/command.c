/* SPDX-License-Identifier: Apache-2.0 */
/* Reaches the cluster, and runs the verb. */
#include "commands/pipes/command.h"

#include "commands/client_file.h"
#include "commands/pipes/state.h"

int pipes_command_run(struct command_line *line)
{
    struct pipes_command command = {.line = line, .admin = &command.session.admin};
    command_tool_open(&command.tool, "topicfs pipes");
    command.cluster_words = client_file_words(line);
    session_open(&command.session, &command.tool, line, "pipes");
    command.metadata = admin_metadata(command.admin, true);
    pipes_marks_read(&command);
    int status = line->verb->work.pipes(&command);
    admin_close(command.admin);
    command_tool_close(&command.tool);
    return status;
}
