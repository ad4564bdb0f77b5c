/* SPDX-License-Identifier: Apache-2.0 */
/* The command line, the settings and the restore of the private node. */
#include "commands/backup/files.h"

#include "backup/restore.h"
#include "base/clock.h"
#include "base/text.h"
#include "base/tree_removal.h"
#include "commands/backup/command.h"
#include "commands/backup/progress.h"
#include "daemon/mount_point.h"
#include "daemon/node.h"
#include "s3/open.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

enum { ARENA_BYTES_MAX = 1 << 24, LOOK_MS = 10, NOTE_MS = 5000 };

#define KEYS "topicfs.backup."
#define CENTURY_MS "3153600000000"

/* The node shows the checkpoint as it is, for as long as it runs. */
static const char *const fixed_keys[] = {
    "topicfs.backup.read.only=true",
    "topicfs.files.listener=none",
    "topicfs.http.listener=none",
    "topicfs.registry.listener=none",
    "topicfs.audit=false",
    "topicfs.durability=replicated",
    "topicfs.journal.dir=",
    "topicfs.mount.keep.ms=0",
    "topicfs.scrub.interval.ms=0",
    "log.cleaner.enable=false",
    ("log.retention.check.interval.ms=" CENTURY_MS),
    ("offsets.retention.check.interval.ms=" CENTURY_MS),
    ("topicfs.trash.retention.ms=" CENTURY_MS),
};

struct backup_files {
    struct tool tool;
    const char *url;
    struct options given; /* -F and -X. */
    struct options options;
    struct restore_order order;
    bool is_ordered;
};

/* ---- the restore ---- */

static void ordered(struct restore_order *order)
{
    container_of(order, struct backup_files, order)->is_ordered = true;
}

/* Returns whether the restore is complete. Sets the node's failure if the mount is given up. */
static bool progress_take(struct node *node, struct restore_progress *job)
{
    const struct backup_files *files = node->settings->backup_files;
    monitor_enter(node->control.monitor);
    restore_progress(node->core.backup, job);
    bool is_ordered = files->is_ordered;
    monitor_leave(node->control.monitor);
    if (is_ordered && files->order.error != ERROR_NONE)
        (void)failure_because(&node->failure, files->order.error, "%s", files->order.failure.where);
    else if (job->state == RESTORE_STUCK || job->state == RESTORE_CANCELLED)
        (void)failure_because(&node->failure, ERROR_CORRUPT_MESSAGE, "%s%s", job->failure.where,
                              job->state == RESTORE_STUCK ? "; -o skip_damaged shows the rest"
                                                          : "");
    /* The command that waits for the mount was interrupted. */
    if (poll(&(struct pollfd){.fd = node->background->descriptor}, 1, 0) > 0)
        (void)failure_at(&node->failure, ERROR_INTERRUPTED, "mount");
    return is_ordered && job->state == RESTORE_DONE;
}

static enum error backup_files_restore(struct node *node)
{
    struct backup_files *files = node->settings->backup_files;
    struct restore_progress job;
    struct progress progress = {0};
    char time[TIME_TEXT_BYTES], line[PROGRESS_BYTES];
    int64_t noted_ms = clock_now_ms();
    files->order.is_by_reference = true;
    files->order.done = ordered;
    monitor_enter(node->control.monitor);
    restore_begin(node->core.backup, &files->order);
    monitor_leave(node->control.monitor);
    while (!progress_take(node, &job) && node->failure.code == ERROR_NONE) {
        int64_t now_ms = clock_now_ms();
        progress_text(&progress, now_ms, "reading the backup", job.bytes_done, job.bytes_all, line);
        if (now_ms - noted_ms >= NOTE_MS) {
            noted_ms = now_ms;
            background_note(node->background,
                            job.failure.code == ERROR_NONE ? line : job.failure.where);
        }
        /* A look costs time for each partition. */
        (void)node_wait(node, NULL, LOOK_MS + job.partitions_all / 100);
        if (node->state != NODE_STARTING)
            return ERROR_NONE;
    }
    if (node->failure.code != ERROR_NONE)
        return node->failure.code;
    (void)snprintf(line, sizeof line, "showing checkpoint %s of %s", files->order.name.text,
                   text_time(files->order.name.time_ms, time));
    background_note(node->background, line);
    return ERROR_NONE;
}

/* ---- the command line ---- */

static void append(struct backup_files *files, char ***list, size_t *count, char *word)
{
    char **longer = tool_allocate(&files->tool, *count + 1, sizeof *longer);
    for (size_t i = 0; i < *count; i++)
        longer[i] = (*list)[i];
    longer[(*count)++] = word;
    *list = longer;
}

static void mount_options_take(struct backup_files *files, char *list,
                               const struct command_line *line)
{
    struct options *options = &files->options;
    char *rest;
    for (char *option = strtok_r(list, ",", &rest); option != NULL;
         option = strtok_r(NULL, ",", &rest)) {
        const char *checkpoint = mount_option_value(option, "checkpoint");
        if (strcmp(option, "rw") == 0)
            line_fail(line, "a backup is mounted read-only");
        else if (checkpoint != NULL)
            files->order.checkpoint =
                backup_command_checkpoint(&files->tool, checkpoint, wall_clock_ms());
        else if (mount_option_value(option, "generation") != NULL)
            files->order.generation = mount_option_value(option, "generation");
        else if (strcmp(option, "skip_damaged") == 0)
            files->order.skips_damage = true;
        else
            append(files, &options->mount_options, &options->mount_option_count, option);
    }
}

static void command_parse(struct backup_files *files, struct command_line *line)
{
    struct tool *tool = &files->tool;
    files->given.container = access("/etc/topicfs/container", F_OK) == 0;
    /* The cluster's access rules are not enforced here, so not even root's mount is for all. */
    append(files, &files->options.mount_options, &files->options.mount_option_count,
           tool_format(tool, "ro,noallow_other"));
    for (uint32_t i = 0; i < line->option_count; i++) {
        const struct given_option *given = &line->options[i];
        if (given->id == OPTION_MOUNT)
            mount_options_take(files, tool_format(tool, "%s", given->value), line);
        if (given->id == OPTION_PROPERTY && strncmp(given->value, KEYS, strlen(KEYS)) != 0)
            line_fail(line, "-X takes the keys that begin with " KEYS);
    }
    if (line->operand_count < 2)
        line_fail(line, "the backup's address and a mount point are needed");
    files->url = line->operands[0];
    files->options.mount_point = line->operands[1];
    files->options.foreground = line_has(line, OPTION_FOREGROUND) || line->is_reaped;
    files->given.config_file = line_value(line, OPTION_MOUNT_FILE, NULL);
    files->given.overrides = line_values(line, OPTION_PROPERTY, &files->given.override_count);
}

/* ---- the node ---- */

static void key_add(struct backup_files *files, char *pair)
{
    append(files, &files->options.overrides, &files->options.override_count, pair);
}

/* The file may be that of a node in a cluster: only its keys for the backup apply. */
static void key_offer(void *context, const char *key, const char *value)
{
    struct backup_files *files = context;
    if (strncmp(key, KEYS, strlen(KEYS)) == 0)
        key_add(files, tool_format(&files->tool, "%s=%s", key, value));
}

/* A process of its own removes the directory when the node has ended: the node has given up the
 * right to, and may be killed. */
static void sweeper_start(struct tool *tool, const char *directory)
{
    int ends[2];
    pid_t sweeper = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
    if (sweeper < 0) {
        int cause = errno;
        (void)rmdir(directory);
        tool_fail(tool, "cannot start a process: %s", strerror(cause));
    }
    if (sweeper > 0) {
        (void)close(ends[0]);
        return;
    }
    char byte;
    (void)setsid();
    (void)signal(SIGTERM, SIG_IGN);
    if (chdir("/") != 0 || dup2(ends[0], STDIN_FILENO) < 0)
        _exit(EXIT_FAILURE);
    closefrom(STDOUT_FILENO);
    while (read(STDIN_FILENO, &byte, 1) < 0 && errno == EINTR)
        continue;
    _exit(tree_remove(AT_FDCWD, directory) == ERROR_NONE ? EXIT_SUCCESS : EXIT_FAILURE);
}

/* The cache of pieces lies here, and /tmp is often memory. The container image has only /tmp. */
static const char *directory_make(struct tool *tool)
{
    const char *parent = getenv("TMPDIR");
    if (parent == NULL || parent[0] != '/')
        parent = access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
    char *directory = tool_format(tool, "%s/topicfs-backup-XXXXXX", parent);
    if (mkdtemp(directory) == NULL)
        tool_fail(tool, "cannot make a directory in %s: %s; set TMPDIR", parent, strerror(errno));
    sweeper_start(tool, directory);
    return directory;
}

static enum error settings_make(struct backup_files *files, struct settings *ret_settings,
                                struct failure *failure)
{
    struct tool *tool = &files->tool;
    struct config_set *given = NULL;
    enum error error = settings_load_keys(&files->given, &given, failure);
    if (error != ERROR_NONE)
        return error;
    config_set_each(given, key_offer, files);
    config_set_free(given);
    for (size_t i = 0; i < sizeof fixed_keys / sizeof fixed_keys[0]; i++)
        key_add(files, tool_format(tool, "%s", fixed_keys[i]));
    key_add(files, tool_format(tool, KEYS "url=%s", backup_command_url(tool, files->url)));
    key_add(files, tool_format(tool, "log.dirs=%s/data", directory_make(tool)));
    error = settings_load(&files->options, ret_settings, failure);
    ret_settings->listener_count = 0;
    ret_settings->backup_files = files;
    ret_settings->backup_files_restore = backup_files_restore;
    return error;
}

int backup_files_run(struct command_line *line)
{
    struct backup_files files = {.tool.name = "topicfs mount"};
    struct settings settings = {0};
    struct background background;
    struct failure failure = {0};
    arena_init(&files.tool.arena, ARENA_BYTES_MAX);
    command_parse(&files, line);
    enum error error = settings_make(&files, &settings, &failure);
    if (error == ERROR_NONE)
        error = bucket_check(settings.config, &failure);
    if (error == ERROR_NONE)
        error = mount_point_check_backup(&settings, &failure);
    if (error == ERROR_NONE)
        error = mount_point_check(&settings, &failure);
    if (error == ERROR_NONE)
        error = background_begin(&background, files.options.foreground, &failure);
    if (error != ERROR_NONE)
        tool_fail(&files.tool, "%s",
                  failure.code == ERROR_NONE ? error_text(error) : failure.where);
    int status = node_run(&files.options, &settings, &background);
    settings_done(&settings);
    arena_done(&files.tool.arena);
    return status;
}
