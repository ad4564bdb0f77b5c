/* SPDX-License-Identifier: Apache-2.0 */
/* Two programs, one after the other, and a kernel that notices nothing: it names inodes and files
 * by the numbers of the first one. */
#include "fs/tree/resume.h"

#include "base/memory.h"
#include "fs/resume_fixture.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { FAULTS_MAX = 2000 };

static void expect_text(struct kernel *kernel, const char *path, const char *text)
{
    char got[1000];
    simulated_executor_run_until_idle(kernel->broker->executor); /* close(2) waits for no record. */
    assert_int_equal(kernel_cat(kernel, path, got, sizeof got), 0);
    assert_string_equal(got, text);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(an_unended_line_is_gone_on_with)
{
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t count;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    assert_int_equal(kernel_write(&kernel, node, &info, "one\ntw", &count), 0);

    end_and_begin(&kernel, *state);

    assert_int_equal(kernel_write(&kernel, node, &info, "o\nthr", &count), 0);
    end_and_begin(&kernel, *state);
    kernel_release(&kernel, node, &info); /* Which ends a line. */
    expect_text(&kernel, "orders/0", "one\ntwo\nthr\n");
    end_last(&kernel);
}

TEST(a_line_whose_rest_was_refused_stays_no_record)
{
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info closed, repeated;
    size_t count;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    for (int i = 0; i < 2; i++) {
        struct fuse_file_info *info = i == 0 ? &closed : &repeated;
        assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, info), 0);
        assert_int_equal(kernel_write(&kernel, node, info, "one\ntw", &count), 0);
        memory_fault_arm(0);
        assert_int_equal(kernel_write(&kernel, node, info, "o\n", &count), ENOMEM);
        memory_fault_arm(-1);
    }

    end_and_begin(&kernel, *state);

    kernel_release(&kernel, node, &closed);
    assert_int_equal(kernel_write(&kernel, node, &repeated, "o\n", &count), 0);
    kernel_release(&kernel, node, &repeated);
    expect_text(&kernel, "orders/0", "one\none\ntwo\n");
    end_last(&kernel);
}

/* The answer was lost, not the write. */
TEST(a_write_that_is_asked_again_is_not_repeated)
{
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t count = 0;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    op_ask(77, false);
    assert_int_equal(kernel_write(&kernel, node, &info, "one\nt", &count), 0);

    end_and_begin(&kernel, *state);

    assert_int_equal(kernel_write(&kernel, node, &info, "one\nt", &count), 0);
    assert_int_equal(count, 5);
    op_ask(79, false);
    assert_int_equal(kernel_write(&kernel, node, &info, "wo\n", &count), 0);
    kernel_release(&kernel, node, &info);
    expect_text(&kernel, "orders/0", "one\ntwo\n");
    end_last(&kernel);
    op_ask(0, false);
}

/* The program was killed when the records were in the log, and knew no answer yet: their numbers
 * tell. */
TEST(a_batch_that_was_stored_is_recognised)
{
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t count = 0;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    assert_int_equal(kernel_write(&kernel, node, &info, "one\n", &count), 0);
    op_ask(79, false);
    struct fuse_req *request = request_new(&kernel);
    kernel.ops.write(request, node, "two\n", 4, 0, &info);
    assert_int_equal(request->answers, 0);
    ledger_freeze(kept_ledger(kernel.tree.kept));
    assert_int_equal(request_finish(request), 0);
    request_free(request);

    end_and_begin(&kernel, *state);

    assert_int_equal(kernel_write(&kernel, node, &info, "two\n", &count), 0);
    assert_int_equal(count, 4);
    op_ask(81, false);
    assert_int_equal(kernel_write(&kernel, node, &info, "three\n", &count), 0);
    kernel_release(&kernel, node, &info);
    expect_text(&kernel, "orders/0", "one\ntwo\nthree\n");
    end_last(&kernel);
    op_ask(0, false);
}

/* The store has only the two ends of a long read, and its first records are removed. */
TEST(a_read_of_a_whole_topic_that_is_asked_again_tears_no_record)
{
    enum { LINE = 1000, COUNT = 200, REMOVED = 100, FIRST_READ = 1500, READ = 64000 };
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
    char line[LINE + 1];
    begin_first(&kernel, *state);
    for (int i = 0; i < COUNT; i++) {
        (void)snprintf(line, sizeof line, "%0*d\n", LINE - 1, i);
        assert_int_equal(kernel_append(&kernel, "orders/0", line), 0);
    }
    assert_int_equal(kernel_path(&kernel, "orders/.all", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_RDONLY, &info), 0);
    for (int round = 0; round < 4; round++) {
        op_ask(round == 0 ? 77 : 79, round > 1);
        struct fuse_req *read = request_new(&kernel);
        kernel.ops.read(read, node, round == 0 ? FIRST_READ : READ, round == 0 ? 0 : FIRST_READ,
                        &info);
        assert_int_equal(request_finish(read), 0);
        assert_int_equal(read->count, round == 0 ? FIRST_READ : READ);
        long last = 0;
        for (size_t end = 2 * LINE - FIRST_READ; round > 0 && end <= READ; end += LINE) {
            assert_int_equal(read->bytes[end - 1], '\n');
            long number = strtol(read->bytes + end - 4, NULL, 10);
            assert_true(number == last + 1 || (number == REMOVED && last > 0 && last < REMOVED));
            last = number;
        }
        request_free(read);
        op_ask(0, false);
        if (round == 1) {
            assert_int_equal(kernel_append(&kernel, "orders/.ctl", "delete-before 0:100\n"), 0);
            simulated_executor_run_until_idle(kernel.broker->executor);
        }
        assert_true((last > REMOVED) == (round > 1));
        end_and_begin(&kernel, *state);
    }
    kernel_release(&kernel, node, &info);
    end_last(&kernel);
}

/* Inodes keep their numbers, and what is there no more says so. */
TEST(inodes_are_found_by_their_old_numbers)
{
    struct kernel kernel;
    fuse_ino_t orders, gone, again;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_mkdir(&kernel, "gone"), 0);
    assert_int_equal(kernel_path(&kernel, "orders", &orders), 0);
    assert_int_equal(kernel_path(&kernel, "gone", &gone), 0);
    int file = end(&kernel);
    begin(&kernel, *state, -1);
    ledger_settle(kept_ledger(kernel.tree.kept));
    assert_int_equal(kernel_rmdir(&kernel, "gone"), 0);
    end_last(&kernel);

    begin(&kernel, *state, file);
    assert_int_equal(kinds_resume(&kernel.tree), ERROR_NONE);
    ledger_settle(kept_ledger(kernel.tree.kept));

    assert_int_equal(kernel_path(&kernel, "orders", &again), 0);
    assert_true(again == orders);
    assert_int_equal(kernel_lookup(&kernel, orders, "0", &again), 0);
    kernel_forget(&kernel, again);
    assert_int_equal(kernel_lookup(&kernel, gone, "0", &again), ESTALE);
    assert_int_equal(kernel_lookup(&kernel, orders + 8, "0", &again), ESTALE); /* Never was one. */
    kernel_forget(&kernel, gone);
    kernel_forget(&kernel, orders);
    end_last(&kernel);
}

/* Only the answers were lost. */
TEST(what_was_made_and_removed_before_is_no_error)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_mkdir(&kernel, "orders"), EEXIST);
    assert_int_equal(kernel_rmdir(&kernel, "gone"), ENOENT);
    op_ask(77, true);
    assert_int_equal(kernel_mkdir(&kernel, "orders"), 0);
    assert_int_equal(kernel_mkdir(&kernel, "new"), 0);
    assert_int_equal(kernel_rmdir(&kernel, "gone"), 0);
    op_ask(0, false);
    assert_int_equal(kernel_mkdir(&kernel, "new"), EEXIST);
    end_last(&kernel);
}

/* Without memory the next program does not begin; the one after it finds all there is. */
TEST(memory_that_runs_out_loses_nothing)
{
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t count;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    assert_int_equal(kernel_write(&kernel, node, &info, "tw", &count), 0);
    bool fired = true;
    for (long at = 0; fired; at++) {
        assert_true(at < FAULTS_MAX);
        int file = end(&kernel);
        begin(&kernel, *state, dup(file));
        memory_fault_arm(at);
        (void)kinds_resume(&kernel.tree);
        fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        end_last(&kernel); /* It was not settled. */
        begin(&kernel, *state, file);
        assert_int_equal(kinds_resume(&kernel.tree), ERROR_NONE);
        ledger_settle(kept_ledger(kernel.tree.kept));
    }
    assert_int_equal(kernel_write(&kernel, node, &info, "o\n", &count), 0);
    kernel_release(&kernel, node, &info);
    expect_text(&kernel, "orders/0", "two\n");
    end_last(&kernel);
}

/* ---- a restart at every step of a call ---- */

enum { PARTITIONS = 3, LINES = 40, TEXT_BYTES = 8192, STEPS_MAX = 1000 };

enum call_kind { CALL_WRITE, CALL_FSYNC, CALL_RELEASE };

struct trial {
    struct kernel kernel;
    char topic[16];
    fuse_ino_t node;
    struct fuse_file_info info;
    enum call_kind call;
    char text[TEXT_BYTES]; /* For CALL_WRITE. */
    uint64_t request;
    int steps_left;
    bool raises_limit; /* The next program allows larger batches. */
};

static void trial_open(struct trial *t, const char *name)
{
    char path[64];
    (void)snprintf(t->topic, sizeof t->topic, "t%d", (int)++t->request);
    if (t->raises_limit)
        fixture_set(t->kernel.broker, "message.max.bytes", "100");
    fixture_topic(t->kernel.broker, t->topic, PARTITIONS);
    (void)snprintf(path, sizeof path, "%s/%s", t->topic, name);
    assert_int_equal(kernel_path(&t->kernel, path, &t->node), 0);
    assert_int_equal(kernel_open(&t->kernel, t->node, O_WRONLY | O_APPEND, &t->info), 0);
}

static int trial_write(struct trial *t, const char *text)
{
    size_t count;
    op_ask(++t->request, false);
    return kernel_write(&t->kernel, t->node, &t->info, text, &count);
}

static struct fuse_req *call_begin(struct trial *t, bool is_again)
{
    struct fuse_req *request = request_new(&t->kernel);
    t->request += !is_again;
    op_ask(t->request, is_again);
    if (t->call == CALL_WRITE)
        t->kernel.ops.write(request, t->node, t->text, strlen(t->text), 0, &t->info);
    else if (t->call == CALL_FSYNC)
        t->kernel.ops.fsync(request, t->node, 0, &t->info);
    else
        t->kernel.ops.release(request, t->node, &t->info);
    op_ask(0, false);
    return request;
}

static bool is_time_to_kill(void *context)
{
    struct trial *t = context;
    return list_empty(&t->kernel.tree.parked) || t->steps_left-- <= 0;
}

/* Kills the program `steps` steps into the call, and loses the answer. True: the call was over. */
static bool call_and_kill(struct trial *t, bool is_again, int steps)
{
    struct broker_fixture *f = t->kernel.broker;
    struct fuse_req *request = call_begin(t, is_again);
    t->steps_left = steps;
    assert_true(simulated_executor_run_until(f->executor, is_time_to_kill, t, 10000));
    bool was_over = list_empty(&t->kernel.tree.parked);
    if (t->raises_limit)
        fixture_set(f, "message.max.bytes", "200");
    end_and_begin(&t->kernel, f);
    request_free(request);
    return was_over;
}

static int call_again(struct trial *t)
{
    struct fuse_req *request = call_begin(t, true);
    int error = request_finish(request);
    if (error == 0 && t->call == CALL_WRITE)
        assert_int_equal(request->count, strlen(t->text));
    request_free(request);
    return error;
}

/* The values are line-0 and so on: each once, and rising within a partition. */
static void expect_lines(struct trial *t, int count)
{
    char path[64], text[TEXT_BYTES];
    int seen[LINES] = {0};
    simulated_executor_run_until_idle(t->kernel.broker->executor);
    for (int i = 0; i < PARTITIONS; i++) {
        long last = -1;
        (void)snprintf(path, sizeof path, "%s/%d", t->topic, i);
        assert_int_equal(kernel_cat(&t->kernel, path, text, sizeof text), 0);
        for (const char *at = text; *at != '\0'; at = strchr(at, '\n') + 1) {
            assert_memory_equal(at, "line-", 5);
            long number = strtol(at + 5, NULL, 10);
            assert_in_range(number, last + 1, count - 1);
            seen[number]++;
            last = number;
        }
    }
    for (int i = 0; i < count; i++)
        assert_int_equal(seen[i], 1);
}

/* Two restarts, the second while the first is still sending the call's batches again. */
static void sweep(struct trial *t, const char *name, const char *tail)
{
    bool was_over = false;
    for (int steps = 0; !was_over; steps++) {
        assert_true(steps < STEPS_MAX);
        trial_open(t, name);
        if (tail != NULL)
            assert_int_equal(trial_write(t, tail), 0);
        was_over = call_and_kill(t, false, steps);
        (void)call_and_kill(t, true, steps % 7);
        assert_int_equal(call_again(t), 0);
        if (t->call != CALL_RELEASE)
            kernel_release(&t->kernel, t->node, &t->info);
        expect_lines(t, t->call == CALL_WRITE ? LINES : 1);
        assert_int_equal(kernel_rmdir(&t->kernel, t->topic), 0);
    }
}

/* Each partition gets more batches than its leader remembers. Every third line has no key. */
TEST(a_write_is_stored_once_wherever_it_is_cut)
{
    static const char *const names[] = {"1", ".all", ".kv/2", ".kv/all"};
    struct trial t = {.call = CALL_WRITE};
    begin_first(&t.kernel, *state);
    for (size_t n = 0; n < sizeof names / sizeof *names; n++) {
        size_t size = 0;
        for (int i = 0; i < LINES; i++) {
            char key[16] = "\\N\t";
            if (i % 3 != 0)
                (void)snprintf(key, sizeof key, "k%d\t", i);
            size += (size_t)snprintf(t.text + size, sizeof t.text - size, "%sline-%d\n",
                                     strstr(names[n], "kv") != NULL ? key : "", i);
        }
        t.raises_limit = n % 2 == 1;
        fixture_set(*state, "message.max.bytes", "100");
        sweep(&t, names[n], NULL);
    }
    end_last(&t.kernel);
}

TEST(a_tail_is_stored_once_wherever_it_is_cut)
{
    static const struct {
        const char *name, *tail;
    } files[] = {{"1", "line-0"},          {".all", "line-0"},    {".kv/all", "\\N\tline-0"},
                 {".kv/all", "k\tline-0"}, {".blob/2", "line-0"}, {".blob/all", "line-0"}};
    struct trial t = {0};
    begin_first(&t.kernel, *state);
    for (size_t n = 0; n < sizeof files / sizeof *files; n++) {
        for (t.call = CALL_FSYNC; t.call <= CALL_RELEASE; t.call++)
            sweep(&t, files[n].name, files[n].tail);
    }
    end_last(&t.kernel);
}

/* The refused line has left the file's state, so a second run of the call would succeed. */
TEST(a_failure_whose_answer_was_lost_is_repeated)
{
    struct trial t = {.call = CALL_FSYNC};
    begin_first(&t.kernel, *state);
    trial_open(&t, ".json/0");
    assert_int_equal(trial_write(&t, "{\"payload\":"), 0);
    assert_true(call_and_kill(&t, false, STEPS_MAX));
    assert_int_equal(call_again(&t), EBADMSG);
    kernel_release(&t.kernel, t.node, &t.info);
    expect_lines(&t, 0);

    t.call = CALL_WRITE;
    trial_open(&t, ".kv/all");
    assert_int_equal(trial_write(&t, "k\tbegun"), 0);
    (void)snprintf(t.text, sizeof t.text, "\tline-0\n");
    assert_true(call_and_kill(&t, false, STEPS_MAX));
    assert_int_equal(call_again(&t), EBADMSG);
    kernel_release(&t.kernel, t.node, &t.info);
    expect_lines(&t, 0);
    end_last(&t.kernel);
}

static bool is_durable(struct trial *t, int32_t index)
{
    struct partition_offsets offsets;
    bool durable = false;
    struct partition *partition =
        partition_table_find(t->kernel.broker->broker.partitions, slice_of(t->topic), index);
    if (!partition_has_log(partition))
        return true;
    assert_int_equal(partition_offsets(partition, &offsets), ERROR_NONE);
    assert_int_equal(partition_is_durable(partition, offsets.log_end_offset, &durable), ERROR_NONE);
    return durable;
}

TEST(fsync_covers_the_partitions_written_before_a_restart)
{
    struct trial t = {0};
    begin_first(&t.kernel, *state);
    fixture_set(*state, "topicfs.durability", "replicated");
    trial_open(&t, ".all");
    assert_int_equal(trial_write(&t, "line-0\n"), 0);
    int file = end(&t.kernel);
    begin(&t.kernel, *state, file);
    assert_int_equal(kinds_resume(&t.kernel.tree), ERROR_NONE);
    kinds_settle(&t.kernel.tree);
    assert_false(is_durable(&t, 0) && is_durable(&t, 1) && is_durable(&t, 2));
    assert_int_equal(kernel_fsync(&t.kernel, t.node, &t.info), 0);
    assert_true(is_durable(&t, 0) && is_durable(&t, 1) && is_durable(&t, 2));
    op_ask(0, false);
    end_last(&t.kernel);
}

#define TX_RECORD "{\"topic\":\"orders\",\"payload\":\"a\"}\n"

enum tx_ending { BY_ONE_WRITE, BY_COMMIT, BY_FSYNC, BY_RELEASE, TX_ENDINGS };

/* Makes the request that ends the transaction, always with the same number. */
static struct fuse_req *tx_commit(struct kernel *kernel, fuse_ino_t node,
                                  struct fuse_file_info *info, enum tx_ending ending, bool is_again)
{
    const char *text = ending == BY_ONE_WRITE ? TX_RECORD "commit\n" : "commit\n";
    struct fuse_req *request = request_new(kernel);
    op_ask(77, is_again);
    if (ending == BY_RELEASE)
        kernel->ops.release(request, node, info);
    else if (ending == BY_FSYNC)
        kernel->ops.fsync(request, node, 0, info);
    else
        kernel->ops.write(request, node, text, strlen(text), 0, info);
    op_ask(0, false);
    return request;
}

/* The program ends after so many steps of a commit. False: the commit took fewer. */
static bool tx_commit_across(struct kernel *kernel, struct broker_fixture *f, enum tx_ending ending,
                             int steps)
{
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t count;
    assert_int_equal(kernel_path(kernel, ".tx", &node), 0);
    assert_int_equal(kernel_open(kernel, node, O_WRONLY, &info), 0);
    if (ending != BY_ONE_WRITE) {
        const char *text = ending == BY_COMMIT ? TX_RECORD : TX_RECORD "commit";
        assert_int_equal(kernel_write(kernel, node, &info, text, &count), 0);
    }
    struct fuse_req *request = tx_commit(kernel, node, &info, ending, false);
    for (; steps > 0 && !list_empty(&kernel->tree.parked); steps--)
        assert_true(simulated_executor_step(f->executor));
    end_and_begin(kernel, f);
    if (steps % 2 == 1) /* The next program may end too before it is asked. */
        end_and_begin(kernel, f);
    request_free(request);
    if (ending != BY_RELEASE) {
        request = tx_commit(kernel, node, &info, ending, true);
        assert_int_equal(request_finish(request), 0);
        assert_int_equal(request->count, ending == BY_FSYNC    ? 0
                                         : ending == BY_COMMIT ? strlen("commit\n")
                                                               : strlen(TX_RECORD "commit\n"));
        request_free(request);
        kernel_release(kernel, node, &info);
    }
    return steps < 2;
}

TEST(a_commit_takes_effect_once_wherever_the_program_ends)
{
    struct kernel kernel;
    char expected[1000] = "";
    size_t size = 0;
    fixture_raise_level(*state);
    begin_first(&kernel, *state);
    for (enum tx_ending ending = 0; ending < TX_ENDINGS; ending++) {
        bool goes_on = true;
        for (int steps = 0; goes_on; steps++) {
            goes_on = tx_commit_across(&kernel, *state, ending, steps);
            assert_true(size + 2 < sizeof expected);
            expected[size++] = 'a';
            expected[size++] = '\n';
            expect_text(&kernel, "orders/0", expected);
        }
    }
    end_last(&kernel);
}

/* The kernel drops an inode and looks its name up again. The look-up is answered first. */
TEST(a_late_forget_spares_a_newer_look_up)
{
    struct kernel kernel;
    fuse_ino_t node, again;
    begin_first(&kernel, *state);
    for (int i = 0; i < 2; i++)
        assert_int_equal(kernel_path(&kernel, "orders", &node), 0);
    end_and_begin(&kernel, *state);
    assert_int_equal(kernel_path(&kernel, "orders", &again), 0);
    assert_int_equal(again, node);
    struct fuse_req *request = request_new(&kernel);
    kernel.ops.forget(request, node, 2);
    request_free(request);
    assert_int_equal(kernel_lookup(&kernel, node, "0", &again), 0);
    kernel_forget(&kernel, again);
    end_last(&kernel);
}
