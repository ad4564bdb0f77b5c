/* SPDX-License-Identifier: Apache-2.0 */
/* Deleted topics that can be brought back: invisible, and otherwise as they were. */
#include "base/memory.h"
#include "catalog_fixture.h"
#include "tests/test.h"

/* 2026-08-23T10:11:12Z, and a bit. */
#define DELETED_MS INT64_C(1787479872345)

static struct catalog_command trash_command(uint8_t id)
{
    return (struct catalog_command){.kind = CATALOG_TOPIC_TRASH,
                                    .topic_id = id_of(id),
                                    .deleted_by = slice_of("rmdir of uid 0"),
                                    .wall_clock_ms = DELETED_MS};
}

static struct catalog_command restore_command(uint8_t id, const char *name)
{
    return (struct catalog_command){.kind = CATALOG_TOPIC_RESTORE,
                                    .topic_id = id_of(id),
                                    .topic_name = slice_of(name),
                                    .wall_clock_ms = DELETED_MS + 1};
}

static void trash(struct catalog_fixture *f, uint8_t id)
{
    struct catalog_command command = trash_command(id);
    apply_expecting(f, &command, ERROR_NONE);
}

static const struct catalog_topic *held(const struct catalog_fixture *f, uint8_t number)
{
    struct uuid id = id_of(number);
    return catalog_held_find_id(f->catalog, &id);
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

/* By name, by id, in lists and in counts the topic is gone. Its replicas are looked after. */
TEST(a_deleted_topic_is_invisible_and_whole)
{
    struct catalog_fixture *f = *state;
    raise_level(f, CATALOG_LEVEL_TRASH);
    make_topic(f, "orders", 1, 2);
    make_topic(f, "payments", 2, 1);
    configure(f, "orders", "retention.ms", "5");
    f->told[0] = '\0';
    trash(f, 1);

    int visible = 0, all = 0, lying = 0;
    struct uuid id = id_of(1);
    assert_null(catalog_topic_find(f->catalog, slice_of("orders")));
    assert_null(catalog_topic_find_id(f->catalog, &id));
    assert_null(catalog_topic_find(f->catalog, slice_of("orders@2026-08-23T10:11:12Z")));
    assert_string_equal(catalog_topic_next(f->catalog, SLICE_NULL)->name, "payments");
    catalog_for_topics(topic, f->catalog)
        visible++;
    catalog_for_held(topic, f->catalog)
        all++;
    catalog_for_trash(topic, f->catalog)
        lying++;
    assert_int_equal(visible, 1);
    assert_int_equal(all, 2);
    assert_int_equal(lying, 1);
    assert_int_equal(catalog_topic_count(f->catalog), 1);
    assert_int_equal(catalog_partition_count(f->catalog), 1);
    assert_int_equal(catalog_trash_count(f->catalog), 1);
    assert_int_equal(catalog_trash_partition_count(f->catalog), 2);
    assert_string_equal(f->told, "deleted orders@2026-08-23T10:11:12Z;");

    const struct catalog_topic *topic =
        catalog_trash_find(f->catalog, slice_of("orders@2026-08-23T10:11:12Z"));
    assert_ptr_equal(topic, held(f, 1));
    assert_ptr_equal(topic, catalog_trash_former(f->catalog, slice_of("orders")));
    assert_null(catalog_trash_former(f->catalog, slice_of("order")));
    assert_string_equal(topic->directory, "orders");
    assert_string_equal(topic->deleted_by, "rmdir of uid 0");
    assert_int_equal(topic->deleted_ms, DELETED_MS);
    assert_string_equal(config_set_get(topic->config, "retention.ms"), "5");

    struct catalog_partition partition;
    assert_true(catalog_partition_find(f->catalog, topic, 0, &partition));
    assert_int_equal(partition.leader, 1);
    fence_node(f, 1, true);
    assert_true(catalog_partition_find(f->catalog, topic, 0, &partition));
    assert_int_equal(partition.leader, 2);
    assert_null(strstr(f->told, "topic orders"));
}

/* As if nothing had been: also the hash says so. */
TEST(it_comes_back_as_it_was)
{
    struct catalog_fixture *f = *state;
    raise_level(f, CATALOG_LEVEL_TRASH);
    make_topic(f, "orders", 1, 3);
    uint64_t hash = catalog_hash(f->catalog);
    trash(f, 1);
    assert_int_not_equal(catalog_hash(f->catalog), hash);
    f->told[0] = '\0';
    struct catalog_command restore = restore_command(1, "orders");
    apply_expecting(f, &restore, ERROR_NONE);
    assert_int_equal(catalog_hash(f->catalog), hash);
    assert_ptr_equal(catalog_topic_find(f->catalog, slice_of("orders")), held(f, 1));
    assert_int_equal(catalog_partition_count(f->catalog), 3);
    assert_int_equal(catalog_trash_count(f->catalog), 0);
    assert_string_equal(f->told, "topic orders;");
    apply_expecting(f, &restore, ERROR_UNKNOWN_TOPIC_ID);
}

/* The name is free at once; files of the old topic and of the new one never meet. */
TEST(its_name_can_be_used_again)
{
    struct catalog_fixture *f = *state;
    raise_level(f, CATALOG_LEVEL_TRASH);
    make_topic(f, "orders", 1, 1);
    trash(f, 1);
    make_topic(f, "orders", 2, 1);
    const struct catalog_topic *second = catalog_topic_find(f->catalog, slice_of("orders"));
    assert_string_not_equal(second->directory, "orders");
    assert_int_equal(strncmp(second->directory, "orders@", 7), 0);

    struct catalog_command restore = restore_command(1, "orders");
    apply_expecting(f, &restore, ERROR_TOPIC_ALREADY_EXISTS);
    restore = restore_command(1, "or/ders");
    apply_expecting(f, &restore, ERROR_INVALID_TOPIC);
    restore = restore_command(1, "__consumer_offsets");
    apply_expecting(f, &restore, ERROR_INVALID_TOPIC);
    restore = restore_command(1, "orders.old");
    apply_expecting(f, &restore, ERROR_NONE);
    assert_string_equal(held(f, 1)->directory, "orders");

    trash(f, 2); /* Two topics have been called so; the first one's files still are. */
    make_topic(f, "orders", 3, 1);
    assert_string_not_equal(held(f, 3)->directory, "orders");
    struct catalog_command delete = {.kind = CATALOG_TOPIC_DELETE, .topic_id = id_of(1)};
    apply_expecting(f, &delete, ERROR_NONE);
    trash(f, 3);
    make_topic(f, "orders", 4, 1);
    assert_string_equal(held(f, 4)->directory, "orders");
}

/* Both can be found, and each is deleted for good by itself. */
TEST(two_of_one_second_have_different_names)
{
    struct catalog_fixture *f = *state;
    raise_level(f, CATALOG_LEVEL_TRASH);
    make_topic(f, "orders", 1, 1);
    trash(f, 1);
    make_topic(f, "orders", 2, 1);
    uint64_t hash = catalog_hash(f->catalog);
    trash(f, 2);
    assert_string_equal(held(f, 1)->name, "orders@2026-08-23T10:11:12Z");
    assert_string_equal(held(f, 2)->name, "orders@2026-08-23T10:11:13Z");
    assert_ptr_equal(catalog_trash_former(f->catalog, slice_of("orders")), held(f, 2));
    struct catalog_command delete = {.kind = CATALOG_TOPIC_DELETE, .topic_id = id_of(2)};
    apply_expecting(f, &delete, ERROR_NONE);
    assert_int_equal(catalog_trash_count(f->catalog), 1);
    assert_int_not_equal(catalog_hash(f->catalog), hash);
}

/* A name that leaves no room for the time is cut. */
TEST(a_long_name_still_fits_a_file_name)
{
    struct catalog_fixture *f = *state;
    char name[TOPIC_NAME_BYTES_MAX + 1];
    memset(name, 'x', TOPIC_NAME_BYTES_MAX);
    name[TOPIC_NAME_BYTES_MAX] = '\0';
    raise_level(f, CATALOG_LEVEL_TRASH);
    make_topic(f, name, 1, 1);
    trash(f, 1);
    assert_int_equal(strlen(held(f, 1)->name), 221);
    make_topic(f, name, 2, 1);
    assert_in_range(strlen(held(f, 2)->directory), 200, TOPIC_NAME_BYTES_MAX - 10);
    assert_ptr_equal(catalog_trash_former(f->catalog, slice_of(name)), held(f, 1));
}

/* What may not be in the trash, or not yet, or not be done to what is there. */
TEST(refusals_change_nothing)
{
    struct catalog_fixture *f = *state;
    make_topic(f, "orders", 1, 1);
    make_topic(f, "__consumer_offsets", 2, 1);
    struct catalog_command command = trash_command(1);
    apply_expecting(f, &command, ERROR_UNSUPPORTED_VERSION);
    raise_level(f, CATALOG_LEVEL_SECURITY);
    apply_expecting(f, &command, ERROR_UNSUPPORTED_VERSION);
    raise_level(f, CATALOG_LEVEL_TRASH);
    command = trash_command(2);
    apply_expecting(f, &command, ERROR_INVALID_REQUEST);
    command = restore_command(1, "other");
    apply_expecting(f, &command, ERROR_UNKNOWN_TOPIC_ID);
    trash(f, 1);
    command = trash_command(1);
    apply_expecting(f, &command, ERROR_UNKNOWN_TOPIC_ID);
    command = topic_command("", 1, 2);
    command.kind = CATALOG_PARTITIONS_ADD;
    command.expected_count = 1;
    apply_expecting(f, &command, ERROR_UNKNOWN_TOPIC_ID);
}

/* ---- snapshots ---- */

static void renamed(struct catalog_watcher *watcher, const struct catalog_topic *topic,
                    struct slice former)
{
    struct catalog_fixture *f = container_of(watcher, struct catalog_fixture, watcher);
    size_t size = strlen(f->told);
    (void)snprintf(f->told + size, sizeof f->told - size, "%.*s is %s;", SLICE_PRINT(former),
                   topic->name);
}

/* A node that was away hears what has become of each topic, and of a name that changed hands. */
TEST(a_snapshot_holds_the_trash)
{
    struct catalog_fixture *f = *state;
    struct catalog *copy;
    uint8_t *bytes = NULL, *later = NULL;
    size_t size = 0, later_size = 0;
    raise_level(f, CATALOG_LEVEL_TRASH);
    make_topic(f, "alone", 1, 1);
    make_topic(f, "orders", 2, 2);
    trash(f, 1);
    assert_int_equal(catalog_snapshot(f->catalog, &bytes, &size), ERROR_NONE);
    trash(f, 2);
    struct catalog_command restore = restore_command(1, "orders");
    apply_expecting(f, &restore, ERROR_NONE);
    assert_int_equal(catalog_snapshot(f->catalog, &later, &later_size), ERROR_NONE);

    assert_int_equal(catalog_new(simulated_executor_seam(f->executor), &copy), ERROR_NONE);
    assert_int_equal(catalog_restore(copy, later, later_size), ERROR_NONE);
    assert_same_image(copy, f->catalog);
    assert_int_equal(catalog_trash_partition_count(copy), 2);
    catalog_free(copy);

    assert_int_equal(catalog_restore(f->catalog, bytes, size), ERROR_NONE);
    f->watcher = (struct catalog_watcher){
        .link = f->watcher.link, .follows_trash = true, .topic_renamed = renamed};
    f->told[0] = '\0';
    assert_int_equal(catalog_restore(f->catalog, later, later_size), ERROR_NONE);
    assert_string_equal(f->told, "orders is orders@2026-08-23T10:11:12Z;"
                                 "alone@2026-08-23T10:11:12Z is orders;");
    memory_free(bytes);
    memory_free(later);
}

/* Each allocation refused in turn: whole, or as before. */
TEST(without_memory_nothing_changes)
{
    struct catalog_fixture *f = *state;
    raise_level(f, CATALOG_LEVEL_TRASH);
    make_topic(f, "orders", 1, 2);
    struct catalog_command commands[] = {trash_command(1), topic_command("orders", 2, 1),
                                         restore_command(1, "other")};
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        uint8_t *bytes = NULL;
        size_t size = 0;
        enum error error;
        long countdown = 0;
        assert_int_equal(catalog_command_encode(&commands[i], &bytes, &size), ERROR_NONE);
        do {
            uint64_t hash = catalog_hash(f->catalog);
            memory_fault_arm(countdown++);
            error = catalog_apply(f->catalog, f->index + 1, 1, bytes, size).error;
            memory_fault_arm(-1);
            if (error != ERROR_NONE) {
                assert_int_equal(error, ERROR_OUT_OF_MEMORY);
                assert_int_equal(catalog_hash(f->catalog), hash);
            }
        } while (error != ERROR_NONE);
        f->index++;
        assert_true(countdown > 1);
        memory_free(bytes);
    }
    assert_ptr_equal(catalog_topic_find(f->catalog, slice_of("other")), held(f, 1));
}
