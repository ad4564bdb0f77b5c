/* SPDX-License-Identifier: Apache-2.0 */
/* Walks a name character by character, and replaces what would not be text. */
#include "page/names.h"

#include "base/percent.h"
#include "base/utf8.h"

/* Bytes of the character at the start of `rest`; 0: it is no UTF-8, or a control character. */
static size_t character_size(struct slice rest)
{
    size_t size = utf8_size(rest.data, rest.size);
    uint32_t code = size == 0 ? 0 : utf8_read(rest.data, size);
    return code < ' ' || (code >= 0x7f && code < 0xa0) ? 0 : size;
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
    percent_encode(text, name, "-._");
}
