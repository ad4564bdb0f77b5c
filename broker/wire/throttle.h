/* SPDX-License-Identifier: Apache-2.0 */
/* How all our clients treat a quota (KIP-219). A broker answers with throttle_time_ms, and reads
 * nothing more from that connection for so long.
 *
 * - The link sends nothing on that connection meanwhile (transport/throttle.c).
 * - That time counts against no deadline, and is no sign of a dead connection. So a request that is
 *   only delayed is never sent twice.
 *
 * Each layer with deadlines keeps them by the clock of a struct throttle. Pure. */
#ifndef BROKER_WIRE_THROTTLE_H
#define BROKER_WIRE_THROTTLE_H

#include "wire/api.h"

enum {
    THROTTLE_MS_MAX = 600000, /* A longer one is cut to this. */
    THROTTLE_NOTICE_BYTES = 160,
};

/* Zero it before the first use. All times are of one monotonic clock. */
struct throttle {
    int64_t until_ms;
    int64_t total_ms; /* Of all throttles, with the part that is still to come. */
    int64_t quiet_until_ms;
};

/* How long the client has to wait after this response. */
int64_t throttle_asked_ms(const struct api *api, int16_t version, const void *response);

/* Throttles that overlap count once. */
void throttle_add(struct throttle *throttle, int64_t now_ms, int64_t ms);
/* The connection has ended, and its throttle with it. */
void throttle_end(struct throttle *throttle, int64_t now_ms);

int64_t throttle_left_ms(const struct throttle *throttle, int64_t now_ms);
/* The throttled time so far. */
int64_t throttle_spent_ms(const struct throttle *throttle, int64_t now_ms);
/* A clock that stands still during a throttle. */
int64_t throttle_clock_ms(const struct throttle *throttle, int64_t now_ms);
/* The real time until that clock shows `deadline_ms`, if no more throttles come. 0: it does. */
int64_t throttle_delay_ms(const struct throttle *throttle, int64_t now_ms, int64_t deadline_ms);

/* Words that name the quota, for the throttle of `ms` that was just added after a response of
 * `api`. False: the throttles are too short to mention yet, or were mentioned a moment ago. */
bool throttle_notice(struct throttle *throttle, int64_t now_ms, const struct api *api, int64_t ms,
                     char ret_text[THROTTLE_NOTICE_BYTES]);

/* Whether such requests count against controller_mutation_rate. */
bool throttle_is_mutation(const struct api *api);
/* Whether that quota has refused a request for one topic, which may be sent again (KIP-599). */
bool throttle_is_refusal(const struct api *api, const void *response);

#endif
