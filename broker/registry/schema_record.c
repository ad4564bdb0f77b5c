/* SPDX-License-Identifier: Apache-2.0 */
/* Reads records of `_schemas`, and prints them. */
#include "registry/schema_record.h"

#include "base/base64.h"
#include "base/byteorder.h"
#include "base/hex.h"
#include "registry/settings.h"
#include "schema/json_print.h"
#include "schema/jvalue_print.h"

/* A GUID is a name and no secret. EVP refuses MD5 in FIPS mode, and it allocates. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/md5.h>
#include <stdlib.h>

enum { DEPTH_MAX = 1000, ARENA_BYTES_MAX = 256 << 20, REFERENCE_HEADER_BYTES = 12 };

static const char *const key_types[] = {
    [SCHEMA_RECORD_VERSION] = "SCHEMA",
    [SCHEMA_RECORD_CONFIG] = "CONFIG",
    [SCHEMA_RECORD_MODE] = "MODE",
    [SCHEMA_RECORD_DELETE_SUBJECT] = "DELETE_SUBJECT",
    [SCHEMA_RECORD_CLEAR_SUBJECT] = "CLEAR_SUBJECT",
    [SCHEMA_RECORD_CONTEXT] = "CONTEXT",
    [SCHEMA_RECORD_NOOP] = "NOOP",
};

static const char *const mode_names[] = {
    [MODE_READWRITE] = "READWRITE",
    [MODE_READONLY] = "READONLY",
    [MODE_READONLY_OVERRIDE] = "READONLY_OVERRIDE",
    [MODE_IMPORT] = "IMPORT",
};

const char *registry_mode_name(enum registry_mode mode)
{
    return mode_names[mode];
}

enum registry_mode registry_mode_find(struct slice name)
{
    for (enum registry_mode mode = MODE_READWRITE; mode <= MODE_IMPORT; mode++) {
        if (slice_equals_text(name, mode_names[mode]))
            return mode;
    }
    return MODE_UNSET;
}

/* ---- references and GUIDs ---- */

void reference_pack(const struct registry_reference *reference, struct text *packed)
{
    uint8_t header[REFERENCE_HEADER_BYTES];
    store_be32(header, (uint32_t)reference->version);
    store_be32(header + 4, (uint32_t)reference->name.size);
    store_be32(header + 8, (uint32_t)reference->subject.size);
    text_add_bytes(packed, header, sizeof header);
    text_add_bytes(packed, reference->name.data, reference->name.size);
    text_add_bytes(packed, reference->subject.data, reference->subject.size);
}

bool reference_unpack(struct slice *packed, struct registry_reference *ret_reference)
{
    if (packed->size == 0)
        return false;
    struct slice name =
        slice_from(packed->data + REFERENCE_HEADER_BYTES, load_be32(packed->data + 4));
    struct slice subject = slice_from(name.data + name.size, load_be32(packed->data + 8));
    *ret_reference = (struct registry_reference){name, subject, (int32_t)load_be32(packed->data)};
    *packed = slice_from(subject.data + subject.size,
                         packed->size - REFERENCE_HEADER_BYTES - name.size - subject.size);
    return true;
}

struct uuid schema_guid(struct slice text, struct slice references, struct slice contract)
{
    struct uuid guid;
    MD5_CTX context;
    (void)MD5_Init(&context);
    (void)MD5_Update(&context, text.data, text.size);
    for (struct registry_reference reference; reference_unpack(&references, &reference);) {
        uint8_t version[4];
        store_be32(version, (uint32_t)reference.version);
        (void)MD5_Update(&context, reference.name.data, reference.name.size);
        (void)MD5_Update(&context, reference.subject.data, reference.subject.size);
        (void)MD5_Update(&context, version, sizeof version);
    }
    for (struct contract_entry entry; contract_unpack(&contract, &entry);) {
        if (entry.section == SECTION_METADATA || entry.section == SECTION_RULES) {
            (void)MD5_Update(&context, "\1", 1);
        } else if (contract_section_name(entry.section) != NULL) {
            (void)MD5_Update(&context, entry.name.data, entry.name.size);
            (void)MD5_Update(&context, entry.value.data, entry.value.size);
        }
    }
    (void)MD5_Final(guid.bytes, &context);
    return guid;
}

/* ---- printing ---- */

static void member_print(struct text *text, const char *name, struct slice value)
{
    if (slice_is_null(value))
        return;
    json_print_word(text, name);
    json_print_string(text, value);
}

static void number_print(struct text *text, const char *name, int32_t value)
{
    json_print_word(text, name);
    text_add_number(text, value);
}

static void subject_print(const struct schema_record *record, struct text *text)
{
    if (record->kind == SCHEMA_RECORD_CONTEXT)
        member_print(text, ",\"tenant\":\"default\",\"context\":", context_name(record->subject));
    else
        member_print(text, ",\"subject\":", record->subject);
}

void schema_record_key(const struct schema_record *record, struct text *key)
{
    if (!slice_is_null(record->key)) {
        text_add_bytes(key, record->key.data, record->key.size);
    } else if (record->kind == SCHEMA_RECORD_HIGHEST_ID) {
        /* The blank makes it a key of its own for compaction. Another member would do so too, but
         * Karapace then changes the order of the members in the keys that it writes. */
        json_print_word(key, "{\"keytype\":\"NOOP\",\"magic\":0 }");
    } else if (record->kind == SCHEMA_RECORD_ID_GAP) {
        json_print_word(key, "{ \"keytype\":\"NOOP\",\"magic\":0}");
    } else if (record->kind >= SCHEMA_RECORD_NOOP) {
        json_print_word(key, "{\"keytype\":\"NOOP\",\"magic\":0}");
    } else {
        member_print(key, "{\"keytype\":", slice_of(key_types[record->kind]));
        subject_print(record, key);
        if (slice_is_null(record->subject))
            json_print_word(key, ",\"subject\":null");
        if (record->kind == SCHEMA_RECORD_VERSION)
            number_print(key, ",\"version\":", record->version);
        json_print_word(key,
                        record->kind == SCHEMA_RECORD_VERSION ? ",\"magic\":1}" : ",\"magic\":0}");
    }
}

static void version_print(const struct schema_record *record, struct text *value)
{
    const char *before = ",\"references\":[{\"name\":";
    struct slice references = record->references;
    number_print(value, ",\"version\":", record->version);
    number_print(value, ",\"id\":", record->id);
    if (record->format != SCHEMA_AVRO)
        member_print(value, ",\"schemaType\":", slice_of(schema_format_name(record->format)));
    for (struct registry_reference reference; reference_unpack(&references, &reference);) {
        member_print(value, before, reference.name);
        member_print(value, ",\"subject\":", reference.subject);
        number_print(value, ",\"version\":", reference.version);
        json_print_word(value, references.size > 0 ? "}" : "}]");
        before = ",{\"name\":";
    }
    member_print(value, ",\"schema\":", record->text);
    json_print_word(value, record->is_deleted ? ",\"deleted\":true" : ",\"deleted\":false");
}

void schema_record_value(const struct schema_record *record, struct text *value)
{
    size_t begin = value->size;
    if (record->is_tombstone || record->kind == SCHEMA_RECORD_NOOP)
        return;
    subject_print(record, value);
    if (record->kind == SCHEMA_RECORD_VERSION)
        version_print(record, value);
    else if (record->kind == SCHEMA_RECORD_CONFIG)
        settings_print(&record->settings, setting_rows[0].name, value);
    else if (record->kind == SCHEMA_RECORD_MODE)
        member_print(value, ",\"mode\":", slice_of(mode_names[record->settings.mode]));
    else if (record->kind == SCHEMA_RECORD_DELETE_SUBJECT)
        number_print(value, ",\"version\":", record->version);
    else if (record->kind == SCHEMA_RECORD_HIGHEST_ID)
        number_print(value, ",\"highestId\":", record->id);
    else if (record->kind == SCHEMA_RECORD_CLAIM)
        number_print(value, ",\"nextWriter\":", record->id);
    if (record->kind == SCHEMA_RECORD_ID_GAP) {
        number_print(value, ",\"idGap\":", record->id);
        number_print(value, ",\"leaderEpoch\":", record->version);
    }
    text_add_bytes(value, record->extra.data, record->extra.size);
    json_print_word(value, value->size == begin ? ",}" : "}");
    if (!value->failed)
        value->bytes[begin] = '{'; /* In place of the first comma. */
}

/* ---- the flat form ---- */

enum { OWN_SLICE_COUNT = 6, SLICE_COUNT = OWN_SLICE_COUNT + SETTING_COUNT };

static struct slice *slice_at(struct schema_record *record, int index)
{
    struct slice *slices[OWN_SLICE_COUNT] = {&record->subject,    &record->key,
                                             &record->extra,      &record->text,
                                             &record->references, &record->contract};
    return index < OWN_SLICE_COUNT
               ? slices[index]
               : setting_at(&record->settings, (size_t)(index - OWN_SLICE_COUNT));
}

static void line_add(struct schema_record *record, struct text *line)
{
    text_add_bytes(line, record, sizeof *record);
    for (int i = 0; i < SLICE_COUNT; i++) {
        const struct slice *slice = slice_at(record, i);
        if (slice->size > 0)
            text_add_bytes(line, slice->data, slice->size);
    }
}

void schema_record_of_line(const uint8_t *line, struct schema_record *ret_record)
{
    memcpy(ret_record, line, sizeof *ret_record);
    line += sizeof *ret_record;
    for (int i = 0; i < SLICE_COUNT; i++) {
        struct slice *slice = slice_at(ret_record, i);
        if (!slice_is_null(*slice))
            slice->data = line;
        line += slice->size;
    }
}

/* ---- reading ---- */

struct reading {
    struct arena arena;
    struct text key, extra, references;
    bool lacked_memory;
};

/* Moves a text into the arena. An empty one gives null. */
static struct slice text_keep(struct reading *reading, struct text *text)
{
    struct slice kept = text->size == 0
                            ? SLICE_NULL
                            : arena_copy(&reading->arena, slice_from(text->bytes, text->size));
    reading->lacked_memory |= text->failed || kept.size != text->size;
    text_done(text);
    return kept;
}

static const struct jvalue *object_parse(struct reading *reading, struct slice text)
{
    struct schema_problem problem;
    const struct jvalue *root = NULL;
    if (slice_is_null(text))
        return NULL;
    enum error error =
        jvalue_parse(text, JVALUE_KEEP_LAST, DEPTH_MAX, &reading->arena, &root, &problem);
    reading->lacked_memory |= error == ERROR_OUT_OF_MEMORY;
    return error == ERROR_NONE && jvalue_is(root, JVALUE_OBJECT) ? root : NULL;
}

static struct slice string_of(const struct jvalue *object, const char *name)
{
    return jvalue_string(jvalue_get(object, name));
}

int32_t small_number_of(const struct jvalue *value)
{
    const char *text = (const char *)jvalue_number(value).data;
    char *end;
    if (text == NULL)
        return INT32_MIN;
    long long number = strtoll(text, &end, 10);
    return *end != '\0' || number < -1 || number > INT32_MAX ? INT32_MIN : (int32_t)number;
}

static int32_t number_of(const struct jvalue *object, const char *name)
{
    return small_number_of(jvalue_get(object, name));
}

static void extra_read(const struct jvalue *value, const char *const *known, struct text *extra)
{
    for (size_t i = 0; i < jvalue_member_count(value); i++) {
        struct jvalue_member member = jvalue_member(value, i);
        const char *const *at = known;
        while (*at != NULL && !slice_equals_text(member.name, *at))
            at++;
        if (*at != NULL)
            continue;
        member_print(extra, ",", member.name);
        json_print_word(extra, ":");
        jvalue_print(extra, member.value, JVALUE_SHORT, false);
    }
}

static bool references_read(const struct jvalue *list, struct text *packed)
{
    for (size_t i = 0; i < jvalue_length(list); i++) {
        const struct jvalue *one = jvalue_at(list, i);
        const struct registry_reference reference = {
            string_of(one, "name"), string_of(one, "subject"), number_of(one, "version")};
        if (slice_is_null(reference.name) || slice_is_null(reference.subject) ||
            reference.version == INT32_MIN)
            return false;
        reference_pack(&reference, packed);
    }
    return true;
}

/* A registry that encrypts sensitive properties stores the digest of their plain form. */
static bool digest_read(const struct jvalue *value, struct uuid *ret_guid)
{
    size_t size;
    struct slice text = string_of(value, "md5");
    return text.size > 0 && base64_decode(text, ret_guid->bytes, UUID_BYTES, &size) &&
           size == UUID_BYTES;
}

static bool version_read(struct reading *reading, const struct jvalue *value,
                         struct schema_record *record)
{
    static const char *const known[] = {"schemaType", "subject", "version", "id",
                                        "references", "schema",  "deleted", NULL};
    struct slice type = string_of(value, "schemaType");
    record->id = number_of(value, "id");
    record->text = string_of(value, "schema");
    record->is_deleted = jvalue_is(jvalue_get(value, "deleted"), JVALUE_TRUE);
    record->has_unknown_format = !slice_is_null(type) && !schema_format_find(type, &record->format);
    if (record->id < 0)
        return false;
    if (slice_is_null(record->text) ||
        !references_read(jvalue_get(value, "references"), &reading->references)) {
        /* We cannot serve it, but records may carry its id. */
        *record = (struct schema_record){.kind = SCHEMA_RECORD_HIGHEST_ID, .id = record->id};
        return true;
    }
    if (reading->references.failed)
        return false;
    record->references = slice_from(reading->references.bytes, reading->references.size);
    struct text contract = {0};
    contract_read_stored(value, &contract);
    record->contract = text_keep(reading, &contract);
    if (!guid_read(string_of(value, "guid"), record->guid.bytes) &&
        !digest_read(value, &record->guid))
        record->guid = schema_guid(record->text, record->references, record->contract);
    extra_read(value, known + record->has_unknown_format, &reading->extra);
    return true;
}

static void config_read(struct reading *reading, const struct jvalue *value,
                        struct registry_settings *settings)
{
    const char *known[SETTING_COUNT + 2] = {"subject"};
    for (size_t row = 0; row < SETTING_COUNT; row++) {
        enum setting_kind kind = setting_rows[row].kind;
        const struct jvalue *member = jvalue_get(value, setting_rows[row].name);
        struct text packed = {0};
        known[row + 1] = setting_rows[row].name;
        if (kind >= SETTING_METADATA) {
            (void)contract_read(member, kind == SETTING_RULES ? CONTRACT_RULES : CONTRACT_METADATA,
                                &packed);
            *setting_at(settings, row) = text_keep(reading, &packed);
        } else if (kind != SETTING_FLAG) {
            *setting_at(settings, row) = string_of(value, setting_rows[row].name);
        } else if (jvalue_is_boolean(member)) {
            *setting_at(settings, row) =
                slice_of(jvalue_is(member, JVALUE_TRUE) ? "true" : "false");
        }
    }
    extra_read(value, known, &reading->extra);
}

static bool value_read(struct reading *reading, const struct jvalue *value,
                       struct schema_record *record)
{
    static const char *const known_of_mode[] = {"subject", "mode", NULL};
    switch (record->kind) {
    case SCHEMA_RECORD_VERSION:
        return version_read(reading, value, record);
    case SCHEMA_RECORD_CONFIG:
        config_read(reading, value, &record->settings);
        return true;
    case SCHEMA_RECORD_MODE:
        record->settings.mode = registry_mode_find(string_of(value, "mode"));
        if (record->settings.mode == MODE_UNSET) /* We cannot tell which changes it allows. */
            record->settings.mode = MODE_READONLY;
        extra_read(value, known_of_mode, &reading->extra);
        return true;
    case SCHEMA_RECORD_DELETE_SUBJECT:
        record->version = number_of(value, "version");
        return record->version >= 0;
    case SCHEMA_RECORD_NOOP:
        record->id = number_of(value, "highestId");
        record->kind = record->id >= 0 ? SCHEMA_RECORD_HIGHEST_ID : SCHEMA_RECORD_CLAIM;
        if (record->id < 0)
            record->id = number_of(value, "nextWriter");
        if (record->id < 0) {
            record->kind = SCHEMA_RECORD_ID_GAP;
            record->id = number_of(value, "idGap");
            record->version = number_of(value, "leaderEpoch");
        }
        return record->id >= 0;
    default:
        return true;
    }
}

static bool key_read(struct reading *reading, struct slice bytes, struct schema_record *record)
{
    const struct jvalue *key = object_parse(reading, bytes);
    struct slice type = string_of(key, "keytype");
    while (!slice_equals_text(type, key_types[record->kind])) {
        if (record->kind++ == SCHEMA_RECORD_NOOP)
            return false;
    }
    if (record->kind == SCHEMA_RECORD_NOOP)
        return true;
    record->subject = string_of(key, "subject");
    if (record->kind == SCHEMA_RECORD_CONTEXT) {
        struct text prefix = {0};
        text_add(&prefix, ":%.*s:", SLICE_PRINT(string_of(key, "context")));
        record->subject = text_keep(reading, &prefix);
        if (record->subject.size <= 3 || without_context(record->subject).size > 0)
            return false;
    }
    if (record->kind == SCHEMA_RECORD_VERSION)
        record->version = number_of(key, "version");
    schema_record_key(record, &reading->key);
    if (!slice_equals(bytes, slice_from(reading->key.bytes, reading->key.size)))
        record->key = bytes;
    bool needs_subject =
        record->kind == SCHEMA_RECORD_VERSION || record->kind == SCHEMA_RECORD_DELETE_SUBJECT;
    return record->version >= 0 && !(needs_subject && slice_is_null(record->subject));
}

void schema_record_parse(struct slice key, struct slice value, struct text *line)
{
    struct reading reading = {0};
    struct schema_record record = {.is_tombstone = value.size == 0};
    arena_init(&reading.arena, ARENA_BYTES_MAX);
    bool is_record = key_read(&reading, key, &record);
    if (is_record && !record.is_tombstone) {
        const struct jvalue *object = object_parse(&reading, value);
        is_record = object != NULL && value_read(&reading, object, &record);
    }
    record.extra = slice_from(reading.extra.bytes, reading.extra.size);
    if (reading.lacked_memory || reading.key.failed || reading.extra.failed ||
        reading.references.failed)
        line->failed = true;
    else if (is_record)
        line_add(&record, line);
    text_done(&reading.key);
    text_done(&reading.extra);
    text_done(&reading.references);
    arena_done(&reading.arena);
}
