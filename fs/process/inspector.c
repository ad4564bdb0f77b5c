/* SPDX-License-Identifier: Apache-2.0 */
/* Both sides of the socket between the node and the inspector. One question is out at a time. */
#include "fs/process/inspector.h"

#include "base/assertion.h"
#include "base/clock.h"
#include "base/crash.h"
#include "base/report.h"
#include "fs/process/capabilities.h"
#include "fs/process/companion.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <seccomp.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { ANSWER_WAIT_MS = 2000 };

/* The files belong to their user alone, and the kernel also checks the right to trace. */
#define INSPECTOR_CAPABILITIES (CAPABILITY(CAP_SYS_PTRACE) | CAPABILITY(CAP_DAC_READ_SEARCH))

/* ---- in the inspector ---- */

/* Returns 0 or a negative errno, as libseccomp does. */
static int filter_fill(scmp_filter_ctx filter, int socket)
{
    /* The calls for memory are for builds with a sanitizer. */
    static const int allowed[] = {
        SCMP_SYS(read),       SCMP_SYS(getdents64),      SCMP_SYS(close),
        SCMP_SYS(exit_group), SCMP_SYS(sigaltstack),     SCMP_SYS(mmap),
        SCMP_SYS(munmap),     SCMP_SYS(restart_syscall), SCMP_SYS(name_to_handle_at),
        SCMP_SYS(readlinkat)};
    const scmp_datum_t changing = O_ACCMODE | O_CREAT | O_TRUNC;
    int status = seccomp_attr_set(filter, SCMP_FLTATR_API_SYSRAWRC, 1);
    for (size_t i = 0; status == 0 && i < sizeof allowed / sizeof allowed[0]; i++)
        status = seccomp_rule_add(filter, SCMP_ACT_ALLOW, allowed[i], 0);
    if (status == 0)
        status = seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(openat), 1,
                                  SCMP_CMP(2, SCMP_CMP_MASKED_EQ, changing, O_RDONLY));
    if (status == 0)
        status = seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(write), 2,
                                  SCMP_CMP(0, SCMP_CMP_EQ, (scmp_datum_t)socket, 0),
                                  SCMP_CMP(2, SCMP_CMP_EQ, 1, 0));
    return status;
}

int inspector_confine(int socket)
{
    crash_handler_remove();
    (void)close_range(STDIN_FILENO, STDERR_FILENO, 0);
    if (!capabilities_keep(INSPECTOR_CAPABILITIES) || prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) != 0)
        return errno;
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));
    if (filter == NULL)
        return ENOMEM;
    int status = filter_fill(filter, socket);
    if (status == 0)
        status = seccomp_load(filter); /* It sets no_new_privs too. */
    seccomp_release(filter);
    return -status;
}

/* The inspector's first byte says whether it is confined. If not, it answers nothing. */
static void inspector_run(int socket, const void *context)
{
    struct proc_question question;
    uint8_t byte = (uint8_t)inspector_confine(socket);
    (void)context;
    if (write(socket, &byte, 1) != 1 || byte != 0)
        return;
    while (read(socket, &question, sizeof question) == sizeof question) {
        byte = (uint8_t)proc_answer(&question);
        if (write(socket, &byte, 1) != 1)
            return;
    }
}

/* ---- in the node ---- */

enum inspector_state { INSPECTOR_NONE, INSPECTOR_READY, INSPECTOR_LATE, INSPECTOR_LOST };

static struct {
    pthread_mutex_t lock;
    enum inspector_state state;
    struct companion process;
} inspector = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void inspector_fail(enum inspector_state state, const char *reason)
{
    inspector.state = state;
    report(REPORT_WARNING, "inspector_failed", "",
           "reason=\"%s\" lost=\"cp -r of a saved topic fails, and some values are stored after "
           "their close\" do=\"restart the node if this lasts\"",
           reason);
}

/* Signals do not prolong the wait: a worker gets one every few milliseconds when the node stops. */
static bool byte_wait(int64_t most_ms)
{
    struct pollfd answer = {.fd = inspector.process.socket, .events = POLLIN};
    int64_t deadline_ms = clock_now_ms() + most_ms;
    do {
        if (poll(&answer, 1, (int)most_ms) == 1)
            return true;
        most_ms = deadline_ms - clock_now_ms();
    } while (most_ms > 0);
    return false;
}

/* Waits for the next byte, unless the inspector is late with it already. */
static bool byte_receive(uint8_t *ret_byte)
{
    bool is_late = inspector.state == INSPECTOR_LATE;
    if (!byte_wait(is_late ? 0 : ANSWER_WAIT_MS)) {
        if (!is_late)
            inspector_fail(INSPECTOR_LATE, "topicfs-inspect does not answer");
        return false;
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): the byte is there. */
    if (recv(inspector.process.socket, ret_byte, 1, MSG_DONTWAIT) != 1) {
        inspector_fail(INSPECTOR_LOST, "topicfs-inspect has ended");
        return false;
    }
    inspector.state = INSPECTOR_READY;
    return true;
}

static enum error process_start(struct failure *failure)
{
    uint8_t refusal;
    enum error error =
        companion_start(&inspector.process, "topicfs-inspect", inspector_run, NULL, failure);
    if (error != ERROR_NONE)
        return error;
    inspector.state = INSPECTOR_READY;
    if (byte_receive(&refusal) && refusal != 0) {
        char reason[128];
        (void)snprintf(reason, sizeof reason, "topicfs-inspect cannot be confined: %s",
                       strerror(refusal));
        inspector_fail(INSPECTOR_LOST, reason);
    }
    return ERROR_NONE;
}

enum error inspector_start(bool is_needed, struct failure *failure)
{
    ASSERT(inspector.state == INSPECTOR_NONE);
    if (!capabilities_have(CAPABILITY(CAP_SYS_PTRACE)))
        return ERROR_NONE;
    enum error error = is_needed ? process_start(failure) : ERROR_NONE;
    if (error == ERROR_NONE && !capabilities_keep(~INSPECTOR_CAPABILITIES))
        return failure_because(failure, ERROR_NOT_PERMITTED, "drop privileges: %s",
                               strerror(errno));
    return error;
}

void inspector_stop(void)
{
    if (inspector.state == INSPECTOR_NONE)
        return;
    companion_kill(&inspector.process); /* It may be stopped, or wait in /proc. */
    inspector.state = INSPECTOR_NONE;
}

void inspector_forget(void)
{
    inspector.state = INSPECTOR_NONE;
}

/* Under the lock. False: there is no answer. */
static bool exchange(const struct proc_question *question, uint8_t *ret_verdict)
{
    if (inspector.state == INSPECTOR_LATE)
        (void)byte_receive(ret_verdict); /* The answer to an earlier question is dropped. */
    if (inspector.state != INSPECTOR_READY)
        return false;
    if (send(inspector.process.socket, question, sizeof *question, MSG_NOSIGNAL | MSG_DONTWAIT) >=
        0)
        return byte_receive(ret_verdict);
    if (errno == EPIPE || errno == ECONNRESET)
        inspector_fail(INSPECTOR_LOST, "topicfs-inspect has ended");
    return false;
}

enum proc_verdict inspector_ask(const struct proc_question *question)
{
    uint8_t verdict;
    if (question->thread <= 0)
        return PROC_UNKNOWN;
    (void)pthread_mutex_lock(&inspector.lock);
    bool is_answered = exchange(question, &verdict);
    (void)pthread_mutex_unlock(&inspector.lock);
    return is_answered ? (enum proc_verdict)verdict : proc_answer(question);
}
