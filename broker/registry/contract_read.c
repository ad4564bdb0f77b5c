/* SPDX-License-Identifier: Apache-2.0 */
/* Packs `metadata` and `ruleSet` from JSON. Sets and maps are sorted, defaults are filled in, and
 * null or empty members are dropped. A member of the wrong type is kept as an unknown one. */
#include "registry/contract.h"

#include "base/memory.h"
#include "schema/json_print.h"
#include "schema/jvalue_print.h"

#include <ctype.h>
#include <stdlib.h>

enum { RULE_NAME_BYTES_MAX = 256 };

enum shape {
    SHAPE_NONE,
    SHAPE_STRING,
    SHAPE_SCALAR,
    SHAPE_FLAG,
    SHAPE_OBJECT,
    SHAPE_SET,
    SHAPE_MAP,
    SHAPE_MAP_OF_SETS,
    SHAPE_RULES
};

static const enum shape section_shapes[SECTION_RULES_UNKNOWN] = {
    [SECTION_TAGS] = SHAPE_MAP_OF_SETS, [SECTION_PROPERTIES] = SHAPE_MAP,
    [SECTION_SENSITIVE] = SHAPE_SET,    [SECTION_MIGRATION] = SHAPE_RULES,
    [SECTION_DOMAIN] = SHAPE_RULES,     [SECTION_ENCODING] = SHAPE_RULES,
    [SECTION_ENABLE_AT] = SHAPE_STRING};

/* In the order in which a GUID digests them. */
static const struct rule_member {
    const char *name;
    enum shape shape;
    const char *preset;
} rule_members[] = {
    {"name", SHAPE_STRING, NULL},        {"doc", SHAPE_STRING, NULL},
    {"kind", SHAPE_STRING, "TRANSFORM"}, {"mode", SHAPE_STRING, "WRITEREAD"},
    {"type", SHAPE_STRING, NULL},        {"tags", SHAPE_SET, NULL},
    {"params", SHAPE_MAP, NULL},         {"expr", SHAPE_STRING, NULL},
    {"onSuccess", SHAPE_STRING, NULL},   {"onFailure", SHAPE_STRING, NULL},
    {"disabled", SHAPE_FLAG, NULL},      {NULL, SHAPE_NONE, NULL},
};

struct packer {
    struct text *packed;
    struct text value, json, unknown; /* Those of the next entry. */
    const char *problem;
    uint32_t rule_count;
    struct slice rule_names[CONTRACT_RULES_MAX];
};

static void demand(struct packer *packer, bool holds, const char *problem)
{
    if (!holds && packer->problem == NULL)
        packer->problem = problem;
}

static bool is_unset(const struct jvalue *value)
{
    return jvalue_string(value).size + jvalue_length(value) + jvalue_member_count(value) == 0 &&
           !jvalue_is(value, JVALUE_NUMBER) && !jvalue_is_boolean(value);
}

static bool has_shape(const struct jvalue *value, enum shape shape)
{
    switch (shape) {
    case SHAPE_STRING:
        return jvalue_is(value, JVALUE_STRING);
    case SHAPE_SCALAR:
        return jvalue_is(value, JVALUE_STRING) || jvalue_is(value, JVALUE_NUMBER) ||
               jvalue_is_boolean(value);
    case SHAPE_FLAG:
        return jvalue_is_boolean(value);
    case SHAPE_OBJECT:
        return jvalue_is(value, JVALUE_OBJECT);
    case SHAPE_SET:
    case SHAPE_RULES:
        for (size_t i = 0; i < jvalue_length(value); i++) {
            if (!has_shape(jvalue_at(value, i), shape == SHAPE_SET ? SHAPE_STRING : SHAPE_OBJECT))
                return false;
        }
        return jvalue_is(value, JVALUE_ARRAY);
    case SHAPE_MAP:
    case SHAPE_MAP_OF_SETS:
        for (size_t i = 0; i < jvalue_member_count(value); i++) {
            if (!has_shape(jvalue_member(value, i).value,
                           shape == SHAPE_MAP ? SHAPE_SCALAR : SHAPE_SET))
                return false;
        }
        return jvalue_is(value, JVALUE_OBJECT);
    default:
        return false;
    }
}

static int name_order(const void *one, const void *other)
{
    return contract_name_order(*(const struct slice *)one, *(const struct slice *)other);
}

/* An object's names or an array's strings: sorted, and each once. */
static struct slice *names_of(struct packer *packer, const struct jvalue *value, size_t *ret_count)
{
    size_t count = 0;
    struct slice *names =
        memory_allocate_array(jvalue_length(value) + jvalue_member_count(value) + 1, sizeof *names);
    *ret_count = 0;
    if (names == NULL) {
        packer->packed->failed = true;
        return NULL;
    }
    for (; count < jvalue_length(value); count++)
        names[count] = jvalue_string(jvalue_at(value, count));
    for (; count < jvalue_member_count(value); count++)
        names[count] = jvalue_member(value, count).name;
    qsort(names, count, sizeof *names, name_order);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !slice_equals(names[i], names[i - 1]))
            names[(*ret_count)++] = names[i];
    }
    return names;
}

static void string_add(struct packer *packer, struct slice string)
{
    text_add_bytes(&packer->value, string.data, string.size);
    json_print_string(&packer->json, string);
}

/* A scalar as a string, a set, or a map of scalars. */
static void value_add(struct packer *packer, const struct jvalue *value)
{
    if (jvalue_is(value, JVALUE_STRING) || jvalue_is(value, JVALUE_NUMBER)) {
        string_add(packer, jvalue_number_or_string(value));
    } else if (jvalue_is_boolean(value)) {
        string_add(packer, slice_of(jvalue_is(value, JVALUE_TRUE) ? "true" : "false"));
    } else {
        size_t count;
        struct slice *names = names_of(packer, value, &count);
        json_print_word(&packer->json, jvalue_is(value, JVALUE_ARRAY) ? "[" : "{");
        for (size_t i = 0; i < count; i++) {
            json_print_word(&packer->json, i == 0 ? "" : ",");
            string_add(packer, names[i]);
            if (jvalue_is(value, JVALUE_OBJECT)) {
                json_print_word(&packer->json, ":");
                value_add(packer, jvalue_find(value, names[i]));
            }
        }
        json_print_word(&packer->json, jvalue_is(value, JVALUE_ARRAY) ? "]" : "}");
        memory_free(names);
    }
}

static struct slice text_take(struct packer *packer, struct text *text)
{
    struct slice taken = slice_from(text->bytes, text->size);
    packer->packed->failed |= text->failed;
    text->size = 0;
    return taken;
}

static void entry_end(struct packer *packer, struct contract_entry entry)
{
    entry.value = text_take(packer, &packer->value);
    entry.json = text_take(packer, &packer->json);
    entry.unknown = text_take(packer, &packer->unknown);
    contract_pack(&entry, packer->packed);
}

/* ---- rules ---- */

static bool is_one_of(const struct jvalue *value, const char *first, const char *second)
{
    return jvalue_is_text(value, first) || jvalue_is_text(value, second);
}

static bool is_rule_name(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i];
        if (byte < 0x80 && !isalpha(byte) && byte != '_' &&
            (i == 0 || !(isdigit(byte) || byte == '-')))
            return false;
    }
    return name.size > 0 && name.size <= RULE_NAME_BYTES_MAX;
}

static bool has_two_actions(const struct jvalue *rule, const char *name)
{
    const char *actions = jvalue_text(jvalue_get(rule, name));
    return actions != NULL && strchr(actions, ',') != NULL;
}

static void rule_check(struct packer *packer, const struct jvalue *rule,
                       const struct contract_entry *entry)
{
    const struct jvalue *kind = jvalue_get(rule, "kind"), *mode = jvalue_get(rule, "mode");
    bool migrates = entry->section == SECTION_MIGRATION;
    bool is_two_way = migrates ? jvalue_is_text(mode, "UPDOWN")
                               : is_unset(mode) || jvalue_is_text(mode, "WRITEREAD");
    demand(packer, is_rule_name(entry->name),
           "needs a name for each rule: a letter or _, and up to 255 letters, digits, _ and -");
    demand(packer, entry->type.size > 0, "needs a type for each rule");
    demand(packer, is_unset(kind) || is_one_of(kind, "TRANSFORM", "CONDITION"),
           "has a rule whose kind is not TRANSFORM or CONDITION");
    if (migrates)
        demand(packer, is_two_way || is_one_of(mode, "UPGRADE", "DOWNGRADE"),
               "has a migration rule whose mode is not UPGRADE, DOWNGRADE or UPDOWN");
    else
        demand(packer, is_two_way || is_one_of(mode, "WRITE", "READ"),
               "has a domain or encoding rule whose mode is not WRITE, READ or WRITEREAD");
    demand(packer,
           is_two_way ||
               !(has_two_actions(rule, "onSuccess") || has_two_actions(rule, "onFailure")),
           "has a rule with two actions, whose mode is not WRITEREAD or UPDOWN");
    demand(packer, packer->rule_count < CONTRACT_RULES_MAX, "has more than 500 rules");
    if (packer->problem != NULL)
        return;
    for (uint32_t i = 0; i < packer->rule_count; i++)
        demand(packer, !slice_equals(packer->rule_names[i], entry->name),
               "has two rules with one name");
    packer->rule_names[packer->rule_count++] = entry->name;
}

static void rule_member_add(struct packer *packer, const struct rule_member *member,
                            const struct jvalue *value)
{
    bool is_set = !is_unset(value) && has_shape(value, member->shape);
    if (!is_set && member->preset == NULL && member->shape != SHAPE_FLAG)
        return;
    text_add(&packer->json, ",\"%s\":", member->name);
    if (member->shape == SHAPE_FLAG) {
        json_print_word(&packer->json, jvalue_is(value, JVALUE_TRUE) ? "true" : "false");
        json_print_word(&packer->value, jvalue_is(value, JVALUE_TRUE) ? "\1" : "");
    } else if (!is_set) {
        string_add(packer, slice_of(member->preset));
    } else if (member == &rule_members[0]) { /* The entry has the name already. */
        json_print_string(&packer->json, jvalue_string(value));
    } else {
        value_add(packer, value);
    }
}

static void rule_add(struct packer *packer, enum contract_section section,
                     const struct jvalue *rule)
{
    const struct contract_entry entry = {
        .section = section,
        .runs_on_write = section != SECTION_MIGRATION &&
                         !jvalue_is(jvalue_get(rule, "disabled"), JVALUE_TRUE) &&
                         !jvalue_is_text(jvalue_get(rule, "mode"), "READ"),
        .name = jvalue_string(jvalue_get(rule, "name")),
        .type = jvalue_string(jvalue_get(rule, "type"))};
    for (const struct rule_member *member = rule_members; member->name != NULL; member++)
        rule_member_add(packer, member, jvalue_get(rule, member->name));
    size_t count;
    struct slice *names = names_of(packer, rule, &count);
    for (size_t i = 0; i < count; i++) {
        const struct rule_member *member = rule_members;
        const struct jvalue *value = jvalue_find(rule, names[i]);
        while (member->name != NULL && !slice_equals_text(names[i], member->name))
            member++;
        if (is_unset(value) || has_shape(value, member->shape))
            continue;
        demand(packer, member->name == NULL,
               "has a rule with a member of the wrong type: tags is an array of strings, params an "
               "object of strings, disabled a boolean, and the others are strings");
        json_print_word(&packer->unknown, ",");
        json_print_string(&packer->unknown, names[i]);
        json_print_word(&packer->unknown, ":");
        jvalue_print(&packer->unknown, value, JVALUE_SHORT, false);
    }
    memory_free(names);
    rule_check(packer, rule, &entry);
    entry_end(packer, entry);
}

/* ---- parts ---- */

static void section_add(struct packer *packer, enum contract_section section,
                        const struct jvalue *value)
{
    if (section_shapes[section] == SHAPE_RULES) {
        for (size_t i = 0; i < jvalue_length(value); i++)
            rule_add(packer, section, jvalue_at(value, i));
    } else if (section == SECTION_ENABLE_AT) {
        demand(packer,
               is_one_of(value, "ALL", "NONE") || is_one_of(value, "CLIENT", "SERVER") ||
                   jvalue_is_text(value, "GATEWAY"),
               "has an enableAt that is not ALL, CLIENT, GATEWAY, SERVER or NONE");
        value_add(packer, value);
        entry_end(packer, (struct contract_entry){.section = section});
    } else {
        size_t count;
        struct slice *names = names_of(packer, value, &count);
        for (size_t i = 0; i < count; i++) {
            if (jvalue_is(value, JVALUE_OBJECT))
                value_add(packer, jvalue_find(value, names[i]));
            entry_end(packer, (struct contract_entry){.section = section, .name = names[i]});
        }
        memory_free(names);
    }
}

static void unknown_add(struct packer *packer, const struct jvalue *object,
                        enum contract_section mark, enum contract_section last)
{
    size_t count;
    struct slice *names = names_of(packer, object, &count);
    for (size_t i = 0; i < count; i++) {
        const struct jvalue *value = jvalue_find(object, names[i]);
        enum contract_section section = mark + 1;
        while (section < last && !slice_equals_text(names[i], contract_section_name(section)))
            section++;
        if (is_unset(value) || (section < last && has_shape(value, section_shapes[section])))
            continue;
        demand(packer, section == last,
               mark == SECTION_RULES
                   ? "needs its rules as arrays of objects, and enableAt as a string"
                   : "needs properties as an object of strings, tags as an object of arrays of "
                     "strings, and sensitive as an array of strings");
        jvalue_print(&packer->json, value, JVALUE_SHORT, false);
        /* An unknown array in a rule set may be a newer kind of rules. */
        entry_end(packer, (struct contract_entry){.section = last,
                                                  .runs_on_write = mark == SECTION_RULES &&
                                                                   jvalue_is(value, JVALUE_ARRAY),
                                                  .name = names[i],
                                                  .type = slice_of("unknown")});
    }
    memory_free(names);
}

const char *contract_read(const struct jvalue *value, enum contract_part part, struct text *packed)
{
    if (!jvalue_is(value, JVALUE_OBJECT))
        return is_unset(value) || jvalue_is(value, JVALUE_FALSE) ? NULL : "must be an object";
    struct packer packer = {.packed = packed};
    enum contract_section mark = part == CONTRACT_RULES ? SECTION_RULES : SECTION_METADATA;
    enum contract_section last =
        part == CONTRACT_RULES ? SECTION_RULES_UNKNOWN : SECTION_METADATA_UNKNOWN;
    entry_end(&packer, (struct contract_entry){.section = mark});
    for (enum contract_section section = mark + 1; section < last; section++) {
        const struct jvalue *member = jvalue_get(value, contract_section_name(section));
        if (!is_unset(member) && has_shape(member, section_shapes[section]))
            section_add(&packer, section, member);
    }
    unknown_add(&packer, value, mark, last);
    demand(&packer, packed->size <= CONTRACT_BYTES_MAX, "needs more than 1 MiB of memory");
    text_done(&packer.value);
    text_done(&packer.json);
    text_done(&packer.unknown);
    return packer.problem;
}

void contract_read_stored(const struct jvalue *version, struct text *packed)
{
    (void)contract_read(jvalue_get(version, "metadata"), CONTRACT_METADATA, packed);
    (void)contract_read(jvalue_get(version, "ruleSet"), CONTRACT_RULES, packed);
}
