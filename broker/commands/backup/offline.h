/* SPDX-License-Identifier: Apache-2.0 */
/* A bucket without a node. From offline_open to offline_close the command's thread is inside the
 * monitor, except while it waits. */
#ifndef BROKER_COMMANDS_BACKUP_OFFLINE_H
#define BROKER_COMMANDS_BACKUP_OFFLINE_H

#include "backup/survey.h"
#include "base/monitor.h"
#include "commands/backup/command.h"

struct offline {
    struct tool *tool;
    struct config_set *config;
    struct monitor *monitor;
    struct bucket *bucket;
    struct backup_survey survey;
    int wake; /* An eventfd. */
    bool is_done;
};

/* Opens the bucket and surveys it. The bucket is read-only unless `writes`. */
void offline_open(struct offline *offline, struct backup_command *command, bool writes);
/* The same for a zeroed one, without ending the process. `config` has a URL. After an error nothing
 * is open. The survey has an error of its own. */
enum error offline_survey(struct offline *offline, const struct config_set *config,
                          struct failure *failure);
void offline_close(struct offline *offline);

/* Lets the operations that were started run for a moment. False once offline_done was called. */
bool offline_waits(struct offline *offline);
void offline_done(struct offline *offline);

#endif
