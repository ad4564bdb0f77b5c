/* SPDX-License-Identifier: Apache-2.0 */
/* Ranges of addresses match as in Apache Kafka. */
#include "secure/address_range.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

static bool contains(const char *text, const char *address)
{
    struct address_range range;
    assert_null(address_range_parse(slice_of(text), &range));
    return address_range_contains(&range, slice_of(address));
}

TEST(a_range_has_its_edges_and_its_family)
{
    assert_true(contains("10.1.2.3/9", "10.0.0.0"));
    assert_true(contains("10.1.2.3/9", "10.127.255.255"));
    assert_false(contains("10.1.2.3/9", "10.128.0.0"));
    assert_true(contains("0.0.0.0/0", "255.255.255.255"));
    assert_false(contains("10.0.0.7/32", "10.0.0.6"));
    assert_true(contains("FD00::1/128", "fd00::1"));
    assert_true(contains("fc00::/7", "fd12::1"));
    assert_false(contains("::/0", "10.0.0.7"));
    assert_false(contains("0.0.0.0/0", "::1"));
}

TEST(wrong_ranges_are_refused_and_empty)
{
    static const char *const wrong[] = {
        "10.0.0.0/33", "::/129",       "::ffff:10.0.0.0/104", "10.0.0.0/",     "/8", "10/8",
        "10.0.0.0/-1", "10.0.0.0/8/8", "10.0.0.0/256",        "example.com/8", ""};
    struct address_range range;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_non_null(address_range_parse(slice_of(wrong[i]), &range));
        assert_false(address_range_contains(&range, slice_of("10.0.0.0")));
    }
}
