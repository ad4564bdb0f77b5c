/* SPDX-License-Identifier: Apache-2.0 */
/* The seam between a partition's leader and the rest of the cluster: a group's settings, the share
 * coordinator, and dead letter topics. client/share_link.c implements it. Inside the monitor. */
#ifndef BROKER_SHARE_LINK_H
#define BROKER_SHARE_LINK_H

#include "base/error.h"
#include "base/uuid.h"
#include "share/settings.h"

struct share_key {
    struct slice group_id;
    struct uuid topic_id;
    int32_t partition;
};

/* The caller owns it, and all that it points to, until `done`. */
struct share_call {
    /* The response lives until this returns. It is NULL after an error, and for a Produce. */
    void (*done)(struct share_call *call, enum error error, const void *response);
    void *implementation; /* NULL unless the call is under way. */
};

struct dead_letter_target {
    struct uuid topic_id;
    int32_t partition;
    int32_t max_message_bytes;
};

struct share_link {
    void (*settings)(struct share_link *link, struct slice group_id, struct share_settings *ret);
    /* The node that stores the state of this key; -1: none. */
    int32_t (*coordinator)(struct share_link *link, const struct share_key *key);
    /* One attempt of ReadShareGroupState or WriteShareGroupState at the coordinator of `key`. After
     * an error of this call or of `produce`, `done` does not come. */
    enum error (*ask)(struct share_link *link, const struct share_key *key, int16_t api_key,
                      void *body, struct share_call *call);
    /* Finds where the dead letters of a partition go. PENDING: the topic is being made. Another
     * error sets *ret_reason to a sentence for the operator. */
    enum error (*dead_letter_target)(struct share_link *link, const struct share_settings *settings,
                                     int32_t source_partition, struct dead_letter_target *ret,
                                     const char **ret_reason);
    /* Appends with acks=all. */
    enum error (*produce)(struct share_link *link, const struct dead_letter_target *target,
                          struct slice batch, struct share_call *call);
    /* `done` comes soon. */
    void (*cancel)(struct share_link *link, struct share_call *call);
};

#endif
