/* SPDX-License-Identifier: Apache-2.0 */
/* More open files than descriptors: names are followed, and no write error is lost. */
#include "base/disk_wait.h"
#include "base/file_cache.h"
#include "base/thread.h"
#include "base/tree_removal.h"
#include "tests/test.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    DESCRIPTORS = 4,
    FILES = 12,
    THREADS = 6,
    MANY = STORAGE_WRITE | STORAGE_CREATE | STORAGE_TRUNCATE | STORAGE_ONE_OF_MANY
};

/* A real directory with few descriptors. Its syncs only count, and fail when told to. */
static struct scene {
    char root[32];
    struct storage *disk, *cache;
    const struct storage_ops *real;
    struct storage_ops ops;
    atomic_int open_count, sync_count;
    atomic_bool fails_once;
    struct storage_file *files[FILES]; /* "d/N" holds the byte N. */
} scene;

static enum error few_open(struct storage *storage, const char *path, unsigned flags,
                           struct storage_file **ret_file)
{
    enum error error = ++scene.open_count > DESCRIPTORS
                           ? ERROR_TOO_MANY_OPEN_FILES
                           : scene.real->open(storage, path, flags, ret_file);
    scene.open_count -= error != ERROR_NONE;
    return error;
}

static void few_close(struct storage_file *file)
{
    scene.real->close(file);
    scene.open_count--;
}

static enum error few_write_back(struct storage_file *file, uint64_t at, uint64_t size, bool wait)
{
    (void)file, (void)at, (void)size;
    return wait && atomic_exchange(&scene.fails_once, false) ? ERROR_STORAGE : ERROR_NONE;
}

static enum error few_sync(struct storage_file *file)
{
    scene.sync_count++;
    return few_write_back(file, 0, 0, true);
}

static void scene_begin(bool trusts_write_back, bool first_fails)
{
    scene = (struct scene){.root = "/tmp/file_cache.XXXXXX", .fails_once = first_fails};
    assert_non_null(mkdtemp(scene.root));
    assert_int_equal(storage_directory_open(scene.root, &scene.disk), ERROR_NONE);
    scene.real = scene.disk->ops;
    scene.ops = *scene.real;
    scene.ops.open = few_open;
    scene.ops.close = few_close;
    scene.ops.sync = few_sync;
    scene.ops.write_back = few_write_back;
    scene.disk->ops = &scene.ops;
    scene.cache = file_cache_new(scene.disk, trusts_write_back);
    assert_int_equal(storage_make_directory(scene.cache, "d"), ERROR_NONE);
    for (int i = 0; i < FILES; i++) {
        char path[16];
        (void)snprintf(path, sizeof path, "d/%d", i);
        assert_int_equal(storage_open(scene.cache, path, MANY, &scene.files[i]), ERROR_NONE);
        assert_int_equal(storage_write(scene.files[i], 0, &(uint8_t){(uint8_t)i}, 1), ERROR_NONE);
    }
}

static int scene_end(void **state)
{
    (void)state;
    for (int i = 0; i < FILES; i++)
        storage_close(scene.files[i]);
    file_cache_free(scene.cache);
    storage_directory_close(scene.disk);
    return tree_remove(AT_FDCWD, scene.root) != ERROR_NONE || scene.open_count != 0;
}

FIXTURE(NULL, scene_end);

static bool has_its_byte(int index)
{
    uint8_t byte = 0;
    size_t size = 0;
    return storage_read(scene.files[index], 0, &byte, 1, &size) == ERROR_NONE && size == 1 &&
           byte == index;
}

static void expect_all_bytes(void)
{
    for (int i = 0; i < 2 * FILES; i++)
        assert_true(has_its_byte(i % FILES));
}

TEST(a_file_is_synced_once_before_it_is_parked)
{
    scene_begin(false, false);
    expect_all_bytes();
    assert_in_range(scene.sync_count, FILES - DESCRIPTORS, FILES);
    assert_true(storage_files_scarce(scene.cache));
}

TEST(the_next_sync_gets_the_error_of_a_parked_file)
{
    scene_begin(true, true);
    assert_int_equal(scene.sync_count, 0);
    for (int i = FILES - 1; i > 0; i--)
        assert_int_equal(storage_sync(scene.files[i]), ERROR_NONE);
    assert_int_equal(storage_write_back(scene.files[0], true), ERROR_STORAGE);
}

TEST(the_error_outlasts_the_close)
{
    scene_begin(false, true);
    storage_close(scene.files[0]);
    assert_int_equal(storage_open(scene.cache, "d/0", STORAGE_READ, scene.files), ERROR_NONE);
    assert_int_equal(storage_sync(scene.files[0]), ERROR_STORAGE);
    assert_int_equal(storage_sync(scene.files[0]), ERROR_NONE);
}

TEST(renamed_replaced_and_removed_files_stay_readable)
{
    scene_begin(true, false);
    assert_int_equal(storage_rename(scene.cache, "d/1", "d/0"), ERROR_NONE);
    assert_int_equal(storage_remove(scene.cache, "d/2"), ERROR_NONE);
    assert_int_equal(storage_replace_whole(scene.cache, "d/2", "x", 1), ERROR_NONE);
    assert_int_equal(storage_rename(scene.cache, "d/3", "none/3"), ERROR_NOT_FOUND);
    assert_int_equal(storage_rename(scene.cache, "d", "e"), ERROR_NONE);
    expect_all_bytes();
}

TEST(a_file_that_vanished_fails_its_sync)
{
    scene_begin(true, false);
    assert_int_equal(storage_remove(scene.disk, "d/0"), ERROR_NONE);
    assert_int_equal(storage_sync(scene.files[0]), ERROR_STORAGE);
}

TEST(a_descriptor_stays_until_its_release)
{
    uint8_t byte = 0;
    scene_begin(true, false);
    int descriptor = storage_descriptor(scene.files[1]);
    expect_all_bytes();
    assert_int_equal(pread(descriptor, &byte, 1, 0), 1);
    assert_int_equal(byte, 1);
    storage_descriptor_release(scene.files[1]);
}

TEST(a_thread_that_must_not_wait_writes_nothing_back)
{
    scene_begin(false, false);
    int syncs = scene.sync_count;
    assert_false(storage_is_cached(scene.files[0], 0, 1));
    disk_wait_forbid();
    bool is_read = has_its_byte(0);
    assert_int_not_equal(disk_wait_allow(), is_read);
    assert_int_equal(scene.sync_count, syncs);
}

/* Returns NULL after a failure. */
static void *files_use(void *first)
{
    int own = *(int *)first;
    for (int i = 0; i < 300; i++) {
        int index = own + i % 2 * THREADS;
        if (storage_write(scene.files[index], 1, "x", 1) != ERROR_NONE ||
            !has_its_byte((own + i) % FILES) ||
            (i % 7 == 0 && storage_sync(scene.files[index]) != ERROR_NONE) ||
            (own == 0 &&
             storage_rename(scene.cache, i % 2 ? "e" : "d", i % 2 ? "d" : "e") != ERROR_NONE))
            return NULL;
    }
    return first;
}

TEST(more_threads_than_descriptors_wait)
{
    pthread_t threads[THREADS];
    int firsts[THREADS], failures = 0;
    scene_begin(true, false);
    for (int i = 0; i < THREADS; i++) {
        firsts[i] = i;
        assert_true(thread_start(&threads[i], NULL, files_use, &firsts[i]));
    }
    for (int i = 0; i < THREADS; i++) {
        void *result = NULL;
        failures += pthread_join(threads[i], &result) != 0 || result == NULL;
    }
    assert_int_equal(failures, 0);
}
