/* SPDX-License-Identifier: Apache-2.0 */
/* A rolling change or upgrade waits for "ok" after each restart. So a line that such a change may
 * cause follows "ok" as a notice, until no node has started for an hour. Inside the monitor. */
#ifndef BROKER_HEALTH_NOTICES_H
#define BROKER_HEALTH_NOTICES_H

#include "health/lines.h"

struct broker;

enum { HEALTH_NOTICE_MS = 3600 * 1000 };

/* Like health_add, for such a line. */
struct text *health_notice_add(struct health_lines *lines, enum health_kind kind,
                               const struct broker *broker);

#endif
