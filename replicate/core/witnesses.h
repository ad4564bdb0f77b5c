/* SPDX-License-Identifier: Apache-2.0 */
/* Shortens the lease after a connection with the controller has ended. The controller may take this
 * node for dead then, and fence it long before its session ends (departures.c).
 *
 * The doubt lasts until a controller answers a heartbeat. Meanwhile the lease runs only while most
 * voters confirm that they have lost that controller too, so that it cannot commit a fence. That is
 * the case when it was killed. A controller that loses a voter needs most voters to confirm that
 * they still follow it. Inside the monitor. */
#ifndef REPLICATE_CORE_WITNESSES_H
#define REPLICATE_CORE_WITNESSES_H

#include "replicate/core/heartbeat.h"
#include "wire/api_node_heartbeat.h"

enum {
    WITNESS_LEASE_MS = 250, /* From the loss, or from the asking of a confirmation. */
    WITNESS_SESSIONS = 2,   /* How long a loss counts: longer than a slow election. */
};

struct witnesses {
    const struct heartbeat_options *options;
    void (*changed)(struct witnesses *witnesses); /* witnesses_limit_ms may have. */
    struct list voters;
    struct timer timer;
    struct node_heartbeat_request question;
    uint32_t needed;       /* Other voters, for a majority. */
    int32_t controller_id; /* When the doubt began; -1: there is no doubt. */
    int64_t begun_ms;
    int64_t lost_ms; /* The latest loss. */
};

void witnesses_init(struct witnesses *witnesses, const struct heartbeat_options *options,
                    void (*changed)(struct witnesses *witnesses));

/* A connection with `node_id` has ended. True: that puts the lease in doubt. */
bool witnesses_note_loss(struct witnesses *witnesses, int32_t controller_id, int32_t node_id);
/* A controller has answered the heartbeat that was sent at `sent_ms`. */
void witnesses_note_answer(struct witnesses *witnesses, int32_t controller_id, int64_t sent_ms);

/* The lease ends then at the latest. */
int64_t witnesses_limit_ms(const struct witnesses *witnesses);
/* This node's own word as a witness. */
bool witnesses_miss_controller(const struct witnesses *witnesses);

void witnesses_stop(struct witnesses *witnesses);
bool witnesses_idle(const struct witnesses *witnesses);
void witnesses_done(struct witnesses *witnesses);

#endif
