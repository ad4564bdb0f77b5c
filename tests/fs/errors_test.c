/* SPDX-License-Identifier: Apache-2.0 */
/* What .errors shows. */
#include "fs/tree/errors.h"

#include "base/report.h"
#include "tests/test.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

static char shown[ERRORS_BYTES_MAX + 1];

static const char *show(struct error_list *list)
{
    shown[errors_read(list, 0, shown, ERRORS_BYTES_MAX)] = '\0';
    assert_int_equal(strlen(shown), errors_size(list));
    return shown;
}

/* Time, operation, path, errno and reason; bytes that could reach a terminal are escaped. */
TEST(a_line_says_what_failed_and_why)
{
    struct error_list list = {0};
    errors_add(&list, 1795435200000, "write", "orders/0", ERROR_DISK_FULL, NULL);
    errors_add(&list, 1795435201000, "mkdir", "a\033b", ERROR_INVALID_TOPIC, "no such name");
    assert_string_equal(show(&list),
                        "2026-11-23T12:00:00Z\twrite\torders/0\tENOSPC\t"
                        "no space left on the disk\n"
                        "2026-11-23T12:00:01Z\tmkdir\ta\\x1bb\tEINVAL\tno such name\n");
    errors_done(&list);
}

/* Whoever follows it reads on where it ended; when it is full the older half of the lines goes. */
TEST(it_grows_at_its_end)
{
    struct error_list list = {0};
    size_t size = 0;
    for (int i = 0; errors_size(&list) >= size; i++) {
        char path[16], line[100];
        size = errors_size(&list);
        (void)snprintf(path, sizeof path, "t/%d", i);
        errors_add(&list, 0, "write", path, ERROR_STORAGE, NULL);
        if (errors_size(&list) < size)
            break;
        line[errors_read(&list, size, line, sizeof line - 1)] = '\0';
        assert_non_null(strstr(line, path));
        assert_int_equal(errors_read(&list, errors_size(&list), line, sizeof line), 0);
    }
    assert_true(size > ERRORS_BYTES_MAX - 200);
    assert_true(errors_size(&list) > ERRORS_BYTES_MAX / 2 - 200);
    assert_memory_equal(show(&list), "1970-01-01", 10);
    assert_null(strstr(shown, "\tt/0\t"));
    errors_done(&list);
}

static int64_t now_ms(void)
{
    struct timespec now;
    assert_int_equal(clock_gettime(CLOCK_REALTIME, &now), 0);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* The last line is of what happened last, whether it was refused or the node warned of it. */
TEST(warnings_are_in_their_place)
{
    struct error_list list = {0};
    errors_add(&list, now_ms(), "mkdir", "before", ERROR_INVALID_TOPIC, NULL);
    report(REPORT_WARNING, "between", "", "x=1");
    errors_add(&list, now_ms(), "mkdir", "after", ERROR_INVALID_TOPIC, NULL);
    report(REPORT_WARNING, "last", "", "x=1");
    const char *before = strstr(show(&list), "before"),
               *between = strstr(shown, "Z\tlevel=warning event=between");
    const char *after = strstr(shown, "after"), *last = strstr(shown, "event=last");
    assert_non_null(before);
    assert_true(before < between && between < after && after < last);
    errors_done(&list);
}
