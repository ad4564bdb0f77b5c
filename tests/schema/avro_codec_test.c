/* SPDX-License-Identifier: Apache-2.0 */
/* Avro records as JSON and back, references, the normal form, and the envelope. */
#include "schema/schema_fixture.h"

#include "base/calendar.h"
#include "schema/envelope.h"
#include "tests/test.h"

#include <time.h>

#define LOGICAL(type, name) "{'type':'" type "','logicalType':'" name "'}"
#define MONEY "{'type':'bytes','logicalType':'decimal','precision':30,'scale':2}"
#define HOLDING(type) "{'type':'record','name':'R','fields':[{'name':'v','type':" type "}]}"
#define ORDER                                                                                      \
    "{'type':'record','name':'shop.Order','fields':[{'name':'id','type':'long'},"                  \
    "{'name':'price','type':" MONEY ",'default':'\\u0001\\u00f4'},"                                \
    "{'name':'lines','default':[],'type':{'type':'array','items':['null',"                         \
    "{'type':'record','name':'Line','fields':[{'name':'count','type':'int'}]}]}}]}"

TEST(values_go_both_ways)
{
    const struct {
        const char *schema, *value;
        struct slice bytes;
        const char *shown;
    } cases[] = {
        {"'long'", "-64", BYTES("\x7f"), NULL},
        {"'long'", "'9223372036854775807'", SLICE_NULL, "9223372036854775807"},
        {"'boolean'", "true", BYTES("\1"), NULL},
        {"'float'", "0.1", BYTES("\xcd\xcc\xcc\x3d"), NULL},
        {"'double'", "-2.0", BYTES("\0\0\0\0\0\0\0\xc0"), NULL},
        {"'double'", "0.30000000000000004", SLICE_NULL, NULL},
        {"'double'", "1e+300", SLICE_NULL, NULL},
        {"'double'", "'-Infinity'", SLICE_NULL, NULL},
        {"'string'", "'a\\n\\u0000'", BYTES("\6a\n\0"), NULL},
        {"'bytes'", "'/w=='", BYTES("\xff"), NULL},
        {HOLDING("'bytes'"), "{'v':'/w=='}", BYTES("\2\xff"), NULL},
        {"{'type':'map','values':'int'}", "{'a':1,'':2}", BYTES("\4\2a\2\0\4\0"), NULL},
        {"{'type':'enum','name':'E','symbols':['A','B']}", "'B'", BYTES("\2"), NULL},
        {"['null','long','string']", "'12'",
         BYTES("\4\4"
               "12"),
         NULL},
        {"['null','long']", "'12'", BYTES("\2\x18"), "12"},
        {"['string','bytes']", "{'bytes':'AA=='}", BYTES("\2\2\0"), NULL},
        {"['null','float','double']", "{'double':0.123456789012}", SLICE_NULL, NULL},
        {"['double','long','string']", "2", BYTES("\2\4"), NULL},
        {"['string','double']", "{'double':'NaN'}", SLICE_NULL, NULL},
        {"['float','string']", "{'float':'-Infinity'}", BYTES("\0\0\0\x80\xff"), NULL},
        {"['string','double']", "1e+308", SLICE_NULL, NULL},
        {"['null','double']", "'NaN'", SLICE_NULL, NULL},
        {"['long','double']", "2.0", SLICE_NULL, NULL},
        {"[{'type':'map','values':'int'},'int']", "{'int':1}", BYTES("\0\2\6int\2\0"), NULL},
        {"[" HOLDING(
             "'int'") ",{'type':'record','name':'a.S','fields':[{'name':'v','type':'int'}]}]",
         "{'S':{'v':1}}", BYTES("\2\2"), "{'a.S':{'v':1}}"},
        {HOLDING(MONEY), "{'v':'-1.28'}", BYTES("\2\x80"), NULL},
        {HOLDING(MONEY), "{'v':1.28}", BYTES("\4\0\x80"), "{'v':'1.28'}"},
        {HOLDING(MONEY), "{'v':'5e-2'}", BYTES("\2\5"), "{'v':'0.05'}"},
        {HOLDING(MONEY), "{'v':'-9999999999999999999999999999.99'}", SLICE_NULL, NULL},
        {"{'type':'fixed','name':'F','size':3,'logicalType':'decimal','precision':4}", "'-1'",
         BYTES("\xff\xff\xff"), NULL},
        {"{'type':'fixed','name':'F','size':16,'logicalType':'uuid'}",
         "'00112233-4455-6677-8899-aabbccddeeff'", SLICE_NULL, NULL},
        {LOGICAL("int", "date"), "'1969-12-31'", BYTES("\1"), NULL},
        {LOGICAL("int", "time-millis"), "1001", SLICE_NULL, "'00:00:01.001'"},
        {LOGICAL("int", "time-millis"), "-1", SLICE_NULL, NULL},
        {LOGICAL("long", "timestamp-millis"), "-1", SLICE_NULL, "'1969-12-31T23:59:59.999Z'"},
        {LOGICAL("long", "timestamp-micros"), "'2024-03-01T01:00:00+02:00'", SLICE_NULL,
         "'2024-02-29T23:00:00.000000Z'"},
        {LOGICAL("long", "timestamp-millis"), "9223372036854775807", SLICE_NULL, NULL},
        {LOGICAL("long", "local-timestamp-nanos"), "'2026-08-23T10:00:00.000000001'", SLICE_NULL,
         NULL},
        {ORDER, "{'id':1}", BYTES("\2\4\1\xf4\0"), "{'id':1,'price':'5.00','lines':[]}"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct schema *schema = parsed(SCHEMA_AVRO, json(cases[i].schema));
        assert_codec(schema, json(cases[i].value), cases[i].bytes,
                     cases[i].shown == NULL ? NULL : json(cases[i].shown));
        schema_release(schema);
    }
}

TEST(a_number_in_quotes_keeps_its_meaning)
{
    static const char *const cases[][3] = {
        {LOGICAL("int", "date"), "'19727'", "'2024-01-05'"},
        {LOGICAL("int", "date"), "'2932896'", "'9999-12-31'"},
        {LOGICAL("int", "time-millis"), "'37800000'", "'10:30:00.000'"},
        {LOGICAL("long", "timestamp-millis"), "'1704412800000'", "'2024-01-05T00:00:00.000Z'"},
        {"[" LOGICAL("int", "date") ",'string']", "'12'", "{'string':'12'}"},
        {"[" LOGICAL("int", "date") ",'long']", "'12'", "12"},
        {"[" MONEY ",'string']", "'007'", "{'string':'007'}"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct schema *schema = parsed(SCHEMA_AVRO, json(cases[i][0]));
        assert_codec(schema, json(cases[i][1]), SLICE_NULL, json(cases[i][2]));
        schema_release(schema);
    }
}

TEST(a_date_without_separators_is_no_count)
{
    static const char *const cases[][2] = {
        {LOGICAL("int", "date"), "'20240105'"},
        {LOGICAL("int", "date"), "'240105'"},
        {LOGICAL("int", "date"), "'2024005'"},
        {"['null'," LOGICAL("int", "date") "]", "'20240105.0'"},
        {LOGICAL("int", "time-millis"), "'103000'"},
        {LOGICAL("int", "time-millis"), "'0930'"},
        {LOGICAL("long", "time-micros"), "'10.00'"},
        {LOGICAL("long", "timestamp-millis"), "'20240105'"},
        {LOGICAL("long", "local-timestamp-micros"), "'20240105103000'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct schema *schema = parsed(SCHEMA_AVRO, json(cases[i][0]));
        assert_not_encoded(schema, json(cases[i][1]), "is ambiguous");
        schema_release(schema);
    }
}

TEST(the_calendar_agrees_with_the_c_library)
{
    for (time_t second = -30000000000; second < 253402300800; second += 86400 * 11 + 3607) {
        char expected[CALENDAR_TEXT_BYTES];
        char text[CALENDAR_TEXT_BYTES];
        struct tm parts;
        struct calendar_time time = {.seconds = second};
        size_t size = strftime(expected, sizeof expected, "%FT%TZ", gmtime_r(&second, &parts));
        assert_int_equal(calendar_print(time, 0, text), size);
        assert_memory_equal(text, expected, size);
        assert_true(calendar_parse(slice_of(expected), &time));
        assert_int_equal(time.seconds, second);
    }
    assert_false(calendar_parse(slice_of("2026-02-29T00:00:00Z"), &(struct calendar_time){0}));
}

TEST(a_refusal_names_the_field)
{
    struct schema *schema = parsed(SCHEMA_AVRO, json(ORDER));
    assert_not_encoded(schema, "{}", "id: the field is missing");
    assert_not_encoded(schema, json("{'id':1,'idd':2}"), "idd: \"shop.Order\" has no such field");
    assert_not_encoded(schema, json("{'id':1.5}"), "id: expected a long");
    assert_not_encoded(schema, json("{'id':1,'price':'0.001'}"), "price: expected a decimal");
    assert_not_encoded(schema, json("{'id':1,'lines':[null,{'count':3000000000}]}"),
                       "lines[1].count: expected an int");
    assert_not_decoded(schema, BYTES("\2\2\1\2\2"), "lines[0].count: the record ends");
    assert_not_decoded(schema, BYTES("\2\2\1\2\6"), "lines[0]: the union has no branch");
    assert_not_decoded(schema, BYTES("\2\x7e"), "price: the value is longer");
    assert_not_decoded(schema, BYTES("\2\2\1\0xy"), "2 bytes follow");
    schema_release(schema);
}

TEST(small_records_cannot_stand_for_huge_ones)
{
    struct schema *nulls = parsed(SCHEMA_AVRO, json("{'type':'array','items':'null'}"));
    struct schema *endless = parsed(SCHEMA_AVRO, json(HOLDING("'R','default':{}")));
    assert_not_decoded(nulls, BYTES("\xfe\xff\xff\xff\xff\xff\xff\xff\x7f"), "values a byte");
    assert_not_decoded(endless, SLICE_EMPTY, "nest deeper");
    assert_not_encoded(endless, "{}", "nest deeper");
    assert_non_null(endless->flaw);
    schema_release(nulls);
    schema_release(endless);
}

/* Both branches are tried at each level of the default, so the string is read 1024 times. */
TEST(long_strings_count_in_the_check_of_defaults)
{
    struct text text = {0};
    text_add(&text, "%s",
             json("{'type':'record','name':'A','fields':[{'name':'v','type':['double','A',"
                  "{'type':'map','values':['double','A',{'type':'record','name':'B','fields':["
                  "{'name':'v','type':['double','A','B']}]}]}],'default':"));
    for (int i = 0; i < 10; i++)
        text_add(&text, "{\"v\":");
    text_add(&text, "\"x%0500000d\"}}}}}}}}}}}]}", 0);
    struct schema *schema = parsed(SCHEMA_AVRO, text.bytes);
    assert_contains(schema->flaw, "too many branches");
    schema_release(schema);
    text_done(&text);
}

TEST(references_add_types_and_are_not_printed)
{
    struct schema_source source = {slice_of("shop.Order"), slice_of(json(ORDER))};
    const char *text = json("{'z':1,'fields':[{'type':['null',{'type':'shop.Line'}],'name':'a'},"
                            "{'name':'b','type':{'type':'int'}}],'name':'shop.Box','a':2,"
                            "'type':'record'}");
    struct schema *schema;
    struct schema_problem problem;
    struct text name = {0};
    assert_int_equal(schema_parse(SCHEMA_AVRO, slice_of(text), NULL, 0, &schema, &problem),
                     ERROR_MALFORMED);
    assert_contains(problem.reason, "a: \"shop.Line\" is no type");
    assert_int_equal(schema_parse(SCHEMA_AVRO, slice_of(text), &source, 1, &schema, &problem),
                     ERROR_NONE);
    assert_printed(schema, SCHEMA_FORM_STORED, text);
    assert_printed(schema, SCHEMA_FORM_NORMAL,
                   json("{'type':'record','name':'Box','namespace':'shop','fields':[{'name':'a',"
                        "'type':['null','Line']},{'name':'b','type':'int'}],'a':2,'z':1}"));
    assert_codec(schema, json("{'a':{'count':1},'b':2}"), BYTES("\2\2\4"), NULL);
    assert_int_equal(schema_name(schema, (struct schema_datum){0}, &name, &problem), ERROR_NONE);
    assert_string_equal(name.bytes, "shop.Box");
    text_done(&name);
    schema_release(schema);
}

TEST(the_header_wins_over_the_prefix)
{
    uint8_t headers[64];
    struct record record = {.key = BYTES("\0\0"), .value = BYTES("\0\0\0\1\2rest")};
    struct schema_tag tag;
    struct schema_datum datum;
    assert_false(schema_envelope_read(&record, true, &tag, &datum));
    assert_true(schema_envelope_read(&record, false, &tag, &datum));
    assert_int_equal(tag.id, 258);
    assert_true(slice_equals_text(datum.bytes, "rest") && slice_is_null(datum.header_rest));
    record.header_count = 1;
    record.headers = slice_from(headers, record_header_write(headers, slice_of("__value_schema_id"),
                                                             slice_of("\1"
                                                                      "0123456789abcdef!")));
    assert_true(schema_envelope_read(&record, false, &tag, &datum));
    assert_int_equal(tag.id, 0);
    assert_memory_equal(tag.guid.bytes, "0123456789abcdef", UUID_BYTES);
    assert_true(slice_equals(datum.bytes, record.value) &&
                slice_equals_text(datum.header_rest, "!"));
}

TEST(memory_may_run_out_anywhere)
{
    sweep_allocations(SCHEMA_AVRO, json(ORDER), json("{'id':1,'price':2.5,'lines':[{'count':1}]}"));
}
