/* SPDX-License-Identifier: Apache-2.0 */
/* Proposes a JSON Schema for values that are plain JSON. It is pure, and its memory is bounded
 * however many values it sees. The calls recurse, so none may run on a thread of the network. */
#ifndef BROKER_TABLE_PROPOSAL_H
#define BROKER_TABLE_PROPOSAL_H

#include "schema/schema.h"

/* One thread at a time. */
struct proposal;

/* `earlier` is the subject's latest schema, or NULL. If it is a JSON Schema, the proposal keeps its
 * fields, so that the registry accepts it as the next version. It must outlive the proposal.
 * Returns NULL if memory is refused. */
struct proposal *proposal_new(const struct schema *earlier);
void proposal_free(struct proposal *proposal); /* Accepts NULL. */

/* Returns whether the value counts. Only a JSON object or array does. It may be null. */
bool proposal_add(struct proposal *proposal, struct slice value);

/* Appends the schema, indented and with a final newline. `comment` becomes its "$comment".
 * NOT_FOUND: no value counted. OUT_OF_MEMORY, also if proposal_add lacked it. */
enum error proposal_print(const struct proposal *proposal, const char *comment, struct text *out);

#endif
