/* SPDX-License-Identifier: Apache-2.0 */
/* Server-sent events for the lines of a JSON view. An event's id has the next offset of each
 * partition, so any node can go on behind it. Pure.
 *
 *   TOPIC_ID.3.42          partition 3
 *   TOPIC_ID.all.42.17.0   a topic of three partitions */
#ifndef FS_WEB_EVENTS_H
#define FS_WEB_EVENTS_H

#include "base/text.h"
#include "base/uuid.h"
#include "fs/tree/file_ops.h"

#define EVENTS_WIDTH_REASON                                                                        \
    "an event's id holds at most 200 partitions: follow each partition by its number"

/* The contents of an id. */
struct events {
    struct uuid topic_id;
    int32_t partition; /* -1: all. */
    struct next_offsets offsets;
};

bool events_parse_id(struct slice id, struct events *ret_events);

/* Adds the event "start" or "end". */
void events_write_mark(const struct events *events, const char *name, struct text *out);
/* Moves the id on to these offsets, and adds the event "progress" if that has changed it. */
void events_write_progress(struct events *events, const struct next_offsets *reached,
                           bool is_search, struct text *out);
void events_write_failure(struct text *out, int status, const char *reason);

/* Adds the event of a line, unless the id is behind it already. TOO_LARGE:
 * the id has no room for its partition. MALFORMED. */
enum error events_write_record(struct events *events, struct slice line, struct text *out);

#endif
