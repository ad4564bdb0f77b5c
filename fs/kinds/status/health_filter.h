/* SPDX-License-Identifier: Apache-2.0 */
/* `.health` for a user who may not describe the cluster. A line is shown whole if the user is in
 * its kind's audience. Otherwise only the kind is shown. Pure. */
#ifndef FS_STATUS_HEALTH_FILTER_H
#define FS_STATUS_HEALTH_FILTER_H

#include "health/lines.h"

/* Adds the permitted part of `lines` to `out`. It says "ok" only if there is no line. */
void health_filter(const struct health_lines *lines,
                   bool (*sees_topic)(void *context, struct slice topic), void *context,
                   struct text *out);

#endif
