/* SPDX-License-Identifier: Apache-2.0 */
/* Matches a regular expression against the names of all topics, outside the monitor.
 *
 * A coordinator's expressions take turns on one thread of the pool, a few names at a time, so a
 * costly one delays neither the disk's work nor, for long, another group. They share one sorted
 * list of the names, and each keeps a byte for each name. A name is matched only once. */
#ifndef BROKER_GROUP_CONSUMER_MATCHING_H
#define BROKER_GROUP_CONSUMER_MATCHING_H

#include "group/epochs/units.h"

struct group_coordinator;
struct matching;

/* MATCH_UNDECIDED: the expression is too costly for this name. */
enum match_verdict { MATCH_NO, MATCH_YES, MATCH_UNDECIDED };

/* Valid until the monitor is left. */
struct matching_result {
    const struct names *names;
    const uint8_t *verdicts; /* An enum match_verdict for each name. */
    uint64_t number;         /* Rises with each result; 0: there is none yet. */
};

/* The expression must have passed pattern_new. NULL: out of memory. */
struct matching *matching_new(struct group_coordinator *coordinator, struct slice expression);
/* Also while its work is out. Accepts NULL. */
void matching_free(struct matching *matching);

/* Gives the latest result, and starts on a newer one if the topics have changed. NONE or
 * OUT_OF_MEMORY. */
enum error matching_poll(struct matching *matching, struct matching_result *ret_result);

#endif
