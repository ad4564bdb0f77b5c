/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and applies the name rules of Kerberos. As in Kafka, no backslash protects a comma, or the
 * bracket or slash that ends a piece of a rule. */
#include "secure/kerberos_rules.h"

#include "base/memory.h"
#include "config/config.h"
#include "secure/rewrite.h"

#include <ctype.h>

enum { RULES_MAX = 4096, NAME_BYTES = 2048 };

struct rule {
    bool is_default;
    int64_t parts;
    struct slice format;
    pcre2_code *pattern, *from; /* Each may be NULL. */
    struct text to;
    bool replaces_all;
    char letters; /* 'L', 'U' or 0. */
};

struct kerberos_rules {
    struct rewriter rewriter;
    char *text; /* The formats point into it. */
    uint32_t count;
    struct rule rules[];
};

/* ---- parsing ---- */

static bool take(struct slice *rest, const char *word)
{
    size_t size = strlen(word);
    if (rest->size < size || memcmp(rest->data, word, size) != 0)
        return false;
    *rest = slice_from(rest->data + size, rest->size - size);
    return true;
}

static bool has(struct slice text, char byte)
{
    return text.size > 0 && memchr(text.data, byte, text.size) != NULL;
}

/* Takes the end too. */
static bool take_until(struct slice *rest, char end, struct slice *ret_piece)
{
    const uint8_t *found = rest->size == 0 ? NULL : memchr(rest->data, end, rest->size);
    if (found == NULL)
        return false;
    *ret_piece = slice_from(rest->data, (size_t)(found - rest->data));
    *rest = slice_from(found + 1, rest->size - ret_piece->size - 1);
    return true;
}

static bool take_number(struct slice *rest, int64_t *ret_number)
{
    size_t digits = 0;
    *ret_number = 0;
    while (digits < rest->size && isdigit(rest->data[digits]) && *ret_number <= INT32_MAX)
        *ret_number = *ret_number * 10 + (rest->data[digits++] - '0');
    *rest = slice_from(rest->data + digits, rest->size - digits);
    return digits > 0 && *ret_number <= INT32_MAX;
}

bool kerberos_name_parse(struct slice principal, struct kerberos_name *ret_name)
{
    struct slice parts;
    if (has(principal, '\0') || !take_until(&principal, '@', &parts))
        return false;
    *ret_name = (struct kerberos_name){.first = parts, .realm = principal};
    if (take_until(&parts, '/', &ret_name->first))
        ret_name->second = parts;
    return !has(parts, '/') && !has(principal, '/') && !has(principal, '@');
}

static bool format_is_valid(const struct rule *rule)
{
    int64_t part;
    for (struct slice rest = rule->format, before; take_until(&rest, '$', &before);) {
        if (!take_number(&rest, &part) || part > rule->parts)
            return false;
    }
    return true;
}

static enum error rule_refuse(struct failure *failure, struct slice rule, const char *why)
{
    return failure_because(failure, ERROR_INVALID_CONFIG, KERBEROS_RULES_KEY " at \"%.*s\": %s",
                           (int)(rule.size < 60 ? rule.size : 60), (const char *)rule.data, why);
}

static enum error rule_parse(struct slice text, struct rule *rule, struct failure *failure)
{
    struct slice rest = text, pattern = SLICE_NULL, from = SLICE_NULL, to = SLICE_NULL;
    rule->is_default = slice_equals_text(text, "DEFAULT");
    if (rule->is_default)
        return ERROR_NONE;
    bool is_valid = take(&rest, "RULE:[") && take_number(&rest, &rule->parts) && take(&rest, ":") &&
                    take_until(&rest, ']', &rule->format);
    if (is_valid && take(&rest, "("))
        is_valid = take_until(&rest, ')', &pattern);
    if (is_valid && take(&rest, "s/")) {
        is_valid = take_until(&rest, '/', &from) && take_until(&rest, '/', &to);
        rule->replaces_all = take(&rest, "g");
    }
    (void)take(&rest, "/");
    rule->letters = take(&rest, "L") ? 'L' : take(&rest, "U") ? 'U' : 0;
    if (!is_valid || rest.size > 0)
        return rule_refuse(
            failure, text,
            "a rule is DEFAULT or RULE:[PARTS:FORMAT](PATTERN)s/FROM/TO/, and a comma ends it");
    if (!format_is_valid(rule))
        return rule_refuse(failure, text, "a $ in the format names no part of the principal");

    char why[REGEX_WHY_BYTES] = "";
    enum error error =
        slice_is_null(pattern) ? ERROR_NONE : rewrite_compile(pattern, &rule->pattern, why);
    if (error == ERROR_NONE && !slice_is_null(from))
        error = rewrite_compile(from, &rule->from, why);
    if (error != ERROR_NONE)
        return error == ERROR_INVALID_REGULAR_EXPRESSION ? rule_refuse(failure, text, why) : error;
    if (rule->from != NULL && !rewrite_translate(to, rule->from, DOLLAR_NOWHERE, &rule->to))
        return rule_refuse(failure, text,
                           "the replacement has a $ that names no group, or ends in a backslash");
    return rule->to.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

enum error kerberos_rules_parse(const char *text, struct kerberos_rules **ret_rules,
                                struct failure *failure)
{
    struct slice element;
    size_t count = 0;
    for (const char *rest = text; config_list_next(&rest, &element);) {
        if (++count > RULES_MAX)
            return rule_refuse(failure, element, "there are more than 4096 rules");
    }
    struct kerberos_rules *rules = memory_allocate(sizeof *rules + count * sizeof(struct rule));
    if (rules == NULL)
        return ERROR_OUT_OF_MEMORY;
    rules->text = memory_copy_text(text, strlen(text));
    enum error error = rules->text == NULL ? ERROR_OUT_OF_MEMORY : rewriter_init(&rules->rewriter);
    for (const char *rest = rules->text; error == ERROR_NONE && config_list_next(&rest, &element);)
        error = rule_parse(element, &rules->rules[rules->count++], failure);
    if (error == ERROR_NONE)
        *ret_rules = rules;
    else
        kerberos_rules_free(rules);
    return error;
}

void kerberos_rules_free(struct kerberos_rules *rules)
{
    if (rules == NULL)
        return;
    for (uint32_t i = 0; i < rules->count; i++) {
        pcre2_code_free(rules->rules[i].pattern);
        pcre2_code_free(rules->rules[i].from);
        text_done(&rules->rules[i].to);
    }
    rewriter_done(&rules->rewriter);
    memory_free(rules->text);
    memory_free(rules);
}

/* ---- applying ---- */

static bool append(char text[NAME_BYTES], struct slice piece)
{
    size_t size = strlen(text);
    if (piece.size >= NAME_BYTES - size)
        return false;
    memcpy(text + size, piece.data, piece.size);
    text[size + piece.size] = '\0';
    return true;
}

/* False: the result is too long. */
static bool format_fill(struct slice format, const struct kerberos_name *name,
                        char ret_text[NAME_BYTES])
{
    int64_t part;
    ret_text[0] = '\0';
    for (struct slice before; take_until(&format, '$', &before) && take_number(&format, &part);) {
        if (!append(ret_text, before) || !append(ret_text, part == 0   ? name->realm
                                                           : part == 1 ? name->first
                                                                       : name->second))
            return false;
    }
    return append(ret_text, format);
}

/* `ret_text` gets the filled format. */
static enum error rule_try(const struct kerberos_rules *rules, const struct rule *rule,
                           const char *default_realm, const struct kerberos_name *name,
                           char ret_text[NAME_BYTES], bool *ret_fits)
{
    *ret_fits = rule->is_default ? slice_equals_text(name->realm, default_realm)
                                 : rule->parts == (slice_is_null(name->second) ? 1 : 2);
    if (!*ret_fits)
        return ERROR_NONE;
    if (!format_fill(rule->is_default ? slice_of("$1") : rule->format, name, ret_text))
        return ERROR_TOO_LARGE;
    return rule->pattern == NULL
               ? ERROR_NONE
               : regex_match(rule->pattern, rules->rewriter.limits, slice_of(ret_text), ret_fits);
}

static bool is_user_name(const char *name)
{
    for (const char *at = name; *at != '\0'; at++) {
        if (*at == '/' || *at == '@' || iscntrl((unsigned char)*at))
            return false;
    }
    return name[0] != '\0';
}

enum error kerberos_rules_apply(const struct kerberos_rules *rules, const char *default_realm,
                                struct slice principal, char ret_user[USER_NAME_BYTES_MAX + 1],
                                struct failure *failure)
{
    const enum error refused = ERROR_SASL_AUTHENTICATION_FAILED;
    struct kerberos_name name;
    if (!kerberos_name_parse(principal, &name))
        return failure_because(failure, refused, "it is neither USER@REALM nor SERVICE/HOST@REALM");
    for (uint32_t i = 0; i < rules->count; i++) {
        const struct rule *rule = &rules->rules[i];
        char filled[NAME_BYTES], replaced[NAME_BYTES];
        bool fits;
        /* After an error the next rule must not be tried, because it would give another name. */
        enum error error = rule_try(rules, rule, default_realm, &name, filled, &fits);
        if (error == ERROR_NONE && !fits)
            continue;
        if (error == ERROR_NONE && rule->from != NULL)
            error = rewrite_replace(&rules->rewriter, rule->from, rule->replaces_all, filled,
                                    &rule->to, replaced, sizeof replaced);
        if (error == ERROR_NONE)
            error = rewrite_case(&rules->rewriter, rule->letters,
                                 rule->from != NULL ? replaced : filled, ret_user,
                                 USER_NAME_BYTES_MAX + 1);
        if (error == ERROR_OUT_OF_MEMORY || (error == ERROR_NONE && is_user_name(ret_user)))
            return error;
        return failure_because(
            failure, refused, "rule %u of " KERBEROS_RULES_KEY " %s", i + 1,
            error == ERROR_NONE
                ? "gives a name that is empty, or has a /, an @ or a control character"
                : "takes too many steps, or gives a name that is too long or not UTF-8");
    }
    return failure_because(failure, refused,
                           "no rule of " KERBEROS_RULES_KEY " fits, and the default realm is %s",
                           default_realm);
}
