/* SPDX-License-Identifier: Apache-2.0 */
/* Which schema reads what another one has written: the rules of Avro's schema resolution. */
#include "schema/schema_fixture.h"
#include "tests/test.h"

#define RECORD(name, fields) "{\"type\":\"record\",\"name\":\"" name "\",\"fields\":[" fields "]}"
#define FIELD(name, type) "{\"name\":\"" name "\",\"type\":" type "}"
#define FIELD_OR(name, type, otherwise)                                                            \
    "{\"name\":\"" name "\",\"type\":" type ",\"default\":" otherwise "}"

static const struct {
    const char *reader;
    const char *writer;
    const char *difference; /* NULL: it reads it. */
} cases[] = {
    {"\"long\"", "\"int\"", NULL},
    {"\"double\"", "\"long\"", NULL},
    {"\"string\"", "\"bytes\"", NULL},
    {"\"int\"", "\"long\"", "long cannot be read as int"},
    {"\"string\"", "\"int\"", "int cannot be read as string"},
    {"[\"null\",\"long\"]", "\"int\"", NULL},
    {"[\"null\",\"string\"]", "\"int\"", "no branch of a union takes \"int\""},
    {"\"int\"", "[\"null\",\"int\"]", "null cannot be read as int"},
    {"\"long\"", "[\"int\",\"long\"]", NULL},
    {"{\"type\":\"array\",\"items\":\"long\"}", "{\"type\":\"array\",\"items\":\"int\"}", NULL},
    {"{\"type\":\"map\",\"values\":\"int\"}", "{\"type\":\"map\",\"values\":\"string\"}",
     "string cannot be read as int"},
    /* Fields that come need a default, those that go do not matter. */
    {RECORD("r", FIELD("a", "\"int\"")),
     RECORD("r", FIELD("a", "\"int\"") "," FIELD("b", "\"int\"")), NULL},
    {RECORD("r", FIELD("a", "\"int\"") "," FIELD("b", "\"int\"")),
     RECORD("r", FIELD("a", "\"int\"")), "field \"b\" of \"r\" is new and has no default"},
    {RECORD("r", FIELD("a", "\"int\"") "," FIELD_OR("b", "\"int\"", "0")),
     RECORD("r", FIELD("a", "\"int\"")), NULL},
    /* Another name needs an alias; the namespace does not matter. */
    {RECORD("other", ""), RECORD("r", ""), "record \"other\" was called \"r\""},
    {RECORD("new.r", ""), RECORD("old.r", ""), NULL},
    {"{\"type\":\"record\",\"name\":\"other\",\"aliases\":[\"r\"],\"fields\":[]}", RECORD("r", ""),
     NULL},
    {RECORD("r", "{\"name\":\"b\",\"aliases\":[\"a\"],\"type\":\"int\"}"),
     RECORD("r", FIELD("a", "\"int\"")), NULL},
    {"{\"type\":\"enum\",\"name\":\"e\",\"symbols\":[\"A\",\"B\"]}",
     "{\"type\":\"enum\",\"name\":\"e\",\"symbols\":[\"A\"]}", NULL},
    {"{\"type\":\"enum\",\"name\":\"e\",\"symbols\":[\"A\"]}",
     "{\"type\":\"enum\",\"name\":\"e\",\"symbols\":[\"A\",\"B\"]}", "enum \"e\" has lost \"B\""},
    {"{\"type\":\"enum\",\"name\":\"e\",\"symbols\":[\"A\"],\"default\":\"A\"}",
     "{\"type\":\"enum\",\"name\":\"e\",\"symbols\":[\"A\",\"B\"]}", NULL},
    {"{\"type\":\"fixed\",\"name\":\"f\",\"size\":4}",
     "{\"type\":\"fixed\",\"name\":\"f\",\"size\":8}", "fixed \"f\" has another size"},
    /* Each difference has its path, also inside a union. */
    {RECORD("r", FIELD("a", "[\"null\"," RECORD(
                                "s", FIELD("b", "\"int\"") "," FIELD("c", "\"int\"")) "]")),
     RECORD("r", FIELD("a", RECORD("s", FIELD("b", "\"long\"")))),
     "a.b: long cannot be read as int; it can as long, float, double or a union with that\na.c: "
     "field"},
    /* Records that contain themselves. */
    {RECORD("r", FIELD("next", "[\"null\",\"r\"]") "," FIELD("n", "\"long\"")),
     RECORD("r", FIELD("next", "[\"null\",\"r\"]") "," FIELD("n", "\"int\"")), NULL},
    {RECORD("r", FIELD("next", "[\"null\",\"r\"]") "," FIELD("n", "\"int\"")),
     RECORD("r", FIELD("next", "[\"null\",\"r\"]") "," FIELD("n", "\"long\"")),
     "long cannot be read as int"},
};

TEST(readers_read_what_the_rules_say)
{
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_reads(SCHEMA_AVRO, cases[i].reader, cases[i].writer, cases[i].difference);
}

/* All records have the short name R, and only the reader's last one reads any of the writer's. */
TEST(the_pairs_of_records_are_limited)
{
    struct text texts[3] = {0};
    for (int i = 0; i < 720; i++) {
        text_add(&texts[0], "%s" RECORD("n%d.R", FIELD("a", "\"int\"")), i == 0 ? "[" : ",", i);
        text_add(&texts[1], "%s" RECORD("n%d.R", ""), i == 0 ? "[" : ",", i);
    }
    text_add(&texts[0], "," RECORD("R", "") "]");
    text_add(&texts[1], "]");
    struct schema *reader = parsed(SCHEMA_AVRO, texts[0].bytes);
    struct schema *writer = parsed(SCHEMA_AVRO, texts[1].bytes);
    assert_int_equal(schema_reads(reader, writer, 0, &texts[2]), ERROR_TOO_LARGE);
    schema_release(reader);
    schema_release(writer);
    for (int i = 0; i < 3; i++)
        text_done(&texts[i]);
}
