/* SPDX-License-Identifier: Apache-2.0 */
/* For a replica that is about to drop its log, to begin behind pieces. The log is open. */
#ifndef BROKER_PARTITION_LEAVING_H
#define BROKER_PARTITION_LEAVING_H

#include "base/procedure.h"
#include "partition/partition.h"

/* A piece proves that the log is committed up to this offset. The log may be lent afterwards. */
void leaving_commit(struct partition *partition, int64_t offset);

/* Copies the records from this offset on into a file for the operator, and reports it. */
enum error leaving_set_aside_await(struct procedure *self, struct partition *partition,
                                   int64_t offset);

#endif
