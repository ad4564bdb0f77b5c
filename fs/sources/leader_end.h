/* SPDX-License-Identifier: Apache-2.0 */
/* Asks a partition's leader for its high watermark, on behalf of a find on this node's replica.
 * Unlike remote.h it leaves the text positions of the partition's files alone. Private to
 * fs/sources. Inside the monitor. */
#ifndef FS_LEADER_END_H
#define FS_LEADER_END_H

struct source_find;

enum { LEADER_END_WAIT_MS = 1000 };

/* An answer becomes the target of find.lag. Nothing happens while a request is under way, or
 * without memory. */
void leader_end_ask(struct source_find *find);
/* Accepts a find that asks nothing. */
void leader_end_stop(struct source_find *find);

#endif
