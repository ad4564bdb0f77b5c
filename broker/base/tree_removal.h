/* SPDX-License-Identifier: Apache-2.0 */
/* rm -r, for the real storage. */
#ifndef BROKER_BASE_TREE_REMOVAL_H
#define BROKER_BASE_TREE_REMOVAL_H

#include "base/error.h"

/* Removes the file or directory `name` below the open directory `parent`. Follows no link. */
enum error tree_remove(int parent, const char *name);

#endif
