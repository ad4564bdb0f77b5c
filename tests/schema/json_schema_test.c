/* SPDX-License-Identifier: Apache-2.0 */
/* JSON Schema: keywords, references, compatibility, and what bounds the work. */
#include "schema/schema_fixture.h"

#include "schema/json_print.h"
#include "tests/test.h"

#define RECENT "'$schema':'/draft/2020-12/schema',"
#define OPEN(properties) "{'type':'object','properties':{" properties "}}"
#define CLOSED(properties)                                                                         \
    "{'type':'object','additionalProperties':false,'properties':{" properties "}}"
#define TREE(type)                                                                                 \
    "{'definitions':{'n':" CLOSED("'v':{'type':'" type "'},'more':{'items':{'$ref':"               \
                                  "'#/definitions/n'}}") "},'$ref':'#/definitions/n'}"
/* A record `a` with a member of the type `b`, which leads back to `a`. */
#define CIRCLE(type)                                                                               \
    "'definitions':{'a':" OPEN("'b':{'$ref':'#/definitions/b'},'v':{'type':'" type                 \
                               "'}") ",'b':" OPEN("'a':{'$ref':'#/definitions/a'}") "}"

/* A case is a schema, a good value, a bad one, and a part of the reason. */
static void assert_cases(const char *const cases[][4], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct schema *schema = parsed(SCHEMA_JSON, json(cases[i][0]));
        assert_codec(schema, json(cases[i][1]), slice_of(json(cases[i][1])), NULL);
        assert_not_encoded(schema, json(cases[i][2]), cases[i][3]);
        assert_reads(SCHEMA_JSON, json(cases[i][0]), json(cases[i][0]), NULL);
        assert_reads(SCHEMA_JSON, "{}", json(cases[i][0]), NULL);
        assert_reads(SCHEMA_JSON, json(cases[i][0]), "true", "");
        schema_release(schema);
    }
}

TEST(each_keyword_takes_and_refuses)
{
    static const char *const cases[][4] = {
        {"{'type':['integer','null']}", "2.0", "2.5", "expected null or integer"},
        {"{'enum':[1,{'a':[2]}]}", "{'a':[2.0]}", "{'a':[3]}", "values of \"enum\""},
        {"{'const':'a'}", "'a'", "'b'", "\"const\""},
        {"{'minimum':1,'exclusiveMaximum':3}", "1", "3", "below 3"},
        {"{'minimum':1,'exclusiveMinimum':true}", "1.5", "1", "above 1"},
        {"{'maximum':18446744073709551615}", "18446744073709551615", "1e20", "at most"},
        {"{'multipleOf':0.01}", "19.99", "19.995", "multiple of 0.01"},
        {"{'maxLength':2}", "'öö'", "'abc'", "maxLength is 2"},
        {"{'pattern':'b+$'}", "'a\\nbb'", "'bb\\n'", "matches b+$"},
        {"{'items':[{'type':'string'}],'additionalItems':false}", "['a']", "['a',1]",
         "[1]: expected nothing"},
        {"{'prefixItems':[true],'items':{'type':'string'}}", "[1,'a']", "[1,2]",
         "[1]: expected string"},
        {"{'contains':{'const':1},'maxContains':1}", "[0,1]", "[1,1]", "maxContains"},
        {"{'uniqueItems':true}", "[0,false,[1],[2]]", "[{'a':1,'b':2},{'b':2,'a':1.0}]", "equal"},
        {"{'required':['a']}", "{'a':null}", "{}", "a: the property is required"},
        {"{'patternProperties':{'^x':{'type':'null'}},'additionalProperties':false}", "{'xa':null}",
         "{'y':1}", "y: the schema has no such"},
        {"{'propertyNames':{'maxLength':1}}", "{'a':1}", "{'ab':1}", "ab: it has 2"},
        {"{'dependencies':{'a':['b']}}", "{'b':1}", "{'a':1}", "b: the property is required"},
        {"{'oneOf':[{'minimum':1},{'maximum':2}]}", "0", "1", "fits 2 branches of oneOf"},
        {"{'anyOf':[{'type':'null'},{'type':'string','minLength':1}]}", "null", "''", "minLength"},
        {"{'not':{'type':'null'}}", "1", "null", "\"not\""},
        {"{'if':{'minimum':5},'then':{'multipleOf':5},'else':{'const':0}}", "10", "1", "const"},
        {"{" RECENT "'allOf':[" OPEN("'a':true") "],'unevaluatedProperties':false}", "{'a':1}",
         "{'b':1}", "b: the schema has no such"},
        {"{" RECENT "'$id':'u:/a/b','$defs':{'x':{'$id':'c/"
         "d','$defs':{'y':{'$anchor':'n','type':'null'}}}},'$ref':'./c/d#n'}",
         "null", "1", "expected null"},
        {"{'definitions':{'a/b "
         "c':{'type':'null'}},'$ref':'#/definitions/a~1b%20c','type':'string'}",
         "null", "''", "expected null"},
        {TREE("integer"), "{'more':[{'v':1}]}", "{'more':[{},{'v':''}]}",
         "more[1].v: expected integer"},
        {"{'$ref':'http://example.org/draft-07/schema#'}", "{'a':1}", "1", "boolean or object"},
        {"{'$ref':'https://example.org/draft/2020-12/meta/core'}", "true", "1", "or object"},
        {"{'allOf':[{'$ref':'http://example.org/draft-04/schema#/properties/title'}],"
         "'type':'string'}",
         "''", "1", "expected string"},
    };
    assert_cases(cases, sizeof cases / sizeof cases[0]);
}

TEST(readers_take_what_the_rules_say)
{
    static const char *const cases[][3] = {
        /* The reader, the writer, and a part of the reasons. */
        {"{'type':'number'}", "{'type':'integer'}", NULL},
        {"{'type':'integer'}", "{'type':'number'}", "number cannot be read as integer"},
        {"{'enum':[1,2]}", "{'const':2}", NULL},
        {"{'maximum':18446744073709551614}", "{'maximum':18446744073709551615}", "maximum"},
        {"{'prefixItems':[{'type':'null'}],'unevaluatedItems':{'type':'null'}}",
         "{'unevaluatedItems':{'type':'null'}}", NULL},
        {"{'oneOf':[{'type':'integer'},{'type':'number'}]}",
         "{'anyOf':[{'type':'integer'},{'type':'number'}]}", "may overlap"},
        {"{'type':'number','connect.type':'bytes'}", "{'type':'string','connect.type':'bytes'}",
         NULL},
        {"{'enum':[1]}", "{'enum':[1,2]}", "lost a value"},
        {"{'type':'string'}", "{'enum':['a']}", NULL},
        {"{'maximum':5,'multipleOf':2}", "{'exclusiveMaximum':5,'multipleOf':4}", NULL},
        {"{'exclusiveMinimum':5}", "{'minimum':5}", "minimum is new or higher"},
        {"{'pattern':'a'}", "{'pattern':'b'}", "pattern is new or changed"},
        {OPEN("'a':{'type':'string'}"), OPEN(""),
         "a: the property is new, and the written object is open"},
        {OPEN(""), OPEN("'a':{'type':'string'}"), NULL},
        {CLOSED("'a':{'type':'string'}"), CLOSED(""), NULL},
        {CLOSED(""), CLOSED("'a':true"), "\"a\" is gone"},
        {CLOSED(""), OPEN(""), "additionalProperties is new"},
        {"{'required':['a']}", "{}", "\"a\" is newly required"},
        {"{'required':['a'],'properties':{'a':{'default':1}}}", "{}", NULL},
        {"{'oneOf':[{'type':'null'},{'type':'string'}]}", "{'type':['string','null']}", NULL},
        {"{'type':['string','null']}", "{'anyOf':[{'type':'null'},{'type':'string'}]}", NULL},
        {"{'anyOf':[{'const':3},{'const':2},{'const':1}]}", "{'oneOf':[{'const':1},{'const':2}]}",
         NULL},
        {"{'oneOf':[{'const':1}]}", "{'oneOf':[{'const':1},{'const':2}]}", "no branch of oneOf"},
        {"{'allOf':[{'minimum':1}]}", "{'allOf':[{'maximum':9},{'minimum':2}]}", NULL},
        {TREE("number"), TREE("integer"), NULL},
        {TREE("integer"), TREE("number"), "v: number cannot be read as integer"},
        /* `b` seems to hold while `a` is being compared for a branch, which then fails. */
        {"{" CIRCLE("integer") ","
                               "'properties':{'x':{'anyOf':[{'$ref':'#/definitions/a'},true]},"
                               "'y':{'$ref':'#/definitions/b'}}}",
         "{" CIRCLE("number") ","
                              "'properties':{'x':{'$ref':'#/definitions/a'},"
                              "'y':{'$ref':'#/definitions/b'}}}",
         "y.a.v: number cannot be read as integer"},
        {"{'properties':{'a':true},'additionalProperties':false,'patternProperties':{'a':false}}",
         "{'properties':{'a':true},'additionalProperties':false}", "a: any type cannot be read"},
        {"{'properties':{'a':true},'additionalProperties':false,'patternProperties':{'b':false}}",
         "{'properties':{'a':true},'additionalProperties':false}", NULL},
        {"{'unevaluatedItems':false}", "{'prefixItems':[true],'unevaluatedItems':false}",
         "[]: any type cannot be read"},
        {"{'unevaluatedProperties':false}",
         "{'patternProperties':{'a':true},'unevaluatedProperties':false}", "\"a\" is gone"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_reads(SCHEMA_JSON, json(cases[i][0]), json(cases[i][1]), cases[i][2]);
}

TEST(wrong_schemas_are_refused_with_their_path)
{
    static const char *const cases[][2] = {
        {"{", "no JSON"},
        {"7", "expected a schema"},
        {OPEN("'a':{'type':'strin'}"), "properties.a.type: expected null, boolean"},
        {"{'anyOf':[{},{'minLength':-1}]}", "anyOf[1].minLength: expected a whole number"},
        {"{'pattern':'('}", "pattern: expected a regular expression"},
        {"{'$ref':'other.json'}",
         "\"other.json\" is neither in the schema nor among its references"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct schema *schema;
        struct schema_problem problem;
        assert_int_equal(
            schema_parse(SCHEMA_JSON, slice_of(json(cases[i][0])), NULL, 0, &schema, &problem),
            ERROR_MALFORMED);
        assert_contains(problem.reason, cases[i][1]);
    }
}

TEST(references_and_forms)
{
    struct schema_source source = {slice_of("types.json"), slice_of(json(TREE("integer")))};
    struct slice text =
        slice_of(json("\xef\xbb\xbf{ 'title': 'T', '$id': 'u://h/t', 'minimum': 1.50,"
                      "'items': {'$ref':'types.json#/definitions/n'} }"));
    struct schema *schema;
    struct schema_problem problem;
    assert_int_equal(schema_parse(SCHEMA_JSON, text, &source, 1, &schema, &problem), ERROR_NONE);
    assert_printed(schema, SCHEMA_FORM_STORED,
                   json("{'title':'T','$id':'u://h/t','minimum':1.50,'items':{'$ref':'types.json#/"
                        "definitions/n'}}"));
    assert_printed(schema, SCHEMA_FORM_NORMAL,
                   json("{'$id':'u://h/t','items':{'$ref':'types.json#/definitions/"
                        "n'},'minimum':1.50,'title':'T'}"));
    assert_codec(schema, json(" [\n{ 'v' : 1.0E2 } ] "), SLICE_NULL, json("[{'v':1.0E2}]"));
    assert_not_encoded(schema, json("[{'w':1}]"), "[0].w");
    static const char *const broken[] = {"",      "[1,]", "01",  "{'a' 1}", "'\n'",
                                         "'\\x'", "1 2",  "tru", "'\xff'"};
    for (size_t i = 0; i < sizeof broken / sizeof broken[0]; i++)
        assert_not_decoded(schema, slice_of(json(broken[i])), "no JSON");
    schema_release(schema);
}

TEST(endless_checks_give_no_verdict)
{
    struct schema *circle = parsed(SCHEMA_JSON, json("{'not':{'$ref':'#'}}"));
    struct schema *slow = parsed(SCHEMA_JSON, json("{'not':{'pattern':'^(a+)+$'}}"));
    assert_not_encoded(circle, "1", "too many steps");
    assert_not_encoded(slow, json("'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!'"),
                       "too many steps");
    schema_release(circle);
    schema_release(slow);
}

/* Each start of the search runs to the end of the string. */
TEST(a_quadratic_search_gives_no_verdict)
{
    struct schema *schema = parsed(SCHEMA_JSON, json("{'pattern':'[0-9]+@'}"));
    struct text value = {0};
    text_add(&value, "\"%02000d @\"", 0);
    assert_not_encoded(schema, value.bytes, "too many steps");
    text_done(&value);
    schema_release(schema);
}

/* The two middle parts are repeated, with a running number between them. */
static void add_list(struct text *text, const char *const parts[4], int count)
{
    text_add(text, "%s", json(parts[0]));
    for (int i = 0; i < count; i++)
        text_add(text, "%s%s%d%s", i > 0 ? "," : "", json(parts[1]), i, json(parts[2]));
    text_add(text, "%s", json(parts[3]));
}

TEST(short_patterns_cannot_take_much_memory)
{
    struct text text = {0};
    struct schema *schema;
    struct schema_problem problem;
    add_list(&text, (const char *[]){"{'anyOf':[", "{'pattern':'(?:abcdefgh){2500}", "'}", "]}"},
             1500);
    assert_int_equal(schema_parse(SCHEMA_JSON, slice_of(text.bytes), NULL, 0, &schema, &problem),
                     ERROR_MALFORMED);
    assert_contains(problem.reason, "64 MiB");
    text_done(&text);
}

TEST(each_written_property_costs_a_step)
{
    struct text texts[3] = {0};
    add_list(&texts[0],
             (const char *[]){"{'anyOf':[", "{'additionalProperties':false,'title':'", "'}", "]}"},
             3300);
    add_list(&texts[1], (const char *[]){"{'type':'object','properties':{", "'", "':true", "}}"},
             3300);
    struct schema *reader = parsed(SCHEMA_JSON, texts[0].bytes);
    struct schema *writer = parsed(SCHEMA_JSON, texts[1].bytes);
    assert_int_equal(schema_reads(reader, writer, 0, &texts[2]), ERROR_TOO_LARGE);
    schema_release(reader);
    schema_release(writer);
    for (int i = 0; i < 3; i++)
        text_done(&texts[i]);
}

TEST(memory_may_run_out_anywhere)
{
    sweep_allocations(
        SCHEMA_JSON,
        json("{" RECENT "'$id':'a','propertyNames':{'pattern':'a'},'anyOf':[" OPEN(
            "'a':{'uniqueItems':true,'items':{'$ref':'#/anyOf/0'}}") "],'unevaluatedProperties':"
                                                                     "false}"),
        json("{'a':[{}]}"));
}

#define WEIGHT(type) "'w':{'type':'" type "'}"

static void assert_lenient(const char *const around[2], const char *reader, const char *writer,
                           bool passes)
{
    struct text texts[3] = {0};
    struct schema *schemas[2];
    for (int i = 0; i < 2; i++) {
        text_add(&texts[i], "%s%s%s", around[0], i == 0 ? reader : writer, around[1]);
        schemas[i] = parsed(SCHEMA_JSON, json(texts[i].bytes));
    }
    if (schema_reads(schemas[0], schemas[1], SCHEMA_LENIENT, &texts[2]) !=
        (passes ? ERROR_NONE : ERROR_INVALID_RECORD))
        fail_msg("%s <- %s", texts[0].bytes, texts[1].bytes);
    schema_release(schemas[0]);
    schema_release(schemas[1]);
    for (int i = 0; i < 3; i++)
        text_done(&texts[i]);
}

TEST(lenient_objects_change_their_properties_but_not_their_types)
{
    static const char *const places[][2] = {
        {"", ""},
        {"{'items':", "}"},
        {"{'anyOf':[{'type':'null'},", "]}"},
        {"{'oneOf':[" OPEN("'x':{'type':'null'}") ",", "]}"},
        {"{'allOf':[", "]}"},
        {"{'allOf':[" OPEN("'x':{'type':'null'}") ",", "]}"},
        {"{'oneOf':[{'type':'null'},{'$ref':'#/$defs/a'}],'$defs':{'a':", "}}"},
        {"{" RECENT "'type':'object','$ref':'#/$defs/a','$defs':{'a':", "}}"},
    };
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        assert_lenient(places[i], OPEN(WEIGHT("integer")), OPEN(""), true);
        assert_lenient(places[i], CLOSED(""), CLOSED(WEIGHT("integer")), true);
        assert_lenient(places[i], CLOSED(""), OPEN(""), true);
        assert_lenient(places[i], OPEN(WEIGHT("boolean")), OPEN(WEIGHT("integer")), false);
        assert_lenient(places[i], "{'required':['w']}", OPEN(""), false);
    }
    assert_lenient(places[2], CLOSED(""), CLOSED("") "," CLOSED(WEIGHT("integer")), false);
    assert_lenient(places[0], OPEN(WEIGHT("boolean")),
                   "{'allOf':[" OPEN("") "," OPEN(WEIGHT("integer")) "]}", false);
}

TEST(a_text_and_its_reprint_are_one_schema)
{
    static const char text[] = "{'x':[1e2,1.50,15e-1,1e0,-0.0,0.0000001,1e-6,'\\u00f6\\/\\u001f']}";
    static const char reprint[] = "{'x':[1E+2,1.50,1.5,1,0.0,1E-7,0.000001,'ö/\\u001F']}";
    struct schema *schema = parsed(SCHEMA_JSON, json(text));
    assert_printed(schema, SCHEMA_FORM_NORMAL, json(reprint));
    assert_identity(SCHEMA_JSON, json(text), json(reprint), true);
    assert_identity(SCHEMA_JSON, json("{'a':1,'b':2,'a':3}"), json("{'a':3,'b':2}"), true);
    assert_identity(SCHEMA_JSON, json("{'a':1,'b':2}"), json("{'b':2,'a':1}"), false);
    assert_identity(SCHEMA_JSON, json("{'a':1.5}"), json("{'a':1.50}"), false);
    schema_release(schema);
}

static struct schema *with_pattern(const char *pattern)
{
    struct text text = {0};
    text_add(&text, "{\"pattern\":");
    json_print_string(&text, slice_of(pattern));
    text_add(&text, "}");
    struct schema *schema = parsed(SCHEMA_JSON, text.bytes);
    text_done(&text);
    return schema;
}

TEST(patterns_of_java_and_ecma_are_run)
{
    static const char *const cases[][3] = {
        {"^[\\w-.]+$", "'a-b.c'", "'a,b'"},
        {"^[+-\\d]$", "'-'", "','"},
        {"^[\\p{L}-_]+$", "'ö-_'", "'1'"},
        {"^\\p{Alnum}[\\P{XDigit}]$", "'1g'", "'1f'"},
        {"^\\p{IsGreek}\\p{Letter}$", "'πa'", "'aa'"},
        {"^\\ud83d\\ude00\\u{f6}\\x{41}\\x42\\u002e$", "'\\ud83d\\ude00öAB.'",
         "'\\ud83d\\ude00öABC'"},
        {"^[.a.][[:digit:]][^]$", "'.1\\n'", "'b1c'"},
        {"\\Q[\\w-", "'[\\\\w-'", "'a'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct schema *schema = with_pattern(cases[i][0]);
        assert_codec(schema, json(cases[i][1]), SLICE_NULL, NULL);
        assert_not_encoded(schema, json(cases[i][2]), "matches");
        schema_release(schema);
    }
    struct schema *beyond = with_pattern("^.{0,100000}$");
    assert_not_encoded(beyond, json("'a'"), "cannot be checked: number too big");
    schema_release(beyond);
}

TEST(a_long_text_gets_a_verdict)
{
    struct schema *schema = with_pattern("^(?!x)(\\d|\\n)*$");
    struct text value = {0};
    text_add(&value, "\"%0200000d\"", 0);
    assert_codec(schema, value.bytes, SLICE_NULL, NULL);
    value.bytes[value.size - 2] = 'x';
    assert_not_encoded(schema, value.bytes, "expected a string that matches");
    text_done(&value);
    schema_release(schema);
}

TEST(records_share_a_budget_of_steps)
{
    struct schema *schema = with_pattern("^a");
    struct schema_problem problem;
    int64_t steps = 100;
    struct schema_datum datum = {.bytes = slice_of("\"a\""), .steps = &steps};
    int count = 0;
    while (count < 100 && schema_validate(schema, datum, &problem) == ERROR_NONE)
        count++;
    assert_in_range(count, 5, 50);
    assert_true(steps < 0);
    schema_release(schema);
}

TEST(numbers_and_names_count_to_their_last_character)
{
    static const char *const cases[][4] = {
        {"{'maximum':18446744073709551615}", "1", "18446744073709551616",
         "at most 18446744073709551615"},
        {"{'exclusiveMinimum':0}", "1e-400", "-0.0", "above 0"},
        {"{'type':'integer'}", "1e400", "1.00000000000000000001", "expected integer"},
        {"{'enum':[0.1]}", "1e-1", "0.10000000000000000001", "enum"},
        {"{'uniqueItems':true}", "[1e20,100000000000000000001]", "[0,-0.0]", "equal"},
        {"{'multipleOf':0.01}", "1e400", "1000000000000.001", "multiple of"},
        {"{'required':['a\\u0000']}", "{'a\\u0000':1}", "{'a':1}", "required"},
    };
    assert_cases(cases, sizeof cases / sizeof cases[0]);
}

TEST(schemas_for_java_and_for_the_drafts_are_read)
{
    static const char *const cases[][4] = {
        {"{'type':'string','required':true,'minimum':'a'}", "''", "1", "expected string"},
        {"{'definitions':{'a':{'type':'null'}},'$ref':'#/$defs/a'}", "null", "1", "null"},
        {"{'definitions':{'a':{'type':'null'}},'items':{'$id':'u:/x','items':{'$ref':'#/"
         "definitions/a'}}}",
         "[[null]]", "[[1]]", "null"},
        {"{'$id':'u:/a/r','items':{'$id':'u:/b/r','$ref':'t'},'definitions':{'a':{'$id':'u:/a/"
         "t','type':'null'},'b':{'$id':'u:/b/t'}}}",
         "[null]", "[1]", "null"},
        {"{'items':{'$id':'u:/b/r','$ref':'t'},'definitions':{'b':{'$id':'u:/b/t','type':'null'}}}",
         "[null]", "[1]", "null"},
    };
    assert_cases(cases, sizeof cases / sizeof cases[0]);
}

TEST(a_long_array_is_checked_for_equal_elements)
{
    struct schema *schema = parsed(SCHEMA_JSON, json("{'uniqueItems':true}"));
    struct text value = {0};
    add_list(&value, (const char *[]){"[", "", "", "]"}, 50000);
    assert_codec(schema, value.bytes, SLICE_NULL, NULL);
    value.size--;
    text_add(&value, ",1.2e3]");
    assert_not_encoded(schema, value.bytes, "two elements are equal");
    text_done(&value);
    schema_release(schema);
}
