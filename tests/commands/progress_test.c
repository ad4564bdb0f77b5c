/* SPDX-License-Identifier: Apache-2.0 */
/* The line that says how far a command is. */
#include "commands/backup/progress.h"
#include "commands/pipe/progress.h"
#include "tests/test.h"

TEST(the_time_left_follows_from_what_was_seen)
{
    const int64_t mib = 1 << 20;
    struct progress progress = {0};
    char line[PROGRESS_BYTES];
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

TEST(a_pipe_shows_the_rate_of_the_last_seconds)
{
    struct pipe_progress progress = {0};
    struct pipe_counts counts = {.lag = -1};
    char line[PROGRESS_BYTES];
    pipe_progress_text(&progress, 1000, &counts, line);
    assert_string_equal(line, "0 in, 0 out, 0 dead, waiting for partitions");
    counts = (struct pipe_counts){.read = 1, .lag = -1, .partitions = 1};
    pipe_progress_text(&progress, 3000, &counts, line);
    assert_string_equal(line, "1 in, 0 out, 0 dead, 0.5 records/s, lag unknown, 1 partition");
    counts = (struct pipe_counts){1500, 20, 1, 80, .partitions = 6};
    pipe_progress_text(&progress, 6000, &counts, line);
    assert_string_equal(line, "1500 in, 20 out, 1 dead, 300 records/s, lag 80, 6 partitions");
    for (int64_t i = 1; i < PIPE_PROGRESS_SAMPLES; i++)
        pipe_progress_text(&progress, 6000 + i * PIPE_PROGRESS_MS, &counts, line);
    assert_string_equal(line, "1500 in, 20 out, 1 dead, 0 records/s, lag 80, 6 partitions");
}
