/* SPDX-License-Identifier: Apache-2.0 */
/* The mirrors as handlers, `.health`, the metrics and the page see them. broker/mirror implements
 * it. Inside the monitor. */
#ifndef BROKER_HANDLE_CLUSTER_MIRROR_SERVICE_H
#define BROKER_HANDLE_CLUSTER_MIRROR_SERVICE_H

#include "catalog/mirroring.h"

struct request;

/* One mirror in the whole cluster. Every node has it, at most a few seconds old. */
struct mirror_summary {
    char name[MIRROR_NAME_BYTES];
    char state[16]; /* "copying", "paused" or "switched". */
    uint32_t topics, switched_topics, partitions, stopped_partitions;
    int64_t lag_records;  /* The sum over the partitions. */
    int64_t lag_ms;       /* The largest of them. It grows while the source is unreachable. */
    int64_t late_records; /* Written to the source after the switch. */
    bool is_behind;       /* The lag is above the mirror's limit. */
    const char *troubles; /* The first few, a printable line each; "": none. */
};

struct mirror_service {
    const struct mirror_summary *summaries; /* In name order; valid until the monitor is left. */
    uint32_t summary_count;
    int64_t copied_bytes; /* By this node since its start. */
    /* Replaces `name` with the next mirror that imports schemas from a URL; "" gives the first. */
    bool (*schema_importer_next)(const struct catalog *catalog, char name[MIRROR_NAME_BYTES]);
    /* Handlers: Mirror for commands and files, and MirrorProgress between nodes. */
    void (*order)(struct mirror_service *service, struct request *request);
    void (*progress)(struct mirror_service *service, struct request *request);
};

#endif
