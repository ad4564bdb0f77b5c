/* SPDX-License-Identifier: Apache-2.0 */
/* The metrics of the partitions. */
#ifndef BROKER_PAGE_PARTITION_METRICS_H
#define BROKER_PAGE_PARTITION_METRICS_H

#include "base/text.h"
#include "page/picture.h"

void partition_metrics_add(struct text *text, const struct picture *picture);

#endif
