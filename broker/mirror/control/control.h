/* SPDX-License-Identifier: Apache-2.0 */
/* Answers the Mirror request on every node. On the controller it finds each source's topics,
 * schedules the passes, gathers the progress and carries out the orders. Inside the monitor. */
#ifndef BROKER_MIRROR_CONTROL_CONTROL_H
#define BROKER_MIRROR_CONTROL_CONTROL_H

#include "mirror/mirrors.h"

extern const struct mirror_part mirror_control_part;

#endif
