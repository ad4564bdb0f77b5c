/* SPDX-License-Identifier: Apache-2.0 */
/* Copies a JSON text without its blanks. It keeps the spelling of numbers, which a parser's tree
 * would lose, and it checks the grammar, because the copy becomes a part of a line of JSON. */
#include "schema/json/node.h"

#include "base/escape.h"

#include <ctype.h>

struct copier {
    const uint8_t *at, *end;
    char *out; /* Has room for the whole text. */
    int depth;
};

static int peek(const struct copier *copier)
{
    return copier->at < copier->end ? *copier->at : -1;
}

static bool take(struct copier *copier, int byte)
{
    if (peek(copier) != byte)
        return false;
    *copier->out++ = (char)*copier->at++;
    return true;
}

static void skip_blanks(struct copier *copier)
{
    for (int byte; (byte = peek(copier)) == ' ' || byte == '\n' || byte == '\r' || byte == '\t';)
        copier->at++;
}

static bool take_mark(struct copier *copier, int byte)
{
    skip_blanks(copier);
    return take(copier, byte);
}

static bool take_digits(struct copier *copier)
{
    const uint8_t *start = copier->at;
    while (peek(copier) >= '0' && peek(copier) <= '9')
        *copier->out++ = (char)*copier->at++;
    return copier->at > start;
}

static bool take_number(struct copier *copier)
{
    (void)take(copier, '-');
    if ((!take(copier, '0') && !take_digits(copier)) || (take(copier, '.') && !take_digits(copier)))
        return false;
    if (!take(copier, 'e') && !take(copier, 'E'))
        return true;
    (void)(take(copier, '+') || take(copier, '-'));
    return take_digits(copier);
}

static bool take_escape(struct copier *copier)
{
    int letter = peek(copier);
    if (letter <= 0 || strchr("\"\\/bfnrtu", letter) == NULL || !take(copier, letter))
        return false;
    for (int i = 0; letter == 'u' && i < 4; i++) {
        if (!isxdigit(peek(copier)) || !take(copier, peek(copier)))
            return false;
    }
    return true;
}

static bool take_string(struct copier *copier)
{
    if (!take_mark(copier, '"'))
        return false;
    do {
        size_t run = plain_run(copier->at, (size_t)(copier->end - copier->at), '"');
        copier->out = mempcpy(copier->out, copier->at, run);
        copier->at += run;
        if (take(copier, '"'))
            return true;
    } while (take(copier, '\\') && take_escape(copier));
    return false;
}

static bool take_word(struct copier *copier, const char *word)
{
    while (*word != '\0' && take(copier, *word))
        word++;
    return *word == '\0';
}

static bool take_value(struct copier *copier)
{
    skip_blanks(copier);
    int first = peek(copier);
    if (first == '"')
        return take_string(copier);
    if (first == 't' || first == 'f' || first == 'n')
        return take_word(copier, first == 't' ? "true" : first == 'f' ? "false" : "null");
    if (!take(copier, '{') && !take(copier, '['))
        return take_number(copier);
    int closing = first == '{' ? '}' : ']';
    if (take_mark(copier, closing))
        return true;
    if (++copier->depth > SCHEMA_DEPTH_MAX)
        return false;
    do {
        if ((first == '{' && (!take_string(copier) || !take_mark(copier, ':'))) ||
            !take_value(copier))
            return false;
    } while (take_mark(copier, ','));
    copier->depth--;
    return take_mark(copier, closing);
}

enum error json_schema_decode(const struct schema *schema, struct schema_datum datum,
                              struct text *json, struct schema_problem *problem)
{
    struct slice bytes = datum.bytes;
    (void)schema;
    if (bytes.size > SCHEMA_DECODED_BYTES_MAX)
        return schema_refuse(problem, ERROR_TOO_LARGE, "the record has more than %d bytes",
                             SCHEMA_DECODED_BYTES_MAX);
    if (!text_is_utf8(bytes))
        return schema_refuse(problem, ERROR_INVALID_RECORD, "no JSON: the record is not UTF-8");
    char *start = text_room(json, bytes.size);
    if (start == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct copier copier = {.at = bytes.data, .end = bytes.data + bytes.size, .out = start};
    bool is_value = take_value(&copier);
    skip_blanks(&copier);
    if (copier.depth > SCHEMA_DEPTH_MAX)
        return schema_refuse(problem, ERROR_TOO_LARGE, "values nest deeper than %d",
                             SCHEMA_DEPTH_MAX);
    if (!is_value || copier.at < copier.end)
        return schema_refuse(problem, ERROR_INVALID_RECORD, "no JSON, at byte %td",
                             copier.at - bytes.data);
    *copier.out = '\0';
    json->size += (size_t)(copier.out - start);
    return ERROR_NONE;
}
