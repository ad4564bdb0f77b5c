/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster that a client file names. All users on a node share its connections, which end soon
 * after the last user. Inside the monitor. */
#ifndef BROKER_MIRROR_SOURCE_H
#define BROKER_MIRROR_SOURCE_H

#include "mirror/mirrors.h"

struct mirror_source {
    /* For broker/client, as in handle/ask/foreign.h. Its `registry` is that of dialer.h. */
    struct broker *broker;
    char cluster_id[MIRROR_CLUSTER_ID_BYTES]; /* No request reaches another cluster. */
    char address[272];                        /* The first bootstrap server, for messages. */
    /* The file has changed, or the node stops. Every request fails. A user cancels its requests,
     * releases the source, and takes it anew. */
    bool is_closed;
};

/* Holds the source, if it has answered. PENDING: the first attempt is under way. Any other error is
 * that of the last attempt, and `failure` explains it. In both cases the caller asks again later,
 * as often as it likes. INCONSISTENT_CLUSTER_ID: `cluster_id` is not "" and not the source's. */
enum error mirror_source_take(struct mirrors *mirrors, const char *client, const char *cluster_id,
                              struct mirror_source **ret_source, struct failure *failure);
/* None of the user's requests, refreshes and watches is under way. A part releases its sources
 * before it is idle. Accepts NULL. */
void mirror_source_release(struct mirror_source *shown);

/* Forgets a failed attempt, so that an order is not answered with an old error. */
void mirror_source_retry(struct mirrors *mirrors, const char *client);
/* Closes the source even if it is held. The next attempt takes any cluster at the address. */
void mirror_source_redial(struct mirrors *mirrors, const char *client);

extern const struct mirror_part mirror_sources_part;

#endif
