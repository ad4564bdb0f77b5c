/* SPDX-License-Identifier: Apache-2.0 */
/* Picks a field's type from its tally, after proof_apply. Pure. */
#ifndef BROKER_TABLE_GUESS_H
#define BROKER_TABLE_GUESS_H

#include "table/shape.h"
#include "table/tally.h"

/* The most useful type for a field that has none yet. GUESS_NULL: it has had no value. Accepts
 * NULL. */
enum guess guess_first(const struct tally *tally);

/* The new type for a field that has a column. GUESS_NULL: the column stays. Queries rely on it, so
 * it changes only for values that it cannot hold. */
enum guess guess_again(const struct tally *tally, const struct shape *shape);

/* The decimal that holds the values, and those of `earlier` if that is a decimal too. */
struct column_type guess_decimal(const struct tally *tally, struct column_type earlier);

/* Whether the values show that their commas separate thousands, and are no decimal commas. */
bool guess_thousands(const struct tally *tally);

#endif
