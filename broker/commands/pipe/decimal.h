/* SPDX-License-Identifier: Apache-2.0 */
/* Exact numbers of up to 38 digits. A sum has as many decimals as the longest of its terms. Pure.
 */
#ifndef BROKER_COMMANDS_PIPE_DECIMAL_H
#define BROKER_COMMANDS_PIPE_DECIMAL_H

#include "base/text.h"

enum { DECIMAL_DIGITS = 38 };

/* Packed, because it lies among other bytes. */
struct __attribute__((packed)) decimal {
    __int128_t units;
    uint8_t scale; /* The number of decimals. */
};

/* False: it is no number, or has too many digits. */
bool decimal_parse(struct slice text, struct decimal *ret_decimal);
/* False: the result has too many digits. */
bool decimal_add(struct decimal *sum, struct decimal term);
bool decimal_is_less(struct decimal number, struct decimal other);
double decimal_divide(struct decimal number, int64_t divisor);
void decimal_print(struct text *text, struct decimal number);

#endif
