/* SPDX-License-Identifier: Apache-2.0 */
/* The audit as a topic: __audit has a JSON object a record.
 *
 *   event ──► waiting, equal ones as one with a count ──► Produce to the topic's leader ──► stored
 *                     '── too many: counted                      '── no leader: again later
 *
 * Nobody else writes to it, and its records go by retention only. Inside the monitor. */
#ifndef BROKER_CLIENT_AUDIT_LOG_H
#define BROKER_CLIENT_AUDIT_LOG_H

#include "handle/security/audit.h"

/* NULL: topicfs.audit is false. */
struct audit *audit_log_new(struct broker *broker);

/* For a node that is about to stop: from now on events are written without a pause. Returns whether
 * all are stored. */
bool audit_log_drain(struct audit *audit);

/* Writes no more; what is under way ends soon. Free it once it is idle. These five accept NULL. */
void audit_log_stop(struct audit *audit);
bool audit_log_idle(const struct audit *audit);
/* Once it is stopped and idle: gives each event that is not known to be stored, as JSON. */
void audit_log_take_rest(struct audit *audit, void (*each)(void *context, struct slice event),
                         void *context);
void audit_log_free(struct audit *audit);

#endif
