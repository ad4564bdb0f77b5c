/* SPDX-License-Identifier: Apache-2.0 */
/* The voter to which a controller hands over when it stops. Inside the monitor. */
#ifndef REPLICATE_CORE_NEXT_CONTROLLER_H
#define REPLICATE_CORE_NEXT_CONTROLLER_H

#include "replicate/core/heartbeat.h"

bool next_controller_exists(const struct heartbeat_options *options);

/* -1 lets the quorum choose. It might choose a sick voter, so then a well one is named. */
int32_t next_controller_choose(const struct heartbeat_options *options);

#endif
