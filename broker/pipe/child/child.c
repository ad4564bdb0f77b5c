/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the program, and serves its three streams in one loop over poll(2). */
#include "pipe/child/child.h"

#include "base/clock.h"
#include "base/memory.h"
#include "base/tree_removal.h"
#include "pipe/child/child_internal.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    /* A longer turn means that the worker was stopped. That time is not the program's. */
    TURN_US_MAX = 10 * CHILD_TURN_US,
    UNWATCHED_TURN_US = 1000,
    LEFT_BEHIND_US = 2000000, /* So long may the output stay open after the program has ended. */
    READ_BYTES = 64 << 10,
    PIPE_BYTES_MAX = 1 << 20, /* Linux gives a user no larger pipe. */
    ERRORS_BYTES_MAX = 64 << 20,
    LONG_SECRET_BYTES = 12, /* A shorter secret may be a part of another value by chance. */
};

/* ---- the environment ---- */

static bool is_workers_own(const char *variable, const char *const *secrets)
{
    static const char *const heads[] = {"TOPICFS_",       "KAFKA_",    "CREDENTIALS_DIRECTORY=",
                                        "NOTIFY_SOCKET=", "WATCHDOG_", "JOURNAL_STREAM="};
    const char *sign = strchr(variable, '=');
    for (size_t i = 0; i < sizeof heads / sizeof heads[0]; i++) {
        if (strncmp(variable, heads[i], strlen(heads[i])) == 0)
            return true;
    }
    for (; sign != NULL && secrets != NULL && *secrets != NULL; secrets++) {
        if (strlen(*secrets) >= LONG_SECRET_BYTES ? strstr(sign + 1, *secrets) != NULL
                                                  : strcmp(sign + 1, *secrets) == 0)
            return true;
    }
    return false;
}

static size_t list_count(const char *const *list)
{
    size_t count = 0;
    while (list != NULL && list[count] != NULL)
        count++;
    return count;
}

/* The run's variables replace inherited ones of the same name. */
static const char **environment_make(const struct child *child)
{
    const struct child_runner *runner = child->runner;
    size_t own = list_count(child->run->variables);
    const char **list = memory_allocate_array(own + runner->environment_count + 2, sizeof *list);
    if (list == NULL)
        return NULL;
    for (size_t i = 0; i < own; i++)
        list[i] = child->run->variables[i];
    if (runner->program.has_state)
        list[own++] = child->state_variable;
    for (size_t i = 0, count = own; i < runner->environment_count; i++) {
        const char *variable = runner->environment[i];
        size_t head = strcspn(variable, "=") + 1, same = 0;
        while (same < own && strncmp(list[same], variable, head) != 0)
            same++;
        if (same == own)
            list[count++] = variable;
    }
    return list;
}

/* ---- the streams ---- */

bool child_text_collect(struct child *child, int *descriptor, struct text *text, size_t size_max,
                        const char *name)
{
    char bytes[READ_BYTES];
    ssize_t size = read(*descriptor, bytes, sizeof bytes);
    if (size == 0)
        child_descriptor_close(descriptor);
    else if (size > 0 && (size_t)size > size_max - text->size)
        verdict_fail(child->run, CHILD_TOO_MUCH, "the program wrote more than %zu bytes to %s",
                     size_max, name);
    else if (size > 0)
        text_add_bytes(text, bytes, (size_t)size);
    else if (errno != EAGAIN && errno != EINTR)
        child_trouble(child, "read from the program");
    if (text->failed)
        verdict_fail(child->run, CHILD_TROUBLE, "out of memory");
    return size > 0 && child->run->outcome == CHILD_OK;
}

/* Returns whether there was any text. */
static bool errors_collect(struct child *child)
{
    char bytes[READ_BYTES];
    ssize_t size = read(child->ours[STDERR_FILENO], bytes, sizeof bytes);
    if (size == 0)
        child_descriptor_close(&child->ours[STDERR_FILENO]);
    if (size <= 0)
        return false;
    complaint_add(&child->complaint, bytes, (size_t)size);
    if (child->runner->program.logs_errors)
        (void)fwrite(bytes, 1, (size_t)size, stderr);
    return child->complaint.total <= ERRORS_BYTES_MAX ||
           verdict_fail(child->run, CHILD_TOO_MUCH,
                        "the program wrote more than %d bytes to standard error", ERRORS_BYTES_MAX);
}

void child_errors_drain(struct child *child)
{
    while (child->run->outcome == CHILD_OK && child->ours[STDERR_FILENO] >= 0 &&
           errors_collect(child))
        continue;
}

/* The worker keeps the reading end open too. So it gets no SIGPIPE, and can count unread bytes. */
static void input_feed(struct child *child)
{
    struct slice input = child->run->input;
    int *descriptor = &child->ours[STDIN_FILENO];
    ssize_t size =
        input.size == 0 ? 0 : write(*descriptor, input.data + child->fed, input.size - child->fed);
    if (size > 0)
        child->fed += (size_t)size;
    else if (size < 0 && errno != EAGAIN && errno != EINTR)
        child_trouble(child, "write to the program");
    if (child->fed == input.size && !child->runner->program.is_kept)
        child_descriptor_close(descriptor);
}

size_t child_input_unread(struct child *child)
{
    int waiting = 0;
    if (ioctl(child->theirs[STDIN_FILENO], FIONREAD, &waiting) != 0)
        child_trouble(child, "count the unread input");
    return child->run->input.size - child->fed + (size_t)waiting;
}

static bool streams_open(struct child *child)
{
    size_t size = child->runner->program.is_kept ? PIPE_BYTES_MAX : child->run->input.size;
    for (int stream = 0; stream < CHILD_STREAMS; stream++) {
        int ends[2];
        if (pipe2(ends, O_CLOEXEC) != 0)
            return child_trouble(child, "make a pipe");
        child->ours[stream] = ends[stream == STDIN_FILENO];
        child->theirs[stream] = ends[stream != STDIN_FILENO];
        if (fcntl(child->ours[stream], F_SETFL, O_NONBLOCK) != 0)
            return child_trouble(child, "make a pipe");
        /* A large pipe only saves switches between the processes, so a refusal does no harm. */
        if (stream != STDERR_FILENO && size > READ_BYTES)
            (void)fcntl(ends[0], F_SETPIPE_SZ, size < PIPE_BYTES_MAX ? (int)size : PIPE_BYTES_MAX);
    }
    input_feed(child);
    return child->run->outcome == CHILD_OK;
}

/* ---- the process ---- */

/* It borrows the worker's memory, so it makes only system calls. It returns if it has failed. */
static void program_execute(const struct child *child, const char **environment)
{
    const struct sigaction usual = {.sa_handler = SIG_DFL}, ignored = {.sa_handler = SIG_IGN};
    char **arguments = child->runner->program.arguments;
    sigset_t none;
    /* The program ends even if the guard is killed together with the worker. */
    bool is_ready = setpgid(0, 0) == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0;
    child->slot->group = getpid();
    for (int stream = 0; stream < CHILD_STREAMS; stream++)
        is_ready = is_ready && dup2(child->theirs[stream], stream) == stream;
    closefrom(CHILD_STREAMS);
    /* As /dev/fd/3 the state can be named among the arguments, without a shell. */
    if (is_ready && child->runner->program.has_state && !child->runner->program.is_kept)
        is_ready = open(child_state_path(child), O_RDWR | O_APPEND) == CHILD_STREAMS;
    if (is_ready) {
        /* This discards a Ctrl-Z that came while the child was in the worker's group. */
        (void)sigaction(SIGTSTP, &ignored, NULL);
        for (int number = 1; number <= SIGSYS; number++)
            (void)sigaction(number, &usual, NULL);
        (void)sigemptyset(&none);
        (void)sigprocmask(SIG_SETMASK, &none, NULL);
        (void)execvpe(arguments[0], arguments, (char *const *)(uintptr_t)environment);
    }
    child->slot->exec_errno = errno;
}

/* fork(2) would copy the page tables of all state for each batch. posix_spawn(3) cannot tell the
 * guard of the child before the program runs. */
static pid_t process_make(const struct child *child, const char **environment)
{
    /* NOLINTNEXTLINE(clang-analyzer-security.insecureAPI.vfork,bugprone-unsafe-functions) */
    pid_t id = vfork();
    if (id == 0) {
        /* NOLINTNEXTLINE(clang-analyzer-unix.Vfork): Linux allows system calls here. */
        program_execute(child, environment);
        _exit(EXIT_FAILURE);
    }
    return id;
}

static bool process_start(struct child *child)
{
    sigset_t all, before;
    const char **environment = environment_make(child);
    if (environment == NULL)
        return verdict_fail(child->run, CHILD_TROUBLE, "out of memory");
    /* No handler of the worker may run in the child. */
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    child->id = process_make(child, environment);
    if (child->id < 0)
        child_trouble(child, "start a process");
    else
        child->exit_watch = (int)syscall(SYS_pidfd_open, child->id, 0);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    memory_free(environment);
    child_descriptor_close(&child->theirs[STDOUT_FILENO]);
    child_descriptor_close(&child->theirs[STDERR_FILENO]);
    return child->id > 0;
}

/* It leaves the zombie, which keeps the group's number from being used again before the kill. */
static void exit_notice(struct child *child)
{
    siginfo_t info = {0};
    if (waitid(P_PID, (id_t)child->id, &info, WEXITED | WNOHANG | WNOWAIT) != 0)
        child_trouble(child, "wait for the program");
    if (info.si_pid == 0)
        return;
    child->has_exited = true;
    if (info.si_code == CLD_EXITED)
        child->run->status = info.si_status;
    else
        child->run->signal = info.si_status;
    child_descriptor_close(&child->exit_watch);
}

int64_t child_turn(struct child *child, int64_t timeout_us)
{
    struct child_run *run = child->run;
    int *output = &child->ours[STDOUT_FILENO];
    int input = child->fed < run->input.size ? child->ours[STDIN_FILENO] : -1;
    struct pollfd waits[] = {{.fd = input, .events = POLLOUT},
                             {.fd = *output, .events = POLLIN},
                             {.fd = child->ours[STDERR_FILENO], .events = POLLIN},
                             {.fd = child->exit_watch, .events = POLLIN}};
    bool is_unwatched = child->exit_watch < 0 && !child->has_exited;
    const struct timespec timeout = {
        .tv_nsec = 1000 * (is_unwatched && *output < 0 ? UNWATCHED_TURN_US : timeout_us)};
    int64_t began_us = clock_now_us();
    if (ppoll(waits, CHILD_STREAMS + 1, &timeout, NULL) < 0 && errno != EINTR)
        child_trouble(child, "wait for the program");
    if (waits[STDIN_FILENO].revents != 0)
        input_feed(child);
    if (waits[STDOUT_FILENO].revents != 0)
        child_text_collect(child, output, &run->output, run->output_bytes_max, "standard output");
    if (waits[STDERR_FILENO].revents != 0)
        errors_collect(child);
    if (waits[CHILD_STREAMS].revents != 0 || is_unwatched)
        exit_notice(child);
    if (run->is_cancelled)
        verdict_fail(run, CHILD_CANCELLED, "the run was cancelled");
    int64_t turn_us = clock_now_us() - began_us;
    return turn_us < TURN_US_MAX ? turn_us : CHILD_TURN_US;
}

static bool is_over(const struct child *child)
{
    const struct child_run *run = child->run;
    return run->outcome != CHILD_OK ||
           (child->has_exited && (child->ours[STDOUT_FILENO] < 0 || run->signal != 0 ||
                                  !child->runner->program.is_ok[run->status]));
}

static void process_serve(struct child *child)
{
    struct child_run *run = child->run;
    int64_t limit_ms = child->runner->program.limit_ms, ran_us = 0, lingered_us = 0;
    while (!is_over(child)) {
        if (ran_us / 1000 > limit_ms)
            verdict_fail(run, CHILD_TOO_SLOW,
                         "the program did not end within %g s (--limit gives it more time)",
                         (double)limit_ms / 1000);
        else if (lingered_us > LEFT_BEHIND_US)
            verdict_fail(run, CHILD_LEFT_BEHIND,
                         "the program has ended, but left a process that holds its output open");
        else if (child->has_exited)
            lingered_us += child_turn(child, CHILD_TURN_US);
        else
            ran_us += child_turn(child, CHILD_TURN_US);
    }
    child_errors_drain(child);
}

void child_kill(struct child *child)
{
    (void)kill(child->id, SIGKILL); /* It may have left its group. */
    (void)kill(-child->id, SIGKILL);
    child->slot->group = 0;
    while (waitpid(child->id, NULL, 0) < 0 && errno == EINTR)
        continue;
    int cause = child->slot->exec_errno;
    bool may_pass = cause == ENOMEM || cause == EAGAIN || cause == EMFILE || cause == ENFILE ||
                    cause == ETXTBSY;
    if (cause != 0)
        verdict_fail(child->run, may_pass ? CHILD_TROUBLE : CHILD_MISSING, "cannot run %s: %s%s",
                     child->runner->program.arguments[0], strerror(cause),
                     cause == ENOENT ? " (check a script's #! line, which must not end with CR LF)"
                                     : "");
}

bool child_start(struct child *child, struct child_runner *runner, struct child_run *run)
{
    *child = (struct child){.runner = runner,
                            .run = run,
                            .slot = pipe_guard_slot_take(&runner->guard),
                            .ours = {-1, -1, -1},
                            .theirs = {-1, -1, -1},
                            .exit_watch = -1};
    return (!runner->program.has_state || child_state_write(child)) && streams_open(child) &&
           process_start(child);
}

void child_close(struct child *child)
{
    for (int stream = 0; stream < CHILD_STREAMS; stream++) {
        child_descriptor_close(&child->ours[stream]);
        child_descriptor_close(&child->theirs[stream]);
    }
    child_descriptor_close(&child->exit_watch);
    if (child->directory[0] != '\0' && tree_remove(AT_FDCWD, child->directory) != ERROR_NONE)
        verdict_fail(child->run, CHILD_TROUBLE, "cannot remove %s", child->directory);
    child->slot->is_taken = false;
}

/* ---- a run ---- */

static void run_once(struct child_runner *runner, struct child_run *run)
{
    struct child child;
    int64_t began_us = clock_now_us();
    if (child_start(&child, runner, run)) {
        process_serve(&child);
        child_kill(&child);
        verdict_give(&runner->program, run, &child.complaint, child_input_unread(&child));
    }
    if (runner->program.has_state && run->outcome == CHILD_OK)
        child_state_read(&child);
    child_close(&child);
    run->took_us = clock_now_us() - began_us;
}

void child_run_reset(struct child_run *run)
{
    child_run_done(run);
    run->outcome = CHILD_OK;
    run->status = run->signal = 0;
    run->blames_program = run->has_ignored_state = false;
    run->took_us = 0;
    run->cause[0] = '\0';
}

enum child_outcome child_run(struct child_runner *runner, struct child_run *run)
{
    child_run_reset(run);
    if (run->is_cancelled)
        verdict_fail(run, CHILD_CANCELLED, "the run was cancelled");
    else if (runner->program.is_kept)
        child_kept_run(runner, run);
    else
        run_once(runner, run);
    return run->outcome;
}

void child_run_done(struct child_run *run)
{
    text_done(&run->output);
    text_done(&run->new_state);
}

/* ---- the runner ---- */

/* NULL, or why the file cannot be executed. */
static const char *file_problem(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0 || access(path, X_OK) != 0)
        return strerror(errno);
    return S_ISREG(status.st_mode) ? NULL : "it is not a file";
}

/* An idle pipe starts no program, and would otherwise hide a typo until its first record. */
static const char *program_problem(const char *name)
{
    const char *folder = getenv("PATH");
    if (strchr(name, '/') != NULL)
        return file_problem(name);
    for (folder = folder != NULL ? folder : "/bin:/usr/bin"; folder != NULL;) {
        char path[PATH_MAX];
        int size = (int)strcspn(folder, ":");
        (void)snprintf(path, sizeof path, "%.*s%s%s", size, folder, size > 0 ? "/" : "", name);
        if (file_problem(path) == NULL)
            return NULL;
        folder = folder[size] == '\0' ? NULL : folder + size + 1;
    }
    return strchr(name, ' ') != NULL ? "no such program in PATH; put sh -c before a shell's command"
                                     : "no such program in PATH";
}

enum error child_runner_open(const struct child_program *program, struct child_runner **ret_runner,
                             struct failure *failure)
{
    const char *name = program->arguments[0], *problem = program_problem(name);
    if (problem != NULL)
        return failure_because(failure, ERROR_NOT_FOUND, "cannot run %s: %s", name, problem);
    size_t count = list_count((const char *const *)environ);
    struct child_runner *runner =
        memory_allocate(sizeof *runner + count * sizeof runner->environment[0]);
    if (runner == NULL)
        return failure_because(failure, ERROR_OUT_OF_MEMORY, "out of memory");
    runner->program = *program;
    runner->idle_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    list_init(&runner->idle);
    for (size_t i = 0; i < count; i++) {
        if (!is_workers_own(environ[i], program->secrets))
            runner->environment[runner->environment_count++] = environ[i];
    }
    (void)signal(SIGCHLD, SIG_DFL); /* If it is inherited as ignored, exit statuses are lost. */
    enum error error = pipe_guard_start(&runner->guard, program->has_state, failure);
    if (error == ERROR_NONE)
        *ret_runner = runner;
    else
        memory_free(runner);
    return error;
}

void child_runner_close(struct child_runner *runner)
{
    pipe_guard_end(&runner->guard);
    memory_free(runner);
}
