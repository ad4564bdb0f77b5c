/* SPDX-License-Identifier: Apache-2.0 */
/* Privileges dropped, and a read-only view of the system. */
#include "daemon/confinement.h"

#include "base/expected_mounts.h"
#include "base/report.h"
#include "config/node/settings.h"
#include "daemon/call_filter.h"
#include "daemon/data.h"
#include "fs/process/capabilities.h"
#include "s3/open.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum { WRITTEN_MAX = 4 };

/* Root's node still needs ports below 1024, and the data and certificates of other users. */
static const uint64_t rights_kept = CAPABILITY(CAP_NET_BIND_SERVICE) |
                                    CAPABILITY(CAP_DAC_OVERRIDE) | CAPABILITY(CAP_DAC_READ_SEARCH);

enum error confine_rights(struct failure *failure)
{
    (void)prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
    if (!capabilities_keep(rights_kept) || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        return failure_because(failure, ERROR_NOT_PERMITTED, "drop privileges: %s",
                               strerror(errno));
    int refusal = call_filter_load();
    if (refusal != 0)
        report(REPORT_NOTICE, "no_call_filter", "", "reason=\"seccomp: %s\"", strerror(refusal));
    return ERROR_NONE;
}

/* Has the kernel load its own TLS, if it can: later nobody in the node has the right to. Without it
 * OpenSSL encrypts, and files are copied through the node. */
static void kernel_tls_load(void)
{
    static const char name[] = "tls";
    int any = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (any < 0)
        return;
    (void)setsockopt(any, IPPROTO_TCP, TCP_ULP, name, sizeof name); /* Not connected: refused. */
    (void)close(any);
}

/* Whether a copy of the root's mount hears of what is mounted and unmounted (proc(5)). */
static bool root_is_followed(void)
{
    FILE *file = fopen("/proc/self/mountinfo", "re");
    char *line = NULL;
    size_t room = 0;
    bool is_followed = false;
    while (file != NULL && getline(&line, &room, file) >= 0) {
        char point[3]; /* "/", or the beginning of another one. */
        char *tags_end = strstr(line, " - ");
        if (tags_end == NULL || sscanf(line, "%*s %*s %*s %*s %2s", point) != 1 ||
            strcmp(point, "/") != 0)
            continue;
        *tags_end = '\0';
        is_followed = strstr(line, " shared:") != NULL || strstr(line, " master:") != NULL;
    }
    free(line); /* getline's own. */
    if (file != NULL)
        (void)fclose(file);
    return is_followed;
}

/* The mount at `path` as it is now, writable; -1: errno says why not. */
static int mount_take(const char *path)
{
    struct mount_attr follows = {.propagation = MS_SLAVE};
    int taken =
        open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | (unsigned)AT_RECURSIVE);
    if (taken >= 0)
        (void)mount_setattr(taken, "", AT_EMPTY_PATH | AT_RECURSIVE, &follows, sizeof follows);
    return taken;
}

/* Everything can be read only, but what lies in these directories. */
static enum error view_make(const char *const written[], size_t count, struct failure *failure)
{
    int taken[WRITTEN_MAX];
    struct mount_attr reads = {.attr_set = MOUNT_ATTR_RDONLY, .propagation = MS_SLAVE};
    if (!root_is_followed() || unshare(CLONE_NEWNS) != 0)
        return ERROR_NONE;
    const char *failed = NULL;
    int refused = 0;
    for (size_t i = 0; i < count; i++)
        taken[i] = mount_take(written[i]);
    bool is_view = mount_setattr(AT_FDCWD, "/", AT_RECURSIVE, &reads, sizeof reads) == 0;
    for (size_t i = 0; i < count; i++) {
        if (failed == NULL && is_view &&
            move_mount(taken[i], "", AT_FDCWD, written[i],
                       MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_SYMLINKS) != 0) {
            failed = written[i];
            refused = errno;
        }
        if (taken[i] >= 0)
            (void)close(taken[i]);
    }
    if (failed == NULL)
        return ERROR_NONE; /* Also with a kernel before 5.12, which has no such views. */
    return failure_because(failure, ERROR_NOT_PERMITTED, "keep %s writable: %s", failed,
                           strerror(refused));
}

/* For clients, or to other nodes. */
static bool encrypts(const struct settings *settings)
{
    bool does = settings->cluster.node_count > 0;
    for (uint32_t i = 0; i < settings->listener_count; i++)
        does = does || listener_protocol_has_tls(settings->listeners[i].protocol);
    return does;
}

/* The backup's directory. While that is missing it is the parent, so that the node can write once
 * the directory is made. A file system that is mounted later is writable anyway. */
static bool backup_is_written(const struct settings *settings, char ret_path[PATH_MAX])
{
    const char *directory = bucket_directory(settings->config);
    if (directory == NULL || config_node_boolean(settings->config, "topicfs.backup.read.only"))
        return false;
    /* The view's own mount there would pass for the missing one. The bucket reports the failure. */
    if (expected_mounts_check(directory, &(struct failure){0}) == ERROR_INVALID_CONFIG)
        return false;
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%s", directory);
    return (realpath(directory, ret_path) != NULL || realpath(dirname(copy), ret_path) != NULL) &&
           strcmp(ret_path, "/") != 0;
}

enum error confine(const struct settings *settings, struct failure *failure)
{
    char path[PATH_MAX], backup[PATH_MAX], journal[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s", settings->pid_file);
    const char *pid_directory = dirname(path);
    const char *written[WRITTEN_MAX];
    size_t count = 0;
    if (backup_is_written(settings, backup))
        written[count++] = backup;
    if (strcmp(pid_directory, settings->data_directory) != 0)
        written[count++] = pid_directory;
    if (data_journal_directory(settings) != NULL &&
        realpath(data_journal_directory(settings), journal) != NULL)
        written[count++] = journal;
    written[count++] = settings->data_directory; /* Last: it may lie inside another one. */
    if (encrypts(settings))
        kernel_tls_load();
    enum error error = view_make(written, count, failure);
    return error == ERROR_NONE ? confine_rights(failure) : error;
}
