/* SPDX-License-Identifier: Apache-2.0 */
/* The engine on a real loop and a real disk: what it acknowledged is there after any restart. */
#include "engine_fixture.h"

#include "base/memory.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>
#include <raft.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ROOM_BYTES = 8 << 20 };

static void set_flag(void *context)
{
    *(int *)context = 1;
}

static void note_ready(void *context, enum error error)
{
    *(enum error *)context = error;
}

FIXTURE(engine_fixture_setup, engine_fixture_teardown);

/* A proposal is applied and answered once, with what apply said. */
TEST(a_proposal_is_applied_and_answered)
{
    struct engine_fixture *f = *state;
    assert_int_equal(fixture_open(f), ERROR_NONE);
    register_node(f);
    assert_int_equal(make_topic(f, 1), ERROR_NONE);
    assert_int_equal(make_topic(f, 1), ERROR_TOPIC_ALREADY_EXISTS);
    assert_true(topic_exists(f, 1));

    struct engine_state now = engine_state(f->engine);
    assert_int_equal(now.role, ENGINE_LEADER);
    assert_int_equal(now.leader_id, 1);
    assert_int_equal(now.applied_index, now.commit_index);
    assert_int_equal(catalog_applied_index(f->catalog), now.applied_index);
    assert_int_equal(catalog_applied_term(f->catalog), now.term);
    assert_int_equal(catalog_node_find(f->catalog, 1)->epoch, now.applied_index - 2);
}

/* Many at once keep their order, each with its own answer. */
TEST(proposals_in_flight_keep_their_order)
{
    struct engine_fixture *f = *state;
    assert_int_equal(fixture_open(f), ERROR_NONE);
    register_node(f);
    static struct awaited awaited[200];
    struct catalog_command command = {.kind = CATALOG_PRODUCER_IDS, .node_id = 1};
    for (int i = 0; i < 200; i++)
        propose(f, &awaited[i], &command);
    for (int i = 0; i < 200; i++) {
        if (awaited[i].done == 0)
            await(f, &awaited[i]);
        assert_int_equal(awaited[i].done, 1);
        assert_int_equal(awaited[i].proposal.outcome.error, ERROR_NONE);
        assert_int_equal(awaited[i].proposal.outcome.producer_id_first,
                         i * CATALOG_PRODUCER_ID_BLOCK);
    }
}

/* A restart recovers the log; founding again does nothing. */
TEST(a_restart_recovers_the_log)
{
    struct engine_fixture *f = *state;
    assert_int_equal(fixture_open(f), ERROR_NONE);
    register_node(f);
    for (uint32_t i = 0; i < 20; i++)
        assert_int_equal(make_topic(f, i), ERROR_NONE);
    uint64_t hash = catalog_hash(f->catalog);
    int64_t index = catalog_applied_index(f->catalog);
    fixture_close(f);

    assert_int_equal(fixture_open(f), ERROR_NONE);
    assert_int_equal(catalog_hash(f->catalog), hash);
    assert_int_equal(catalog_applied_index(f->catalog), index);
    assert_int_equal(make_topic(f, 20), ERROR_NONE);
    assert_true(catalog_applied_index(f->catalog) > index);
}

/* Enough commands for a snapshot: the restart takes it and the log behind it, and the log in front
 * of it is gone from the disk. */
TEST(a_restart_recovers_snapshot_and_log)
{
    struct engine_fixture *f = *state;
    assert_int_equal(fixture_open(f), ERROR_NONE);
    register_node(f);
    for (uint32_t i = 0; i < 1200; i++)
        assert_int_equal(make_topic(f, i), ERROR_NONE);
    assert_true(engine_state(f->engine).snapshot_index > 0);
    uint64_t hash = catalog_hash(f->catalog);
    fixture_close(f);

    assert_int_equal(fixture_open(f), ERROR_NONE);
    assert_int_equal(catalog_hash(f->catalog), hash);
    assert_int_equal(catalog_topic_count(f->catalog), 1200);
    assert_true(engine_state(f->engine).snapshot_index > 0);
}

/* Closing answers what was not answered, and what comes afterwards. */
TEST(closing_answers_every_proposal)
{
    struct engine_fixture *f = *state;
    assert_int_equal(fixture_open(f), ERROR_NONE);
    register_node(f);
    struct catalog_command command = {.kind = CATALOG_PRODUCER_IDS, .node_id = 1};
    struct awaited sent, waiting, late;
    propose(f, &sent, &command);
    uv_run(&f->loop, UV_RUN_NOWAIT); /* It is with libraft now. */
    propose(f, &waiting, &command);
    struct engine *engine = f->engine;
    struct catalog *catalog = f->catalog;
    int closed = 0;
    engine_close(engine, set_flag, &closed);
    propose(f, &late, &command);
    while (closed == 0)
        uv_run(&f->loop, UV_RUN_ONCE);

    assert_int_equal(sent.done, 1);
    assert_int_equal(waiting.done, 1);
    assert_int_equal(waiting.proposal.outcome.error, ERROR_CLOSING);
    assert_int_equal(late.done, 1);
    assert_int_equal(late.proposal.outcome.error, ERROR_CLOSING);
    engine_free(engine);
    catalog_free(catalog);
    f->engine = NULL;
}

/* Opening and closing at once, before it is ready, leaves nothing behind. */
TEST(an_engine_may_be_closed_before_it_is_ready)
{
    struct engine_fixture *f = *state;
    for (int i = 0; i < 3; i++) {
        assert_int_equal(catalog_new(monitor_executor(f->monitor), &f->catalog), ERROR_NONE);
        int closed = 0;
        enum error got = ERROR_NONE;
        struct engine_options options = {.loop = &f->loop,
                                         .monitor = f->monitor,
                                         .catalog = f->catalog,
                                         .node_id = 1,
                                         .address = "127.0.0.1:9092",
                                         .bootstrap = true,
                                         .ready = note_ready,
                                         .context = &got};
        struct engine *engine = NULL;
        fixture_storage(f, &options);
        assert_int_equal(engine_open(&options, &engine, NULL), ERROR_NONE);
        engine_close(engine, set_flag, &closed);
        while (closed == 0)
            uv_run(&f->loop, UV_RUN_ONCE);
        assert_int_equal(got, ERROR_CLOSING);
        engine_free(engine);
        catalog_free(f->catalog);
        f->catalog = NULL;
    }
    assert_int_equal(fixture_open(f), ERROR_NONE);
}

/* A place where no directory can be made is named. */
TEST(a_directory_that_cannot_be_is_named)
{
    struct engine_fixture *f = *state;
    snprintf(f->directory, sizeof f->directory, "%s/file", f->root);
    close(open(f->directory, O_CREAT | O_WRONLY, 0600));
    assert_int_not_equal(fixture_open(f), ERROR_NONE);
    assert_non_null(strstr(f->failure.where, "file"));
}

static void flip(const char *path, long at)
{
    FILE *file = fopen(path, "r+b");
    assert_non_null(file);
    fseek(file, at, SEEK_SET);
    int was = fgetc(file);
    fseek(file, at, SEEK_SET);
    fputc(was ^ 0x10, file);
    fclose(file);
}

/* Bit rot: refused, the file named, nothing renamed or dropped. */
TEST(damaged_files_are_refused_and_named)
{
    struct engine_fixture *f = *state;
    static const char *const names[] = {"entries", "snapshot"};
    assert_int_equal(fixture_open(f), ERROR_NONE);
    register_node(f);
    for (uint32_t i = 0; i < 1100; i++)
        assert_int_equal(make_topic(f, i), ERROR_NONE);
    fixture_close(f);
    for (int i = 0; i < 2; i++) {
        char path[120];
        snprintf(path, sizeof path, "%s/%s", f->directory, names[i]);
        flip(path, 1000);
        for (int round = 0; round < 2; round++) {
            assert_int_equal(fixture_open(f), ERROR_MALFORMED);
            assert_non_null(strstr(f->failure.where, names[i]));
        }
        flip(path, 1000);
    }
    assert_int_equal(fixture_open(f), ERROR_NONE);
    assert_int_equal(catalog_topic_count(f->catalog), 1100);
}

/* A directory whose log is gone is not quietly founded again unless that is asked for. */
TEST(a_missing_log_is_refused)
{
    struct engine_fixture *f = *state;
    f->no_bootstrap = true;
    assert_int_equal(fixture_open(f), ERROR_NOT_FOUND);
    assert_non_null(strstr(f->failure.where, "metadata"));
    f->no_bootstrap = false;
    assert_int_equal(fixture_open(f), ERROR_NONE);
    fixture_close(f);
    f->no_bootstrap = true;
    assert_int_equal(fixture_open(f), ERROR_NONE);
}

/* The child proposes topic after topic and writes each number it had acknowledged to the pipe. */
static void propose_until_killed(const char *directory, int acknowledged)
{
    struct engine_fixture f = {.engine = NULL};
    fixture_init(&f, directory);
    if (fixture_open(&f) != ERROR_NONE)
        _exit(2);
    if (catalog_node_find(f.catalog, 1) == NULL)
        register_node(&f);
    for (uint32_t i = catalog_topic_count(f.catalog);; i++) {
        enum error error = make_topic(&f, i);
        if (error != ERROR_NONE && error != ERROR_TOPIC_ALREADY_EXISTS)
            _exit(3);
        if (write(acknowledged, &i, sizeof i) != sizeof i)
            _exit(4);
    }
}

/* kill -9 at any moment: every acknowledged command is there afterwards, none twice. */
TEST(a_killed_node_loses_nothing_it_acknowledged)
{
    struct engine_fixture *f = *state;
    uint32_t acknowledged_count = 0;
    for (int round = 0; round < 12; round++) {
        int ends[2];
        assert_int_equal(pipe(ends), 0);
        pid_t child = fork();
        assert_true(child >= 0);
        if (child == 0) {
            close(ends[0]);
            propose_until_killed(f->directory, ends[1]);
        }
        close(ends[1]);
        uint32_t number;
        int wanted = 1 + (round * 37) % 100;
        for (int i = 0; i < wanted; i++) {
            assert_int_equal(read(ends[0], &number, sizeof number), sizeof number);
            acknowledged_count = number + 1;
        }
        assert_int_equal(kill(child, SIGKILL), 0);
        while (read(ends[0], &number, sizeof number) == sizeof number)
            acknowledged_count = number + 1;
        close(ends[0]);
        int status;
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFSIGNALED(status));

        assert_int_equal(fixture_open(f), ERROR_NONE);
        for (uint32_t i = 0; i < acknowledged_count; i++)
            assert_true(topic_exists(f, i));
        assert_true(catalog_topic_count(f->catalog) <= acknowledged_count + 1);
        fixture_close(f);
    }
}

/* No space left: proposals are refused, and taken again once there is. */
TEST(a_full_disk_refuses_until_there_is_space)
{
    struct engine_fixture *f = *state;
    char small[80], filler[120];
    snprintf(small, sizeof small, "%s/small", f->root);
    snprintf(filler, sizeof filler, "%s/filler", small);
    mkdir(small, 0700);
    if (mount("tmpfs", small, "tmpfs", 0, "size=40m") != 0) {
        print_message("no right to mount a tmpfs here: skipped\n");
        skip();
    }
    snprintf(f->directory, sizeof f->directory, "%s/metadata", small);
    assert_int_equal(fixture_open(f), ERROR_NONE);
    register_node(f);
    char path[120];
    struct stat log = {.st_size = 0};
    snprintf(path, sizeof path, "%s/entries", f->directory);
    assert_int_equal(stat(path, &log), 0); /* The room is there before the node is registered. */
    assert_true(log.st_size >= ROOM_BYTES);
    int file = open(filler, O_CREAT | O_WRONLY, 0600);
    static char block[65536];
    while (write(file, block, sizeof block) > 0)
        continue;
    close(file);

    uint32_t number = 0;
    enum error error = ERROR_NONE;
    static char big[60000];
    memset(big, 'x', sizeof big - 1);
    const struct catalog_pair pair = {slice_of("retention.ms"), slice_of(big)};
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_NODE,
                                      .resource_name = SLICE_EMPTY,
                                      .pairs = &pair,
                                      .pair_count = 1};
    while (error == ERROR_NONE && number++ < 2000)
        error = propose_and_wait(f, &command).error;
    assert_int_equal(error, ERROR_DISK_FULL);
    assert_int_equal(make_topic(f, 1), ERROR_DISK_FULL);
    assert_int_equal(unlink(filler), 0);
    assert_int_equal(make_topic(f, 1), ERROR_NONE); /* At once. */
    uint64_t hash = catalog_hash(f->catalog);
    fixture_close(f);
    assert_int_equal(fixture_open(f), ERROR_NONE);
    assert_int_equal(catalog_hash(f->catalog), hash);
    fixture_close(f);
    storage_directory_close(f->storage);
    f->storage = NULL;
    assert_int_equal(umount(small), 0);
}

TEST(a_barrier_holds_no_bytes_of_the_heap)
{
    enum { HEADER_BYTES = 32, TYPE_AT = 28, TRAILER_BYTES = 8, BARRIER_BYTES = 8, STARTS = 3 };
    static const uint8_t zeros[BARRIER_BYTES];
    struct engine_fixture *f = *state;
    uint8_t entry[HEADER_BYTES + BARRIER_BYTES];
    char path[200];
    int barriers = 0;
    for (int i = 0; i < STARTS; i++) {
        assert_int_equal(fixture_open(f), ERROR_NONE);
        fixture_close(f);
    }
    (void)snprintf(path, sizeof path, "%s/entries", f->directory);
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    while (fread(entry, sizeof entry, 1, file) == 1 && entry[TYPE_AT] != 0) {
        long size = entry[2] << 8 | entry[3];
        if (entry[TYPE_AT] == RAFT_BARRIER) {
            assert_memory_equal(entry + HEADER_BYTES, zeros, sizeof zeros);
            barriers++;
        }
        assert_int_equal(fseek(file, size + TRAILER_BYTES - BARRIER_BYTES, SEEK_CUR), 0);
    }
    assert_int_equal(fclose(file), 0);
    assert_int_equal(barriers, STARTS);
}
