/* SPDX-License-Identifier: Apache-2.0 */
/* The numbers of a search. They have any length and spelling, and are not rounded. Pure.
 *
 *   25000000 = 2.5E7 = 25000000.00 */
#ifndef FS_SEARCH_NUMBER_H
#define FS_SEARCH_NUMBER_H

#include "schema/number.h"

/* As number_parse, but a long exponent makes it no number: that is more likely a hexadecimal id. */
bool numeral_parse(struct slice text, struct number *ret_number);

/* Whether a number's text has no exponent, plus sign or leading zero, as ids often have. */
bool numeral_is_plain(struct slice text);

/* Whether the number stands anywhere in a JSON text. This is much quicker than following a path. */
bool numeral_is_in(const struct number *number, struct slice json);

#endif
