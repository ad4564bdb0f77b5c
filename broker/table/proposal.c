/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the tallies as a JSON Schema. Every field may be null or missing, and objects are closed:
 * a registry accepts a later version with more fields only then. */
#include "table/proposal.h"

#include "schema/json/node.h"
#include "schema/json_print.h"
#include "schema/jvalue_print.h"
#include "table/logical.h"
#include "table/loose_json.h"
#include "table/tally.h"

/* Later values may be larger than the sample's. The other digits are left for later decimals, so
 * that a reader can join older and newer exports without rounding. */
enum { WHOLE_DIGITS_MIN = DECIMAL_DIGITS_MAX - DECIMAL_OPEN_SCALE };

static const char *const type_names[] = {"null",   "boolean", "integer", "number",
                                         "string", "array",   "object"};
enum { TYPE_NAMES = sizeof type_names / sizeof type_names[0] };

struct proposal {
    const struct jvalue *earlier;
    struct tallies tallies;
    struct arena arena; /* For one value. */
    struct loose_json json;
};

static const struct {
    unsigned types;     /* 0: the types that were seen. */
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
    [GUESS_BOOLEAN] = {.types = TYPE_BOOLEAN},
    [GUESS_TEXT] = {TYPE_STRING, .column = "text"},
    [GUESS_LIST] = {.types = TYPE_ARRAY},
    [GUESS_STRUCT] = {.types = TYPE_OBJECT},
};

struct proposal *proposal_new(const struct schema *earlier)
{
    struct proposal *proposal = memory_allocate(sizeof *proposal);
    if (proposal == NULL)
        return NULL;
    if (earlier != NULL && schema_format_of(earlier) == SCHEMA_JSON)
        proposal->earlier = ((const struct json_schema *)earlier)->root->json;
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

/* An object that is being printed. A field has one line, so that it is easy to edit. */
struct object {
    struct text *out;
    int indent; /* That of the line on which a member stands. */
    bool has_lines, has_members;
};

static struct object object_begin(const struct object *outer, bool has_lines)
{
    text_add(outer->out, "{");
    return (struct object){outer->out, outer->indent + 2 * has_lines, has_lines, false};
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

static struct column_type decimal_for(const struct tally *tally, struct column_type earlier)
{
    int32_t whole = tally->whole_digits > WHOLE_DIGITS_MIN ? tally->whole_digits : WHOLE_DIGITS_MIN;
    struct column_type type = {COLUMN_DECIMAL, whole + tally->scale, .scale = tally->scale};
    return column_type_widen(type, earlier.kind == COLUMN_DECIMAL ? earlier : type);
}

static void print_column(struct object *object, enum guess guess, struct column_type decimal)
{
    struct text *out = keyword_begin(object, LOGICAL_KEYWORD);
    if (guess == GUESS_DECIMAL)
        text_add(out, "\"decimal(%d,%d)\"", decimal.precision, decimal.scale);
    else
        text_add(out, "\"%s\"", guesses[guess].column == NULL ? "json" : guesses[guess].column);
}

/* The tally and the earlier subschema may both be NULL. */
static void print_subschema(struct object *outer, struct slice name, const struct tally *tally,
                            const struct jvalue *earlier);

static void print_properties(struct object *outer, const struct tally *tally,
                             const struct jvalue *earlier)
{
    (void)keyword_begin(outer, "properties");
    struct object object = object_begin(outer, true);
    for (size_t i = 0; i < jvalue_member_count(earlier); i++) {
        struct jvalue_member member = jvalue_member(earlier, i);
        print_subschema(&object, member.name, tally_field(tally, member.name), member.value);
    }
    for (const struct tally *field = tally == NULL ? NULL : tally->fields; field != NULL;
         field = field->hh.next) {
        if (jvalue_find(earlier, field->name) == NULL)
            print_subschema(&object, field->name, field, NULL);
    }
    object_end(&object);
}

static void print_children(struct object *object, const struct tally *tally, enum guess guess)
{
    if (guess == GUESS_LIST)
        print_subschema(object, slice_of("items"), tally->element, NULL);
    if (guess == GUESS_STRUCT) {
        text_add(keyword_begin(object, "additionalProperties"), "false");
        print_properties(object, tally, NULL);
    }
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

/* The column that the earlier subschema gives. GUESS_ANY: it takes any value, or is not simple. */
static enum guess guess_of(const struct jvalue *earlier, struct column_type chosen)
{
    const char *column = jvalue_text(jvalue_get(earlier, LOGICAL_KEYWORD));
    unsigned types = types_of(jvalue_get(earlier, "type"));
    if (chosen.kind == COLUMN_DECIMAL)
        return GUESS_DECIMAL;
    if (chosen.kind == COLUMN_STRING || jvalue_get(earlier, "connect.type") != NULL)
        return GUESS_ANY;
    for (enum guess guess = 0; guess < GUESS_ANY; guess++) {
        const char *format = guesses[guess].format;
        if (column != NULL
                ? guesses[guess].column != NULL && strcasecmp(column, guesses[guess].column) == 0
            : format != NULL ? jvalue_is_text(jvalue_get(earlier, "format"), format)
                             : types != 0 && types == guesses[guess].types)
            return guess;
    }
    return GUESS_ANY;
}

/* Pydantic's schema for output declares a Decimal as a mere string with a title. */
static bool hides_decimal(const struct tally *tally, const struct jvalue *earlier)
{
    return tally_guess(tally) == GUESS_DECIMAL && tally->types == TYPE_STRING &&
           jvalue_get(earlier, "title") != NULL && jvalue_get(earlier, "connect.type") == NULL;
}

/* Somebody may have corrected the earlier schema, so a type changes only if the sample has outgrown
 * it. GUESS_NULL: it stays. */
static enum guess new_guess(const struct tally *tally, const struct jvalue *earlier,
                            struct column_type chosen)
{
    enum guess before = guess_of(earlier, chosen), guess = tally_guess(tally);
    if (guess == GUESS_NULL)
        return GUESS_NULL;
    if (chosen.kind == COLUMN_NULL && hides_decimal(tally, earlier))
        return GUESS_DECIMAL;
    if (before == GUESS_ANY)
        return GUESS_NULL;
    bool is_time = before < GUESS_INTEGER;
    if (before <= GUESS_DECIMAL && guess <= GUESS_DECIMAL && is_time == (guess < GUESS_INTEGER) &&
        tally->votes[guess] > tally->votes[before])
        return guess;
    /* A column of times also takes numbers that the tally does not count as times. */
    if (!tally_mostly_fits(tally, before) && (!is_time || guess == GUESS_TEXT))
        return guess;
    bool lacks_digits =
        before == GUESS_DECIMAL && (decimal_for(tally, chosen).scale > chosen.scale ||
                                    tally->whole_digits > chosen.precision - chosen.scale);
    return lacks_digits ? GUESS_DECIMAL : GUESS_NULL;
}

static void print_widened(struct object *object, const struct tally *tally,
                          const struct jvalue *earlier)
{
    const struct jvalue *type = jvalue_get(earlier, "type");
    const struct jvalue *keyword = jvalue_get(earlier, LOGICAL_KEYWORD);
    bool is_root = object->has_lines;
    struct shape chosen = {0};
    (void)logical_of_keyword(jvalue_string(keyword), &chosen);
    enum guess guess =
        tally == NULL || is_root ? GUESS_NULL : new_guess(tally, earlier, chosen.type);
    for (size_t i = 0; i < jvalue_member_count(earlier); i++) {
        struct jvalue_member member = jvalue_member(earlier, i);
        if (slice_equals_text(member.name, "properties"))
            print_properties(object, tally, member.value);
        else if (slice_equals_text(member.name, "items"))
            print_subschema(object, member.name, tally == NULL ? NULL : tally->element,
                            member.value);
        else if (guess != GUESS_NULL && member.value == type) /* A version may only add types. */
            print_types(object, types_of(type) | tally->types | guesses[guess].types);
        else if (is_root ? !slice_equals_text(member.name, "$comment")
                         : guess == GUESS_NULL || member.value != keyword)
            jvalue_print(member_begin(object, member.name), member.value, JVALUE_JAVA_DECIMAL,
                         false);
    }
    if (guess != GUESS_NULL)
        print_column(object, guess, decimal_for(tally, chosen.type));
}

static void print_subschema(struct object *outer, struct slice name, const struct tally *tally,
                            const struct jvalue *earlier)
{
    enum guess guess = tally_guess(tally);
    (void)member_begin(outer, name);
    if (earlier != NULL && !jvalue_is(earlier, JVALUE_OBJECT)) {
        jvalue_print(outer->out, earlier, JVALUE_JAVA_DECIMAL, false);
        return;
    }
    struct object object = object_begin(outer, false);
    if (earlier != NULL && !jvalue_is_text(jvalue_get(earlier, "type"), "null")) {
        print_widened(&object, tally, earlier);
    } else if (tally == NULL || guess == GUESS_NULL) {
        text_add(keyword_begin(&object, "type"), "\"null\"");
    } else if (guess != GUESS_ANY) {
        print_types(&object, guesses[guess].types != 0 ? guesses[guess].types : tally->types);
        if (guesses[guess].format != NULL && tally->types == TYPE_STRING)
            text_add(keyword_begin(&object, "format"), "\"%s\"", guesses[guess].format);
        else if (guesses[guess].types == 0)
            print_column(&object, guess, decimal_for(tally, (struct column_type){0}));
        print_children(&object, tally, guess);
    }
    object_end(&object);
}

enum error proposal_print(const struct proposal *proposal, const char *comment, struct text *out)
{
    const struct tally *root = &proposal->tallies.root;
    if (proposal->tallies.failed)
        return ERROR_OUT_OF_MEMORY;
    if (root->count == 0)
        return ERROR_NOT_FOUND;
    struct object object = object_begin(&(struct object){.out = out}, true);
    json_print_string(keyword_begin(&object, "$comment"), slice_of(comment));
    if (jvalue_get(proposal->earlier, "properties") != NULL ||
        jvalue_get(proposal->earlier, "items") != NULL) {
        print_widened(&object, root, proposal->earlier);
    } else {
        bool is_list = root->votes[GUESS_LIST] > root->votes[GUESS_STRUCT];
        text_add(keyword_begin(&object, "type"), is_list ? "\"array\"" : "\"object\"");
        /* A pattern allows Connect's schema, and makes no column of it. */
        if (proposal->tallies.has_envelope)
            text_add(keyword_begin(&object, "patternProperties"), "{\"^schema$\":{}}");
        print_children(&object, root, is_list ? GUESS_LIST : GUESS_STRUCT);
    }
    object_end(&object);
    text_add(out, "\n");
    return out->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}
