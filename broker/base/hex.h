/* SPDX-License-Identifier: Apache-2.0 */
/* Hexadecimal digits. Pure. */
#ifndef BROKER_BASE_HEX_H
#define BROKER_BASE_HEX_H

#include "base/slice.h"

/* Takes both cases. -1: it is no digit. */
static inline int hex_value(uint8_t digit)
{
    int letter = digit | 0x20;
    if (digit >= '0' && digit <= '9')
        return digit - '0';
    return letter >= 'a' && letter <= 'f' ? letter - 'a' + 10 : -1;
}

/* The byte of two digits, or -1. It does not read behind a NUL. */
static inline int hex_pair(const void *digits)
{
    const uint8_t *at = digits;
    int high = hex_value(at[0]), low = high < 0 ? -1 : hex_value(at[1]);
    return low < 0 ? -1 : high << 4 | low;
}

/* Writes two digits in lower case for each byte, and no NUL. */
struct slice hex_write(struct slice bytes, char *text);

/* Takes only what hex_write gives for `size` bytes, so that a stored name has one spelling. */
bool hex_read(struct slice text, uint8_t *ret_bytes, size_t size);

enum { GUID_BYTES = 16, GUID_TEXT_SIZE = 36 };

/* An id as 123e4567-e89b-12d3-a456-426614174000, without a NUL. Reading takes both cases. */
struct slice guid_write(const uint8_t bytes[GUID_BYTES], char text[GUID_TEXT_SIZE]);
bool guid_read(struct slice text, uint8_t ret_bytes[GUID_BYTES]);

#endif
