/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the notation that a field's values prove. Pure. */
#ifndef BROKER_TABLE_PROOF_H
#define BROKER_TABLE_PROOF_H

#include "table/shape.h"
#include "table/tally.h"

/* Returns a copy of the tally with its `notation`, and with the votes of the values as that reads
 * them. `shape` is the field's column or NULL. A column keeps the notation that it has. */
struct tally proof_apply(const struct tally *tally, const struct shape *shape);

#endif
