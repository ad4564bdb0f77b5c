/* SPDX-License-Identifier: Apache-2.0 */
/* Runs of plain bytes, and JSON's escapes between them. */
#include "base/escape.h"

const char json_letters[CONTROL_CHARACTERS] = {
    ['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r',
};

/* Eight bytes at a time: a borrow out of a byte, and not into its sign bit, says that it was less
 * than what was taken off it. */
size_t plain_run(const uint8_t *at, size_t size, uint8_t quote)
{
    static const uint64_t ones = UINT64_MAX / 255;
    static const uint64_t signs = UINT64_MAX / 255 * 128;
    size_t run = 0;
    for (; size - run >= sizeof(uint64_t); run += sizeof(uint64_t)) {
        uint64_t word;
        memcpy(&word, at + run, sizeof word);
        uint64_t backslashes = word ^ ones * '\\';
        uint64_t quotes = word ^ ones * quote;
        uint64_t found = ((word - ones * CONTROL_CHARACTERS) & ~word) |
                         ((backslashes - ones) & ~backslashes) | ((quotes - ones) & ~quotes);
        if (found & signs)
            break;
    }
    while (run < size && at[run] >= CONTROL_CHARACTERS && at[run] != '\\' && at[run] != quote)
        run++;
    return run;
}

static size_t escape_write(char *out, uint8_t byte)
{
    char letter = byte < CONTROL_CHARACTERS ? json_letters[byte] : (char)byte;
    out[0] = '\\';
    if (letter != 0) {
        out[1] = letter;
        return 2;
    }
    out[1] = 'u';
    out[2] = out[3] = '0';
    out[4] = (char)('0' + (byte >> 4));
    out[5] = "0123456789abcdef"[byte & 15];
    return JSON_ESCAPE_BYTES;
}

void escape_json(struct text *text, struct slice bytes)
{
    for (size_t at = 0; at < bytes.size;) {
        size_t run = plain_run(bytes.data + at, bytes.size - at, '"');
        char *out = text_room(text, run + JSON_ESCAPE_BYTES);
        if (out == NULL)
            return;
        memcpy(out, bytes.data + at, run);
        at += run;
        if (at < bytes.size)
            run += escape_write(out + run, bytes.data[at++]);
        text->size += run;
    }
}
