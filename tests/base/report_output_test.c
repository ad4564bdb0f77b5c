/* SPDX-License-Identifier: Apache-2.0 */
/* A standard error that takes nothing holds nobody up. */
#include "base/report_output.h"
#include "tests/test.h"

#include <string.h>
#include <unistd.h>

TEST(lines_wait_in_order_and_are_bounded)
{
    char line[512], got[512];
    int ends[2];
    int count = 0;
    int real = dup(STDERR_FILENO);
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    report_output_start();
    while (report_output_put(memset(line, count, sizeof line), sizeof line))
        count++;

    int same = 0;
    for (int i = 0; i < count && read(ends[0], got, sizeof got) == sizeof got; i++)
        same += memcmp(got, memset(line, i, sizeof line), sizeof line) == 0;
    report_output_flush();
    assert_int_equal(dup2(real, STDERR_FILENO), STDERR_FILENO);
    assert_int_equal(same, count);
    assert_in_range(count * sizeof line, REPORT_OUTPUT_WAITING_BYTES,
                    3 * REPORT_OUTPUT_WAITING_BYTES);
}
