/* SPDX-License-Identifier: Apache-2.0 */
/* The metrics of the scrub. Pure. */
#ifndef BROKER_PAGE_SCRUB_METRICS_H
#define BROKER_PAGE_SCRUB_METRICS_H

#include "page/picture.h"

void scrub_metrics_add(struct text *text, const struct picture *picture);

#endif
