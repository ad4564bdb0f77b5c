/* SPDX-License-Identifier: Apache-2.0 */
/* Packed contracts: printing, merging and comparing. */
#include "registry/contract.h"

#include "schema/json_print.h"

#include <stdio.h>

#define VERSION_PROPERTY "confluent:version"

enum { SLICE_COUNT = 5 };

struct head {
    uint32_t section, runs_on_write, sizes[SLICE_COUNT];
};

static const struct {
    const char *name, *opening, *closing;
} sections[SECTION_RULES_UNKNOWN + 1] = {
    [SECTION_TAGS] = {"tags", "{", "}"},
    [SECTION_PROPERTIES] = {"properties", "{", "}"},
    [SECTION_SENSITIVE] = {"sensitive", "[", "]"},
    [SECTION_MIGRATION] = {"migrationRules", "[", "]"},
    [SECTION_DOMAIN] = {"domainRules", "[", "]"},
    [SECTION_ENCODING] = {"encodingRules", "[", "]"},
    [SECTION_ENABLE_AT] = {"enableAt", "", ""},
};

const char *contract_section_name(enum contract_section section)
{
    return sections[section].name;
}

static bool is_rule(const struct contract_entry *entry)
{
    return entry->section >= SECTION_MIGRATION && entry->section <= SECTION_ENCODING;
}

void contract_pack(const struct contract_entry *entry, struct text *packed)
{
    const struct slice slices[SLICE_COUNT] = {entry->name, entry->value, entry->json, entry->type,
                                              entry->unknown};
    struct head head = {.section = entry->section, .runs_on_write = entry->runs_on_write};
    for (int i = 0; i < SLICE_COUNT; i++)
        head.sizes[i] = (uint32_t)slices[i].size;
    /* A text that runs out of memory must not end within an entry. */
    size_t size = packed->size;
    text_add_bytes(packed, &head, sizeof head);
    for (int i = 0; i < SLICE_COUNT; i++) {
        if (slices[i].size > 0)
            text_add_bytes(packed, slices[i].data, slices[i].size);
    }
    if (packed->failed)
        packed->size = size;
}

bool contract_unpack(struct slice *packed, struct contract_entry *ret_entry)
{
    struct slice *slices[SLICE_COUNT] = {&ret_entry->name, &ret_entry->value, &ret_entry->json,
                                         &ret_entry->type, &ret_entry->unknown};
    struct head head;
    size_t at = sizeof head;
    if (packed->size == 0)
        return false;
    memcpy(&head, packed->data, sizeof head);
    *ret_entry = (struct contract_entry){.section = (enum contract_section)head.section,
                                         .runs_on_write = head.runs_on_write != 0};
    for (int i = 0; i < SLICE_COUNT; i++) {
        *slices[i] = slice_from(packed->data + at, head.sizes[i]);
        at += head.sizes[i];
    }
    *packed = slice_from(packed->data + at, packed->size - at);
    return true;
}

/* U+E000 to U+FFFF come behind the characters that UTF-16 writes as two surrogates. */
static int weight_of(uint8_t byte)
{
    return byte == 0xee || byte == 0xef ? byte + 0x10 : byte;
}

int contract_name_order(struct slice one, struct slice other)
{
    for (size_t i = 0; i < one.size && i < other.size; i++) {
        if (one.data[i] != other.data[i])
            return weight_of(one.data[i]) - weight_of(other.data[i]);
    }
    return (one.size > other.size) - (one.size < other.size);
}

struct slice contract_part(struct slice contract, enum contract_part part)
{
    struct contract_entry entry;
    struct slice rules = contract;
    for (struct slice rest = contract;
         contract_unpack(&rest, &entry) && entry.section < SECTION_RULES;)
        rules = rest;
    return part == CONTRACT_RULES ? rules : slice_from(contract.data, contract.size - rules.size);
}

/* ---- printing ---- */

static void entry_print(const struct contract_entry *entry, struct text *text)
{
    if (is_rule(entry)) {
        text_add(text, "{%.*s%.*s}", (int)entry->json.size - 1, entry->json.data + 1,
                 SLICE_PRINT(entry->unknown));
        return;
    }
    if (entry->section != SECTION_ENABLE_AT) {
        json_print_string(text, entry->name);
        json_print_word(text, entry->section == SECTION_SENSITIVE ? "" : ":");
    }
    text_add_bytes(text, entry->json.data, entry->json.size);
}

void contract_print_part(struct slice part, struct text *text)
{
    struct contract_entry entry;
    const char *separator = "", *closing = "";
    enum contract_section section = SECTION_METADATA;
    (void)contract_unpack(&part, &entry); /* The mark. */
    json_print_word(text, "{");
    while (contract_unpack(&part, &entry)) {
        bool begins = entry.section != section;
        section = entry.section;
        json_print_word(text, begins ? closing : "");
        json_print_word(text, separator);
        if (begins && sections[section].name != NULL)
            text_add(text, "\"%s\":%s", sections[section].name, sections[section].opening);
        entry_print(&entry, text);
        closing = sections[section].name == NULL ? "" : sections[section].closing;
        separator = ",";
    }
    text_add(text, "%s}", closing);
}

void contract_print(struct slice contract, struct text *text)
{
    for (enum contract_part which = CONTRACT_METADATA; which <= CONTRACT_RULES; which++) {
        struct slice part = contract_part(contract, which);
        if (part.size == 0)
            continue;
        json_print_word(text, which == CONTRACT_RULES ? ",\"ruleSet\":" : ",\"metadata\":");
        contract_print_part(part, text);
    }
}

/* ---- merging ---- */

/* The entry's value. Null: there is no such entry. */
static struct slice value_find(struct slice contract, enum contract_section section,
                               struct slice name)
{
    for (struct contract_entry entry;
         contract_unpack(&contract, &entry) && entry.section <= section;) {
        if (entry.section == section && slice_compare(entry.name, name) == 0)
            return entry.value;
    }
    return SLICE_NULL;
}

static int merge_order(const struct contract_entry *old, const struct contract_entry *over)
{
    if (old->section != over->section)
        return (int)old->section - (int)over->section;
    return is_rule(old) ? -1 : contract_name_order(old->name, over->name);
}

void contract_merge(struct text *contract, struct slice over)
{
    struct text merged = {0};
    struct slice old = slice_from(contract->bytes, contract->size);
    if (over.size == 0 || contract->failed)
        return;
    while (old.size + over.size > 0) {
        struct contract_entry first = {0}, second = {0};
        struct slice old_rest = old, over_rest = over;
        bool has_first = contract_unpack(&old_rest, &first);
        bool has_second = contract_unpack(&over_rest, &second);
        int order = !has_first ? 1 : !has_second ? -1 : merge_order(&first, &second);
        if (order >= 0)
            contract_pack(&second, &merged);
        else if (!is_rule(&first) || slice_is_null(value_find(over, first.section, first.name)))
            contract_pack(&first, &merged);
        old = order <= 0 ? old_rest : old;
        over = order >= 0 ? over_rest : over;
    }
    text_done(contract);
    *contract = merged;
}

/* ---- comparing and searching ---- */

static bool compared_next(struct slice *contract, struct contract_entry *ret_entry)
{
    while (contract_unpack(contract, ret_entry)) {
        if (sections[ret_entry->section].name != NULL &&
            !(ret_entry->section == SECTION_PROPERTIES &&
              slice_equals_text(ret_entry->name, VERSION_PROPERTY)))
            return true;
    }
    return false;
}

bool contract_equals(struct slice one, struct slice other)
{
    struct contract_entry first, second;
    while (compared_next(&one, &first)) {
        if (!compared_next(&other, &second) || first.section != second.section ||
            !slice_equals(first.name, second.name) || !slice_equals(first.json, second.json))
            return false;
    }
    return !compared_next(&other, &second);
}

bool contract_is_blank(struct slice contract)
{
    for (struct contract_entry entry; contract_unpack(&contract, &entry);) {
        if (entry.section != SECTION_METADATA && entry.section != SECTION_RULES)
            return false;
    }
    return true;
}

struct slice contract_property(struct slice contract, struct slice name)
{
    return value_find(contract, SECTION_PROPERTIES, name);
}

int32_t contract_version(struct slice contract)
{
    struct slice text = contract_property(contract, slice_of(VERSION_PROPERTY));
    int64_t number = 0;
    if (slice_is_null(text))
        return -1;
    for (size_t i = 0; i < text.size; i++) {
        number = number * 10 + text.data[i] - '0';
        if (text.data[i] < '0' || text.data[i] > '9' || number > INT32_MAX)
            return 0;
    }
    return (int32_t)number;
}

void contract_set_version(struct text *contract, int32_t version)
{
    char quoted[16];
    struct text over = {0};
    size_t size = (size_t)snprintf(quoted, sizeof quoted, "\"%d\"", version);
    const struct contract_entry property = {.section = SECTION_PROPERTIES,
                                            .name = slice_of(VERSION_PROPERTY),
                                            .value = slice_from(quoted + 1, size - 2),
                                            .json = slice_of(quoted)};
    contract_pack(&(struct contract_entry){.section = SECTION_METADATA}, &over);
    contract_pack(&property, &over);
    contract->failed |= over.failed;
    contract_merge(contract, slice_from(over.bytes, over.size));
    text_done(&over);
}

bool contract_has_rule_type(struct slice contract, struct slice type)
{
    for (struct contract_entry entry; contract_unpack(&contract, &entry);) {
        if (is_rule(&entry) && slice_equals(entry.type, type))
            return true;
    }
    return false;
}

void contract_write_rule(struct slice contract, char ret_label[RULE_LABEL_BYTES])
{
    struct contract_entry entry;
    ret_label[0] = '\0';
    if (slice_equals_text(value_find(contract, SECTION_ENABLE_AT, SLICE_EMPTY), "NONE"))
        return;
    while (ret_label[0] == '\0' && contract_unpack(&contract, &entry)) {
        if (entry.runs_on_write)
            (void)snprintf(ret_label, RULE_LABEL_BYTES, "%.*s (%.*s)", SLICE_PRINT(entry.name),
                           SLICE_PRINT(entry.type));
    }
}
