/* SPDX-License-Identifier: Apache-2.0 */
/* Protobuf: imports, limits, compatibility and records. protobuf_library.py compares random
 * records with the real library. */
#include "schema/schema_fixture.h"

#include "base/base64.h"
#include "base/varint.h"
#include "tests/test.h"

#define P3 "syntax='proto3';"
#define P2 "syntax='proto2';"
#define IMPORT(name) "import 'google/protobuf/" name ".proto';"

static struct schema *proto(const char *text)
{
    return parsed(SCHEMA_PROTOBUF, text);
}

static void assert_refused(struct slice text, enum error expected, const char *reason)
{
    struct schema *schema;
    struct schema_problem problem;
    assert_int_equal(schema_parse(SCHEMA_PROTOBUF, text, NULL, 0, &schema, &problem), expected);
    assert_contains(problem.reason, reason);
}

static void assert_shown(const struct schema *schema, struct slice bytes, const char *expected)
{
    struct schema_problem problem = {0};
    struct text text = {0};
    if (schema_decode(schema, (struct schema_datum){.bytes = bytes}, &text, &problem) != ERROR_NONE)
        fail_msg("%s: %s", expected, problem.reason);
    assert_string_equal(text.bytes, json(expected));
    text_done(&text);
}

TEST(every_builtin_file_is_imported_without_a_reference)
{
    static const char *const folders[][2] = {
        {"google/protobuf", "any api descriptor duration empty field_mask source_context struct "
                            "timestamp type wrappers "},
        {"google/type", "calendar_period color date datetime dayofweek decimal expr fraction "
                        "interval latlng localized_text money month phone_number postal_address "
                        "quaternion timeofday "},
        {"confluent", "meta type/decimal type/variant types/decimal "}};
    struct text text = {0};
    text_add(&text, P3 "message A { option (confluent.message_meta) = { doc: 'd' }; }");
    for (int i = 0; i < 3; i++) {
        for (const char *at = folders[i][1]; *at != '\0'; at = strchr(at, ' ') + 1)
            text_add(&text, "import '%s/%.*s.proto';", folders[i][0], (int)strcspn(at, " "), at);
    }
    struct schema *schema = proto(text.bytes);
    assert_null(schema->flaw);
    schema_release(schema);
    text_done(&text);
}

TEST(imports_come_from_references)
{
    struct schema_source references[] = {
        {slice_of("c.proto"), slice_of(P3 "package c; message C { int32 n = 1; }")},
        {slice_of("b/b.proto"), slice_of(P3 "import public 'c.proto';")}};
    struct slice text = slice_of(P3 "import 'b/b.proto'; message A { c.C c = 1; }");
    struct schema *schemas[2];
    struct schema_problem problem;
    struct text reasons = {0};
    assert_int_equal(schema_parse(SCHEMA_PROTOBUF, text, references, 2, &schemas[0], &problem), 0);
    assert_codec(schemas[0], json("{'c':{'n':1}}"), BYTES("\0\x0a\2\x08\1"), NULL);
    references[0].text = slice_of(P3 "package c; message C { string n = 1; }");
    assert_int_equal(schema_parse(SCHEMA_PROTOBUF, text, references, 2, &schemas[1], &problem), 0);
    assert_int_equal(schema_reads(schemas[1], schemas[0], 0, &reasons), ERROR_INVALID_RECORD);
    assert_contains(reasons.bytes, "c.C.n: field 1 is written as int32");
    text_done(&reasons);
    schema_release(schemas[0]);
    schema_release(schemas[1]);
    references[0].text = slice_of(P3 "import 'b/b.proto';");
    assert_int_equal(schema_parse(SCHEMA_PROTOBUF, text, references, 2, schemas, &problem),
                     ERROR_MALFORMED);
    assert_contains(problem.reason, "imports itself");
    assert_refused(text, ERROR_MALFORMED, "import \"b/b.proto\": no reference has this name");
}

TEST(a_wrong_file_is_refused_with_its_place)
{
    static const char *const cut_off[] = {"", P3 "message A {", P3 "message A { int32 a =\n"};
    struct schema *schema = proto(P3 "message A { map<int32, int32> a = 1 [deprecated = 1]; }");
    struct schema_problem problem;
    assert_contains(schema->flaw, "deprecated");
    assert_codec(schema, json("{'a':{'1':2}}"), SLICE_NULL, NULL);
    schema_release(schema);
    assert_refused(slice_of(P3 "\nmessage A { int32 = 1; }"), ERROR_MALFORMED, "line 2, column 19");
    assert_refused(slice_of(P3 "message A { B b = 1; }"), ERROR_MALFORMED, "A.b: \"B\" is not");
    assert_refused(slice_of("edition = '2023';"), ERROR_MALFORMED, "Editions are not supported");
    assert_refused(slice_of("// A\rmessage A {}\r"), ERROR_MALFORMED, "line 1: a carriage return");
    assert_refused(slice_of(P3 "message A { A a = 1; A a = 2; }"), ERROR_MALFORMED,
                   "already defined");
    assert_refused(slice_of(P3 "message A { map<float, A> m = 1; }"), ERROR_MALFORMED,
                   "A.m: a map has a key");
    assert_refused(slice_of(P3 "message A { map<bool, A> m = 1; MEntry e = 2; }"), ERROR_MALFORMED,
                   "A.e: the entry of a map");
    assert_refused(BYTES(P3 "// \xff"), ERROR_MALFORMED, "UTF-8");
    for (size_t i = 0; i <= 3; i++) {
        struct slice text = slice_of(i < 3 ? cut_off[i] : P3 "message 1 {");
        assert_int_equal(schema_parse(SCHEMA_PROTOBUF, text, NULL, 0, &schema, &problem),
                         ERROR_MALFORMED);
        assert_int_equal(problem.is_cut_off, i < 3);
    }
    struct slice lacks_type = slice_of(P3 "message A { B b = 1; }");
    assert_int_equal(schema_parse(SCHEMA_PROTOBUF, lacks_type, NULL, 0, &schema, &problem),
                     ERROR_MALFORMED);
    assert_true(problem.is_cut_off);
}

TEST(a_file_past_a_limit_is_refused)
{
    static const char *const rows[][4] = {
        {"", "message A {", "", "nest too deeply"},
        {"option (a) = {", "b <", "};", "nest too deeply"},
        {"option (a) = { b:", "[", "};", "nest too deeply"},
        {"option (a)", ".b", "= 1;", "nest too deeply"},
        {"message A", "a", "{}", "a full name has too many bytes"},
        {"message A { reserved 1", ",1", ";}", "too many imports, ranges or options"},
        {"message A { extensions 1", ",1", "[a=1];}", "share their options"},
        {"", ";;;;;;;;;;;;;;;;;;;;;;;;;;;;;;;;;;;;;;;;", "", "too many words and signs"},
        {"", "enum E{}enum E{}enum E{}enum E{}enum E{}enum E{}enum E{}", "",
         "too many declarations"}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct text text = {0};
        text_add(&text, P2 "%s", rows[i][0]);
        for (int count = 0; count < 30000; count++)
            text_add(&text, "%s", rows[i][1]);
        text_add(&text, "%s", rows[i][2]);
        assert_refused(slice_of(text.bytes), ERROR_TOO_LARGE, rows[i][3]);
        text_done(&text);
    }
}

/* Makes the bytes the content of a field. `tag` has the wire type LENGTH. */
static void wrap(struct text *bytes, const char *tag)
{
    uint8_t size[VARLONG_BYTES_MAX];
    struct text outer = {0};
    text_add(&outer, "%s", tag);
    text_add_bytes(&outer, size, varlong_unsigned_write(size, bytes->size));
    text_add_bytes(&outer, bytes->bytes, bytes->size);
    text_done(bytes);
    *bytes = outer;
}

TEST(options_in_a_descriptor_have_the_limits_of_text)
{
    static const char *const pieces[] = {"a{", "# }\na{", "\x12\5\x0a\1a\x10\1"};
    for (int i = 0; i < 3; i++) {
        char text[2048];
        struct text bytes = {0};
        for (int count = 0; count < 101; count++)
            text_add(&bytes, "%s", pieces[i]);
        if (i < 2)
            wrap(&bytes, "\x42"); /* aggregate_value; the last piece is a part of the name. */
        wrap(&bytes, "\xba\x3e"); /* uninterpreted_option */
        wrap(&bytes, "\x42");     /* options */
        assert_refused(slice_of(base64_encode(slice_from(bytes.bytes, bytes.size), text)),
                       ERROR_TOO_LARGE, "nest too deeply");
        text_done(&bytes);
    }
}

TEST(a_long_chain_of_messages_is_refused)
{
    struct text text = {0};
    text_add(&text, P2 IMPORT("descriptor") "extend google.protobuf.FileOptions {"
                                            "optional M0 o = 5000; } option (o) = {};");
    for (int i = 0; i <= 10000; i++)
        text_add(&text, "message M%d { optional M%d a = 1; }", i, i < 10000 ? i + 1 : 0);
    assert_refused(slice_of(text.bytes), ERROR_TOO_LARGE, "too many messages");
    text_done(&text);
}

TEST(a_group_is_declared_by_its_field)
{
    /* The descriptor of a message A whose field is a group of the type A. */
    assert_refused(slice_of("IhIKAUESDQoBYRgBIAEoCjICLkE="), ERROR_MALFORMED, "A.a: a group");
    assert_refused(slice_of(P2 "message A { optional group G = 1 { option map_entry = true;"
                               "optional int32 a = 1; optional int32 b = 2; } }"),
                   ERROR_MALFORMED, "A.g: a group");
    schema_release(proto(P2 "message A { extensions 1 to 9; extend A { optional group InA = 1 {} }"
                            "oneof o { group One = 10 { repeated group Two = 1 {} } } }"
                            "extend A { optional group Top = 2 {} }"));
}

TEST(changes_of_fields_are_judged)
{
    /* The reader's fields, the writer's, and the difference. */
    static const char *const rows[][3] = {
        {"optional int64 b=1; optional bool c=3;", "optional int32 a=1; optional bool x=2;"},
        {"optional E a=1;", "optional bool a=1;"},
        {"repeated bytes a=1;", "optional string a=1;"},
        {"repeated B a=1;", "optional B a=1;"},
        {"map<int64,B> b=1;", "map<int32,B> a=1;"},
        {"", "map<int32,B> a=1;"},
        {"oneof o {int32 a=1; int32 n=2;}", "optional int32 a=1;"},
        {"oneof p {int32 a=1; int32 b=2;}", "oneof o {int32 a=1; int32 b=2;}"},
        {"", "oneof o {int32 a=1; int32 b=2;}"},
        {"oneof o {int32 a=1;} optional int32 b=2;", "oneof o {int32 a=1; int32 b=2;}"},
        {"oneof o {int32 a=1;} oneof p {int32 b=2;}", "oneof o {int32 a=1; int32 b=2;}"},
        {"repeated int32 a=1;", "oneof o {int32 a=1;}"},
        {"", "optional group G=1 {}"},
        {"optional int32 a=1;", "oneof o {int32 a=1; int32 b=2;}", "A.b: the reader lacks"},
        {"oneof p {int32 a=1;}", "oneof o {int32 a=1; int32 b=2;}", "A.b: the reader lacks"},
        {"oneof o {int32 c=3;}", "oneof o {int32 a=1;}", "A.a: the reader lacks"},
        {"repeated B a=1;", "map<int32,B> a=1;", "written as a map and read as B"},
        {"optional sint32 a=1;", "optional int32 a=1;",
         "A.a: field 1 is written as int32 and read as sint32; keep int32, int64, uint32"},
        {"optional fixed64 a=1;", "optional fixed32 a=1;", "keep fixed32 or sfixed32"},
        {"optional double a=1;", "optional float a=1;", "keep float"},
        {"optional A a=1;", "optional B a=1;", "written as B and read as A"},
        {"optional bytes a=1;", "optional B a=1;", "written as B and read as bytes"},
        {"map<int32,A> a=1;", "map<int32,B> a=1;", "A.a.value: field 2"},
        {"optional int32 a=1;", "repeated int32 a=1;", "written as repeated and read as optional"},
        {"required string a=1;", "optional string a=1;", "read as required"},
        {"required int32 a=1;", "", "A.a: field 1 is required"},
        {"", "required int32 a=1;", "lacks the required field 1"},
        {"", "message C {}", "A.C: the reader lacks this message"},
        {"oneof o {int32 a=1;}", "oneof o {int32 a=1; int32 b=2;}", "A.b: the reader lacks"},
        {"oneof o {int32 a=1; int32 b=2;}", "optional int32 a=1; optional int32 b=2;",
         "A.b: field 2 may be written together with \"a\""},
        {"oneof o {int32 a=1; int32 b=2;}", "oneof o {int32 a=1;} optional int32 b=2;",
         "together"}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char texts[2][200];
        for (int side = 0; side < 2; side++)
            (void)snprintf(texts[side], sizeof texts[side],
                           P2 "message A {%s} message B {} enum E {X=0;}", rows[i][side]);
        assert_reads(SCHEMA_PROTOBUF, texts[0], texts[1], rows[i][2]);
    }
    assert_reads(SCHEMA_PROTOBUF, P3 "package a;", P3 "package b;", "keep the package");
    assert_reads(SCHEMA_PROTOBUF, P3 "message A { repeated bool a=1; }",
                 P3 "message A { bool a=1; }", NULL);
    assert_reads(SCHEMA_PROTOBUF, P3 "message A { bool a=1; }",
                 P3 "message A { repeated bool a=1; }", "keep the label");
}

TEST(an_imported_message_may_move_to_another_package)
{
    static const char writer[] =
        P3 "import 'google/type/money.proto'; message A { google.type.Money m = 1; }";
    assert_reads(SCHEMA_PROTOBUF,
                 P3 "message A { Money m = 1; } message Money { int64 units = 2; }", writer, NULL);
    assert_reads(SCHEMA_PROTOBUF,
                 P3 "message A { Money m = 1; } message Money { float units = 2; }", writer,
                 "Money.units: field 2");
}

static const char order[] =
    P3 "message A { int32 n = 1; string the_name = 2; repeated sint32 r = 3; A a = 4;"
       "oneof o { A x = 5; uint64 y = 6; } map<int32, E> m = 7; } enum E { NO = 0; YES = 1; }";
#define ZEROS "'the_name':'','r':[]"

TEST(records_have_their_zero_values)
{
    struct schema *schema = proto(order);
    assert_codec(schema, json("{'n':0,'a':null}"), BYTES("\0"), json("{'n':0," ZEROS ",'m':{}}"));
    assert_codec(schema, json("{'m':{'2':1,'1':7},'y':0,'r':['-1',1.0],'theName':'\\n'}"),
                 BYTES("\0\x12\1\n\x1a\2\1\2\x30\0\x3a\4\x08\2\x10\1\x3a\4\x08\1\x10\7"),
                 json("{'n':0,'the_name':'\\n','r':[-1,1],'y':'0','m':{'2':'YES','1':7}}"));
    assert_not_encoded(schema, json("{'a':{'r':[1,2147483648]}}"), "a.r[1]: expected sint32");
    assert_not_encoded(schema, json("{'y':'-1'}"), "from 0 to 18446744073709551615");
    assert_not_encoded(schema, json("{'y':18446744073709551616}"), "y: expected uint64");
    assert_not_encoded(schema, json("{'m':{'1':1,'2':1,'01':0}}"), "m: two keys");
    assert_not_encoded(schema, json("{'q':1}"), "q: \"A\" has no such field");
    assert_not_encoded(schema, json("{'x':{},'n':1,'y':1}"), "the oneof \"o\" takes one");
    assert_not_encoded(schema, json("{'theName':'','the_name':''}"), "both of its names");
    assert_not_encoded(schema, json("{'m':{'1':'MAYBE'}}"), "m.1: expected a constant of \"E\"");
    schema_release(schema);
}

TEST(repeated_occurrences_are_merged)
{
    struct schema *schema = proto(order);
    assert_shown(schema, BYTES("\0\x18\2\x08\1\x1a\1\4\x78\1\x08\2\x3a\0"),
                 "{'n':2,'the_name':'','r':[1,2],'m':{'0':'NO'},'@unknown':'eAE='}");
    assert_shown(schema, BYTES("\0\x22\2\x08\5\x08\1\x22\2\x18\2"),
                 "{'n':1," ZEROS ",'a':{'n':5,'the_name':'','r':[1],'m':{}},'m':{}}");
    assert_shown(schema, BYTES("\0\x2a\2\x08\5\x30\1\x2a\0"),
                 "{'n':0," ZEROS ",'x':{'n':0," ZEROS ",'m':{}},'m':{}}");
    schema_release(schema);
}

TEST(a_damaged_record_is_refused_with_its_path)
{
    struct schema *schema = proto(order);
    struct text deep = {0};
    assert_not_decoded(schema, BYTES("\0\x22\3\x12\1\xff"), "a.the_name: the string is not UTF-8");
    assert_not_decoded(schema, BYTES("\0\x12\5a"), "the_name: the value is cut off");
    assert_not_decoded(schema, BYTES("\0\x1a\1\x80"), "r: a packed number");
    assert_not_decoded(schema, BYTES("\0\x0a\0"), "n: the value has another wire type");
    assert_not_decoded(schema, BYTES("\0\x2a\1\x08\x30\1"), "x.n: the value is cut off");
    assert_not_decoded(schema, BYTES("\0\0"), "expected a field of \"A\"");
    text_add_bytes(&deep, "", 1);
    for (int i = 0; i < 100000; i++)
        text_add_bytes(&deep, "\x7b", 1);
    assert_not_decoded(schema, slice_from(deep.bytes, deep.size), "field 15");
    deep.size = 1;
    for (int size = 3 * SCHEMA_DEPTH_MAX; size >= 0; size -= 3)
        text_add(&deep, "\x22%c%c", size % 128 + 128, size / 128);
    assert_not_decoded(schema, slice_from(deep.bytes, deep.size), "nest deeper than 200");
    text_done(&deep);
    schema_release(schema);
}

TEST(the_path_names_the_message)
{
    struct schema *schema = proto(P3 "package p; message A { int32 a = 1; } message B {"
                                     "map<int32, A> m = 1; message C { int32 c = 1; } }");
    struct schema_datum datum = {.bytes = BYTES("\x08\1"), .header_rest = BYTES("\4\2\0")};
    struct schema_problem problem;
    struct text text = {0};
    assert_int_equal(schema_name(schema, datum, &text, &problem), ERROR_NONE);
    assert_int_equal(schema_decode(schema, datum, &text, &problem), ERROR_NONE);
    assert_string_equal(text.bytes, "p.B.C{\"c\":1}");
    for (int i = 0; i < 2; i++) {
        text.size = 0;
        assert_int_equal(schema_encode(schema, slice_of("{\"c\":1}"),
                                       slice_of(i == 0 ? "p.B.C" : "B.C"), &text, &problem),
                         ERROR_NONE);
        assert_true(slice_equals(slice_from(text.bytes, text.size), BYTES("\4\2\0\x08\1")));
    }
    assert_int_equal(schema_encode(schema, slice_of("{}"), slice_of("D"), &text, &problem),
                     ERROR_INVALID_RECORD);
    assert_shown(schema, BYTES("\2\0\x08\1"), "{'a':1}");
    assert_not_decoded(schema, BYTES("\2\4"), "name no message");
    assert_not_decoded(schema, BYTES("\4\2\4"), "name no message");
    /* Without a path, as kafkajs writes it: shown, but Java's deserializer would not take it. */
    datum.header_rest = SLICE_NULL;
    assert_shown(schema, datum.bytes, "{'a':1}");
    assert_int_equal(schema_validate(schema, datum, &problem), ERROR_INVALID_RECORD);
    text_done(&text);
    schema_release(schema);
}

TEST(proto2_has_required_fields_groups_and_extensions)
{
    struct schema *schema =
        proto(P2 "message A { required int32 n = 1; repeated group G = 2 { optional E e = 1; }"
                 "extensions 9; } extend A { optional string x = 9; } enum E { ONE = 1; }");
    assert_codec(schema, json("{'n':0,'g':[{'e':'ONE'},{}],'[x]':''}"),
                 BYTES("\0\x08\0\x13\x08\1\x14\x13\x14\x4a\0"), NULL);
    assert_not_encoded(schema, "{}", "n: the field is required");
    assert_not_encoded(schema, json("{'n':0,'g':[{'e':2}]}"), "g[0].e: expected a constant");
    assert_not_decoded(schema, BYTES("\0"), "n: the field is required");
    schema_release(schema);
}

static const char known[] = P3 IMPORT("any") IMPORT("timestamp") IMPORT("duration") IMPORT("struct")
    IMPORT("field_mask") "package google.protobuf; message A { Any a = 1; Timestamp t = 2;"
                         "Duration d = 3; Value v = 4; FieldMask f = 5; }";

TEST(well_known_types_that_have_no_standard_form_come_back)
{
    static const char *const values[] = {"{'a':{'@type':'x/Unknown','@value':'CAE='}}",
                                         "{'a':{'@type':'x/google.protobuf.A','d':'-0.500s'}}",
                                         "{'t':{'seconds':'999999999999','nanos':0}}",
                                         "{'d':{'seconds':'1','nanos':-1}}",
                                         "{'v':null,'f':{'paths':['Upper']}}"};
    struct schema *schema = proto(known);
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++)
        assert_codec(schema, json(values[i]), SLICE_NULL, NULL);
    assert_codec(schema, json("{'t':'1970-01-01T02:00:01.5+02:00'}"), SLICE_NULL,
                 json("{'t':'1970-01-01T00:00:01.500Z'}"));
    assert_shown(schema, BYTES("\0\x22\2\x08\x40"), "{'v':null}");
    assert_not_encoded(schema, json("{'t':5}"), "t: expected a string such as");
    assert_not_encoded(schema, json("{'d':'1.s'}"), "1.500s");
    assert_not_encoded(schema, json("{'f':'a,,b'}"), "displayName");
    assert_not_encoded(schema, json("{'a':{'@type':'x/Unknown'}}"), "does not import");
    schema_release(schema);
}

TEST(fields_that_the_schema_lacks_come_back)
{
    struct schema *schema = proto(known);
    assert_codec(schema, json("{'@unknown':'ewgBfHIBeA=='}"), BYTES("\0\x7b\x08\1\x7c\x72\1x"),
                 NULL);
    assert_codec(schema, json("{'a':{'@type':'x/google.protobuf.A','@unknown':'eAE='}}"),
                 SLICE_NULL, NULL);
    assert_not_encoded(schema, json("{'@unknown':'CAE='}"), "@unknown: expected whole fields");
    assert_not_encoded(schema, json("{'@unknown':'eA=='}"), "@unknown: expected whole fields");
    schema_release(schema);
}

/* A deserializer takes these records, but a copy of their JSON would be another value. */
TEST(a_record_without_exact_json_is_not_shown)
{
    const struct {
        const char *schema;
        struct slice bytes;
        const char *reason;
    } rows[] = {{order, BYTES("\0\x08\x80\x80\x80\x80\x10"), "n: the number has more than 32"},
                {order, BYTES("\0\x1a\5\x80\x80\x80\x80\x10"), "r: the number has more than 32"},
                {order, BYTES("\0\x3a\6\x08\x80\x80\x80\x80\x10"), "m[0]: the number has more"},
                {order, BYTES("\0\x3a\2\x78\1"), "m[0]: the record has a field"},
                {known, BYTES("\0\x12\2\x78\1"), "t: the record has a field"},
                {known, BYTES("\0\x22\x09\x11\0\0\0\0\0\0\xf0\x7f"), "not finite"}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct schema *schema = proto(rows[i].schema);
        struct schema_datum datum = {.bytes = rows[i].bytes};
        struct schema_problem problem;
        struct text text = {0};
        assert_int_equal(schema_validate(schema, datum, &problem), ERROR_NONE);
        assert_int_equal(schema_decode(schema, datum, &text, &problem), ERROR_INVALID_RECORD);
        assert_contains(problem.reason, rows[i].reason);
        text_done(&text);
        schema_release(schema);
    }
}

TEST(checks_take_their_steps_from_a_shared_budget)
{
    struct schema *schema = proto(P2 "message A { required bool a = 1; optional bool b = 2; }");
    int64_t steps = 3;
    struct schema_datum datum = {.bytes = BYTES("\0\x08\1"), .steps = &steps};
    struct schema_problem problem;
    assert_int_equal(schema_validate(schema, datum, &problem), ERROR_NONE);
    assert_int_equal(schema_validate(schema, datum, &problem), ERROR_TOO_LARGE);
    assert_true(steps < 0);
    schema_release(schema);
}

TEST(every_allocation_may_fail)
{
    struct text value = {0};
    text_add(&value, "{\"a\":{\"@type\":\"x/U\",\"@value\":\"\"},\"v\":[{\"k\":1}");
    for (int i = 0; i < 300; i++)
        text_add(&value, ",%d", i);
    text_add(&value, "],\"@unknown\":\"eAE=\"}");
    sweep_allocations(SCHEMA_PROTOBUF, known, value.bytes);
    text_done(&value);
}
