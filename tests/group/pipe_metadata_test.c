/* SPDX-License-Identifier: Apache-2.0 */
/* The metadata of a pipe's offsets: released forms, foreign text, and the sum of a group. */
#include "group/pipe_metadata.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>

#define HEAD "pipe dead=0 ruled_out=0 state=0 partitions=1 program=1"

static struct pipe_metadata read_own(const char *text)
{
    struct pipe_metadata metadata;
    assert_true(pipe_metadata_read(slice_of(text), 5, &metadata));
    return metadata;
}

TEST(released_forms_have_unknown_totals)
{
    static const char merged[] = HEAD " shape=7c watermark=-5 seen=3 last=9@2 options=in --by all";
    char room[PIPE_METADATA_BYTES];
    assert_true(read_own("pipe dead=1 ruled_out=0 state=1 partitions=3").totals.is_partial);
    struct pipe_metadata metadata = read_own(merged);
    assert_true(metadata.totals.is_partial && metadata.roles.time_ms == 0);
    metadata.failure.cause = PIPE_CAUSE_RECORD;
    assert_true(slice_equals_text(pipe_metadata_write(&metadata, PIPE_DETAIL_LEAST, room), merged));
}

TEST(foreign_words_do_no_harm)
{
    struct pipe_metadata metadata;
    assert_false(pipe_metadata_read(slice_of(PIPE_RESET_METADATA), 5, &metadata));
    assert_false(pipe_metadata_read(SLICE_NULL, 5, &metadata));
    assert_int_equal(read_own(HEAD " at=1 in=a out=\033[2J").roles.time_ms, 0);
    assert_true(read_own(HEAD " letters=99999999999999999999").totals.is_partial);
    assert_int_equal(read_own(HEAD " later=word failed=unheard").failure.cause, PIPE_CAUSE_OTHER);
    assert_int_equal(read_own(HEAD " options=a failed=late").failure.cause, PIPE_CAUSE_NONE);
}

TEST(names_that_do_not_fit_are_left_out)
{
    char room[PIPE_METADATA_BYTES], names[PIPE_METADATA_BYTES];
    struct pipe_metadata metadata = {.totals.dead = 3, .roles.time_ms = 1};
    metadata.roles.lists[PIPE_ROLE_INPUT] =
        slice_from(memset(names, 'a', sizeof names), sizeof names);
    (void)pipe_metadata_write(&metadata, PIPE_DETAIL_ALL, room);
    assert_int_equal(read_own(room).totals.dead, 3);
    assert_null(strstr(room, " at="));
}

TEST(a_former_input_keeps_its_counts_but_not_its_failure)
{
    const char *const topics[] = {"eu", "us"};
    const char *const texts[] = {HEAD
                                 " letters=2 late=1 failed=record offset=4 at=1 in=eu,us out=a",
                                 HEAD " letters=1 late=0 at=2 in=us out=b"};
    struct pipe_summary summary = {0};
    for (size_t i = 0; i < 2; i++)
        pipe_summary_begin(&summary, slice_of(texts[i]));
    for (size_t i = 0; i < 2; i++)
        pipe_summary_add(&summary, slice_of(topics[i]), 0, 4, slice_of(texts[i]));
    assert_true(summary.totals.dead == 3 && summary.totals.late == 1 && !summary.totals.is_partial);
    assert_int_equal(summary.failure.cause, PIPE_CAUSE_NONE);
    assert_true(slice_equals_text(summary.roles.lists[PIPE_ROLE_OUTPUT], "b"));
}

TEST(a_name_is_one_word_for_the_shell)
{
    char room[PIPE_WORD_BYTES];
    assert_string_equal(pipe_shell_word(slice_of("eu,us:all.1"), room), "eu,us:all.1");
    assert_string_equal(pipe_shell_word(slice_of("a $b'\n"), room), "$'a $b\\x27\\x0a'");
}
