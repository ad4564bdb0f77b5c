/* SPDX-License-Identifier: Apache-2.0 */
/* `.health` for a user who sees only the topic `open`. */
#include "fs/kinds/status/health_filter.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CUT ": the details need DESCRIBE on the cluster\n"

static bool sees_open(void *context, struct slice topic)
{
    (void)context;
    return slice_equals_text(topic, "open");
}

static void expect(const char *health, const char *expected)
{
    struct text out = {0};
    health_filter(slice_of(health), sees_open, NULL, &out);
    assert_false(out.failed);
    assert_string_equal(out.bytes, expected);
    text_done(&out);
}

static void lines_without_topics_stay_whole(void **state)
{
    static const char trouble[] = "stopping\nnode down: node 3: echo drain > .brokers/3/.ctl\n";
    (void)state;
    expect("ok\n", "ok\n");
    expect(trouble, trouble);
}

static void partitions_are_named_by_the_rules(void **state)
{
    (void)state;
    expect("offline: secret/0 has no leader\n"
           "under-replicated: open/1 has 2 of 3\n"
           "offline: opener/0 has no leader\n"
           "damaged: secret/2 on this node\n",
           "offline" CUT "under-replicated: open/1 has 2 of 3\ndamaged" CUT);
}

static void an_unknown_line_shows_only_its_kind(void **state)
{
    (void)state;
    expect("transaction hangs: wait in open/0 secret/0\n", "transaction hangs" CUT);
    expect("okay: secret\n", "okay" CUT);
    expect("offline: secret\n", "offline" CUT);
    expect("secret is unwell\nsecret has no newline", "problem" CUT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_without_topics_stay_whole),
        cmocka_unit_test(partitions_are_named_by_the_rules),
        cmocka_unit_test(an_unknown_line_shows_only_its_kind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
