/* SPDX-License-Identifier: Apache-2.0 */
/* Regular expressions that clients send, in the syntax of RE2 that Kafka takes them in. A match
 * has a bound on its work that depends on the text alone. Any thread.
 *
 * Not supported: Unicode and POSIX classes (\pL, [:alpha:]), word boundaries (\b), and the flags m
 * and U. A byte that is not UTF-8 is read as a character of Latin-1. */
#ifndef BROKER_BASE_PATTERN_H
#define BROKER_BASE_PATTERN_H

#include "base/error.h"
#include "base/slice.h"

struct pattern;

/* INVALID_REGULAR_EXPRESSION, also for one that is too large; OUT_OF_MEMORY. */
enum error pattern_new(struct slice text, struct pattern **ret_pattern);
void pattern_free(struct pattern *pattern); /* Accepts NULL. */

/* Tells whether it matches the whole text. One thread at a time.
 * INVALID_REGULAR_EXPRESSION: it is too costly for this text. OUT_OF_MEMORY. */
enum error pattern_match(struct pattern *pattern, struct slice text, bool *ret_matches);

#endif
