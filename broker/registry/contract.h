/* SPDX-License-Identifier: Apache-2.0 */
/* A schema's `metadata` and `ruleSet`, packed as a sequence of entries in one fixed order. So they
 * are compared, searched and merged without parsing JSON. An empty slice has neither. Pure. */
#ifndef BROKER_REGISTRY_CONTRACT_H
#define BROKER_REGISTRY_CONTRACT_H

#include "base/text.h"
#include "schema/jvalue.h"

enum { CONTRACT_BYTES_MAX = 1 << 20, CONTRACT_RULES_MAX = 500, RULE_LABEL_BYTES = 128 };

enum contract_part { CONTRACT_METADATA, CONTRACT_RULES };

/* The order is that in which a GUID digests them. */
enum contract_section {
    SECTION_METADATA, /* Marks that the part is there, even if it is empty. */
    SECTION_TAGS,
    SECTION_PROPERTIES,
    SECTION_SENSITIVE,
    SECTION_METADATA_UNKNOWN,
    SECTION_RULES, /* The same mark. */
    SECTION_MIGRATION,
    SECTION_DOMAIN,
    SECTION_ENCODING,
    SECTION_ENABLE_AT,
    SECTION_RULES_UNKNOWN,
};

/* The name of the section's member in JSON. NULL for the marks and the unknown members. */
const char *contract_section_name(enum contract_section section);

struct contract_entry {
    enum contract_section section;
    bool runs_on_write;
    struct slice name;
    struct slice value;   /* A GUID digests the name, and then this. */
    struct slice json;    /* The value. For a rule: its known members, each behind a comma. */
    struct slice type;    /* Rules only. */
    struct slice unknown; /* Rules only: the other members. They are served, and never compared. */
};

void contract_pack(const struct contract_entry *entry, struct text *packed);
/* Takes the first entry off. False: there is none. */
bool contract_unpack(struct slice *packed, struct contract_entry *ret_entry);
/* Java's order of strings, which is that of UTF-16. */
int contract_name_order(struct slice one, struct slice other);

/* Appends a part, which may be NULL. Metadata comes first. Returns NULL, or why a request with it
 * is refused. It is packed all the same, because another registry may have stored it. */
const char *contract_read(const struct jvalue *value, enum contract_part part, struct text *packed);
/* Both parts from the members of a stored or served version. */
void contract_read_stored(const struct jvalue *version, struct text *packed);

struct slice contract_part(struct slice contract, enum contract_part part);
/* One part as an object. */
void contract_print_part(struct slice part, struct text *text);
/* `,"metadata":{...},"ruleSet":{...}`, as far as they are there. */
void contract_print(struct slice contract, struct text *text);

/* Entries of `over` replace those of the same name. Its rules come last. */
void contract_merge(struct text *contract, struct slice over);

/* An empty part equals an absent one. The property confluent:version does not count. */
bool contract_equals(struct slice one, struct slice other);
/* Whether it has nothing but empty parts. */
bool contract_is_blank(struct slice contract);

/* Null: it is not set. */
struct slice contract_property(struct slice contract, struct slice name);
/* The property confluent:version. -1: it is not set. 0: it is no positive number. */
int32_t contract_version(struct slice contract);
void contract_set_version(struct text *contract, int32_t version);

bool contract_has_rule_type(struct slice contract, struct slice type);
/* "NAME (TYPE)" of the first rule that a serializer runs, or "". */
void contract_write_rule(struct slice contract, char ret_label[RULE_LABEL_BYTES]);

#endif
