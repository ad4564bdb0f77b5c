/* SPDX-License-Identifier: Apache-2.0 */
/* Waits for the shell's end and not for that of its output, which a daemon may inherit. */
#include "login/command.h"

#include "base/clock.h"
#include "base/typed_text.h"
#include "login/sasl.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

enum { STEP_MS = 10, REMARK_BYTES = 1024 };

struct child {
    pid_t id;
    int output[2], errors[2];
    struct text *text;
    char remark[REMARK_BYTES]; /* The end of its standard error. */
    size_t remark_size;
};

/* An errno. Signals are as after a login, and no descriptor of this process is passed on. */
static int child_start(struct child *child, const char *directory, const char *command)
{
    const char *arguments[] = {"sh", "-c", command, NULL};
    sigset_t none, all;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    if (pipe2(child->output, O_CLOEXEC) != 0 || pipe2(child->errors, O_CLOEXEC) != 0 ||
        fcntl(child->output[0], F_SETFL, O_NONBLOCK) != 0 ||
        fcntl(child->errors[0], F_SETFL, O_NONBLOCK) != 0)
        return errno;
    /* A caller may have left SIGCHLD ignored, and then no status could be waited for. */
    struct sigaction action;
    if (sigaction(SIGCHLD, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
        (void)signal(SIGCHLD, SIG_DFL);
    (void)sigemptyset(&none);
    (void)sigfillset(&all);
    (void)posix_spawnattr_init(&attributes); /* These five only fill it in. */
    (void)posix_spawnattr_setsigmask(&attributes, &none);
    (void)posix_spawnattr_setsigdefault(&attributes, &all);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                                    POSIX_SPAWN_SETSID);
    (void)posix_spawn_file_actions_init(&files);
    int refused = posix_spawn_file_actions_adddup2(&files, child->output[1], STDOUT_FILENO);
    if (refused == 0)
        refused = posix_spawn_file_actions_adddup2(&files, child->errors[1], STDERR_FILENO);
    if (refused == 0)
        refused = posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    if (refused == 0)
        refused = posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    if (refused == 0 && directory != NULL && access(directory, X_OK) == 0)
        refused = posix_spawn_file_actions_addchdir_np(&files, directory);
    if (refused == 0)
        refused = posix_spawn(&child->id, "/bin/sh", &files, &attributes,
                              (char *const *)(uintptr_t)arguments, environ);
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&files);
    return refused;
}

static void child_read(struct child *child)
{
    enum { ROUNDS_MAX = 256 }; /* Empties a full pipe, and ends beside an endless writer. */
    struct text *text = child->text;
    ssize_t got = 1;
    while (got > 0 && text->size <= COMMAND_OUTPUT_BYTES_MAX) {
        got = read(child->output[0], text->bytes + text->size,
                   COMMAND_OUTPUT_BYTES_MAX + 1 - text->size);
        text->size += got > 0 ? (size_t)got : 0;
    }
    text->bytes[text->size] = '\0';
    for (int round = 0; round < ROUNDS_MAX; round++) {
        char piece[REMARK_BYTES / 2];
        got = read(child->errors[0], piece, sizeof piece);
        if (got <= 0)
            break;
        if (child->remark_size > sizeof piece) {
            memmove(child->remark, child->remark + child->remark_size - sizeof piece, sizeof piece);
            child->remark_size = sizeof piece;
        }
        memcpy(child->remark + child->remark_size, piece, (size_t)got);
        child->remark_size += (size_t)got;
    }
}

static enum error ending_judge(const struct child *child, const char *key, int status,
                               struct failure *failure)
{
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return ERROR_NONE;
    char words[140];
    struct slice line = typed_trim(slice_from(child->remark, child->remark_size));
    const uint8_t *before = memrchr(line.data, '\n', line.size);
    if (before != NULL)
        line = slice_from(before + 1, line.size - (size_t)(before + 1 - line.data));
    return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED, "%s ended with %s %d%s%s",
                           key, WIFEXITED(status) ? "status" : "signal",
                           WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status),
                           line.size > 0 ? ": " : "", sasl_quote(line, words, sizeof words));
}

static enum error child_wait(struct child *child, const char *key,
                             struct conversation *conversation)
{
    struct failure *failure = conversation->failure;
    int status = 0;
    pid_t ended = 0;
    while (ended == 0 && child->text->size <= COMMAND_OUTPUT_BYTES_MAX &&
           clock_now_ms() < conversation->deadline_ms && !conversation_is_over(conversation)) {
        struct pollfd watched[] = {{.fd = child->output[0], .events = POLLIN},
                                   {.fd = child->errors[0], .events = POLLIN}};
        (void)poll(watched, 2, STEP_MS);
        ended = waitpid(child->id, &status, WNOHANG);
        if (ended < 0)
            return failure_because(failure, ERROR_NETWORK, "%s: waitpid: %s", key, strerror(errno));
        child_read(child);
    }
    if (ended == 0) {
        (void)kill(-child->id, SIGKILL);
        (void)TEMP_FAILURE_RETRY(waitpid(child->id, &status, 0));
    }
    if (child->text->size > COMMAND_OUTPUT_BYTES_MAX)
        return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED,
                               "%s printed more than 64 KiB", key);
    if (ended == 0)
        return failure_because(failure, ERROR_REQUEST_TIMED_OUT,
                               "%s did not end in time, and was killed", key);
    return ending_judge(child, key, status, failure);
}

enum error command_run(const struct login *login, const char *key, const char *command,
                       struct conversation *conversation, struct text *ret_output)
{
    struct child child = {.output = {-1, -1}, .errors = {-1, -1}, .text = ret_output};
    if (!text_reserve(ret_output, COMMAND_OUTPUT_BYTES_MAX + 1))
        return failure_at(conversation->failure, ERROR_OUT_OF_MEMORY, "%s", key);
    int refused = child_start(&child, login->directory, command);
    enum error error = refused == 0
                           ? child_wait(&child, key, conversation)
                           : failure_because(conversation->failure, ERROR_NETWORK,
                                             "%s cannot be started: %s", key, strerror(refused));
    for (size_t i = 0; i < 2; i++) {
        if (child.output[i] >= 0)
            (void)close(child.output[i]);
        if (child.errors[i] >= 0)
            (void)close(child.errors[i]);
    }
    secret_wipe(child.remark, sizeof child.remark);
    return error;
}
