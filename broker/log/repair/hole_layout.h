/* SPDX-License-Identifier: Apache-2.0 */
/* Without a list, many lost segments become one hole, which begins at the log start. Its batches
 * may exceed any one file, and the first may begin below that start. Only broker/log includes this.
 */
#ifndef BROKER_LOG_REPAIR_HOLE_LAYOUT_H
#define BROKER_LOG_REPAIR_HOLE_LAYOUT_H

#include "log/log.h"

/* Stores a list whose lost segments fit the batches of `source` (blocks). If it sets *ret_changed,
 * the log must be discarded and opened again. The same offsets are lost before and after. */
enum error hole_layout_fit(struct log *log, struct segment *source, bool *ret_changed);

#endif
