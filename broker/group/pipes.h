/* SPDX-License-Identifier: Apache-2.0 */
/* The offsets of `topicfs pipe` do not expire, because a pipe without them would repeat its output.
 * The same holds for `topicfs load`. Only their metadata marks them, so backups and mirrors carry
 * the mark. */
#ifndef BROKER_GROUP_PIPES_H
#define BROKER_GROUP_PIPES_H

#include "group/state.h"

/* Whether the offset is a pipe's or a load's, and its topic exists or is in the trash. */
bool pipe_offset_is_kept(const struct group *group, const struct group_offset_entry *entry);

/* If the commit resets a pipe's offset, this gives the new offset the metadata "pipe reset". */
void pipe_offset_mark_reset(struct group *group, const struct group_commit *commit,
                            struct group_offset *offset);

#endif
