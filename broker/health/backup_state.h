/* SPDX-License-Identifier: Apache-2.0 */
/* The backup in `.health`, in `.cluster/backup` and in the metrics. */
#ifndef BROKER_HEALTH_BACKUP_STATE_H
#define BROKER_HEALTH_BACKUP_STATE_H

#include "health/lines.h"

struct broker;

struct backup_figures {
    bool has_bucket;
    bool is_written;     /* The ages mean something only then. */
    bool has_checkpoint; /* Without one the ages count from this node's start. */
    int64_t age_ms, whole_age_ms, age_max_ms;
    uint64_t requests, failed_requests, bytes_sent, bytes_received;
    int64_t cache_bytes, backlog_bytes;
};

/* These three run inside the monitor. */
struct backup_figures backup_figures_take(const struct broker *broker);
void backup_write_health(struct health_lines *lines, const struct broker *broker);
void backup_write_file(struct text *text, const struct broker *broker);

void backup_write_metrics(struct text *text, const struct backup_figures *figures);

#endif
