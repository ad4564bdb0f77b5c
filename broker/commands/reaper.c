/* SPDX-License-Identifier: Apache-2.0 */
/* Pid 1: one loop over sigwaitinfo(2). */
#include "commands/reaper.h"

#include "fs/process/capabilities.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { STATUS_OF_SIGNAL = 128 /* Plus its number, as in a shell. */ };

static int exit_status_of(int status)
{
    if (WIFEXITED(status))
        return WEXITSTATUS(status);
    /* The node handles these two from before it opens its data until it has closed them. */
    int number = WTERMSIG(status);
    if (number == SIGTERM || number == SIGINT)
        return EXIT_SUCCESS;
    (void)fprintf(stderr, "topicfs: the node was ended by signal %d%s\n", number,
                  number == SIGKILL ? "; is the container's memory limit too small?" : "");
    return STATUS_OF_SIGNAL + number;
}

static _Noreturn void reap(pid_t node, const sigset_t *signals)
{
    for (;;) {
        siginfo_t info;
        int status;
        int number = sigwaitinfo(signals, &info);
        /* A terminal sends its signals to the node as well. */
        if (number > 0 && number != SIGCHLD && info.si_code != SI_KERNEL)
            (void)kill(node, number);
        for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
            if (ended == node)
                _exit(exit_status_of(status));
        }
    }
}

bool reaper_start(int argc, char **argv)
{
    static const int handled[] = {SIGCHLD, SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR2};
    sigset_t signals, before;
    if (getpid() != 1)
        return false;
    (void)sigemptyset(&signals);
    for (size_t i = 0; i < sizeof handled / sizeof handled[0]; i++)
        (void)sigaddset(&signals, handled[i]);
    (void)sigprocmask(SIG_BLOCK, &signals, &before);
    /* A shell leaves SIGINT ignored in a command that it starts in the background. */
    for (size_t i = 0; i < sizeof handled / sizeof handled[0]; i++)
        (void)signal(handled[i], SIG_DFL);
    pid_t node = fork();
    if (node < 0) {
        (void)fprintf(stderr, "topicfs: cannot start the node's process: %s\n", strerror(errno));
        _exit(EXIT_FAILURE);
    }
    if (node == 0) {
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
        return true;
    }
    /* The arguments may hold secrets, and the node hides only its own copy. */
    for (int i = 1; i < argc; i++)
        memset(argv[i], 0, strlen(argv[i]));
    (void)prctl(PR_SET_NAME, "topicfs-reaper");
    (void)capabilities_keep(0); /* It reads no input, so it may go on if this fails. */
    reap(node, &signals);
}
