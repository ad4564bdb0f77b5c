/* SPDX-License-Identifier: Apache-2.0 */
/* The line that says how far a command is. */
#include "commands/backup/progress.h"

#include <cmocka.h>

static void the_time_left_follows_from_what_was_seen(void **state)
{
    const int64_t mib = 1 << 20;
    struct progress progress = {0};
    char line[PROGRESS_BYTES];
    (void)state;
    /* It joins a restore that is under way: the first bytes say nothing about the rate. */
    progress_text(&progress, 5000, "a", 512 * mib, 2048 * mib, line);
    assert_string_equal(line, "a, 512.0 MiB of 2.0 GiB (25%)");
    progress_text(&progress, 7000, "a", 532 * mib, 2048 * mib, line);
    assert_string_equal(line, "a, 532.0 MiB of 2.0 GiB (25%), 10.0 MiB/s, 2 min 32 s left");
    progress_text(&progress, 9000, "a", 100, 2048 * mib, line);
    assert_string_equal(line, "a, 100 B of 2.0 GiB (0%)");
    progress_text(&progress, 10000, "a", 2148, 50, line);
    assert_string_equal(line, "a, 2.1 KiB of 2.1 KiB (100%), 2.0 KiB/s, 0 s left");
    progress_text(&progress, 90000000, "a", 101, INT64_MAX, line);
    assert_string_equal(line, "a, 101 B of 8.0 EiB (0%), 0 B/s, 106751991167 days left");
    progress_text(&progress, 90000001, "preparing", 0, 0, line);
    assert_string_equal(line, "preparing");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_time_left_follows_from_what_was_seen)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
