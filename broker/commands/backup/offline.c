/* SPDX-License-Identifier: Apache-2.0 */
/* The monitor and the bucket of a command. */
#include "commands/backup/offline.h"

#include "config/node/resources.h"
#include "config/node/settings.h"
#include "s3/open.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { MOMENT_MS = 100 };

static void wake(void *context, int64_t delay_ms)
{
    const struct offline *offline = context;
    if (delay_ms < MOMENT_MS)
        (void)eventfd_write(offline->wake, 1);
}

void offline_done(struct offline *offline)
{
    offline->is_done = true;
    wake(offline, 0);
}

bool offline_waits(struct offline *offline)
{
    struct pollfd woken = {.fd = offline->wake, .events = POLLIN};
    eventfd_t count;
    monitor_leave(offline->monitor);
    int64_t due_ms = monitor_timeout_ms(offline->monitor);
    if (poll(&woken, 1, due_ms < 0 || due_ms > MOMENT_MS ? MOMENT_MS : (int)due_ms) > 0)
        (void)eventfd_read(offline->wake, &count);
    monitor_run_timers(offline->monitor);
    monitor_enter(offline->monitor);
    bool waits = !offline->is_done;
    offline->is_done = false;
    return waits;
}

static void job_run(struct procedure *self)
{
    struct offline *offline = container_of(self, struct offline, procedure);
    struct failure failure = {0};
    failure.code = offline->job_await(self, offline->context, &failure);
    offline->failure = failure;
    offline_done(offline);
}

void offline_start(struct offline *offline, offline_job *job_await, void *context)
{
    offline->job_await = job_await;
    offline->context = context;
    procedure_start(&offline->procedure, offline->bucket->executor, job_run, NULL);
}

static enum error survey_job_await(struct procedure *self, void *context, struct failure *failure)
{
    return backup_survey_await(self, context, failure);
}

enum error offline_survey_take(struct offline *offline, struct backup_survey *survey)
{
    offline_start(offline, survey_job_await, survey);
    while (offline_waits(offline))
        continue;
    return offline->failure.code;
}

struct loading {
    struct bucket *bucket;
    const struct checkpoint_name *name;
    struct checkpoint *checkpoint;
};

static enum error load_job_await(struct procedure *self, void *context, struct failure *failure)
{
    struct loading *load = context;
    return checkpoint_load_await(self, load->bucket, load->name, &load->checkpoint, failure);
}

struct checkpoint *offline_checkpoint_load(struct offline *offline,
                                           const struct checkpoint_name *name)
{
    struct loading load = {.bucket = offline->bucket, .name = name};
    offline_start(offline, load_job_await, &load);
    while (offline_waits(offline))
        continue;
    offline->context = NULL;
    return load.checkpoint;
}

static enum error bucket_enter(struct offline *offline, const struct config_set *config,
                               struct failure *failure)
{
    offline->wake = eventfd(0, EFD_CLOEXEC);
    if (offline->wake < 0)
        return failure_because(failure, error_from_errno(errno), "eventfd: %s", strerror(errno));
    enum error error = monitor_new(resources_work_threads(resources_of_process()), wake, offline,
                                   &offline->monitor);
    if (error == ERROR_NONE)
        error = bucket_open(config, offline->monitor, &offline->bucket, failure);
    if (error != ERROR_NONE) {
        monitor_free(offline->monitor);
        (void)close(offline->wake);
        return error;
    }
    monitor_enter(offline->monitor);
    offline->survey = (struct backup_survey){.bucket = offline->bucket, .is_hurried = true};
    return ERROR_NONE;
}

enum error offline_survey(struct offline *offline, const struct config_set *config,
                          struct failure *failure)
{
    enum error error = bucket_enter(offline, config, failure);
    if (error == ERROR_NONE)
        (void)offline_survey_take(offline, &offline->survey);
    return error;
}

static enum error bucket_reach(struct offline *offline, struct backup_command *command, bool writes,
                               struct failure *failure)
{
    enum error error = settings_load_keys(&command->node, &offline->config, failure);
    settings_hide_secrets(&command->node);
    if (error == ERROR_NONE && command->url != NULL)
        error = settings_put_key(offline->config, "topicfs.backup.url",
                                 backup_command_url(offline->tool, command->url), failure);
    if (error == ERROR_NONE && !writes)
        error = settings_put_key(offline->config, "topicfs.backup.read.only", "true", failure);
    if (error != ERROR_NONE)
        return error;
    const char *url = config_node_value(offline->config, "topicfs.backup.url", NULL);
    if (url == NULL || url[0] == '\0')
        tool_fail(offline->tool,
                  "name the backup: s3://BUCKET/PREFIX, a directory, or -c and a node's file "
                  "that sets topicfs.backup.url");
    return bucket_enter(offline, offline->config, failure);
}

void offline_connect(struct offline *offline, struct backup_command *command, bool writes)
{
    struct failure failure = {0};
    *offline = (struct offline){.tool = &command->tool};
    enum error error = bucket_reach(offline, command, writes, &failure);
    if (error != ERROR_NONE)
        tool_fail(offline->tool, "%s",
                  failure.code == ERROR_NONE ? error_text(error) : failure.where);
}

void offline_open(struct offline *offline, struct backup_command *command, bool writes)
{
    offline_connect(offline, command, writes);
    if (offline_survey_take(offline, &offline->survey) != ERROR_NONE)
        tool_fail(offline->tool, "cannot read %s: %s", offline->bucket->url,
                  offline->failure.where);
    if (offline->survey.generation_count == 0)
        tool_fail(offline->tool, "%s holds no backup", offline->bucket->url);
}

void offline_close(struct offline *offline)
{
    backup_survey_done(&offline->survey);
    monitor_leave(offline->monitor);
    bucket_close(offline->bucket);
    monitor_free(offline->monitor);
    config_set_free(offline->config);
    (void)close(offline->wake);
}
