/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a node's backup: made, started and ended together. */
#include "backup/backup.h"

#include "backup/collector/collector.h"
#include "backup/commands.h"
#include "backup/filler/filler.h"
#include "backup/losses.h"
#include "backup/restore.h"
#include "backup/rounds.h"
#include "backup/tiers.h"
#include "backup/uploader.h"
#include "base/memory.h"
#include "base/report.h"

#include <stdio.h>

/* Ends with NULL. */
static const struct backup_part *const parts[] = {
    &uploader_part, &collector_part, &rounds_part,   &tiers_part,
    &filler_part,   &restorer_part,  &commands_part, NULL,
};

static void write_losses(struct backup_service *service, struct text *text)
{
    enum { PARTITIONS_SHOWN = 20 };
    losses_write(container_of(service, struct backup, service)->broker->catalog,
                 "check: ", PARTITIONS_SHOWN, text);
}

struct backup *backup_new(struct broker *broker, struct bucket *bucket,
                          struct partition_reporter *reporter)
{
    struct backup *backup = memory_new(sizeof *backup);
    *backup =
        (struct backup){.service.status = {.bucket = bucket,
                                           .started_ms = executor_wall_clock_ms(broker->executor)},
                        .service.write_losses = write_losses,
                        .broker = broker,
                        .bucket = bucket,
                        .reporter = reporter};
    broker->backup = &backup->service;
    for (size_t i = 0; parts[i] != NULL; i++)
        parts[i]->make(backup);
    return backup;
}

void backup_start(struct backup *backup)
{
    if (backup == NULL || backup->is_stopped)
        return;
    backup->is_started = true;
    for (size_t i = 0; parts[i] != NULL; i++)
        if (parts[i]->start != NULL)
            parts[i]->start(backup);
}

void backup_stop(struct backup *backup)
{
    if (backup == NULL || backup->is_stopped)
        return;
    backup->is_stopped = true;
    for (size_t i = 0; parts[i] != NULL; i++)
        parts[i]->stop(backup);
}

bool backup_idle(const struct backup *backup)
{
    for (size_t i = 0; backup != NULL && parts[i] != NULL; i++)
        if (!parts[i]->idle(backup))
            return false;
    return true;
}

void backup_free(struct backup *backup)
{
    if (backup == NULL)
        return;
    for (size_t i = 0; parts[i] != NULL; i++)
        parts[i]->free(backup);
    backup->broker->backup = NULL;
    memory_free(backup);
}

void backup_trouble(struct backup *backup, enum backup_job job, const struct failure *failure)
{
    struct failure *noted = &backup->service.status.troubles[job];
    enum error before = noted->code;
    if (backup->is_stopped)
        return;
    *noted = failure == NULL ? (struct failure){0} : *failure;
    backup->service.status.found_stranger[job] = false;
    if (noted->code == before || backup->reporter == NULL)
        return;
    char why[2 * sizeof noted->where], detail[REPORT_LINE_BYTES + 64];
    (void)snprintf(detail, sizeof detail, "job=%s why=\"%s\"", backup_job_name(job),
                   report_escape(noted->where, strlen(noted->where), why, sizeof why));
    if (noted->code != ERROR_NONE) {
        backup->reporter->report(backup->reporter, REPORT_WARNING, "backup_failed", "", -1, detail);
        return;
    }
    (void)snprintf(detail, sizeof detail, "job=%s", backup_job_name(job));
    backup->reporter->report(backup->reporter, REPORT_NOTICE, "backup_resumed", "", -1, detail);
}

bool backup_saves(const struct catalog_topic *topic)
{
    return strcmp(topic->name, "__transaction_state") != 0;
}
