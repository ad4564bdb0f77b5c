/* SPDX-License-Identifier: Apache-2.0 */
/* The registered tests of a program, and their run. */
#include "tests/test.h"

#include <stdio.h>

enum { TESTS_MAX = 256 };

__attribute__((weak)) FIXTURE(NULL, NULL);

static struct test_entry *entries;

/* C does not define the order of constructors, so the line does. */
void test_register(struct test_entry *entry)
{
    struct test_entry **place = &entries;
    while (*place != NULL && (*place)->line <= entry->line)
        place = &(*place)->next;
    entry->next = *place;
    *place = entry;
}

int tests_run(CMFixtureFunction set_up, CMFixtureFunction tear_down)
{
    struct CMUnitTest tests[TESTS_MAX];
    size_t count = 0;
    const struct test_entry *entry = entries;
    for (; entry != NULL && count < TESTS_MAX; entry = entry->next)
        tests[count++] = (struct CMUnitTest){.name = entry->name,
                                             .test_func = entry->run,
                                             .setup_func = entry->fixture->set_up,
                                             .teardown_func = entry->fixture->tear_down};
    if (count == 0 || entry != NULL) {
        (void)fprintf(stderr, "a program has from 1 to %d tests\n", TESTS_MAX);
        return 1;
    }
    /* cmocka's macro takes the count from the size of an array. */
    return _cmocka_run_group_tests("tests", tests, count, set_up, tear_down);
}
