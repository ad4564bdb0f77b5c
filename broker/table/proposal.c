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

enum { WHOLE_DIGITS_MIN = 10 /* Later values may be larger than those of the sample. */ };

struct proposal {
    const struct jvalue *earlier;
    struct tallies tallies;
    struct arena arena; /* For one value. */
    struct loose_json json;
};

static const struct {
    unsigned types;     /* 0: the types that were seen. */
    const char *column; /* The value of "x-column". */
    const char *format; /* It takes the place of that if all values are strings. */
} guesses[GUESSES] = {
    [GUESS_DATE] = {.column = "date", .format = "date"},
    [GUESS_LOCAL_TIMESTAMP] = {.column = "local_timestamp"},
    [GUESS_TIMESTAMP] = {.column = "timestamp", .format = "date-time"},
    [GUESS_TIMESTAMP_MS] = {.column = "timestamp_ms"},
    [GUESS_TIME] = {.column = "time"},
    [GUESS_INTEGER] = {.types = TYPE_INTEGER},
    [GUESS_DOUBLE] = {.types = TYPE_NUMBER},
    [GUESS_BOOLEAN] = {.types = TYPE_BOOLEAN},
    [GUESS_TEXT] = {.types = TYPE_STRING},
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
    static const char *const names[] = {"null",   "boolean", "integer", "number",
                                        "string", "array",   "object"};
    text_add(keyword_begin(object, "type"), "[");
    if (types & TYPE_FRACTION)
        types &= ~(unsigned)TYPE_INTEGER;
    for (unsigned i = 1; i < sizeof names / sizeof names[0]; i++) {
        if (types >> i & 1)
            text_add(object->out, "\"%s\",", names[i]);
    }
    text_add(object->out, "\"null\"]");
}

static int32_t scale_of(const struct tally *tally)
{
    int32_t whole = tally->whole_digits > WHOLE_DIGITS_MIN ? tally->whole_digits : WHOLE_DIGITS_MIN;
    struct column_type type = {COLUMN_DECIMAL, whole + tally->scale, .scale = tally->scale};
    return column_type_widen(type, type).scale;
}

static void print_column(struct object *object, const struct tally *tally, enum guess guess)
{
    if (guess == GUESS_DECIMAL)
        text_add(keyword_begin(object, "x-column"), "\"decimal(%d,%d)\"", DECIMAL_DIGITS_MAX,
                 scale_of(tally));
    else if (guesses[guess].format != NULL && tally->types == TYPE_STRING)
        text_add(keyword_begin(object, "format"), "\"%s\"", guesses[guess].format);
    else if (guesses[guess].column != NULL)
        text_add(keyword_begin(object, "x-column"), "\"%s\"", guesses[guess].column);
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

static bool is_only_integer(const struct jvalue *type)
{
    return jvalue_is_text(type, "integer") ||
           (jvalue_length(type) == 2 && jvalue_is_text(jvalue_at(type, 0), "integer") &&
            jvalue_is_text(jvalue_at(type, 1), "null"));
}

/* By default Pydantic declares a Decimal as a number or a string, or as a string with a title.
 * So only the values can tell it from text. */
static bool hides_decimal(const struct tally *tally, const struct jvalue *earlier)
{
    const struct jvalue *branches = jvalue_get(earlier, "anyOf");
    if (tally_guess(tally) == GUESS_DECIMAL)
        return branches != NULL || (jvalue_get(earlier, "title") != NULL &&
                                    jvalue_is_text(jvalue_get(earlier, "type"), "string"));
    return tally->types == TYPE_STRING && tally->votes[GUESS_DECIMAL] == tally->count &&
           jvalue_length(branches) > 0 &&
           jvalue_is_text(jvalue_get(jvalue_at(branches, 0), "type"), "number");
}

/* Somebody may have corrected the earlier schema. So it only gains fields and decimals. */
static void print_widened(struct object *object, const struct tally *tally,
                          const struct jvalue *earlier)
{
    const struct jvalue *type = jvalue_get(earlier, "type");
    struct shape chosen = {0};
    bool is_chosen = logical_of_keyword(jvalue_string(jvalue_get(earlier, "x-column")), &chosen);
    bool gains_fractions =
        tally != NULL && !is_chosen && is_only_integer(type) && (tally->types & TYPE_FRACTION);
    bool gains_decimals =
        tally != NULL &&
        (is_chosen ? chosen.type.kind == COLUMN_DECIMAL && scale_of(tally) > chosen.type.scale
                   : (gains_fractions && tally_guess(tally) == GUESS_DECIMAL) ||
                         hides_decimal(tally, earlier));
    for (size_t i = 0; i < jvalue_member_count(earlier); i++) {
        struct jvalue_member member = jvalue_member(earlier, i);
        if (slice_equals_text(member.name, "properties"))
            print_properties(object, tally, member.value);
        else if (slice_equals_text(member.name, "items"))
            print_subschema(object, member.name, tally == NULL ? NULL : tally->element,
                            member.value);
        else if (gains_fractions && member.value == type)
            print_types(object, TYPE_NUMBER);
        else if (!(gains_decimals && slice_equals_text(member.name, "x-column")) &&
                 !(object->has_lines && slice_equals_text(member.name, "$comment")))
            jvalue_print(member_begin(object, member.name), member.value, JVALUE_JAVA_DECIMAL,
                         false);
    }
    if (gains_decimals)
        print_column(object, tally, GUESS_DECIMAL);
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
        print_column(&object, tally, guess);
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
