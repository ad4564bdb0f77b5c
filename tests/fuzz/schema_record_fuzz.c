/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: records of `_schemas`, a line "KEY|VALUE" each. A record that we print again
 * reads the same, and any sequence of records leaves a state whose schemas can be looked for. */
#include "base/assertion.h"
#include "handle/broker.h"
#include "registry/parsed.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_printing(const struct schema_record *record)
{
    struct text key = {0}, value = {0}, line = {0}, again = {0};
    struct schema_record read;
    schema_record_key(record, &key);
    schema_record_value(record, &value);
    schema_record_parse(text_slice(&key), text_slice(&value), &line);
    ASSERT(line.size > 0);
    schema_record_of_line((const uint8_t *)line.bytes, &read);
    schema_record_value(&read, &again);
    ASSERT(read.kind == record->kind && slice_equals(text_slice(&value), text_slice(&again)));
    text_done(&key);
    text_done(&value);
    text_done(&line);
    text_done(&again);
}

static void check_subject(void *registry, const struct registry_subject *subject)
{
    for (uint32_t i = 0; i < subject->version_count; i++) {
        const struct registry_version *version = subject->versions[i];
        const struct schema_tag tag = {.guid = version->schema->guid};
        struct parsing parsing;
        ASSERT(registry_version_find(subject, version->number, true) == version);
        ASSERT(uuid_is_zero(&tag.guid) || registry_schema_find(registry, &tag) != NULL);
        parsing_init_stored(&parsing, registry, stored_schema_of(version->schema));
        parsing_run(&parsing);
        parsing_keep(&parsing, registry);
        parsing_done(&parsing);
    }
}

static int64_t no_time(struct executor *executor)
{
    (void)executor;
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct executor_ops ops = {.monotonic_ms = no_time};
    struct executor executor = {.ops = &ops};
    struct broker broker = {.executor = &executor};
    struct registry *registry;
    ASSERT(catalog_new(&executor, &broker.catalog) == ERROR_NONE);
    registry = registry_new(&broker);
    for (const uint8_t *end; size > 0 && (end = memchr(data, '\n', size)) != NULL;) {
        const uint8_t *bar = memchr(data, '|', (size_t)(end - data));
        struct text line = {0};
        struct schema_record record;
        if (bar != NULL)
            schema_record_parse(slice_from(data, (size_t)(bar - data)),
                                slice_from(bar + 1, (size_t)(end - bar - 1)), &line);
        if (line.size > 0) {
            schema_record_of_line((const uint8_t *)line.bytes, &record);
            check_printing(&record);
            ASSERT(state_apply(registry, &record));
            registry_subject_each(registry, check_subject, registry);
        }
        text_done(&line);
        size -= (size_t)(end + 1 - data);
        data = end + 1;
    }
    registry_free(registry);
    catalog_free(broker.catalog);
    return 0;
}
