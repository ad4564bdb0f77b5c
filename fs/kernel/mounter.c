/* SPDX-License-Identifier: Apache-2.0 */
/* Both sides of the socket between a node and the process that mounts for it. */
#include "fs/kernel/mounter.h"

#include "base/memory.h"
#include "base/report.h"
#include "fs/kernel/fuse.h"
#include "fs/kernel/keeper.h"
#include "fs/kernel/mount_copy.h"
#include "fs/kernel/mount_point.h"
#include "fs/kernel/mount_refusal.h"
#include "fs/process/companion.h"
#include "fs/process/parcel.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

struct mounter {
    struct companion process;
    bool says_end; /* See duty.reports_kill. */
};

enum message_kind {
    MESSAGE_MOUNT,
    MESSAGE_KEEP,
    MESSAGE_LEAVE,
    MESSAGE_UNMOUNT,
    MESSAGE_END,
    MESSAGE_COPY
};

/* A keeping's ledger comes with it. */
struct message {
    enum message_kind kind;
    bool covers;
    char source[MOUNT_SOURCE_BYTES]; /* Empty: a node's mount. */
    char fuse_options[MOUNT_FUSE_OPTIONS_BYTES];
    struct kept_mount mount;
    struct mount_keeping keeping;
};

int mounter_device_refusal(void)
{
    int device = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    if (device < 0)
        return errno;
    (void)close(device);
    return 0;
}

/* ---- in the process that mounts ---- */

/* The failure names the cause in one line, so libfuse's own lines are left out. */
static void log_drop(enum fuse_log_level level, const char *format, va_list arguments)
{
    (void)level;
    (void)format;
    (void)arguments;
}

/* NULL: out of memory. The caller frees it with free(3). */
static char *options_of(const struct message *message)
{
    char source[MOUNT_SOURCE_BYTES + 8], *options = NULL;
    bool is_of_node = message->source[0] == '\0';
    (void)snprintf(source, sizeof source, "fsname=%s", is_of_node ? "topicfs" : message->source);
    char others[MOUNT_FUSE_OPTIONS_BYTES + 64];
    (void)snprintf(others, sizeof others, "subtype=topicfs,nosuid,nodev%s%s%s",
                   is_of_node ? ",noexec" : message->fuse_options,
                   message->mount.allow_other ? ",allow_other" : "",
                   message->mount.read_only ? ",ro" : "");
    if (fuse_opt_add_opt_escaped(&options, source) == 0 && fuse_opt_add_opt(&options, others) == 0)
        return options;
    free(options);
    return NULL;
}

static enum error mount_at(const char *path, const struct message *message, int *ret_device,
                           struct failure *failure)
{
    static const struct fuse_lowlevel_ops none;
    char *options = options_of(message);
    char program[] = "topicfs", flag[] = "-o";
    char *arguments[] = {program, flag, options, NULL};
    struct fuse_args args = FUSE_ARGS_INIT(3, arguments);
    struct fuse_session *session =
        options == NULL ? NULL : fuse_session_new(&args, &none, sizeof none, NULL);
    fuse_opt_free_args(&args);
    free(options); /* libfuse's own. */
    if (session == NULL)
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "make a FUSE session");
    enum error error = ERROR_NONE;
    if (fuse_session_mount(session, path) != 0) {
        bool admits_others =
            message->mount.allow_other || strstr(message->fuse_options, ",allow_root") != NULL;
        error = mount_refusal_explain(path, admits_others, failure);
    } else {
        *ret_device = dup(fuse_session_fd(session));
        if (*ret_device < 0)
            error = failure_at(failure, error_from_errno(errno), "mount %s", path);
    }
    fuse_session_destroy(session); /* Which closes its own descriptor and does not unmount. */
    return error;
}

/* What is mounted, and kept. */
struct duty {
    char point[PATH_MAX]; /* Without symbolic links. */
    struct keeper keeper;
    bool is_kept;
    bool reports_kill; /* No node follows that would report it. */
};

static void file_close(int *file)
{
    if (*file >= 0)
        (void)close(*file);
    *file = -1;
}

static void keep_no_longer(struct duty *duty)
{
    file_close(&duty->keeper.listener);
    file_close(&duty->keeper.device);
    file_close(&duty->keeper.ledger);
    file_close(&duty->keeper.asked);
    duty->is_kept = false;
}

/* The mount that the node before has left, or a new one. */
static enum error mount_now(struct duty *duty, const struct message *message,
                            struct failure *failure)
{
    int device = -1;
    enum error error = ERROR_NONE;
    struct keeper *keeper = &duty->keeper;
    struct pollfd kept = {.fd = keeper->device};
    /* The same process starts its node again, and the mount that it left has not been unmounted. */
    if (duty->is_kept && poll(&kept, 1, 0) == 0 && !mount_point_is_vacated(duty->point)) {
        file_close(&keeper->listener);
        duty->is_kept = false;
        return ERROR_NONE;
    }
    keep_no_longer(duty);
    if (message->source[0] != '\0') {
        /* Scripts repeat a read-only mount, and expect it to succeed. */
        error = mount_point_cover(message->mount.path, message->mount.read_only, duty->point,
                                  PATH_MAX, failure);
        if (error == ERROR_NONE)
            error = mount_at(duty->point, message, &keeper->device, failure);
        duty->reports_kill = error == ERROR_NONE;
    } else if (!keeper_take(&message->mount, keeper, duty->point) ||
               mount_point_is_vacated(duty->point)) {
        keep_no_longer(
            duty); /* Files that are still open in an unmounted mount fail from now on. */
        error = mount_point_prepare(message->mount.path, message->covers, duty->point, PATH_MAX,
                                    failure);
        if (error == ERROR_NONE)
            error = mount_at(duty->point, message, &device, failure);
        if (error == ERROR_NONE)
            keeper->device = device;
    }
    keeper->mount = message->mount;
    return error;
}

static enum error keep_now(struct duty *duty, const struct message *message, int ledger,
                           struct failure *failure)
{
    struct keeper *keeper = &duty->keeper;
    if (message->keeping.keep_ms == 0) {
        keep_no_longer(duty);
        return ERROR_NONE;
    }
    file_close(&keeper->ledger);
    file_close(&keeper->asked); /* The node has it. */
    keeper->ledger = ledger;
    keeper->point = duty->point;
    keeper->keep_ms = message->keeping.keep_ms;
    keeper->asks_again = message->keeping.asks_again;
    keeper->root_mode = message->keeping.root_mode;
    keeper->uid = message->keeping.uid;
    keeper->gid = message->keeping.gid;
    keeper->listener = keeper_listen(keeper->mount.path);
    duty->is_kept = keeper->listener >= 0;
    if (duty->is_kept)
        return ERROR_NONE;
    return failure_because(failure, ERROR_EXISTS, "another process keeps a mount at %s",
                           keeper->mount.path);
}

static enum error carry_out(struct duty *duty, const struct message *message, int ledger,
                            struct failure *failure)
{
    if (message->kind == MESSAGE_MOUNT)
        return mount_now(duty, message, failure);
    if (message->kind == MESSAGE_KEEP)
        return keep_now(duty, message, ledger, failure);
    if (message->kind == MESSAGE_END) {
        duty->reports_kill = false;
        return ERROR_NONE;
    }
    duty->keeper.unmounts = message->kind == MESSAGE_LEAVE;
    if (duty->keeper.unmounts) {
        /* This process now outlives the node on purpose. systemd warns of a left-over process at
         * each restart, unless its name is in parentheses, as those of its own helpers are. */
        (void)prctl(PR_SET_NAME, "(topicfs-keep)");
        return ERROR_NONE;
    }
    keep_no_longer(duty);
    enum error error = mount_point_detach(duty->point);
    return error == ERROR_NONE ? error : failure_at(failure, error, "unmount %s", duty->point);
}

/* The next order of the node, and meanwhile whoever asks for its mount. False: it is gone. */
static bool order_wait(const struct duty *duty, int socket)
{
    for (;;) {
        struct pollfd files[2] = {{.fd = socket, .events = POLLIN},
                                  {.fd = duty->keeper.listener, .events = POLLIN}};
        if (poll(files, 2, -1) < 0)
            continue;
        if (files[0].revents != 0)
            return true;
        if (files[1].revents != 0)
            keeper_decline(&duty->keeper);
    }
}

static void copy_give(const struct duty *duty, int socket)
{
    const struct failure none = {0};
    int copy = mount_copy_open(duty->point, duty->keeper.mount.read_only);
    /* If the node has gone, the next receive tells. */
    (void)parcel_send(socket, &none, sizeof none, (const int[]){copy, -1, -1});
    file_close(&copy);
}

static void mounter_run(int socket, const void *context)
{
    struct message message;
    int files[PARCEL_FILES_MAX];
    struct duty duty = {.keeper = {.listener = -1, .device = -1, .ledger = -1, .asked = -1}};
    (void)context;
    fuse_set_log_func(log_drop);
    while (order_wait(&duty, socket) && parcel_receive(socket, &message, sizeof message, files)) {
        if (message.kind == MESSAGE_COPY) {
            copy_give(&duty, socket);
            continue;
        }
        struct failure failure = {0};
        enum error error = carry_out(&duty, &message, files[0], &failure);
        bool gives = error == ERROR_NONE && message.kind == MESSAGE_MOUNT;
        const struct keeper *keeper = &duty.keeper;
        const int given[PARCEL_FILES_MAX] = {
            gives ? keeper->device : -1, gives ? keeper->ledger : -1, gives ? keeper->asked : -1};
        if (!parcel_send(socket, &failure, sizeof failure, given))
            break;
    }
    (void)close(socket);
    if (duty.reports_kill)
        report(REPORT_ERROR, "mount_killed", "",
               "path=%s lost=\"open files and unended lines; a write that was under way may be "
               "stored\" do=\"mount again\"",
               duty.point);
    if (duty.is_kept)
        keeper_wait(&duty.keeper);
}

/* ---- in the node ---- */

enum error mounter_new(struct mounter **ret_mounter, struct failure *failure)
{
    struct mounter *mounter = memory_new(sizeof *mounter);
    enum error error =
        companion_start(&mounter->process, "topicfs-mounter", mounter_run, NULL, failure);
    if (error != ERROR_NONE)
        memory_free(mounter);
    else
        *ret_mounter = mounter;
    return error;
}

static enum error order(struct mounter *mounter, const struct message *message, int ledger,
                        int ret_files[PARCEL_FILES_MAX], struct failure *failure)
{
    struct failure outcome;
    int socket = mounter->process.socket;
    if (!parcel_send(socket, message, sizeof *message, (const int[]){ledger, -1, -1}) ||
        !parcel_receive(socket, &outcome, sizeof outcome, ret_files))
        return failure_because(failure, ERROR_UNKNOWN_SERVER,
                               "the process topicfs-mounter was ended");
    if (outcome.code != ERROR_NONE)
        return failure_because(failure, outcome.code, "%s", outcome.where);
    return ERROR_NONE;
}

enum error mounter_mount(struct mounter *mounter, const struct mount_order *wanted,
                         struct mount_files *ret_files, struct failure *failure)
{
    struct stat data = {.st_ino = 0};
    int files[PARCEL_FILES_MAX] = {-1, -1, -1};
    struct message message = {.kind = MESSAGE_MOUNT, .covers = wanted->covers};
    struct kept_mount *mount = &message.mount;
    mount->allow_other = wanted->allow_other;
    mount->read_only = wanted->read_only;
    if (wanted->data_directory != NULL && stat(wanted->data_directory, &data) == 0) {
        mount->data_device = data.st_dev;
        mount->data_inode = data.st_ino;
    }
    if ((size_t)snprintf(mount->path, sizeof mount->path, "%s", wanted->path) >= sizeof mount->path)
        return failure_at(failure, ERROR_NAME_TOO_LONG, "mount %s", wanted->path);
    if (wanted->source != NULL) {
        (void)snprintf(message.source, sizeof message.source, "%s", wanted->source);
        (void)snprintf(message.fuse_options, sizeof message.fuse_options, "%s",
                       wanted->fuse_options);
    }
    mounter->says_end = wanted->source != NULL;
    enum error error = order(mounter, &message, -1, files, failure);
    *ret_files = (struct mount_files){files[0], files[1], files[2]};
    return error;
}

enum error mounter_keep(struct mounter *mounter, const struct mount_keeping *keeping,
                        struct failure *failure)
{
    int none[PARCEL_FILES_MAX];
    const struct message message = {.kind = MESSAGE_KEEP, .keeping = *keeping};
    return order(mounter, &message, keeping->ledger, none, failure);
}

int mounter_copy(struct mounter *mounter)
{
    int files[PARCEL_FILES_MAX] = {-1, -1, -1};
    const struct message message = {.kind = MESSAGE_COPY};
    return order(mounter, &message, -1, files, NULL) == ERROR_NONE ? files[0] : -1;
}

enum error mounter_unmount(struct mounter *mounter, struct failure *failure)
{
    int none[PARCEL_FILES_MAX];
    const struct message message = {.kind = MESSAGE_UNMOUNT};
    return order(mounter, &message, -1, none, failure);
}

void mounter_free(struct mounter *mounter, bool keeps)
{
    if (mounter == NULL)
        return;
    int none[PARCEL_FILES_MAX];
    const struct message message = {.kind = MESSAGE_LEAVE};
    if (mounter->says_end)
        (void)order(mounter, &(struct message){.kind = MESSAGE_END}, -1, none, NULL);
    if (keeps && order(mounter, &message, -1, none, NULL) == ERROR_NONE)
        companion_leave(&mounter->process);
    else
        companion_end(&mounter->process);
    memory_free(mounter);
}
