/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether the copies that have missed records (mirror/missed.h) differ from the source.
 */
#ifndef BROKER_MIRROR_CONTROL_MISSES_H
#define BROKER_MIRROR_CONTROL_MISSES_H

#include "mirror/control/job.h"

/* A part of a planned switch, which ends by the order's deadline. The copies are whole up to
 * `ends`. It replaces job->miss_doubts. */
bool mirror_misses_compare_await(struct mirror_job *job, const struct mirror_ends *ends);

/* A line for each sign that is no trouble of the status. */
void mirror_misses_show(const struct mirror_job *job, struct mirror_lines *lines);

#endif
