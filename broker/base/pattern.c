/* SPDX-License-Identifier: Apache-2.0 */
/* Rewrites a pattern of RE2 for PCRE2. Only known syntax is written out, so a client reaches none
 * of PCRE2's references, lookaround, recursion or verbs. PCRE2 checks ranges and counts. */
#include "base/pattern.h"

#include "base/memory.h"
#include "base/regex.h"
#include "base/text.h"
#include "base/utf8.h"

#include <ctype.h>

enum { TEXT_BYTES_MAX = 32 << 10, DEPTH_MAX = 100, REPEAT_MAX = 1000, WEIGHT_MAX = 2000 };
enum { BACKTRACK_STEPS = 2000, BACKTRACK_STEPS_PER_BYTE = 4 };
enum { DFA_WORK_MAX = 8 << 20, DFA_STATES_MAX = 2048 }; /* Work is states * states * bytes. */

#define DIGITS "0123456789"
#define HEXADECIMAL DIGITS "abcdefABCDEF"

struct pattern {
    pcre2_code *code;
    pcre2_match_context *limits;
};

struct translation {
    const char *at; /* In UTF-8, with a NUL at `end`. */
    const char *end;
    struct text out;
    uint32_t depth;
    size_t weights[DEPTH_MAX + 1]; /* The characters in each open group, with repeats unrolled. */
    bool is_refused;
};

static bool take(struct translation *in, const char *text)
{
    bool is_next = strncmp(in->at, text, strlen(text)) == 0;
    in->at += is_next ? strlen(text) : 0;
    return is_next;
}

static void copy(struct translation *in, size_t size)
{
    text_add_bytes(&in->out, in->at, size);
    in->at += size;
}

/* Adds the bytes as valid UTF-8, which PCRE2 insists on. */
static void utf8_add(struct text *out, struct slice bytes)
{
    for (size_t at = 0, size; at < bytes.size; at += size) {
        uint8_t latin[UTF8_BYTES_MAX];
        size = utf8_size(bytes.data + at, bytes.size - at);
        if (size > 0) {
            text_add_bytes(out, bytes.data + at, size);
        } else {
            text_add_bytes(out, latin, utf8_write(bytes.data[at], latin));
            size = 1;
        }
    }
}

/* ---- characters and classes ---- */

static void add_literal(struct translation *in)
{
    size_t size = 1;
    while ((in->at[size] & 0xc0) == 0x80)
        size++;
    if (size == 1)
        text_add(&in->out, "\\x%02x", (unsigned)*in->at++);
    else
        copy(in, size);
}

/* One character, plain or escaped. */
static void add_character(struct translation *in)
{
    bool is_escaped = take(in, "\\");
    uint8_t first = in->at == in->end ? 0 : (uint8_t)*in->at;
    if (in->at < in->end && (!is_escaped || (first < 0x80 && !isalnum(first)))) {
        add_literal(in);
    } else if (take(in, "v")) { /* PCRE2 reads it as a class. */
        text_add(&in->out, "\\x0b");
    } else if (first != 0 && strchr("tnrfa", first) != NULL) {
        text_add(&in->out, "\\%c", *in->at++);
    } else if (take(in, "x{")) {
        text_add(&in->out, "\\x{");
        copy(in, strspn(in->at, HEXADECIMAL));
        text_add(&in->out, "}");
        in->is_refused |= !take(in, "}");
    } else if (take(in, "x") && strspn(in->at, HEXADECIMAL) >= 2) {
        text_add(&in->out, "\\x");
        copy(in, 2);
    } else {
        in->is_refused = true;
    }
}

/* PCRE2's \s has the vertical tab too. */
static bool add_named_class(struct translation *in, bool is_in_class)
{
    static const char *const classes[][2] = {{"\\d", "\\d"},           {"\\D", "\\D"},
                                             {"\\w", "\\w"},           {"\\W", "\\W"},
                                             {"\\s", "\\t\\n\\f\\r "}, {"\\S", "\\S\\x0b"}};
    for (size_t i = 0; i < sizeof classes / sizeof classes[0]; i++) {
        if (take(in, classes[i][0])) {
            text_add(&in->out, is_in_class || strlen(classes[i][1]) == 2 ? "%s" : "[%s]",
                     classes[i][1]);
            return true;
        }
    }
    return false;
}

/* Behind "[". A ']' at the start is a member. */
static void add_class(struct translation *in)
{
    text_add(&in->out, "[%s", take(in, "^") ? "^" : "");
    do {
        in->is_refused |= take(in, "[:");
        if (add_named_class(in, true))
            continue;
        add_character(in);
        if (in->at[0] == '-' && in->at[1] != ']') {
            copy(in, 1);
            add_character(in);
        }
    } while (!in->is_refused && !take(in, "]"));
    text_add(&in->out, "]");
}

/* ---- repeats and groups ---- */

/* The size of the repeat that comes next, or 0. Braces other than {2}, {2,} and {2,5} are text. */
static size_t repeat_size(const char *at)
{
    if (*at != '{')
        return *at == '*' || *at == '+' || *at == '?';
    size_t size = 1 + strspn(at + 1, DIGITS);
    if (size > 1 && at[size] == ',')
        size += 1 + strspn(at + size + 1, DIGITS);
    return size > 1 && at[size] == '}' ? size + 1 : 0;
}

/* Ends an item of that weight, with its repeat if it has one. */
static void add_repeat(struct translation *in, size_t weight)
{
    size_t size = repeat_size(in->at), times = 1;
    for (size_t i = 0, count = 0; i < size && times <= REPEAT_MAX; i++) {
        count = isdigit((uint8_t)in->at[i]) ? count * 10 + (size_t)(in->at[i] - '0') : 0;
        times = count > times ? count : times;
    }
    in->weights[in->depth] += weight * times;
    in->is_refused |= times > REPEAT_MAX || in->weights[in->depth] > WEIGHT_MAX;
    if (size == 0)
        return;
    copy(in, size);
    (void)take(in, "?"); /* A lazy repeat matches the same whole texts. */
    in->is_refused |= repeat_size(in->at) > 0;
}

/* Behind "(". No group captures, so names are dropped. */
static void add_group(struct translation *in)
{
    text_add(&in->out, "(?");
    if (take(in, "?P<") || take(in, "?<")) {
        in->is_refused |= *in->at == '=' || *in->at == '!';
        in->at += strcspn(in->at, ">");
        in->is_refused |= !take(in, ">");
    } else if (take(in, "?")) {
        copy(in, strspn(in->at, "is-"));
        if (take(in, ")")) {
            text_add(&in->out, ")(?:)"); /* PCRE2 cannot repeat the flags themselves. */
            add_repeat(in, 0);
            return;
        }
        in->is_refused |= !take(in, ":");
    }
    text_add(&in->out, ":");
    in->weights[++in->depth] = 0;
    in->is_refused |= in->depth == DEPTH_MAX;
}

/* Something that matches one character. */
static void add_single(struct translation *in)
{
    if (take(in, "["))
        add_class(in);
    else if (*in->at == '.')
        copy(in, 1);
    else if (!add_named_class(in, false))
        add_character(in);
}

static void add_repeated_single(struct translation *in)
{
    const char *begin = in->at;
    add_single(in);
    /* For x+ the DFA keeps a state for each count, and for xx* only one. */
    if (!in->is_refused && *in->at == '+') {
        in->at = begin;
        add_single(in);
        size_t sign = in->out.size;
        add_repeat(in, 1);
        if (!in->out.failed)
            in->out.bytes[sign] = '*';
    } else {
        add_repeat(in, 1);
    }
}

static void add_item(struct translation *in)
{
    if (take(in, "\\Q")) {
        size_t count = 0;
        for (; in->at < in->end && !take(in, "\\E"); count++)
            add_literal(in);
        if (count > 0) { /* A repeat takes the last character only. */
            in->weights[in->depth] += count - 1;
            add_repeat(in, 1);
        }
    } else if (take(in, "(")) {
        add_group(in);
    } else if (*in->at == ')' && in->depth > 0) {
        copy(in, 1);
        in->depth--;
        add_repeat(in, in->weights[in->depth + 1]);
    } else if (take(in, "^") || take(in, "\\A")) {
        text_add(&in->out, "(?:\\A)");
        add_repeat(in, 1);
    } else if (take(in, "$") || take(in, "\\z")) {
        text_add(&in->out, "(?:\\z)");
        add_repeat(in, 1);
    } else if (*in->at == '|') {
        copy(in, 1);
    } else if (repeat_size(in->at) == 1 || *in->at == ')') {
        in->is_refused = true;
    } else {
        add_repeated_single(in);
    }
}

/* ---- compiling and matching ---- */

static enum error compile(struct slice text, pcre2_code **ret_code)
{
    char why[REGEX_WHY_BYTES];
    struct text source = {0};
    utf8_add(&source, text);
    struct translation in = {.at = source.size == 0 ? "" : source.bytes};
    in.end = in.at + source.size;
    text_add(&in.out, "(*LF)(?:");
    while (!source.failed && !in.is_refused && in.at < in.end)
        add_item(&in);
    text_add(&in.out, ")\\z");
    enum error error = ERROR_INVALID_REGULAR_EXPRESSION;
    /* A possessive repeat scans the text without counting steps, and the DFA recurses for it. */
    if (source.failed || in.out.failed)
        error = ERROR_OUT_OF_MEMORY;
    else if (!in.is_refused && in.depth == 0)
        error = regex_compile(slice_from(in.out.bytes, in.out.size), PCRE2_NO_AUTO_POSSESS,
                              ret_code, why);
    text_done(&in.out);
    text_done(&source);
    return error;
}

enum error pattern_new(struct slice text, struct pattern **ret_pattern)
{
    if (text.size > TEXT_BYTES_MAX)
        return ERROR_INVALID_REGULAR_EXPRESSION;
    struct pattern *pattern = memory_new(sizeof *pattern);
    pattern->limits = regex_limits_new(BACKTRACK_STEPS);
    enum error error =
        pattern->limits == NULL ? ERROR_OUT_OF_MEMORY : compile(text, &pattern->code);
    if (error != ERROR_NONE) {
        pattern_free(pattern);
        return error;
    }
    *ret_pattern = pattern;
    return ERROR_NONE;
}

void pattern_free(struct pattern *pattern)
{
    if (pattern == NULL)
        return;
    pcre2_code_free(pattern->code);
    pcre2_match_context_free(pattern->limits);
    memory_free(pattern);
}

/* Backtracking is quick for usual patterns, but gives up on harmless ones such as (\w+\.?)+-dlq.
 * The DFA decides those. */
static enum error match_utf8(struct pattern *pattern, struct slice text, bool *ret_matches)
{
    size_t steps = BACKTRACK_STEPS + BACKTRACK_STEPS_PER_BYTE * text.size;
    (void)pcre2_set_match_limit(pattern->limits, steps > UINT32_MAX ? UINT32_MAX : (uint32_t)steps);
    enum error error = regex_match(pattern->code, pattern->limits, text, ret_matches);
    if (error != ERROR_TOO_LARGE)
        return error;
    uint32_t states = DFA_STATES_MAX;
    while (states > 8 && (size_t)states * states * (text.size + 1) > DFA_WORK_MAX)
        states -= states / 8;
    error = regex_match_dfa(pattern->code, NULL, states, text, ret_matches);
    return error == ERROR_TOO_LARGE ? ERROR_INVALID_REGULAR_EXPRESSION : error;
}

enum error pattern_match(struct pattern *pattern, struct slice text, bool *ret_matches)
{
    if (text_is_utf8(text))
        return match_utf8(pattern, text, ret_matches);
    struct text valid = {0};
    utf8_add(&valid, text);
    enum error error = valid.failed
                           ? ERROR_OUT_OF_MEMORY
                           : match_utf8(pattern, slice_from(valid.bytes, valid.size), ret_matches);
    text_done(&valid);
    return error;
}
