/* SPDX-License-Identifier: Apache-2.0 */
/* `.health` for a user who may not describe the cluster. A line is "KIND: DETAILS".
 *
 *   a kind that never names a topic     shown whole
 *   DETAILS begin with TOPIC/N          shown if the user may see that topic
 *   any other line                      only its kind is shown
 *
 * So a kind that is added to health/health.c reveals nothing until it is listed here. Pure. */
#ifndef FS_STATUS_HEALTH_FILTER_H
#define FS_STATUS_HEALTH_FILTER_H

#include "base/slice.h"
#include "base/text.h"

/* Adds the permitted part of `health` to `out`. It says "ok" only if `health` does. */
void health_filter(struct slice health, bool (*sees_topic)(void *context, struct slice topic),
                   void *context, struct text *out);

#endif
