/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses a start while a disk with the node's data is not mounted. */
#ifndef BROKER_CONFIG_NODE_DATA_MOUNTS_H
#define BROKER_CONFIG_NODE_DATA_MOUNTS_H

#include "config/node/settings.h"

/* Call it before anything is read from the data directory: the disk may arrive at any moment. */
enum error data_mounts_check(const struct settings *settings, struct failure *failure);

#endif
