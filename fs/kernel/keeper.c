/* SPDX-License-Identifier: Apache-2.0 */
/* One question and one answer for each connection. */
#include "fs/kernel/keeper.h"

#include "base/array.h"
#include "base/clock.h"
#include "base/hash.h"
#include "base/memory.h"
#include "fs/kernel/device.h"
#include "fs/kernel/mount_point.h"
#include "fs/process/companion.h"
#include "fs/process/inspector.h"
#include "fs/process/parcel.h"
#include "fs/process/writer.h"
#include "fs/tree/kept.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum {
    KEEPER_VERSION = 1,
    ANSWER_WAIT_SECONDS = 2,
    LAST_ANSWERS_MS = 20,
    /* Well below ANSWER_WAIT_SECONDS. A node that gives up waiting mounts anew, and the unmount
     * after the last answers would take its mount away. */
    LAST_ANSWERS_MAX_MS = 500,
    SIGNALS_LOOK_MS = 200,
    ASKED_BYTES_MAX = 256 << 20, /* Bounds the requests stored for the next node. */
};

struct question {
    uint32_t version;
    bool only_looks;
    struct kept_mount wanted;
};

enum answer_kind { ANSWER_SERVED, ANSWER_KEPT, ANSWER_TAKEN };

struct answer {
    enum answer_kind kind;
    char point[PATH_MAX];
};

/* ---- the socket ---- */

/* An address without a file: it goes with the process, whatever ends that. */
static socklen_t address_of(const char *path, struct sockaddr_un *ret_address)
{
    uint64_t hash = fnv_add(FNV_START, slice_of(path));
    *ret_address = (struct sockaddr_un){.sun_family = AF_UNIX};
    int size = snprintf(ret_address->sun_path + 1, sizeof ret_address->sun_path - 1,
                        "topicfs-mount/%016llx", (unsigned long long)hash);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)size);
}

/* Whoever has the device has all that the mount shows and is told. */
static bool is_trusted(int socket)
{
    struct ucred other;
    socklen_t size = sizeof other;
    return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &other, &size) == 0 &&
           (other.uid == 0 || other.uid == geteuid());
}

static void wait_no_longer(int socket)
{
    const struct timeval most = {.tv_sec = ANSWER_WAIT_SECONDS};
    (void)setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &most, sizeof most);
}

int keeper_listen(const char *path)
{
    struct sockaddr_un address;
    socklen_t size = address_of(path, &address);
    int listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (listener >= 0 && bind(listener, (const struct sockaddr *)&address, size) == 0 &&
        listen(listener, 4) == 0)
        return listener;
    if (listener >= 0)
        (void)close(listener);
    return -1;
}

/* ---- keeping ---- */

/* The next question, of somebody who may ask; -1: none. */
static int question_take(const struct keeper *keeper, struct question *ret_question)
{
    int files[PARCEL_FILES_MAX];
    int asker = accept4(keeper->listener, NULL, NULL, SOCK_CLOEXEC);
    if (asker < 0)
        return -1;
    wait_no_longer(asker);
    if (is_trusted(asker) && parcel_receive(asker, ret_question, sizeof *ret_question, files) &&
        ret_question->version == KEEPER_VERSION)
        return asker;
    (void)close(asker);
    return -1;
}

/* With what is kept, when it is taken. */
static void answer(const struct keeper *keeper, int asker, enum answer_kind kind)
{
    bool gives = kind == ANSWER_TAKEN;
    const int files[PARCEL_FILES_MAX] = {gives ? keeper->device : -1, gives ? keeper->ledger : -1,
                                         gives ? keeper->asked : -1};
    struct answer answer = {.kind = kind};
    (void)snprintf(answer.point, sizeof answer.point, "%s", gives ? keeper->point : "");
    (void)parcel_send(asker, &answer, sizeof answer, files);
    (void)close(asker);
}

void keeper_decline(const struct keeper *keeper)
{
    struct question question;
    int asker = question_take(keeper, &question);
    if (asker >= 0)
        answer(keeper, asker, ANSWER_SERVED);
}

static bool is_same(const struct kept_mount *a, const struct kept_mount *b)
{
    return strcmp(a->path, b->path) == 0 && a->allow_other == b->allow_other &&
           a->read_only == b->read_only && a->data_device == b->data_device &&
           a->data_inode == b->data_inode;
}

/* A request that was read here and waits for the next node. */
struct held {
    struct device_mark mark;
    int error;         /* The answer if no node comes. */
    off_t place;       /* In keeper->asked; -1: the kernel asks again. */
    bool is_signalled; /* The kernel reports only the first signal: later ones are polled for. */
};

/* Each entry stands for a thread that waits or a file that was closed, which bounds the count. */
struct waiting {
    int error; /* For the requests that are read from now on. */
    struct held *each;
    size_t count, capacity;
    int64_t look_ms; /* When the signalled callers are looked at next; INT64_MAX: there are none. */
    struct ledger *ledger; /* Only read. NULL until a close needs it. */
};

/* Appends a request for the next node: its size, then its bytes. -1: no room, and nothing stays. */
static off_t request_store(struct keeper *keeper, struct slice request)
{
    uint32_t size = (uint32_t)request.size;
    if (keeper->asked < 0)
        keeper->asked = memfd_create("topicfs-asked", MFD_CLOEXEC);
    off_t place = keeper->asked < 0 ? -1 : lseek(keeper->asked, 0, SEEK_END);
    if (place < 0 || place > ASKED_BYTES_MAX)
        return -1;
    if (write(keeper->asked, &size, sizeof size) == (ssize_t)sizeof size &&
        write(keeper->asked, request.data, size) == (ssize_t)size)
        return place;
    (void)!ftruncate(keeper->asked, place);
    return -1;
}

/* False: there is no room, and the request is not stored. */
static bool waiting_add(struct waiting *waiting, struct keeper *keeper,
                        const struct device_mark *mark, struct slice request)
{
    struct held held = {.mark = *mark, .error = waiting->error, .place = -1};
    if (!array_room(waiting->each, waiting->capacity, waiting->count, 1))
        return false;
    if (!keeper->asks_again) {
        held.place = request_store(keeper, request);
        if (held.place < 0)
            return false;
    }
    waiting->each[waiting->count++] = held;
    return true;
}

/* The rule of a running node. But the last node may have carried out a request that is asked
 * again, and a caller that survives its signal would retry it. */
static bool caller_is_stopped(const struct device_mark *mark)
{
    return mark->is_again && !device_mark_only_reads(mark) ? writer_is_ending(mark->thread)
                                                           : writer_is_stopped(mark->thread);
}

/* Answers the request with EINTR if its caller is being stopped. No node gets it then. */
static bool waiting_stop(struct waiting *waiting, const struct keeper *keeper, struct held *held)
{
    static const uint32_t nothing = 0;
    if (!caller_is_stopped(&held->mark)) {
        if (waiting->look_ms == INT64_MAX)
            waiting->look_ms = clock_now_ms() + SIGNALS_LOOK_MS;
        return false;
    }
    if (held->place >= 0)
        (void)!pwrite(keeper->asked, &nothing, sizeof nothing,
                      held->place + (off_t)sizeof(uint32_t) + DEVICE_OPCODE_PLACE);
    device_answer_error(keeper->device, held->mark.answer_to, EINTR);
    *held = waiting->each[--waiting->count];
    return true;
}

static void waiting_interrupt(struct waiting *waiting, struct keeper *keeper, uint64_t answer_to,
                              struct slice interrupt)
{
    for (size_t i = 0; i < waiting->count; i++) {
        struct held *held = &waiting->each[i];
        if (held->mark.answer_to != answer_to)
            continue;
        held->is_signalled = true;
        /* The next node must know of the signal. A kernel that asks again reports it again. */
        if (!waiting_stop(waiting, keeper, held) && !keeper->asks_again)
            (void)request_store(keeper, interrupt);
        return;
    }
}

static void waiting_look(struct waiting *waiting, const struct keeper *keeper)
{
    waiting->look_ms = INT64_MAX;
    for (size_t i = waiting->count; i-- > 0;) {
        if (waiting->each[i].is_signalled)
            (void)waiting_stop(waiting, keeper, &waiting->each[i]);
    }
}

/* Nobody has come for them. Whoever hears that may ask something else at once: he is told the same,
 * and not that his request was cut short when the device was closed. */
static void waiting_end(const struct waiting *waiting, int device, uint8_t *buffer)
{
    struct pollfd asked = {.fd = device, .events = POLLIN};
    for (size_t i = 0; i < waiting->count; i++)
        device_answer_error(device, waiting->each[i].mark.answer_to, waiting->each[i].error);
    int64_t end_ms = clock_now_ms() + LAST_ANSWERS_MAX_MS;
    while (clock_now_ms() < end_ms && poll(&asked, 1, LAST_ANSWERS_MS) == 1) {
        ssize_t got = read(device, buffer, DEVICE_REQUEST_BYTES_MAX);
        if (got <= 0)
            return; /* Unmounted. */
        device_answer_error(device, device_mark_of(slice_from(buffer, (size_t)got)).answer_to,
                            ENOTCONN);
    }
}

/* The user may have unmounted it already, and mounted something else there. */
static void unmount(const struct keeper *keeper)
{
    if (!mount_point_is_vacated(keeper->point))
        (void)mount_point_detach(keeper->point);
}

/* True: nothing is kept any more. */
static bool question_answer(struct keeper *keeper, const struct waiting *waiting, uint8_t *buffer)
{
    struct question question;
    int asker = question_take(keeper, &question);
    if (asker < 0)
        return false;
    if (question.only_looks) {
        answer(keeper, asker, ANSWER_KEPT);
        return false;
    }
    (void)close(keeper->listener); /* The next mounter takes the name. */
    keeper->listener = -1;
    if (is_same(&question.wanted, &keeper->mount)) {
        answer(keeper, asker, ANSWER_TAKEN);
        return true;
    }
    if (buffer != NULL)
        waiting_end(waiting, keeper->device, buffer);
    unmount(keeper); /* He sees what came of it. */
    (void)close(asker);
    return true;
}

static struct slice file_value(const struct keeper *keeper, struct waiting *waiting,
                               enum kept_kind kind, uint64_t file)
{
    int copy = waiting->ledger == NULL ? fcntl(keeper->ledger, F_DUPFD_CLOEXEC, 0) : -1;
    if (copy >= 0 && ledger_new(copy, &waiting->ledger) != ERROR_NONE)
        (void)close(copy);
    return waiting->ledger == NULL ? SLICE_NULL
                                   : ledger_left(waiting->ledger, (struct ledger_key){kind, file});
}

/* Tells the next node not to store what a killed process has left unfinished. */
static bool abandoned_store(struct keeper *keeper, const struct device_mark *mark)
{
    return request_store(keeper, slice_from(&mark->flushed_file, sizeof mark->flushed_file)) >= 0;
}

/* True: the request is a close that need not wait for the next node. */
static bool close_settle(struct keeper *keeper, struct waiting *waiting,
                         const struct device_mark *mark)
{
    struct kept_file file;
    struct kept_behind behind;
    pid_t writer = 0;
    if (mark->flushed_file == 0 ||
        file_value(keeper, waiting, KEPT_RANGE_LOCKS, mark->lock_owner).size > 0)
        return false;
    (void)kept_read(file_value(keeper, waiting, KEPT_FILE, mark->flushed_file), &file, sizeof file);
    struct slice saved = file_value(keeper, waiting, KEPT_WRITER, mark->flushed_file);
    if (saved.size == sizeof writer)
        memcpy(&writer, saved.data, sizeof writer);
    (void)kept_read(file_value(keeper, waiting, KEPT_BEHIND, mark->flushed_file), &behind,
                    sizeof behind);
    if (kept_behind_holds_close(&behind, file.opener, mark->thread))
        return false;
    bool may_check_line = file.buffered_inode != 0 &&
                          file_value(keeper, waiting, KEPT_LINE, mark->flushed_file).size > 0;
    if (file.skips_flush && !may_check_line)
        return !writer_abandons(mark->thread, file.opener, writer) || abandoned_store(keeper, mark);
    if (writer_is_killed(mark->thread))
        return abandoned_store(keeper, mark);
    /* Each command of a script closes the files that it has inherited. If that waited, a script
     * with an open file could not start the next node. A later close, or the release, stores the
     * value. But the last node may have begun to store it for a close that is asked again. */
    return !mark->is_again && writer_is_other_process(mark->thread, file.opener) &&
           (writer_is_other_process(mark->thread, writer) || !writer_is_well(writer));
}

/* Everything but looks at the root and some closes waits for the next node. */
static void request_read(struct keeper *keeper, uint8_t *buffer, struct waiting *waiting)
{
    ssize_t got = read(keeper->device, buffer, DEVICE_REQUEST_BYTES_MAX);
    struct slice request = slice_from(buffer, got < 0 ? 0 : (size_t)got);
    struct device_mark mark = device_mark_of(request);
    if (mark.opcode == 0)
        return;
    if (device_mark_wants_root(&mark)) {
        device_answer_root(keeper->device, mark.answer_to, keeper->root_mode, keeper->uid,
                           keeper->gid);
    } else if (mark.interrupts != 0) {
        waiting_interrupt(waiting, keeper, mark.interrupts, request);
    } else if (close_settle(keeper, waiting, &mark)) {
        device_answer_error(keeper->device, mark.answer_to, 0);
    } else if (!device_mark_has_answer(&mark)) {
        if (!keeper->asks_again)
            (void)request_store(keeper, request);
    } else if (!waiting_add(waiting, keeper, &mark, request) && !mark.is_again) {
        /* One that the last node may have carried out is never refused: the next node gets it. */
        device_answer_error(keeper->device, mark.answer_to, EAGAIN);
    }
}

void keeper_wait(struct keeper *keeper)
{
    /* First come those that the node was asked and has not read. */
    struct waiting waiting = {.error = ECONNABORTED, .look_ms = INT64_MAX};
    uint8_t *buffer = memory_allocate_raw(DEVICE_REQUEST_BYTES_MAX);
    int64_t deadline_ms = clock_now_ms() + keeper->keep_ms, left_ms;
    companion_output_close();
    inspector_forget();
    /* The callers of requests that the node has read can only be stopped if those are read here. */
    if (keeper->asks_again)
        device_ask_again(keeper->device);
    while ((left_ms = deadline_ms - clock_now_ms()) > 0) {
        if (clock_now_ms() >= waiting.look_ms)
            waiting_look(&waiting, keeper);
        struct pollfd files[2] = {{.fd = keeper->listener, .events = POLLIN},
                                  {.fd = keeper->device, .events = buffer == NULL ? 0 : POLLIN}};
        int most_ms = left_ms < INT_MAX ? (int)left_ms : INT_MAX;
        if (waiting.look_ms != INT64_MAX && most_ms > SIGNALS_LOOK_MS)
            most_ms = SIGNALS_LOOK_MS;
        int ready = poll(files, 2, waiting.error == ECONNABORTED ? 0 : most_ms);
        if (ready == 0)
            waiting.error = ENOTCONN;
        if (ready <= 0)
            continue;
        if (files[1].revents & (POLLERR | POLLHUP | POLLNVAL))
            break; /* Unmounted. */
        if (files[1].revents & POLLIN)
            request_read(keeper, buffer, &waiting);
        if ((files[0].revents & POLLIN) && question_answer(keeper, &waiting, buffer))
            break;
    }
    if (left_ms <= 0 && buffer != NULL)
        waiting_end(&waiting, keeper->device, buffer);
    if (left_ms <= 0 && keeper->unmounts)
        unmount(keeper);
    ledger_free(waiting.ledger);
    memory_free(waiting.each);
    memory_free(buffer);
}

/* ---- the next node ---- */

static bool ask(const struct question *question, struct answer *ret_answer,
                int ret_files[PARCEL_FILES_MAX])
{
    struct sockaddr_un address;
    socklen_t size = address_of(question->wanted.path, &address);
    int keeper = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    bool answered = false;
    if (keeper < 0)
        return false;
    wait_no_longer(keeper);
    if (connect(keeper, (const struct sockaddr *)&address, size) == 0 && is_trusted(keeper))
        answered = parcel_send(keeper, question, sizeof *question, (const int[]){-1, -1, -1}) &&
                   parcel_receive(keeper, ret_answer, sizeof *ret_answer, ret_files);
    (void)close(keeper);
    return answered;
}

static bool answers_with(const char *path, enum answer_kind kind)
{
    struct answer answer;
    int files[PARCEL_FILES_MAX];
    struct question question = {.version = KEEPER_VERSION, .only_looks = true};
    (void)snprintf(question.wanted.path, sizeof question.wanted.path, "%s", path);
    return ask(&question, &answer, files) && answer.kind == kind;
}

bool keeper_look(const char *path)
{
    return answers_with(path, ANSWER_KEPT);
}

bool keeper_has_node(const char *path)
{
    return answers_with(path, ANSWER_SERVED);
}

/* The kernel answers this from memory. */
static bool device_find(int directory, const char *path, struct statx *ret_status)
{
    return statx(directory, path, AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, ret_status) == 0;
}

void keeper_inherited_close(const char *path)
{
    struct statx mount, status;
    bool is_mounted =
        device_find(AT_FDCWD, path, &mount) && (mount.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
    DIR *files = is_mounted ? opendir("/proc/self/fd") : NULL;
    if (files == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(files)) != NULL;) {
        int file = (int)strtol(entry->d_name, NULL, 10);
        if (file > STDERR_FILENO && device_find(file, "", &status) &&
            status.stx_dev_major == mount.stx_dev_major &&
            status.stx_dev_minor == mount.stx_dev_minor)
            (void)close(file);
    }
    (void)closedir(files);
}

bool keeper_take(const struct kept_mount *wanted, struct keeper *ret_keeper,
                 char ret_point[PATH_MAX])
{
    struct answer answer;
    int files[PARCEL_FILES_MAX];
    const struct question question = {.version = KEEPER_VERSION, .wanted = *wanted};
    if (!ask(&question, &answer, files) || answer.kind != ANSWER_TAKEN)
        return false;
    ret_keeper->device = files[0];
    ret_keeper->ledger = files[1];
    ret_keeper->asked = files[2];
    memcpy(ret_point, answer.point, PATH_MAX);
    return true;
}

uint64_t keeper_abandoned_file(struct slice request)
{
    uint64_t file = 0;
    if (request.size == sizeof file)
        memcpy(&file, request.data, sizeof file);
    return file;
}

void keeper_asked_each(int asked, void (*each)(void *context, uint8_t *request, size_t size),
                       void *context)
{
    uint32_t size;
    uint8_t *request = memory_allocate_raw(DEVICE_REQUEST_BYTES_MAX);
    for (off_t at = 0; request != NULL && pread(asked, &size, sizeof size, at) == sizeof size &&
                       size <= DEVICE_REQUEST_BYTES_MAX;
         at += (off_t)sizeof size + size) {
        if (pread(asked, request, size, at + (off_t)sizeof size) != (ssize_t)size)
            break;
        each(context, request, size);
    }
    memory_free(request);
}
