/* SPDX-License-Identifier: Apache-2.0 */
/* Avro schemas as the specification 1.12 has them: what is one, and which can read what was written
 * with another (its "schema resolution"). Logical types and other attributes are passed over.
 *
 * Pure; any thread. */
#ifndef FS_SCHEMAS_AVRO_H
#define FS_SCHEMAS_AVRO_H

#include "base/error.h"
#include "base/slice.h"

enum { AVRO_REASON_BYTES = 240 };

struct avro;

/* MALFORMED with a reason; `ret_is_cut_off` then says whether more text could mend it.
 * OUT_OF_MEMORY. */
enum error avro_parse(struct slice text, struct avro **ret_schema, bool *ret_is_cut_off,
                      char reason[AVRO_REASON_BYTES]);
void avro_free(struct avro *schema); /* Accepts NULL. */

/* The schema without blanks, which is how registries keep it: to be freed with memory_free. NULL:
 * out of memory. */
char *avro_text(const struct avro *schema);

/* INVALID_RECORD with a reason: the reader cannot read everything that the writer writes.
 * TOO_LARGE: the two are too large to be compared. OUT_OF_MEMORY. */
enum error avro_reads(const struct avro *reader, const struct avro *writer,
                      char reason[AVRO_REASON_BYTES]);

#endif
