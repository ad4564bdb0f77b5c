/* SPDX-License-Identifier: Apache-2.0 */
/* How a record names its schema: byte 0 and an id in front of the key or value, or a header with
 * byte 1 and a GUID. The header wins. Pure. */
#ifndef BROKER_SCHEMA_ENVELOPE_H
#define BROKER_SCHEMA_ENVELOPE_H

#include "base/uuid.h"
#include "record/record.h"
#include "schema/schema.h"

enum { SCHEMA_PREFIX_BYTES = 5 };

/* Without padding, and zero in what it does not use: a key for tables. */
struct schema_tag {
    int32_t id;       /* 0 with a GUID. */
    struct uuid guid; /* Zero with an id. */
};

/* Reads the tag of the record's key or value, which must not be null. False: it has none. */
bool schema_envelope_read(const struct record *record, bool is_key, struct schema_tag *ret_tag,
                          struct schema_datum *ret_datum);

void schema_prefix_write(int32_t id, struct text *bytes);

#endif
