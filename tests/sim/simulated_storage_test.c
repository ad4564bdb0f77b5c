/* SPDX-License-Identifier: Apache-2.0 */
/* The simulated disk: what a power cut may take and what it may not, faults, limits, repetition. */
#include "sim/simulated_storage.h"
#include "tests/test.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ROUNDS = 300 };

static struct simulated_storage *disk;
static struct storage *storage;
static struct random cuts;

static int set_up(void **state)
{
    (void)state;
    disk = simulated_storage_new(1);
    storage = simulated_storage_seam(disk);
    random_seed(&cuts, 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    simulated_storage_free(disk);
    return 0;
}

FIXTURE(set_up, tear_down);

static struct storage_file *open_file(const char *path)
{
    struct storage_file *file;
    assert_int_equal(storage_open(storage, path, STORAGE_WRITE | STORAGE_CREATE, &file),
                     ERROR_NONE);
    return file;
}

static void write_text(struct storage_file *file, uint64_t at, const char *text)
{
    assert_int_equal(storage_write(file, at, text, strlen(text)), ERROR_NONE);
}

static bool holds(const char *path, const char *text)
{
    uint64_t size;
    const uint8_t *bytes = simulated_storage_contents(disk, path, &size);
    return bytes != NULL && size == strlen(text) && memcmp(bytes, text, size) == 0;
}

static bool is_there(const char *path)
{
    uint64_t size;
    return simulated_storage_contents(disk, path, &size) != NULL;
}

/* A file with `text`, name and contents synced. */
static void make_durable(const char *path, const char *text)
{
    struct storage_file *file = open_file(path);
    write_text(file, 0, text);
    assert_int_equal(storage_sync(file), ERROR_NONE);
    storage_close(file);
    assert_int_equal(storage_sync_directory(storage, ""), ERROR_NONE);
}

/* Whatever the cut decides, synced bytes under a synced name are there. */
TEST(a_crash_keeps_what_was_synced)
{
    make_durable("a", "kept");

    for (int i = 0; i < ROUNDS; i++) {
        struct storage_file *file = open_file("a");
        write_text(file, 4, " and lost or not");
        storage_close(file);
        simulated_storage_crash(disk, &cuts);

        uint64_t size;
        const uint8_t *bytes = simulated_storage_contents(disk, "a", &size);
        assert_true(size >= 4);
        assert_memory_equal(bytes, "kept", 4);
    }
}

/* An unsynced write is seen lost, whole and torn, and nothing else; each within ROUNDS cuts. */
TEST(a_crash_loses_keeps_or_tears_what_was_not_synced)
{
    enum { SIZE = 3 * SIMULATED_SECTOR_BYTES };
    char old[SIZE];
    char new[SIZE];
    memset(old, 'o', SIZE);
    memset(new, 'n', SIZE);
    int lost = 0;
    int whole = 0;
    int torn = 0;

    for (int i = 0; i < ROUNDS; i++) {
        struct storage_file *file = open_file("a");
        assert_int_equal(storage_write(file, 0, old, SIZE), ERROR_NONE);
        assert_int_equal(storage_sync(file), ERROR_NONE);
        assert_int_equal(storage_sync_directory(storage, ""), ERROR_NONE);
        assert_int_equal(storage_write(file, 0, new, SIZE), ERROR_NONE);
        storage_close(file);
        simulated_storage_crash(disk, &cuts);

        uint64_t size;
        const uint8_t *bytes = simulated_storage_contents(disk, "a", &size);
        assert_int_equal(size, SIZE);
        int sectors = 0;
        for (int sector = 0; sector < 3; sector++) {
            const uint8_t *at = bytes + sector * SIMULATED_SECTOR_BYTES;
            bool is_new = at[0] == 'n';
            assert_memory_equal(at, is_new ? new : old, SIMULATED_SECTOR_BYTES);
            sectors += is_new;
        }
        lost += sectors == 0;
        whole += sectors == 3;
        torn += sectors == 1 || sectors == 2;
    }

    assert_true(lost > 0);
    assert_true(whole > 0);
    assert_true(torn > 0);
}

/* The strictest disk: not a byte and not a name that was not synced. */
TEST(a_crash_losing_all_leaves_only_what_was_synced)
{
    make_durable("a", "synced");
    struct storage_file *file = open_file("a");
    write_text(file, 0, "changed and longer");
    storage_close(file);
    storage_close(open_file("b"));

    simulated_storage_crash_losing_all(disk);

    assert_true(holds("a", "synced"));
    assert_false(is_there("b"));
}

/* Writes since the sync are kept or lost each for itself: the second without the first happens. */
TEST(unsynced_writes_come_apart_in_any_order)
{
    int only_second = 0;
    make_durable("a", "..");

    for (int i = 0; i < ROUNDS; i++) {
        struct storage_file *file = open_file("a");
        write_text(file, 0, "..");
        assert_int_equal(storage_sync(file), ERROR_NONE);
        write_text(file, 0, "1");
        write_text(file, 1, "2");
        storage_close(file);
        simulated_storage_crash(disk, &cuts);
        only_second += holds("a", ".2");
    }

    assert_true(only_second > 0);
}

/* fsync(2): syncing a file does not sync the directory entry that names it. */
TEST(a_synced_file_in_an_unsynced_directory_may_be_gone)
{
    int gone = 0;

    for (int i = 0; i < ROUNDS; i++) {
        struct storage_file *file = open_file("new");
        write_text(file, 0, "x");
        assert_int_equal(storage_sync(file), ERROR_NONE);
        storage_close(file);
        simulated_storage_crash(disk, &cuts);
        gone += !is_there("new");
        assert_true(!is_there("new") || holds("new", "x"));
        if (is_there("new"))
            assert_int_equal(storage_remove(storage, "new"), ERROR_NONE);
        assert_int_equal(storage_sync_directory(storage, ""), ERROR_NONE);
    }

    assert_true(gone > 0);
    assert_true(gone < ROUNDS);
}

/* The atomic replacement: before its directory is synced either file, afterwards the new one. */
TEST(a_rename_lasts_once_its_directory_is_synced)
{
    int old = 0;
    for (int i = 0; i < ROUNDS; i++) {
        make_durable("a", "old");
        make_durable("a.tmp", "new");
        assert_int_equal(storage_rename(storage, "a.tmp", "a"), ERROR_NONE);
        simulated_storage_crash(disk, &cuts);
        assert_true(holds("a", "old") || holds("a", "new"));
        old += holds("a", "old");
    }
    assert_true(old > 0);
    assert_true(old < ROUNDS);

    for (int i = 0; i < ROUNDS; i++) {
        make_durable("a", "old");
        make_durable("a.tmp", "new");
        assert_int_equal(storage_rename(storage, "a.tmp", "a"), ERROR_NONE);
        assert_int_equal(storage_sync_directory(storage, ""), ERROR_NONE);
        simulated_storage_crash(disk, &cuts);
        assert_true(holds("a", "new"));
        assert_false(is_there("a.tmp"));
    }
}

/* A name made later never outlives one made earlier in the same directory. */
TEST(names_of_a_directory_are_kept_in_their_order)
{
    int between = 0;
    for (int i = 0; i < ROUNDS; i++) {
        storage_close(open_file("first"));
        storage_close(open_file("second"));
        simulated_storage_crash(disk, &cuts);
        assert_true(is_there("first") || !is_there("second"));
        between += is_there("first") && !is_there("second");
        (void)storage_remove(storage, "first");
        (void)storage_remove(storage, "second");
        assert_int_equal(storage_sync_directory(storage, ""), ERROR_NONE);
    }
    assert_true(between > 0);
}

/* Nor a removal made earlier: where the later name is, the removed one is not. */
TEST(a_later_name_does_not_outlive_an_earlier_removal)
{
    int neither = 0;
    for (int i = 0; i < ROUNDS; i++) {
        make_durable("old", "x");
        assert_int_equal(storage_remove(storage, "old"), ERROR_NONE);
        storage_close(open_file("new"));
        simulated_storage_crash(disk, &cuts);
        assert_false(is_there("old") && is_there("new"));
        neither += !is_there("old") && !is_there("new");
        (void)storage_remove(storage, "new");
        assert_int_equal(storage_sync_directory(storage, ""), ERROR_NONE);
    }
    assert_true(neither > 0);
}

/* A move between directories is never seen half: the file is in exactly one of them. */
TEST(a_move_between_directories_is_all_or_nothing)
{
    assert_int_equal(storage_make_directory(storage, "x"), ERROR_NONE);
    assert_int_equal(storage_make_directory(storage, "y"), ERROR_NONE);
    make_durable("x/f", "f");
    assert_int_equal(storage_sync_directory(storage, "x"), ERROR_NONE);
    const char *at = "x/f";

    for (int i = 0; i < ROUNDS; i++) {
        const char *to = strcmp(at, "x/f") == 0 ? "y/f" : "x/f";
        assert_int_equal(storage_rename(storage, at, to), ERROR_NONE);
        if (i % 3 == 0)
            assert_int_equal(storage_sync_directory(storage, "x"), ERROR_NONE);
        simulated_storage_crash(disk, &cuts);
        assert_true(is_there("x/f") != is_there("y/f"));
        at = is_there("x/f") ? "x/f" : "y/f";
        assert_true(holds(at, "f"));
        assert_true(i % 3 != 0 || strcmp(at, to) == 0);
    }
}

/* A removal that was not synced may be undone, with the synced contents back. */
TEST(an_unsynced_removal_may_come_back)
{
    int back = 0;
    for (int i = 0; i < ROUNDS; i++) {
        make_durable("a", "here");
        assert_int_equal(storage_remove(storage, "a"), ERROR_NONE);
        simulated_storage_crash(disk, &cuts);
        back += is_there("a");
        assert_true(!is_there("a") || holds("a", "here"));
    }
    assert_true(back > 0);
    assert_true(back < ROUNDS);
}

/* fsyncgate: the sync after a failed one says success though bytes are missing. */
TEST(after_a_failed_sync_the_next_one_lies)
{
    int lied = 0;
    for (int i = 0; i < ROUNDS; i++) {
        make_durable("a", "old");
        struct storage_file *file = open_file("a");
        write_text(file, 0, "new");
        struct simulated_fault fault = {.operations = SIMULATED_SYNC, .error = ERROR_STORAGE};
        simulated_storage_fail(disk, &fault);
        assert_int_equal(storage_sync(file), ERROR_STORAGE);
        assert_true(holds("a", "new"));
        assert_int_equal(storage_sync(file), ERROR_NONE);
        storage_close(file);
        simulated_storage_crash_losing_all(disk);
        lied += holds("a", "old");
    }
    assert_true(lied > 0);
    assert_true(lied < ROUNDS);
}

/* The fault fires at the call it was set for, on the path it was set for, once or for ever. */
TEST(a_fault_hits_the_call_it_was_set_for)
{
    struct storage_file *a = open_file("a.log");
    struct storage_file *b = open_file("b.index");
    struct simulated_fault fault = {.operations = SIMULATED_WRITE,
                                    .path_part = ".index",
                                    .countdown = 1,
                                    .error = ERROR_DISK_FULL};
    simulated_storage_fail(disk, &fault);

    write_text(a, 0, "x");
    write_text(b, 0, "x");
    write_text(a, 1, "x");
    assert_int_equal(simulated_storage_faults_met(disk), 0);
    assert_int_equal(storage_write(b, 1, "x", 1), ERROR_DISK_FULL);
    assert_int_equal(simulated_storage_faults_met(disk), 1);
    write_text(b, 1, "x");

    fault.persistent = true;
    fault.countdown = 0;
    simulated_storage_fail(disk, &fault);
    for (int i = 0; i < 3; i++)
        assert_int_equal(storage_write(b, 1, "x", 1), ERROR_DISK_FULL);
    simulated_storage_fail_end(disk);
    write_text(b, 1, "x");

    storage_close(a);
    storage_close(b);
}

/* A refused write leaves a part of its bytes, sometimes none, sometimes all. */
TEST(a_failed_write_leaves_a_part)
{
    uint64_t sizes = 0;
    for (int i = 0; i < ROUNDS; i++) {
        struct storage_file *file = open_file("a");
        assert_int_equal(storage_truncate(file, 0), ERROR_NONE);
        struct simulated_fault fault = {.operations = SIMULATED_WRITE, .error = ERROR_STORAGE};
        simulated_storage_fail(disk, &fault);
        assert_int_equal(storage_write(file, 0, "abc", 3), ERROR_STORAGE);
        uint64_t size;
        assert_int_equal(storage_size(file, &size), ERROR_NONE);
        assert_true(size <= 3);
        sizes |= 1u << size;
        storage_close(file);
    }
    assert_int_equal(sizes, 0xf);
}

/* On a full disk writes keep what fits and reads go on; removing makes room. */
TEST(a_full_disk_refuses_bytes_and_names)
{
    simulated_storage_limit(disk, 10);
    struct storage_file *file = open_file("a");
    write_text(file, 0, "12345678");

    assert_int_equal(storage_write(file, 8, "abcd", 4), ERROR_DISK_FULL);
    assert_true(holds("a", "12345678ab"));
    struct storage_file *other;
    assert_int_equal(storage_open(storage, "b", STORAGE_WRITE | STORAGE_CREATE, &other),
                     ERROR_DISK_FULL);
    assert_int_equal(storage_make_directory(storage, "d"), ERROR_DISK_FULL);
    write_text(file, 0, "overwritin");
    struct storage_space space;
    assert_int_equal(storage_space(storage, &space), ERROR_NONE);
    assert_int_equal(space.free_bytes, 0);

    /* As with unlink(2), the room comes with the last close. */
    assert_int_equal(storage_remove(storage, "a"), ERROR_NONE);
    assert_int_equal(storage_make_directory(storage, "d"), ERROR_DISK_FULL);
    storage_close(file);
    assert_int_equal(storage_make_directory(storage, "d"), ERROR_NONE);
}

/* Rot is in the file that is read, before and after a restart. */
TEST(a_flipped_bit_is_read_and_stays)
{
    make_durable("a", "a");
    simulated_storage_rot(disk, "a", 0, 1);
    assert_true(holds("a", "c"));
    simulated_storage_crash_losing_all(disk);
    assert_true(holds("a", "c"));
}

/* The seam's contract on errors, as the real storage has it. */
TEST(errors_are_those_of_a_file_system)
{
    struct storage_file *file;
    assert_int_equal(storage_open(storage, "no", STORAGE_READ, &file), ERROR_NOT_FOUND);
    assert_int_equal(storage_open(storage, "no/f", STORAGE_WRITE | STORAGE_CREATE, &file),
                     ERROR_NOT_FOUND);
    make_durable("a", "1");
    unsigned exclusive = STORAGE_WRITE | STORAGE_CREATE | STORAGE_EXCLUSIVE;
    assert_int_equal(storage_open(storage, "a", exclusive, &file), ERROR_EXISTS);
    assert_int_equal(storage_open(storage, "a/f", STORAGE_READ, &file), ERROR_STORAGE);
    assert_int_equal(storage_make_directory(storage, "a"), ERROR_EXISTS);
    assert_int_equal(storage_make_directory(storage, "d"), ERROR_NONE);
    assert_int_equal(storage_make_directory(storage, "d/e"), ERROR_NONE);
    assert_int_equal(storage_open(storage, "d", STORAGE_READ, &file), ERROR_STORAGE);
    assert_int_equal(storage_rename(storage, "no", "x"), ERROR_NOT_FOUND);
    assert_int_equal(storage_rename(storage, "a", "d"), ERROR_STORAGE);
    assert_int_equal(storage_rename(storage, "d", "d/e/f"), ERROR_STORAGE);
    assert_int_equal(storage_make_directory(storage, "g"), ERROR_NONE);
    assert_int_equal(storage_rename(storage, "g", "d"), ERROR_EXISTS);
    assert_int_equal(storage_rename(storage, "g", "d/e"), ERROR_NONE);
    assert_int_equal(storage_remove(storage, "d"), ERROR_NONE);
    assert_int_equal(storage_remove(storage, "d"), ERROR_NOT_FOUND);
    assert_int_equal(storage_sync_directory(storage, "d"), ERROR_NOT_FOUND);
}

/* An open file outlives its name; a read past the end is short. */
TEST(an_open_file_is_readable_after_its_removal)
{
    struct storage_file *file = open_file("a");
    write_text(file, 0, "abc");
    assert_int_equal(storage_remove(storage, "a"), ERROR_NONE);

    char bytes[8];
    size_t size;
    assert_int_equal(storage_read(file, 1, bytes, sizeof bytes, &size), ERROR_NONE);
    assert_int_equal(size, 2);
    assert_memory_equal(bytes, "bc", 2);
    assert_int_equal(storage_read(file, 3, bytes, sizeof bytes, &size), ERROR_NONE);
    assert_int_equal(size, 0);
    storage_close(file);
}

/* With the power off nothing changes any more and structs can be torn down. */
TEST(with_the_power_off_every_call_fails)
{
    make_durable("a", "x");
    struct storage_file *file = open_file("a");
    simulated_storage_power_off(disk);

    assert_int_equal(storage_write(file, 0, "y", 1), ERROR_STORAGE);
    assert_int_equal(storage_sync(file), ERROR_STORAGE);
    assert_int_equal(storage_remove(storage, "a"), ERROR_STORAGE);
    storage_close(file);
    simulated_storage_crash(disk, &cuts);

    assert_true(holds("a", "x"));
}

/* Using a file from before the crash ends the process: its owner should be gone. Closing does not.
 */
TEST(a_file_from_before_the_crash_is_dead)
{
    struct storage_file *file = open_file("a");
    simulated_storage_crash(disk, &cuts);
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        struct rlimit no_core = {0, 0};
        (void)setrlimit(RLIMIT_CORE, &no_core);
        (void)signal(SIGABRT, SIG_DFL);
        (void)close(STDERR_FILENO);
        uint64_t size;
        (void)storage_size(file, &size);
        _exit(0);
    }
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGABRT);
    storage_close(file);
}

/* kill -9: what was written but not synced is still there, as the kernel lives on. */
TEST(a_killed_process_loses_nothing)
{
    struct storage_file *file = open_file("a");
    write_text(file, 0, "unsynced");
    simulated_storage_kill(disk);
    storage_close(file);
    assert_true(holds("a", "unsynced"));
}

/* Some hundred random calls and cuts on a fresh disk. */
static uint64_t random_life(uint64_t seed)
{
    struct simulated_storage *simulated = simulated_storage_new(seed);
    struct storage *seam = simulated_storage_seam(simulated);
    struct random random;
    random_seed(&random, seed);
    const char *paths[] = {"a", "b", "d/a", "d/b", "d"};
    for (int i = 0; i < 400; i++) {
        const char *path = paths[random_below(&random, 5)];
        struct storage_file *file;
        switch (random_below(&random, 7)) {
        case 0:
            (void)storage_make_directory(seam, "d");
            break;
        case 1:
            (void)storage_rename(seam, path, paths[random_below(&random, 5)]);
            break;
        case 2:
            (void)storage_remove(seam, path);
            break;
        case 3:
            (void)storage_sync_directory(seam, random_chance(&random, 1, 2) ? "d" : "");
            break;
        case 4:
            if (random_chance(&random, 1, 5))
                simulated_storage_crash(simulated, &random);
            break;
        default:
            if (storage_open(seam, path, STORAGE_WRITE | STORAGE_CREATE, &file) != ERROR_NONE)
                break;
            uint8_t bytes[1500];
            random_fill(&random, bytes, sizeof bytes);
            (void)storage_write(file, random_below(&random, 4000), bytes,
                                random_below(&random, sizeof bytes));
            if (random_chance(&random, 1, 3))
                (void)storage_sync(file);
            storage_close(file);
        }
    }
    uint64_t dump = simulated_storage_dump(simulated);
    simulated_storage_free(simulated);
    return dump;
}

/* The seed is the whole story: same seed same disk, another seed another. */
TEST(the_same_seed_gives_the_same_disk)
{
    for (uint64_t seed = 1; seed <= 50; seed++) {
        assert_int_equal(random_life(seed), random_life(seed));
        assert_int_not_equal(random_life(seed), random_life(seed + 1000));
    }
}
