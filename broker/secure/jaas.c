/* SPDX-License-Identifier: Apache-2.0 */
/* Splits JAAS text into tokens as java.io.StreamTokenizer does for Kafka, and parses them. */
#include "secure/jaas.h"

#include "base/utf8.h"

#include <string.h>
#include <strings.h>

enum { NAME_BYTES_MAX = 1024 };

enum token_kind {
    TOKEN_END,
    TOKEN_WORD,
    TOKEN_EQUALS,
    TOKEN_SEMICOLON,
    TOKEN_OPEN,
    TOKEN_CLOSE,
    TOKEN_BAD
};

struct token {
    enum token_kind kind;
    const char *begin; /* Of a quoted word: behind the quote. */
    const char *end;
    bool is_quoted;
};

struct parser {
    const char *at;
    bool is_loose;
    bool is_file;       /* Braces are tokens. */
    const char *wanted; /* The name of an option, or NULL. */
    struct token value; /* That option's last value; TOKEN_END while there is none. */
    void (*each)(void *context, const char *name); /* May be NULL. */
    void *context;
    uint32_t options;         /* How many were complete. */
    const char *open_comment; /* A comment that runs to the end of the text. */
    const char *why;          /* The first fault. */
    const char *where;
};

static bool refuse(struct parser *parser, const char *where, const char *why)
{
    if (parser->why == NULL) {
        parser->why = why;
        parser->where = where;
    }
    return false;
}

/* ---- tokens ---- */

/* Reads what follows a backslash, and returns its code point or byte. */
static unsigned escape_take(const char **at, bool *ret_is_octal)
{
    static const char letters[] = "abfnrtv";
    char first = **at;
    *ret_is_octal = first >= '0' && first <= '7';
    if (!*ret_is_octal) {
        const char *letter = strchr(letters, first);
        (*at)++;
        return (unsigned char)(letter == NULL ? first : "\a\b\f\n\r\t\v"[letter - letters]);
    }
    unsigned code = 0;
    for (int digits = first <= '3' ? 3 : 2; digits > 0 && **at >= '0' && **at <= '7'; digits--)
        code = code * 8 + (unsigned)(*(*at)++ - '0');
    return code;
}

/* False: the word and its NUL do not fit. */
static bool word_copy(const struct token *word, char *ret_text, size_t size)
{
    size_t used = 0;
    for (const char *at = word->begin; at < word->end;) {
        bool is_octal = false;
        unsigned code = (unsigned char)*at++;
        if (code == '\\' && word->is_quoted)
            code = escape_take(&at, &is_octal);
        bool takes_two = is_octal && code >= 0x80; /* In UTF-8. */
        if (size - used < (takes_two ? 3U : 2U))
            return false;
        if (takes_two)
            used += utf8_write(code, (uint8_t *)ret_text + used);
        else
            ret_text[used++] = (char)code;
    }
    ret_text[used] = '\0';
    return true;
}

static struct token bad_token(struct parser *parser, const char *where, const char *why)
{
    (void)refuse(parser, where, why);
    return (struct token){.kind = TOKEN_BAD, .begin = where};
}

static struct token quoted_take(struct parser *parser)
{
    const char *quote = parser->at;
    const char *at = quote + 1;
    while (*at != *quote) {
        bool is_octal = false;
        if (*at == '\0' || *at == '\n' || *at == '\r')
            return bad_token(parser, quote, "the quote is not closed");
        if (*at++ == '\\' && *at != '\0' && escape_take(&at, &is_octal) == 0)
            return bad_token(parser, quote, "a NUL is escaped between the quotes");
    }
    parser->at = at + 1;
    return (struct token){.kind = TOKEN_WORD, .begin = quote + 1, .end = at, .is_quoted = true};
}

static bool is_of_word(const struct parser *parser, const char *at)
{
    if (*at == '/')
        return parser->is_loose && at[1] != '/' && at[1] != '*';
    return (unsigned char)*at > ' ' && strchr(parser->is_file ? "=;\"'{}" : "=;\"'", *at) == NULL;
}

static void skip_space_and_comments(struct parser *parser)
{
    for (const char *at = parser->at;; at = parser->at) {
        if (*at != '\0' && (unsigned char)*at <= ' ') {
            parser->at++;
            continue;
        }
        if (*at != '/' || parser->is_loose)
            return;
        /* Java skips the character behind a slash, even a newline. */
        const char *inside = at[1] == '\0' ? at + 1 : at + 2;
        const char *end = at[1] == '*' ? strstr(inside, "*/") : strpbrk(inside, "\r\n");
        if (end == NULL)
            parser->open_comment = at;
        parser->at = end == NULL ? at + strlen(at) : end + (at[1] == '*' ? 2 : 0);
    }
}

static struct token token_take(struct parser *parser)
{
    skip_space_and_comments(parser);
    const char *begin = parser->at;
    if (*begin == '\0')
        return (struct token){.kind = TOKEN_END, .begin = begin};
    if (*begin == '"' || *begin == '\'')
        return quoted_take(parser);
    if (*begin == '=' || *begin == ';') {
        parser->at++;
        return (struct token){.kind = *begin == '=' ? TOKEN_EQUALS : TOKEN_SEMICOLON,
                              .begin = begin};
    }
    if (parser->is_file && (*begin == '{' || *begin == '}')) {
        parser->at++;
        return (struct token){.kind = *begin == '{' ? TOKEN_OPEN : TOKEN_CLOSE, .begin = begin};
    }
    while (is_of_word(parser, parser->at))
        parser->at++;
    if (parser->at == begin)
        return bad_token(parser, begin, "a comment is not expected");
    return (struct token){.kind = TOKEN_WORD, .begin = begin, .end = parser->at};
}

/* ---- the grammar ---- */

/* A comment that took the rest of the text explains more than the token that is missing. */
static bool unexpected(struct parser *parser, const struct token *token, const char *why)
{
    if (token->kind != TOKEN_END || parser->open_comment == NULL)
        return refuse(parser, token->begin - (token->is_quoted ? 1 : 0), why);
    return refuse(parser, parser->open_comment,
                  parser->open_comment[1] == '*'
                      ? "the comment is not closed"
                      : "a slash hides the rest: quote values, and comment by /* */");
}

static bool is_flag(const struct token *token)
{
    char flag[sizeof "sufficient"];
    return token->kind == TOKEN_WORD && word_copy(token, flag, sizeof flag) &&
           (strcasecmp(flag, "required") == 0 || strcasecmp(flag, "requisite") == 0 ||
            strcasecmp(flag, "sufficient") == 0 || strcasecmp(flag, "optional") == 0);
}

static bool parse_module(struct parser *parser)
{
    static const char why[] = "it must begin with a login module and \"required\"";
    const char *begin = parser->at;
    struct token module = token_take(parser);
    if (module.kind != TOKEN_WORD || module.begin == module.end)
        return unexpected(parser, &module, why);
    struct token flag = token_take(parser);
    if (parser->is_loose && flag.kind == TOKEN_EQUALS) {
        parser->at = begin;
        return true;
    }
    return is_flag(&flag) || unexpected(parser, &flag, why);
}

static bool parse_option(struct parser *parser, const struct token *name)
{
    struct token value = token_take(parser);
    if (value.kind != TOKEN_EQUALS) {
        bool is_hash = !name->is_quoted && name->begin[0] == '#';
        return unexpected(parser, value.kind == TOKEN_END ? &value : name,
                          is_hash ? "# begins no comment here: comment by /* */"
                                  : "an option is not NAME=\"VALUE\"");
    }
    value = token_take(parser);
    if (value.kind != TOKEN_WORD)
        return unexpected(parser, &value, "an option has no value");
    char text[NAME_BYTES_MAX + 1];
    if (parser->wanted != NULL && word_copy(name, text, sizeof text) &&
        strcmp(text, parser->wanted) == 0)
        parser->value = value;
    if (parser->each != NULL && word_copy(name, text, sizeof text))
        parser->each(parser->context, text);
    parser->options++;
    return true;
}

static bool parse(struct parser *parser)
{
    if (!parse_module(parser))
        return false;
    for (;;) {
        struct token token = token_take(parser);
        if (token.kind == TOKEN_END)
            return parser->is_loose || unexpected(parser, &token, "the closing ; is missing");
        if (token.kind == TOKEN_SEMICOLON && parser->is_loose)
            continue;
        if (token.kind == TOKEN_SEMICOLON) {
            token = token_take(parser);
            return token.kind == TOKEN_END ||
                   unexpected(parser, &token, "only comments may follow the first ;");
        }
        if (token.kind != TOKEN_WORD)
            return unexpected(parser, &token, "an option has no name");
        if (!parse_option(parser, &token))
            return false;
    }
}

enum jaas_form jaas_check(const char *jaas, struct failure *failure)
{
    struct parser strict = {.at = jaas};
    if (parse(&strict))
        return JAAS_VALID;
    size_t character = 1;
    for (const char *at = jaas; at < strict.where; at++)
        character += ((unsigned char)*at & 0xc0) != 0x80;
    (void)failure_because(failure, ERROR_INVALID_CONFIG, "character %zu, after %u option%s: %s",
                          character, strict.options, strict.options == 1 ? "" : "s", strict.why);
    struct parser loose = {.at = jaas, .is_loose = true};
    return parse(&loose) ? JAAS_LOOSE : JAAS_INVALID;
}

enum error jaas_option(const char *jaas, const char *name, char *ret_value, size_t size)
{
    struct parser parser = {.at = jaas, .wanted = name};
    if (!parse(&parser)) {
        parser = (struct parser){.at = jaas, .wanted = name, .is_loose = true};
        if (!parse(&parser))
            return ERROR_INVALID_CONFIG;
    }
    if (parser.value.kind != TOKEN_WORD)
        return ERROR_NOT_FOUND;
    return word_copy(&parser.value, ret_value, size) ? ERROR_NONE : ERROR_TOO_LARGE;
}

void jaas_names_each(const char *jaas, void (*each)(void *context, const char *name), void *context)
{
    enum jaas_form form = jaas_check(jaas, NULL);
    struct parser parser = {
        .at = jaas, .is_loose = form == JAAS_LOOSE, .each = each, .context = context};
    if (form != JAAS_INVALID)
        (void)parse(&parser);
}

/* ---- a file of sections ---- */

static struct slice word_slice(const struct token *word)
{
    return slice_from(word->begin, (size_t)(word->end - word->begin));
}

static bool skip_to_semicolon(struct parser *parser)
{
    enum token_kind kind = TOKEN_WORD;
    while (kind == TOKEN_WORD || kind == TOKEN_EQUALS)
        kind = token_take(parser).kind;
    return kind == TOKEN_SEMICOLON;
}

bool jaas_file_each(const char *text,
                    void (*each)(void *context, struct slice section, struct slice module,
                                 struct slice entry),
                    void *context, uint32_t *ret_line)
{
    struct parser parser = {.at = text, .is_file = true};
    struct token section = token_take(&parser);
    while (section.kind == TOKEN_WORD && token_take(&parser).kind == TOKEN_OPEN) {
        struct token module = token_take(&parser);
        while (module.kind == TOKEN_WORD && !module.is_quoted && skip_to_semicolon(&parser)) {
            each(context, word_slice(&section), word_slice(&module),
                 slice_from(module.begin, (size_t)(parser.at - module.begin)));
            module = token_take(&parser);
        }
        if (module.kind != TOKEN_CLOSE || token_take(&parser).kind != TOKEN_SEMICOLON)
            break;
        section = token_take(&parser);
    }
    *ret_line = 1;
    for (const char *at = text; at < parser.at; at++)
        *ret_line += *at == '\n';
    return section.kind == TOKEN_END;
}
