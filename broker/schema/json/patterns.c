/* SPDX-License-Identifier: Apache-2.0 */
/* The patterns of a JSON Schema. They are written for ECMA-262 or for Java, and run by PCRE2. */
#include "schema/json/node.h"

#include "base/escape.h"

#include <ctype.h>

enum {
    /* Steps of PCRE2 for a text. It does not tell how many it took, so a search starts with a low
     * limit, and pays for each limit that it tries. */
    FIRST_STEPS = 64,
    FIRST_STEPS_PER_BYTE = 4,
    LIMIT_GROWTH = 8,
    MOST_STEPS = 10000, /* A refusal in validate.c names these two. */
    MOST_STEPS_PER_BYTE = 200,
    STEPS_PER_BUDGET_STEP = 16,
    DFA_STATES_MAX = 48,
    DFA_ASSERTIONS_MAX = 8, /* Each lookahead may read the rest of the text. */
    UNIT_BYTES = 6,         /* \uD83D */
};

/* ---- translating ---- */

struct translator {
    const char *at, *end; /* A NUL follows the end. */
    struct text *out;
    bool is_in_class;
};

static bool starts(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static void copy(struct translator *translator, size_t size)
{
    text_add_bytes(translator->out, translator->at, size);
    translator->at += size;
}

/* Whether an escape stands for a set of characters. */
static bool is_set(const char *at)
{
    return at[0] == '\\' && at[1] != '\0' && strchr("dDsSwWhHpP", at[1]) != NULL;
}

/* \p{NAME}, which ends at `closing`. */
static void translate_property(struct translator *translator, const char *closing)
{
    static const char *const ascii[] = {"Alnum}", "Alpha}", "Blank}", "Cntrl}",
                                        "Digit}", "Graph}", "Lower}", "Print}",
                                        "Punct}", "Space}", "Upper}", "XDigit}"};
    static const char *const prefixes[] = {"Is", "gc=", "General_Category="};
    static const char *const categories[][2] = {{"Letter}", "L"},
                                                {"Lowercase_Letter}", "Ll"},
                                                {"Uppercase_Letter}", "Lu"},
                                                {"Mark}", "M"},
                                                {"Number}", "N"},
                                                {"Decimal_Number}", "Nd"},
                                                {"Digit}", "Nd"},
                                                {"digit}", "Nd"},
                                                {"Punctuation}", "P"},
                                                {"Symbol}", "S"},
                                                {"Separator}", "Z"},
                                                {"Control}", "Cc"}};
    char letter = translator->at[1];
    const char *name = translator->at + strlen("\\p{");
    translator->at = closing + 1;
    for (size_t i = 0; i < sizeof ascii / sizeof ascii[0]; i++) {
        if (!starts(name, ascii[i]))
            continue;
        text_add(translator->out, "%s[:%s", translator->is_in_class ? "" : "[",
                 letter == 'P' ? "^" : "");
        for (; name < closing; name++)
            text_add(translator->out, "%c", tolower((uint8_t)*name));
        text_add(translator->out, ":]%s", translator->is_in_class ? "" : "]");
        return;
    }
    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        name += starts(name, prefixes[i]) ? strlen(prefixes[i]) : 0;
    struct slice own = slice_from(name, (size_t)(closing - name));
    for (size_t i = 0; i < sizeof categories / sizeof categories[0]; i++)
        own = starts(name, categories[i][0]) ? slice_of(categories[i][1]) : own;
    text_add(translator->out, "\\%c{%.*s}", letter, SLICE_PRINT(own));
}

/* \uXXXX. A pair of surrogates is one character. */
static void translate_unit(struct translator *translator)
{
    uint8_t bytes[4];
    const uint8_t *behind = (const uint8_t *)translator->at + 1;
    if (unescape_json(&behind, (const uint8_t *)translator->end, bytes) == sizeof bytes) {
        text_add_bytes(translator->out, bytes, sizeof bytes);
        translator->at = (const char *)behind;
        return;
    }
    text_add(translator->out, "\\x{%.4s}", translator->at + 2);
    translator->at += UNIT_BYTES;
}

static void translate_escape(struct translator *translator)
{
    const char *at = translator->at;
    char letter = at[1];
    bool is_braced = at[2] == '{';
    size_t digits = strspn(at + 2 + is_braced, "0123456789abcdefABCDEF");
    const char *closing = is_braced ? strpbrk(at + 2, "}\\") : NULL;
    if (letter == 'Q') {
        const char *last = strstr(at, "\\E");
        copy(translator, (size_t)((last != NULL ? last : translator->end) - at));
        text_add(translator->out, "\\E");
    } else if (tolower((uint8_t)letter) == 'p' && closing != NULL && *closing == '}') {
        translate_property(translator, closing);
    } else if (letter == 'u' && !is_braced && digits >= 4) {
        translate_unit(translator);
    } else if (letter == 'u' || letter == 'x' || letter == 'U') {
        bool is_code = is_braced ? letter != 'U' && digits > 0 && at[3 + digits] == '}'
                                 : letter == 'x' && digits >= 2;
        text_add_bytes(translator->out, is_code ? "\\x" : &letter, is_code ? 2 : 1);
        translator->at += 2;
    } else {
        copy(translator,
             (letter == 'c' || tolower((uint8_t)letter) == 'p') && at[2] != '\0' ? 3 : 2);
    }
    /* Beside a set, a hyphen makes no range. */
    if (translator->is_in_class && is_set(at) && *translator->at == '-') {
        text_add(translator->out, "\\");
        copy(translator, 1);
    }
}

static void translate_bracket(struct translator *translator)
{
    const char *at = translator->at;
    if (translator->is_in_class) {
        size_t name = at[1] == ':' ? strspn(at + 2, "^abcdefghijklmnopqrstuvwxyz") : 0;
        bool is_posix = name > 0 && starts(at + 2 + name, ":]");
        text_add(translator->out, "%s", is_posix ? "" : "\\");
        copy(translator, is_posix ? name + strlen("[::]") : 1);
        return;
    }
    size_t size = at[1] == '^' ? 2 : 1;
    /* For Java, a first ] is a member. If the class then has no end, it is ECMA's "anything". */
    if (starts(at, "[^]") && strchr(at + 3, ']') == NULL) {
        text_add(translator->out, "(?s:.)");
        translator->at += 3;
        return;
    }
    translator->is_in_class = true;
    copy(translator, size);
    if (at[size] != '\0' && strchr("].:=", at[size]) != NULL) { /* PCRE2 refuses [.a.] as POSIX. */
        text_add(translator->out, "\\");
        copy(translator, 1);
    }
}

static void translate(struct slice text, struct text *out)
{
    struct translator translator = {(const char *)text.data, (const char *)text.data + text.size,
                                    out, false};
    while (translator.at < translator.end) {
        const char *at = translator.at;
        if (*at == '\\' && at[1] != '\0') {
            translate_escape(&translator);
        } else if (*at == '[') {
            translate_bracket(&translator);
        } else {
            if (translator.is_in_class && *at == '-' && is_set(at + 1))
                text_add(out, "\\");
            translator.is_in_class &= *at != ']';
            copy(&translator, 1);
        }
    }
}

/* Whether other engines take what PCRE2 refused for this reason. */
static bool is_beyond_pcre2(const char *why)
{
    static const int codes[] = {PCRE2_ERROR_QUANTIFIER_TOO_BIG,
                                PCRE2_ERROR_PATTERN_TOO_LARGE,
                                PCRE2_ERROR_LOOKBEHIND_NOT_FIXED_LENGTH,
                                PCRE2_ERROR_UNKNOWN_UNICODE_PROPERTY,
                                PCRE2_ERROR_UNICODE_DISALLOWED_CODE_POINT,
                                PCRE2_ERROR_CODE_POINT_TOO_BIG};
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        char text[REGEX_WHY_BYTES];
        (void)pcre2_get_error_message(codes[i], (PCRE2_UCHAR *)text, sizeof text);
        if (strcmp(text, why) == 0)
            return true;
    }
    return false;
}

enum error json_pattern_compile(struct json_pattern *pattern, struct slice text)
{
    struct text whole = {0};
    pattern->text = text;
    /* One anchored match has one limit of steps, where a search would have it for each start. */
    text_add(&whole, "(?s:.*?)(?:");
    translate(text, &whole);
    text_add(&whole, ")(?s:.*+)");
    /* A possessive repeat is one step, however many characters it takes. */
    enum error error = whole.failed ? ERROR_OUT_OF_MEMORY
                                    : regex_compile(slice_from(whole.bytes, whole.size),
                                                    PCRE2_DOLLAR_ENDONLY | PCRE2_NO_AUTO_POSSESS,
                                                    &pattern->code, pattern->why);
    text_done(&whole);
    return error == ERROR_INVALID_REGULAR_EXPRESSION && is_beyond_pcre2(pattern->why) ? ERROR_NONE
                                                                                      : error;
}

/* ---- searching ---- */

/* The DFA gives an atomic group its longest match, and not its first. */
static bool has_atomic_group(const struct json_pattern *pattern)
{
    static const char *const signs[] = {"(?>", "(*", ")++", ")*+", ")?+"};
    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++) {
        if (memmem(pattern->text.data, pattern->text.size, signs[i], strlen(signs[i])) != NULL)
            return true;
    }
    return false;
}

static bool pay(int64_t *steps, uint64_t limit)
{
    *steps -= (int64_t)(limit / STEPS_PER_BUDGET_STEP);
    return *steps >= 0;
}

enum error json_pattern_search(const struct json_pattern *pattern, struct slice text,
                               int64_t *steps, bool *ret_matches)
{
    uint64_t most = MOST_STEPS + MOST_STEPS_PER_BYTE * (uint64_t)text.size;
    uint64_t limit = FIRST_STEPS + FIRST_STEPS_PER_BYTE * (uint64_t)text.size;
    enum error error = ERROR_TOO_LARGE;
    *ret_matches = false;
    if (pattern->code == NULL)
        return error;
    pcre2_match_context *limits = regex_limits_new(0);
    if (limits == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint64_t tried = 0; error == ERROR_TOO_LARGE && tried < most && pay(steps, limit);) {
        (void)pcre2_set_match_limit(limits, limit > UINT32_MAX ? UINT32_MAX : (uint32_t)limit);
        error = regex_match(pattern->code, limits, text, ret_matches);
        tried = limit;
        limit = limit * LIMIT_GROWTH < most ? limit * LIMIT_GROWTH : most;
    }
    /* Backtracking keeps a frame for each turn of a group, so a long text exhausts its memory. */
    if (error == ERROR_TOO_LARGE && !has_atomic_group(pattern) && pay(steps, most)) {
        (void)pcre2_set_match_limit(limits, DFA_ASSERTIONS_MAX);
        error = regex_match_dfa(pattern->code, limits, DFA_STATES_MAX, text, ret_matches);
    }
    pcre2_match_context_free(limits);
    return error;
}
