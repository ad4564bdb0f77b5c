/* SPDX-License-Identifier: Apache-2.0 */
/* Single characters of UTF-8. text_is_utf8 checks a whole text. Pure. */
#ifndef BROKER_BASE_UTF8_H
#define BROKER_BASE_UTF8_H

#include <stddef.h>
#include <stdint.h>

enum { UTF8_BYTES_MAX = 4 };

/* The size of the character at `at`, where at least one byte is left. 0: it is no UTF-8. */
static inline size_t utf8_size(const uint8_t *at, size_t left)
{
    static const struct {
        uint8_t first, last, second_first, second_last, size;
    } forms[] = {
        {0xc2, 0xdf, 0x80, 0xbf, 2}, {0xe0, 0xe0, 0xa0, 0xbf, 3}, {0xe1, 0xec, 0x80, 0xbf, 3},
        {0xed, 0xed, 0x80, 0x9f, 3}, {0xee, 0xef, 0x80, 0xbf, 3}, {0xf0, 0xf0, 0x90, 0xbf, 4},
        {0xf1, 0xf3, 0x80, 0xbf, 4}, {0xf4, 0xf4, 0x80, 0x8f, 4},
    };
    if (at[0] < 0x80)
        return 1;
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        size_t size = forms[i].size;
        if (at[0] < forms[i].first || at[0] > forms[i].last)
            continue;
        if (size > left || at[1] < forms[i].second_first || at[1] > forms[i].second_last)
            return 0;
        for (size_t more = 2; more < size; more++)
            if ((at[more] & 0xc0) != 0x80)
                return 0;
        return size;
    }
    return 0;
}

/* The code point of a character for which utf8_size gave `size`. */
static inline uint32_t utf8_read(const uint8_t *at, size_t size)
{
    uint32_t code = size == 1 ? at[0] : at[0] & (0x7fU >> size);
    for (size_t i = 1; i < size; i++)
        code = code << 6 | (at[i] & 0x3fU);
    return code;
}

/* Returns the number of bytes written. */
static inline size_t utf8_write(uint32_t code, uint8_t *out)
{
    static const uint8_t leads[] = {0, 0, 0xc0, 0xe0, 0xf0};
    size_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    for (size_t i = size - 1; i > 0; i--, code >>= 6)
        out[i] = (uint8_t)(0x80 | (code & 0x3f));
    out[0] = (uint8_t)(leads[size] | code);
    return size;
}

#endif
