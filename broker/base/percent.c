/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and reads percent escapes. */
#include "base/percent.h"

#include "base/hex.h"

#include <ctype.h>

void percent_encode(struct text *text, struct slice bytes, const char *kept)
{
    for (size_t i = 0; i < bytes.size; i++) {
        uint8_t byte = bytes.data[i];
        if (byte != '\0' && byte < 0x80 && (isalnum(byte) || strchr(kept, byte) != NULL))
            text_add_bytes(text, &byte, 1);
        else
            text_add(text, "%%%02X", byte);
    }
}

struct slice percent_decode(struct slice text, bool plus_is_blank, char *out)
{
    size_t size = 0;
    for (size_t at = 0; at < text.size; at++) {
        uint8_t byte = text.data[at];
        int escaped = byte == '%' && text.size - at > 2 ? hex_pair(text.data + at + 1) : -1;
        out[size++] = (char)(escaped >= 0 ? escaped : plus_is_blank && byte == '+' ? ' ' : byte);
        at += escaped >= 0 ? 2 : 0;
    }
    return slice_from(out, size);
}
