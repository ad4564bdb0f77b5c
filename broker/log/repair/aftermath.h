/* SPDX-License-Identifier: Apache-2.0 */
/* A log that goes on behind a hole may not know the batches and markers in it. Its later snapshots
 * and indexes of aborts are then wrong. The opening after a patch scans on until a snapshot agrees,
 * which is usually the first one. Only broker/log includes this. */
#ifndef BROKER_LOG_REPAIR_AFTERMATH_H
#define BROKER_LOG_REPAIR_AFTERMATH_H

#include "log/log.h"

/* Before a patch: removes the snapshots above `offset` that no opening would compare (blocks). */
enum error aftermath_prepare(struct log *log, int64_t offset);

/* The log's producers are those of a scan up to `base`, where the next segment begins. If that
 * segment must be scanned too, its snapshot is removed (blocks). */
enum error aftermath_check(struct log *log, int64_t base, bool *ret_goes_on);

#endif
