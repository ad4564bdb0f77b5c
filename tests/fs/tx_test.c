/* SPDX-License-Identifier: Apache-2.0 */
/* `.tx` on a node that leads nothing: whole transactions or nothing of them, whatever becomes of
 * its requests, of its writer and of its lines. */
#include "base/memory.h"
#include "elsewhere_fixture.h"
#include "group/group.h"
#include "tests/test.h"
#include "transaction/transaction.h"
#include "wire/api_end_txn.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_produce.h"
#include "wire/api_txn_offset_commit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

enum { TEXT_BYTES = 1 << 16 };

#define RECORD(partition, value)                                                                   \
    "{\"topic\":\"orders\",\"partition\":" #partition ",\"payload\":\"" value "\"}\n"
#define OFFSET(offset)                                                                             \
    "{\"group\":\"billing\",\"topic\":\"orders\",\"partition\":0,\"offset\":" #offset "}\n"

struct script {
    struct elsewhere e;
    fuse_ino_t node;
    struct fuse_file_info info;
    off_t position; /* Of reads, as the kernel moves it. */
};

static void open_again(struct script *w)
{
    w->position = 0;
    assert_int_equal(kernel_path(&w->e.kernel, ".tx", &w->node), 0);
    assert_int_equal(kernel_open(&w->e.kernel, w->node, O_RDWR | O_TRUNC, &w->info), 0);
}

static void close_it(struct script *w)
{
    kernel_release(&w->e.kernel, w->node, &w->info);
    kernel_forget(&w->e.kernel, w->node);
}

static void begin(struct script *w, void *broker)
{
    fixture_raise_level(broker);
    assert_true(group_coordinator_change_over(((struct broker_fixture *)broker)->broker.groups));
    fixture_topic(broker, "__consumer_offsets", 3);
    fixture_topic(broker, "orders", 2);
    elsewhere_start(&w->e, broker, "timeo=5");
    open_again(w);
}

static void end(struct script *w)
{
    close_it(w);
    simulated_executor_run_for(w->e.far->executor, 5000); /* Its reader leaves the group. */
    elsewhere_end(&w->e);
}

/* What write(2) says: 0 when all of it was taken. */
static int tell(struct script *w, const char *text)
{
    size_t count = 0;
    int error = kernel_write(&w->e.kernel, w->node, &w->info, text, &count);
    assert_int_equal(count, error == 0 ? strlen(text) : 0);
    return error;
}

static void assert_file(struct script *w, const char *path, const char *expected)
{
    static char text[TEXT_BYTES];
    int error = kernel_cat(&w->e.kernel, path, text, sizeof text);
    if (error == ENOENT) /* A group that has committed nothing. */
        text[0] = '\0';
    assert_true(error == 0 || error == ENOENT);
    assert_string_equal(text, expected);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_commit_shows_all_at_once)
{
    struct script w;
    begin(&w, *state);
    assert_int_equal(tell(&w, RECORD(0, "a") RECORD(1, "b") OFFSET(7)), 0);
    assert_int_equal(tell(&w, RECORD(0, "c")), 0);
    assert_file(&w, "orders/0", "");
    assert_file(&w, "orders/1", "");
    assert_file(&w, ".groups/billing/orders/0", "");
    assert_int_equal(tell(&w, "commit\n"), 0);
    assert_file(&w, "orders/0", "a\nc\n");
    assert_file(&w, "orders/1", "b\n");
    assert_file(&w, ".groups/billing/orders/0", "7\n");
    assert_int_equal(tell(&w, RECORD(0, "next") OFFSET(8) "commit\n"), 0);
    assert_file(&w, "orders/0", "a\nc\nnext\n");
    assert_file(&w, ".groups/billing/orders/0", "8\n");
    assert_int_equal(tell(&w, "commit\n"), 0); /* Of nothing. */
    end(&w);
}

TEST(what_is_not_committed_is_never_seen)
{
    struct script w;
    begin(&w, *state);
    assert_int_equal(tell(&w, RECORD(0, "aborted") OFFSET(7)), 0);
    assert_int_equal(tell(&w, "abort\n"), 0);
    assert_int_equal(tell(&w, RECORD(0, "closed") OFFSET(8)), 0);
    close_it(&w);
    open_again(&w);
    assert_int_equal(tell(&w, RECORD(0, "good") "commit\n"), 0);
    assert_file(&w, "orders/0", "good\n");
    assert_file(&w, ".groups/billing/orders/0", "");
    end(&w);
}

/* A script that does not look at what its writes say commits no half. */
TEST(after_a_wrong_line_all_is_refused_up_to_the_end)
{
    struct script w;
    begin(&w, *state);
    assert_int_equal(tell(&w, RECORD(0, "half")), 0);
    assert_int_equal(tell(&w, "{\"topic\":\"orders\",\"paylod\":\"a\"}\n"), EBADMSG);
    assert_int_equal(tell(&w, RECORD(0, "other half")), EBADMSG);
    assert_int_equal(tell(&w, "commit\n"), EBADMSG);
    assert_int_equal(tell(&w, RECORD(0, "one") "commit\n"), 0);
    assert_int_equal(tell(&w, "nonsense\n"), EBADMSG);
    assert_int_equal(tell(&w, "abort\n"), 0);
    assert_int_equal(tell(&w, RECORD(0, "two") "commit\n"), 0);
    assert_int_equal(tell(&w, RECORD(0, "half") "nonsense\ncommit\n"), EBADMSG);
    assert_int_equal(tell(&w, RECORD(0, "three") "commit\n"), 0);
    assert_int_equal(tell(&w, RECORD(2, "nowhere") "commit\n"), ENOENT);
    assert_file(&w, "orders/0", "one\ntwo\nthree\n");
    end(&w);
}

/* Each request is carried out and its answer lost, three times over. */
TEST(lost_answers_repeat_nothing)
{
    static const int16_t keys[] = {API_INIT_PRODUCER_ID, API_PRODUCE, API_TXN_OFFSET_COMMIT,
                                   API_END_TXN};
    struct script w;
    begin(&w, *state);
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        close_it(&w);
        open_again(&w);
        w.e.losing = keys[i];
        w.e.lose_count = 3;
        assert_int_equal(tell(&w, RECORD(1, "a") OFFSET(7) "commit\n"), 0);
        assert_int_equal(w.e.lose_count, 0);
    }
    assert_file(&w, "orders/1", "a\na\na\na\n");
    end(&w);
}

/* Each step finds nobody until its time is over. */
TEST(a_step_that_fails_aborts)
{
    struct script w;
    begin(&w, *state);
    static const char *const lines[] = {RECORD(0, "a"), OFFSET(7)};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        assert_int_equal(tell(&w, RECORD(0, "half")), 0);
        w.e.mode = CALLS_REFUSED;
        assert_int_equal(tell(&w, lines[i]), ETIMEDOUT);
        w.e.mode = CALLS_WORK;
        assert_int_equal(tell(&w, "commit\n"), ETIMEDOUT);
    }
    assert_int_equal(tell(&w, RECORD(0, "half")), 0);
    w.e.mode = CALLS_REFUSED;
    assert_int_equal(tell(&w, "commit\n"), ETIMEDOUT);
    w.e.mode = CALLS_WORK;
    assert_int_equal(tell(&w, RECORD(0, "whole") "commit\n"), 0);
    assert_file(&w, "orders/0", "whole\n");
    end(&w);
}

TEST(a_commit_without_an_answer_may_be_stored)
{
    struct script w;
    static char errors[TEXT_BYTES];
    begin(&w, *state);
    for (int is_sent = 0; is_sent <= 1; is_sent++) {
        assert_int_equal(tell(&w, RECORD(0, "a")), 0);
        w.e.mode = is_sent ? CALLS_LOSE_ANSWERS : CALLS_REFUSED;
        assert_int_equal(tell(&w, "commit\n"), ETIMEDOUT);
        w.e.mode = CALLS_WORK;
        assert_int_equal(kernel_cat(&w.e.kernel, ".errors", errors, sizeof errors), 0);
        assert_int_equal(strstr(errors, "may be stored") != NULL, is_sent);
    }
    assert_file(&w, "orders/0", "a\n");
    end(&w);
}

TEST(a_transaction_has_a_minute)
{
    struct script w;
    begin(&w, *state);
    assert_int_equal(tell(&w, RECORD(0, "slow")), 0);
    simulated_executor_run_for(w.e.far->executor, 80000);
    assert_int_equal(tell(&w, RECORD(0, "too late") "commit\n"), EIO);
    assert_int_equal(tell(&w, RECORD(0, "slow")), 0);
    simulated_executor_run_for(w.e.far->executor, 80000);
    assert_int_equal(tell(&w, "commit\n"), EIO);
    assert_int_equal(tell(&w, RECORD(0, "quick") "commit\n"), 0);
    assert_file(&w, "orders/0", "quick\n");
    end(&w);
}

/* Its writer is killed while the leader does not answer. */
TEST(an_interrupted_write_aborts)
{
    struct script w;
    begin(&w, *state);
    assert_int_equal(tell(&w, RECORD(0, "half")), 0);
    w.e.mode = CALLS_HANG;
    struct fuse_req *request = request_new(&w.e.kernel);
    const char *text = RECORD(0, "other half") "commit\n";
    w.e.kernel.ops.write(request, w.node, text, strlen(text), 0, &w.info);
    simulated_executor_run_for(w.e.far->executor, 100);
    assert_int_equal(request->answers, 0);
    assert_non_null(request->interrupted);
    request->interrupted(request, request->context);
    assert_int_equal(request_finish(request), EINTR);
    request_free(request);
    w.e.mode = CALLS_WORK;
    assert_int_equal(tell(&w, RECORD(0, "whole") "commit\n"), 0);
    assert_file(&w, "orders/0", "whole\n");
    end(&w);
}

/* The next record that the file gives: whether its line says so. */
static void assert_read(struct script *w, const char *place)
{
    struct fuse_req *request = request_new(&w->e.kernel);
    w->info.lock_owner = 1; /* As for read(2): a stream refuses the page cache. */
    w->e.kernel.ops.read(request, w->node, 4096, w->position, &w->info);
    assert_int_equal(request_finish(request), 0);
    w->position += (off_t)request->count;
    char line[4097] = "";
    memcpy(line, request->bytes, request->count);
    assert_non_null(strstr(line, place));
    request_free(request);
}

#define RESULT(value) "{\"topic\":\"results\",\"payload\":\"" value "\"}\n"
#define FIRST "\"partition\":0,\"offset\":0,"
#define SECOND "\"partition\":0,\"offset\":1,"
#define THIRD "\"partition\":0,\"offset\":2,"

/* Records are given until a transaction that was written after them is committed. */
TEST(what_was_read_is_committed_with_what_was_written)
{
    struct script w;
    begin(&w, *state);
    fixture_topic(*state, "results", 1);
    fixture_append(*state, "orders", 0, 4, -1);
    assert_int_equal(tell(&w, "{\"group\":\"billing\",\"topic\":\"orders\"}\n"), 0);
    assert_read(&w, FIRST);
    assert_int_equal(tell(&w, RESULT("first")), 0);
    assert_file(&w, ".groups/billing/orders/0", "");
    assert_int_equal(tell(&w, "commit\n"), 0);
    assert_file(&w, ".groups/billing/orders/0", "1\n");
    assert_read(&w, SECOND);
    assert_read(&w, THIRD);
    assert_int_equal(tell(&w, RESULT("half")), 0);
    assert_int_equal(tell(&w, "abort\n"), 0);
    assert_read(&w, SECOND);
    assert_int_equal(tell(&w, "nonsense\n"), EBADMSG);
    assert_int_equal(tell(&w, "commit\n"), EBADMSG);
    assert_read(&w, SECOND);
    close_it(&w);
    open_again(&w);
    assert_int_equal(tell(&w, "{\"group\":\"billing\",\"topic\":\"orders\"}\n"), 0);
    assert_read(&w, SECOND);
    assert_read(&w, THIRD);
    assert_int_equal(tell(&w, RESULT("second and third") "commit\n"), 0);
    assert_file(&w, ".groups/billing/orders/0", "3\n");
    assert_file(&w, "results/0", "first\nsecond and third\n");
    end(&w);
}

/* With each allocation refused in turn a transaction is whole, or not there and said to be so. */
TEST(without_memory_no_half_is_committed)
{
    struct script w;
    static char expected[TEXT_BYTES];
    size_t size = 0;
    bool fired = true;
    begin(&w, *state);
    for (long at = 0; fired; at++) {
        memory_fault_arm(at);
        int error = tell(&w, RECORD(0, "a") RECORD(1, "a") OFFSET(1) "commit\n");
        fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        assert_true(error == 0 ||
                    (fired && (error == ENOMEM || error == EIO || error == ETIMEDOUT)));
        if (error == 0)
            size += (size_t)snprintf(expected + size, sizeof expected - size, "a\n");
    }
    assert_file(&w, "orders/0", expected);
    assert_file(&w, "orders/1", expected);
    end(&w);
}

static void count_one(void *context, const struct transaction_view *view)
{
    (void)view;
    ++*(int *)context;
}

TEST(files_opened_in_turn_have_one_id)
{
    struct script w;
    int count = 0;
    begin(&w, *state);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(tell(&w, RECORD(0, "a") "commit\n"), 0);
        close_it(&w);
        open_again(&w);
    }
    transaction_each(w.e.far->broker.transactions, count_one, &count);
    assert_int_equal(count, 1);
    end(&w);
}
