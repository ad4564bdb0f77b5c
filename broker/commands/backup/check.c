/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs backup check-bucket: runs the steps, cleans up, and prints the verdict.
 *
 * It writes only to a folder with a dot in its name. No key has a dot, so no listing of a node
 * shows or enters the folder. The folder is opened as a bucket of its own, so in a directory root
 * leaves no .incoming that would lock the nodes out. */
#include "commands/backup/check.h"

#include "commands/backup/progress.h"
#include "config/node/settings.h"
#include "s3/directory.h"
#include "s3/open.h"

#include <errno.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NAMED_MAX = 10, STATUS_OF_SIGNAL = 128 };

struct checking {
    struct check check;
    struct tool *tool;
    sigset_t signals;
    const char *directory; /* The folder, once it was made in a directory. */
    bool is_inconclusive;
    bool is_abandoned; /* By a second signal. */
};

/* ---- signals ---- */

/* Before any thread starts. Under nohup SIGHUP stays ignored. */
static void signals_hold(sigset_t *ret_signals)
{
    struct sigaction hangup;
    (void)sigemptyset(ret_signals);
    (void)sigaddset(ret_signals, SIGINT);
    (void)sigaddset(ret_signals, SIGTERM);
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
        (void)sigaddset(ret_signals, SIGHUP);
    (void)pthread_sigmask(SIG_BLOCK, ret_signals, NULL);
}

/* The first signal cancels no upload, because the server could store it after the cleaning. A
 * terminal that closes may send SIGHUP twice. */
static void signal_take(struct checking *checking)
{
    struct check *check = &checking->check;
    int number = sigtimedwait(&checking->signals, NULL, &(struct timespec){0});
    if (number < 0 || (number == SIGHUP && check->signal != 0))
        return;
    checking->is_abandoned = check->signal != 0;
    check->signal = number;
    if (checking->is_abandoned || !check->has_written)
        procedure_cancel(&check->offline.procedure);
    else
        tool_warn(checking->tool, "cleaning up; interrupt again to leave the objects behind");
}

static const struct failure *job_finish(struct checking *checking, offline_job *job)
{
    struct offline *offline = &checking->check.offline;
    (void)fflush(stdout); /* command_tool_close reports an error. */
    offline_start(offline, job, &checking->check);
    if (checking->is_abandoned)
        procedure_cancel(&offline->procedure);
    while (offline_waits(offline))
        signal_take(checking);
    return &offline->failure;
}

/* ---- the folder ---- */

static void folder_open(struct checking *checking)
{
    struct check *check = &checking->check;
    struct offline *offline = &check->offline;
    struct failure failure = {0};
    const char *url = tool_format(checking->tool, "%s/check.%016llx", offline->bucket->url,
                                  (unsigned long long)executor_random(offline->bucket->executor));
    enum error error = settings_put_key(offline->config, "topicfs.backup.url", url, &failure);
    monitor_leave(offline->monitor);
    if (error == ERROR_NONE)
        error = bucket_open(offline->config, offline->monitor, &check->folder, &failure);
    monitor_enter(offline->monitor);
    if (error != ERROR_NONE)
        tool_fail(checking->tool, "cannot add the check's folder to the URL: %s", failure.where);
    if (bucket_directory(offline->config) == NULL)
        return;
    if (mkdir(url, 0700) == 0)
        checking->directory = url;
    else
        (void)failure_because(&check->folder_failure, ERROR_STORAGE, "%s: mkdir %s",
                              strerror(errno), url);
}

static void left_print(const struct check *check, const char *cause)
{
    int count = 0;
    tool_print("FAILED   clean up\n         %s\n         Remove %s/ yourself.\n", cause,
               check->folder->url);
    for (size_t object = 0; object < CHECK_OBJECTS; object++) {
        char key[BUCKET_KEY_BYTES];
        check_key(object, key);
        if (check->objects[object] == CHECK_STORED && count++ < NAMED_MAX)
            tool_print("         left: %s/%s\n", check->folder->url, key);
    }
    if (count > NAMED_MAX)
        tool_print("         and %d more\n", count - NAMED_MAX);
}

/* False: something may be left. */
static bool folder_clean(struct checking *checking)
{
    const struct check *check = &checking->check;
    if (check->has_written && job_finish(checking, check_clean_await)->code != ERROR_NONE) {
        checking->is_inconclusive |= check_error_is_inconclusive(check->offline.failure.code);
        left_print(check, check->offline.failure.where);
        return false;
    }
    int refused = checking->directory == NULL ? 0 : directory_remove_empty(checking->directory);
    if (refused != 0)
        left_print(check, strerror(refused));
    else if (check->has_written)
        tool_print("ok       clean up\n");
    return refused == 0;
}

static void notes_print(const struct checking *checking)
{
    const struct check *check = &checking->check;
    if (check->has_unanswered_upload)
        tool_print("note: An upload got no answer, so its object may still appear in %s/.\n",
                   check->folder->url);
    if (bucket_habits(check->folder).keeps_versions)
        tool_print("note: The bucket has versioning, so removed objects stay, also those in %s/. "
                   "It needs a lifecycle rule that expires noncurrent versions.\n",
                   check->folder->url);
    if (checking->directory != NULL && geteuid() == 0)
        tool_print("note: These were root's rights. If the nodes run as another user, repeat the "
                   "check as that user.\n");
}

/* ---- the steps ---- */

static void step_try(struct checking *checking, unsigned id)
{
    struct check *check = &checking->check;
    const struct check_step *step = &check_steps[id];
    if ((check->passed & step->needs) != step->needs) {
        tool_print("skipped  %s\n", step->name);
        return;
    }
    const struct failure *failure = job_finish(checking, step->try_await);
    if (check->signal != 0)
        return;
    if (failure->code == ERROR_NONE) {
        check->passed |= STEP_BIT(id);
        tool_print("ok       %s\n", step->name);
        return;
    }
    check->failed |= STEP_BIT(id);
    checking->is_inconclusive = check_error_is_inconclusive(failure->code);
    tool_print("FAILED   %s\n         %s\n         %s\n", step->name, failure->where,
               step->consequence);
}

/* Returns the exit status. */
static int verdict_print(const struct checking *checking, bool is_clean)
{
    const struct check *check = &checking->check;
    const char *url = check->offline.bucket->url;
    int failed = __builtin_popcount(check->failed) + !is_clean;
    if (check->signal != 0 || checking->is_inconclusive) {
        tool_print("the check of %s %s\n", url,
                   check->signal != 0 ? "was interrupted" : "could not be finished");
        return check->signal != 0 ? STATUS_OF_SIGNAL + check->signal : EXIT_FAILURE;
    }
    if (failed > 0)
        tool_print("%s is NOT fit for a backup: %d step%s failed\n", url, failed, plural(failed));
    else if (check->folder == NULL)
        tool_print("%s can be read; topicfs.backup.read.only forbids the other steps\n", url);
    else
        tool_print("%s is fit for a backup\n", url);
    return failed > 0 ? EXIT_UNSOUND : EXIT_SUCCESS;
}

int backup_check_bucket_run(struct backup_command *command)
{
    struct checking checking = {.tool = &command->tool};
    struct check *check = &checking.check;
    struct offline *offline = &check->offline;
    signals_hold(&checking.signals);
    offline_connect(offline, command, true);
    bool writes = !offline->bucket->is_read_only;
    offline->bucket->is_read_only = true;
    if (writes) {
        folder_open(&checking);
        tool_print("writing only to %s/\n", check->folder->url);
    }

    unsigned end = writes ? STEP_COUNT : STEP_WRITE;
    for (unsigned id = 0; id < end && check->signal == 0 && !checking.is_inconclusive; id++)
        step_try(&checking, id);
    bool is_clean = !writes || folder_clean(&checking);
    if (writes)
        notes_print(&checking);
    int status = verdict_print(&checking, is_clean);

    monitor_leave(offline->monitor);
    bucket_close(check->folder);
    monitor_enter(offline->monitor);
    offline_close(offline);
    return status;
}
