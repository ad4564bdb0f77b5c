/* SPDX-License-Identifier: Apache-2.0 */
/* Brings Java's replacements and changes of case to PCRE2. */
#include "secure/rewrite.h"

#include "secure/java_pattern.h"

#include <ctype.h>
#include <stdio.h>

enum { GROUP_NAME_BYTES = 129 };
enum { MATCH_STEPS_MAX = 1000000 }; /* A name that takes a pattern longer is refused. */

/* How the case of a name is changed: PCRE2 does it letter by letter, and Java has exceptions. */
static const char each_letter[] =
    "(?s)(ß)|(ı)|(İ)|([µμ])|(?<=\\p{L})(Σ)(?!\\p{L})|(Σ)|([σς])|(ι)|.";
static const char to_lower[] = "${3:+i\u0307:${5:+ς:${6:+σ:\\L$0}}}";
static const char to_upper[] = "${1:+SS:${2:+I:${4:+Μ:${7:+Σ:${8:+Ι:\\U$0}}}}}";

enum error rewriter_init(struct rewriter *rewriter)
{
    char why[REGEX_WHY_BYTES];
    *rewriter = (struct rewriter){.limits = regex_limits_new(MATCH_STEPS_MAX)};
    if (rewriter->limits == NULL)
        return ERROR_OUT_OF_MEMORY;
    return regex_compile(slice_of(each_letter), 0, &rewriter->everything, why);
}

void rewriter_done(struct rewriter *rewriter)
{
    pcre2_code_free(rewriter->everything);
    pcre2_match_context_free(rewriter->limits);
}

enum error rewrite_compile(struct slice pattern, pcre2_code **ret_code,
                           char ret_why[REGEX_WHY_BYTES])
{
    struct text translated = {0};
    text_add(&translated, "(*ANY)"); /* For Java, too, not only LF ends a line. */
    const char *why = java_pattern_translate(pattern, &translated);
    enum error error = translated.failed ? ERROR_OUT_OF_MEMORY : ERROR_INVALID_REGULAR_EXPRESSION;
    if (why != NULL)
        (void)snprintf(ret_why, REGEX_WHY_BYTES, "%s", why);
    else if (!translated.failed)
        error = regex_compile(slice_from(translated.bytes, translated.size), 0, ret_code, ret_why);
    text_done(&translated);
    return error;
}

/* "$12" behind `at` means group 12 when there is one, else group 1 and a "2". 0 digits: no group.
 */
static size_t group_digits(const char *at, size_t size, uint32_t groups)
{
    uint32_t group = 0;
    size_t digits = 0;
    while (digits < size && isdigit((unsigned char)at[digits])) {
        uint32_t larger = group * 10 + (uint32_t)(at[digits] - '0');
        if (larger > groups)
            break;
        group = larger;
        digits++;
    }
    return digits;
}

/* The bytes of "{name}" at `at`; 0 unless the pattern has a group of that name. */
static size_t group_name_bytes(const char *at, size_t size, const pcre2_code *pattern)
{
    char name[GROUP_NAME_BYTES];
    const char *close = size > 0 && at[0] == '{' ? memchr(at, '}', size) : NULL;
    if (close == NULL || (size_t)(close - at) > sizeof name)
        return 0;
    (void)snprintf(name, sizeof name, "%.*s", (int)(close - at - 1), at + 1);
    return pcre2_substring_number_from_name(pattern, (PCRE2_SPTR)name) > 0
               ? (size_t)(close + 1 - at)
               : 0;
}

/* "$1" becomes "${1}", a character behind a backslash is itself, and a literal '$' is "$$". */
bool rewrite_translate(struct slice replacement, const pcre2_code *pattern,
                       enum literal_dollar literal, struct text *out)
{
    const char *from = (const char *)replacement.data;
    uint32_t groups = 0;
    (void)pcre2_pattern_info(pattern, PCRE2_INFO_CAPTURECOUNT, &groups);
    for (size_t i = 0; i < replacement.size; i++) {
        const char *next = from + i + 1;
        size_t left = replacement.size - i - 1;
        size_t digits = from[i] == '$' ? group_digits(next, left, groups) : 0;
        bool may_be_literal =
            literal == DOLLAR_BEFORE_DIGIT && left > 0 && isdigit((unsigned char)*next);
        if (digits > 0) {
            text_add(out, "${%.*s}", (int)digits, next);
            i += digits;
        } else if (from[i] == '$' && !may_be_literal) {
            size_t name_bytes = group_name_bytes(next, left, pattern);
            if (name_bytes == 0)
                return false;
            text_add(out, "$%.*s", (int)name_bytes, next);
            i += name_bytes;
        } else if (from[i] == '\\' && left == 0) {
            return false;
        } else {
            i += from[i] == '\\';
            text_add(out, "%s%c", from[i] == '$' ? "$" : "", from[i]);
        }
    }
    return true;
}

static enum error substitute(const struct rewriter *rewriter, const pcre2_code *pattern,
                             uint32_t options, const char *name, const char *replacement, char *out,
                             size_t size)
{
    PCRE2_SIZE used = size;
    int replaced = pcre2_substitute(
        pattern, (PCRE2_SPTR)name, strlen(name), 0, PCRE2_SUBSTITUTE_UNSET_EMPTY | options, NULL,
        rewriter->limits, (PCRE2_SPTR)replacement, strlen(replacement), (PCRE2_UCHAR *)out, &used);
    if (replaced == PCRE2_ERROR_NOMEMORY)
        return ERROR_TOO_LARGE;
    return replaced < 0 ? ERROR_NOT_FOUND : ERROR_NONE;
}

enum error rewrite_replace(const struct rewriter *rewriter, const pcre2_code *pattern,
                           bool replaces_all, const char *name, const struct text *replacement,
                           char *out, size_t size)
{
    return substitute(rewriter, pattern, replaces_all ? PCRE2_SUBSTITUTE_GLOBAL : 0, name,
                      replacement->size == 0 ? "" : replacement->bytes, out, size);
}

enum error rewrite_case(const struct rewriter *rewriter, char letters, const char *name, char *out,
                        size_t size)
{
    const char *replacement = letters == 0 ? "$0" : letters == 'L' ? to_lower : to_upper;
    return substitute(rewriter, rewriter->everything,
                      PCRE2_SUBSTITUTE_GLOBAL | PCRE2_SUBSTITUTE_EXTENDED, name, replacement, out,
                      size);
}
