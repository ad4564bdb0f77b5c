/* SPDX-License-Identifier: Apache-2.0 */
/* Unit tests that register themselves, and run under cmocka in the order of their file.
 *
 *     FIXTURE(set_up, tear_down);
 *
 *     TEST(a_new_log_is_empty)
 *     {
 *         struct scene *scene = *state;
 *     }
 *
 * A file needs a main only to prepare something for all its tests. That one calls tests_run. */
#ifndef TESTS_TEST_H
#define TESTS_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

struct test_fixture {
    CMFixtureFunction set_up;
    CMFixtureFunction tear_down;
};

struct test_entry {
    const char *name;
    CMUnitTestFunction run;
    int line;
    const struct test_fixture *fixture;
    struct test_entry *next;
};

extern const struct test_fixture test_file_fixture;

void test_register(struct test_entry *entry);

/* Runs all tests between these two functions, which may be NULL. Returns how many have failed. */
int tests_run(CMFixtureFunction set_up, CMFixtureFunction tear_down);

#define TEST_ENTRY(name, fixture)                                                                  \
    static void name(void **state);                                                                \
    __attribute__((constructor)) static void name##_register(void)                                 \
    {                                                                                              \
        static struct test_entry entry = {#name, name, __LINE__, fixture, NULL};                   \
        test_register(&entry);                                                                     \
    }                                                                                              \
    static void name([[maybe_unused]] void **state)

/* These run before and after each TEST of the file. Either may be NULL. */
#define FIXTURE(set_up, tear_down) const struct test_fixture test_file_fixture = {set_up, tear_down}

#define TEST(name) TEST_ENTRY(name, &test_file_fixture)

/* A test with another fixture than its file's. */
#define TEST_WITH(name, set_up, tear_down)                                                         \
    static const struct test_fixture name##_fixture = {set_up, tear_down};                         \
    TEST_ENTRY(name, &name##_fixture)

#endif
