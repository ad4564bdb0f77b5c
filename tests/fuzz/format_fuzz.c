/* SPDX-License-Identifier: Apache-2.0 */
/* Any line in each format is refused with a reason, or is a record that is written and read back
 * equal. The line is also tried as a key, and as a name in `.keys` and in `.parquet`.
 *
 *   input: format (1 byte), the line */
#include "base/assertion.h"
#include "fs/formats/format.h"
#include "fs/kinds/keys/key_name.h"
#include "fs/kinds/tables/name.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct record_format *const formats[] = {&kv_format, &json_format};

/* `.parsed` shows any bytes as one line, and a copy keeps the key and is shown the same. */
static void check_parsed(const struct record_place *place, struct slice bytes)
{
    struct record_input copy = {0};
    struct text line = {0}, again = {0};
    ASSERT(parsed_format.read(bytes, &copy) == ERROR_NONE || copy.reason[0] != '\0');
    parsed_format.write(place, &(struct record){.key = bytes, .value = bytes}, &line);
    ASSERT(memchr(line.bytes, '\n', line.size - 1) == NULL);
    ASSERT(parsed_format.read(slice_from(line.bytes, line.size - 1), &copy) == ERROR_NONE);
    ASSERT(slice_equals(copy.record.key, bytes));
    parsed_format.write(place, &(struct record){.key = bytes, .value = copy.record.value}, &again);
    ASSERT(strcmp(line.bytes, again.bytes) == 0);
    record_input_done(&copy);
    text_done(&line);
    text_done(&again);
}

static void check_names(struct slice bytes)
{
    char name[2 * FILE_NAME_BYTES_MAX] = "", again[TABLE_NAME_BYTES];
    struct key_name key;
    struct table_name table;
    memcpy(name, bytes.data, bytes.size < sizeof name ? bytes.size : sizeof name - 1);
    if (table_name_parse(name, &table))
        ASSERT(table.partition >= 0 && table.first >= 0 && table.last < INT64_MAX &&
               strcmp(table_name_print(&table, again), name) == 0);
    ASSERT(!key_name_read(name, &key) || key.size <= strlen(name));
    key_name_write(bytes, name);
    ASSERT(name[0] != '.' && strchr(name, '/') == NULL);
    ASSERT(key_name_read(name, &key) && key.order == key_order(bytes));
    ASSERT(key.is_shortened || slice_equals(slice_from(key.key, key.size), bytes));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct record_place place = {.topic = "fuzz"};
    struct record_input first = {0}, second = {0};
    struct text line = {0};
    if (size == 0)
        return 0;
    check_names(slice_from(data + 1, size - 1));
    check_parsed(&place, slice_from(data + 1, size - 1));
    const struct record_format *format = formats[data[0] % (sizeof formats / sizeof formats[0])];
    enum error error = format->read(slice_from(data + 1, size - 1), &first);
    ASSERT(error == ERROR_NONE || first.reason[0] != '\0');
    if (error == ERROR_NONE) {
        const struct record *record = &first.record;
        format->write(&place, record, &line);
        ASSERT(line.size > 0 && line.bytes[line.size - 1] == '\n');
        ASSERT(memchr(line.bytes, '\n', line.size - 1) == NULL);
        ASSERT(format->read(slice_from(line.bytes, line.size - 1), &second) == ERROR_NONE);
        ASSERT(slice_equals(record->key, second.record.key));
        ASSERT(slice_equals(record->value, second.record.value));
        ASSERT(record->header_count == second.record.header_count);
        ASSERT(record->headers.size == second.record.headers.size);
        ASSERT(record->headers.size == 0 ||
               memcmp(record->headers.data, second.record.headers.data, record->headers.size) == 0);
        ASSERT(!first.has_timestamp || record->timestamp == second.record.timestamp);
    }
    record_input_done(&first);
    record_input_done(&second);
    text_done(&line);
    return 0;
}
