/* SPDX-License-Identifier: Apache-2.0 */
/* Lines, words, comments and escapes of typed text. */
#include "base/typed_text.h"

#include "base/hex.h"

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

static bool has_byte(struct slice text, uint8_t byte)
{
    return text.size > 0 && memchr(text.data, byte, text.size) != NULL;
}

static bool begins_with(struct slice text, const char *bytes, size_t size)
{
    return text.size >= size && memcmp(text.data, bytes, size) == 0;
}

static struct slice behind(struct slice text, size_t size)
{
    return size == 0 ? text : slice_from(text.data + size, text.size - size);
}

/* ---- single lines ---- */

bool typed_has_nul(struct slice text)
{
    return has_byte(text, '\0');
}

struct slice typed_without_mark(struct slice line)
{
    return begins_with(line, "\xef\xbb\xbf", 3) ? behind(line, 3) : line;
}

struct slice typed_without_return(struct slice line)
{
    if (line.size > 0 && line.data[line.size - 1] == '\r')
        line.size--;
    return line;
}

struct slice typed_trim(struct slice text)
{
    while (text.size > 0 && is_blank(text.data[text.size - 1]))
        text.size--;
    while (text.size > 0 && is_blank(text.data[0]))
        text = behind(text, 1);
    return text;
}

bool typed_has_inner_return(struct slice line)
{
    return has_byte(typed_trim(line), '\r');
}

/* ---- whole texts ---- */

struct typed_text typed_text_start(struct slice text, enum typed_kind kind)
{
    if (!typed_has_nul(text))
        return (struct typed_text){.rest = text, .kind = kind};
    uint32_t line = 1;
    for (const uint8_t *at = text.data; *at != '\0'; at++)
        line += *at == '\n';
    return (struct typed_text){.kind = kind, .line = line, .problem = TYPED_NUL_PROBLEM};
}

/* Any line may begin with a byte order mark: cat joins files that each have one. */
static struct slice line_take(struct typed_text *reader)
{
    struct slice rest = reader->rest;
    const uint8_t *end = memchr(rest.data, '\n', rest.size);
    size_t size = end == NULL ? rest.size : (size_t)(end - rest.data);
    reader->rest = behind(rest, end == NULL ? size : size + 1);
    reader->line++;
    return typed_without_return(typed_without_mark(slice_from(rest.data, size)));
}

bool typed_text_next(struct typed_text *reader, struct slice *ret_line)
{
    bool is_settings = reader->kind == TYPED_SETTINGS;
    while (reader->problem == NULL && reader->rest.size > 0) {
        struct slice line = line_take(reader);
        if (is_settings)
            line = typed_trim(line);
        if (is_settings && has_byte(line, '\r')) { /* It could hide a line in a comment. */
            reader->problem = TYPED_RETURN_PROBLEM;
        } else if (is_settings && begins_with(line, "#", 1)) {
            reader->has_comment = true;
        } else if (line.size > 0) {
            *ret_line = line;
            return true;
        }
    }
    return false;
}

/* ---- the parts of a line ---- */

struct slice typed_word(struct slice *rest)
{
    struct slice text = typed_trim(*rest);
    size_t size = 0;
    while (size < text.size && !is_blank(text.data[size]))
        size++;
    *rest = typed_trim(behind(text, size));
    return slice_from(text.data, size);
}

static bool is_comment_at(struct slice line, size_t at)
{
    return at > 0 && line.data[at] == '#' && is_blank(line.data[at - 1]);
}

/* The size of the line when it has no comment. */
static size_t comment_find(struct slice line)
{
    size_t at = 0;
    while (at < line.size && !is_comment_at(line, at))
        at++;
    return at;
}

struct slice typed_without_comment(struct slice line)
{
    return typed_trim(slice_from(line.data, comment_find(line)));
}

const char *typed_principal(struct slice rest, struct slice *ret_principal)
{
    size_t at = comment_find(rest);
    struct slice others = typed_without_comment(rest);
    *ret_principal = others;
    if (at == rest.size)
        return NULL;
    struct slice first = typed_word(&others);
    bool stands_alone = at + 1 == rest.size || is_blank(rest.data[at + 1]);
    if (stands_alone && others.size == 0 && !has_byte(first, '='))
        return NULL;
    return "the # may be a comment or part of the principal: write \\x23 for it in a principal, "
           "or put the comment on a line of its own";
}

/* Real names have a '#' in a subject, before a number (ann#1234), or as in ann#EXT#@shop. */
static bool has_joined_comment(struct slice typed)
{
    const uint8_t *hash = typed.size == 0 ? NULL : memchr(typed.data, '#', typed.size);
    if (hash == NULL)
        return false;
    size_t at = (size_t)(hash - typed.data);
    struct slice rest = behind(typed, at + 1);
    bool is_number = rest.size > 0 && rest.data[0] >= '0' && rest.data[0] <= '9';
    return !is_number && !has_byte(slice_from(typed.data, at), '=') && !has_byte(rest, '#') &&
           !has_byte(rest, '@');
}

const char *typed_principal_doubt(struct slice typed)
{
    for (size_t i = 1; i < typed.size; i++) {
        struct slice rest = behind(typed, i);
        uint8_t before = typed.data[i - 1];
        bool is_in_url = before == ':' || before == '/';
        if ((begins_with(rest, "//", 2) && !is_in_url) ||
            (begins_with(rest, "/*", 2) && is_blank(before)))
            return "only # begins a comment: write \\x2f for a / that is part of the principal";
        if (before == '\\') /* A subject escapes its own ';' and ','. */
            continue;
        if (rest.data[0] == ';' && (rest.size == 1 || is_blank(before) || is_blank(rest.data[1])))
            return "no ; ends a line: write \\x3b for one that is part of the principal";
        if (rest.data[0] == ',' && rest.size == 1)
            return "no comma ends a line: write \\x2c for one that is part of the principal";
    }
    return has_joined_comment(typed) ? "a comment needs blanks around its #: write \\x23 for a # "
                                       "that is part of the principal"
                                     : NULL;
}

/* ---- escapes ---- */

void typed_escape(struct text *text, struct slice bytes, const char *also)
{
    for (size_t i = 0; i < bytes.size; i++) {
        uint8_t byte = bytes.data[i];
        bool is_outer_blank = byte == ' ' && (i == 0 || i + 1 == bytes.size);
        if (byte < ' ' || byte > '~' || byte == '"' || byte == '\\' || is_outer_blank ||
            is_comment_at(bytes, i) || strchr(also, byte) != NULL)
            text_add(text, "\\x%02x", byte);
        else
            text_add_bytes(text, &byte, 1);
    }
}

void typed_escape_principal(struct text *text, struct slice principal, bool in_quotes)
{
    size_t begin = text->size;
    typed_escape(text, principal, in_quotes ? "'" : "");
    if (text->failed || text->size == begin)
        return;
    struct slice typed = slice_from(text->bytes + begin, text->size - begin);
    /* A '#' at the start would read as a comment in the place of the principal. */
    if (typed.data[0] != '#' && typed_principal_doubt(typed) == NULL)
        return;
    text->size = begin;
    typed_escape(text, principal, "'#/;,");
}

bool typed_unescape(struct slice text, uint8_t *out, size_t size, struct slice *ret_bytes)
{
    size_t used = 0;
    while (text.size > 0) {
        if (used == size)
            return false;
        bool may_be_escape = text.size >= 4 && begins_with(text, "\\x", 2);
        int escaped = may_be_escape ? hex_pair(text.data + 2) : -1;
        out[used++] = escaped >= 0 ? (uint8_t)escaped : text.data[0];
        text = behind(text, escaped >= 0 ? 4 : 1);
    }
    *ret_bytes = slice_from(out, used);
    return true;
}
