/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the program, and serves its three streams in one loop over poll(2). */
#include "commands/pipe/child.h"

#include "base/clock.h"
#include "base/memory.h"
#include "base/tree_removal.h"
#include "commands/pipe/guard.h"
#include "commands/pipe/verdict.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    TURN_MS = 50,
    /* A longer turn means that the worker was stopped. That time is not the program's. */
    TURN_MS_MAX = 10 * TURN_MS,
    LEFT_BEHIND_MS = 2000, /* So long may the output stay open after the program has ended. */
    READ_BYTES = 64 << 10,
    PIPE_BYTES_MAX = 1 << 20, /* Linux gives a user no larger pipe. */
    ERRORS_BYTES_MAX = 64 << 20,
    LONG_SECRET_BYTES = 12, /* A shorter secret may be a part of another value by chance. */
    STREAMS = 3,
};

struct child_runner {
    struct child_program program;
    struct pipe_guard guard;
    size_t environment_count;
    atomic_uint_fast64_t run_count;
    const char *environment[];
};

struct child {
    struct child_runner *runner;
    struct child_run *run;
    struct guard_slot *slot;
    pid_t id;
    int ours[STREAMS], theirs[STREAMS]; /* The ends of the pipes, by the stream's number. */
    int exit_watch;                     /* -1 on a kernel without pidfd_open(2). */
    bool has_exited;
    size_t fed;
    struct complaint complaint;
    char directory[PATH_MAX + 32], state_variable[PATH_MAX + 64];
};

static void descriptor_close(int *descriptor)
{
    if (*descriptor >= 0)
        (void)close(*descriptor);
    *descriptor = -1;
}

static bool trouble(struct child *child, const char *step)
{
    return verdict_fail(child->run, CHILD_TROUBLE, "cannot %s: %s", step, strerror(errno));
}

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

/* Reads once, and closes the descriptor at its end. */
static void text_collect(struct child *child, int *descriptor, struct text *text, size_t size_max,
                         const char *name)
{
    char bytes[READ_BYTES];
    ssize_t size = read(*descriptor, bytes, sizeof bytes);
    if (size == 0)
        descriptor_close(descriptor);
    else if (size > 0 && (size_t)size > size_max - text->size)
        verdict_fail(child->run, CHILD_TOO_MUCH, "the program wrote more than %zu bytes to %s",
                     size_max, name);
    else if (size > 0)
        text_add_bytes(text, bytes, (size_t)size);
    else if (errno != EAGAIN && errno != EINTR)
        trouble(child, "read from the program");
    if (text->failed)
        verdict_fail(child->run, CHILD_TROUBLE, "out of memory");
}

/* Returns whether there was any text. */
static bool errors_collect(struct child *child)
{
    char bytes[READ_BYTES];
    ssize_t size = read(child->ours[STDERR_FILENO], bytes, sizeof bytes);
    if (size == 0)
        descriptor_close(&child->ours[STDERR_FILENO]);
    if (size <= 0)
        return false;
    complaint_add(&child->complaint, bytes, (size_t)size);
    if (child->runner->program.logs_errors)
        (void)fwrite(bytes, 1, (size_t)size, stderr);
    return child->complaint.total <= ERRORS_BYTES_MAX ||
           verdict_fail(child->run, CHILD_TOO_MUCH,
                        "the program wrote more than %d bytes to standard error", ERRORS_BYTES_MAX);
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
        trouble(child, "write to the program");
    if (child->fed == input.size)
        descriptor_close(descriptor);
}

static size_t input_unread(struct child *child)
{
    int waiting = 0;
    if (ioctl(child->theirs[STDIN_FILENO], FIONREAD, &waiting) != 0)
        trouble(child, "count the unread input");
    return child->run->input.size - child->fed + (size_t)waiting;
}

static bool streams_open(struct child *child)
{
    size_t size = child->run->input.size;
    for (int stream = 0; stream < STREAMS; stream++) {
        int ends[2];
        if (pipe2(ends, O_CLOEXEC) != 0)
            return trouble(child, "make a pipe");
        child->ours[stream] = ends[stream == STDIN_FILENO];
        child->theirs[stream] = ends[stream != STDIN_FILENO];
        if (fcntl(child->ours[stream], F_SETFL, O_NONBLOCK) != 0)
            return trouble(child, "make a pipe");
        /* A large pipe only saves switches between the processes, so a refusal does no harm. */
        if (stream != STDERR_FILENO && size > READ_BYTES)
            (void)fcntl(ends[0], F_SETPIPE_SZ, size < PIPE_BYTES_MAX ? (int)size : PIPE_BYTES_MAX);
    }
    input_feed(child);
    return child->run->outcome == CHILD_OK;
}

/* ---- $STATE ---- */

static const char *state_path(const struct child *child)
{
    return child->state_variable + strlen("STATE=");
}

/* Each run has a directory, so that the program can write "$STATE.new" and rename it. */
static bool state_write(struct child *child)
{
    struct slice state = child->run->state;
    (void)snprintf(child->directory, sizeof child->directory, "%s/%" PRIuFAST64,
                   child->runner->guard.directory, child->runner->run_count++);
    (void)snprintf(child->state_variable, sizeof child->state_variable, "STATE=%s/state",
                   child->directory);
    FILE *file = mkdir(child->directory, 0700) == 0 ? fopen(state_path(child), "wxe") : NULL;
    bool is_whole =
        file != NULL && (state.size == 0 || fwrite(state.data, state.size, 1, file) == 1);
    if (file != NULL && fclose(file) == 0 && is_whole) {
        /* An access time of 0 marks it as unread. Without the mark it counts as read. */
        const struct timespec times[] = {{.tv_sec = 0}, {.tv_nsec = UTIME_OMIT}};
        (void)utimensat(AT_FDCWD, state_path(child), times, 0);
        return true;
    }
    return verdict_fail(child->run, CHILD_TROUBLE, "cannot write %s: %s", state_path(child),
                        strerror(errno));
}

static void state_read(struct child *child)
{
    struct child_run *run = child->run;
    struct stat status = {0};
    int descriptor = open(state_path(child), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    bool has_failed = descriptor < 0 || fstat(descriptor, &status) != 0;
    /* The program can cause only these errors. Any other must not be blamed on its records. */
    if (has_failed && errno != ENOENT && errno != ENOTDIR && errno != EACCES && errno != ELOOP &&
        errno != ENXIO)
        trouble(child, "open $STATE");
    else if (has_failed || !S_ISREG(status.st_mode))
        verdict_fail(run, CHILD_NO_STATE, "the program left no readable file at $STATE");
    while (descriptor >= 0 && run->outcome == CHILD_OK)
        text_collect(child, &descriptor, &run->new_state, run->state_bytes_max, "$STATE");
    descriptor_close(&descriptor);
    /* The worker's own read shows whether this filesystem keeps access times. */
    run->has_ignored_state = run->state.size > 0 && status.st_atime == 0 &&
                             stat(state_path(child), &status) == 0 && status.st_atime != 0;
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
    for (int stream = 0; stream < STREAMS; stream++)
        is_ready = is_ready && dup2(child->theirs[stream], stream) == stream;
    closefrom(STREAMS);
    /* As /dev/fd/3 the state can be named among the arguments, without a shell. */
    if (is_ready && child->runner->program.has_state)
        is_ready = open(state_path(child), O_RDWR | O_APPEND) == STREAMS;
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
        trouble(child, "start a process");
    else
        child->exit_watch = (int)syscall(SYS_pidfd_open, child->id, 0);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    memory_free(environment);
    descriptor_close(&child->theirs[STDOUT_FILENO]);
    descriptor_close(&child->theirs[STDERR_FILENO]);
    return child->id > 0;
}

/* It leaves the zombie, which keeps the group's number from being used again before the kill. */
static void exit_notice(struct child *child)
{
    siginfo_t info = {0};
    if (waitid(P_PID, (id_t)child->id, &info, WEXITED | WNOHANG | WNOWAIT) != 0)
        trouble(child, "wait for the program");
    if (info.si_pid == 0)
        return;
    child->has_exited = true;
    if (info.si_code == CLD_EXITED)
        child->run->status = info.si_status;
    else
        child->run->signal = info.si_status;
    descriptor_close(&child->exit_watch);
}

static void turn_take(struct child *child)
{
    struct child_run *run = child->run;
    int *output = &child->ours[STDOUT_FILENO];
    struct pollfd waits[] = {{.fd = child->ours[STDIN_FILENO], .events = POLLOUT},
                             {.fd = *output, .events = POLLIN},
                             {.fd = child->ours[STDERR_FILENO], .events = POLLIN},
                             {.fd = child->exit_watch, .events = POLLIN}};
    bool is_unwatched = child->exit_watch < 0 && !child->has_exited;
    if (poll(waits, STREAMS + 1, is_unwatched && *output < 0 ? 1 : TURN_MS) < 0 && errno != EINTR)
        trouble(child, "wait for the program");
    if (waits[STDIN_FILENO].revents != 0)
        input_feed(child);
    if (waits[STDOUT_FILENO].revents != 0)
        text_collect(child, output, &run->output, run->output_bytes_max, "standard output");
    if (waits[STDERR_FILENO].revents != 0)
        errors_collect(child);
    if (waits[STREAMS].revents != 0 || is_unwatched)
        exit_notice(child);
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
    int64_t limit_ms = child->runner->program.limit_ms, ran_ms = 0, lingered_ms = 0;
    for (int64_t last_ms = clock_now_ms(); !is_over(child);) {
        if (run->is_cancelled)
            verdict_fail(run, CHILD_CANCELLED, "the run was cancelled");
        else if (ran_ms > limit_ms)
            verdict_fail(run, CHILD_TOO_SLOW,
                         "the program did not end within %g s (--limit gives it more time)",
                         (double)limit_ms / 1000);
        else if (lingered_ms > LEFT_BEHIND_MS)
            verdict_fail(run, CHILD_LEFT_BEHIND,
                         "the program has ended, but left a process that holds its output open");
        else
            turn_take(child);
        int64_t turn_ms = clock_now_ms() - last_ms;
        last_ms += turn_ms;
        *(child->has_exited ? &lingered_ms : &ran_ms) += turn_ms < TURN_MS_MAX ? turn_ms : TURN_MS;
    }
    while (run->outcome == CHILD_OK && child->ours[STDERR_FILENO] >= 0 && errors_collect(child))
        continue;
}

static void process_end(struct child *child)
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

enum child_outcome child_run(struct child_runner *runner, struct child_run *run)
{
    struct child child = {.runner = runner,
                          .run = run,
                          .slot = pipe_guard_slot_take(&runner->guard),
                          .ours = {-1, -1, -1},
                          .theirs = {-1, -1, -1},
                          .exit_watch = -1};
    bool has_state = runner->program.has_state;
    int64_t began_us = clock_now_us();
    child_run_done(run);
    run->outcome = CHILD_OK;
    run->status = run->signal = 0;
    run->cause[0] = '\0';
    if (run->is_cancelled) {
        verdict_fail(run, CHILD_CANCELLED, "the run was cancelled");
    } else if ((!has_state || state_write(&child)) && streams_open(&child) &&
               process_start(&child)) {
        process_serve(&child);
        process_end(&child);
        verdict_give(&runner->program, run, &child.complaint, input_unread(&child));
    }
    for (int stream = 0; stream < STREAMS; stream++) {
        descriptor_close(&child.ours[stream]);
        descriptor_close(&child.theirs[stream]);
    }
    descriptor_close(&child.exit_watch);
    if (has_state && run->outcome == CHILD_OK)
        state_read(&child);
    if (child.directory[0] != '\0' && tree_remove(AT_FDCWD, child.directory) != ERROR_NONE)
        verdict_fail(run, CHILD_TROUBLE, "cannot remove %s", child.directory);
    child.slot->is_taken = false;
    run->took_us = clock_now_us() - began_us;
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
