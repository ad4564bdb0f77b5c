/* SPDX-License-Identifier: Apache-2.0 */
/* The record that a reader makes of a row. */
#ifndef BROKER_COMMANDS_LOAD_ROW_H
#define BROKER_COMMANDS_LOAD_ROW_H

#include "base/text.h"

struct load_row {
    struct text key, value; /* The key is empty without --key. */
    int64_t line;
};

#endif
