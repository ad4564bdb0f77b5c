/* SPDX-License-Identifier: Apache-2.0 */
/* The limits of a layout, its fingerprint, and the widening of types. readers.sh checks the rows.
 */
#include "schema/schema_fixture.h"
#include "table/layout.h"
#include "tests/test.h"

static struct table_layout *layout_of(struct schema **schemas, uint32_t key_count, uint32_t count)
{
    const struct schema *const *all = (const struct schema *const *)schemas;
    struct table_layout *layout;
    assert_int_equal(table_layout_new((struct table_schemas){all, key_count},
                                      (struct table_schemas){all + key_count, count - key_count},
                                      TABLE_TYPES_EXACT, &layout),
                     ERROR_NONE);
    for (uint32_t i = 0; i < count; i++)
        schema_release(schemas[i]);
    return layout;
}

static enum column_kind kind_of(const struct table_layout *layout, const char *name)
{
    for (const struct column *column = layout->root.column.first; column != NULL;
         column = column->next) {
        if (slice_equals_text(column->name, name))
            return column->type.kind;
    }
    return COLUMN_KINDS;
}

/* Frees the text, in which ' stands for ". */
static struct schema *schema_of(enum schema_format format, struct text *text)
{
    for (char *at = text->bytes; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    struct schema *schema = parsed(format, text->bytes);
    text_done(text);
    return schema;
}

TEST(types_that_double_at_each_level_leave_room_for_the_top_fields)
{
    struct text text = {0};
    for (int i = 0; i < 40; i++)
        text_add(&text,
                 "message M%d { optional M%d a = 1; optional M%d b = 2; optional bool last = 3; }",
                 i, i + 1, i + 1);
    text_add(&text, "message M40 {}");
    struct schema *schema = schema_of(SCHEMA_PROTOBUF, &text);
    struct table_layout *layout = layout_of(&schema, 0, 1);

    assert_in_range(layout->column_count, SHAPES_MAX, SHAPES_MAX + 100);
    assert_int_equal(kind_of(layout, "b"), COLUMN_STRUCT);
    assert_int_equal(kind_of(layout, "last"), COLUMN_BOOLEAN);
    table_layout_release(layout);
}

TEST(subschemas_that_double_at_each_level_are_json)
{
    struct text text = {0};
    text_add(&text, "{'properties':{'n':{'type':'integer'},'a':{'$ref':'#/$defs/0'}},'$defs':{");
    for (int i = 0; i < 14; i++) {
        text_add(&text, "'%d':{'anyOf':[", i);
        for (int k = 0; k < 8; k++)
            text_add(&text, "{'$ref':'#/$defs/%d'}%s", i + 1, k < 7 ? "," : "]},");
    }
    text_add(&text, "'14':{'type':'string'}}}");
    struct schema *schema = schema_of(SCHEMA_JSON, &text);
    struct table_layout *layout = layout_of(&schema, 0, 1);

    assert_int_equal(kind_of(layout, "n"), COLUMN_INT64);
    assert_int_equal(kind_of(layout, "a"), COLUMN_JSON);
    table_layout_release(layout);
}

TEST(many_versions_stop_at_the_limit_and_keep_the_own_columns)
{
    struct schema *schemas[4];
    for (int version = 0; version < 4; version++) {
        struct text text = {0};
        text_add(&text, "{'type':'record','name':'R','fields':[");
        for (int i = 0; i < SHAPES_MAX + (version == 3); i++)
            text_add(&text, "%s{'name':'v%d_%d','type':'int'}", i > 0 ? "," : "", version, i);
        text_add(&text, "]}");
        schemas[version] = schema_of(SCHEMA_AVRO, &text);
    }
    struct table_layout *layout = layout_of(schemas, 0, 4);

    assert_in_range(layout->column_count, LAYOUT_COLUMNS_MAX, LAYOUT_COLUMNS_MAX + 30);
    assert_int_equal(kind_of(layout, "v2_0"), COLUMN_INT32);
    assert_int_equal(kind_of(layout, "v2_3999"), COLUMN_KINDS);
    assert_int_equal(kind_of(layout, "_value"), COLUMN_JSON);
    assert_int_equal(kind_of(layout, "_error"), COLUMN_STRING);
    table_layout_release(layout);
}

static uint64_t fingerprint_of(const char *text, bool is_key)
{
    struct schema *schema = parsed(SCHEMA_AVRO, json(text));
    struct table_layout *layout = layout_of(&schema, is_key, 1);
    uint64_t fingerprint = table_layout_fingerprint(layout);
    table_layout_release(layout);
    return fingerprint;
}

TEST(the_fingerprint_differs_for_schemas_with_the_same_columns)
{
    const char *one = "{'type':'enum','name':'E','symbols':['A']}";
    const char *other = "{'type':'enum','name':'E','symbols':['B']}";
    assert_int_equal(fingerprint_of(one, false), fingerprint_of(one, false));
    assert_int_not_equal(fingerprint_of(one, false), fingerprint_of(other, false));
    assert_int_not_equal(fingerprint_of(one, false), fingerprint_of(one, true));
}

/* Otherwise a schema of the layout would find no column. */
TEST(a_type_widened_twice_still_takes_all_three)
{
    struct column_type types[32] = {
        {COLUMN_DECIMAL, 5, .scale = 2},        {COLUMN_DECIMAL, 38, .scale = 0},
        {COLUMN_DECIMAL, 19, .scale = 19},      {COLUMN_DECIMAL, 65, .scale = 30},
        {COLUMN_DECIMAL, 5, .scale = -2},       {COLUMN_DECIMAL, 38, 18, COLUMN_STRING},
        {COLUMN_UUID, .plain = COLUMN_STRING},  {COLUMN_UUID, .plain = COLUMN_BYTES},
        {COLUMN_DATE, .plain = COLUMN_INT32},   {COLUMN_DATE, .plain = COLUMN_STRING},
        {COLUMN_TIME, 0, 3, COLUMN_INT32},      {COLUMN_TIME, 0, 6, COLUMN_INT64},
        {COLUMN_TIMESTAMP, 0, 3, COLUMN_INT64}, {COLUMN_TIMESTAMP, 0, 6, COLUMN_STRING},
        {COLUMN_TIMESTAMP, .scale = 6},         {COLUMN_LOCAL_TIMESTAMP, 0, 9, COLUMN_INT64},
    };
    int count = 0;
    while (types[count].kind != COLUMN_NULL)
        count++;
    for (enum column_kind kind = COLUMN_NULL; kind <= COLUMN_MAP; kind++) {
        if (kind != COLUMN_DECIMAL && (kind <= COLUMN_JSON || kind >= COLUMN_STRUCT))
            types[count++].kind = kind;
    }
    for (int i = 0; i < count * count * count; i++) {
        struct column_type three[] = {types[i % count], types[i / count % count],
                                      types[i / count / count]};
        struct column_type wide =
            column_type_widen(column_type_widen(three[0], three[1]), three[2]);
        for (int k = 0; k < 3; k++) {
            struct column_type again = column_type_widen(wide, three[k]);
            assert_memory_equal(&again, &wide, sizeof wide);
        }
    }
}
