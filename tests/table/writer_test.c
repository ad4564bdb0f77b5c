/* SPDX-License-Identifier: Apache-2.0 */
/* The writer under refused allocations and a failing sink, and the bounds of awkward values. */
#include "schema/schema_fixture.h"
#include "sim/sweep.h"
#include "table/parquet/bounds.h"
#include "table/table.h"
#include "tests/test.h"

#include <isa-l/crc64.h>

struct job {
    struct schema *schemas[SCHEMA_FORMAT_COUNT];
    struct text data[SCHEMA_FORMAT_COUNT];
    int calls_left; /* The sink fails once, when this reaches 0. */
    uint64_t checksum;
};

static int job_new(void **state)
{
    static const char *const texts[SCHEMA_FORMAT_COUNT][2] = {
        {"{'type':'record','name':'R','fields':[{'name':'m','type':{'type':'map','values':['int','"
         "R']}},"
         "{'name':'M','type':'string'}]}",
         "{'m':{'a':1,'b':{'m':{},'M':''}},'M':'same'}"},
        {"syntax='proto3'; message P { repeated Q q = 1; } message Q { P p = 1; double d = 2; }",
         "{'q':[{'p':{}},{'d':1}]}"},
        {"{'properties':{'n':{'type':'integer'},'any':{}}}", "{'n':1,'any':['\\n'],'more':2}"}};
    static struct job job;
    struct schema_problem problem;
    for (enum schema_format format = 0; format < SCHEMA_FORMAT_COUNT; format++) {
        job.schemas[format] = parsed(format, json(texts[format][0]));
        assert_int_equal(schema_encode(job.schemas[format], slice_of(json(texts[format][1])),
                                       SLICE_NULL, &job.data[format], &problem),
                         ERROR_NONE);
    }
    *state = &job;
    return 0;
}

static int job_free(void **state)
{
    struct job *job = *state;
    for (int i = 0; i < SCHEMA_FORMAT_COUNT; i++) {
        schema_release(job->schemas[i]);
        text_done(&job->data[i]);
    }
    return 0;
}

static enum error take(void *context, struct slice bytes)
{
    struct job *job = context;
    job->checksum = crc64_ecma_refl(job->checksum, bytes.data, bytes.size);
    return --job->calls_left == 0 ? ERROR_DISK_FULL : ERROR_NONE;
}

/* Some values are cut off, and some have no schema. */
static enum error write_file(struct storage *storage, void *context)
{
    (void)storage;
    struct job *job = context;
    struct table_schemas all = {(const struct schema *const *)job->schemas, SCHEMA_FORMAT_COUNT};
    struct table_layout *layout = NULL;
    struct table_writer *writer = NULL;
    job->checksum = 0;
    enum error error =
        table_layout_new((struct table_schemas){all.schemas, 1}, all, TABLE_TYPES_EXACT, &layout);
    if (error == ERROR_NONE)
        error = table_writer_new(layout, take, job, &writer);
    table_layout_release(layout);
    for (int i = 0; i < 36 && error == ERROR_NONE; i++) {
        const struct text *datum = &job->data[i % SCHEMA_FORMAT_COUNT];
        const struct schema *schema = i < 3 ? NULL : job->schemas[i % SCHEMA_FORMAT_COUNT];
        struct slice bytes = slice_from(datum->bytes, datum->size - (i % 10 == 9));
        struct record record = {.offset = i, .key = bytes, .value = bytes};
        struct table_part part = {.schema = schema, .datum.bytes = bytes};
        error = table_writer_add(writer, &(struct table_row){0, &record, part, part});
    }
    if (error == ERROR_NONE)
        error = table_writer_finish(writer);
    table_writer_free(writer);
    return error;
}

TEST(a_refused_allocation_fails_the_file_and_never_becomes_a_row)
{
    assert_true(sweep_memory(&(struct sweep){.scenario = write_file, .context = *state}) > 100);
}

TEST(each_error_of_the_sink_ends_the_file_and_a_retry_has_the_same_bytes)
{
    struct job *job = *state;
    job->calls_left = 0;
    assert_int_equal(write_file(NULL, job), ERROR_NONE);
    uint64_t checksum = job->checksum;
    for (int call = -job->calls_left; call > 0; call--) {
        job->calls_left = call;
        assert_int_equal(write_file(NULL, job), ERROR_DISK_FULL);
        assert_int_equal(job->calls_left, 0);
    }
    assert_int_equal(write_file(NULL, job), ERROR_NONE);
    assert_int_equal(job->checksum, checksum);
}

/* The value is `start` and then many times `unit`. `most` is NULL if no bound can be given. */
static void assert_upper_bound(enum column_kind kind, const char *start, const char *unit,
                               const char *most)
{
    struct column_cells cells = {.count = 1};
    text_add(&cells.values, "size%s", start);
    for (int i = 0; i <= BOUND_BYTES_MAX; i++)
        text_add(&cells.values, "%s", unit);
    store_le32(cells.values.bytes, (uint32_t)cells.values.size - 4);
    struct column_bounds bounds = column_bounds_of(&(struct column){.type.kind = kind}, &cells);

    assert_int_equal(bounds.are_known, most != NULL);
    assert_true(most == NULL ||
                slice_equals_text(slice_from(bounds.most.bytes, bounds.most.size), most));
    assert_true(kind != COLUMN_STRING ||
                text_is_utf8(slice_from(bounds.least.bytes, bounds.least.size)));
    text_done(&cells.values);
}

TEST(a_long_value_is_cut_where_its_last_byte_can_be_raised)
{
    assert_upper_bound(COLUMN_BYTES, "a", "\xff", "b");
    assert_upper_bound(COLUMN_BYTES, "", "\xff", NULL);
    assert_upper_bound(COLUMN_STRING, "a", "ÿ", "b");
    assert_upper_bound(COLUMN_STRING, "ä", "\x7f", "å");
    assert_upper_bound(COLUMN_STRING, "", "\xf4\x8f\xbf\xbf", NULL);
}

TEST(the_bounds_of_zero_include_both_signs)
{
    struct column_cells cells = {.count = 1, .values.bytes = (char *)&(double){0}};
    struct column_bounds bounds =
        column_bounds_of(&(struct column){.type.kind = COLUMN_FLOAT}, &cells);
    assert_int_equal(load_le32(bounds.least.bytes), 0x80000000);
    assert_int_equal(load_le32(bounds.most.bytes), 0);
}

int main(void)
{
    return tests_run(job_new, job_free);
}
