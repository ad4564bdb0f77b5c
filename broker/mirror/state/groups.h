/* SPDX-License-Identifier: Apache-2.0 */
/* The pass over groups.
 *
 *   topics and their ends -> listing -> last pass: members, fence -> for each batch of groups:
 *   groups.c                 listing.c  members.c                    offsets.c, store.c, settings.c
 */
#ifndef BROKER_MIRROR_STATE_GROUPS_H
#define BROKER_MIRROR_STATE_GROUPS_H

#include "group/copies.h"
#include "mirror/state/run.h"
#include "wire/api_mirror_offsets.h"

enum { PASS_BATCH_GROUPS = 100, PASS_UNLISTED = -1 };

struct pass_topic {
    struct slice name;
    uint32_t partition_count;
    int64_t *ends; /* The committed end of each local partition; COPY_UNKNOWN: it is not known. */
};

struct pass_group {
    struct slice id;
    enum group_type type;
    int32_t node_id; /* Its coordinator on the source. PASS_UNLISTED: only this cluster has it. */
    bool is_empty;
    bool has_copies;         /* In this cluster. */
    bool has_hidden_members; /* It has members on the source whose topics are not known. */
    bool takes_settings;
    uint64_t mark; /* Stands for its offsets on the source. */
    /* These hold during its batch. */
    bool is_pending; /* The offsets were read, and are not stored yet. */
    struct mirror_offsets_request_group copy;
    struct client_request *request;
    uint32_t place; /* In that request. */
};

struct group_work {
    bool is_last;
    int64_t fence;
    uint32_t beginnings, listings;
    int64_t listed_epochs;
    const struct client_request *metadata;

    struct pass_topic *topics; /* Sorted by name. */
    struct mirror_offsets_request_topic *topic_ids;
    uint32_t topic_count, partition_count;

    struct pass_group *groups; /* Those of one coordinator and type stand together. */
    uint32_t group_count;
    struct pass_group *batch, *batch_end;

    struct offset_fetch_request_topics *named; /* NULL: OffsetFetch asks for all topics. */
    bool asks_singly;                          /* The source takes one group in an OffsetFetch. */
    bool has_told_of_shares;
    int64_t patient_until_ms; /* Local coordinators are waited for. 0: none has failed yet. */
    int64_t backoff_ms;
};

/* groups.c */
const struct pass_topic *pass_topic_find(const struct group_work *work, struct slice name);
/* Moves on to at most so many groups of one coordinator and type, and frees the requests. False:
 * there are no more, and the next call starts at the first. */
bool pass_batch_next(struct pass_run *run, uint32_t most);
/* A trouble with one group of the source. `what` is its "offsets", for example. */
void pass_group_fail(struct pass_run *run, const struct pass_group *group, const char *what,
                     enum error error);
/* After a failure of a local coordinator: `again` follows a pause. If a topic has switched or the
 * fence was raised, the pass begins anew or ends instead. False: the pass has waited enough. */
bool pass_groups_wait(struct pass_run *run, void (*again)(struct pass_run *run));
/* A MirrorOffsets without groups. */
struct client_request *pass_offsets_request(struct pass_run *run, int32_t node_id);

/* moves.c */
void pass_mark_add(struct pass_group *group, struct slice topic, int32_t partition, int64_t offset);
/* After all offsets of the group. */
void pass_mark_check(struct pass_run *run, const struct pass_group *group);

/* The steps at which the files begin. */
void pass_listing_begin(struct pass_run *run);
void pass_members_ask(struct pass_run *run);
void pass_fence_raise(struct pass_run *run);
void pass_offsets_ask(struct pass_run *run);
void pass_offsets_store(struct pass_run *run);
void pass_settings_ask(struct pass_run *run);

#endif
