/* SPDX-License-Identifier: Apache-2.0 */
/* drive_table [RECORDS [FORMAT]]: the processor time of making Parquet from records of six fields,
 * beside that of printing their lines of `.decoded`. */
#include "base/assertion.h"
#include "fs/formats/decoded.h"
#include "table/table.h"

enum { SAMPLES = 1 << 17, FILE_ROWS = 500000 };

static const char *const texts[SCHEMA_FORMAT_COUNT] = {
    [SCHEMA_AVRO] =
        "{\"type\":\"record\",\"name\":\"Order\",\"fields\":["
        "{\"name\":\"id\",\"type\":\"long\"},{\"name\":\"customer\",\"type\":\"string\"},"
        "{\"name\":\"price\",\"type\":\"double\"},"
        "{\"name\":\"at\",\"type\":{\"type\":\"long\",\"logicalType\":\"timestamp-millis\"}},"
        "{\"name\":\"note\",\"type\":[\"null\",\"string\"]},"
        "{\"name\":\"tags\",\"type\":{\"type\":\"array\",\"items\":\"string\"}}]}",
    [SCHEMA_PROTOBUF] =
        "syntax = 'proto3'; import 'google/protobuf/timestamp.proto';"
        "message Order { int64 id = 1; string customer = 2; double price = 3;"
        "google.protobuf.Timestamp at = 4; optional string note = 5; repeated string tags = 6; }",
    [SCHEMA_JSON] =
        "{\"properties\":{\"id\":{\"type\":\"integer\"},\"customer\":{\"type\":\"string\"},"
        "\"price\":{\"type\":\"number\"},\"at\":{\"type\":\"string\",\"format\":\"date-time\"},"
        "\"note\":{\"type\":[\"null\",\"string\"]},"
        "\"tags\":{\"type\":\"array\",\"items\":{\"type\":\"string\"}}}}"};

static struct text samples;
static size_t starts[SAMPLES + 1];

static void make_samples(const struct schema *schema)
{
    samples.size = 0;
    for (unsigned i = 0, dice = 1; i < SAMPLES; i++) {
        struct schema_problem problem;
        char json[256];
        dice = (unsigned)(dice * 48271ULL % INT32_MAX);
        (void)snprintf(
            json, sizeof json,
            "{\"id\":%u,\"customer\":\"customer-%u\",\"price\":%u.%02u,"
            "\"at\":\"2026-08-23T10:00:%02u.%03uZ\",\"note\":%s,\"tags\":[\"web\",\"t%u\"]}",
            i, dice % 20011, dice % 997, dice % 100, i / 1000 % 60, i % 1000,
            dice % 3 == 0 ? "\"ring twice\"" : "null", dice % 7);
        schema_prefix_write(1, &samples);
        ASSERT(schema_encode(schema, slice_of(json), SLICE_NULL, &samples, &problem) == ERROR_NONE);
        starts[i + 1] = samples.size;
    }
}

static void sample(struct record *record)
{
    const size_t *start = &starts[record->offset % SAMPLES];
    record->value = slice_from(samples.bytes + start[0], start[1] - start[0]);
    record->timestamp = 1797739831020 + record->offset / 10;
}

static void print_lines(struct schema *schema, int64_t count)
{
    struct schema_set set = {0};
    struct schema_cursor cursor = {.set = &set};
    struct record_place place = {.topic = "orders"};
    struct text line = {0};
    struct schema_answer answer = {.tag.id = 1, .id = 1, .schema = schema};
    ASSERT(schema_set_add(&set, &answer) == ERROR_NONE);
    for (struct record record = {0}; record.offset < count; record.offset++, line.size = 0) {
        sample(&record);
        ASSERT(decoded_write(&cursor, &place, &record, &line) == ERROR_NONE);
    }
    text_done(&line);
    schema_set_done(&set);
}

static enum error count_bytes(void *size, struct slice bytes)
{
    *(size_t *)size += bytes.size;
    return ERROR_NONE;
}

static size_t write_file(const struct schema *schema, int64_t count)
{
    struct table_layout *layout;
    size_t size = 0;
    ASSERT(table_layout_new((struct table_schemas){0}, (struct table_schemas){&schema, 1},
                            TABLE_TYPES_EXACT, &layout) == ERROR_NONE);
    struct record record = {0};
    struct table_row row = {.record = &record, .value = {.schema = schema, .schema_id = 1}};
    struct table_writer *writer;
    ASSERT(table_writer_new(layout, count_bytes, &size, &writer) == ERROR_NONE);
    for (; record.offset < count; record.offset++) {
        struct schema_tag tag;
        sample(&record);
        ASSERT(schema_envelope_read(&record, false, &tag, &row.value.datum));
        ASSERT(table_writer_add(writer, &row) == ERROR_NONE);
    }
    ASSERT(table_writer_finish(writer) == ERROR_NONE);
    table_writer_free(writer);
    table_layout_release(layout);
    return size;
}

int main(int argc, char **argv)
{
    int64_t count = argc > 1 ? strtoll(argv[1], NULL, 10) : 10000000;
    ASSERT(count > 0);
    for (enum schema_format format = 0; format < SCHEMA_FORMAT_COUNT; format++) {
        struct schema *schema;
        struct schema_problem problem;
        if (argc > 2 && strcmp(argv[2], schema_format_name(format)) != 0)
            continue;
        ASSERT(schema_parse(format, slice_of(texts[format]), NULL, 0, &schema, &problem) ==
               ERROR_NONE);
        make_samples(schema);
        clock_t printing = 0, writing = 0;
        size_t size = 0;
        for (int64_t left = count; left > 0; left -= FILE_ROWS) {
            clock_t start = clock();
            print_lines(schema, left < FILE_ROWS ? left : FILE_ROWS);
            clock_t middle = clock();
            size += write_file(schema, left < FILE_ROWS ? left : FILE_ROWS);
            printing += middle - start;
            writing += clock() - middle;
        }
        double unit = 1e9 / CLOCKS_PER_SEC / (double)count;
        printf("%-8s  a record as Parquet: %.0f ns, %.1f bytes; as a line: %.0f ns\n",
               schema_format_name(format), (double)writing * unit, (double)size / (double)count,
               (double)printing * unit);
        schema_release(schema);
    }
    text_done(&samples);
    return 0;
}
