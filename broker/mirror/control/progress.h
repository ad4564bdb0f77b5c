/* SPDX-License-Identifier: Apache-2.0 */
/* In a round the controller asks every node for the progress of the partitions that it leads, and
 * gives it the summaries. */
#ifndef BROKER_MIRROR_CONTROL_PROGRESS_H
#define BROKER_MIRROR_CONTROL_PROGRESS_H

#include "base/procedure.h"
#include "client/gather.h"

struct mirror_control;
struct mirror_service;

/* The latest report on a closed partition. The fields are those of copy/copier.h. */
struct mirror_place {
    uint64_t round; /* The last round in which its leader reported. 0: none. */
    int32_t node_id;
    int64_t reported_ms;
    int64_t end_offset, source_end_offset;
    bool is_verified;
    int64_t heard_ms;   /* When the source last agreed with the copy. */
    int64_t lag_ms;     /* At the time of the report. */
    int64_t records_ms; /* As in struct mirror_job. */
    char *trouble, *warning;
};

struct mirror_rounds {
    struct procedure procedure;
    struct client_gather gather;
    struct place_entry *places;
    uint64_t begun, ended, wanted;
    int64_t ended_ms;
    int64_t leads_since_ms;
    int64_t applied_index; /* The least among the nodes that answered in the last round. */
};

/* Asks for a round that begins after this call. It is over when `ended` reaches the result. */
uint64_t mirror_round_want(struct mirror_control *control);
void mirror_rounds_advance(struct mirror_control *control);
void mirror_rounds_forget(struct mirror_control *control);

/* Never NULL. Valid until the monitor is left. */
const struct mirror_place *mirror_place_of(const struct mirror_control *control,
                                           const struct uuid *topic_id, int32_t partition);

/* Initialises the gather, with an unsent MirrorProgress for this node and for each that is up. */
void mirror_nodes_gather(struct broker *broker, struct client_gather *gather);

void mirror_progress_handle(struct mirror_service *service, struct request *request);

#endif
