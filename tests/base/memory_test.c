/* SPDX-License-Identifier: Apache-2.0 */
/* The heap: zeroing, overflow, and the refusals that the sweeps use. */
#include "base/account.h"
#include "base/memory.h"
#include "base/shortage.h"
#include "tests/test.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

TEST(what_it_grants_is_zeroed_and_never_null_for_nothing)
{
    unsigned char *block = memory_allocate(1000);
    assert_non_null(block);
    for (int i = 0; i < 1000; i++)
        assert_int_equal(block[i], 0);
    memory_free(block);

    void *empty[] = {memory_allocate(0), memory_allocate_raw(0), memory_allocate_array(0, 8)};
    for (int i = 0; i < 3; i++) {
        assert_non_null(empty[i]);
        memory_free(empty[i]);
    }
    memory_free(NULL);
}

/* A product or a size beyond the address space is refused, not wrapped. */
TEST(impossible_sizes_are_refused)
{
    assert_null(memory_allocate_array(SIZE_MAX / 2, 3));
    assert_null(memory_allocate_array(3, SIZE_MAX / 2));
    assert_null(memory_copy_text("", SIZE_MAX));
}

TEST(copied_text_is_terminated)
{
    char *copy = memory_copy_text("abcdef", 3);
    assert_string_equal(copy, "abc");
    copy = memory_resize(copy, 100);
    assert_string_equal(copy, "abc");
    memory_free(copy);
}

/* Exactly the request after the countdown is refused, and it is told. */
TEST(the_armed_request_is_refused_once)
{
    memory_fault_arm(1);
    void *first = memory_allocate(1);
    assert_non_null(first);
    assert_int_equal(memory_fault_fired(), 0);
    assert_null(memory_resize(first, 2));
    assert_int_equal(memory_fault_fired(), 1);
    void *third = memory_allocate_raw(1);
    assert_non_null(third);
    memory_fault_arm(-1);
    assert_int_equal(memory_fault_fired(), 0);
    memory_free(first);
    memory_free(third);
}

/* In a pause nothing is counted, and what was armed comes behind it. */
TEST(a_pause_is_not_counted)
{
    memory_fault_arm(0);
    long countdown = memory_fault_pause();
    void *first = memory_allocate(1);
    assert_non_null(first);
    memory_fault_resume(countdown);
    assert_null(memory_allocate(1));
    assert_int_equal(memory_fault_fired(), 1);
    memory_fault_resume(memory_fault_pause());
    assert_int_equal(memory_fault_fired(), 1);
    memory_fault_arm(-1);
    memory_free(first);
}

struct link {
    struct link *next;
    char bytes[16 << 10];
};

TEST(a_fixed_block_is_zeroed_and_no_fault_hits_it)
{
    memory_fault_arm(0);
    for (int round = 0; round < 2; round++) {
        struct link *link = memory_new(sizeof *link);
        assert_memory_equal(link, &(struct link){0}, sizeof *link);
        memset(link, 0xff, sizeof *link);
        memory_free(link);
    }
    assert_int_equal(memory_fault_fired(), 0);
    memory_fault_arm(-1);
}

/* A sanitizer's heap ends the process at a real limit. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define IS_SANITIZED
#elif defined(__has_feature) /* Clang 14 defines neither of those. */
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define IS_SANITIZED
#endif
#endif

#ifndef IS_SANITIZED

static int64_t measure_nothing(void)
{
    return 0;
}

/* Lets the process's data grow no further. Returns the former limit. */
static struct rlimit data_limit_close(void)
{
    char line[128];
    rlim_t kib = 0;
    FILE *status = fopen("/proc/self/status", "re");
    assert_non_null(status);
    while (fgets(line, sizeof line, status) != NULL) {
        if (strncmp(line, "VmData:", 7) == 0)
            kib = strtoul(line + 7, NULL, 10);
    }
    assert_int_equal(fclose(status), 0);
    struct rlimit former;
    assert_int_equal(getrlimit(RLIMIT_DATA, &former), 0);
    assert_int_equal(setrlimit(RLIMIT_DATA, &(struct rlimit){kib << 10, former.rlim_max}), 0);
    return former;
}

TEST(the_reserve_serves_fixed_blocks_and_nothing_is_admitted_until_it_is_back)
{
    struct shortage_watch watches[SHORTAGE_KINDS] = {0};
    account_open((int64_t)1 << 30, measure_nothing);
    struct rlimit former = data_limit_close();
    struct link *chain = NULL;
    for (int i = 0; i < 256; i++) {
        struct link *link = memory_new(sizeof *link);
        link->next = chain;
        chain = link;
    }
    assert_false(account_admits(ACCOUNT_CONNECTIONS, 1));
    assert_false(account_admits(ACCOUNT_GROUPS, 1));
    assert_false(account_may_load(1));

    assert_int_equal(setrlimit(RLIMIT_DATA, &former), 0);
    assert_true(account_admits(ACCOUNT_CONNECTIONS, 1));
    shortage_look(watches, 0, 0);
    assert_true(watches[SHORTAGE_MEMORY].lasts);
    for (struct link *next; chain != NULL; chain = next) {
        next = chain->next;
        memory_free(chain);
    }
    account_open(0, NULL);
}

TEST(the_program_aborts_when_the_reserve_is_used_up)
{
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)prctl(PR_SET_DUMPABLE, 0);
        (void)shortage_keep_reserve();
        (void)data_limit_close();
        for (int i = 0; i < 4096; i++)
            (void)memory_new(sizeof(struct link));
        _exit(0);
    }
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}

#endif
