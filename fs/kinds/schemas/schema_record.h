/* SPDX-License-Identifier: Apache-2.0 */
/* A record of the topic `_schemas`, as Confluent's Schema Registry writes and reads it:
 *
 *   {"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}
 *       {"subject":"orders-value","version":1,"id":7,"schema":"{...}","deleted":false}
 *   {"keytype":"CONFIG","subject":"orders-value","magic":0}   {"compatibilityLevel":"FULL"}
 *   {"keytype":"DELETE_SUBJECT","subject":"orders-value","magic":0}  {"subject":...,"version":3}
 *
 * Pure; any thread. */
#ifndef FS_SCHEMAS_SCHEMA_RECORD_H
#define FS_SCHEMAS_SCHEMA_RECORD_H

#include "base/error.h"
#include "base/json_document.h"
#include "base/slice.h"

enum schema_record_kind {
    SCHEMA_RECORD_VERSION,
    SCHEMA_RECORD_LEVEL,
    SCHEMA_RECORD_SUBJECT_DELETED, /* Its versions up to this one. */
};

struct schema_record {
    enum schema_record_kind kind;
    const char *subject; /* NULL: of all; with LEVEL only. */
    int32_t version;
    int32_t id;
    bool is_deleted;  /* It is kept for whoever has data written with it. */
    bool is_gone;     /* For good: there is no value. */
    const char *type; /* "AVRO", "JSON", "PROTOBUF" */
    const char *text;
    const char *level;
    struct arena arena; /* Holds the texts of a record that was read. */
    bool lacked_memory;
};

/* False: it says nothing that matters here, or `lacked_memory` is set. */
bool schema_record_read(struct slice key, struct slice value, struct schema_record *ret_record);
void schema_record_done(struct schema_record *record);

/* Both are freed with memory_free. OUT_OF_MEMORY; INVALID_REQUEST: a text is no UTF-8. */
enum error schema_record_write(const struct schema_record *record, char **ret_key,
                               char **ret_value);

#endif
