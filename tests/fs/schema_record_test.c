/* SPDX-License-Identifier: Apache-2.0 */
/* Records of `_schemas`: those of Confluent's registry are read, and ours are such. */
#include "base/memory.h"
#include "fs/kinds/schemas/schema_record.h"

#include <cmocka.h>
#include <stdio.h>

static const char version_key[] =
    "{\"keytype\":\"SCHEMA\",\"subject\":\"orders-value\",\"version\":3,\"magic\":1}";
static const char version_value[] = "{\"subject\":\"orders-value\",\"version\":3,\"id\":7,"
                                    "\"schema\":\"\\\"string\\\"\",\"deleted\":false}";

static void a_version_is_read_and_written(void **state)
{
    struct schema_record record;
    char *key, *value;
    (void)state;
    assert_true(schema_record_read(slice_of(version_key), slice_of(version_value), &record));
    assert_int_equal(record.kind, SCHEMA_RECORD_VERSION);
    assert_string_equal(record.subject, "orders-value");
    assert_int_equal(record.version, 3);
    assert_int_equal(record.id, 7);
    assert_string_equal(record.type, "AVRO");
    assert_string_equal(record.text, "\"string\"");
    assert_false(record.is_deleted);
    assert_int_equal(schema_record_write(&record, &key, &value), ERROR_NONE);
    assert_string_equal(key, version_key);
    assert_string_equal(value, version_value);
    memory_free(key);
    memory_free(value);
    schema_record_done(&record);
    assert_true(schema_record_read(slice_of(version_key), SLICE_NULL, &record));
    assert_true(record.is_gone);
    schema_record_done(&record);
}

static void levels_and_deletions_are_read(void **state)
{
    struct schema_record record;
    (void)state;
    assert_true(
        schema_record_read(slice_of("{\"keytype\":\"CONFIG\",\"subject\":null,\"magic\":0}"),
                           slice_of("{\"compatibilityLevel\":\"FULL\"}"), &record));
    assert_int_equal(record.kind, SCHEMA_RECORD_LEVEL);
    assert_null(record.subject);
    assert_string_equal(record.level, "FULL");
    schema_record_done(&record);
    assert_true(schema_record_read(
        slice_of("{\"keytype\":\"DELETE_SUBJECT\",\"subject\":\"a\",\"magic\":0}"),
        slice_of("{\"subject\":\"a\",\"version\":2}"), &record));
    assert_int_equal(record.kind, SCHEMA_RECORD_SUBJECT_DELETED);
    assert_int_equal(record.version, 2);
    schema_record_done(&record);
}

/* What registries also write there, and what anybody may. */
static void other_records_are_passed_over(void **state)
{
    static const char *const keys[] = {"{\"keytype\":\"NOOP\",\"magic\":0}",
                                       "{\"keytype\":\"MODE\",\"subject\":null,\"magic\":0}",
                                       "{\"keytype\":\"SCHEMA\",\"version\":1,\"magic\":1}",
                                       "{\"keytype\":\"SCHEMA\",\"subject\":\"a\",\"version\":-1}",
                                       "{\"keytype\":7}",
                                       "[]",
                                       "no JSON",
                                       ""};
    struct schema_record record;
    (void)state;
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        assert_false(schema_record_read(slice_of(keys[i]), slice_of(version_value), &record));
        assert_false(schema_record_read(slice_of(keys[i]), SLICE_NULL, &record));
    }
    assert_false(schema_record_read(SLICE_NULL, slice_of(version_value), &record));
    assert_false(schema_record_read(slice_of(version_key), slice_of("{}"), &record));
}

/* A value that could not be parsed would read as a version that was deleted for good. */
static void refused_memory_deletes_no_version(void **state)
{
    static char value[20000];
    struct schema_record record;
    bool is_read = false;
    (void)state;
    (void)snprintf(value, sizeof value, "{\"id\":7,\"schema\":\"%19000s\"}", "x");
    for (long granted = 0; !is_read; granted++) {
        memory_fault_arm(granted);
        is_read = schema_record_read(slice_of(version_key), slice_of(value), &record);
        assert_int_equal(is_read, !memory_fault_fired());
        memory_fault_arm(-1);
        assert_int_equal(record.lacked_memory, !is_read);
    }
    assert_int_equal(strlen(record.text), 19000);
    schema_record_done(&record);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(refused_memory_deletes_no_version),
        cmocka_unit_test(a_version_is_read_and_written),
        cmocka_unit_test(levels_and_deletions_are_read),
        cmocka_unit_test(other_records_are_passed_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
