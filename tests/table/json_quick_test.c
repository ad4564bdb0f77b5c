/* SPDX-License-Identifier: Apache-2.0 */
/* The shortcut for plain JSON beside the strict parser, on sound and on damaged records. */
#include "base/memory.h"
#include "json_comparison.h"
#include "schema/schema_fixture.h"
#include "tests/test.h"

static const char *const ordinary[] = {
    "{'a':-10,'b':0.25,'c':'more than eight','d':true,'e':['x',null],'f':{'a':1,'b':false}}",
    " { 'b' : -1.5e+3 , 'e' : [ ] , 'f' : { 'a' : 0 } , 'g' : '2026-08-23T10:00:00Z' }\r\n",
    "{'\\u0061':1,'c':'Grüße \\'\\\\\\n\\u0000\\ud83d\\ude00 😀'}",
    "{'h':1.50,'i':1790000000000,'j':null}",
    "{'d':false}",
    "{'one':1,'quantity':2,'reference':3}",
    "{}",
};

static int layout_new(void **state)
{
    struct schema *schema = parsed(
        SCHEMA_JSON,
        json("{'properties':{'a':{'type':'integer'},'b':{'type':'number'},'c':{'type':'string'},"
             "'d':{'type':'boolean'},'e':{'type':'array','items':{'type':'string'}},"
             "'f':{'properties':{'a':{'type':'integer'},'b':{'type':'boolean'}},'required':['a']},"
             "'g':{'type':'string','format':'date-time'},'h':{'x-topicfs-type':'decimal(12,2)'},"
             "'i':{'x-topicfs-type':'timestamp_ms'},'j':{'x-topicfs-type':'text'},"
             "'k':{'x-topicfs-type':'double'},'l':{'type':'string','format':'uuid'},'m':{},"
             "'one':{'type':'integer'},'quantity':{'type':'integer'},'reference':{'type':'integer'}"
             "}}"));
    struct table_layout *layout;
    struct table_schemas values = {(const struct schema *const *)&schema, 1};
    assert_int_equal(
        table_layout_new((struct table_schemas){0}, values, TABLE_TYPES_EXACT, &layout),
        ERROR_NONE);
    schema_release(schema);
    *state = layout;
    return 0;
}

static int layout_free(void **state)
{
    table_layout_release(*state);
    return 0;
}

/* The copy has no spare byte, so that a sanitizer sees a read behind the record. */
static bool compare(const struct table_layout *layout, const char *text, size_t size)
{
    char *copy = memory_allocate_raw(size > 0 ? size : 1);
    memcpy(copy, text, size);
    bool is_taken = compare_with_tree(layout, slice_from(copy, size));
    memory_free(copy);
    return is_taken;
}

static bool compare_field(const struct table_layout *layout, int name, const char *value)
{
    char text[128];
    return compare(layout, text, (size_t)snprintf(text, sizeof text, "{\"%c\":%s}", name, value));
}

static void compare_with_byte_at(const struct table_layout *layout, const char *text, size_t at)
{
    static const char bytes[] = "\0\x1f\f\t \"\\,:{}[]+-.019eExntu\x7f\x80\xc3\xed\xff";
    char changed[256];
    size_t size = strlen(text);
    for (size_t i = 0; i < sizeof bytes - 1; i++) {
        memcpy(changed, text, size + 1);
        changed[at] = bytes[i];
        (void)compare(layout, changed, size);
        (void)compare(layout, changed, at + 1);
        memcpy(changed + at + 1, text + at, size - at + 1);
        (void)compare(layout, changed, size + 1);
    }
    (void)snprintf(changed, sizeof changed, "%.*s%s", (int)at, text, text + at + (at < size));
    (void)compare(layout, changed, strlen(changed));
}

TEST(a_byte_is_replaced_added_or_removed_or_ends_the_record)
{
    assert_false(compare(*state, "", 0));
    for (size_t i = 0; i < sizeof ordinary / sizeof *ordinary; i++) {
        const char *text = json(ordinary[i]);
        assert_true(compare(*state, text, strlen(text)));
        for (size_t at = 0; at <= strlen(text); at++)
            compare_with_byte_at(*state, text, at);
    }
}

TEST(each_kind_of_value_meets_each_kind_of_column)
{
    char values[] = "0 -0 -0.0 1.0 1e2 1e400 -1e-400 01 0x10 NaN -Infinity 9223372036854775807 "
                    "9223372036854775808 -9223372036854775808 18446744073709551617 "
                    "9007199254740993 1790000000.123456789 true null '' 'NA' 'NaN' '12' '\\u0031' "
                    "'\\ud83d' '2026-08-23' '123e4567-e89b-12d3-a456-426614174000' [] [[]] [1] "
                    "[2026,8,23] {} {'a':1} {'a':1,'a':null} {'b':true,'a':1}";
    for (char *rest = values, *value; (value = strsep(&rest, " ")) != NULL;) {
        for (int name = 'a'; name <= 'n'; name++)
            (void)compare_field(*state, name, json(value));
    }
}

TEST(numbers_of_all_lengths_have_the_same_bits)
{
    uint64_t dice = 1;
    for (int i = 0; i < 5000; i++) {
        char digits[24], number[48];
        dice = dice * 6364136223846793005U + 1442695040888963407U;
        int count = snprintf(digits, sizeof digits, "%llu", (unsigned long long)(dice >> i % 61));
        int whole = 1 + (int)((dice >> 20) % (uint64_t)count);
        (void)snprintf(number, sizeof number, "%s%.*s%s%s", i % 2 ? "-" : "", whole, digits,
                       whole < count ? "." : "", digits + whole);
        assert_true(compare_field(*state, 'b', number));
        (void)compare_field(*state, 'a', number);
        (void)compare_field(*state, 'i', number);
    }
}

int main(void)
{
    return tests_run(layout_new, layout_free);
}
