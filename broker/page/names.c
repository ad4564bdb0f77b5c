/* SPDX-License-Identifier: Apache-2.0 */
/* Walks a name character by character, and replaces what would not be text. */
#include "page/names.h"

/* Bytes of the character at the start of `rest`; 0: it is no UTF-8, or a control character. */
static size_t character_size(struct slice rest)
{
    static const uint32_t smallest[] = {0, 0, 0x80, 0x800, 0x10000};
    uint8_t first = rest.data[0];
    size_t size = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    if (size == 1)
        return first >= 0x20 && first != 0x7f;
    if (first < 0xc2 || first > 0xf4 || rest.size < size)
        return 0;
    uint32_t character = first & (0x7fu >> size);
    for (size_t i = 1; i < size; i++) {
        if ((rest.data[i] & 0xc0) != 0x80)
            return 0;
        character = character << 6 | (rest.data[i] & 0x3fu);
    }
    if (character < smallest[size] || character > 0x10ffff ||
        (character >= 0xd800 && character < 0xe000) || character < 0xa0)
        return 0;
    return size;
}

/* `special` gives what stands for a character of one byte; NULL: itself. */
static void add_escaped(struct text *text, struct slice name, const char *escape_byte,
                        const char *(*special)(uint8_t byte))
{
    for (size_t at = 0; at < name.size;) {
        size_t size = character_size(slice_from(name.data + at, name.size - at));
        const char *instead = size == 1 ? special(name.data[at]) : NULL;
        if (size == 0)
            text_add(text, "%sx%02x", escape_byte, name.data[at]);
        else if (instead != NULL)
            text_add_bytes(text, instead, strlen(instead));
        else
            text_add_bytes(text, name.data + at, size);
        at += size == 0 ? 1 : size;
    }
}

static const char *special_in_label(uint8_t byte)
{
    return byte == '"' ? "\\\"" : byte == '\\' ? "\\\\" : NULL;
}

void name_add_label(struct text *text, struct slice name)
{
    add_escaped(text, name, "\\\\", special_in_label);
}

static const char *special_in_html(uint8_t byte)
{
    switch (byte) {
    case '<':
        return "&lt;";
    case '>':
        return "&gt;";
    case '&':
        return "&amp;";
    case '"':
        return "&quot;";
    case '\'':
        return "&#39;";
    default:
        return NULL;
    }
}

void name_add_html(struct text *text, struct slice name)
{
    add_escaped(text, name, "\\", special_in_html);
}

void name_add_query(struct text *text, struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i], lower = byte | 0x20;
        if ((lower >= 'a' && lower <= 'z') || (byte >= '0' && byte <= '9') || byte == '-' ||
            byte == '.' || byte == '_')
            text_add_bytes(text, &byte, 1);
        else
            text_add(text, "%%%02X", byte);
    }
}
