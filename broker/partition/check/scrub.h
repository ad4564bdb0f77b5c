/* SPDX-License-Identifier: Apache-2.0 */
/* The scrub, for its operator (README.md in this folder). Inside the monitor. */
#ifndef BROKER_PARTITION_CHECK_SCRUB_H
#define BROKER_PARTITION_CHECK_SCRUB_H

#include <stdbool.h>
#include <stdint.h>

struct partition;
struct partition_table;

/* The times count only while the node runs. */
struct scrub_figures {
    int64_t age_ms;  /* Since the last full pass ended, or else since the first start. */
    int64_t pass_ms; /* Since the last pass began. */
    int64_t read_bytes;
    int64_t comparisons; /* Those that came to a result. */
    uint32_t uncompared; /* Partitions that this node has yet to compare. */
    bool is_running;
    bool is_behind;
};

struct scrub_figures scrub_figures_of(const struct partition_table *table);

/* Its comparison has failed for very long, although all its replicas are in sync. */
bool scrub_cannot_compare(const struct partition *partition);

/* Begins a full pass now, which compares all partitions of this node. It replaces a running one. */
void scrub_ask(struct partition_table *table);

#endif
