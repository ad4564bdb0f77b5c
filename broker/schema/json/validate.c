/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a JSON value meets a schema. `format` and the content keywords are annotations only. */
#include "schema/json/node.h"

enum { FREE_STEPS = 1000000, STEPS_PER_BYTE = 200, DEPTH_MAX = 4 * SCHEMA_DEPTH_MAX };

struct validator {
    int64_t steps;
    int depth;
    bool is_quiet;                        /* A subschema is only tried. */
    const struct json_pattern *undecided; /* A search for it gave no verdict. */
    struct schema_problem *problem;
};

/* A value and its place. `marks` is NULL, or has a byte for each of its elements or members: the
 * unevaluated keywords apply to those that no other subschema has marked. */
struct instance {
    const struct jvalue *value;
    const struct schema_path *path;
    uint8_t *marks;
};

static enum error validate(struct validator *validator, const struct json_node *node,
                           struct instance instance);

#define REFUSE(validator, instance, ...)                                                           \
    ((validator)->is_quiet ? ERROR_INVALID_RECORD                                                  \
                           : schema_refuse_at((validator)->problem, ERROR_INVALID_RECORD,          \
                                              (instance).path, __VA_ARGS__))

static size_t size_of(const struct jvalue *value)
{
    return jvalue_length(value) + jvalue_member_count(value);
}

/* Counts a pass in `ret_passes`. Only a subschema that passes leaves its marks. */
static enum error attempt(struct validator *validator, const struct json_node *node,
                          struct instance instance, int64_t *ret_passes)
{
    bool was_quiet = validator->is_quiet;
    uint8_t *marks = instance.marks;
    size_t size = marks == NULL ? 0 : size_of(instance.value);
    if (marks != NULL && (instance.marks = memory_allocate(size)) == NULL)
        return ERROR_OUT_OF_MEMORY;
    validator->steps -= (int64_t)size;
    validator->is_quiet = true;
    enum error error = validate(validator, node, instance);
    validator->is_quiet = was_quiet;
    *ret_passes += error == ERROR_NONE;
    for (size_t i = 0; i < size && error == ERROR_NONE; i++)
        marks[i] |= instance.marks[i];
    memory_free(instance.marks);
    return error == ERROR_INVALID_RECORD ? ERROR_NONE : error;
}

static enum error check_count(struct validator *validator, const struct json_node *node,
                              enum json_count kind, int64_t count, struct instance instance)
{
    bool is_low = count < node->counts[kind].least;
    if (!is_low && count <= node->counts[kind].most)
        return ERROR_NONE;
    return REFUSE(validator, instance, "it has %lld, and %s is %lld", (long long)count,
                  json_count_keywords[kind][!is_low],
                  (long long)(is_low ? node->counts[kind].least : node->counts[kind].most));
}

static enum error check_number(struct validator *validator, const struct json_node *node,
                               struct instance instance)
{
    const struct json_bound *bounds[] = {&node->minimum, &node->maximum};
    static const char *const words[2][2] = {{"at least", "above"}, {"at most", "below"}};
    for (int end = 0; end < 2; end++) {
        const struct json_bound *bound = bounds[end];
        if (bound->value != NULL &&
            (end == 0 ? 1 : -1) *
                    json_number_compare(instance.value, bound->value, &validator->steps) <
                (int)bound->is_exclusive)
            return REFUSE(validator, instance, "expected a number %s %.60s",
                          words[end][bound->is_exclusive],
                          (const char *)jvalue_number(bound->value).data);
    }
    if (node->multiple_of != NULL &&
        !json_is_multiple(instance.value, node->multiple_of, &validator->steps))
        return REFUSE(validator, instance, "expected a multiple of %.60s",
                      (const char *)jvalue_number(node->multiple_of).data);
    return ERROR_NONE;
}

static enum error search(struct validator *validator, const struct json_pattern *pattern,
                         struct slice text, bool *ret_matches)
{
    enum error error = json_pattern_search(pattern, text, &validator->steps, ret_matches);
    if (error == ERROR_TOO_LARGE)
        validator->undecided = pattern;
    return error;
}

static enum error check_string(struct validator *validator, const struct json_node *node,
                               struct instance instance)
{
    struct slice text = jvalue_string(instance.value);
    int64_t characters = 0;
    for (size_t i = 0; i < text.size; i++)
        characters += (text.data[i] & 0xc0) != 0x80;
    validator->steps -= (int64_t)text.size / 16;
    bool matches = true;
    enum error error = check_count(validator, node, COUNT_LENGTH, characters, instance);
    if (error == ERROR_NONE && node->pattern != NULL)
        error = search(validator, node->pattern, text, &matches);
    if (error != ERROR_NONE || matches)
        return error;
    return REFUSE(validator, instance, "expected a string that matches %.100s",
                  (const char *)node->pattern->text.data);
}

/* ---- arrays ---- */

/* Equal values have equal hashes, whatever the order of their members. */
static uint64_t hash_of(const struct jvalue *value, int64_t *steps)
{
    struct number number = json_number_of(value, steps);
    struct slice bytes = jvalue_is(value, JVALUE_STRING)
                             ? jvalue_string(value)
                             : slice_from(&number.exponent, sizeof number.exponent);
    unsigned own = 0;
    HASH_VALUE(bytes.data, bytes.size, own);
    uint64_t hash = (uint64_t)own + jvalue_kind(value) + (number.is_negative && number.count > 0);
    *steps -= 1 + (int64_t)bytes.size / 16;
    for (size_t i = 0; i < number.count; i++)
        hash = hash * 31 + number_digit(&number, i);
    for (size_t i = 0; i < jvalue_length(value); i++)
        hash = hash * 1000003 + hash_of(jvalue_at(value, i), steps);
    for (size_t i = 0; i < jvalue_member_count(value); i++) {
        struct jvalue_member member = jvalue_sorted_member(value, i);
        hash = hash * 1000003 + hash_of(member.key, steps);
        hash = hash * 1000003 + hash_of(member.value, steps);
    }
    return hash;
}

/* A slot of the hash table has an element's index from 1, or 0. Collisions cost steps. */
static enum error check_unique(struct validator *validator, struct instance instance)
{
    size_t count = jvalue_length(instance.value), size = count + count / 2 + 1;
    uint32_t *slots = memory_allocate_array(size, sizeof *slots);
    if (slots == NULL)
        return ERROR_OUT_OF_MEMORY;
    bool is_unique = true;
    for (size_t i = 0; i < count && is_unique && validator->steps >= 0; i++) {
        const struct jvalue *value = jvalue_at(instance.value, i);
        /* The golden ratio spreads the hashes of consecutive numbers. */
        size_t at = (hash_of(value, &validator->steps) * UINT64_C(0x9e3779b97f4a7c15) >> 32) % size;
        for (; slots[at] != 0 && is_unique; at = (at + 1) % size)
            is_unique = !json_values_equal(value, jvalue_at(instance.value, slots[at] - 1),
                                           &validator->steps);
        slots[at] = (uint32_t)i + 1;
    }
    memory_free(slots);
    return is_unique ? ERROR_NONE : REFUSE(validator, instance, "two elements are equal");
}

static enum error check_array(struct validator *validator, const struct json_node *node,
                              struct instance instance)
{
    const struct json_entries *prefix = &node->lists[LIST_PREFIX];
    size_t count = jvalue_length(instance.value);
    int64_t contained = 0;
    validator->steps -= (int64_t)count;
    enum error error = check_count(validator, node, COUNT_ITEMS, (int64_t)count, instance);
    for (size_t i = 0; i < count && error == ERROR_NONE; i++) {
        struct schema_path step = {.parent = instance.path, .index = (int64_t)i};
        struct instance element = {jvalue_at(instance.value, i), &step, NULL};
        const struct json_node *own =
            i < prefix->count ? prefix->each[i].node : node->parts[PART_ITEMS];
        int64_t before = contained;
        if (node->parts[PART_CONTAINS] != NULL)
            error = attempt(validator, node->parts[PART_CONTAINS], element, &contained);
        bool is_marked =
            own != NULL || contained > before || (instance.marks != NULL && instance.marks[i]);
        if (!is_marked)
            own = node->parts[PART_UNEVALUATED_ITEMS];
        if (error == ERROR_NONE)
            error = validate(validator, own, element);
        if (instance.marks != NULL)
            instance.marks[i] = is_marked || own != NULL;
    }
    if (error == ERROR_NONE && node->parts[PART_CONTAINS] != NULL)
        error = check_count(validator, node, COUNT_CONTAINS, contained, instance);
    return error == ERROR_NONE && node->is_unique ? check_unique(validator, instance) : error;
}

/* ---- objects ---- */

static enum error check_member(struct validator *validator, const struct json_node *node,
                               struct instance member, uint8_t *mark)
{
    const struct json_entries *patterns = &node->lists[LIST_PATTERNS];
    const struct json_entry *own =
        json_entry_find(&node->lists[LIST_PROPERTIES], member.path->name);
    enum error error = own != NULL ? validate(validator, own->node, member) : ERROR_NONE;
    bool is_known = own != NULL;
    for (uint32_t i = 0; i < patterns->count && error == ERROR_NONE; i++) {
        bool matches = false;
        error = search(validator, patterns->each[i].pattern, member.path->name, &matches);
        if (matches)
            error = validate(validator, patterns->each[i].node, member);
        is_known |= matches;
    }
    const struct json_node *rest = is_known ? NULL : node->parts[PART_ADDITIONAL];
    if (!is_known && rest == NULL && !*mark)
        rest = node->parts[PART_UNEVALUATED_PROPERTIES];
    *mark |= is_known || rest != NULL;
    if (error == ERROR_NONE && rest != NULL && rest->types == 0)
        return REFUSE(validator, member, "the schema has no such property, and allows no others");
    if (error == ERROR_NONE)
        error = validate(validator, rest, member);
    return error;
}

static enum error check_object(struct validator *validator, const struct json_node *node,
                               struct instance instance)
{
    const struct jvalue *object = instance.value;
    validator->steps -= (int64_t)(jvalue_length(node->required) + jvalue_member_count(object));
    for (size_t i = 0; i < jvalue_length(node->required); i++) {
        struct slice name = jvalue_string(jvalue_at(node->required, i));
        struct schema_path step = {.parent = instance.path, .name = name};
        if (jvalue_find(object, name) == NULL)
            return REFUSE(validator, (struct instance){.path = &step}, "the property is required");
    }
    enum error error = check_count(validator, node, COUNT_PROPERTIES,
                                   (int64_t)jvalue_member_count(object), instance);
    for (size_t index = 0; index < jvalue_member_count(object) && error == ERROR_NONE; index++) {
        struct jvalue_member member = jvalue_member(object, index);
        struct schema_path step = {.parent = instance.path, .name = member.name};
        uint8_t unused = 0;
        error = check_member(validator, node, (struct instance){member.value, &step, NULL},
                             instance.marks != NULL ? &instance.marks[index] : &unused);
        if (error == ERROR_NONE)
            error = validate(validator, node->parts[PART_NAMES],
                             (struct instance){member.key, &step, NULL});
    }
    return error;
}

/* ---- subschemas for the same value ---- */

static enum error check_choices(struct validator *validator, const struct json_node *node,
                                enum json_list list, struct instance instance)
{
    const struct json_entries *branches = &node->lists[list];
    const struct json_node *only = NULL; /* The one branch for values of this type. */
    unsigned type = branches->count > 0 ? json_type_of(instance.value) : 0;
    uint32_t candidates = 0;
    int64_t passes = 0;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < branches->count && error == ERROR_NONE; i++) {
        if (list == LIST_ANY_OF && passes > 0 && instance.marks == NULL)
            break;
        if (branches->each[i].node->types & type) {
            only = candidates++ == 0 ? branches->each[i].node : NULL;
            error = attempt(validator, branches->each[i].node, instance, &passes);
        }
    }
    validator->steps -= branches->count;
    if (error != ERROR_NONE || branches->count == 0 || passes == 1 ||
        (passes > 1 && list == LIST_ANY_OF))
        return error;
    if (only != NULL && !validator->is_quiet) /* The branch's own reason says more. */
        return validate(validator, only, instance);
    return REFUSE(validator, instance, "the value fits %lld branches of %s", (long long)passes,
                  json_list_keywords[list]);
}

static enum error check_conditions(struct validator *validator, const struct json_node *node,
                                   struct instance instance)
{
    enum error error = ERROR_NONE;
    int64_t passes = 0;
    if (node->parts[PART_NOT] != NULL)
        error = attempt(validator, node->parts[PART_NOT],
                        (struct instance){instance.value, instance.path, NULL}, &passes);
    if (passes > 0)
        return REFUSE(validator, instance, "the value fits the schema under \"not\"");
    if (error != ERROR_NONE || node->parts[PART_IF] == NULL)
        return error;
    error = attempt(validator, node->parts[PART_IF], instance, &passes);
    return error == ERROR_NONE
               ? validate(validator, node->parts[passes > 0 ? PART_THEN : PART_ELSE], instance)
               : error;
}

static enum error check_in_place(struct validator *validator, const struct json_node *node,
                                 struct instance instance)
{
    static const enum json_list lists[] = {LIST_ALL_OF, LIST_DEPENDENT, LIST_DEPENDENT_REQUIRED};
    enum error error = validate(validator, node->parts[PART_REF], instance);
    for (size_t list = 0; list < sizeof lists / sizeof lists[0]; list++) {
        const struct json_entries *entries = &node->lists[lists[list]];
        validator->steps -= entries->count;
        for (uint32_t i = 0; i < entries->count && error == ERROR_NONE; i++) {
            const struct json_entry *entry = &entries->each[i];
            if (slice_is_null(entry->name) || jvalue_find(instance.value, entry->name) != NULL)
                error = validate(validator, entry->node, instance);
        }
    }
    if (error == ERROR_NONE)
        error = check_choices(validator, node, LIST_ANY_OF, instance);
    if (error == ERROR_NONE)
        error = check_choices(validator, node, LIST_ONE_OF, instance);
    return error == ERROR_NONE ? check_conditions(validator, node, instance) : error;
}

static enum error check_keywords(struct validator *validator, const struct json_node *node,
                                 struct instance instance)
{
    char types[JSON_TYPES_BYTES];
    unsigned type = json_type_of(instance.value);
    validator->steps -= (int64_t)jvalue_number(instance.value).size / 16;
    if (!json_node_lists(node, instance.value, &validator->steps))
        return REFUSE(validator, instance, "expected %s",
                      node->enumeration != NULL ? "one of the values of \"enum\""
                                                : "the value of \"const\"");
    if (!(node->types & type))
        return REFUSE(validator, instance, "expected %s", json_types_text(node->types, types));
    enum error error = check_in_place(validator, node, instance);
    if (error != ERROR_NONE || type & (TYPE_NULL | TYPE_BOOLEAN))
        return error;
    if (type & TYPE_NUMBER)
        return check_number(validator, node, instance);
    if (type == TYPE_STRING)
        return check_string(validator, node, instance);
    return (type == TYPE_ARRAY ? check_array : check_object)(validator, node, instance);
}

static enum error validate(struct validator *validator, const struct json_node *node,
                           struct instance instance)
{
    if (node == NULL)
        return ERROR_NONE;
    if (--validator->steps < 0 || validator->depth == DEPTH_MAX)
        return ERROR_TOO_LARGE;
    /* An unevaluated keyword sees the marks of its own subschemas only, and then marks the rest. */
    uint8_t *outer = instance.marks;
    bool has_own_marks =
        size_of(instance.value) > 0 &&
        node->parts[jvalue_is(instance.value, JVALUE_ARRAY) ? PART_UNEVALUATED_ITEMS
                                                            : PART_UNEVALUATED_PROPERTIES] != NULL;
    if (has_own_marks && (instance.marks = memory_allocate(size_of(instance.value))) == NULL)
        return ERROR_OUT_OF_MEMORY;
    validator->depth++;
    enum error error = check_keywords(validator, node, instance);
    validator->depth--;
    if (has_own_marks)
        memory_free(instance.marks);
    if (has_own_marks && outer != NULL)
        memset(outer, 1, size_of(instance.value));
    return validator->steps < 0 ? ERROR_TOO_LARGE : error;
}

enum error json_schema_validate(const struct schema *schema, struct schema_datum datum,
                                struct schema_problem *problem)
{
    int64_t steps =
        schema_steps_grant(datum, FREE_STEPS + STEPS_PER_BYTE * (int64_t)datum.bytes.size);
    struct validator validator = {.steps = steps, .problem = problem};
    struct instance instance = {0};
    struct arena arena;
    arena_init(&arena, JSON_ARENA_BYTES_MAX);
    enum error error = jvalue_parse(datum.bytes, JVALUE_KEEP_LAST, SCHEMA_DEPTH_MAX, &arena,
                                    &instance.value, problem);
    if (error == ERROR_NONE)
        error = validate(&validator, ((const struct json_schema *)schema)->root, instance);
    arena_done(&arena);
    schema_steps_spend(datum, steps - validator.steps);
    const struct json_pattern *pattern = validator.undecided;
    if (pattern != NULL)
        return schema_refuse(
            problem, error, "the pattern %.100s cannot be checked: %s",
            (const char *)pattern->text.data,
            pattern->code == NULL
                ? pattern->why
                : "the search takes too many steps; the limit is 10000, and 200 for each byte");
    if (error == ERROR_TOO_LARGE)
        return schema_refuse(problem, error,
                             "the check takes too many steps: subschemas may refer to each other "
                             "without end; the limit is %d, and %d for each byte",
                             FREE_STEPS, STEPS_PER_BYTE);
    return error == ERROR_MALFORMED ? ERROR_INVALID_RECORD : error;
}
