/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the abilities of a mount, for tree_setup. Any thread. */
#ifndef FS_CLUSTER_H
#define FS_CLUSTER_H

#include "fs/tree/abilities.h"

const struct abilities *cluster_abilities(const struct broker *broker);

#endif
