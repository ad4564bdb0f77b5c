/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of a restore: they are fenced by the job, and change everything or nothing. */
#include "catalog/restoring.h"

#include "base/memory.h"
#include "catalog_fixture.h"
#include "tests/test.h"

static void job_begin(struct catalog_fixture *f)
{
    struct catalog_command job =
        catalog_note_command(catalog_cluster_note(NOTE_RESTORE), -1, NULL, "job");
    raise_level(f, CATALOG_LEVEL_BACKUP);
    apply_expecting(f, &job, ERROR_NONE);
}

static void apply_with_each_allocation_refused(struct catalog_fixture *f,
                                               const struct catalog_command *command)
{
    uint64_t hash = catalog_hash(f->catalog);
    uint8_t *bytes;
    size_t size;
    assert_int_equal(catalog_command_encode(command, &bytes, &size), ERROR_NONE);
    f->index++;
    enum error error = ERROR_OUT_OF_MEMORY;
    for (long nth = 0; error == ERROR_OUT_OF_MEMORY; nth++) {
        assert_int_equal(catalog_hash(f->catalog), hash);
        memory_fault_arm(nth);
        error = catalog_apply(f->catalog, f->index, catalog_applied_term(f->catalog), bytes, size)
                    .error;
        memory_fault_arm(-1);
    }
    assert_int_equal(error, ERROR_NONE);
    memory_free(bytes);
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

TEST(partitions_begin_with_their_notes)
{
    struct catalog_fixture *f = *state;
    struct catalog_topic like = {.directory = "t", .deleted_ms = 5, .deleted_by = "ann"};
    struct catalog_command command = topic_command("t@2026-08-23T10:11:12Z", 7, 2);
    command.leader_epoch = 9;
    catalog_command_restores(&command, "job", "0 0", &like);
    apply_expecting(f, &command, ERROR_UNSUPPORTED_VERSION);
    job_begin(f);
    apply_with_each_allocation_refused(f, &command);
    command.kind = CATALOG_PARTITIONS_ADD;
    command.expected_count = 2;
    apply_with_each_allocation_refused(f, &command);

    const struct catalog_topic *topic = catalog_held_find_directory(f->catalog, slice_of("t"));
    struct catalog_partition partition;
    assert_string_equal(topic->deleted_by, "ann");
    assert_int_equal(catalog_trash_partition_count(f->catalog), 4);
    for (int32_t i = 0; i < 4; i++) {
        assert_true(catalog_is_restoring(f->catalog, &topic->id, i));
        assert_true(catalog_partition_find(f->catalog, topic, i, &partition));
        assert_int_equal(partition.leader_epoch, 9);
    }
}

TEST(a_topic_needs_its_job_and_a_free_directory)
{
    struct catalog_fixture *f = *state;
    struct catalog_topic like = {.directory = "../outside", .deleted_by = ""};
    struct catalog_command command = topic_command("t", 7, 1);
    job_begin(f);
    make_topic(f, "taken", 8, 1);
    catalog_command_restores(&command, "an older job", "0 0", NULL);
    apply_expecting(f, &command, ERROR_INVALID_UPDATE_VERSION);
    catalog_command_restores(&command, "job", "0 0", &like);
    apply_expecting(f, &command, ERROR_INVALID_REQUEST);
    like.directory = "taken";
    catalog_command_restores(&command, "job", "0 0", &like);
    apply_expecting(f, &command, ERROR_TOPIC_ALREADY_EXISTS);
}

TEST(producer_ids_are_only_raised)
{
    struct catalog_fixture *f = *state;
    struct catalog_command higher = catalog_producer_ids_command(1, 5000);
    struct catalog_command lower = catalog_producer_ids_command(1, 10);
    struct catalog_command block = {.kind = CATALOG_PRODUCER_IDS, .node_id = 1};
    apply_expecting(f, &higher, ERROR_UNSUPPORTED_VERSION);
    job_begin(f);
    assert_int_equal(apply(f, &higher).producer_id_first, 0);
    apply_expecting(f, &lower, ERROR_NONE);
    assert_int_equal(apply(f, &block).producer_id_first, 5000);
}
