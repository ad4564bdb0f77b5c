/* SPDX-License-Identifier: Apache-2.0 */
/* Advice for a shell in the mount becomes advice for `topicfs files`. */
#include "base/advice.h"

#include "base/memory.h"
#include "tests/test.h"

static void expect(const char *lines, const char *expected)
{
    struct text text = {0};
    advice_add_without_mount(&text, slice_of(lines));
    assert_string_equal(text.bytes, expected);
    assert_int_equal(text.size, strlen(expected));
    text_done(&text);
}

TEST(commands_are_rewritten_once)
{
    static const char *const cases[][2] = {
        {"gone: echo drain > .brokers/3/.ctl, then wait\nok\n",
         "gone: topicfs files write .brokers/3/.ctl drain, then wait\nok\n"},
        {"do=\"echo 'A * User:b' > .acls\"", "do=\"topicfs files write .acls 'A * User:b'\""},
        {"rmdir deletes it", "rmdir (topicfs files rm -r) deletes it"},
        {"echo x >> t/0.", "topicfs files append t/0 x."},
        {"cat .acls shows them", "topicfs files cat .acls shows them"},
        {"mv .trash/a@1 a", "topicfs files mv .trash/a@1 a"},
        {"(.errors says why)", "(.errors (or the node's log) says why)"},
        {"see .cluster/racks.", "see .cluster/racks (topicfs files cat .cluster/racks)."},
        {"also in .trash, or", "also in .trash (topicfs files ls .trash), or"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        expect(cases[i][0], cases[i][1]);
        expect(cases[i][1], cases[i][1]);
    }
}

TEST(other_words_stay)
{
    static const char *const cases[] = {"offline: app.errors/0, .health/1",
                                        "echo has 1 of 3",
                                        "by rmdir of uid 0",
                                        "mv /mnt/k /mnt/k.aside && mkdir /mnt/k",
                                        "echo 'open",
                                        "echo ",
                                        "cat the records"};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect(cases[i], cases[i]);
}

TEST(a_lack_of_room_is_told)
{
    char out[8];
    struct text text = {0};
    assert_int_equal(advice_without_mount(slice_of("cat .acls"), out, sizeof out), 23);
    assert_string_equal(out, "topicfs");
    memory_fault_arm(0);
    advice_add_without_mount(&text, slice_of("ok"));
    memory_fault_arm(-1);
    assert_true(text.failed);
}
