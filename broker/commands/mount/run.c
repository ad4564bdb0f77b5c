/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the command line and the properties, and goes into the background. */
#include "commands/mount/run.h"

#include "base/memory.h"
#include "base/report.h"
#include "base/report_output.h"
#include "commands/backup/files.h"
#include "commands/mount/life.h"
#include "daemon/process.h"

#include <malloc.h>
#include <stdlib.h>
#include <sys/prctl.h>

enum { TRIM_BYTES = 8 << 20 };

static enum error run(struct command *command, struct remote_properties *properties,
                      struct background *background, struct failure *failure)
{
    enum error error = remote_properties_load(properties, command, failure);
    command_hide_secrets(command);
    if (error == ERROR_NONE)
        error = background_begin(background, command->foreground, failure);
    if (error == ERROR_NONE)
        error = background_redirect(background, "/dev/null", failure);
    if (error != ERROR_NONE)
        return error;
    if (background->forked)
        report_output_use_syslog("topicfs-mount");
    if (login_value(properties->client.login, "plugin.library.paths") != NULL)
        background_note(background, "plugin.library.paths and the unknown keys after it have no "
                                    "effect: plugins of librdkafka are not loaded");
    return life_run(command, properties, background, failure);
}

/* The address of a broker never looks like a path, and a path alone is the mount point. */
static bool names_backup(const struct command_line *line)
{
    const char *first = line->operands[0];
    return !line_has(line, OPTION_FSTAB) && !line_has(line, OPTION_MOUNT_BROKERS) &&
           (strncmp(first, "s3://", strlen("s3://")) == 0 ||
            (line->operand_count == 2 && (first[0] == '/' || first[0] == '.')));
}

int mount_command_run(struct command_line *line)
{
    if (names_backup(line))
        return backup_files_run(line);
    struct command command;
    struct failure failure = {0};
    struct background background = {.descriptor = -1};
    (void)prctl(PR_SET_NAME, "topicfs-mount"); /* `pkill -x topicfs` is for nodes. */
    command_parse(line, &command);
    process_prepare();
    /* With a node's threshold the batches of every large write would be on new pages. */
    (void)mallopt(M_TRIM_THRESHOLD, TRIM_BYTES);
    struct remote_properties *properties = memory_allocate(sizeof *properties);
    enum error error =
        properties == NULL ? ERROR_OUT_OF_MEMORY : run(&command, properties, &background, &failure);
    const char *reason = failure.code == ERROR_NONE ? error_text(error) : failure.where;
    if (error != ERROR_NONE && background.forked && background.descriptor < 0)
        report(REPORT_ERROR, "not_mounted", "", "reason=\"%s\" lost=nothing do=\"mount again\"",
               reason);
    else if (error != ERROR_NONE)
        background_refuse(&background, reason);
    report_output_flush();
    if (properties != NULL)
        remote_properties_done(properties);
    memory_free(properties);
    return error == ERROR_NONE ? EXIT_SUCCESS : EXIT_FAILURE;
}
