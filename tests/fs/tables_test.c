/* SPDX-License-Identifier: Apache-2.0 */
/* The jobs behind `.parquet` are stopped after the Nth step of the executor, for every N. */
#include "base/tree_removal.h"
#include "kernel_fixture.h"
#include "tests/test.h"

#include <fcntl.h>

enum { PARTITIONS = 6 /* More than are surveyed at once. */, TEXT_BYTES = 1 << 16 };

static struct kernel kernel;
static char directory[64];
static char names[TEXT_BYTES], text[TEXT_BYTES];

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

static void begin(struct broker_fixture *f)
{
    fixture_topic(f, "orders", PARTITIONS);
    for (int32_t i = 0; i < PARTITIONS; i++)
        fixture_append(f, "orders", i, 3, -1);
    (void)snprintf(directory, sizeof directory, "/tmp/topicfs-tables-XXXXXX");
    assert_non_null(mkdtemp(directory));
    f->broker.data_directory = directory;
    kernel_mount(&kernel, f, "timeo=1");
    assert_int_equal(kernel_list(&kernel, "orders/.parquet", names, sizeof names), 0);
    assert_non_null(strstr(names, "0005-000000000000-000000000002-"));
    kernel_umount(&kernel);
}

static void mount_without_cache(struct broker_fixture *f)
{
    char path[256];
    (void)snprintf(path, sizeof path, "%s/files.cache", directory);
    assert_int_equal(tree_remove(AT_FDCWD, path), ERROR_NONE);
    kernel_mount(&kernel, f, "timeo=1");
}

/* False: the request was answered within these steps. */
static bool waits_after(struct fuse_req *request, uint32_t steps)
{
    for (uint32_t i = 0; i < steps && request->answers == 0; i++)
        assert_true(simulated_executor_step(kernel.broker->executor));
    return request->answers == 0;
}

TEST(a_listing_is_right_after_an_interrupted_one)
{
    uint32_t steps = 0;
    begin(*state);
    for (bool waits = true; waits; steps++) {
        fuse_ino_t node;
        struct fuse_file_info info = {.flags = O_RDONLY};
        mount_without_cache(*state);
        assert_int_equal(kernel_path(&kernel, "orders/.parquet", &node), 0);
        struct fuse_req *opening = request_new(&kernel), *reading = request_new(&kernel);
        kernel.ops.opendir(opening, node, &info);
        assert_int_equal(request_finish(opening), 0);
        kernel.ops.readdir(reading, node, TEXT_BYTES, 0, &opening->info);
        if ((waits = waits_after(reading, steps)))
            reading->interrupted(reading, reading->context);
        assert_int_equal(request_finish(reading), waits ? EINTR : 0);
        assert_int_equal(kernel_list(&kernel, "orders/.parquet", text, sizeof text), 0);
        assert_string_equal(text, names);
        request_free(opening);
        request_free(reading);
        kernel_umount(&kernel);
    }
    assert_true(steps > PARTITIONS);
    assert_int_equal(tree_remove(AT_FDCWD, directory), ERROR_NONE);
}

/* The new mount does not know the name's edition, so the open needs a census and a turn. */
TEST(a_file_is_made_after_the_mount_has_closed_under_it)
{
    char path[256];
    uint32_t steps = 0;
    begin(*state);
    const char *name = strstr(names, "0005-");
    (void)snprintf(path, sizeof path, "orders/.parquet/%.*s", (int)strcspn(name, " \n"), name);
    for (bool waits = true; waits; steps++) {
        fuse_ino_t node;
        mount_without_cache(*state);
        assert_int_equal(kernel_path(&kernel, path, &node), 0);
        struct fuse_req *request = request_new(&kernel);
        kernel.ops.open(request, node, &(struct fuse_file_info){.flags = O_RDONLY});
        waits = waits_after(request, steps);
        kernel_umount(&kernel);
        assert_int_equal(request->answers, 1);
        assert_int_equal(request->error != 0, waits);
        request_free(request);
        kernel_mount(&kernel, *state, "timeo=1");
        assert_int_equal(kernel_cat(&kernel, path, text, sizeof text), 0);
        assert_memory_equal(text, "PAR1", 4);
        kernel_umount(&kernel);
    }
    assert_true(steps > PARTITIONS);
    assert_int_equal(tree_remove(AT_FDCWD, directory), ERROR_NONE);
}
