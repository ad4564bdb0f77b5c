/* SPDX-License-Identifier: Apache-2.0 */
/* The record that a reader makes of a row. */
#ifndef BROKER_COMMANDS_LOAD_ROW_H
#define BROKER_COMMANDS_LOAD_ROW_H

#include "base/text.h"

struct load_row {
    struct text key, value; /* The key is empty without --key. */
    int64_t line;
    /* Not 0: the file ends within this row's line, so its writer may add to it. So many of the
     * value's first bytes would stay. */
    size_t stem_bytes;
};

#endif
