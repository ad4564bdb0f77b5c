/* SPDX-License-Identifier: Apache-2.0 */
/* Writes one Parquet file to standard output, for the tests in Python. The input is made of 64-bit
 * numbers, and of bytes behind their size (-1: null):
 *
 *   count, then for each schema: format, use (0 keys, 1 values, 2 not in the layout), text
 *   count, then for each row:    timestamp, header count, headers, key's id, key, value's id, value
 *
 * Ids count the schemas from 1, and 0 is none. Any other id is not registered.
 * The argument "portable" chooses those types. */
#include "base/assertion.h"
#include "base/byteorder.h"
#include "table/table.h"

enum { SCHEMAS_MAX = 64, USES = 3 };

static struct schema *schemas[SCHEMAS_MAX];

static int64_t take_number(void)
{
    uint8_t bytes[8];
    ASSERT(fread(bytes, sizeof bytes, 1, stdin) == 1);
    return (int64_t)load_le64(bytes);
}

static struct slice take_bytes(struct text *room)
{
    int64_t size = take_number();
    if (size < 0)
        return SLICE_NULL;
    ASSERT(text_reserve(room, (size_t)size));
    ASSERT(fread(room->bytes, 1, (size_t)size, stdin) == (size_t)size);
    return slice_from(room->bytes, (size_t)size);
}

static struct slice take_part(struct text *room, struct table_part *part)
{
    part->schema_id = (int32_t)take_number();
    ASSERT(part->schema_id >= 0 && part->schema_id < SCHEMAS_MAX);
    part->schema = schemas[part->schema_id];
    if (part->schema_id > 0 && part->schema == NULL)
        part->problem = "not registered";
    part->datum.bytes = take_bytes(room);
    return part->datum.bytes;
}

static struct table_layout *take_layout(struct text *room, enum table_types types)
{
    const struct schema *used[USES][SCHEMAS_MAX];
    uint32_t counts[USES] = {0};
    struct table_layout *layout;
    for (int64_t count = take_number(), id = 1; id <= count; id++) {
        struct schema_problem problem;
        enum schema_format format = (enum schema_format)take_number();
        int64_t use = take_number();
        ASSERT(id < SCHEMAS_MAX && use >= 0 && use < USES);
        if (schema_parse(format, take_bytes(room), NULL, 0, &schemas[id], &problem) != ERROR_NONE)
            assertion_failed(__FILE__, __LINE__, problem.reason);
        used[use][counts[use]++] = schemas[id];
    }
    ASSERT(table_layout_new((struct table_schemas){used[0], counts[0]},
                            (struct table_schemas){used[1], counts[1]}, types,
                            &layout) == ERROR_NONE);
    return layout;
}

static enum error put(void *file, struct slice bytes)
{
    return fwrite(bytes.data, 1, bytes.size, file) == bytes.size ? ERROR_NONE : ERROR_STORAGE;
}

int main(int argc, char **argv)
{
    bool is_portable = argc > 1 && strcmp(argv[1], "portable") == 0;
    struct text rooms[3] = {0};
    struct table_layout *layout =
        take_layout(&rooms[0], is_portable ? TABLE_TYPES_PORTABLE : TABLE_TYPES_EXACT);
    struct table_writer *writer;
    ASSERT(table_writer_new(layout, put, stdout, &writer) == ERROR_NONE);
    for (int64_t count = take_number(), offset = 0; offset < count; offset++) {
        struct record record = {.offset = offset, .timestamp = take_number()};
        struct table_row row = {.partition = 7, .record = &record};
        record.header_count = (int32_t)take_number();
        record.headers = take_bytes(&rooms[0]);
        record.key = take_part(&rooms[1], &row.key);
        record.value = take_part(&rooms[2], &row.value);
        ASSERT(table_writer_add(writer, &row) == ERROR_NONE);
    }
    ASSERT(table_writer_finish(writer) == ERROR_NONE);
    table_writer_free(writer);
    table_layout_release(layout);
    for (int i = 0; i < SCHEMAS_MAX; i++)
        schema_release(schemas[i]);
    for (int i = 0; i < 3; i++)
        text_done(&rooms[i]);
    return fflush(stdout) != 0;
}
