/* SPDX-License-Identifier: Apache-2.0 */
/* Which Avro texts are one schema to Java's clients, and the forms in which they are kept. */
#include "schema/schema_fixture.h"
#include "tests/test.h"

#define FIELDS(fields) "{'type':'record','name':'R','namespace':'n','fields':[" fields "]}"
#define FIELD(rest) FIELDS("{'name':'f','type':" rest "}")
#define TWO(first, second) FIELDS("{'name':'f','type':" first "},{'name':'g','type':" second "}")
#define TAG(rest) "{'type':'fixed','name':'Tag','size':1" rest "}"

TEST(a_text_and_its_reprint_are_one_schema)
{
    static const char *const cases[][2] = {
        {FIELD("'int','order':'ascending','aliases':[],'doc':null"), FIELD("'int'")},
        {FIELD("'int','order':'IGNORE'"), FIELD("'int','order':'ignore'")},
        {FIELD("'int','aliases':['b','a','b']"), FIELD("'int','aliases':['a','b']")},
        {FIELD("'double','default':'1e10'"), FIELD("'double','default':1.0E10")},
        {FIELD(TAG(",'aliases':['n.Old'],'items':1")), FIELD(TAG(",'aliases':['Old']"))},
        {"{'type':'fixed','name':'..Tag','size':1}", TAG(",'namespace':'.'")},
        {"{'type':'string','doc':'d','size':20}", "'string'"},
        {"{'type':'map','name':'m','values':'int'}", "{'values':'int','type':'map'}"},
        {"{'type':'int','x':{'b':1.50,'a':-0}}", "{'type':'int','x':{'a':0,'b':1.5}}"},
        {TWO("['null','Tag']", TAG("")), TWO("['null'," TAG("") "]", "'n.Tag'")},
        {TWO(TAG(""), TAG(",'doc':'again'")), TWO(TAG(""), "'Tag'")},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_identity(SCHEMA_AVRO, json(cases[i][0]), json(cases[i][1]), true);
}

TEST(what_java_keeps_makes_another_schema)
{
    static const char *const texts[] = {
        FIELD("'double'"),
        FIELD("'double','doc':''"),
        FIELD("'double','default':1"),
        FIELD("'double','default':1.0"),
        FIELD("'double','order':'ignore'"),
        FIELD("'double','aliases':['a']"),
        FIELD("{'type':'double','default':1}"),
        FIELD("'double','x':18446744073709551615"),
        FIELD("'double','x':18446744073709551614"),
        FIELD(TAG("")),
        FIELD(TAG(",'namespace':''")),
        TWO(TAG(""), "'Tag'"),
        TWO(TAG(""), "'R'"),
    };
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        for (size_t j = 0; j < i; j++)
            assert_identity(SCHEMA_AVRO, json(texts[i]), json(texts[j]), false);
    }
}

TEST(forms_are_spelled_as_expected)
{
    static const struct {
        enum schema_form form;
        const char *text, *printed;
    } cases[] = {
        {SCHEMA_FORM_STORED, TAG(",'x':[1.50,1.000000000000000001,1e400]"),
         TAG(",'x':[1.5,1.000000000000000001,1e400]")},
        {SCHEMA_FORM_STORED, TWO("'Tag'", TAG("")), TWO(TAG(""), "'Tag'")},
        {SCHEMA_FORM_NORMAL, TAG(",'doc':'','x':[1e7,9999999.0,1e-3,0.00012,'\\u001f']"),
         TAG(",'x':[1.0E7,9999999.0,0.001,1.2E-4,'\\u001F']")},
        {SCHEMA_FORM_NORMAL, TAG(",'a':1,'scale':1,'precision':2,'logicalType':'decimal'"),
         TAG(",'logicalType':'decimal','precision':2,'scale':1,'a':1")},
        {SCHEMA_FORM_NORMAL, FIELD(TAG(",'aliases':['z.A','B','a.C']")),
         FIELD(TAG(",'aliases':['a.C','B','z.A']"))},
        {SCHEMA_FORM_NORMAL,
         FIELD("{'type':'map','values':'float'},'default':{'b':1,'a':0.123456789}"),
         FIELD("{'type':'map','values':'float'},'default':{'a':0.12345679,'b':1.0}")},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct schema *schema = parsed(SCHEMA_AVRO, json(cases[i].text));
        assert_printed(schema, cases[i].form, json(cases[i].printed));
        schema_release(schema);
    }
}

/* A generated class has its referenced types inline. Two references may define the same type. */
TEST(the_identity_has_the_types_of_references)
{
    const char *inline_text = json("[" TAG("") "]");
    struct schema_source sources[] = {
        {slice_of("Tag"), slice_of(json(TAG("")))},
        {slice_of("n.R"), slice_of(json(FIELD(TAG(",'namespace':''"))))}};
    struct schema *whole = parsed(SCHEMA_AVRO, inline_text), *schema;
    struct schema_problem problem;
    struct text identity = {0};
    assert_int_equal(
        schema_parse(SCHEMA_AVRO, slice_of(json("['Tag']")), sources, 2, &schema, &problem),
        ERROR_NONE);
    assert_int_equal(schema_print(whole, SCHEMA_FORM_IDENTITY, &identity), ERROR_NONE);
    assert_printed(schema, SCHEMA_FORM_IDENTITY, identity.bytes);
    assert_printed(schema, SCHEMA_FORM_RESOLVED, inline_text);
    text_done(&identity);
    schema_release(schema);
    schema_release(whole);
}

TEST(a_chain_of_later_definitions_is_bounded)
{
    struct text text = {0};
    struct schema *schema;
    struct schema_problem problem;
    for (int i = 0; i < 1000; i++)
        text_add(&text,
                 "%c{\"type\":\"record\",\"name\":\"R%d\",\"fields\":[{\"name\":\"f\",\"type\":\"R%"
                 "d\"}]}",
                 i == 0 ? '[' : ',', i, (i + 1) % 1000);
    text_add(&text, "]");
    assert_int_equal(schema_parse(SCHEMA_AVRO, slice_of(text.bytes), NULL, 0, &schema, &problem),
                     ERROR_MALFORMED);
    assert_contains(problem.reason, "nest deeper");
    text_done(&text);
}

TEST(verdicts_are_those_of_java)
{
    static const char *const cases[][2] = {
        {FIELD("'int','order':'up'"), "f: \"order\" must be"},
        {FIELD("'int','aliases':'a'"), "f: \"aliases\" must be"},
        {FIELD("'long','default':9223372036854775808"), "is no long"},
        {FIELD("'float','default':0.1234567890123"), "sound"},
        {FIELD("{'type':'enum','name':'E','symbols':['A']},'default':''"), "sound"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct schema *schema = parsed(SCHEMA_AVRO, json(cases[i][0]));
        assert_contains(schema->flaw != NULL ? schema->flaw : "sound", cases[i][1]);
        schema_release(schema);
    }
    assert_reads(SCHEMA_AVRO, json(FIELD("'int','aliases':['g']")), json(TWO("'int'", "'int'")),
                 "two written fields");
}

TEST(memory_may_run_out_anywhere)
{
    sweep_allocations(SCHEMA_AVRO,
                      json(TWO("['float','Tag',{'type':'map','values':" TAG("") "}],'default':1.5",
                               TAG("") ",'aliases':['b','a']")),
                      json("{'f':0.5,'g':'AA=='}"));
}
