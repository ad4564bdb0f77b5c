/* SPDX-License-Identifier: Apache-2.0 */
/* Batches on their way to a leader that comes and goes: stored once, in order, or refused. */
#include "fs/kernel_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

#include <fcntl.h>

enum { TEXT_BYTES = 1 << 21, OTHER_NODE = 2 };

struct cluster {
    struct broker_fixture *f;
    struct kernel kernel;
    const struct catalog_topic *topic;
    struct partition *partition;
    int32_t epoch;
    char *text;
};

/* What the quorum says of orders-0: who leads, and who is in sync. */
static void assign_in(struct cluster *c, int32_t leader, uint32_t isr_count, int32_t leader_epoch)
{
    struct partition_assignment assignment = {
        .leader = leader,
        .leader_epoch = leader_epoch,
        .partition_epoch = ++c->epoch,
        .replica_count = 2,
        .isr_count = isr_count,
        .replicas = {1, OTHER_NODE},
        .isr = {1, OTHER_NODE},
    };
    struct partition_config config = broker_partition_config(&c->f->broker, c->topic->config);
    assert_int_equal(partition_table_assign(c->f->broker.partitions, c->topic->name, &c->topic->id,
                                            0, &config, &assignment, &c->partition, NULL),
                     ERROR_NONE);
    simulated_executor_run_until_idle(c->f->executor);
}

static void assign(struct cluster *c, int32_t leader, uint32_t isr_count)
{
    assign_in(c, leader, isr_count, c->epoch + 1);
}

static void cluster_start(struct cluster *c, struct broker_fixture *f, bool alone)
{
    *c = (struct cluster){.f = f};
    if (!alone)
        fixture_add_node(f, OTHER_NODE);
    c->topic = fixture_topic(f, "orders", 1);
    c->partition = partition_table_find(f->broker.partitions, slice_of("orders"), 0);
    c->text = malloc(TEXT_BYTES);
    assert_non_null(c->text);
    kernel_mount(&c->kernel, f, "timeo=5");
}

static void cluster_end(struct cluster *c)
{
    kernel_umount(&c->kernel);
    free(c->text);
}

/* A write under way. */
struct writing {
    fuse_ino_t node;
    struct fuse_file_info info;
    struct fuse_req *request;
};

static void write_start(struct cluster *c, struct writing *writing, const char *text)
{
    assert_int_equal(kernel_path(&c->kernel, "orders/0", &writing->node), 0);
    assert_int_equal(kernel_open(&c->kernel, writing->node, O_WRONLY | O_APPEND, &writing->info),
                     0);
    writing->request = request_new(&c->kernel);
    c->kernel.ops.write(writing->request, writing->node, text, strlen(text), 0, &writing->info);
}

static int write_end(struct cluster *c, struct writing *writing)
{
    int error = request_finish(writing->request);
    request_free(writing->request);
    kernel_release(&c->kernel, writing->node, &writing->info);
    kernel_forget(&c->kernel, writing->node);
    return error;
}

static void assert_text(struct cluster *c, const char *expected)
{
    assert_int_equal(kernel_cat(&c->kernel, "orders/0", c->text, TEXT_BYTES), 0);
    assert_string_equal(c->text, expected);
}

struct producers {
    int count;
    struct log_producer last;
};

static void see_producer(void *context, const struct log_producer *producer)
{
    struct producers *producers = context;
    producers->count++;
    if (producers->count == 1 || producer->producer_epoch > producers->last.producer_epoch)
        producers->last = *producer;
}

static struct producers producers_of(struct cluster *c)
{
    struct log *log;
    struct producers producers = {0};
    assert_int_equal(settled_log(c->partition, &log), ERROR_NONE);
    log_producer_each(log, see_producer, &producers);
    return producers;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Alone, a node appends as it always did: no producer is kept. */
TEST(a_node_alone_numbers_nothing)
{
    struct cluster c;
    cluster_start(&c, *state, true);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "a\nb\n"), 0);
    assert_int_equal(producers_of(&c).count, 0);
    assert_text(&c, "a\nb\n");
    cluster_end(&c);
}

/* All writers of a mount are one producer of a partition, numbered in one row. */
TEST(all_writers_are_one_producer)
{
    struct cluster c;
    cluster_start(&c, *state, false);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "a\nb\n"), 0);
    for (int i = 0; i < 9; i++)
        assert_int_equal(kernel_append(&c.kernel, "orders/0", "c\nd\ne\n"), 0);
    assert_int_equal(kernel_append(&c.kernel, "orders/.kv/0", "k\tf\n"), 0);
    assert_int_equal(kernel_append(&c.kernel, "orders/.all", "g\n"), 0);
    struct producers producers = producers_of(&c);
    assert_int_equal(producers.count, 1);
    assert_int_equal(producers.last.producer_epoch, 0);
    assert_int_equal(producers.last.last_sequence, 30);
    cluster_end(&c);
}

/* Without a leader a write waits for one, and is stored then. */
TEST(a_write_waits_for_a_leader)
{
    struct cluster c;
    struct writing writing;
    cluster_start(&c, *state, false);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "before\n"), 0);
    assign(&c, OTHER_NODE, 2);
    write_start(&c, &writing, "waits\n");
    simulated_executor_run_for(c.f->executor, 2000);
    assert_int_equal(writing.request->answers, 0);
    assign(&c, 1, 1);
    assert_int_equal(write_end(&c, &writing), 0);
    assert_text(&c, "before\nwaits\n");
    cluster_end(&c);
}

/* Stored, and the leader gone before it said so: the next leader has it already and says so. */
TEST(what_was_stored_is_not_stored_again)
{
    struct cluster c;
    struct writing writing;
    cluster_start(&c, *state, false);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "before\n"), 0);
    write_start(&c, &writing, "once\n");
    assert_int_equal(writing.request->answers, 0); /* In the log, and not on the disk. */
    assign(&c, OTHER_NODE, 2);
    simulated_executor_run_for(c.f->executor, 100);
    assert_int_equal(writing.request->answers, 0);
    assign(&c, 1, 1);
    assert_int_equal(write_end(&c, &writing), 0);
    assert_text(&c, "before\nonce\n");
    cluster_end(&c);
}

/* What a follower does when its leader's log parts from its own. */
static void cut_off(struct cluster *c, int64_t offset)
{
    struct log *log;
    assert_int_equal(settled_log(c->partition, &log), ERROR_NONE);
    assert_int_equal(log_truncate(log, offset), ERROR_NONE);
    simulated_executor_run_for(c->f->executor, 100);
}

/* Stored, then cut off by another leader: it is stored again, once, with the same number. */
TEST(what_was_cut_off_is_stored_again)
{
    struct cluster c;
    struct writing writing;
    cluster_start(&c, *state, false);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "before\n"), 0);
    write_start(&c, &writing, "twice sent\n");
    assign(&c, OTHER_NODE, 2);
    cut_off(&c, 1);
    assign(&c, 1, 1);
    assert_int_equal(write_end(&c, &writing), 0);
    assert_text(&c, "before\ntwice sent\n");
    assert_int_equal(producers_of(&c).count, 1);
    cluster_end(&c);
}

/* A majority is gone. Writes end with ETIMEDOUT after timeo, what is committed
 * can be read, and afterwards writing goes on. */
TEST(without_a_quorum_writes_time_out_and_reads_work)
{
    struct cluster c;
    struct writing writing;
    cluster_start(&c, *state, false);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "before\n"), 0);
    assign(&c, -1, 2);
    int64_t begun_ms = executor_monotonic_ms(c.f->broker.executor);
    write_start(&c, &writing, "lost\n");
    assert_text(&c, "before\n");
    assert_int_equal(write_end(&c, &writing), ETIMEDOUT);
    int64_t took_ms = executor_monotonic_ms(c.f->broker.executor) - begun_ms;
    assert_in_range(took_ms, 5000, 5500);
    assert_text(&c, "before\n");
    assert_int_equal(kernel_cat(&c.kernel, ".errors", c.text, TEXT_BYTES), 0);
    assert_non_null(strstr(c.text, "write\torders/0\tETIMEDOUT"));
    assert_non_null(strstr(c.text, "; nothing is stored"));
    assign(&c, 1, 1);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "after\n"), 0);
    assert_text(&c, "before\nafter\n");
    cluster_end(&c);
}

/* What waited behind a write that was given up is numbered anew and stored. */
TEST(a_gap_in_the_numbers_is_closed)
{
    struct cluster c;
    struct writing first, second;
    cluster_start(&c, *state, false);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "before\n"), 0);
    assign(&c, -1, 2);
    write_start(&c, &first, "lost\n");
    simulated_executor_run_for(c.f->executor, 3000);
    write_start(&c, &second, "lost too\n");
    simulated_executor_run_for(c.f->executor, 2010); /* The outage has lasted timeo. */
    assert_int_equal(first.request->answers + second.request->answers, 2);
    assert_int_equal(write_end(&c, &first), ETIMEDOUT);
    assert_int_equal(write_end(&c, &second), ETIMEDOUT);
    assign(&c, 1, 1);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "kept\n"), 0);
    assert_text(&c, "before\nkept\n");
    cluster_end(&c);
}

/* The leader has forgotten the producer (producer.id.expiration.ms): nobody notices. */
TEST(a_forgotten_producer_goes_on)
{
    struct cluster c;
    struct log *log;
    fuse_ino_t held;
    cluster_start(&c, *state, false);
    assert_int_equal(kernel_path(&c.kernel, "orders/0", &held), 0);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "a\n"), 0);
    assert_int_equal(settled_log(c.partition, &log), ERROR_NONE);
    log_producer_expire(log, INT64_MAX / 4);
    log_producer_expire(log, INT64_MAX / 2);
    assert_int_equal(producers_of(&c).count, 0);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "b\n"), 0);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "c\n"), 0);
    assert_text(&c, "a\nb\nc\n");
    kernel_forget(&c.kernel, held);
    cluster_end(&c);
}

/* A leader that knows other numbers than ours (it lost some): a new epoch, nothing lost. */
TEST(a_leader_that_lost_batches_is_begun_with_anew)
{
    struct cluster c;
    struct log *log;
    fuse_ino_t held;
    cluster_start(&c, *state, false);
    assert_int_equal(kernel_path(&c.kernel, "orders/0", &held), 0);
    for (int i = 0; i < 3; i++)
        assert_int_equal(kernel_append(&c.kernel, "orders/0", "a\n"), 0);
    assert_int_equal(settled_log(c.partition, &log), ERROR_NONE);
    int64_t id = producers_of(&c).last.producer_id;
    log_producer_expire(log, INT64_MAX / 4);
    log_producer_expire(log, INT64_MAX / 2);
    fixture_append(c.f, "orders", 0, 1, id); /* Ours as of our first batch. */
    assert_int_equal(producers_of(&c).last.last_sequence, 0);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "b\n"), 0);
    assert_int_equal(log_end_offset(log), 5);
    assert_true(producers_of(&c).last.producer_epoch > 0);
    assert_int_equal(producers_of(&c).last.last_sequence, 0);
    kernel_forget(&c.kernel, held);
    cluster_end(&c);
}

/* Many batches of one write, the leader changing again and again among them: all once, in order. */
TEST(a_long_write_survives_many_leaders)
{
    struct cluster c;
    struct writing writing;
    char *text = malloc(TEXT_BYTES), *at = text;
    assert_non_null(text);
    cluster_start(&c, *state, false);
    fixture_set(*state, "message.max.bytes", "200");
    for (int i = 0; i < 500; i++)
        at += snprintf(at, 32, "record number %d\n", i);
    for (int round = 0; round < 30; round++) {
        if (round == 0)
            write_start(&c, &writing, text);
        simulated_executor_run_for(c.f->executor, 7 + round % 11);
        assign(&c, round % 2 == 0 ? OTHER_NODE : 1, 1 + (uint32_t)round % 3 % 2);
    }
    assign(&c, 1, 1);
    assert_int_equal(write_end(&c, &writing), 0);
    assert_text(&c, text);
    assert_int_equal(producers_of(&c).count, 1);
    free(text);
    cluster_end(&c);
}

static bool sixth_is_in_the_log(void *context)
{
    struct log *log;
    const struct cluster *c = context;
    assert_int_equal(settled_log(c->partition, &log), ERROR_NONE);
    return log_end_offset(log) == 6;
}

/* Five batches share a sync. Then the other replica is in sync again and does not answer, so the
 * sixth stays in the log. A writer that heard only of the five would write it again. */
TEST(what_may_be_stored_is_not_asked_for_again)
{
    struct cluster c;
    struct writing writing;
    char text[6 * 150 + 1] = "";
    for (size_t i = 0; i < sizeof text - 1; i++)
        text[i] = i % 150 == 149 ? '\n' : 'a';
    cluster_start(&c, *state, false);
    fixture_set(*state, "message.max.bytes", "250");
    assign(&c, 1, 1);
    write_start(&c, &writing, text);
    assert_true(simulated_executor_run_until(c.f->executor, sixth_is_in_the_log, &c, 1000));
    assign_in(&c, 1, 2, c.epoch);
    assert_int_equal(write_end(&c, &writing), ETIMEDOUT);
    assert_int_equal(kernel_cat(&c.kernel, ".errors", c.text, TEXT_BYTES), 0);
    assert_non_null(strstr(c.text, "5 of 6 records are stored, and 1 more may be stored"));
    assign(&c, 1, 1);
    assert_text(&c, text);
    cluster_end(&c);
}

static void expect_last_error(struct cluster *c, const char *start, const char *fate)
{
    assert_int_equal(kernel_cat(&c->kernel, ".errors", c->text, TEXT_BYTES), 0);
    c->text[strlen(c->text) - 1] = '\0';
    const char *line = strrchr(c->text, '\n');
    line = line == NULL ? c->text : line;
    assert_non_null(strstr(line, start));
    assert_non_null(strstr(line, fate));
}

/* The leader has the record, and its follower is silent. No such failure is the disk's. */
TEST(a_record_that_may_be_stored_is_reported_so)
{
    static const char *const paths[] = {"orders/0", "orders/.all", "orders/.kv/all",
                                        "orders/.blob/0", "orders/.blob/all"};
    struct cluster c;
    cluster_start(&c, *state, false);
    assign(&c, 1, 2);
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        fuse_ino_t node;
        size_t count;
        struct fuse_file_info info;
        assert_int_equal(kernel_path(&c.kernel, paths[i], &node), 0);
        assert_int_equal(kernel_open(&c.kernel, node, O_WRONLY | O_APPEND, &info), 0);
        if (strstr(paths[i], "blob") == NULL) {
            assert_int_equal(kernel_write(&c.kernel, node, &info, "k\tv\n", &count), ETIMEDOUT);
            expect_last_error(&c, "write\t", "the record may be stored");
            assert_int_equal(kernel_write(&c.kernel, node, &info, "k\ttail", &count), ETIMEDOUT);
            expect_last_error(&c, "write\t", "nothing is stored");
        }
        simulated_executor_run_for(c.f->executor, 6000); /* Nothing shows the outage any more. */
        assert_int_equal(kernel_write(&c.kernel, node, &info, "k\ttail", &count), 0);
        assert_int_equal(kernel_fsync(&c.kernel, node, &info), ETIMEDOUT);
        expect_last_error(&c, "fsync\t", "the record may be stored");
        assert_int_equal(kernel_fsync(&c.kernel, node, &info), ETIMEDOUT);
        expect_last_error(&c, "fsync\t", "may be stored, but are not known to be on stable");
        kernel_release(&c.kernel, node, &info);
        kernel_forget(&c.kernel, node);
    }
    struct writing writing;
    write_start(&c, &writing, "interrupted\n");
    writing.request->interrupted(writing.request, writing.request->context);
    assert_int_equal(write_end(&c, &writing), ETIMEDOUT);
    expect_last_error(&c, "a signal ended the wait", "the record may be stored");
    cluster_end(&c);
}

/* No id can be had: writes wait for one, to the end of their time; then it is had. */
TEST(without_a_producer_id_writes_wait)
{
    struct cluster c;
    struct writing writing;
    cluster_start(&c, *state, false);
    c.f->proposer_error = ERROR_NOT_CONTROLLER;
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "lost\n"), ETIMEDOUT);
    write_start(&c, &writing, "kept\n");
    simulated_executor_run_for(c.f->executor, 1000);
    assert_int_equal(writing.request->answers, 0);
    c.f->proposer_error = ERROR_NONE;
    assert_int_equal(write_end(&c, &writing), 0);
    assert_text(&c, "kept\n");
    cluster_end(&c);
}

/* fsync of an unended line waits for a leader, and tells when there is none. */
TEST(fsync_waits_for_the_tail)
{
    struct cluster c;
    fuse_ino_t node;
    size_t count;
    struct fuse_file_info info;
    cluster_start(&c, *state, false);
    assert_int_equal(kernel_path(&c.kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&c.kernel, node, O_WRONLY | O_APPEND, &info), 0);
    assert_int_equal(kernel_write(&c.kernel, node, &info, "lost", &count), 0);
    assign(&c, -1, 2);
    assert_int_equal(kernel_fsync(&c.kernel, node, &info), ETIMEDOUT);
    assert_int_equal(kernel_write(&c.kernel, node, &info, "refused", &count), ETIMEDOUT);
    assign(&c, 1, 1);
    assert_int_equal(kernel_write(&c.kernel, node, &info, "kept", &count), 0);
    assign(&c, -1, 2);
    struct fuse_req *request = request_new(&c.kernel);
    c.kernel.ops.fsync(request, node, 0, &info);
    simulated_executor_run_for(c.f->executor, 1000);
    assert_int_equal(request->answers, 0);
    assign(&c, 1, 1);
    assert_int_equal(request_finish(request), 0);
    request_free(request);
    assert_text(&c, "kept\n");
    kernel_release(&c.kernel, node, &info);
    kernel_forget(&c.kernel, node);
    cluster_end(&c);
}

TEST(a_line_whose_rest_was_refused_is_no_record)
{
    static const char *const paths[] = {"orders/0", "orders/.all", "orders/.kv/0"};
    static const char *const next_writes[] = {NULL, "k\tother\n", "rest\nk\tend\n"};
    struct cluster c;
    cluster_start(&c, *state, false);
    for (size_t i = 0; i < 9; i++) {
        fuse_ino_t node;
        size_t count;
        struct fuse_file_info info;
        const char *next = next_writes[i % 3];
        assert_int_equal(kernel_path(&c.kernel, paths[i / 3], &node), 0);
        assert_int_equal(kernel_open(&c.kernel, node, O_WRONLY | O_APPEND, &info), 0);
        assert_int_equal(kernel_write(&c.kernel, node, &info, "k\thalf", &count), 0);
        assign(&c, -1, 2);
        assert_int_equal(kernel_write(&c.kernel, node, &info, "rest\nk\tend", &count), ETIMEDOUT);
        assign(&c, 1, 1);
        assert_int_equal(kernel_fsync(&c.kernel, node, &info), ETIMEDOUT);
        if (next != NULL)
            assert_int_equal(kernel_write(&c.kernel, node, &info, next, &count), 0);
        kernel_release(&c.kernel, node, &info);
        kernel_forget(&c.kernel, node);
        simulated_executor_run_for(c.f->executor, 1000);
    }
    assert_text(&c, "k\tother\nk\thalfrest\nk\tend\nk\tother\nk\thalfrest\nk\tend\n"
                    "other\nhalfrest\nend\n");
    cluster_end(&c);
}

/* An interrupted writer is let go after a moment; the mount ends while others wait. */
TEST(waiting_writes_are_let_go)
{
    struct cluster c;
    struct writing interrupted, last;
    cluster_start(&c, *state, false);
    assert_int_equal(kernel_append(&c.kernel, "orders/0", "before\n"), 0);
    assign(&c, -1, 2);
    write_start(&c, &interrupted, "a\n");
    write_start(&c, &last, "b\n");
    assert_non_null(interrupted.request->interrupted);
    interrupted.request->interrupted(interrupted.request, interrupted.request->context);
    assert_int_equal(request_finish(interrupted.request), ETIMEDOUT);
    assert_int_equal(last.request->answers, 0);
    assert_int_equal(write_end(&c, &interrupted), ETIMEDOUT);
    kernel_forget(&c.kernel, last.node);
    cluster_end(&c);
    assert_int_equal(last.request->answers, 1);
    request_free(last.request);
}
