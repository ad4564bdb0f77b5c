/* SPDX-License-Identifier: Apache-2.0 */
/* The last step of a picture: the ends of partitions, and the lag of groups. */
#ifndef BROKER_PAGE_LAG_H
#define BROKER_PAGE_LAG_H

#include "page/picture.h"

/* Blocks as remote.h says. CLOSING, OUT_OF_MEMORY. */
enum error lag_take(struct picture *picture, struct monitor *monitor, struct broker *broker);

#endif
