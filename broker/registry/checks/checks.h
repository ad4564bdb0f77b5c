/* SPDX-License-Identifier: Apache-2.0 */
/* The checks on write, behind the seam handle/records/write_checks.h. Inside the monitor.
 *
 *   scan [pool] -- all schemas are in the topic's table --------------------------------> verdict
 *     '-> add the missing ones from memory -> scan -- none is missing ------------------> verdict
 *                                               '-> one refresh -> add them -> scan ----> verdict
 *
 * A topic's table holds only what its batches have used. Any change of the registry empties it. */
#ifndef BROKER_REGISTRY_CHECKS_CHECKS_H
#define BROKER_REGISTRY_CHECKS_CHECKS_H

#include "handle/records/write_checks.h"

enum {
    CHECKS_REFRESH_APART_MS = 100,  /* Unknown ids cannot force refreshes more often. */
    CHECKS_REFRESH_AFTER_MS = 1000, /* A checked batch then starts a refresh, and goes on. */
    CHECKS_STALE_AFTER_MS = 5000,   /* It then waits for that refresh. */
    CHECKS_WAIT_MS = 3000,          /* The longest wait for a refresh, or for parsed schemas. */
};

/* Uses broker->registry. */
struct write_checks *schema_checks_new(struct broker *broker);

/* Checks no longer wait. Free it once it is idle. These three accept NULL. */
void schema_checks_stop(struct write_checks *seam);
bool schema_checks_idle(const struct write_checks *seam);
void schema_checks_free(struct write_checks *seam);

#endif
