/* SPDX-License-Identifier: Apache-2.0 */
/* Runs of hexadecimal digits, with and without dashes. */
#include "base/hex.h"

static const char digits[] = "0123456789abcdef";

struct slice hex_write(struct slice bytes, char *text)
{
    for (size_t i = 0; i < bytes.size; i++) {
        text[2 * i] = digits[bytes.data[i] >> 4];
        text[2 * i + 1] = digits[bytes.data[i] & 15];
    }
    return slice_from(text, 2 * bytes.size);
}

bool hex_read(struct slice text, uint8_t *ret_bytes, size_t size)
{
    if (text.size != 2 * size)
        return false;
    for (size_t i = 0; i < size; i++) {
        const char *pair = (const char *)text.data + 2 * i;
        int byte = hex_pair(pair);
        if (byte < 0 || pair[0] != digits[byte >> 4] || pair[1] != digits[byte & 15])
            return false;
        ret_bytes[i] = (uint8_t)byte;
    }
    return true;
}

static bool follows_dash(size_t byte)
{
    return byte == 4 || byte == 6 || byte == 8 || byte == 10;
}

struct slice guid_write(const uint8_t bytes[GUID_BYTES], char text[GUID_TEXT_SIZE])
{
    char *to = text;
    for (size_t i = 0; i < GUID_BYTES; i++, to += 2) {
        if (follows_dash(i))
            *to++ = '-';
        (void)hex_write(slice_from(bytes + i, 1), to);
    }
    return slice_from(text, GUID_TEXT_SIZE);
}

bool guid_read(struct slice text, uint8_t ret_bytes[GUID_BYTES])
{
    const uint8_t *at = text.data;
    if (text.size != GUID_TEXT_SIZE)
        return false;
    for (size_t i = 0; i < GUID_BYTES; i++, at += 2) {
        if (follows_dash(i) && *at++ != '-')
            return false;
        int byte = hex_pair(at);
        if (byte < 0)
            return false;
        ret_bytes[i] = (uint8_t)byte;
    }
    return true;
}
