/* SPDX-License-Identifier: Apache-2.0 */
/* Rewrites a name with Java's patterns, replacements and changes of case. The name rules of
 * certificates and of Kerberos share it. Any thread. */
#ifndef BROKER_SECURE_REWRITE_H
#define BROKER_SECURE_REWRITE_H

#include "base/regex.h"
#include "base/text.h"

struct rewriter {
    pcre2_match_context *limits;
    pcre2_code *everything; /* For changing the case of a name. */
};

/* OUT_OF_MEMORY. The caller owes rewriter_done in any case. */
enum error rewriter_init(struct rewriter *rewriter);
void rewriter_done(struct rewriter *rewriter);

/* Works as regex_compile, for a pattern of Java. */
enum error rewrite_compile(struct slice pattern, pcre2_code **ret_code,
                           char ret_why[REGEX_WHY_BYTES]);

/* Says where a '$' that names no group stands for itself. */
enum literal_dollar { DOLLAR_NOWHERE, DOLLAR_BEFORE_DIGIT };

/* Adds Java's replacement to `out` in PCRE2's spelling. False: a '$' names no group, or a backslash
 * is the last character. */
bool rewrite_translate(struct slice replacement, const pcre2_code *pattern,
                       enum literal_dollar literal, struct text *out);

/* Replaces the first match, or all. TOO_LARGE: the result does not fit. NOT_FOUND: the pattern
 * takes too many steps, or the name is not UTF-8. */
enum error rewrite_replace(const struct rewriter *rewriter, const pcre2_code *pattern,
                           bool replaces_all, const char *name, const struct text *replacement,
                           char *out, size_t size);

/* `letters` is 'L', 'U', or 0 for a copy. It fails as rewrite_replace does. */
enum error rewrite_case(const struct rewriter *rewriter, char letters, const char *name, char *out,
                        size_t size);

#endif
