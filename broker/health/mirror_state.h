/* SPDX-License-Identifier: Apache-2.0 */
/* The mirrors in `.health` and in the metrics. */
#ifndef BROKER_HEALTH_MIRROR_STATE_H
#define BROKER_HEALTH_MIRROR_STATE_H

#include "base/arena.h"
#include "base/error.h"
#include "health/lines.h"

struct broker;
struct mirror_summary;

/* A copy that stays valid outside the monitor. */
struct mirror_figures {
    struct mirror_summary *each;
    uint32_t count;
    int64_t copied_bytes;
};

/* These two run inside the monitor. OUT_OF_MEMORY. */
void mirror_write_health(struct health_lines *lines, const struct broker *broker);
enum error mirror_figures_take(const struct broker *broker, struct arena *arena,
                               struct mirror_figures *ret_figures);

/* Only the controller reports the whole cluster's figures, so that sums count them once. */
void mirror_write_metrics(struct text *text, const struct mirror_figures *figures,
                          bool is_controller);

#endif
