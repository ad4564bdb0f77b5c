/* SPDX-License-Identifier: Apache-2.0 */
/* Forking, and what a process inherits and must not keep. */
#include "fs/process/companion.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { COMPANION_SOCKET = 3 /* After the standard ones the only file of the process. */ };
enum { KILL_WAIT_MS = 250 };

/* Signals that end the node's process group are the node's to obey: it still needs the process. */
static _Noreturn void companion_run(int socket, const char *name,
                                    void (*run)(int socket, const void *context),
                                    const void *context)
{
    static const int ignored[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP, SIGUSR1, SIGUSR2};
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        (void)signal(ignored[i], SIG_IGN);
    (void)prctl(PR_SET_NAME, name);
    (void)!chdir("/");
    if (socket != COMPANION_SOCKET)
        (void)dup2(socket, COMPANION_SOCKET);
    (void)close_range(COMPANION_SOCKET + 1, ~0U, 0); /* The lock of the data directory, for one. */
    run(COMPANION_SOCKET, context);
    _exit(0);
}

enum error companion_start(struct companion *companion, const char *name,
                           void (*run)(int socket, const void *context), const void *context,
                           struct failure *failure)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return failure_because(failure, error_from_errno(errno), "start %s: %s", name,
                               strerror(errno));
    (void)fflush(NULL);
    pid_t process = fork();
    if (process == 0)
        companion_run(ends[1], name, run, context);
    int refused = errno;
    (void)close(ends[1]);
    if (process < 0) {
        (void)close(ends[0]);
        if (refused == EAGAIN)
            return failure_at(failure, ERROR_OUT_OF_THREADS, "start %s", name);
        return failure_because(failure, error_from_errno(refused), "start %s: %s", name,
                               strerror(refused));
    }
    *companion = (struct companion){process, ends[0]};
    return ERROR_NONE;
}

void companion_end(struct companion *companion)
{
    (void)close(companion->socket);
    while (waitpid(companion->process, NULL, 0) < 0 && errno == EINTR)
        continue;
}

void companion_kill(struct companion *companion)
{
    struct pollfd hang_up = {.fd = companion->socket};
    (void)kill(companion->process, SIGKILL);
    int ready;
    do
        ready = poll(&hang_up, 1, KILL_WAIT_MS);
    while (ready < 0 && errno == EINTR);
    if (ready == 1)
        companion_end(companion);
    else
        companion_leave(companion);
}

void companion_leave(struct companion *companion)
{
    (void)close(companion->socket);
}

void companion_output_close(void)
{
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int standard = STDIN_FILENO; nothing >= 0 && standard <= STDERR_FILENO; standard++)
        (void)dup2(nothing, standard);
    if (nothing > STDERR_FILENO)
        (void)close(nothing);
}
