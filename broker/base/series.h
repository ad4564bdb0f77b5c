/* SPDX-License-Identifier: Apache-2.0 */
/* Prometheus' text format: a family's head, then its samples, one a line. Nothing here
 * goes through printf for each sample: it would take most of a scrape of 10,000 partitions. */
#ifndef BROKER_BASE_SERIES_H
#define BROKER_BASE_SERIES_H

#include "base/latency.h"
#include "base/slice.h"
#include "base/text.h"

/* "gauge", "counter", "untyped"; `help` is plain text. */
void series_begin(struct text *text, const char *name, const char *type, const char *help);

/* `labels` is "{...}" or empty. */
void series_add(struct text *text, const char *name, struct slice labels, int64_t value);

/* A family of one sample. */
void series_one(struct text *text, const char *name, const char *type, const char *help,
                int64_t value);

/* The samples of one histogram; `label` is `op="read"`. */
void series_add_latency(struct text *text, const char *name, const char *label,
                        const struct latency *latency);

#endif
