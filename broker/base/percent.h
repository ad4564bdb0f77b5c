/* SPDX-License-Identifier: Apache-2.0 */
/* The %XX of URLs and forms (RFC 3986). Pure. */
#ifndef BROKER_BASE_PERCENT_H
#define BROKER_BASE_PERCENT_H

#include "base/text.h"

/* Adds the bytes, with %XX for all but ASCII's letters and digits and the characters of `kept`. */
void percent_encode(struct text *text, struct slice bytes, const char *kept);

/* Writes at most text.size bytes and no NUL, and may work in place. A percent sign without two
 * digits stays as it is. */
struct slice percent_decode(struct slice text, bool plus_is_blank, char *out);

#endif
