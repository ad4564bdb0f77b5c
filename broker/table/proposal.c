/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the tallies as a JSON Schema. Every field may be null or missing, and objects are closed:
 * a registry accepts a later version with more fields only then. A producer's own object may be
 * open. A field that is added there gets no constraints, so that the version is compatible too. */
#include "table/proposal.h"

#include "schema/json/node.h"
#include "schema/json_print.h"
#include "schema/jvalue_print.h"
#include "schema/proposed.h"
#include "table/guess.h"
#include "table/layout.h"
#include "table/logical.h"
#include "table/loose_json.h"
#include "table/proof.h"

/* It has no counts or times, so that two runs at once propose the same text. */
static const char comment[] =
    "Proposed from the topic's records. To choose a field's column, set its " LOGICAL_KEYWORD ".";

static const char *const type_names[] = {"null",   "boolean", "integer", "number",
                                         "string", "array",   "object"};
enum { TYPE_NAMES = sizeof type_names / sizeof type_names[0] };

struct proposal {
    const struct jvalue *earlier; /* NULL: the proposal starts from nothing. */
    const struct table_layout *layout;
    struct tallies tallies;
    struct arena arena; /* For one value. */
    struct loose_json json;
};

static const struct {
    unsigned types;     /* These types give the column without a keyword. */
    const char *column; /* The value of "x-topicfs-type". */
    const char *format; /* It takes the place of that if all values are strings. */
} guesses[GUESSES] = {
    [GUESS_DATE] = {.column = "date", .format = "date"},
    [GUESS_LOCAL_TIMESTAMP] = {.column = "local_timestamp"},
    [GUESS_TIMESTAMP] = {.column = "timestamp", .format = "date-time"},
    [GUESS_TIMESTAMP_MS] = {.column = "timestamp_ms"},
    [GUESS_TIME] = {.column = "time"},
    [GUESS_INTEGER] = {TYPE_INTEGER, .column = "integer"},
    [GUESS_DOUBLE] = {TYPE_NUMBER, .column = "double"},
    [GUESS_BOOLEAN] = {TYPE_BOOLEAN, .column = "boolean"},
    [GUESS_TEXT] = {TYPE_STRING, .column = "text"},
    [GUESS_LIST] = {.types = TYPE_ARRAY},
    [GUESS_STRUCT] = {.types = TYPE_OBJECT},
};

struct proposal *proposal_new(const struct schema *earlier, const struct table_layout *layout)
{
    struct proposal *proposal = memory_new(sizeof *proposal);
    if (earlier != NULL && layout != NULL && schema_format_of(earlier) == SCHEMA_JSON) {
        const struct jvalue *root = ((const struct json_schema *)earlier)->root->json;
        if (jvalue_get(root, "properties") != NULL || jvalue_get(root, "items") != NULL)
            proposal->earlier = root;
    }
    proposal->layout = layout;
    tallies_init(&proposal->tallies);
    arena_init(&proposal->arena, JSON_ARENA_BYTES_MAX);
    return proposal;
}

void proposal_free(struct proposal *proposal)
{
    if (proposal == NULL)
        return;
    tallies_done(&proposal->tallies);
    arena_done(&proposal->arena);
    text_done(&proposal->json.mended);
    memory_free(proposal);
}

bool proposal_add(struct proposal *proposal, struct slice value)
{
    struct schema_problem problem;
    if (value.size == 0 || !loose_json_has_bracket(value))
        return false;
    enum error error = loose_json_read(&proposal->json, value, true, &proposal->arena, &problem);
    proposal->tallies.failed |= error == ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE)
        tallies_add(&proposal->tallies, proposal->json.value);
    return error == ERROR_NONE;
}

/* ---- printing ---- */

/* One printing of the whole schema. */
struct pass {
    const struct jvalue *earlier;
    bool is_new_version;   /* False: it prints the latest version without adding a keyword. */
    uint32_t change_count; /* The columns that it has added or changed. */
    int64_t room;          /* So many more fields fit before a struct would turn into JSON. */
};

/* What is known of a field. Each pointer may be NULL. */
struct field {
    const struct tally *tally;
    const struct jvalue *earlier; /* Its subschema in the latest version. */
    const struct shape *shape;    /* Its column, which may come from an older version. */
    bool allows_anything; /* The latest version allows any value here, so the new one must too. */
};

/* An object that is being printed. A field has one line, so that it is easy to edit. */
struct object {
    struct pass *pass;
    struct text *out;
    int indent; /* That of the line on which a member stands. */
    bool has_lines, has_members;
};

static struct object object_begin(const struct object *outer, bool has_lines)
{
    text_add(outer->out, "{");
    return (struct object){outer->pass, outer->out, outer->indent + 2 * has_lines, has_lines,
                           false};
}

static void object_end(const struct object *object)
{
    if (object->has_lines)
        text_add(object->out, "\n%*s", object->indent - 2, "");
    text_add(object->out, "}");
}

/* Prints the name, and returns the text for the value. */
static struct text *member_begin(struct object *object, struct slice name)
{
    if (object->has_lines)
        text_add(object->out, "%s\n%*s", object->has_members ? "," : "", object->indent, "");
    else if (object->has_members)
        text_add(object->out, ", ");
    object->has_members = true;
    json_print_string(object->out, name);
    text_add(object->out, ": ");
    return object->out;
}

static struct text *keyword_begin(struct object *object, const char *keyword)
{
    return member_begin(object, slice_of(keyword));
}

static void print_types(struct object *object, unsigned types)
{
    text_add(keyword_begin(object, "type"), "[");
    if (types & TYPE_FRACTION)
        types &= ~(unsigned)TYPE_INTEGER;
    for (unsigned i = 1; i < TYPE_NAMES; i++) {
        if (types >> i & 1)
            text_add(object->out, "\"%s\",", type_names[i]);
    }
    text_add(object->out, "\"null\"]");
}

/* Reads the keyword "type", and leaves out null. */
static unsigned types_of(const struct jvalue *type)
{
    unsigned types = 0;
    for (size_t i = 0; i < jvalue_length(type); i++)
        types |= types_of(jvalue_at(type, i));
    for (unsigned i = 1; i < TYPE_NAMES; i++)
        types |= (unsigned)jvalue_is_text(type, type_names[i]) << i;
    return types & TYPE_FRACTION ? types | TYPE_INTEGER : types;
}

static unsigned types_seen(const struct tally *tally, enum guess guess)
{
    unsigned types = tally->types | (tally->has_placeholder ? TYPE_STRING : 0);
    return tally->types == TYPE_STRING ? types : types | guesses[guess].types;
}

static void print_column(struct object *object, struct field field, enum guess guess)
{
    static const char *const keywords[] = {LOGICAL_KEYWORD, INFERRED_KEYWORD};
    struct column_type decimal = guess_decimal(
        field.tally, field.shape == NULL ? (struct column_type){0} : field.shape->column->type);
    for (size_t i = 0; i < sizeof keywords / sizeof keywords[0]; i++) {
        struct text *out = keyword_begin(object, keywords[i]);
        if (guess == GUESS_DECIMAL)
            text_add(out, "\"decimal(%d,%d)\"", decimal.precision, decimal.scale);
        else
            text_add(out, "\"%s\"", guesses[guess].column);
    }
    bool is_number = guess == GUESS_INTEGER || guess == GUESS_DOUBLE || guess == GUESS_DECIMAL;
    struct notation notation = field.tally->notation;
    if (is_number && notation.thousands != 0)
        text_add(keyword_begin(object, THOUSANDS_KEYWORD), "\"%c\"", notation.thousands);
    if (guess <= GUESS_TIMESTAMP && notation.order != ORDER_ISO)
        text_add(keyword_begin(object, DATE_ORDER_KEYWORD), "\"%s\"",
                 date_order_names[notation.order]);
}

/* ---- the children of a field ---- */

static void print_subschema(struct object *outer, struct slice name, struct field field);

static enum column_kind kind_of(struct field field)
{
    return field.shape == NULL || field.shape->column == NULL ? COLUMN_NULL
                                                              : field.shape->column->type.kind;
}

/* `name` is null for the elements of a list. A column such as JSON has no children to change, so
 * they get no tally. */
static struct field child_of(struct field parent, struct slice name, const struct jvalue *earlier)
{
    struct field child = {.earlier = earlier, .allows_anything = parent.allows_anything};
    enum column_kind kind = kind_of(parent);
    bool is_element = slice_is_null(name);
    if (parent.tally == NULL ||
        (kind != COLUMN_NULL && kind != (is_element ? COLUMN_LIST : COLUMN_STRUCT)))
        return child;
    child.tally = is_element ? parent.tally->element : tally_field(parent.tally, name);
    for (uint32_t i = 0; parent.shape != NULL && i < parent.shape->count && child.shape == NULL;
         i++) {
        if (is_element || slice_equals(parent.shape->children[i].name, name))
            child.shape = &parent.shape->children[i];
    }
    return child;
}

static bool has_values(const struct tally *tally)
{
    enum guess guess = guess_first(tally);
    if (tally == NULL || (guess != GUESS_LIST && guess != GUESS_STRUCT))
        return guess != GUESS_NULL;
    if (guess == GUESS_LIST)
        return has_values(tally->element);
    for (const struct tally *field = tally->fields; field != NULL; field = field->hh.next) {
        if (has_values(field))
            return true;
    }
    return false;
}

/* Prints a field that the latest version lacks, if that gives the table something new. */
static void print_added(struct object *object, struct slice name, struct field field)
{
    if (field.allows_anything && !has_values(field.tally))
        return; /* The type "null" would be a constraint. */
    struct object before = *object;
    struct pass pass = *object->pass;
    size_t size = object->out->size;
    print_subschema(object, name, field);
    if (object->pass->change_count > pass.change_count && object->pass->room >= 0)
        return;
    *object = before;
    *object->pass = pass;
    object->out->size = size;
}

static void print_properties(struct object *outer, struct field parent,
                             const struct jvalue *earlier)
{
    (void)keyword_begin(outer, "properties");
    struct object object = object_begin(outer, true);
    for (size_t i = 0; i < jvalue_member_count(earlier); i++) {
        struct jvalue_member member = jvalue_member(earlier, i);
        print_subschema(&object, member.name, child_of(parent, member.name, member.value));
    }
    bool is_open = earlier != NULL &&
                   !jvalue_is(jvalue_get(parent.earlier, "additionalProperties"), JVALUE_FALSE);
    /* A nested object with too many names is a map. Adding them would make a version each run. */
    bool grows = parent.tally != NULL && (outer->has_lines || !parent.tally->has_too_many);
    for (const struct tally *seen = grows ? parent.tally->fields : NULL; seen != NULL;
         seen = seen->hh.next) {
        struct field child = child_of(parent, seen->name, NULL);
        child.allows_anything |= is_open;
        if (child.tally != NULL && jvalue_find(earlier, seen->name) == NULL)
            print_added(&object, seen->name, child);
    }
    object_end(&object);
}

static void print_children(struct object *object, struct field field, enum guess guess)
{
    if (guess == GUESS_LIST) {
        print_subschema(object, slice_of("items"), child_of(field, SLICE_NULL, NULL));
    } else {
        if (!field.allows_anything)
            text_add(keyword_begin(object, "additionalProperties"), "false");
        print_properties(object, field, NULL);
    }
}

/* ---- a field that the latest version describes ---- */

/* Pydantic's schema for output declares a Decimal as a mere string with a title. */
static bool hides_decimal(struct field field)
{
    return kind_of(field) == COLUMN_STRING && !field.shape->is_chosen &&
           jvalue_get(field.earlier, "title") != NULL && field.tally->types == TYPE_STRING &&
           field.tally->has_fraction && field.tally->number_count == field.tally->count &&
           guess_first(field.tally) != GUESS_TEXT;
}

/* GUESS_NULL: the column stays. */
static enum guess new_guess(struct field field)
{
    if (field.tally == NULL || field.shape == NULL || kind_of(field) == COLUMN_NULL ||
        jvalue_get(field.earlier, "connect.type") != NULL)
        return GUESS_NULL;
    if (hides_decimal(field))
        return GUESS_DECIMAL;
    /* A producer has written a subschema without "type", such as a $ref or an anyOf. */
    if (field.earlier != NULL && jvalue_get(field.earlier, "type") == NULL &&
        !field.shape->is_inferred)
        return GUESS_NULL;
    return guess_again(field.tally, field.shape);
}

static bool is_replaced(const struct object *object, struct slice keyword, enum guess guess)
{
    if (object->has_lines && object->pass->is_new_version)
        return slice_equals_text(keyword, PROPOSED_KEYWORD) ||
               (slice_equals_text(keyword, "$comment") &&
                logical_is_old_proposal(object->pass->earlier));
    return guess != GUESS_NULL && (slice_equals_text(keyword, LOGICAL_KEYWORD) ||
                                   slice_equals_text(keyword, INFERRED_KEYWORD) ||
                                   slice_equals_text(keyword, THOUSANDS_KEYWORD) ||
                                   slice_equals_text(keyword, DATE_ORDER_KEYWORD));
}

static void print_earlier(struct object *object, struct field field)
{
    struct pass *pass = object->pass;
    enum guess guess = object->has_lines ? GUESS_NULL : new_guess(field);
    for (size_t i = 0; i < jvalue_member_count(field.earlier); i++) {
        struct jvalue_member member = jvalue_member(field.earlier, i);
        if (slice_equals_text(member.name, "properties"))
            print_properties(object, field, member.value);
        else if (slice_equals_text(member.name, "items"))
            print_subschema(object, member.name, child_of(field, SLICE_NULL, member.value));
        else if (guess != GUESS_NULL && slice_equals_text(member.name, "type") &&
                 (types_seen(field.tally, guess) & ~types_of(member.value)))
            /* The earlier types stay, so that the new version is compatible. */
            print_types(object, types_of(member.value) | types_seen(field.tally, guess));
        else if (!is_replaced(object, member.name, guess))
            jvalue_print(member_begin(object, member.name), member.value, JVALUE_JAVA_DECIMAL,
                         false);
    }
    if (guess != GUESS_NULL) {
        pass->change_count++;
        print_column(object, field, guess);
    } else if (pass->is_new_version && jvalue_get(field.earlier, INFERRED_KEYWORD) == NULL &&
               logical_is_inferred(pass->earlier, field.earlier)) {
        json_print_string(keyword_begin(object, INFERRED_KEYWORD),
                          jvalue_string(jvalue_get(field.earlier, LOGICAL_KEYWORD)));
    }
}

/* ---- any field ---- */

static void print_guess(struct object *object, struct field field, enum guess guess)
{
    if (guess == GUESS_LIST || guess == GUESS_STRUCT) {
        if (!field.allows_anything)
            print_types(object, guesses[guess].types);
        else if (guess == GUESS_LIST)
            text_add(keyword_begin(object, INFERRED_KEYWORD), "\"list\"");
        print_children(object, field, guess);
        return;
    }
    if (field.allows_anything) {
        print_column(object, field, guess);
        return;
    }
    unsigned types = types_seen(field.tally, guess);
    bool is_first = kind_of(field) == COLUMN_NULL; /* Only the keyword replaces an older type. */
    print_types(object, types);
    if (is_first && guesses[guess].format != NULL && types == TYPE_STRING &&
        field.tally->notation.order == ORDER_ISO)
        text_add(keyword_begin(object, "format"), "\"%s\"", guesses[guess].format);
    else if (!is_first || types != guesses[guess].types)
        print_column(object, field, guess);
}

static void print_new(struct object *object, struct field field)
{
    enum column_kind kind = kind_of(field);
    bool is_parent = kind == COLUMN_STRUCT || kind == COLUMN_LIST;
    enum guess guess = kind == COLUMN_NULL     ? guess_first(field.tally)
                       : kind == COLUMN_STRUCT ? GUESS_STRUCT
                       : kind == COLUMN_LIST   ? GUESS_LIST
                                               : new_guess(field);
    object->pass->room -= field.shape == NULL;
    object->pass->change_count += field.shape == NULL || (guess != GUESS_NULL && !is_parent);
    if (field.tally == NULL || guess == GUESS_NULL)
        text_add(keyword_begin(object, "type"), "\"null\"");
    else if (guess != GUESS_ANY)
        print_guess(object, field, guess);
}

static void print_subschema(struct object *outer, struct slice name, struct field field)
{
    (void)member_begin(outer, name);
    if (field.earlier != NULL && !jvalue_is(field.earlier, JVALUE_OBJECT)) {
        jvalue_print(outer->out, field.earlier, JVALUE_JAVA_DECIMAL, false);
        return;
    }
    struct tally proven;
    if (field.tally != NULL) {
        proven = proof_apply(field.tally, field.shape);
        field.tally = &proven;
    }
    struct object object = object_begin(outer, false);
    if (field.earlier == NULL || (field.shape != NULL && kind_of(field) == COLUMN_NULL &&
                                  guess_first(field.tally) != GUESS_NULL))
        print_new(&object, field);
    else
        print_earlier(&object, field);
    object_end(&object);
}

/* Returns whether a column changes. */
static bool print_root(const struct proposal *proposal, bool is_new_version, struct text *out)
{
    struct pass pass = {proposal->earlier, is_new_version, .room = INT64_MAX};
    struct field root = {.tally = &proposal->tallies.root, .earlier = proposal->earlier};
    struct object object = object_begin(&(struct object){.pass = &pass, .out = out}, true);
    if (is_new_version &&
        (jvalue_get(root.earlier, "$comment") == NULL || logical_is_old_proposal(root.earlier)))
        json_print_string(keyword_begin(&object, "$comment"), slice_of(comment));
    if (is_new_version)
        text_add(keyword_begin(&object, PROPOSED_KEYWORD), "true");
    if (root.earlier != NULL) {
        const struct layout_side *side = &proposal->layout->value;
        root.shape = jvalue_get(root.earlier, "properties") != NULL ? &side->plain_fields.shape
                                                                    : &side->plain_whole.shape;
        pass.room = SHAPES_MAX - (int64_t)proposal->layout->column_count;
        print_earlier(&object, root);
    } else {
        bool is_list = root.tally->votes[GUESS_LIST] > root.tally->votes[GUESS_STRUCT];
        text_add(keyword_begin(&object, "type"), is_list ? "\"array\"" : "\"object\"");
        /* A pattern allows Connect's schema, and makes no column of it. */
        if (proposal->tallies.has_envelope)
            text_add(keyword_begin(&object, "patternProperties"), "{\"^schema$\":{}}");
        print_children(&object, root, is_list ? GUESS_LIST : GUESS_STRUCT);
    }
    object_end(&object);
    text_add(out, "\n");
    return pass.change_count > 0;
}

enum error proposal_print(const struct proposal *proposal, struct text *out)
{
    size_t size = out->size;
    if (proposal->tallies.failed)
        return ERROR_OUT_OF_MEMORY;
    if (proposal->tallies.root.count == 0 && proposal->earlier == NULL)
        return ERROR_NOT_FOUND;
    if (!print_root(proposal, true, out) && proposal->earlier != NULL) {
        out->size = size;
        (void)print_root(proposal, false, out);
    }
    return out->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}
