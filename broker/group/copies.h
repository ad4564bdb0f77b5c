/* SPDX-License-Identifier: Apache-2.0 */
/* Offsets that a mirror copies from another cluster (broker/mirror/state). An offset's stamp tells
 * whether the mirror or a local reader has written it. Inside the monitor. */
#ifndef BROKER_GROUP_COPIES_H
#define BROKER_GROUP_COPIES_H

#include "group/group.h"

enum copy_outcome {
    COPY_EXACT,
    COPY_AHEAD,  /* A local reader has come further, and keeps its offset. */
    COPY_IN_USE, /* Local readers use the topic, so an offset stays behind the source's. */
};

/* In place of an offset: the source has one, but it cannot be copied now. */
enum { COPY_UNKNOWN = -2 };

/* Sorted with slice_compare: the names under which the offsets of mirrored topics are kept. */
struct copied_topics {
    struct slice *names;
    uint32_t count;
};

/* The caller owns it until `done`. */
struct group_copy {
    struct arena *arena;
    struct slice group_id;
    const struct copied_topics *topics;
    struct group_offset *offsets; /* All that the source has in these topics. They are changed. */
    uint32_t offset_count;
    bool is_last; /* The topics are about to switch. */
    void (*done)(struct group_copy *copy);
    enum error error; /* INCONSISTENT_GROUP_PROTOCOL: it is a share group here. */
    enum copy_outcome outcome;
    uint32_t commits; /* The coordinator's own. */
};

/* Every record is appended or queued inside this call. False: the results are final at once, and
 * `done` does not come. */
bool group_copy_start(struct group_coordinator *coordinator, struct group_copy *copy);

/* Whether the group has a copied offset in one of the topics. */
bool group_has_copies(struct group_coordinator *coordinator, struct slice group_id,
                      const struct copied_topics *topics);
/* Whether it has an offset from before the mirror adopted one of them. */
bool group_has_left_overs(struct group_coordinator *coordinator, struct slice group_id,
                          const struct copied_topics *topics);

void copied_topics_sort(struct copied_topics *topics);

#endif
