/* SPDX-License-Identifier: Apache-2.0 */
/* Rules and their patterns. A replacement is kept in PCRE2's spelling. */
#include "secure/principal_rules.h"

#include "base/memory.h"
#include "secure/rewrite.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

struct rule {
    pcre2_code *pattern; /* NULL: DEFAULT. */
    struct text replacement;
    char letters; /* 'L', 'U' or 0. */
};

struct principal_rules {
    struct rewriter rewriter;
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

/* What is behind "RULE:". `*at` moves behind the rule. */
static enum error parse_rule(const char **at, struct rule *rule, struct failure *failure)
{
    const char *pattern = *at;
    const char *pattern_end = part_end(pattern);
    const char *end = pattern_end == NULL ? NULL : part_end(pattern_end + 1);
    if (end == NULL)
        return refuse(failure, pattern, "is not RULE:PATTERN/REPLACEMENT/, with L or U behind it");
    char why[REGEX_WHY_BYTES] = "";
    struct slice source = slice_from(pattern, (size_t)(pattern_end - pattern));
    enum error error = rewrite_compile(source, &rule->pattern, why);
    if (error != ERROR_NONE)
        return error == ERROR_INVALID_REGULAR_EXPRESSION ? refuse(failure, pattern, why) : error;
    if (!rewrite_translate(slice_from(pattern_end + 1, (size_t)(end - pattern_end - 1)),
                           rule->pattern, DOLLAR_BEFORE_DIGIT, &rule->replacement))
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
            error = parse_rule(&at, rule, failure);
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

enum error principal_rules_parse(const char *text, struct principal_rules **ret_rules,
                                 struct failure *failure)
{
    struct principal_rules *rules = memory_new(sizeof *rules);
    enum error error = rewriter_init(&rules->rewriter);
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
    rewriter_done(&rules->rewriter);
    memory_free(rules);
}

/* ---- applying ---- */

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
        enum error error =
            regex_match(rule->pattern, rules->rewriter.limits, slice_of(subject), &is_match);
        /* Without a verdict the next rule must not be tried: it would give another name. */
        if (error == ERROR_NONE && !is_match)
            continue;
        char name[SUBJECT_BYTES_MAX];
        if (error == ERROR_NONE)
            error = rewrite_replace(&rules->rewriter, rule->pattern, true, subject,
                                    &rule->replacement, name, sizeof name);
        if (error == ERROR_NONE)
            error = rewrite_case(&rules->rewriter, rule->letters, name, ret_name, size);
        return error;
    }
    return ERROR_NOT_FOUND;
}
