/* SPDX-License-Identifier: Apache-2.0 */
/* Proposes a JSON Schema for values that are plain JSON. It is pure, and its memory is bounded
 * however many values it sees. The calls recurse, so none may run on a thread of the network. */
#ifndef BROKER_TABLE_PROPOSAL_H
#define BROKER_TABLE_PROPOSAL_H

#include "table/table.h"

/* One thread at a time. */
struct proposal;

/* `earlier` is the subject's latest schema, and `layout` has the columns of all its versions. Both
 * may be NULL, and must outlive the proposal. If `earlier` is a JSON Schema, the proposal only adds
 * to it, so that the registry accepts it as the next version. */
struct proposal *proposal_new(const struct schema *earlier, const struct table_layout *layout);
void proposal_free(struct proposal *proposal); /* Accepts NULL. */

/* Returns whether the value counts. Only a JSON object or array does. It may be null. */
bool proposal_add(struct proposal *proposal, struct slice value);

/* Appends the schema, indented and with a final newline. If no column would change, that is the
 * earlier schema, for which a registry makes no version. NOT_FOUND: no value counted, and there is
 * no schema to keep. OUT_OF_MEMORY, also if proposal_add lacked it. */
enum error proposal_print(const struct proposal *proposal, struct text *out);

#endif
