/* SPDX-License-Identifier: Apache-2.0 */
/* The import of a mirror: its end at the switch, its gap after compaction, and a lack of memory. */
#include "base/memory.h"
#include "handle/cluster/mirror_service.h"
#include "registry/import.h"
#include "registry/schema_record.h"
#include "registry_fixture.h"
#include "tests/test.h"

static bool is_answered;

static bool importer_next(const struct catalog *catalog, char name[MIRROR_NAME_BYTES])
{
    bool is_first = name[0] == '\0';
    (void)catalog;
    memcpy(name, "old", 4);
    return is_first;
}

static struct mirror_service mirrors = {.schema_importer_next = importer_next};

static void answered(struct registry_request *request)
{
    registry_request_done(request);
    is_answered = true;
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

/* Version 1 of the subject "s" gets this id. */
static enum error import(struct broker_fixture *f, int32_t id, long countdown)
{
    static const atomic_bool is_cancelled;
    struct exported_version version = {.number = 1, .id = id};
    struct registry_export export = {.subject = slice_of("s")};
    struct registry_import import = {.request.done = answered,
                                     .mirror = "old",
                                     .exports = &export,
                                     .export_count = 1,
                                     .is_cancelled = &is_cancelled};
    struct text value = {0};
    text_add(&value, "{\"id\":%d,\"schema\":\"\\\"int\\\"\"}", id);
    schema_record_parse(slice_of("{\"keytype\":\"SCHEMA\",\"subject\":\"s\",\"version\":1}"),
                        slice_of(value.bytes), &version.line);
    text_add_bytes(&export.versions, &version, sizeof version);
    is_answered = false;
    memory_fault_arm(countdown);
    registry_import_start(f->broker.registry, &import);
    assert_true(simulated_executor_run_until(f->executor, is_set, &is_answered, 60000));
    assert_int_equal(import.conflicts.size, 0);
    registry_export_done(&export);
    text_done(&value);
    return import.request.error;
}

FIXTURE(registry_setup, registry_teardown);

TEST(the_switch_ends_imports_and_leaves_a_gap)
{
    struct broker_fixture *f = *state;
    f->broker.mirrors = &mirrors;
    assert_int_equal(import(f, 7, -1), ERROR_NONE);
    assert_int_equal(add(f, "t", "\"long\""), -42205);
    f->broker.mirrors = NULL;
    assert_int_equal(import(f, 8, -1), ERROR_NOT_PERMITTED);
    topic_compact(f);
    registry_restart(f);
    int32_t id = add(f, "t", "\"long\"");
    assert_true(id > 100);
    topic_compact(f);
    registry_restart(f);
    assert_int_equal(add(f, "u", "\"string\""), id + 1);
}

TEST(an_import_without_memory_fails_or_is_stored)
{
    struct broker_fixture *f = *state;
    f->broker.mirrors = &mirrors;
    assert_int_equal(import(f, 1, -1), ERROR_NONE);
    for (int32_t id = 2, has_fired = 1; has_fired; id++) {
        enum error error = import(f, id, id - 2);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(error == ERROR_NONE ? add(f, "s", "\"int\"") == id : has_fired);
    }
}
