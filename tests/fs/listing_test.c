/* SPDX-License-Identifier: Apache-2.0 */
/* Directory listings: every name as it was added; a refusal is remembered. */
#include "fs/formats/listing.h"

#include "base/memory.h"
#include "tests/test.h"

#include <stdio.h>

TEST(names_come_back_in_order)
{
    struct listing listing = {0};
    char name[16];
    for (int i = 0; i < 1000; i++) {
        (void)snprintf(name, sizeof name, "%d", i);
        listing_add(&listing, i % 2 == 0, name);
    }
    assert_int_equal(listing.count, 1000);
    assert_false(listing.failed);
    for (uint32_t i = 0; i < 1000; i++) {
        (void)snprintf(name, sizeof name, "%u", i);
        assert_string_equal(listing_name(&listing, i), name);
        assert_int_equal(listing_is_directory(&listing, i), i % 2 == 0);
    }
    listing_done(&listing);
    assert_int_equal(listing.count, 0);
}

TEST(a_refused_allocation_is_remembered)
{
    for (long countdown = 0; countdown < 2; countdown++) {
        struct listing listing = {0};
        memory_fault_arm(countdown);
        listing_add(&listing, true, "name");
        memory_fault_arm(-1);
        assert_true(listing.failed);
        assert_int_equal(listing.count, 0);
        listing_done(&listing);
    }
}
