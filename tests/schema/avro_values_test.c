/* SPDX-License-Identifier: Apache-2.0 */
/* Generated values of every Avro type: each is stored as written, or refused. */
#include "schema/schema_fixture.h"

#include "base/varint.h"
#include "tests/test.h"

#include <stdio.h>

enum { ROUNDS = 1500, DEPTH_MAX = 3 };

#define HOLDING(type) "{'type':'record','name':'R','fields':[{'name':'v','type':" type "}]}"
#define LOGICAL(type, name) "{'type':'" type "','logicalType':'" name "'}"
#define DECIMAL "{'type':'bytes','logicalType':'decimal','precision':38,'scale':18}"

static uint64_t draw(void)
{
    static uint64_t state = 88172645463325252U;
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    return state;
}

/* A union takes one type of each kind. */
enum kind {
    NOTHING,
    BOOLEAN,
    INT,
    LONG,
    FLOAT,
    DOUBLE,
    STRING,
    BINARY,
    FIXED,
    ENUM,
    ARRAY,
    MAP,
    RECORD,
    UNION,
    KINDS
};

static void put_long(struct text *datum, int64_t value)
{
    uint8_t bytes[VARLONG_BYTES_MAX];
    text_add_bytes(datum, bytes, varlong_write(bytes, value));
}

/* No byte is 0x00, 0x7f or 0xff, so a decimal has no padding and a real is finite. */
static void put_bytes(struct text *datum, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        uint8_t byte = (uint8_t)(1 + draw() % 126);
        byte |= (uint8_t)(draw() & 0x80);
        text_add_bytes(datum, &byte, 1);
    }
}

static void put_string(struct text *datum)
{
    const struct slice strings[] = {BYTES(""),     BYTES("a\0\n\"\\"),
                                    BYTES("12"),   BYTES("größe \xf0\x9f\x98\x80"),
                                    BYTES("AA=="), BYTES("2026-03-04")};
    struct slice string = strings[draw() % (sizeof strings / sizeof strings[0])];
    put_long(datum, (int64_t)string.size);
    text_add_bytes(datum, string.data, string.size);
}

static void generate_leaf(enum kind kind, struct text *schema, struct text *datum)
{
    static const char *const names[] = {"null",   "boolean", "int",   "long",  "float",
                                        "double", "string",  "bytes", "fixed", "enum"};
    static const char *const logical[KINDS][8] = {
        [INT] = {"date", "date", "time-millis", "time-millis"},
        [LONG] = {"time-micros", "timestamp-millis", "timestamp-micros", "timestamp-nanos",
                  "local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos"},
        [BINARY] = {"decimal", "decimal", "decimal", "decimal"},
        [FIXED] = {"decimal", "decimal", "uuid", "uuid"},
    };
    const char *own = logical[kind][draw() % 8];
    int64_t number = (int64_t)draw();
    size_t size = 1 + draw() % 16;
    text_add(schema, "{\"type\":\"%s\",\"logicalType\":\"%s\",\"name\":\"N%zu\",\"scale\":%d,%s}",
             names[kind], own != NULL ? own : "", schema->size, (int)(draw() % 40),
             json("'precision':39,'size':16,'symbols':['A','B']"));
    if (kind == BOOLEAN)
        text_add_bytes(datum, number < 0 ? "\1" : "", 1);
    else if (kind == INT || kind == LONG)
        put_long(datum, number >> (63 - draw() % (kind == INT ? 32 : 64)));
    else if (kind == ENUM || kind == BINARY)
        put_long(datum, kind == ENUM ? number < 0 : (int64_t)size);
    else if (kind == STRING)
        put_string(datum);
    const size_t sizes[KINDS] = {[FLOAT] = 4, [DOUBLE] = 8, [BINARY] = size, [FIXED] = 16};
    put_bytes(datum, sizes[kind]);
}

/* Appends a type, and a value of it. */
static void generate(enum kind kind, int depth, struct text *schema, struct text *datum)
{
    unsigned kinds = depth < DEPTH_MAX ? KINDS : ARRAY;
    if (kind == UNION) {
        struct text unused = {0};
        uint64_t chosen = draw() % 3, branch = draw() % UNION;
        put_long(datum, (int64_t)chosen);
        for (uint64_t i = 0; i < 3; i++, branch += 1 + draw() % 6) {
            text_add(schema, "%c", i == 0 ? '[' : ',');
            generate((enum kind)(branch % UNION), depth + 1, schema, i == chosen ? datum : &unused);
        }
        text_add(schema, "]");
        text_done(&unused);
    } else if (kind == RECORD) {
        text_add(schema, "{\"type\":\"record\",\"name\":\"N%zu\",\"fields\":[", schema->size);
        for (int i = 0; i < 2; i++) {
            text_add(schema, "{\"name\":\"f%d\",\"type\":", i);
            generate(depth + i == 0 ? UNION : (enum kind)(draw() % kinds), depth + 1, schema,
                     datum);
            text_add(schema, "%s", i == 0 ? "}," : "}]}");
        }
    } else if (kind == ARRAY || kind == MAP) {
        text_add(schema, "%s",
                 json(kind == MAP ? "{'type':'map','values':" : "{'type':'array','items':"));
        put_long(datum, 1);
        if (kind == MAP)
            put_string(datum);
        generate((enum kind)(draw() % kinds), depth + 1, schema, datum);
        put_long(datum, 0);
        text_add(schema, "}");
    } else {
        generate_leaf(kind, schema, datum);
    }
}

TEST(a_copy_of_any_value_has_the_same_bytes)
{
    for (int round = 0; round < ROUNDS; round++) {
        struct text text = {0}, bytes = {0}, shown = {0};
        struct schema_problem problem;
        generate(RECORD, 0, &text, &bytes);
        struct schema *schema = parsed(SCHEMA_AVRO, text.bytes);
        struct schema_datum datum = {.bytes = slice_from(bytes.bytes, bytes.size)};
        assert_int_equal(schema_decode(schema, datum, &shown, &problem), ERROR_NONE);
        assert_codec(schema, shown.bytes, datum.bytes, NULL);
        schema_release(schema);
        text_done(&text);
        text_done(&bytes);
        text_done(&shown);
    }
}

TEST(written_numbers_keep_every_digit)
{
    struct schema *decimal = parsed(SCHEMA_AVRO, json(HOLDING(DECIMAL)));
    struct schema *whole = parsed(SCHEMA_AVRO, json("'long'"));
    for (int round = 0; round < ROUNDS; round++) {
        char written[80], shown[80];
        long long front = (long long)draw() >> round % 64;
        unsigned long long back = draw() % 1000000000000000000U;
        (void)snprintf(written, sizeof written, "{\"v\":%lld.%018llu}", front, back);
        (void)snprintf(shown, sizeof shown, "{\"v\":\"%lld.%018llu\"}", front, back);
        assert_codec(decimal, written, SLICE_NULL, shown);
        (void)snprintf(written, sizeof written, "{\"v\":%lld.%018llu1}", front, back);
        assert_not_encoded(decimal, written, "18 behind it");
        (void)snprintf(written, sizeof written, "%lld.0", front);
        (void)snprintf(shown, sizeof shown, "%lld", front);
        assert_codec(whole, written, SLICE_NULL, shown);
        (void)snprintf(written, sizeof written, "%lld.000000000000000001", front);
        assert_not_encoded(whole, written, "expected a long");
    }
    schema_release(decimal);
    schema_release(whole);
}

TEST(a_value_goes_where_it_is_kept)
{
    static const char *const cases[][4] = {
        /* A schema, a value, and how it is shown or else why it is refused. */
        {"['float','double']", "0.5", "{'float':0.5}"},
        {"['float','double']", "52.520008123456", "{'double':52.520008123456}"},
        {"['float','double']", "0.100000001", "{'double':0.100000001}"},
        {"['float','double']", "1e-60", "{'double':1e-60}"},
        {"['double','long']", "9007199254740993.0", "9007199254740993"},
        {"['double'," DECIMAL "]", "1.000000000000000001", "'1.000000000000000001'"},
        {"'double'", "100000000000000000000", "1e+20"},
        {"['null','float']", "16777217", NULL, "cannot hold 16777217; the nearest is 16777216"},
        {"'double'", "1e-400", NULL, "cannot hold"},
        {"'float'", "1e39", NULL, "fits a float"},
        {"['string','double',{'type':'map','values':'string'}]", "{'double':'NaN'}", NULL,
         "both a branch"},
        {"['long'," LOGICAL("int", "date") "]", "{'int':2932896}", "'9999-12-31'"},
        {"['long'," LOGICAL("int", "date") "]", "{'int':2932897}", "{'int':2932897}"},
        {"['long'," LOGICAL("int", "date") "]", "{'int':-719528}", "'0000-01-01'"},
        {"['long'," LOGICAL("int", "date") "]", "{'int':-719529}", "{'int':-719529}"},
        {HOLDING("['double','long'],'default':1"), "{}", "{'v':1.0}"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct schema *schema = parsed(SCHEMA_AVRO, json(cases[i][0]));
        if (cases[i][2] != NULL)
            assert_codec(schema, json(cases[i][1]), SLICE_NULL, json(cases[i][2]));
        else
            assert_not_encoded(schema, json(cases[i][1]), cases[i][3]);
        schema_release(schema);
    }
}

TEST(offsets_are_read_as_tools_print_them)
{
    static const char *const times[] = {"'2026-03-04T12:00:00+0200'", "'2026-03-04 12:00:00+02'",
                                        "'2026-03-04 06:30:00 -0330'",
                                        "'2026-03-04T10:00:00,000000000+00:00'"};
    struct schema *schema = parsed(SCHEMA_AVRO, json(LOGICAL("long", "timestamp-millis")));
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++)
        assert_codec(schema, json(times[i]), SLICE_NULL, json("'2026-03-04T10:00:00.000Z'"));
    assert_not_encoded(schema, json("'2026-03-04T12:00:00+020'"), "Z or an offset");
    assert_not_encoded(schema, json("'2026-03-04T12:00:00.0001Z'"), "at most 3 decimals");
    schema_release(schema);
}
