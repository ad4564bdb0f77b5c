/* SPDX-License-Identifier: Apache-2.0 */
/* `.health` for a user who sees only the topic `open`. */
#include "fs/kinds/status/health_filter.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>

#define CUT ": the details need DESCRIBE on the cluster\n"

static bool sees_open(void *context, struct slice topic)
{
    (void)context;
    return slice_equals_text(topic, "open");
}

static void expect(struct health_lines *lines, const char *expected)
{
    struct text out = {0};
    health_filter(lines, sees_open, NULL, &out);
    assert_false(out.failed);
    assert_string_equal(out.bytes, expected);
    text_done(&out);
    health_lines_done(lines);
}

TEST(lines_without_topics_stay_whole)
{
    struct health_lines lines = {0};
    expect(&lines, "ok\n");
    (void)health_add(&lines, HEALTH_STOPPING);
    text_add(health_add(&lines, HEALTH_NODE_DOWN), "node 3");
    health_command_add(&lines, health_remedy(&lines, ": "), "drain", ".brokers/3/.ctl");
    expect(&lines, "stopping\nnode down: node 3: echo drain > .brokers/3/.ctl\n");
}

TEST(partitions_are_named_by_the_rules)
{
    struct health_lines lines = {0};
    text_add(health_add_about(&lines, HEALTH_OFFLINE, "secret"), "secret/0 has no leader");
    text_add(health_add_about(&lines, HEALTH_UNDER_REPLICATED, "open"), "open/1 has 2 of 3");
    text_add(health_add_about(&lines, HEALTH_OFFLINE, "opener"), "opener/0 has no leader");
    text_add(health_add_about(&lines, HEALTH_DAMAGED, "secret"), "secret/2 on this node");
    expect(&lines, "offline" CUT "under-replicated: open/1 has 2 of 3\ndamaged" CUT);
}

TEST(any_other_line_shows_only_its_kind)
{
    struct health_lines lines = {0};
    text_add(health_add(&lines, HEALTH_TRANSACTION_HANGS), "wait in open/0 secret/0");
    text_add(health_add(&lines, HEALTH_OFFLINE), "open/0");
    text_add(health_add_about(&lines, HEALTH_MIRROR_TROUBLE, "open"), "two\ndegraded: secret");
    expect(&lines, "transaction hangs" CUT "offline" CUT "mirror trouble" CUT);
}
