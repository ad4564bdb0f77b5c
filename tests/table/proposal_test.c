/* SPDX-License-Identifier: Apache-2.0 */
/* The types that are proposed for plain JSON, later proposals, and the limits. */
#include "schema/schema_fixture.h"
#include "sim/sweep.h"
#include "table/proposal.h"

/* Has one value on each line, with ' for ". The caller frees the result. */
static struct text proposed(const char *earlier_text, const char *lines)
{
    struct schema *earlier = earlier_text == NULL ? NULL : parsed(SCHEMA_JSON, earlier_text);
    struct proposal *proposal = proposal_new(earlier);
    struct text values = {0}, out = {0};
    text_add(&values, "%s", lines);
    for (char *at = values.bytes; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    for (char *rest = values.bytes; rest != NULL;)
        (void)proposal_add(proposal, slice_of(strsep(&rest, "\n")));
    assert_int_equal(proposal_print(proposal, "a \"sample\"", &out), ERROR_NONE);
    schema_release(parsed(SCHEMA_JSON, out.bytes));
    proposal_free(proposal);
    schema_release(earlier);
    text_done(&values);
    return out;
}

static void assert_proposes(const char *lines, const char *part)
{
    struct text schema = proposed(NULL, lines);
    assert_contains(schema.bytes, json(part));
    text_done(&schema);
}

static void each_field_gets_the_most_useful_type(void **state)
{
    (void)state;
    static const char *const text = "{'type': ['string','null']}",
                             *const real = "{'type': ['number','null']}";
    const char *const rows[][3] = {
        {"n", "1,null,-7", "{'type': ['integer','null']}"},
        {"n", "1,0.5,NaN", real},
        {"n", "1,1,1,1,1,1,1,1,1,1,0.5", real},
        {"n", "1.0,2.0,1e300", real},
        {"n", "1.2345678901234567e-9,123456789012345680000,1e+21", real},
        {"n", "12.50,3.25", "decimal(22,2)"},
        {"n", "18446744073709551615,1", "decimal(20,0)"},
        {"n", "1234567890123456.789", "decimal(23,3)"},
        {"n", "'99.5','1200.00','1E+3'", "decimal(22,2)"},
        {"n", "'1.5','1','1','1','1','1','1','1','1','n/a'", "decimal(21,1)"},
        {"id", "'2489651045','7'", text},
        {"phone", "'+1.555','030.12'", text},
        {"appVersion", "'1.10','3.9'", text},
        {"score", "'10:15'", text},
        {"n", "1,'one'", "'items': {}"},
        {"n", "null", "{'type': 'null'}"},
        {"d", "'2026-08-23'", "'format': 'date'}"},
        {"d", "'2026-02-30','20260823'", text},
        {"d", "'2026-08-23 10:00:00.25','2026-08-23T10:00'", "'local_timestamp'"},
        {"d", "'2026-08-23T10:00:00','2026-08-23T10:00+02:00[Europe/Oslo]'", "'date-time'"},
        {"d", "'10:15:30','10:15'", "'time'"},
        {"d", "[2026,8,23]", "'x-topicfs-type': 'date'"},
        {"d", "[2026,8,23,10,0],[2026,8,23,10,0,1,5]", "'local_timestamp'"},
        {"startTime", "[10,15]", "'time'"},
        {"point", "[1,2,3],[10,11,12]", "{'type': ['integer','null']}"},
        {"d", "1787479200.000000000", "'timestamp'"},
        {"createdAt", "1787479200000", "'timestamp_ms'"},
        {"bytes", "1787479200000", "{'type': ['integer','null']}"},
        {"by_id", "{'17':1},{'18':2}", "'items': {}"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct text line = {0};
        text_add(&line, "{'%s':[%s]}", rows[i][0], rows[i][1]);
        assert_proposes(line.bytes, rows[i][2]);
        text_done(&line);
    }
}

static const char envelope[] =
    "{'schema':{'type':'struct','fields':[{'field':'price','type':'bytes','name':"
    "'org.apache.kafka.connect.data.Decimal','parameters':{'scale':'2'}},{'field':'seen','type':"
    "'int64','name':'io.debezium.time.MicroTimestamp'}]},'payload':{'price':'Jt4=','seen':null}}";

static void the_schema_in_an_envelope_of_connect_gives_the_types(void **state)
{
    (void)state;
    struct schema_problem problem;
    struct text text = proposed(NULL, envelope), datum = {0};
    assert_contains(text.bytes, "decimal(38,2)");
    assert_contains(text.bytes, "local_timestamp");
    assert_null(strstr(text.bytes, "fields"));
    struct schema *schema = parsed(SCHEMA_JSON, text.bytes);
    assert_int_equal(schema_encode(schema, slice_of(json(envelope)), SLICE_NULL, &datum, &problem),
                     ERROR_NONE);
    schema_release(schema);
    text_done(&datum);
    text_done(&text);
}

static void a_later_proposal_is_compatible_and_keeps_the_earlier_types(void **state)
{
    (void)state;
    const char *later =
        "{'n':0.5,'none':'x','in':{'b':[1]},'cost':'1.125','code':'1.5','new':true}";
    struct text first =
        proposed(NULL, "{'gone':1,'n':1,'none':null,'in':{'a':1,'b':[]},'cost':'1.5','code':'A'}");
    struct text second = proposed(first.bytes, later);
    struct text third = proposed(second.bytes, later);

    assert_reads(SCHEMA_JSON, second.bytes, first.bytes, NULL);
    assert_contains(second.bytes, json("'n': {'type': ['number','null'],"));
    assert_contains(second.bytes, json("'none': {'type': ['string','null']}"));
    assert_contains(second.bytes, json("'items': {'type': ['integer','null']}"));
    assert_contains(second.bytes, json("'code': {'type': ['string','null']}"));
    assert_contains(second.bytes, "decimal(23,3)");
    assert_contains(second.bytes, "boolean");
    assert_string_equal(third.bytes, second.bytes);
    text_done(&first);
    text_done(&second);
    text_done(&third);
}

static void a_type_that_the_records_have_outgrown_is_replaced(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        {"{'v':1}", "{'v':'A1'}", "'text'"},
        {"{'v':1}", "{'v':1}\n{'v':NaN}", "'double'"},
        {"{'v':1}", "{'v':18446744073709551615}", "'decimal(20,0)'"},
        {"{'v':'a'}", "{'v':2}", "'x-topicfs-type': 'integer'"},
        {"{'v':'2026-08-23'}", "{'v':'2026-08-23'}\n{'v':'2026-08-23T10:00:00Z'}", "'timestamp'"},
        {"{'v':{'a':1}}", "{'v':{'a':1}}\n{'v':true}", "'json'"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct text first = proposed(NULL, rows[i][0]);
        struct text second = proposed(first.bytes, rows[i][1]);
        assert_contains(second.bytes, json(rows[i][2]));
        assert_reads(SCHEMA_JSON, second.bytes, first.bytes, NULL);
        text_done(&first);
        text_done(&second);
    }
}

static void endless_names_and_depth_leave_room_for_the_top_fields(void **state)
{
    (void)state;
    struct text lines = {0};
    for (int i = 0; i < 30000; i++)
        text_add(&lines, "{'map%d':{'key%d':1}}\n", i % 50, i);
    for (int i = 0; i < 2 * 150 + 1; i++)
        text_add(&lines, i < 150 ? "{'a':" : i == 150 ? "1" : "}");
    text_add(&lines, "\n{'last':true}");
    assert_proposes(lines.bytes, "'map49': {},\n    'a': {},\n    'last': {'type': ['boolean'");
    assert_proposes(strstr(lines.bytes, "{'a'"), "    'a': {}\n");
    text_done(&lines);
}

static enum error propose(struct storage *storage, void *value)
{
    (void)storage;
    struct text out = {0};
    struct proposal *proposal = proposal_new(NULL);
    if (proposal == NULL)
        return ERROR_OUT_OF_MEMORY;
    assert_false(proposal_add(proposal, SLICE_NULL));
    (void)proposal_add(proposal, slice_of(value));
    enum error error = proposal_print(proposal, "", &out);
    proposal_free(proposal);
    text_done(&out);
    return error;
}

static void without_json_or_memory_there_is_no_proposal(void **state)
{
    (void)state;
    assert_int_equal(propose(NULL, (char[]){"42"}), ERROR_NOT_FOUND);
    assert_int_equal(propose(NULL, (char[]){"[INFO] up"}), ERROR_NOT_FOUND);
    assert_true(sweep_memory(&(struct sweep){.scenario = propose,
                                             .context = (char[]){"{\"a\":[{\"b\":NaN}]}"}}) > 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_field_gets_the_most_useful_type),
        cmocka_unit_test(the_schema_in_an_envelope_of_connect_gives_the_types),
        cmocka_unit_test(a_later_proposal_is_compatible_and_keeps_the_earlier_types),
        cmocka_unit_test(a_type_that_the_records_have_outgrown_is_replaced),
        cmocka_unit_test(endless_names_and_depth_leave_room_for_the_top_fields),
        cmocka_unit_test(without_json_or_memory_there_is_no_proposal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
