/* SPDX-License-Identifier: Apache-2.0 */
/* A step is refused until the kind of each doubt is accepted. */
#include "base/doubts.h"
#include "tests/test.h"

#include <string.h>

static void assert_shows(struct doubts *doubts, const char *expected)
{
    struct text text = {0};
    doubts_show(doubts, "--accept ", &text);
    assert_string_equal(text.bytes, expected);
    text_done(&text);
    doubts_done(doubts);
    assert_false(doubts_refuse(doubts));
}

TEST(each_kind_must_be_accepted)
{
    struct doubts doubts = {.accepted = "settings, record"};
    doubt_add(&doubts, "settings", "topic %s", "a\nb");
    assert_false(doubts_refuse(&doubts));
    doubt_add(&doubts, "records", "%d are missing", 3);
    assert_true(doubts_refuse(&doubts));
    assert_shows(&doubts, "accepted settings: topic a?b\ndoubt records: 3 are missing\n"
                          "to go on in spite of this, give --accept settings,records\n");
    doubt_add(&doubts, "settings", "again");
    assert_shows(&doubts, "accepted settings: again\n");
}

TEST(many_doubts_of_one_kind_hide_no_other)
{
    struct doubts doubts = {0};
    struct text text = {0};
    for (int i = 0; i < DOUBT_LINES_MAX + 5; i++)
        doubt_add(&doubts, "records", "%d", i);
    doubt_add(&doubts, "rules", "one");
    doubts_show(&doubts, "key=", &text);
    assert_non_null(strstr(text.bytes, "doubt records: and 5 more\ndoubt rules: one\n"));
    text_done(&text);
    doubts_done(&doubts);
}

TEST(added_doubts_keep_their_number_and_get_the_new_verdict)
{
    struct doubts part = {0}, all = {.accepted = "rules"};
    struct text text = {0};
    for (int i = 0; i < DOUBT_LINES_MAX + 2; i++)
        doubt_add(&part, "rules", "%d", i);
    doubt_add(&part, "quotas", "last");
    doubt_add(&all, "rules", "first");
    doubts_add_all(&all, &part);
    doubts_show(&all, NULL, &text);
    assert_non_null(strstr(text.bytes, "accepted rules: first\naccepted rules: 0\n"));
    assert_true(
        slice_ends_with(slice_of(text.bytes), "accepted rules: and 3 more\ndoubt quotas: last\n"));
    text_done(&text);
    doubts_done(&part);
    doubts_done(&all);
}

TEST(a_mistyped_kind_is_found)
{
    assert_int_equal(doubts_unknown_kind(NULL, "a").size, 0);
    assert_int_equal(doubts_unknown_kind("b,a\r", "a,b").size, 0);
    assert_true(slice_equals(doubts_unknown_kind("a,bb", "a,b"), slice_of("bb")));
}
