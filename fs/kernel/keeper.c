/* SPDX-License-Identifier: Apache-2.0 */
/* One question and one answer for each connection. */
#include "fs/kernel/keeper.h"

#include "base/memory.h"
#include "fs/kernel/device.h"
#include "fs/kernel/mount_point.h"
#include "fs/process/parcel.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum {
    KEEPER_VERSION = 1,
    ANSWER_WAIT_SECONDS = 2,
    LAST_ANSWERS_MS = 20,
    LAST_ANSWERS_MAX = 10000,
    WAITING_MAX = 1024,          /* Requests that were read and wait for the next node, */
    ASKED_BYTES_MAX = 256 << 20, /* and how much they may be. */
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
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (const char *at = path; *at != '\0'; at++)
        hash = (hash ^ (uint8_t)*at) * UINT64_C(0x100000001b3);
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

/* Requests that were read here: their callers can still be stopped. */
struct waiting {
    int error; /* What those that are read now hear when no node comes. */
    size_t count;
    struct {
        uint64_t answer_to;
        int error;
        off_t place; /* In keeper->asked; -1: the kernel asks again. */
    } each[WAITING_MAX];
};

/* A request that goes to the next node as it was read: its size, then its bytes. -1: no room. */
static off_t request_store(struct keeper *keeper, const uint8_t *request, uint32_t size)
{
    if (keeper->asked < 0)
        keeper->asked = memfd_create("topicfs-asked", MFD_CLOEXEC);
    off_t place = keeper->asked < 0 ? -1 : lseek(keeper->asked, 0, SEEK_END);
    if (place < 0 || place > ASKED_BYTES_MAX ||
        write(keeper->asked, &size, sizeof size) != (ssize_t)sizeof size ||
        write(keeper->asked, request, size) != (ssize_t)size)
        return -1;
    return place;
}

/* Its caller was stopped before anybody has begun with it. */
static void waiting_stop(struct waiting *waiting, const struct keeper *keeper, uint64_t answer_to)
{
    static const uint32_t nothing = 0;
    for (size_t i = 0; i < waiting->count; i++) {
        if (waiting->each[i].answer_to != answer_to)
            continue;
        if (waiting->each[i].place >= 0)
            (void)!pwrite(keeper->asked, &nothing, sizeof nothing,
                          waiting->each[i].place + (off_t)sizeof(uint32_t) + DEVICE_OPCODE_PLACE);
        waiting->each[i] = waiting->each[--waiting->count];
        device_answer_error(keeper->device, answer_to, EINTR);
        return;
    }
}

/* Nobody has come for them. Whoever hears that may ask something else at once: he is told the same,
 * and not that his request was cut short when the device was closed. */
static void waiting_end(const struct waiting *waiting, int device, uint8_t *buffer)
{
    struct pollfd asked = {.fd = device, .events = POLLIN};
    for (size_t i = 0; i < waiting->count; i++)
        device_answer_error(device, waiting->each[i].answer_to, waiting->each[i].error);
    for (int i = 0; i < LAST_ANSWERS_MAX && poll(&asked, 1, LAST_ANSWERS_MS) == 1; i++) {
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

/* Everything but looks at the root waits for the next node. */
static void request_read(struct keeper *keeper, uint8_t *buffer, struct waiting *waiting)
{
    ssize_t got = read(keeper->device, buffer, DEVICE_REQUEST_BYTES_MAX);
    struct device_mark mark = device_mark_of(slice_from(buffer, got < 0 ? 0 : (size_t)got));
    if (device_mark_wants_root(&mark)) {
        device_answer_root(keeper->device, mark.answer_to, keeper->root_mode, keeper->uid,
                           keeper->gid);
    } else if (mark.interrupts != 0) {
        waiting_stop(waiting, keeper, mark.interrupts);
    } else if (mark.opcode != 0) {
        off_t place = keeper->asks_again ? -1 : request_store(keeper, buffer, (uint32_t)got);
        if (waiting->count == WAITING_MAX || (!keeper->asks_again && place < 0)) {
            device_answer_error(keeper->device, mark.answer_to, EAGAIN);
            return;
        }
        waiting->each[waiting->count].place = place;
        waiting->each[waiting->count].error = waiting->error;
        waiting->each[waiting->count++].answer_to = mark.answer_to;
    }
}

static int64_t now_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Whoever waits until the node's output has ended does not wait for this process. */
static void let_output_go(void)
{
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int standard = STDIN_FILENO; nothing >= 0 && standard <= STDERR_FILENO; standard++)
        (void)dup2(nothing, standard);
    if (nothing > STDERR_FILENO)
        (void)close(nothing);
}

void keeper_wait(struct keeper *keeper)
{
    /* First come those that the node was asked and has not read. */
    struct waiting waiting = {.error = ECONNABORTED};
    uint8_t *buffer = memory_allocate_raw(DEVICE_REQUEST_BYTES_MAX);
    int64_t deadline_ms = now_ms() + keeper->keep_ms, left_ms;
    let_output_go();
    while ((left_ms = deadline_ms - now_ms()) > 0) {
        struct pollfd files[2] = {{.fd = keeper->listener, .events = POLLIN},
                                  {.fd = keeper->device, .events = buffer == NULL ? 0 : POLLIN}};
        int most_ms = left_ms < INT_MAX ? (int)left_ms : INT_MAX;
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

bool keeper_look(const char *path)
{
    struct answer answer;
    int files[PARCEL_FILES_MAX];
    struct question question = {.version = KEEPER_VERSION, .only_looks = true};
    (void)snprintf(question.wanted.path, sizeof question.wanted.path, "%s", path);
    return ask(&question, &answer, files) && answer.kind == ANSWER_KEPT;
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
