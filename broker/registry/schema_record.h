/* SPDX-License-Identifier: Apache-2.0 */
/* A record of the topic `_schemas`, as Confluent's Schema Registry writes and reads it:
 *
 *   {"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}
 *       {"subject":"orders-value","version":1,"id":7,"schema":"{...}","deleted":false}
 *   {"keytype":"CONFIG","subject":"orders-value","magic":0}   {"compatibilityLevel":"FULL"}
 *   {"keytype":"MODE","subject":"orders-value","magic":0}     {"mode":"READONLY"}
 *   {"keytype":"DELETE_SUBJECT","subject":"orders-value","magic":0}  {"subject":...,"version":3}
 *
 * Pure; any thread. */
#ifndef BROKER_REGISTRY_SCHEMA_RECORD_H
#define BROKER_REGISTRY_SCHEMA_RECORD_H

#include "registry/registry.h"

enum schema_record_kind {
    SCHEMA_RECORD_VERSION,
    SCHEMA_RECORD_CONFIG,
    SCHEMA_RECORD_MODE,
    SCHEMA_RECORD_DELETE_SUBJECT, /* Soft-deletes the versions up to `version`. */
    SCHEMA_RECORD_CLEAR_SUBJECT,  /* Removes the soft-deleted versions. We never write it. */
    SCHEMA_RECORD_CONTEXT,        /* `subject` is the prefix of a context. */
    SCHEMA_RECORD_NOOP,
    /* Other registries take these three for a NOOP. */
    SCHEMA_RECORD_HIGHEST_ID, /* No id up to `id` may be given again. */
    SCHEMA_RECORD_CLAIM,      /* The node `id` asks the others to let it write next. */
    SCHEMA_RECORD_ID_GAP,     /* The next `id` ids are skipped, for the setback in the leader epoch
                                 `version`. With -1 the next new id needs a gap. */
};

struct schema_record {
    enum schema_record_kind kind;
    bool is_tombstone;
    struct slice subject; /* Null: the whole registry. */
    struct slice key;     /* The key's bytes if they differ from our spelling. Otherwise null. */
    struct slice extra;   /* The members that we do not know, each as `,"name":value`. */
    int32_t version;
    int32_t id;
    struct uuid guid;
    enum schema_format format;
    bool has_unknown_format; /* Then `schemaType` is in `extra`. */
    bool is_deleted;
    struct slice text;
    struct slice references; /* Packed. */
    struct slice contract;   /* Packed. It is read from `extra`, and only `extra` is printed. */
    int64_t timestamp_ms;    /* The reader of the topic sets it. */
    struct registry_settings settings;
};

/* Appends the record to `line` in a flat form, or nothing if it is no record of a registry.
 * `line->failed`: out of memory. */
void schema_record_parse(struct slice key, struct slice value, struct text *line);
/* The record's slices point into `line`. */
void schema_record_of_line(const uint8_t *line, struct schema_record *ret_record);

/* Append the key and the value. A tombstone and a NOOP have no value. The texts must be UTF-8. */
void schema_record_key(const struct schema_record *record, struct text *key);
void schema_record_value(const struct schema_record *record, struct text *value);

void reference_pack(const struct registry_reference *reference, struct text *packed);
/* Takes the first reference off `packed`. False: it is empty. */
bool reference_unpack(struct slice *packed, struct registry_reference *ret_reference);

/* An id or a version: a whole number from -1 to INT32_MAX. INT32_MIN: it is none. */
int32_t small_number_of(const struct jvalue *value);

struct uuid schema_guid(struct slice text, struct slice references, struct slice contract);

#endif
