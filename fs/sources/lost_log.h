/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether a partition's size was lost with its log. Inside the monitor. */
#ifndef FS_SOURCES_LOST_LOG_H
#define FS_SOURCES_LOST_LOG_H

#include "fs/sources/source.h"

/* True if this node's replica has no sound record left, no other replica can repair it, and no seal
 * has kept the size of its text. */
bool source_size_is_lost(const struct source *source);

#endif
