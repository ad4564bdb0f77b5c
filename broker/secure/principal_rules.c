/* SPDX-License-Identifier: Apache-2.0 */
/* Rules and their patterns. A replacement is kept in PCRE2's spelling. */
#include "secure/principal_rules.h"

#include "base/memory.h"
#include "base/regex.h"
#include "secure/java_pattern.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum { GROUP_NAME_BYTES = 129 };
enum { MATCH_STEPS_MAX = 1000000 }; /* A subject that takes a pattern longer is refused. */

/* How the case of a name is changed: PCRE2 does it letter by letter, and Java has exceptions. */
static const struct {
    const char *pattern, *lower, *upper;
} cases[] = {
    [NAMING_KAFKA] = {"(?s)(ß)|(ı)|(İ)|([µμ])|(?<=\\p{L})(Σ)(?!\\p{L})|(Σ)|([σς])|(ι)|.",
                      "${3:+i\u0307:${5:+ς:${6:+σ:\\L$0}}}",
                      "${1:+SS:${2:+I:${4:+Μ:${7:+Σ:${8:+Ι:\\U$0}}}}}"},
    [NAMING_EARLIER] = {"(?s).+", "\\L$0", "\\U$0"},
};

struct rule {
    pcre2_code *pattern; /* NULL: DEFAULT. */
    struct text replacement;
    char letters; /* 'L', 'U' or 0. */
};

struct principal_rules {
    enum principal_naming naming;
    pcre2_match_context *limits;
    pcre2_code *everything; /* For changing the case of a name. */
    uint32_t count;
    struct rule rules[PRINCIPAL_RULES_MAX];
};

/* ---- parsing ---- */

static enum error refuse(struct failure *failure, const char *rule, const char *why)
{
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "ssl.principal.mapping.rules at \"%.60s\": %s", rule, why);
}

/* To the '/' that ends it; a backslash takes the next character with it. */
static const char *part_end(const char *at)
{
    while (*at != '\0' && *at != '/')
        at += at[0] == '\\' && at[1] != '\0' ? 2 : 1;
    return *at == '/' ? at : NULL;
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

/* From Java's spelling to PCRE2's: "$1" is "${1}", what a backslash protects is itself, and a '$'
 * before a number that is no group's is "$$". False: a '$' before anything else names no group. */
static bool translate(struct slice replacement, enum principal_naming naming, struct rule *rule)
{
    const char *from = (const char *)replacement.data;
    size_t size = replacement.size;
    struct text *out = &rule->replacement;
    uint32_t groups = 0;
    (void)pcre2_pattern_info(rule->pattern, PCRE2_INFO_CAPTURECOUNT, &groups);
    for (size_t i = 0; i < size; i++) {
        const char *next = from + i + 1;
        size_t digits = from[i] == '$' ? group_digits(next, size - i - 1, groups) : 0;
        if (digits > 0) {
            text_add(out, "${%.*s}", (int)digits, next);
            i += digits;
        } else if (from[i] == '$' && naming == NAMING_KAFKA && !isdigit((unsigned char)*next)) {
            size_t name_bytes = group_name_bytes(next, size - i - 1, rule->pattern);
            if (name_bytes == 0)
                return false;
            text_add(out, "$%.*s", (int)name_bytes, next);
            i += name_bytes;
        } else {
            i += from[i] == '\\' && i + 1 < size;
            text_add(out, "%s%c", from[i] == '$' ? "$" : "", from[i]);
        }
    }
    return true;
}

static enum error compile_java(struct slice pattern, pcre2_code **ret_code,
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

/* What is behind "RULE:". `*at` moves behind the rule. */
static enum error parse_rule(const char **at, enum principal_naming naming, struct rule *rule,
                             struct failure *failure)
{
    const char *pattern = *at;
    const char *pattern_end = part_end(pattern);
    const char *end = pattern_end == NULL ? NULL : part_end(pattern_end + 1);
    if (end == NULL)
        return refuse(failure, pattern, "is not RULE:PATTERN/REPLACEMENT/, with L or U behind it");
    char why[REGEX_WHY_BYTES] = "";
    struct slice source = slice_from(pattern, (size_t)(pattern_end - pattern));
    enum error error = naming == NAMING_KAFKA ? compile_java(source, &rule->pattern, why)
                                              : regex_compile(source, 0, &rule->pattern, why);
    if (error != ERROR_NONE)
        return error == ERROR_INVALID_REGULAR_EXPRESSION ? refuse(failure, pattern, why) : error;
    if (!translate(slice_from(pattern_end + 1, (size_t)(end - pattern_end - 1)), naming, rule))
        return refuse(failure, pattern, "a $ names no group; write \\$ for the sign itself");
    if (rule->replacement.failed)
        return ERROR_OUT_OF_MEMORY;
    end++;
    if (*end == 'L' || *end == 'U')
        rule->letters = *end++;
    *at = end;
    return ERROR_NONE;
}

static const char *skip_blanks(const char *at)
{
    while (isspace((unsigned char)*at))
        at++;
    return at;
}

static enum error parse_all(struct principal_rules *rules, const char *at, struct failure *failure)
{
    for (at = skip_blanks(at); *at != '\0'; at = skip_blanks(at)) {
        const char *begin = at;
        enum error error = ERROR_NONE;
        if (*at == ',') { /* Empty rules do not count. */
            at++;
            continue;
        }
        if (rules->count == PRINCIPAL_RULES_MAX)
            return refuse(failure, begin, "more than 64 rules");
        struct rule *rule = &rules->rules[rules->count++];
        if (strncmp(at, "DEFAULT", 7) == 0) {
            at += 7;
        } else if (strncmp(at, "RULE:", 5) == 0) {
            at += 5;
            error = parse_rule(&at, rules->naming, rule, failure);
        } else {
            return refuse(failure, begin, "is neither DEFAULT nor RULE:PATTERN/REPLACEMENT/");
        }
        if (error != ERROR_NONE)
            return error;
        at = skip_blanks(at);
        if (*at != ',' && *at != '\0')
            return refuse(failure, begin, "has something behind its end");
    }
    return ERROR_NONE;
}

enum error principal_rules_parse(const char *text, enum principal_naming naming,
                                 struct principal_rules **ret_rules, struct failure *failure)
{
    struct principal_rules *rules = memory_allocate(sizeof *rules);
    if (rules == NULL)
        return ERROR_OUT_OF_MEMORY;
    char why[REGEX_WHY_BYTES];
    rules->naming = naming;
    rules->limits = regex_limits_new(MATCH_STEPS_MAX);
    enum error error = rules->limits == NULL ? ERROR_OUT_OF_MEMORY
                                             : regex_compile(slice_of(cases[naming].pattern), 0,
                                                             &rules->everything, why);
    if (error == ERROR_NONE)
        error = parse_all(rules, text, failure);
    if (error != ERROR_NONE) {
        principal_rules_free(rules);
        return error;
    }
    *ret_rules = rules;
    return ERROR_NONE;
}

void principal_rules_free(struct principal_rules *rules)
{
    if (rules == NULL)
        return;
    for (uint32_t i = 0; i < rules->count; i++) {
        pcre2_code_free(rules->rules[i].pattern);
        text_done(&rules->rules[i].replacement);
    }
    pcre2_code_free(rules->everything);
    pcre2_match_context_free(rules->limits);
    memory_free(rules);
}

/* ---- applying ---- */

static enum error matches(const struct principal_rules *rules, const struct rule *rule,
                          const char *subject, bool *ret_matches)
{
    enum error error = regex_match(rule->pattern, rules->limits, slice_of(subject), ret_matches);
    /* Without a verdict the next rule must not be tried: it would give another name. */
    return error == ERROR_TOO_LARGE && rules->naming == NAMING_EARLIER ? ERROR_NONE : error;
}

static enum error replace(const struct principal_rules *rules, const pcre2_code *pattern,
                          uint32_t options, const char *text, const char *replacement, char *out,
                          size_t size)
{
    PCRE2_SIZE used = size;
    int replaced = pcre2_substitute(
        pattern, (PCRE2_SPTR)text, strlen(text), 0,
        PCRE2_SUBSTITUTE_GLOBAL | PCRE2_SUBSTITUTE_UNSET_EMPTY | options, NULL, rules->limits,
        (PCRE2_SPTR)replacement, strlen(replacement), (PCRE2_UCHAR *)out, &used);
    if (replaced == PCRE2_ERROR_NOMEMORY)
        return ERROR_TOO_LARGE;
    return replaced < 0 ? ERROR_NOT_FOUND : ERROR_NONE;
}

enum error principal_rules_apply(const struct principal_rules *rules, const char *subject,
                                 char *ret_name, size_t size)
{
    for (uint32_t i = 0; i < rules->count; i++) {
        const struct rule *rule = &rules->rules[i];
        if (rule->pattern == NULL) {
            int needed = snprintf(ret_name, size, "%s", subject);
            return needed < 0 || (size_t)needed >= size ? ERROR_TOO_LARGE : ERROR_NONE;
        }
        bool is_match = false;
        enum error error = matches(rules, rule, subject, &is_match);
        if (error == ERROR_NONE && !is_match)
            continue;
        char name[SUBJECT_BYTES_MAX];
        const char *letters = rule->letters == 0     ? "$0"
                              : rule->letters == 'L' ? cases[rules->naming].lower
                                                     : cases[rules->naming].upper;
        const char *replacement = rule->replacement.size == 0 ? "" : rule->replacement.bytes;
        if (error == ERROR_NONE)
            error = replace(rules, rule->pattern, 0, subject, replacement, name, sizeof name);
        if (error == ERROR_NONE)
            error = replace(rules, rules->everything, PCRE2_SUBSTITUTE_EXTENDED, name, letters,
                            ret_name, size);
        return error;
    }
    return ERROR_NOT_FOUND;
}
