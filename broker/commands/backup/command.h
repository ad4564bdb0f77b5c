/* SPDX-License-Identifier: Apache-2.0 */
/* `topicfs backup VERB`. As in broker/tools, an error prints one line and ends the process. */
#ifndef BROKER_COMMANDS_BACKUP_COMMAND_H
#define BROKER_COMMANDS_BACKUP_COMMAND_H

#include "commands/line/line.h"
#include "config/node/options.h"

struct backup_command {
    struct tool tool;
    struct command_line *line;
    struct options node;
    const char *url;        /* NULL: the node's. */
    const char *checkpoint; /* These five are "" if they are not given. */
    const char *generation;
    const char *topic;
    const char *new_name;
    const char *accept;
    bool is_offline, keeps_expired;
    int32_t partition;  /* -1: it is not given. */
    const char *target; /* Of a copy. */
    char **target_overrides;
    size_t target_override_count;
    bool all, cancels, skips_damage, is_confirmed, is_forced, is_quick;
    const char *typed_checkpoint; /* It may be a relative time, which `checkpoint` never is. */
};

/* The exit status. */
int backup_command_run(struct command_line *line);

/* A checkpoint's name or a time, as backup_survey_choose takes it: the times of the mount's file
 * names, such as -2h, become RFC 3339. */
const char *backup_command_checkpoint(struct tool *tool, const char *typed, int64_t now_ms);
/* An s3:// address as it is, and a directory as an absolute path. */
const char *backup_command_url(struct tool *tool, const char *typed);

struct backup_response;
/* "copying: the cluster from checkpoint NAME of TIME, 3 of 8 partitions". NULL: no restore runs. */
const char *backup_running_restore(struct tool *tool, const struct backup_response *job);

/* The verbs. Each returns the exit status. */
int backup_status_run(struct backup_command *command);
int backup_now_run(struct backup_command *command);
int backup_repair_run(struct backup_command *command);
int backup_prune_run(struct backup_command *command);
int backup_restore_run(struct backup_command *command);
int backup_check_bucket_run(struct backup_command *command);
int backup_list_run(struct backup_command *command);
int backup_verify_run(struct backup_command *command);
int backup_copy_run(struct backup_command *command);
int backup_forget_run(struct backup_command *command);

#endif
