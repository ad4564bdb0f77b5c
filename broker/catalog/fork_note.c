/* SPDX-License-Identifier: Apache-2.0 */
/* The note of a fork as text: TURN OFFSET ADOPTED_MS */
#include "catalog/fork_note.h"

#include "catalog/mirroring.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

bool fork_note_find(const struct catalog *catalog, const struct uuid *topic_id, int32_t partition,
                    struct fork_note *ret_fork)
{
    const char *text = catalog_note_find(catalog, fork_note_place(topic_id, partition));
    struct mirrored_topic topic;
    char *rest;
    if (text == NULL || !mirrored_topic_find(catalog, topic_id, &topic))
        return false;
    ret_fork->turn = (uint32_t)strtoul(text, &rest, 10);
    ret_fork->offset = strtoll(rest, &rest, 10);
    ret_fork->adopted_ms = strtoll(rest, NULL, 10);
    return ret_fork->turn == topic.turn && ret_fork->offset >= 0;
}

const char *fork_note_write(const struct fork_note *fork, char ret_text[FORK_NOTE_BYTES])
{
    (void)snprintf(ret_text, FORK_NOTE_BYTES, "%u %" PRId64 " %" PRId64, fork->turn, fork->offset,
                   fork->adopted_ms);
    return ret_text;
}
