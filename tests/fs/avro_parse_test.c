/* SPDX-License-Identifier: Apache-2.0 */
/* What is an Avro schema, and what is said of what is none. */
#include "base/memory.h"
#include "fs/kinds/schemas/avro.h"

#include <cmocka.h>

static void assert_schema(const char *text, const char *canonical)
{
    struct avro *schema;
    bool is_cut_off;
    char reason[AVRO_REASON_BYTES];
    if (avro_parse(slice_of(text), &schema, &is_cut_off, reason) != ERROR_NONE)
        fail_msg("%s: %s", text, reason);
    char *printed = avro_text(schema);
    assert_string_equal(printed, canonical == NULL ? text : canonical);
    memory_free(printed);
    avro_free(schema);
}

static void schemas_are_taken(void **state)
{
    static const char *const texts[] = {
        "\"string\"",
        "{\"type\":\"int\"}",
        "{\"type\":{\"type\":\"string\",\"logicalType\":\"uuid\"}}",
        "[\"null\",\"string\",{\"type\":\"array\",\"items\":\"long\"}]",
        "{\"type\":\"map\",\"values\":[\"null\",\"double\"]}",
        "{\"type\":\"fixed\",\"name\":\"md5\",\"size\":16}",
        "{\"type\":\"enum\",\"name\":\"Suit\",\"symbols\":[\"HEARTS\",\"CLUBS\"],\"default\":"
        "\"CLUBS\"}",
        /* One that contains itself; a name in the namespace around it; defaults of every kind. */
        "{\"type\":\"record\",\"name\":\"shop.Node\",\"fields\":["
        "{\"name\":\"next\",\"type\":[\"null\",\"Node\"],\"default\":null},"
        "{\"name\":\"kind\",\"type\":{\"type\":\"enum\",\"name\":\"Kind\",\"symbols\":[\"A\"]},"
        "\"default\":\"A\"},"
        "{\"name\":\"other\",\"type\":\"shop.Kind\",\"default\":\"A\"},"
        "{\"name\":\"all\",\"type\":{\"type\":\"array\",\"items\":\"int\"},\"default\":[1,2]},"
        "{\"name\":\"by\",\"type\":{\"type\":\"map\",\"values\":\"string\"},\"default\":{\"a\":"
        "\"b\"}},"
        "{\"name\":\"real\",\"type\":\"double\",\"default\":1},"
        "{\"name\":\"inner\",\"type\":{\"type\":\"record\",\"name\":\"Inner\",\"fields\":["
        "{\"name\":\"x\",\"type\":\"int\"}]},\"default\":{\"x\":7}}]}",
    };
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        assert_schema(texts[i], NULL);
    assert_schema(" { \"type\" :\n \"long\" } ", "{\"type\":\"long\"}");
}

static void others_are_refused_with_a_reason(void **state)
{
    static const struct {
        const char *text;
        const char *reason;
        bool is_cut_off;
    } cases[] = {
        {"{bad}", "no JSON, line 1", false},
        {"{\"type\":\"record\",", "no JSON, line 1", true},
        {"{\n\"type\": \"record\",\n!", "line 3", false},
        {"7", "a type is a name, an object or an array of them", false},
        {"\"strin\"", "\"strin\" is no type that is known here", false},
        {"{}", "an object without \"type\"", false},
        {"{\"type\":\"array\"}", "array without \"items\"", false},
        {"{\"type\":\"map\"}", "map without \"values\"", false},
        {"[\"int\",\"int\"]", "a union has \"int\" twice", false},
        {"[\"int\",[\"long\"]]", "a union within a union", false},
        {"{\"type\":\"fixed\",\"name\":\"f\"}", "fixed \"f\" has no size", false},
        {"{\"type\":\"fixed\",\"name\":\"a b\",\"size\":1}", "a name is letters", false},
        {"{\"type\":\"enum\",\"name\":\"e\"}", "enum \"e\" has no symbols", false},
        {"{\"type\":\"enum\",\"name\":\"e\",\"symbols\":[\"a\",\"a\"]}", "\"a\" is there twice",
         false},
        {"{\"type\":\"enum\",\"name\":\"e\",\"symbols\":[\"a\"],\"default\":\"b\"}",
         "its default is none of its symbols", false},
        {"{\"type\":\"record\",\"name\":\"r\"}", "record \"r\" has no fields", false},
        {"{\"type\":\"record\",\"fields\":[]}", "a name is letters", false},
        {"{\"type\":\"record\",\"name\":\"r\",\"fields\":[{\"type\":\"int\"}]}",
         "field 1 has no name", false},
        {"{\"type\":\"record\",\"name\":\"r\",\"fields\":[{\"name\":\"a\"}]}",
         "field \"a\" has no type", false},
        {"{\"type\":\"record\",\"name\":\"r\",\"fields\":[{\"name\":\"a\",\"type\":\"int\"},"
         "{\"name\":\"a\",\"type\":\"int\"}]}",
         "field \"a\" is there twice", false},
        {"{\"type\":\"record\",\"name\":\"r\",\"fields\":[{\"name\":\"a\",\"type\":\"int\","
         "\"default\":\"1\"}]}",
         "the default of field \"a\" is no int", false},
        {"{\"type\":\"record\",\"name\":\"r\",\"fields\":[{\"name\":\"a\",\"type\":{\"type\":"
         "\"record\","
         "\"name\":\"r\",\"fields\":[]}}]}",
         "\"r\" is defined twice", false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct avro *schema;
        bool is_cut_off;
        char reason[AVRO_REASON_BYTES];
        assert_int_equal(avro_parse(slice_of(cases[i].text), &schema, &is_cut_off, reason),
                         ERROR_MALFORMED);
        assert_null(schema);
        if (strstr(reason, cases[i].reason) == NULL)
            fail_msg("%s: %s", cases[i].text, reason);
        assert_int_equal(is_cut_off, cases[i].is_cut_off);
    }
}

/* Types within types: refused long before the stack ends. */
static void nesting_is_bounded(void **state)
{
    static const char outer[] = "{\"type\":\"array\",\"items\":";
    enum { DEPTH = 1000 };
    char *text = test_malloc(DEPTH * sizeof outer + 16);
    size_t size = 0;
    struct avro *schema;
    bool is_cut_off;
    char reason[AVRO_REASON_BYTES];
    (void)state;
    for (int i = 0; i < DEPTH; i++, size += sizeof outer - 1)
        memcpy(text + size, outer, sizeof outer - 1);
    memcpy(text + size, "\"int\"", 5);
    size += 5;
    memset(text + size, '}', DEPTH);
    assert_int_equal(avro_parse(slice_from(text, size + DEPTH), &schema, &is_cut_off, reason),
                     ERROR_MALFORMED);
    assert_string_equal(reason, "types nest deeper than 100");
    test_free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(schemas_are_taken),
        cmocka_unit_test(others_are_refused_with_a_reason),
        cmocka_unit_test(nesting_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
