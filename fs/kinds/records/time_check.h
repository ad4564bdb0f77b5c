/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses a selector whose number is a time in the wrong form, such as @$(date +%s) or 09:30. A
 * large number only raises a doubt. The topic's records decide, because producers may use any
 * timestamps. */
#ifndef FS_TIME_CHECK_H
#define FS_TIME_CHECK_H

#include "fs/formats/selector.h"
#include "fs/tree/op.h"

/* Checks the unit of a time in a partition of the op's topic, or with -1 in all of them. False: the
 * op has failed, with `refusal` if the unit is wrong. */
bool time_check_await(struct node_op *op, const struct selector *selector, int32_t partition,
                      enum error refusal);

/* Checks the selectors in the name of a look-up, if it has any. `then` follows unless the op fails.
 * An ordinary name costs no request. */
void time_check_name(struct node_op *op, int32_t partition, void (*then)(struct node_op *op));

#endif
