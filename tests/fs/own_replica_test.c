/* SPDX-License-Identifier: Apache-2.0 */
/* Writes through the mount of a follower: read back through it as soon as they are answered. */
#include "elsewhere_fixture.h"

#include "base/memory.h"
#include "fs/sources/lag.h"
#include "log/log.h"
#include "partition/table_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

#include <fcntl.h>

enum { TEXT_BYTES = 1 << 16, LEADER = 1, FOLLOWER = 7, EPOCH = 0 };

/* The mount's node follows node 1 in orders-0, on a disk of its own; the test carries records and
 * high watermarks over. */
struct following {
    struct elsewhere e;
    struct simulated_storage *disk;
    struct log_directory *directory;
    struct partition_table *no_replicas; /* The table that the fixture made. */
    struct partition *leader;
    struct partition *own;
    char text[TEXT_BYTES];
};

static struct simulated_executor *executor_of(struct following *f)
{
    return f->e.far->executor;
}

static void following_start(struct following *f, struct broker_fixture *far, const char *options)
{
    memset(f, 0, sizeof *f);
    fixture_add_node(far, FOLLOWER);
    const struct catalog_topic *topic = fixture_topic(far, "orders", 1);
    elsewhere_start(&f->e, far, options);
    struct broker *near = &f->e.near.broker;
    f->disk = simulated_storage_new(2);
    f->no_replicas = near->partitions;
    struct storage *storage = simulated_storage_seam(f->disk);
    assert_int_equal(log_directory_open(storage, NULL, NULL, near->executor, &f->directory, NULL),
                     ERROR_NONE);
    struct partition_table_options options_of_table = {.storage = storage,
                                                       .executor = near->executor,
                                                       .directory = f->directory,
                                                       .node_id = FOLLOWER,
                                                       .replica_lag_time_max_ms = 30000,
                                                       .retention_check_interval_ms = 300000,
                                                       .checkpoint_interval_ms = 60000};
    near->partitions = partition_table_new(&options_of_table);
    f->leader = partition_table_find(far->broker.partitions, slice_of("orders"), 0);
    assert_int_equal(partition_leader_epoch(f->leader), EPOCH);
    struct partition_config config = broker_partition_config(&far->broker, topic->config);
    struct partition_assignment assignment = {.leader = LEADER,
                                              .leader_epoch = EPOCH,
                                              .replica_count = 2,
                                              .isr_count = 2,
                                              .replicas = {LEADER, FOLLOWER},
                                              .isr = {LEADER, FOLLOWER}};
    assert_int_equal(partition_table_assign(near->partitions, "orders", &topic->id, 0, &config,
                                            &assignment, &f->own, NULL),
                     ERROR_NONE);
}

static void following_end(struct following *f)
{
    struct partition_table *table = f->e.near.broker.partitions;
    f->e.near.broker.partitions = f->no_replicas;
    elsewhere_end(&f->e);
    partition_table_stop(table);
    simulated_executor_run_until_idle(executor_of(f));
    (void)partition_table_close(table, false);
    log_directory_close(f->directory);
    simulated_storage_free(f->disk);
}

static int64_t end_of(struct partition *partition)
{
    struct partition_offsets offsets;
    assert_int_equal(settled_offsets(partition, &offsets), ERROR_NONE);
    return offsets.log_end_offset;
}

struct open_append {
    struct partition_replica_append append;
    bool ended;
};

static void appended(struct partition_replica_append *append)
{
    container_of(append, struct open_append, append)->ended = true;
}

/* What a fetch's answer brings: the leader's records from the own end on, no high watermark. */
static void records_arrive(struct following *f)
{
    struct log *log;
    struct log_slice slice;
    struct partition_batches batches;
    uint8_t *bytes = memory_allocate_raw(TEXT_BYTES);
    size_t size;
    assert_non_null(bytes);
    assert_int_equal(settled_log(f->leader, &log), ERROR_NONE);
    assert_int_equal(
        OUTSIDE(log_read(log, end_of(f->own), TEXT_BYTES, true, LOG_READ_END, NULL, &slice)),
        ERROR_NONE);
    assert_int_equal(OUTSIDE(storage_read(slice.file, slice.position, bytes, slice.size, &size)),
                     ERROR_NONE);
    assert_int_equal(partition_batches_check(bytes, size, NULL, &batches), ERROR_NONE);
    struct open_append appending = {.append.done = appended};
    partition_append_replica(f->own, EPOCH, &batches, &appending.append);
    simulated_executor_run_writes(executor_of(f));
    while (!appending.ended)
        assert_true(simulated_executor_step(executor_of(f)));
    assert_int_equal(appending.append.error, ERROR_NONE);
    partition_batches_done(&batches);
    log_slice_release(&slice);
    memory_free(bytes);
}

static void high_watermark_arrives(struct following *f)
{
    assert_int_equal(partition_replica_high_watermark(f->own, EPOCH, end_of(f->leader), 0),
                     ERROR_NONE);
}

/* A write under way. */
struct writing {
    fuse_ino_t node;
    struct fuse_file_info info;
    struct fuse_req *request;
};

/* Until the leader has the line. */
static void write_start(struct following *f, struct writing *writing, const char *line)
{
    struct kernel *kernel = &f->e.kernel;
    int64_t end = end_of(f->leader);
    assert_int_equal(kernel_path(kernel, "orders/0", &writing->node), 0);
    assert_int_equal(kernel_open(kernel, writing->node, O_WRONLY | O_APPEND, &writing->info), 0);
    writing->request = request_new(kernel);
    kernel->ops.write(writing->request, writing->node, line, strlen(line), 0, &writing->info);
    for (int waited_ms = 0; end_of(f->leader) == end; waited_ms++) {
        assert_true(waited_ms < 1000);
        simulated_executor_run_for(executor_of(f), 1);
    }
    assert_int_equal(writing->request->answers, 0);
}

static int write_end(struct following *f, struct writing *writing)
{
    int error = request_finish(writing->request);
    request_free(writing->request);
    kernel_release(&f->e.kernel, writing->node, &writing->info);
    kernel_forget(&f->e.kernel, writing->node);
    return error;
}

static void assert_text(struct following *f, const char *expected)
{
    /* The fixture's catalog lacks this replica, so an ordinary read would wait for it. */
    sources_allow_stale(&f->e.kernel.tree, 1000);
    assert_int_equal(kernel_cat(&f->e.kernel, "orders/0", f->text, sizeof f->text), 0);
    sources_allow_stale(&f->e.kernel.tree, 0);
    assert_string_equal(f->text, expected);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* The leader has committed it and said so; the writer hears of it when this mount shows it. */
TEST(a_write_is_answered_once_the_own_replica_shows_it)
{
    static struct following f;
    struct writing writing;
    following_start(&f, *state, "timeo=5");
    write_start(&f, &writing, "one\n");
    records_arrive(&f);
    simulated_executor_run_for(executor_of(&f), 500);
    assert_int_equal(writing.request->answers, 0);
    assert_text(&f, "");
    high_watermark_arrives(&f);
    simulated_executor_run_for(executor_of(&f), 1);
    assert_int_equal(writing.request->answers, 1);
    assert_text(&f, "one\n");
    assert_int_equal(write_end(&f, &writing), 0);
    following_end(&f);
}

/* The high watermark came before the answer: there is nothing to wait for. */
TEST(a_write_that_is_shown_already_is_answered_at_once)
{
    static struct following f;
    struct writing writing;
    following_start(&f, *state, "timeo=5");
    write_start(&f, &writing, "one\n");
    records_arrive(&f);
    high_watermark_arrives(&f);
    simulated_executor_run_for(executor_of(&f), 100);
    assert_int_equal(writing.request->answers, 1);
    assert_int_equal(write_end(&f, &writing), 0);
    assert_text(&f, "one\n");
    following_end(&f);
}

/* Out of sync, the own replica is not read, and writers are not held up by it. */
TEST(a_replica_that_is_behind_is_not_waited_for)
{
    static struct following f;
    struct writing writing;
    following_start(&f, *state, "timeo=5");
    for (int i = 0; i < 3; i++) {
        write_start(&f, &writing, "far\n");
        simulated_executor_run_for(executor_of(&f), 100);
        assert_int_equal(writing.request->answers, 1);
        assert_int_equal(write_end(&f, &writing), 0);
        if (i == 1)
            records_arrive(&f); /* Two of them: the third is ahead of it as well. */
    }
    following_end(&f);
}

/* With acks=1 nobody was promised that it can be read. */
TEST(a_write_with_acks_1_waits_for_no_high_watermark)
{
    static struct following f;
    struct writing writing;
    following_start(&f, *state, "timeo=5,acks=1");
    write_start(&f, &writing, "one\n");
    records_arrive(&f);
    simulated_executor_run_for(executor_of(&f), 100);
    assert_int_equal(writing.request->answers, 1);
    assert_int_equal(write_end(&f, &writing), 0);
    following_end(&f);
}

/* A high watermark that never comes: the write was done, and says so after a second. */
TEST(a_high_watermark_that_is_lost_is_waited_for_a_second)
{
    static struct following f;
    struct writing writing;
    following_start(&f, *state, "timeo=5");
    write_start(&f, &writing, "one\n");
    records_arrive(&f);
    simulated_executor_run_for(executor_of(&f), 900);
    assert_int_equal(writing.request->answers, 0);
    simulated_executor_run_for(executor_of(&f), 200);
    assert_int_equal(writing.request->answers, 1);
    assert_int_equal(write_end(&f, &writing), 0);
    following_end(&f);
}

/* Later writes go out while one waits to be shown, and one high watermark answers them all. */
TEST(writes_that_wait_hold_up_no_others)
{
    static struct following f;
    struct writing writings[3];
    following_start(&f, *state, "timeo=5");
    for (int i = 0; i < 3; i++) {
        write_start(&f, &writings[i], "line\n");
        records_arrive(&f);
        simulated_executor_run_for(executor_of(&f), 50);
    }
    for (int i = 0; i < 3; i++)
        assert_int_equal(writings[i].request->answers, 0);
    high_watermark_arrives(&f);
    for (int i = 0; i < 3; i++)
        assert_int_equal(write_end(&f, &writings[i]), 0);
    assert_text(&f, "line\nline\nline\n");
    following_end(&f);
}

/* The replica goes, as when it is moved to another node: nobody waits for it any more. */
TEST(a_replica_that_goes_is_not_waited_for)
{
    static struct following f;
    struct writing writing;
    following_start(&f, *state, "timeo=5");
    write_start(&f, &writing, "one\n");
    records_arrive(&f);
    simulated_executor_run_for(executor_of(&f), 100);
    assert_int_equal(writing.request->answers, 0);
    partition_table_remove(f.e.near.broker.partitions, "orders", 0);
    simulated_executor_run_for(executor_of(&f), 1);
    assert_int_equal(writing.request->answers, 1);
    assert_int_equal(write_end(&f, &writing), 0);
    following_end(&f);
}

/* The mount ends while a write waits to be shown: it is answered as what it is, stored. */
TEST(the_mount_ends_while_a_write_waits_to_be_shown)
{
    static struct following f;
    struct writing writing;
    following_start(&f, *state, "timeo=5");
    write_start(&f, &writing, "one\n");
    records_arrive(&f);
    simulated_executor_run_for(executor_of(&f), 100);
    assert_int_equal(writing.request->answers, 0);
    kernel_forget(&f.e.kernel, writing.node);
    following_end(&f);
    assert_int_equal(writing.request->answers, 1);
    assert_int_equal(writing.request->error, 0);
    request_free(writing.request);
}
