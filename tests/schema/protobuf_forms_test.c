/* SPDX-License-Identifier: Apache-2.0 */
/* Protobuf as Confluent's clients see it: identity, the normal form, positions and options. */
#include "schema/schema_fixture.h"

#include "schema/protobuf/numbering.h"
#include "tests/test.h"

#define P3 "syntax='proto3';"
#define P2 "syntax='proto2';"
#define MAP "map<string, int32> m = 1;"
#define SPELLED(name)                                                                              \
    "repeated " name " m = 1; message " name                                                       \
    " { option map_entry = true; string key = 1; int32 value = 2; }"
#define NESTED "message B {} message C {}"
#define NOTE                                                                                       \
    P2 "package o; import 'google/protobuf/descriptor.proto'; message N { optional N n = 1; "      \
       "repeated double d = 2; } extend google.protobuf.FileOptions { optional N note = 5000; }"

static struct text form_of(const char *text, enum schema_form form)
{
    struct text printed = {0};
    struct schema *schema = parsed(SCHEMA_PROTOBUF, text);
    if (schema->flaw != NULL)
        fail_msg("%s: %s", text, schema->flaw);
    assert_int_equal(schema_print(schema, form, &printed), ERROR_NONE);
    schema_release(schema);
    return printed;
}

static void assert_one_form(const char *one, const char *other, enum schema_form form, bool is_one)
{
    struct text texts[2] = {form_of(one, form), form_of(other, form)};
    if ((strcmp(texts[0].bytes, texts[1].bytes) == 0) != is_one)
        fail_msg("expected %s:\n%s\n%s", is_one ? "one" : "two", texts[0].bytes, texts[1].bytes);
    text_done(&texts[0]);
    text_done(&texts[1]);
}

static void assert_position(const char *text, const char *message, struct slice indexes)
{
    struct schema *schema = parsed(SCHEMA_PROTOBUF, text);
    struct schema_problem problem;
    struct text out = {0};
    assert_int_equal(schema_encode(schema, slice_of("{}"), slice_of(message), &out, &problem), 0);
    assert_true(slice_equals(slice_from(out.bytes, out.size), indexes));
    out.size = 0;
    assert_int_equal(schema_name(schema, (struct schema_datum){.bytes = indexes}, &out, &problem),
                     0);
    assert_string_equal(out.bytes, message);
    text_done(&out);
    schema_release(schema);
}

TEST(a_text_and_its_reprint_are_one_schema)
{
    static const char *const rows[][2] = {
        {P3 "message A { oneof o { int32 a = 1; } int32 b = 2; }",
         P3 "message A { int32 b = 2; oneof o { int32 a = 1; } }"},
        {P3 "message A {" NESTED MAP "}", P3 "message A {" MAP NESTED "}"},
        {P3 "message A {" MAP NESTED "}", P3 "message A {" NESTED SPELLED("mEntry") "}"},
        {P3 "message A { A a = 1; }", P3 "message A { .A a = 1 [json_name = 'a']; }"},
        {P2 "message A { optional group G = 1 {} optional bool b = 2; }",
         "message A { optional bool b = 2; optional group G = 1 {} }"},
        {"import public 'google/type/date.proto'; import 'google/type/money.proto';",
         "import 'google/type/money.proto'; import public 'google/type/date.proto';"},
        {P3 "import weak 'google/type/date.proto';", P3},
        {"option go_package = '\\303\\251';", "option go_package = '\xc3\x83\xc2\xa9';"},
        {"option (x) = { a: 1 b: 'p' 'q' a: 2 };", "option (x) = {\n a: [1, 2],\n b: \"pq\"\n};"},
        {NOTE "option (note).n.d = 1.0; option (.o.note).n.d = 0x10;",
         NOTE "option (o.note) = { n < d: [1, 16] > };"},
        {"enum E { A = 0; reserved 9 to 600000000; }", "enum E { reserved 9 to max; A = 0; }"},
        {"message A { optional bytes a = 1 [default = 'x y']; optional bytes b = 2 [default = '', "
         "deprecated = true]; }",
         "message A {\n  optional bytes a = 1 [default = x y];\n  optional bytes b = 2 [\n    "
         "deprecated = true,\n    default = \n  ];\n}\n"}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_one_form(rows[i][0], rows[i][1], SCHEMA_FORM_IDENTITY, true);
}

TEST(order_counts_until_it_is_normalized)
{
    static const char *const rows[][2] = {
        {P3 "message A { int32 a = 1; int32 b = 2; }",
         P3 "message A { int32 b = 2; int32 a = 1; }"},
        {P3 "enum E { Z = 0; P = 1; M = -1; }", P3 "enum E { M = -1; Z = 0; P = 1; }"},
        {"message A { reserved 'b', 'a'; reserved 2, 1; }",
         "message A { reserved 1, 2; reserved 'a', 'b'; }"},
        {P3 "message A {" MAP NESTED "}", P3 "message A {" SPELLED("MEntry") NESTED "}"}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_one_form(rows[i][0], rows[i][1], SCHEMA_FORM_IDENTITY, false);
        assert_one_form(rows[i][0], rows[i][1], SCHEMA_FORM_NORMAL, true);
    }
    assert_one_form(NESTED, "message C {} message B {}", SCHEMA_FORM_NORMAL, false);
    assert_one_form("option (x) = 0.0001;", "option (x) = 0.0002;", SCHEMA_FORM_NORMAL, false);
    assert_one_form("option (x).a = 1;", "option (x).b = 1;", SCHEMA_FORM_IDENTITY, false);
}

TEST(text_is_kept_and_the_normal_form_has_the_layout_of_java)
{
    static const char text[] =
        P3 "package p; // Orders.\n"
           "message A { oneof o { bool c = 3; } map<string, B> m = 2; message B {}"
           "B b = 1 [deprecated = true, (confluent.field_meta).tags = 'PII']; }";
    struct schema *schema = parsed(SCHEMA_PROTOBUF, text);
    assert_printed(schema, SCHEMA_FORM_STORED, text);
    assert_printed(schema, SCHEMA_FORM_NORMAL,
                   json("syntax = 'proto3';\npackage p;\n\nmessage A {\n  .p.A.B b = 1 [\n"
                        "    (confluent.field_meta) = {\n      tags: 'PII'\n    },\n"
                        "    deprecated = true\n  ];\n  map<string, .p.A.B> m = 2;\n\n"
                        "  oneof o {\n    bool c = 3;\n  }\n\n  message B {}\n}\n"));
    assert_false(schema->normal_moves_messages);
    schema_release(schema);
}

TEST(only_declared_messages_have_positions)
{
    static const char spelled[] = P3 "message A {" SPELLED("MEntry") NESTED "}";
    static const char *const texts[] = {spelled, P3 "message A {" MAP NESTED "}",
                                        P2 "message A { optional group G = 1 {}" NESTED "}"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct slice indexes = i == 0 ? BYTES("\4\0\2") : BYTES("\4\0\0");
        struct text descriptor = form_of(texts[i], SCHEMA_FORM_SERIALIZED);
        struct text normal = form_of(descriptor.bytes, SCHEMA_FORM_NORMAL);
        assert_position(texts[i], "A.B", indexes);
        assert_position(descriptor.bytes, "A.B", indexes);
        assert_position(normal.bytes, "A.B", indexes);
        assert_one_form(texts[i], descriptor.bytes, SCHEMA_FORM_IDENTITY, true);
        text_done(&descriptor);
        text_done(&normal);
    }
    struct schema *schema = parsed(SCHEMA_PROTOBUF, spelled);
    assert_true(schema->normal_moves_messages);
    schema_release(schema);
    assert_position(P3 "import public 'google/type/datetime.proto';", "google.type.TimeZone",
                    BYTES("\2\2"));
}

TEST(the_former_numbering_counted_maps)
{
    static const enum protobuf_numbering expected[] = {PROTOBUF_SAME_MESSAGE, PROTOBUF_ONLY_CURRENT,
                                                       PROTOBUF_TWO_MESSAGES, PROTOBUF_ONLY_FORMER,
                                                       PROTOBUF_SAME_MESSAGE};
    static const char *const names[] = {"", "", "A.B", "A.C", ""};
    struct schema *schema = parsed(SCHEMA_PROTOBUF, P3 "message A { message Z {}" MAP NESTED "}");
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const uint8_t indexes[] = {4, 0, (uint8_t)(2 * i)};
        struct schema_datum datum = {.bytes = SLICE_EMPTY, .header_rest = slice_from(indexes, 3)};
        const char *former = "";
        assert_int_equal(protobuf_numbering_compare(schema, datum, &former), expected[i]);
        assert_string_equal(former, names[i]);
    }
    schema_release(schema);
}

TEST(what_connect_and_newer_compilers_write_survives_a_descriptor)
{
    static const char *const texts[] = {
        P3 "package org.confluent.x; message A { int32 a = 1 [(confluent.field_meta) = { params: "
           "[{value: '2', key: 'scale'}, {key: 'precision', value: '9'}] }]; }",
        P3 "message A { string a = 1 [debug_redact = true, targets = TARGET_TYPE_FILE]; }",
        P2 "message A { extensions 5 to max [verification = UNVERIFIED]; }",
        P3 "message A { bool gone = 1; optional bool __gone = 2; map<bool, A> go_ne = 3; }",
        P3 "enum E { NONE = 0; none = 1; } enum F { NONE = 0; }",
        P3 "import 'google/type/date.proto'; import 'google/type/date.proto';"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct text descriptor = form_of(texts[i], SCHEMA_FORM_SERIALIZED);
        assert_one_form(texts[i], descriptor.bytes, SCHEMA_FORM_IDENTITY, true);
        text_done(&descriptor);
    }
    struct schema *schema =
        parsed(SCHEMA_PROTOBUF,
               P3 "message A { E a_b = 1; E aB = 2; E ab = 3; } enum E { X = 0; x = 1; }");
    assert_codec(schema, json("{'a_b':'X','aB':'x','ab':'X'}"), BYTES("\0\x10\1"), NULL);
    schema_release(schema);
}

/* Clients find the fields to encrypt by these tags. */
TEST(a_wrong_option_leaves_the_tags_in_the_descriptor)
{
    struct text descriptor = form_of(
        NOTE "option (note) = 5; option (nowhere) = 1; option (confluent.file_meta).tags = 'PII';",
        SCHEMA_FORM_SERIALIZED);
    struct text text = form_of(descriptor.bytes, SCHEMA_FORM_STORED);
    assert_contains(text.bytes, "tags: \"PII\"");
    text_done(&descriptor);
    text_done(&text);
}
