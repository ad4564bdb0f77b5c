/* SPDX-License-Identifier: Apache-2.0 */
/* The runner of a pipe's program, with real programs that behave well and badly. */
#include "pipe/child/child.h"
#include "tests/test.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { BYTES_MAX = 4 << 20, PATIENT_MS = 60000, THREADS = 4 };

struct trial {
    struct child_program program;
    struct child_run run;
    struct child_runner *runner;
    const char *arguments[4];
};

static void trial_open(struct trial *trial, const char *script)
{
    struct failure failure = {0};
    memcpy(trial->arguments, (const char *[]){"sh", "-c", script, NULL}, sizeof trial->arguments);
    trial->program.arguments = (char **)(uintptr_t)trial->arguments;
    trial->program.is_ok[0] = true;
    if (trial->program.limit_ms == 0)
        trial->program.limit_ms = PATIENT_MS;
    trial->run.output_bytes_max = trial->run.state_bytes_max = BYTES_MAX;
    assert_int_equal(child_runner_open(&trial->program, &trial->runner, &failure), ERROR_NONE);
}

static enum child_outcome trial_run(struct trial *trial, const char *script)
{
    trial_open(trial, script);
    child_run(trial->runner, &trial->run);
    child_runner_close(trial->runner);
    return trial->run.outcome;
}

TEST(each_failure_has_its_outcome_and_words)
{
    static const struct {
        const char *script;
        enum child_outcome outcome;
        const char *words;
    } rows[] = {
        {"cat > /dev/null", CHILD_OK, ""},
        {"cat /dev/stdin", CHILD_OK, ""},
        {"cat; yes | head -n 1", CHILD_OK, ""},
        {"true", CHILD_UNREAD, "4 of the 4 bytes"},
        {"read -r line", CHILD_UNREAD, "2 of the 4 bytes"},
        {"yes", CHILD_TOO_MUCH, "standard output"},
        {"yes >&2", CHILD_TOO_MUCH, "standard error"},
        {"cat; printf half", CHILD_HALF_LINE, "newline"},
        {"grep x", CHILD_STATUS, "status 1 (--ok 0,1 "},
        {"seq 1000 >&2; exit 5", CHILD_STATUS, " 999 1000"},
        {"cat; printf '\\303\\251\\033[1m\\377\\r\\n%%s\\n' >&2", CHILD_STDERR,
         ": \303\251 [1m? %s"},
        {"cat; kill -9 $$", CHILD_SIGNAL, "signal 9"},
        {"cat; sleep 600 &", CHILD_LEFT_BEHIND, "left a process"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct trial trial = {.run.input = slice_of("a\nb\n")};
        if (trial_run(&trial, rows[i].script) != rows[i].outcome ||
            strstr(trial.run.cause, rows[i].words) == NULL)
            fail_msg("%s: %d, %s", rows[i].script, trial.run.outcome, trial.run.cause);
        assert_true(trial.run.output.size <= BYTES_MAX);
        child_run_done(&trial.run);
    }
    struct trial slow = {.program.limit_ms = 100};
    assert_int_equal(trial_run(&slow, "trap '' TERM; exec >&- 2>&-; sleep 600"), CHILD_TOO_SLOW);
}

TEST(options_accept_a_run)
{
    struct trial trial = {.program = {.is_ok[3] = true, .logs_errors = true, .takes_value = true},
                          .run.input = slice_of("unread")};
    assert_int_equal(trial_run(&trial, "echo a note >&2; printf half; exit 3"), CHILD_OK);
    assert_string_equal(trial.run.output.bytes, "half");
    child_run_done(&trial.run);
}

static void *trial_thread(void *context)
{
    struct trial *trial = context;
    child_run(trial->runner, &trial->run);
    return NULL;
}

TEST(threads_pass_more_than_the_pipes_hold)
{
    struct trial owner = {0}, trials[THREADS];
    pthread_t threads[THREADS];
    struct text input = {0};
    while (input.size < BYTES_MAX - 2000)
        text_add(&input, "%1000zu\n", input.size);
    trial_open(&owner, "cat");
    for (size_t i = 0; i < THREADS; i++) {
        trials[i] = owner;
        trials[i].run.input = slice_of(input.bytes + i);
        assert_int_equal(pthread_create(&threads[i], NULL, trial_thread, &trials[i]), 0);
    }
    for (size_t i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
        assert_int_equal(trials[i].run.outcome, CHILD_OK);
        assert_int_equal(strcmp(trials[i].run.output.bytes, input.bytes + i), 0);
        child_run_done(&trials[i].run);
    }
    child_runner_close(owner.runner);
    text_done(&input);
}

TEST(the_state_goes_in_and_out)
{
    static const char *const scripts[] = {"echo b >&3", "echo b >> /dev/fd/3",
                                          "sed -i '$a b' \"$STATE\""};
    struct trial trial = {.program.has_state = true, .run.state = slice_of("a\n")};
    for (size_t i = 0; i < sizeof scripts / sizeof scripts[0]; i++) {
        assert_int_equal(trial_run(&trial, scripts[i]), CHILD_OK);
        assert_string_equal(trial.run.new_state.bytes, "a\nb\n");
    }
    assert_int_equal(trial_run(&trial, "rm \"$STATE\""), CHILD_NO_STATE);
    assert_int_equal(trial_run(&trial, "rm \"$STATE\"; mkfifo \"$STATE\""), CHILD_NO_STATE);
    assert_int_equal(trial_run(&trial, "truncate -s 1G \"$STATE\""), CHILD_TOO_MUCH);
    child_run_done(&trial.run);
}

TEST(the_program_inherits_no_secret_and_no_descriptor)
{
    struct trial trial = {.program.secrets = (const char *[]){"bin", "a-long-password", NULL},
                          .run.variables = (const char *[]){"E=new", NULL}};
    static const char *const variables[][2] = {{"A", "bin"},
                                               {"B", "x=a-long-password;"},
                                               {"KAFKA_OPTS", "c"},
                                               {"D", "/bin"},
                                               {"E", "old"}};
    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++)
        assert_int_equal(setenv(variables[i][0], variables[i][1], 1), 0);
    assert_int_equal(dup2(STDERR_FILENO, 77), 77);
    assert_int_equal(trial_run(&trial, "echo $A,$B,$KAFKA_OPTS,$D,$E; test ! -e /dev/fd/77"),
                     CHILD_OK);
    assert_string_equal(trial.run.output.bytes, ",,,/bin,new\n");
    assert_int_equal(close(77), 0);
    child_run_done(&trial.run);
}

TEST(a_missing_program_is_no_failure_of_records)
{
    char path[] = "/tmp/pipe_child_test.XXXXXX", *arguments[] = {path, NULL};
    struct trial trial = {.program = {.arguments = arguments, .limit_ms = PATIENT_MS}};
    struct failure failure = {0};
    assert_int_equal(child_runner_open(&trial.program, &trial.runner, &failure), ERROR_NOT_FOUND);
    trial_open(&trial, "");
    trial.arguments[0] = path; /* As if it were removed while the pipe runs. */
    assert_int_equal(child_run(trial.runner, &trial.run), CHILD_MISSING);
    child_runner_close(trial.runner);
}

/* The script starts a process that never ends, and reports it and the path of its state. */
static FILE *reporting_script(char ret_script[PATH_MAX], int ret_ends[2], const char *rest)
{
    assert_int_equal(pipe2(ret_ends, O_CLOEXEC), 0);
    (void)snprintf(ret_script, PATH_MAX,
                   "sleep 600 > /dev/null & echo \"$! $STATE\" > /proc/%d/fd/%d; %s", getpid(),
                   ret_ends[1], rest);
    return fdopen(ret_ends[0], "r");
}

TEST(nothing_outlives_a_run)
{
    enum { BY_EXIT, BY_CANCEL, BY_KILL };
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
    for (int way = BY_KILL; way >= BY_EXIT; way--) {
        char script[PATH_MAX], line[PATH_MAX], *path;
        int ends[2], status;
        pthread_t thread = {0};
        struct trial trial = {.program.has_state = true};
        FILE *reports = reporting_script(script, ends, way == BY_EXIT ? "" : "wait");
        pid_t worker = way == BY_KILL ? fork() : -1;
        if (worker == 0)
            _exit((int)trial_run(&trial, script));
        if (worker < 0) {
            trial_open(&trial, script);
            assert_int_equal(pthread_create(&thread, NULL, trial_thread, &trial), 0);
        }
        assert_non_null(fgets(line, sizeof line, reports));
        line[strcspn(line, "\n")] = '\0';
        long sleeper = strtol(line, &path, 10);
        if (worker > 0) {
            assert_int_equal(kill(worker, SIGKILL), 0);
        } else {
            trial.run.is_cancelled = way == BY_CANCEL;
            assert_int_equal(pthread_join(thread, NULL), 0);
            assert_int_equal(trial.run.outcome, way == BY_CANCEL ? CHILD_CANCELLED : CHILD_OK);
            assert_int_equal(access(path + 1, F_OK), -1);
            child_runner_close(trial.runner);
        }
        while (wait(&status) > 0)
            continue;
        assert_int_equal(kill((pid_t)sleeper, 0), -1);
        assert_int_equal(access(path + 1, F_OK), -1);
        assert_int_equal(fclose(reports) | close(ends[1]), 0);
    }
}

int main(void)
{
    (void)signal(SIGPIPE, SIG_IGN); /* As in the worker. */
    (void)alarm(300);               /* A sleeper that survives must not end by itself first. */
    return tests_run(NULL, NULL);
}
