/* SPDX-License-Identifier: Apache-2.0 */
/* The FUSE session: mounting, worker threads, ending.
 *
 *   mount_open   have it mounted (mounter.h), start workers
 *   worker       receive one request, process it (ops.c), again; never waits for anything else
 *   mount_close  wake the workers out of read(2), join; tails; cancel waits; unmount, destroy */
#include "fs/kernel/mount.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/thread.h"
#include "fs/kernel/device.h"
#include "fs/kernel/gate.h"
#include "fs/kernel/keeper.h"
#include "fs/kernel/mount_device.h"
#include "fs/kernel/mount_notifier.h"
#include "fs/kernel/mounter.h"
#include "fs/kernel/ops.h"
#include "fs/kernel/receivers.h"
#include "fs/kernel/request_buffers.h"
#include "fs/kernel/splice.h"
#include "fs/kinds/kinds.h"
#include "fs/tree/kept.h"
#include "fs/tree/members.h"
#include "handle/broker.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

enum {
    /* Interrupts a worker's read(2) of the FUSE device; ignored by everything else. */
    MOUNT_WAKE_SIGNAL_ABOVE = 3,
    WAKE_INTERVAL_MS = 5,
    TAILS_WAIT_MS = 5000,
    ANSWERS_WAIT_MS = 200, /* The kernel asks the next program for what is not answered by then. */
};

struct mount_worker {
    struct mount *mount;
    pthread_t thread;
    struct receiver receiver;
    atomic_bool ended;
};

struct mount {
    struct mount_settings settings;
    struct tree tree;
    struct principals *principals;
    struct gate gate;
    struct fuse_session *session;
    /* Answers what was asked while no program ran, on the device that it was read from; NULL: the
     * kernel asks again. */
    struct fuse_session *former;
    uint64_t former_last; /* The highest number of a request that it was given. */
    struct receivers receivers;
    struct request_buffers buffers; /* Without them each worker gets one from libfuse. */
    pthread_mutex_t adding;         /* Held while a worker starts, and while `closing` is set. */
    atomic_uint worker_count;
    atomic_uint running;
    atomic_uint busy;
    atomic_bool closing;
    struct mount_worker workers[];
};

static int wake_signal(void)
{
    return SIGRTMIN + MOUNT_WAKE_SIGNAL_ABOVE;
}

static void on_wake(int number)
{
    (void)number;
}

/* Takes the marks off a request that libfuse keeps to itself. */
static void request_look(struct mount_worker *worker, const struct fuse_buf *buffer, size_t size)
{
    struct mount *mount = worker->mount;
    bool is_here = !(buffer->flags & FUSE_BUF_IS_FD);
    struct device_mark mark = device_mark_of(slice_from(buffer->mem, is_here ? size : 0));
    receiver_got(&worker->receiver, &mark);
    op_ask(mark.request, mark.is_again);
    if (mark.opens_to_write)
        request_buffers_expect_writes(&mount->buffers);
    if (mark.waits_for_poll)
        kept_poll(mount->tree.kept, mark.poll_file, mark.poll_handle);
    /* libfuse looks for an interrupted request only in the session that has it. */
    if (mark.interrupts != 0 && mark.interrupts <= mount->former_last)
        fuse_session_process_buf(mount->former,
                                 &(struct fuse_buf){.mem = buffer->mem, .size = size});
}

static void *worker_run(void *context);

/* False: the system refuses a thread. */
static bool workers_grow(struct mount *mount, uint32_t count)
{
    bool has_started = true;
    (void)pthread_mutex_lock(&mount->adding);
    while (has_started && mount->worker_count < count && !mount->closing) {
        struct mount_worker *worker = &mount->workers[mount->worker_count];
        worker->mount = mount;
        mount->running++;
        has_started = mount->worker_count < mount->settings.threads
                          ? thread_start(&worker->thread, "mount", worker_run, worker)
                          : thread_start_spare(&worker->thread, "mount", worker_run, worker);
        if (has_started)
            mount->worker_count++;
        else
            mount->running--;
    }
    (void)pthread_mutex_unlock(&mount->adding);
    return has_started;
}

static void *worker_run(void *context)
{
    struct mount_worker *worker = context;
    struct mount *mount = worker->mount;
    uint8_t *ours = request_buffers_take(&mount->buffers);
    struct fuse_buf buffer = {.mem = ours};
    sigset_t wake;
    (void)sigemptyset(&wake);
    (void)sigaddset(&wake, wake_signal());
    (void)pthread_sigmask(SIG_UNBLOCK, &wake, NULL);
    receiver_join(&mount->receivers, &worker->receiver);
    while (!fuse_session_exited(mount->session)) {
        receiver_begin(&worker->receiver);
        int received = fuse_session_receive_buf(mount->session, &buffer);
        if (received <= 0)
            receiver_got(&worker->receiver, &(struct device_mark){0});
        if (received == -EINTR || received == -EAGAIN)
            continue;
        if (received <= 0)
            break;
        request_look(worker, &buffer, (size_t)received);
        uint32_t busy = ++mount->busy;
        if (busy >= mount->worker_count && busy < mount->settings.threads_max)
            (void)workers_grow(mount, busy + 1);
        if (gate_passes(&mount->gate, mount->session, slice_from(buffer.mem, (size_t)received)))
            fuse_session_process_buf(mount->session, &buffer);
        mount->busy--;
    }
    receiver_leave(&worker->receiver);
    if (ours == NULL)
        free(buffer.mem);
    fuse_session_exit(mount->session);
    bool last = atomic_fetch_sub(&mount->running, 1) == 1;
    if (last && !atomic_load(&mount->closing) && mount->settings.ended != NULL)
        mount->settings.ended(mount->settings.context);
    atomic_store(&worker->ended, true);
    return NULL;
}

/* Workers take no signal but their own: the daemon's are for its control thread. */
static enum error workers_start(struct mount *mount, struct failure *failure)
{
    sigset_t all, before;
    struct sigaction action = {.sa_handler = on_wake};
    if (sigaction(wake_signal(), &action, NULL) != 0)
        return failure_at(failure, ERROR_UNKNOWN_SERVER, "sigaction");
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    mount->tree.receivers = &mount->receivers;
    enum error error = kinds_start(&mount->tree);
    if (error == ERROR_NONE && !workers_grow(mount, mount->settings.threads))
        error = ERROR_OUT_OF_THREADS;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return error == ERROR_NONE ? error : failure_at(failure, error, "start a mount thread");
}

/* A signal that comes just before a worker begins to wait is missed: it is sent until it helped. */
static void workers_join(struct mount *mount)
{
    fuse_session_exit(mount->session);
    for (uint32_t i = 0; i < mount->worker_count; i++) {
        struct mount_worker *worker = &mount->workers[i];
        while (!atomic_load(&worker->ended)) {
            (void)pthread_kill(worker->thread, wake_signal());
            struct timespec pause = {0, WAKE_INTERVAL_MS * 1000000L};
            (void)nanosleep(&pause, NULL);
        }
        (void)pthread_join(worker->thread, NULL);
        if (i >= mount->settings.threads)
            thread_spare_ended();
    }
    mount->worker_count = 0;
}

/* A session that takes the device over. */
static enum error session_open(struct mount *mount, int device, struct fuse_session **ret_session)
{
    char place[32], program[] = "topicfs", options[32];
    char *arguments[] = {program, options, NULL};
    /* libfuse carries allow_root and debug out in the session that answers. */
    const char *more = mount->settings.fuse_options;
    (void)snprintf(options, sizeof options, "-orw%s%s",
                   more != NULL && strstr(more, ",allow_root") != NULL ? ",allow_root" : "",
                   more != NULL && strstr(more, ",debug") != NULL ? ",debug" : "");
    struct fuse_args args = FUSE_ARGS_INIT(2, arguments);
    struct fuse_lowlevel_ops ops;
    ops_fill(&ops);
    (void)snprintf(place, sizeof place, "/dev/fd/%d", device);
    struct fuse_session *session = fuse_session_new(&args, &ops, sizeof ops, &mount->tree);
    fuse_opt_free_args(&args); /* libfuse has made its own of them. */
    if (session == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (fuse_session_mount(session, place) != 0) {
        fuse_session_destroy(session);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_session = session;
    return ERROR_NONE;
}

static void session_unmount(struct mount *mount)
{
    struct failure failure = {0};
    struct pollfd device = {.fd = fuse_session_fd(mount->session), .events = POLLIN};
    bool has_ended = poll(&device, 1, 0) == 1 && (device.revents & POLLERR); /* By umount(8). */
    fuse_session_destroy(mount->session);
    mount->session = NULL;
    if (!has_ended && mounter_unmount(mount->settings.mounter, &failure) != ERROR_NONE)
        report(REPORT_WARNING, "not_unmounted", "",
               "reason=\"%s\" lost=nothing do=\"fusermount3 -uz %s\"", failure.where,
               mount->settings.path);
}

/* libfuse has to hear the kernel's first request before any other, in each program. */
static void request_give(struct fuse_session *session, struct slice request)
{
    const struct fuse_buf buffer = {.mem = (void *)(uintptr_t)request.data, .size = request.size};
    fuse_session_process_buf(session, &buffer);
}

static enum error first_request_take(struct mount *mount, struct slice *ret_request,
                                     struct fuse_buf *buffer)
{
    int received = -EINTR;
    struct slice left = kept_first_request_left(mount->tree.kept);
    if (!slice_is_null(left)) {
        request_give(mount->session, left);
        *ret_request = left;
        return ERROR_NONE;
    }
    while (received == -EINTR || received == -EAGAIN)
        received = fuse_session_receive_buf(mount->session, buffer);
    if (received <= 0)
        return error_from_errno(received == 0 ? ENODEV : -received);
    fuse_session_process_buf(mount->session, buffer);
    *ret_request = slice_from(buffer->mem, (size_t)received);
    return ERROR_NONE;
}

/* The device that others have read from, before this program gets one of its own. Without memory
 * what was asked there ends with the mount. */
static void former_begin(struct mount *mount, struct slice first_request)
{
    int device = fcntl(fuse_session_fd(mount->session), F_DUPFD_CLOEXEC, 0);
    if (device < 0)
        return;
    if (session_open(mount, device, &mount->former) == ERROR_NONE)
        request_give(mount->former, first_request);
    else
        (void)close(device);
}

static void asked_give(void *context, uint8_t *request, size_t size)
{
    struct mount *mount = context;
    struct slice bytes = slice_from(request, size);
    struct device_mark mark = device_mark_of(bytes);
    struct open_file *abandoned = kept_file_of(mount->tree.kept, keeper_abandoned_file(bytes));
    if (abandoned != NULL && abandoned->is_writable && abandoned->ops->abandon != NULL)
        abandoned->ops->abandon(&mount->tree, abandoned);
    if (mark.opcode == 0) /* Its caller was stopped. */
        return;
    if (mark.request > mount->former_last)
        mount->former_last = mark.request;
    op_ask(mark.request, false);
    if (gate_passes(&mount->gate, mount->former, bytes))
        request_give(mount->former, bytes);
    op_ask(0, false);
}

/* A program that polls a file has to look again: this program would not notify it. */
static void poll_wake(void *context, uint64_t id, struct slice value)
{
    uint64_t handle;
    (void)id;
    if (value.size != sizeof handle)
        return;
    memcpy(&handle, value.data, sizeof handle);
    device_wake_poll(*(const int *)context, handle);
}

/* Goes on where the program before ended, and from now on the next one can. */
static enum error keep_begin(struct mount *mount, int asked, struct failure *failure)
{
    struct slice request;
    struct fuse_buf buffer = {.mem = NULL};
    struct tree *tree = &mount->tree;
    if (tree->kept == NULL) {
        mount_notifier_start(&mount->settings, tree);
        return mounter_keep(mount->settings.mounter, &(struct mount_keeping){.ledger = -1},
                            failure);
    }
    bool is_resumed = !slice_is_null(kept_first_request_left(tree->kept));
    int device = fuse_session_fd(mount->session);
    enum error error = first_request_take(mount, &request, &buffer);
    if (error == ERROR_NONE)
        error = request_buffers_init(&mount->buffers, mount->settings.threads_max);
    if (error == ERROR_NONE && is_resumed) {
        request_buffers_expect_writes(&mount->buffers);
        error = kinds_resume(tree);
    }
    if (error != ERROR_NONE) {
        free(buffer.mem); /* libfuse's own. */
        return failure_at(failure, error, "mount %s", mount->settings.path);
    }
    bool asks_again = device_can_ask_again(request);
    if (asked >= 0)
        former_begin(mount, request);
    bool can_keep = asks_again || device_clone(device);
    kept_first_request(tree->kept, request);
    if (is_resumed) {
        splice_resume(tree);
        ledger_left_each(kept_ledger(tree->kept), KEPT_POLL, poll_wake, &device);
    }
    mount_notifier_start(&mount->settings, tree);
    kinds_settle(tree); /* The request is gone with it. */
    free(buffer.mem);
    if (is_resumed && asks_again)
        device_ask_again(device);
    if (mount->former != NULL)
        keeper_asked_each(asked, asked_give, mount);
    struct stat root = {.st_mode = tree->root->class->mode, .st_gid = tree->gid};
    gate_show_owners(tree, &root);
    const struct mount_keeping keeping = {.ledger = ledger_file(kept_ledger(tree->kept)),
                                          .keep_ms = mount->settings.keep_ms,
                                          .asks_again = asks_again,
                                          .root_mode = root.st_mode,
                                          .uid = tree->uid,
                                          .gid = root.st_gid};
    struct failure why = {0};
    if (can_keep && mounter_keep(mount->settings.mounter, &keeping, &why) != ERROR_NONE)
        report(REPORT_WARNING, "mount_not_kept", "",
               "reason=\"%s\" lost=\"open files, when this program ends\"", why.where);
    return ERROR_NONE;
}

/* Takes the principals and what is kept over when there is no error. */
static enum error mount_new(const struct mount_settings *settings, struct principals *principals,
                            struct kept *kept, struct mount **ret_mount)
{
    struct mount *mount =
        memory_allocate(sizeof *mount + settings->threads_max * sizeof mount->workers[0]);
    if (mount == NULL)
        return ERROR_OUT_OF_MEMORY;
    mount->settings = *settings;
    mount->principals = principals;
    monitor_enter(settings->monitor);
    enum error error = kinds_init(&mount->tree, settings->monitor, settings->broker,
                                  &settings->options, &libfuse_ops);
    mount->tree.kept = mount->tree.inodes.kept = error == ERROR_NONE ? kept : NULL;
    mount->tree.inodes.life = kept_life(mount->tree.kept);
    if (error == ERROR_NONE) {
        if (settings->source != NULL)
            mount->tree.source = settings->source;
        guard_start(&mount->tree, principals, settings->broker->access != NULL);
        errors_keep(&mount->tree.errors, kept, "", SLICE_EMPTY);
    }
    monitor_leave(settings->monitor);
    if (error != ERROR_NONE) {
        memory_free(mount);
        return error;
    }
    (void)pthread_mutex_init(&mount->adding, NULL);
    receivers_init(&mount->receivers, wake_signal());
    gate_start(&mount->gate, &mount->tree, settings->admission);
    *ret_mount = mount;
    return ERROR_NONE;
}

static struct principals_file principals_file_of(const struct mount_settings *settings)
{
    static const char key[] = "topicfs.mount.principals.file";
    const struct config_set *config = settings->broker->static_config;
    const char *path = config_node_value(config, key, NULL);
    return (struct principals_file){.path = path != NULL && path[0] != '\0' ? path : NULL,
                                    .mark_directory = settings->data_directory,
                                    .is_deferred = settings->broker->access == NULL,
                                    .is_named = config_set_get(config, key) != NULL,
                                    .earlier_data = settings->earlier_data};
}

static enum error groups_start(const struct broker *broker, struct principals *principals)
{
    const struct config_set *config = broker->static_config;
    const struct members_options options = {
        .prefix = config_node_value(config, "topicfs.mount.groups.prefix", NULL),
        .refresh_ms = config_node_number(config, "topicfs.mount.groups.refresh.ms"),
        .wait_ms = MEMBERS_WAIT_MS};
    if (!config_node_boolean(config, "topicfs.mount.groups.enable"))
        return ERROR_NONE;
    return principals_read_groups(principals, &options);
}

enum error mount_open(const struct mount_settings *settings, struct mount **ret_mount,
                      struct failure *failure)
{
    ASSERT(settings->threads > 0);
    ASSERT(settings->threads <= settings->threads_max);
    struct mount *mount = NULL;
    struct principals *principals = NULL;
    struct kept *kept = NULL;
    struct mount_files files;
    enum error error = principals_new(principals_file_of(settings), NULL, &principals, failure);
    if (error == ERROR_NONE)
        error = groups_start(settings->broker, principals);
    if (error == ERROR_NONE)
        error = mount_device_open(settings, &files, &kept, failure);
    if (error != ERROR_NONE) {
        principals_free(principals);
        return error;
    }
    error = mount_new(settings, principals, kept, &mount);
    if (error == ERROR_NONE)
        error = session_open(mount, files.device, &mount->session);
    if (error != ERROR_NONE) {
        (void)close(files.device);
        if (files.asked >= 0)
            (void)close(files.asked);
        (void)mounter_unmount(settings->mounter, NULL);
        if (mount == NULL) {
            principals_free(principals);
            kept_free(kept);
        }
        mount_free(mount);
        return failure_at(failure, error, "mount %s", settings->path);
    }
    mount->tree.session = mount->session;
    error = keep_begin(mount, files.asked, failure);
    if (files.asked >= 0)
        (void)close(files.asked);
    if (error == ERROR_NONE)
        error = workers_start(mount, failure);
    if (error == ERROR_NONE) {
        *ret_mount = mount;
        return ERROR_NONE;
    }
    mount_close(mount);
    mount_free(mount);
    return error;
}

static bool waits_left(struct tree *tree, int64_t waited_ms)
{
    monitor_enter(tree->monitor);
    bool left = atomic_load(&tree->replies_deferred) > 0;
    list_each(struct op, op, &tree->parked, link) /* No next record is worth a long wait. */
        left = left || waited_ms < tree_can(tree)->follower_grace_ms || !op->is_interruptible;
    monitor_leave(tree->monitor);
    return left;
}

/* Whoever is answered from now on hears nothing of it. */
static void answers_drop(struct mount *mount)
{
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    ledger_freeze(kept_ledger(mount->tree.kept));
    if (nothing >= 0)
        (void)dup3(nothing, fuse_session_fd(mount->session), O_CLOEXEC);
    if (nothing >= 0 && mount->former != NULL)
        (void)dup3(nothing, fuse_session_fd(mount->former), O_CLOEXEC);
    if (nothing >= 0)
        (void)close(nothing);
}

static void mount_end(struct mount *mount, bool leaves)
{
    if (mount == NULL || mount->session == NULL)
        return;
    struct tree *tree = &mount->tree;
    leaves = leaves && tree->kept != NULL;
    (void)pthread_mutex_lock(&mount->adding);
    atomic_store(&mount->closing, true);
    (void)pthread_mutex_unlock(&mount->adding);
    kinds_stop(tree);
    workers_join(mount);
    if (!leaves)
        kinds_finish(tree);
    /* The next program may fail to start, and buffered records have been answered already. */
    bool is_in_haste = leaves && !kinds_have_buffered(tree);
    int64_t most_ms = tree_answer_wait_ms(tree, is_in_haste ? ANSWERS_WAIT_MS : TAILS_WAIT_MS);
    for (int64_t waited = 0; waited < most_ms && waits_left(tree, waited);
         waited += WAKE_INTERVAL_MS) {
        struct timespec pause = {0, WAKE_INTERVAL_MS * 1000000L};
        (void)nanosleep(&pause, NULL);
    }
    monitor_enter(tree->monitor);
    if (leaves) /* No op may end between the freeze of the store and the end of the answers. */
        answers_drop(mount);
    gate_stop(&mount->gate);
    op_cancel_all(tree);
    monitor_leave(tree->monitor); /* What was cancelled ends: it still looks at its open file. */
    while (atomic_load(&tree->replies_deferred) > 0)
        (void)sched_yield();
    monitor_enter(tree->monitor);
    kinds_close(tree);
    monitor_leave(tree->monitor);
    if (mount->former != NULL)
        fuse_session_destroy(mount->former);
    mount->former = NULL;
    if (!leaves) {
        session_unmount(mount);
        return;
    }
    fuse_session_destroy(mount->session);
    mount->session = NULL;
}

void mount_close(struct mount *mount)
{
    mount_end(mount, false);
}

void mount_leave(struct mount *mount)
{
    mount_end(mount, true);
}

bool mount_is_idle(const struct mount *mount)
{
    return mount == NULL ||
           atomic_load_explicit(&mount->tree.operations, memory_order_acquire) == 0;
}

void mount_free(struct mount *mount)
{
    if (mount == NULL)
        return;
    struct tree *tree = &mount->tree;
    ASSERT(mount->session == NULL);
    while (!mount_is_idle(mount)) {
        struct timespec pause = {0, WAKE_INTERVAL_MS * 1000000L};
        (void)nanosleep(&pause, NULL);
    }
    monitor_enter(tree->monitor);
    kinds_done(tree);
    monitor_leave(tree->monitor);
    kept_free(tree->kept);
    principals_free(mount->principals);
    receivers_done(&mount->receivers);
    request_buffers_done(&mount->buffers);
    memory_free(mount);
}
