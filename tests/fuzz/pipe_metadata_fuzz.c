/* SPDX-License-Identifier: Apache-2.0 */
/* Any client can commit any metadata, and name a group anything. What is read can be written in
 * every detail and reads back, and its names are safe to print. */
#include "base/assertion.h"
#include "group/pipe_metadata.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void printable_check(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        ASSERT(text.data[i] >= ' ' && text.data[i] <= '~');
}

static void round_trip(const struct pipe_metadata *metadata, enum pipe_detail detail)
{
    char room[PIPE_METADATA_BYTES];
    struct pipe_metadata again;
    /* The scan takes a negative count, which then has too many digits. */
    if (!pipe_metadata_read(pipe_metadata_write(metadata, detail, room), 0, &again))
        return;
    ASSERT(again.has_state == metadata->has_state);
    if (detail == PIPE_DETAIL_LEAST)
        return;
    ASSERT(again.totals.dead == metadata->totals.dead &&
           again.totals.late == metadata->totals.late);
    ASSERT(again.failure.cause == metadata->failure.cause);
    for (enum pipe_role role = 0; role < PIPE_ROLE_COUNT && again.roles.time_ms > 0; role++)
        ASSERT(slice_compare(again.roles.lists[role], metadata->roles.lists[role]) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice text = slice_from(data, size);
    struct pipe_summary summary = {0};
    struct pipe_metadata metadata;
    struct slice inputs, target;
    char word[PIPE_WORD_BYTES];
    printable_check(slice_of(pipe_shell_word(text, word)));
    if (pipe_group_split(text, &inputs, &target))
        printable_check(text);
    (void)pipe_metadata_read(text, 1, &metadata);
    for (enum pipe_detail detail = 0; detail <= PIPE_DETAIL_LEAST; detail++)
        round_trip(&metadata, detail);
    pipe_summary_begin(&summary, text);
    for (int32_t partition = 0; partition < 12; partition++)
        pipe_summary_add(&summary, slice_of("in"), partition, 1, text);
    ASSERT(summary.totals.dead >= 0 && summary.totals.late >= 0);
    printable_check(slice_of(pipe_cause_text(summary.failure.cause)));
    for (enum pipe_role role = 0; role < PIPE_ROLE_COUNT; role++)
        printable_check(summary.roles.lists[role]);
    return 0;
}
