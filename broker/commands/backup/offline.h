/* SPDX-License-Identifier: Apache-2.0 */
/* A bucket without a node. From offline_open to offline_close the command's thread is inside the
 * monitor, except while it waits. */
#ifndef BROKER_COMMANDS_BACKUP_OFFLINE_H
#define BROKER_COMMANDS_BACKUP_OFFLINE_H

#include "backup/survey.h"
#include "base/monitor.h"
#include "commands/backup/command.h"

/* A job may run on any thread, so it returns its error and does not end the process. */
typedef enum error offline_job(struct procedure *self, void *context, struct failure *failure);

struct offline {
    struct tool *tool;
    struct config_set *config;
    struct monitor *monitor;
    struct bucket *bucket;
    struct backup_survey survey;
    int wake; /* An eventfd. */
    bool is_done;
    struct procedure procedure;
    offline_job *job_await;
    void *context;
    struct failure failure; /* The code is NONE unless the last job has failed. */
};

/* Opens the bucket, and sends no request. The bucket is read-only unless `writes`. */
void offline_connect(struct offline *offline, struct backup_command *command, bool writes);
/* Opens the bucket and surveys it. It must hold a backup. */
void offline_open(struct offline *offline, struct backup_command *command, bool writes);
/* The same for a zeroed one, without ending the process. `config` has a URL. After an error nothing
 * is open. An error of the survey is left in offline->failure. */
enum error offline_survey(struct offline *offline, const struct config_set *config,
                          struct failure *failure);
void offline_close(struct offline *offline);

void offline_start(struct offline *offline, offline_job *job_await, void *context);
/* Lets the job run for a moment, so that the command can show its progress. False: it has ended. */
bool offline_waits(struct offline *offline);
/* Ends the wait for an operation with a callback, which runs in place of a job. */
void offline_done(struct offline *offline);

/* These two run a job to its end, and leave its failure in offline->failure. */
enum error offline_survey_take(struct offline *offline, struct backup_survey *survey);
/* The caller frees it. NULL: it cannot be read. */
struct checkpoint *offline_checkpoint_load(struct offline *offline,
                                           const struct checkpoint_name *name);

#endif
