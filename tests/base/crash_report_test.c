/* SPDX-License-Identifier: Apache-2.0 */
/* Each kind of crash on each kind of stack. This program runs itself again as the victim, because
 * cmocka handles the same signals. */
#include "base/assertion.h"
#include "base/coroutine.h"
#include "base/crash.h"
#include "base/thread.h"

#include <cmocka.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

extern void sanitizer_trace(void) __asm__("__sanitizer_print_stack_trace") __attribute__((weak));

enum { TEXT_BYTES = 1 << 17, RIVALS = 4 };

/* ---- in the victim ---- */

static volatile int *volatile nowhere;
static void (*volatile no_function)(void);
static void (*volatile chosen)(void);
static volatile int calls; /* Counting after a call keeps the caller's frame. */

__attribute__((noinline, no_sanitize("undefined"))) static void write_to_null(void)
{
    *nowhere = 1;
}

static void call_null(void)
{
    no_function();
    calls++;
}

static void fail_assertion(void)
{
    ASSERT(calls < 0);
}

static void overflow_stack(void)
{
    chosen();
    calls++;
}

/* As if a record of 'S' (0x53) had overrun a buffer. */
static void smash_stack(void)
{
    volatile char *volatile frame = __builtin_frame_address(0);
    for (int i = 0; i < 32; i++)
        frame[i] = 'S';
    write_to_null();
    calls++;
}

static void use_all_descriptors(void)
{
    (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, 3});
    write_to_null();
    calls++;
}

static void standard_error_block(void)
{
    static char bytes[TEXT_BYTES];
    int ends[2];
    ASSERT(pipe(ends) == 0 && dup2(ends[1], STDERR_FILENO) >= 0);
    ASSERT(write(ends[1], bytes, (size_t)fcntl(ends[1], F_SETPIPE_SZ, 1)) > 0);
}

static void assert_with_full_pipe(void)
{
    standard_error_block();
    ASSERT(calls < -1);
}

static void fill_standard_error(void)
{
    standard_error_block();
    write_to_null();
    calls++;
}

static const struct fault {
    const char *name;
    void (*run)(void);
    int signal;
    const char *words;
} faults[] = {
    {"write_to_null", write_to_null, SIGSEGV, "crashed: SIGSEGV, null pointer\n"},
    {"call_null", call_null, SIGSEGV, "an address without code\n"},
    {"fail_assertion", fail_assertion, SIGABRT, ": calls < 0\n"},
    {"overflow_stack", overflow_stack, SIGSEGV, "crashed: SIGSEGV\n"},
    {"smash_stack", smash_stack, SIGSEGV, "crashed: SIGSEGV"},
    {"use_all_descriptors", use_all_descriptors, SIGSEGV, "crashed: SIGSEGV"},
    {"fill_standard_error", fill_standard_error, SIGSEGV, "crashed: SIGSEGV"},
    {"assert_with_full_pipe", assert_with_full_pipe, SIGABRT, ": calls < -1\n"},
};
enum { FAULT_COUNT = sizeof faults / sizeof faults[0] };

static void procedure_body(void *argument)
{
    (void)argument;
    chosen();
}

static void *thread_body(void *place)
{
    if (strcmp(place, "procedure") == 0)
        (void)coroutine_enter(coroutine_new(NULL, procedure_body, NULL));
    else
        chosen();
    return NULL;
}

static int victim_main(const char *fault, char *place, const char *path)
{
    pthread_t thread;
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    (void)setrlimit(RLIMIT_STACK, &(struct rlimit){1 << 20, 1 << 20});
    crash_handler_install("victim");
    crash_copy_to_file(path);
    for (int i = 0; i < FAULT_COUNT; i++)
        if (strcmp(faults[i].name, fault) == 0)
            chosen = faults[i].run;
    if (strcmp(place, "main") == 0)
        chosen();
    for (int i = 0; strcmp(place, "rivals") == 0 && i < RIVALS; i++)
        ASSERT(thread_start(NULL, NULL, thread_body, place));
    ASSERT(thread_start(&thread, NULL, thread_body, place));
    return pthread_join(thread, NULL);
}

/* ---- in the test ---- */

static char said[TEXT_BYTES], filed[TEXT_BYTES];

static void text_take(int file, char ret_text[TEXT_BYTES])
{
    ssize_t size = pread(file, ret_text, TEXT_BYTES - 1, 0);
    ASSERT(size >= 0);
    ret_text[size] = '\0';
    (void)close(file);
}

/* Returns the wait status. The program's output is in `said`. */
static int program_run(const char *program, const char *first, const char *second,
                       const char *third)
{
    int status, output = memfd_create("output", MFD_CLOEXEC);
    ASSERT(output >= 0);
    pid_t child = fork();
    if (child == 0) {
        (void)dup2(output, STDOUT_FILENO);
        (void)dup2(output, STDERR_FILENO);
        (void)execl(program, program, first, second, third, (char *)NULL);
        _exit(127);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    text_take(output, said);
    return status;
}

static int victim_run(const struct fault *fault, const char *place)
{
    char path[] = "/tmp/topicfs-crash-XXXXXX";
    int file = mkstemp(path);
    ASSERT(file >= 0);
    int status = program_run("/proc/self/exe", fault->name, place, path);
    text_take(file, filed);
    assert_int_equal(unlink(path), 0);
    return status;
}

static void assert_has(const char *text, const char *words)
{
    if (strstr(text, words) == NULL)
        fail_msg("\"%s\" is missing in:\n%s", words, text);
}

static void assert_reported(const struct fault *fault, const char *place)
{
    int status = victim_run(fault, place);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), fault->signal);
    assert_has(filed, "victim " TOPICFS_VERSION " crashed: ");
    assert_has(filed, fault->words);
    assert_null(strstr(filed, "53535353"));
    assert_null(strstr(filed, "SSSS"));
    if (fault->run != fill_standard_error && fault->run != assert_with_full_pipe)
        assert_has(said, filed);
    const char *to_names = "echo \"$0\" | sed -n 's/^  victim+//p' | addr2line -fie \"$VICTIM\"";
    assert_int_equal(program_run("/bin/sh", "-c", to_names, filed), 0);
    assert_has(said, fault->name);
}

static void each_fault_is_reported(void **place)
{
    for (int i = 0; i < FAULT_COUNT; i++)
        assert_reported(&faults[i], *place);
}

static void threads_that_crash_together_write_one_report(void **state)
{
    (void)state;
    for (int round = 0; round < 20; round++) {
        assert_int_equal(WTERMSIG(victim_run(&faults[0], "rivals")), SIGSEGV);
        assert_has(filed, "backtrace:\n  victim+0x");
        char *emulator = strstr(said, "qemu: uncaught");
        if (emulator != NULL)
            *emulator = '\0';
        assert_string_equal(said, filed);
    }
}

static void a_sanitizer_keeps_its_own_report(void **state)
{
    (void)state;
    static const char *const variables[] = {"ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS"};
    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++)
        assert_int_equal(setenv(variables[i], "symbolize=0", 1), 0);
    assert_int_not_equal(victim_run(&faults[0], "thread"), 0);
    assert_has(said, "Sanitizer: SEGV");
    assert_string_equal(filed, "");
}

int main(int argc, char **argv)
{
    static char on_main[] = "main", on_thread[] = "thread", on_procedure[] = "procedure";
    const struct CMUnitTest sanitized[] = {cmocka_unit_test(a_sanitizer_keeps_its_own_report)};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(each_fault_is_reported, on_main),
        cmocka_unit_test_prestate(each_fault_is_reported, on_thread),
        cmocka_unit_test_prestate(each_fault_is_reported, on_procedure),
        cmocka_unit_test(threads_that_crash_together_write_one_report),
    };
    if (argc == 4)
        return victim_main(argv[1], argv[2], argv[3]);
    ASSERT(setenv("VICTIM", argv[0], 1) == 0); /* Under qemu, /proc shows others the emulator. */
    if (sanitizer_trace != NULL)
        return cmocka_run_group_tests(sanitized, NULL, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
