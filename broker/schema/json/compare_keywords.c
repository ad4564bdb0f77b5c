/* SPDX-License-Identifier: Apache-2.0 */
/* Compatibility of the keywords that constrain a value itself, its elements and its properties. */
#include "schema/json/compare.h"

static bool takes_quietly(struct comparer *comparer, struct question question)
{
    return compare_try(comparer, question, true);
}

/* `name` is a property; null for elements. */
static bool takes_at(struct comparer *comparer, struct slice name, struct question question)
{
    struct schema_path step = {comparer->path, name, SCHEMA_ANY_INDEX};
    comparer->path = &step;
    bool is_taken = compare_takes(comparer, question);
    comparer->path = step.parent;
    return is_taken;
}

/* ---- numbers, strings, arrays ---- */

static bool count_holds(struct comparer *comparer, struct question question, enum json_count kind)
{
    const struct json_node *reader = question.reader;
    const struct json_node *writer = question.writer;
    if (reader->counts[kind].least > writer->counts[kind].least)
        return compare_refuse(comparer, "%s is higher than the written %lld; it may only fall",
                              json_count_keywords[kind][0], (long long)writer->counts[kind].least);
    return reader->counts[kind].most >= writer->counts[kind].most ||
           compare_refuse(comparer, "%s is new or lower; it may only rise or go",
                          json_count_keywords[kind][1]);
}

static bool bound_holds(struct comparer *comparer, const struct json_bound *reader,
                        const struct json_bound *writer, int sign)
{
    if (reader->value == NULL || writer->value == NULL)
        return reader->value == NULL;
    return sign * json_number_compare(writer->value, reader->value, &comparer->steps) >=
           (reader->is_exclusive && !writer->is_exclusive);
}

static bool numbers_hold(struct comparer *comparer, const struct json_node *reader,
                         const struct json_node *writer)
{
    if (!bound_holds(comparer, &reader->minimum, &writer->minimum, 1))
        return compare_refuse(comparer, "minimum is new or higher; it may only fall or go");
    if (!bound_holds(comparer, &reader->maximum, &writer->maximum, -1))
        return compare_refuse(comparer, "maximum is new or lower; it may only rise or go");
    return reader->multiple_of == NULL ||
           (writer->multiple_of != NULL &&
            json_is_multiple(writer->multiple_of, reader->multiple_of, &comparer->steps)) ||
           compare_refuse(comparer,
                          "multipleOf is new or changed; it may only go, or become a divisor");
}

static bool strings_hold(struct comparer *comparer, struct question question)
{
    const struct json_pattern *pattern = question.reader->pattern;
    const struct json_pattern *written = question.writer->pattern;
    return count_holds(comparer, question, COUNT_LENGTH) &&
           (pattern == NULL || (written != NULL && slice_equals(written->text, pattern->text)) ||
            compare_refuse(comparer, "pattern is new or changed; it may only go"));
}

static const struct json_node *element_of(const struct json_node *node, uint32_t index)
{
    const struct json_entries *prefix = &node->lists[LIST_PREFIX];
    return index < prefix->count ? prefix->each[index].node : node->parts[PART_ITEMS];
}

static bool part_holds(struct comparer *comparer, struct question question, enum json_part part)
{
    return takes_quietly(comparer,
                         whole(question.reader->parts[part], question.writer->parts[part])) ||
           compare_refuse(comparer, "%s is new or narrower; it may only widen or go",
                          json_part_keywords[part]);
}

static bool arrays_hold(struct comparer *comparer, struct question question)
{
    const struct json_node *reader = question.reader;
    const struct json_node *writer = question.writer;
    bool holds = count_holds(comparer, question, COUNT_ITEMS);
    for (uint32_t i = 0;
         i <= reader->lists[LIST_PREFIX].count || i <= writer->lists[LIST_PREFIX].count; i++) {
        struct question element = whole(element_of(reader, i), element_of(writer, i));
        if (element.writer == NULL && !is_combined(writer) && writer->parts[PART_IF] == NULL &&
            writer->parts[PART_CONTAINS] == NULL)
            element.writer = writer->parts[PART_UNEVALUATED_ITEMS];
        if (element.reader == NULL && element.writer != NULL)
            element.reader = reader->parts[PART_UNEVALUATED_ITEMS];
        holds &= takes_at(comparer, SLICE_NULL, element);
    }
    if (reader->is_unique && !writer->is_unique)
        return compare_refuse(comparer, "uniqueItems is new; it may only go");
    if (reader->parts[PART_CONTAINS] != NULL && writer->parts[PART_CONTAINS] == NULL)
        return compare_refuse(comparer, "contains is new; it may only widen or go");
    return holds && part_holds(comparer, question, PART_CONTAINS) &&
           (reader->parts[PART_CONTAINS] == NULL ||
            count_holds(comparer, question, COUNT_CONTAINS)) &&
           part_holds(comparer, question, PART_UNEVALUATED_ITEMS);
}

/* ---- objects ---- */

/* The schema of a property that no pattern matches either. */
static const struct json_node *unmatched(const struct json_node *node)
{
    return node->parts[PART_ADDITIONAL] != NULL ? node->parts[PART_ADDITIONAL]
                                                : node->parts[PART_UNEVALUATED_PROPERTIES];
}

/* The schema of a property that `properties` does not name. */
static const struct json_node *unnamed(struct comparer *comparer, const struct json_node *node,
                                       struct slice name)
{
    const struct json_entries *patterns = &node->lists[LIST_PATTERNS];
    for (uint32_t i = 0; i < patterns->count && comparer->error == ERROR_NONE; i++) {
        bool matches = false;
        comparer->error =
            json_pattern_search(patterns->each[i].pattern, name, &comparer->steps, &matches);
        if (matches)
            return patterns->each[i].node;
    }
    return unmatched(node);
}

/* Whether the property takes what the writer declares under its name, also in its subschemas. */
bool compare_declarations(struct comparer *comparer, const struct json_entry *read,
                          const struct json_node *writer)
{
    if (writer == NULL || !compare_step(comparer))
        return writer == NULL;
    const struct json_entry *written = json_entry_find(&writer->lists[LIST_PROPERTIES], read->name);
    if (written != NULL)
        return takes_at(comparer, read->name, whole(read->node, written->node));
    comparer->depth++;
    bool holds = compare_declarations(comparer, read, writer->parts[PART_REF]);
    for (enum json_list list = LIST_ALL_OF; list <= LIST_ONE_OF; list++) {
        for (uint32_t i = 0; i < writer->lists[list].count && holds; i++)
            holds = compare_declarations(comparer, read, writer->lists[list].each[i].node);
    }
    comparer->depth--;
    return holds;
}

static bool property_holds(struct comparer *comparer, const struct json_entry *read,
                           const struct json_node *writer)
{
    const struct json_entry *written = json_entry_find(&writer->lists[LIST_PROPERTIES], read->name);
    const struct json_node *source =
        written != NULL ? written->node : unnamed(comparer, writer, read->name);
    if (written != NULL || !compare_try(comparer, whole(source, NULL), false))
        return takes_at(comparer, read->name, whole(read->node, source));
    if (comparer->is_lenient)
        return compare_declarations(comparer, read, writer);
    if (takes_quietly(comparer, whole(read->node, NULL)))
        return true;
    struct schema_path step = {.parent = comparer->path, .name = read->name};
    comparer->path = &step;
    (void)compare_refuse(
        comparer,
        "the property is new, and the written object is open, so it may hold any value "
        "under this name; close objects with \"additionalProperties\": false from the first "
        "version on, or set compatibilityPolicy to LENIENT");
    comparer->path = step.parent;
    return false;
}

static bool required_holds(struct comparer *comparer, const struct json_node *reader,
                           const struct json_node *writer)
{
    bool holds = true;
    struct json_node names = {.enumeration = writer->required};
    for (size_t i = 0; i < jvalue_length(reader->required); i++) {
        const struct jvalue *name = jvalue_at(reader->required, i);
        const struct json_entry *entry =
            json_entry_find(&reader->lists[LIST_PROPERTIES], jvalue_string(name));
        bool has_default = entry != NULL && jvalue_get(entry->node->json, "default") != NULL;
        /* The lists are mostly alike, which saves the search. */
        if (!has_default &&
            !json_values_equal(name, jvalue_at(writer->required, i), &comparer->steps) &&
            (writer->required == NULL || !json_node_lists(&names, name, &comparer->steps)))
            holds = compare_refuse(
                comparer,
                "\"%.60s\" is newly required; leave it optional, or give it a \"default\"",
                jvalue_text(name));
    }
    return holds;
}

static bool entries_hold(struct comparer *comparer, struct question question, enum json_list list)
{
    const struct json_entries *entries = &question.reader->lists[list];
    for (uint32_t i = 0; i < entries->count; i++) {
        const struct json_entry *entry = &entries->each[i];
        const struct json_entry *written =
            json_entry_find(&question.writer->lists[list], entry->name);
        const struct json_node *otherwise =
            list == LIST_PATTERNS ? question.writer->parts[PART_ADDITIONAL] : NULL;
        if (!takes_quietly(comparer,
                           whole(entry->node, written != NULL ? written->node : otherwise)))
            return compare_refuse(comparer,
                                  "\"%.60s\" under %s is new or narrower; it may only widen or go",
                                  (const char *)entry->name.data, json_list_keywords[list]);
    }
    return true;
}

/* A pattern also applies to the properties that have a schema of their own. */
static bool new_patterns_hold(struct comparer *comparer, struct question question)
{
    const struct json_entries *patterns = &question.reader->lists[LIST_PATTERNS];
    const struct json_entries *written = &question.writer->lists[LIST_PROPERTIES];
    for (uint32_t i = 0; i < patterns->count; i++) {
        const struct json_entry *pattern = &patterns->each[i];
        if (json_entry_find(&question.writer->lists[LIST_PATTERNS], pattern->name) != NULL)
            continue;
        for (uint32_t j = 0; j < written->count && comparer->error == ERROR_NONE; j++) {
            const struct json_entry *entry = &written->each[j];
            bool matches = false;
            comparer->error =
                json_pattern_search(pattern->pattern, entry->name, &comparer->steps, &matches);
            if (matches && !takes_at(comparer, entry->name, whole(pattern->node, entry->node)))
                return false;
        }
    }
    return true;
}

/* LENIENT lets an object be closed, and an open one get a schema for its other properties. */
static bool others_hold(struct comparer *comparer, struct question question, enum json_part part)
{
    const struct json_node *read = question.reader->parts[part];
    if (comparer->is_lenient && read != NULL &&
        (read->types == 0 ||
         compare_try(comparer, whole(question.writer->parts[part], NULL), false)))
        return true;
    return part_holds(comparer, question, part);
}

static bool objects_hold(struct comparer *comparer, struct question question)
{
    const struct json_node *reader = question.reader;
    const struct json_node *writer = question.writer;
    comparer->steps -= (int64_t)jvalue_length(reader->required) +
                       writer->lists[LIST_PROPERTIES].count + writer->lists[LIST_PATTERNS].count;
    bool holds = required_holds(comparer, reader, writer);
    for (uint32_t i = 0; i < reader->lists[LIST_PROPERTIES].count; i++)
        holds &= property_holds(comparer, &reader->lists[LIST_PROPERTIES].each[i], writer);
    for (enum json_list list = LIST_PROPERTIES; list <= LIST_PATTERNS; list++) {
        for (uint32_t i = 0; i < writer->lists[list].count; i++) {
            const struct json_entry *entry = &writer->lists[list].each[i];
            if (json_entry_find(&reader->lists[list], entry->name) != NULL)
                continue;
            const struct json_node *rest =
                list == LIST_PATTERNS ? unmatched(reader) : unnamed(comparer, reader, entry->name);
            if (rest != NULL && rest->types == 0 && entry->node->types != 0)
                holds &= comparer->is_lenient ||
                         compare_refuse(
                             comparer,
                             "\"%.60s\" is gone, and \"additionalProperties\" is false; keep the "
                             "property, or open the object",
                             (const char *)entry->name.data);
            else
                holds &= takes_at(comparer, entry->name, whole(rest, entry->node));
        }
    }
    return holds && count_holds(comparer, question, COUNT_PROPERTIES) &&
           others_hold(comparer, question, PART_ADDITIONAL) &&
           part_holds(comparer, question, PART_NAMES) &&
           others_hold(comparer, question, PART_UNEVALUATED_PROPERTIES) &&
           entries_hold(comparer, question, LIST_PATTERNS) &&
           new_patterns_hold(comparer, question) &&
           entries_hold(comparer, question, LIST_DEPENDENT) &&
           entries_hold(comparer, question, LIST_DEPENDENT_REQUIRED);
}

/* ---- any type ---- */

static bool values_hold(struct comparer *comparer, const struct json_node *reader,
                        const struct json_node *writer)
{
    if (reader->enumeration == NULL && reader->constant == NULL)
        return true;
    bool holds = writer->enumeration != NULL;
    for (size_t i = 0; i < jvalue_length(writer->enumeration) && holds; i++) {
        const struct jvalue *value = jvalue_at(writer->enumeration, i);
        holds = (reader->constant == NULL &&
                 json_values_equal(value, jvalue_at(reader->enumeration, i), &comparer->steps)) ||
                json_node_lists(reader, value, &comparer->steps);
    }
    return holds ||
           (writer->constant != NULL &&
            json_node_lists(reader, writer->constant, &comparer->steps)) ||
           compare_refuse(comparer,
                          "enum or const is new or has lost a value; values may only be added");
}

static bool conditions_hold(struct comparer *comparer, struct question question)
{
    const struct json_node *const *read = question.reader->parts;
    const struct json_node *const *written = question.writer->parts;
    if (read[PART_NOT] != NULL &&
        (written[PART_NOT] == NULL ||
         !takes_quietly(comparer, whole(written[PART_NOT], read[PART_NOT]))))
        return compare_refuse(comparer, "\"not\" is new or wider; it may only narrow or go");
    if (read[PART_IF] == NULL)
        return true;
    if (written[PART_IF] == NULL ||
        !compare_try(comparer, whole(read[PART_IF], written[PART_IF]), false) ||
        !compare_try(comparer, whole(written[PART_IF], read[PART_IF]), false))
        return compare_refuse(comparer, "\"if\" is new or changed; it may only go");
    return part_holds(comparer, question, PART_THEN) && part_holds(comparer, question, PART_ELSE);
}

bool compare_own_keywords(struct comparer *comparer, struct question question)
{
    const struct json_node *reader = question.reader;
    const struct json_node *writer = question.writer;
    char texts[2][JSON_TYPES_BYTES];
    if (question.types & ~reader->types && reader->enumeration == NULL && reader->constant == NULL)
        return compare_refuse(comparer, "%s cannot be read as %s; types may only be added",
                              json_types_text((unsigned)question.types, texts[0]),
                              json_types_text(reader->types, texts[1]));
    return values_hold(comparer, reader, writer) &&
           (!(question.types & ~reader->types) || compare_refuse(comparer, "a type is gone")) &&
           (!(question.types & TYPE_NUMBER) || numbers_hold(comparer, reader, writer)) &&
           (!(question.types & TYPE_STRING) || strings_hold(comparer, question)) &&
           (!(question.types & TYPE_ARRAY) || arrays_hold(comparer, question)) &&
           (!(question.types & TYPE_OBJECT) || objects_hold(comparer, question)) &&
           conditions_hold(comparer, question);
}
