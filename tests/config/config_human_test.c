/* SPDX-License-Identifier: Apache-2.0 */
/* Values with units, as people type them. */
#include "config/config.h"
#include "tests/test.h"

static void reads(const char *key, const char *text, const char *expected)
{
    char number[CONFIG_HUMAN_BYTES];
    const struct config_row *row = config_find(CONFIG_NODE, key);
    assert_non_null(row);
    assert_string_equal(config_from_human(row, text, number), expected);
}

TEST(units_become_numbers)
{
    reads("log.retention.ms", "7d", "604800000");
    reads("log.retention.ms", " 90 Minutes ", "5400000");
    reads("log.retention.ms", "250ms", "250");
    reads("log.retention.hours", "2w", "336");
    reads("log.retention.bytes", "10GB", "10737418240");
    reads("log.retention.bytes", "512k", "524288");
    reads("log.cleaner.dedupe.buffer.size", "64 MiB", "67108864");
    reads("leader.replication.throttled.rate", "5m", "5242880");
}

/* What has no unit, the wrong one, or does not come out even is left to the check of values. */
TEST(everything_else_stays)
{
    static const char *const texts[] = {
        "604800000", "-1",  "7x",  "7 d h",          "d",
        "",          "-1d", "7,d", "9999999999999w", "99999999999999999999",
        "10GB"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        reads("log.retention.ms", texts[i], texts[i]);
    reads("log.retention.hours", "90m", "90m");
    reads("log.retention.bytes", "7d", "7d");
    reads("num.partitions", "3k", "3k");
    reads("broker.rack", "7d", "7d");
}
