/* SPDX-License-Identifier: Apache-2.0 */
/* How a reader notices that a log was truncated behind it (KIP-320). Offsets do not show that once
 * the log has grown again. So the reader asks each new leader where the epoch of its last batch
 * ends, before it fetches from that leader. Inside the monitor.
 *
 *   fetch --> client_place_note --> another leader epoch: the check is due --> OffsetForLeaderEpoch
 *     '--<-------------------------- the log still reaches the place --<---------'  */
#ifndef BROKER_CLIENT_PLACE_H
#define BROKER_CLIENT_PLACE_H

#include "handle/ask/request.h"

/* A zeroed place has nothing to lose. */
struct client_place {
    int64_t offset;       /* The reader relies on the records before it. */
    int32_t epoch;        /* None of these records has a later one. */
    int32_t leader_epoch; /* This leader has them all. -1: no leader was asked yet. */
};

/* The leader of `leader_epoch` has shown that its log reaches `offset`. `batch_epoch` is that of
 * the batch before the offset, or -1. Does nothing while a check is due, or without epochs. */
void client_place_note(struct client_place *place, int64_t offset, int32_t batch_epoch,
                       int32_t leader_epoch);

static inline bool client_place_is_due(const struct client_place *place, int32_t leader_epoch)
{
    return place->offset > 0 && leader_epoch >= 0 && leader_epoch != place->leader_epoch;
}

/* Initialises the check. The caller sets `done`, and a `prepare` that calls
 * client_place_check_fill. */
void client_place_check_init(struct client_request *request, struct broker *broker,
                             struct uuid topic_id, struct slice topic, int32_t partition);

void client_place_check_fill(struct client_request *request, const struct client_place *place,
                             int32_t leader_epoch);

/* When the check has ended. NONE: the reader may go on, also with a broker that cannot tell. STALE:
 * the records from *ret_cut_offset on are lost, and the check stays due. Or the request's error. */
enum error client_place_check_end(const struct client_request *request, struct client_place *place,
                                  int64_t *ret_cut_offset);

#endif
