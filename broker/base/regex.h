/* SPDX-License-Identifier: Apache-2.0 */
/* PCRE2 with the options, the limits and the allocator that every user of it here needs.
 * base/pattern.h brings the syntax of RE2 to it, secure/java_pattern.h that of Java. Any thread. */
#ifndef BROKER_BASE_REGEX_H
#define BROKER_BASE_REGEX_H

#include "base/error.h"
#include "base/slice.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum { REGEX_WHY_BYTES = 120 };

/* Compiles UTF-8 text in PCRE2's own syntax. Free the result with pcre2_code_free.
 * INVALID_REGULAR_EXPRESSION: `ret_why` says why. OUT_OF_MEMORY. */
enum error regex_compile(struct slice text, uint32_t options, pcre2_code **ret_code,
                         char ret_why[REGEX_WHY_BYTES]);

/* Limits one match to `steps_max` steps and a few MiB. Free the result with
 * pcre2_match_context_free. NULL without memory. */
pcre2_match_context *regex_limits_new(uint32_t steps_max);

/* Matches the whole subject by backtracking. TOO_LARGE: a limit was reached or the subject is not
 * UTF-8. That is no verdict, and must not be read as "no match". OUT_OF_MEMORY. */
enum error regex_match(const pcre2_code *code, pcre2_match_context *limits, struct slice subject,
                       bool *ret_matches);

/* The same without backtracking, for a pattern without references or atomic groups.
 * It follows up to `states_max` paths at once, and each character costs up to the square of that.
 * The pattern must end in \z: with PCRE2_ENDANCHORED the DFA of 10.42 takes a mere prefix too.
 * Each lookaround that is run is one step of `limits`, which may be NULL for a pattern without any.
 * TOO_LARGE: the pattern needs more paths or steps, or has a reference. */
enum error regex_match_dfa(const pcre2_code *code, pcre2_match_context *limits, uint32_t states_max,
                           struct slice subject, bool *ret_matches);

#endif
