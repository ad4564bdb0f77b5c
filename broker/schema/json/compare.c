/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a reader's schema takes every value of a writer's, judged keyword by keyword. As in other
 * registries, a new required property passes if it has a default, and the branches of `oneOf` are
 * taken not to overlap. */
#include "schema/json/node.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    STEPS_MAX = 10000000,
    PAIRS_MAX = 500000,
    DEPTH_MAX = 2 * SCHEMA_DEPTH_MAX,
    REASONS_MAX = 10
};

/* Does `reader` take the values of `writer` that have one of these types? */
struct question {
    const struct json_node *reader, *writer;
    uint64_t types; /* As wide as a pointer: the struct is a key, and has no padding. */
};

struct answer {
    UT_hash_handle hh;
    struct question question;
    uint32_t round; /* A yes counts only in the round that gave it. */
    bool differs, is_told, is_reused;
};

struct comparer {
    struct answer *answers;
    struct arena arena;
    struct json_node anything;
    int64_t steps;
    uint32_t depth, reason_count, round;
    bool is_quiet, is_lenient;
    bool has_doubt; /* A question has counted as yes, and then its answer was no. */
    enum error error;
    const struct schema_path *path;
    struct text *reasons;
};

static bool takes(struct comparer *comparer, struct question question);

__attribute__((format(printf, 2, 3))) static bool differ(struct comparer *comparer,
                                                         const char *format, ...)
{
    va_list arguments;
    char reason[SCHEMA_REASON_BYTES];
    struct schema_problem problem;
    if (comparer->is_quiet || comparer->error != ERROR_NONE ||
        comparer->reason_count == REASONS_MAX)
        return false;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    (void)schema_refuse_at(&problem, ERROR_INVALID_RECORD, comparer->path, "%s", reason);
    text_add(comparer->reasons, "%s\n", problem.reason);
    comparer->reason_count++;
    return false;
}

static bool takes_quietly(struct comparer *comparer, struct question question)
{
    bool was_quiet = comparer->is_quiet;
    comparer->is_quiet = true;
    bool is_taken = takes(comparer, question);
    comparer->is_quiet = was_quiet;
    return is_taken;
}

static struct question whole(const struct json_node *reader, const struct json_node *writer)
{
    return (struct question){reader, writer, TYPE_ANY};
}

/* `name` is a property; NULL for elements. */
static bool takes_at(struct comparer *comparer, const char *name, struct question question)
{
    struct schema_path step = {comparer->path, slice_of(name), SCHEMA_ANY_INDEX};
    comparer->path = &step;
    bool is_taken = takes(comparer, question);
    comparer->path = step.parent;
    return is_taken;
}

/* ---- numbers, strings, arrays ---- */

static bool count_holds(struct comparer *comparer, struct question question, enum json_count kind)
{
    const struct json_node *reader = question.reader;
    const struct json_node *writer = question.writer;
    if (reader->counts[kind].least > writer->counts[kind].least)
        return differ(comparer, "%s is higher than the written %lld; it may only fall",
                      json_count_keywords[kind][0], (long long)writer->counts[kind].least);
    return reader->counts[kind].most >= writer->counts[kind].most ||
           differ(comparer, "%s is new or lower; it may only rise or go",
                  json_count_keywords[kind][1]);
}

static bool bound_holds(const struct json_bound *reader, const struct json_bound *writer, int sign)
{
    if (reader->value == NULL || writer->value == NULL)
        return reader->value == NULL;
    return sign * json_number_compare(writer->value, reader->value) >=
           (reader->is_exclusive && !writer->is_exclusive);
}

static bool numbers_hold(struct comparer *comparer, const struct json_node *reader,
                         const struct json_node *writer)
{
    if (!bound_holds(&reader->minimum, &writer->minimum, 1))
        return differ(comparer, "minimum is new or higher; it may only fall or go");
    if (!bound_holds(&reader->maximum, &writer->maximum, -1))
        return differ(comparer, "maximum is new or lower; it may only rise or go");
    return reader->multiple_of == NULL ||
           (writer->multiple_of != NULL &&
            json_is_multiple(writer->multiple_of, reader->multiple_of)) ||
           differ(comparer, "multipleOf is new or changed; it may only go, or become a divisor");
}

static bool strings_hold(struct comparer *comparer, struct question question)
{
    const char *pattern = question.reader->pattern_text;
    return count_holds(comparer, question, COUNT_LENGTH) &&
           (pattern == NULL ||
            slice_equals_text(slice_of(question.writer->pattern_text), pattern) ||
            differ(comparer, "pattern is new or changed; it may only go"));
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
           differ(comparer, "%s is new or narrower; it may only widen or go",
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
        if (element.reader == NULL && element.writer != NULL)
            element.reader = reader->parts[PART_UNEVALUATED_ITEMS];
        holds &= takes_at(comparer, NULL, element);
    }
    if (reader->is_unique && !writer->is_unique)
        return differ(comparer, "uniqueItems is new; it may only go");
    if (reader->parts[PART_CONTAINS] != NULL && writer->parts[PART_CONTAINS] == NULL)
        return differ(comparer, "contains is new; it may only widen or go");
    return holds && part_holds(comparer, question, PART_CONTAINS) &&
           (reader->parts[PART_CONTAINS] == NULL ||
            count_holds(comparer, question, COUNT_CONTAINS)) &&
           part_holds(comparer, question, PART_UNEVALUATED_ITEMS);
}

/* ---- objects ---- */

static const struct json_node *without_ref(const struct json_node *node)
{
    for (int i = 0; node != NULL && node->is_only_ref && i < DEPTH_MAX; i++)
        node = node->parts[PART_REF];
    return node;
}

/* The schema of a property that no pattern matches either. */
static const struct json_node *unmatched(const struct json_node *node)
{
    return node->parts[PART_ADDITIONAL] != NULL ? node->parts[PART_ADDITIONAL]
                                                : node->parts[PART_UNEVALUATED_PROPERTIES];
}

/* The schema of a property that `properties` does not name. */
static const struct json_node *unnamed(struct comparer *comparer, const struct json_node *node,
                                       const char *name)
{
    const struct json_entries *patterns = &node->lists[LIST_PATTERNS];
    for (uint32_t i = 0; i < patterns->count && comparer->error == ERROR_NONE; i++) {
        bool matches = false;
        comparer->error = json_pattern_search(patterns->each[i].pattern, slice_of(name),
                                              &comparer->steps, &matches);
        if (matches)
            return patterns->each[i].node;
    }
    return unmatched(node);
}

static bool property_holds(struct comparer *comparer, const struct json_entry *read,
                           const struct json_node *writer)
{
    const struct json_entry *written = json_entry_find(&writer->lists[LIST_PROPERTIES], read->name);
    const struct json_node *source =
        written != NULL ? written->node : unnamed(comparer, writer, read->name);
    if (written != NULL || !takes_quietly(comparer, whole(source, NULL)))
        return takes_at(comparer, read->name, whole(read->node, source));
    if (comparer->is_lenient || takes_quietly(comparer, whole(read->node, NULL)))
        return true;
    struct schema_path step = {.parent = comparer->path, .name = slice_of(read->name)};
    comparer->path = &step;
    (void)differ(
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
    for (size_t i = 0; i < json_array_size(reader->required); i++) {
        const json_t *name = json_array_get(reader->required, i);
        const struct json_entry *entry =
            json_entry_find(&reader->lists[LIST_PROPERTIES], json_string_value(name));
        bool has_default = entry != NULL && json_object_get(entry->node->json, "default") != NULL;
        /* The lists are mostly alike, which saves the search. */
        if (!has_default &&
            !json_values_equal(name, json_array_get(writer->required, i), &comparer->steps) &&
            (writer->required == NULL || !json_node_lists(&names, name, &comparer->steps)))
            holds =
                differ(comparer,
                       "\"%.60s\" is newly required; leave it optional, or give it a \"default\"",
                       json_string_value(name));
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
            return differ(comparer,
                          "\"%.60s\" under %s is new or narrower; it may only widen or go",
                          entry->name, json_list_keywords[list]);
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
            comparer->error = json_pattern_search(pattern->pattern, slice_of(entry->name),
                                                  &comparer->steps, &matches);
            if (matches && !takes_at(comparer, entry->name, whole(pattern->node, entry->node)))
                return false;
        }
    }
    return true;
}

static bool objects_hold(struct comparer *comparer, struct question question)
{
    const struct json_node *reader = question.reader;
    const struct json_node *writer = question.writer;
    comparer->steps -= (int64_t)json_array_size(reader->required) +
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
                holds = differ(comparer,
                               "\"%.60s\" is gone, and \"additionalProperties\" is false; keep the "
                               "property, or open the object",
                               entry->name);
            else
                holds &= takes_at(comparer, entry->name, whole(rest, entry->node));
        }
    }
    return holds && count_holds(comparer, question, COUNT_PROPERTIES) &&
           part_holds(comparer, question, PART_ADDITIONAL) &&
           part_holds(comparer, question, PART_NAMES) &&
           part_holds(comparer, question, PART_UNEVALUATED_PROPERTIES) &&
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
    for (size_t i = 0; i < json_array_size(writer->enumeration) && holds; i++) {
        const json_t *value = json_array_get(writer->enumeration, i);
        holds =
            (reader->constant == NULL &&
             json_values_equal(value, json_array_get(reader->enumeration, i), &comparer->steps)) ||
            json_node_lists(reader, value, &comparer->steps);
    }
    return holds ||
           (writer->constant != NULL &&
            json_node_lists(reader, writer->constant, &comparer->steps)) ||
           differ(comparer, "enum or const is new or has lost a value; values may only be added");
}

static bool conditions_hold(struct comparer *comparer, struct question question)
{
    const struct json_node *const *read = question.reader->parts;
    const struct json_node *const *written = question.writer->parts;
    if (read[PART_NOT] != NULL &&
        (written[PART_NOT] == NULL ||
         !takes_quietly(comparer, whole(written[PART_NOT], read[PART_NOT]))))
        return differ(comparer, "\"not\" is new or wider; it may only narrow or go");
    if (read[PART_IF] == NULL)
        return true;
    if (written[PART_IF] == NULL ||
        !takes_quietly(comparer, whole(read[PART_IF], written[PART_IF])) ||
        !takes_quietly(comparer, whole(written[PART_IF], read[PART_IF])))
        return differ(comparer, "\"if\" is new or changed; it may only go");
    return part_holds(comparer, question, PART_THEN) && part_holds(comparer, question, PART_ELSE);
}

static bool some_branch_takes(struct comparer *comparer, const struct json_entries *branches,
                              const struct json_node *writer, uint64_t types, uint32_t first)
{
    for (uint32_t i = 0; i < branches->count && comparer->error == ERROR_NONE; i++) {
        const struct json_node *branch = branches->each[(first + i) % branches->count].node;
        if (takes_quietly(comparer, (struct question){branch, writer, types}))
            return true;
    }
    return false;
}

/* Each type of the writer, or each of its own branches, needs a branch of the reader. */
static bool branches_hold(struct comparer *comparer, struct question question, enum json_list list)
{
    const struct json_entries *branches = &question.reader->lists[list];
    const struct json_entries *written = &question.writer->lists[list];
    bool holds = true;
    for (uint64_t type = 1; type < TYPE_ANY && holds && branches->count > 0; type <<= 1)
        holds = some_branch_takes(comparer, branches, question.writer, question.types & type, 0);
    if (holds)
        return true;
    if (written->count == 0)
        written = &question.writer->lists[LIST_ONE_OF];
    holds = written->count > 0;
    for (uint32_t i = 0; i < written->count && holds; i++) {
        const struct json_node *branch = written->each[i].node;
        holds = some_branch_takes(comparer, branches, branch, question.types, i);
        /* The branch at the same place is probably the one that was changed. */
        if (!holds && branches->count == written->count && !comparer->is_quiet)
            (void)takes(comparer,
                        (struct question){branches->each[i].node, branch, question.types});
    }
    return holds || differ(comparer,
                           "no branch of %s takes all written values; branches may only be "
                           "added or widened",
                           json_list_keywords[list]);
}

static bool keywords_hold(struct comparer *comparer, struct question question)
{
    const struct json_node *reader = question.reader;
    const struct json_node *writer = question.writer;
    const struct json_entries *all = &reader->lists[LIST_ALL_OF];
    char texts[2][JSON_TYPES_BYTES];
    if (question.types & ~reader->types && reader->enumeration == NULL && reader->constant == NULL)
        return differ(comparer, "%s cannot be read as %s; types may only be added",
                      json_types_text((unsigned)question.types, texts[0]),
                      json_types_text(reader->types, texts[1]));
    bool holds = values_hold(comparer, reader, writer) &&
                 (!(question.types & ~reader->types) || differ(comparer, "a type is gone")) &&
                 (!(question.types & TYPE_NUMBER) || numbers_hold(comparer, reader, writer)) &&
                 (!(question.types & TYPE_STRING) || strings_hold(comparer, question)) &&
                 (!(question.types & TYPE_ARRAY) || arrays_hold(comparer, question)) &&
                 (!(question.types & TYPE_OBJECT) || objects_hold(comparer, question));
    for (uint32_t i = 0; i <= all->count && holds; i++) {
        struct question part = question;
        const struct json_node *beside = writer->parts[PART_REF];
        part.reader = i < all->count ? all->each[i].node : reader->parts[PART_REF];
        if (i < all->count)
            beside = i < writer->lists[LIST_ALL_OF].count ? writer->lists[LIST_ALL_OF].each[i].node
                                                          : NULL;
        holds = takes_quietly(comparer, part) ||
                takes(comparer,
                      (struct question){part.reader, beside != NULL ? beside : writer, part.types});
    }
    return holds && branches_hold(comparer, question, LIST_ANY_OF) &&
           branches_hold(comparer, question, LIST_ONE_OF) && conditions_hold(comparer, question);
}

/* A written value also meets each of the writer's allOf and its $ref, and one of its branches. */
static bool narrower_holds(struct comparer *comparer, struct question question)
{
    const struct json_node *writer = question.writer;
    for (enum json_list list = LIST_ALL_OF; list <= LIST_ONE_OF; list++) {
        uint32_t taken = 0;
        for (uint32_t i = 0; i < writer->lists[list].count; i++) {
            question.writer = writer->lists[list].each[i].node;
            taken += takes_quietly(comparer, question);
        }
        if (taken > 0 && (list == LIST_ALL_OF || taken == writer->lists[list].count))
            return true;
    }
    question.writer = writer->parts[PART_REF];
    return question.writer != NULL && takes_quietly(comparer, question);
}

static struct answer *answer_new(struct comparer *comparer, struct question question)
{
    struct answer *answer = arena_allocate(&comparer->arena, sizeof *answer);
    if (answer != NULL) {
        answer->question = question;
        HASH_ADD(hh, comparer->answers, question, sizeof question, answer);
    }
    if (answer != NULL && answer->hh.tbl != NULL)
        return answer;
    comparer->error = ERROR_OUT_OF_MEMORY;
    return NULL;
}

/* A question that is being answered further up counts as yes. A no is walked again to tell its
 * reasons, once. */
static bool takes(struct comparer *comparer, struct question question)
{
    question.reader = without_ref(question.reader);
    question.writer = question.writer == NULL ? &comparer->anything : without_ref(question.writer);
    question.types &= question.writer->types;
    if (comparer->error == ERROR_NONE && (--comparer->steps < 0 || comparer->depth == DEPTH_MAX ||
                                          HASH_COUNT(comparer->answers) == PAIRS_MAX))
        comparer->error = ERROR_TOO_LARGE;
    if (question.reader == NULL || question.types == 0 || comparer->error != ERROR_NONE)
        return comparer->error == ERROR_NONE;
    struct answer *answer = NULL;
    bool was_quiet = comparer->is_quiet;
    HASH_FIND(hh, comparer->answers, &question, sizeof question, answer);
    comparer->depth++;
    if (answer == NULL)
        answer = answer_new(comparer, question);
    else
        answer->is_reused = true;
    if (answer != NULL && !answer->differs && answer->round != comparer->round) {
        answer->round = comparer->round;
        answer->is_reused = false;
        comparer->is_quiet = true;
        answer->differs = !keywords_hold(comparer, question) && !narrower_holds(comparer, question);
        comparer->is_quiet = was_quiet;
        comparer->has_doubt |= answer->differs && answer->is_reused;
    }
    if (answer != NULL && answer->differs && !was_quiet && !answer->is_told) {
        answer->is_told = true;
        (void)keywords_hold(comparer, question);
    }
    comparer->depth--;
    return answer != NULL && !answer->differs;
}

enum error json_schema_reads(const struct schema *reader, const struct schema *writer,
                             unsigned flags, struct text *reasons)
{
    struct comparer comparer = {.anything = {.types = TYPE_ANY},
                                .steps = STEPS_MAX,
                                .is_lenient = flags & SCHEMA_LENIENT,
                                .reasons = reasons};
    for (int kind = 0; kind < COUNT_KINDS; kind++)
        comparer.anything.counts[kind].most = INT64_MAX;
    arena_init(&comparer.arena, JSON_ARENA_BYTES_MAX);
    bool is_taken;
    do { /* Each further round starts with more questions whose answer is no. */
        comparer.round++;
        comparer.has_doubt = false;
        is_taken = takes(&comparer, whole(((const struct json_schema *)reader)->root,
                                          ((const struct json_schema *)writer)->root));
    } while (is_taken && comparer.has_doubt);
    if (!is_taken && comparer.reason_count == 0)
        (void)differ(&comparer, "the schema does not take all written values");
    HASH_CLEAR(hh, comparer.answers);
    arena_done(&comparer.arena);
    if (comparer.error == ERROR_NONE && comparer.steps < 0)
        comparer.error = ERROR_TOO_LARGE;
    if (comparer.error == ERROR_TOO_LARGE)
        text_add(reasons, "the two schemas are too large to be compared\n");
    if (comparer.error != ERROR_NONE)
        return comparer.error;
    return is_taken ? ERROR_NONE : ERROR_INVALID_RECORD;
}
