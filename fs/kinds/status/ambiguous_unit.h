/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses "6M" as a topic's retention if six minutes would remove records at once. */
#ifndef FS_AMBIGUOUS_UNIT_H
#define FS_AMBIGUOUS_UNIT_H

#include "config/config.h"
#include "fs/tree/op.h"

/* Judges op->input as the value of a key of the op's topic. False: the op is complete. */
bool ambiguous_unit_check_await(struct node_op *op, const struct config_row *row);

#endif
