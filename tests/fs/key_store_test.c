/* SPDX-License-Identifier: Apache-2.0 */
/* The key index agrees with a plain table, through merges, reloads and refused allocations. */
#include "fs/kinds/keys/key_store.h"

#include "base/memory.h"
#include "base/storage.h"
#include "fs/tree/options.h"
#include "handle/broker.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { KEYS = 300, PARTITIONS = 3 };

static char directory[] = "/tmp/topicfs-key-store.XXXXXX";
static struct derived_cache *cache;
static struct key_store store;
static struct key_version model[KEYS][PARTITIONS]; /* Timestamp 0: no record. */
static unsigned seed = 1;

static int draw(int below)
{
    return rand_r(&seed) % below;
}

/* Some keys are too long for a name, and some for a block. */
static struct slice key_of(int number)
{
    static char key[6000];
    int width = number % 100 == 0 ? 5000 : number % 10 == 0 ? 300 : 1;
    return slice_from(key, (size_t)snprintf(key, sizeof key, "%0*d", width, number));
}

static void store_open(void)
{
    store = (struct key_store){.cache = cache, .last_id = seed, .memory_bytes = 2000};
    assert_int_equal(key_store_grow(&store, PARTITIONS), ERROR_NONE);
    key_store_load(&store);
}

static void store_drop(void)
{
    key_store_clear(&store);
    key_store_done(&store);
    memset(model, 0, sizeof model);
}

static enum error record_add(void)
{
    static int64_t now_ms;
    int key = draw(KEYS), partition = draw(8) == 0 ? draw(PARTITIONS) : key % PARTITIONS;
    int size = draw(5) - 1;
    const struct record record = {store.reaches[partition].offset, ++now_ms, key_of(key),
                                  .value = size < 0 ? SLICE_NULL : slice_from("abc", (size_t)size)};
    enum error error = key_store_add(&store, partition, &record);
    if (error == ERROR_NONE)
        model[key][partition] = (struct key_version){record.offset, now_ms, partition, size};
    return error;
}

/* Returns whether the key has a value. */
static bool key_check(int key)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    struct key_found found = {0};
    struct key_version latest = {0};
    for (int i = 0; i < PARTITIONS; i++)
        if (model[key][i].timestamp > latest.timestamp &&
            model[key][i].offset >= store.reaches[i].start_offset)
            latest = model[key][i];
    key_name_write(key_of(key), name);
    assert_int_equal(key_store_find(&store, name, &found), ERROR_NONE);
    assert_memory_equal(&found.latest, &latest, sizeof latest);
    bool has_value = key_found_has_value(&found);
    assert_true(!has_value ||
                slice_equals(key_bytes(&found.value), slice_from("abc", (size_t)latest.size)));
    key_found_done(&found);
    return has_value;
}

static uint32_t names_count(uint32_t page_names)
{
    uint32_t count = 0;
    for (uint64_t after = 0;;) {
        struct listing page = {0};
        assert_int_equal(key_store_list(&store, after, page_names, &page), ERROR_NONE);
        if (page.count == 0)
            return count;
        count += page.count;
        after = listing_position(&page, page.count - 1);
        listing_done(&page);
    }
}

static void store_check(void)
{
    uint32_t count = 0;
    for (int key = 0; key < KEYS; key++)
        count += key_check(key);
    assert_int_equal(names_count(7), count);
}

TEST(it_agrees_with_a_table)
{
    store_open();
    for (int round = 0; round < 30; round++) {
        for (int left = draw(round % 2 ? 1000 : 10); left > 0; left--)
            assert_int_equal(record_add(), ERROR_NONE);
        struct key_reach *reach = &store.reaches[draw(PARTITIONS)];
        reach->start_offset += draw((int)(reach->offset - reach->start_offset) + 1);
        if (draw(2) == 0) {
            assert_int_equal(key_store_save(&store), ERROR_NONE);
            key_store_done(&store);
            store_open();
        }
        store_check();
    }
    store_drop();
}

TEST(a_refused_allocation_loses_no_row)
{
    for (long countdown = 0, fired = 1; fired; countdown++) {
        enum error error = ERROR_NONE;
        struct listing page = {0};
        seed = 2;
        store_open();
        memory_fault_arm(countdown);
        for (int i = 0; i < 16 && error == ERROR_NONE; i++)
            error = i % 2 ? key_store_save(&store) : record_add();
        if (error == ERROR_NONE)
            error = key_store_list(&store, 0, KEYS, &page);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        listing_done(&page);
        store_check();
        store_drop();
    }
}

TEST(keys_with_one_hash_stay_apart)
{
    store_open();
    for (int i = 0; i < 20; i++) {
        struct key_row row = {key_order(slice_of("3")), .version = {i, 1 + i, 0, 0}};
        row.key = key_of(i % 5);
        assert_int_equal(key_rows_add(&store.fresh, &row), ERROR_NONE);
        model[i % 5][0] = row.version;
        if (i == 12)
            assert_int_equal(key_store_save(&store), ERROR_NONE);
    }
    assert_true(key_check(3));
    assert_int_equal(names_count(1), 5);
    store_drop();
}

TEST(names_and_keys_are_one_to_one)
{
    static const char bytes[] = "%%%~./25EFa\xC3\xA9\xC2\x9B\n";
    for (int round = 0; round < 50000; round++) {
        char text[400] = "", name[FILE_NAME_BYTES_MAX + 1];
        struct key_name read;
        struct slice key = slice_from(text, (size_t)draw(round % 20 ? 6 : (int)sizeof text));
        for (size_t i = 0; i < key.size; i++)
            text[i] = bytes[draw(sizeof bytes)];
        key_name_write(key, name);
        assert_true(name[0] != '.' && strpbrk(name, "/\n") == NULL && text_is_utf8(slice_of(name)));
        assert_true(key_name_read(name, &read));
        assert_int_equal(read.order, key_order(key));
        assert_true(read.is_shortened || slice_equals(key, slice_from(read.key, read.size)));
        if (key_name_read(text, &read)) {
            key_name_write(slice_from(read.key, read.size), name);
            assert_string_equal(name, text);
        }
    }
}

int main(void)
{
    static struct broker broker;
    struct storage *temporary;
    broker.data_directory = mkdtemp(directory);
    if (broker.data_directory == NULL || storage_directory_open("/tmp", &temporary) != ERROR_NONE ||
        catalog_new(NULL, &broker.catalog) != ERROR_NONE)
        return 1;
    cache = derived_cache_ref(&broker, &(struct mount_options){.cache_bytes = 64 << 20});
    int failures = tests_run(NULL, NULL);
    derived_cache_unref(cache);
    catalog_free(broker.catalog);
    failures += storage_remove(temporary, directory + strlen("/tmp/")) != ERROR_NONE;
    storage_directory_close(temporary);
    return failures;
}
