/* SPDX-License-Identifier: Apache-2.0 */
/* Parses a range of selectors by the node's clock. Inside the monitor. */
#ifndef FS_TIME_RANGE_H
#define FS_TIME_RANGE_H

#include "fs/formats/selector.h"
#include "fs/tree/tree.h"
#include "handle/cluster/clock_state.h"

/* While the clock is doubted, the range has the records of every time that may be the true one. */
static inline bool time_range_parse(struct tree *tree, const char *text, struct selector *ret_from,
                                    struct selector *ret_to, bool *ret_has_end)
{
    struct selector latest_from;
    return selector_parse_range(text, clock_earliest_ms(tree->broker), ret_from, ret_to,
                                ret_has_end) &&
           selector_parse_range(text, executor_wall_clock_ms(tree_executor(tree)), &latest_from,
                                ret_to, ret_has_end);
}

#endif
