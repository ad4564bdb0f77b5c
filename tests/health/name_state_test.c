/* SPDX-License-Identifier: Apache-2.0 */
/* When a name that fails is listed, and when it turns "ok" off. */
#include "base/name_server.h"

#include "base/host_names.h"
#include "handle/broker_fixture.h"
#include "health/lines_text.h"
#include "tests/test.h"

#include <stdatomic.h>
#include <time.h>

static atomic_long skipped_s;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
int __real_clock_gettime(clockid_t clock, struct timespec *ret_time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *ret_time);

int __wrap_clock_gettime(clockid_t clock, struct timespec *ret_time)
{
    int status = __real_clock_gettime(clock, ret_time);
    ret_time->tv_sec += skipped_s;
    return status;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* A NULL `part`: no name is listed. */
static void expect(struct broker_fixture *f, bool is_ok, const char *part)
{
    struct text text = {0};
    health_write(&text, &f->broker, HEALTH_PARTITIONS_MAX);
    assert_int_equal(strncmp(text.bytes, "ok\n", 3) == 0, is_ok);
    if (part == NULL ? strstr(text.bytes, "name trouble") != NULL
                     : strstr(text.bytes, part) == NULL)
        fail_msg("%s", text.bytes);
    text_done(&text);
}

static void answer(const char *host, const char *address)
{
    name_set(host, address);
    name_settle(host, HOST_USABLE);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_name_is_listed_while_it_is_needed)
{
    answer("bucket.test", "127.0.0.2");
    answer("bucket.test", NAME_FAILS);
    expect(*state, true, NULL);
    skipped_s += 10;
    expect(*state, true, "name trouble: bucket.test does not resolve on node 1 since ");
    expect(*state, true, "its last address was 127.0.0.2; ");
    skipped_s += 4000;
    expect(*state, true, NULL);
    answer("bucket.test", NAME_FAILS);
    expect(*state, true, "bucket.test does not resolve");
    answer("bucket.test", "127.0.0.2");
    expect(*state, true, NULL);
}

TEST(a_nodes_name_becomes_a_fault)
{
    struct broker_fixture *f = *state;
    struct host_question question = {0};
    struct host_answer found;
    fixture_add_node(f, 2);
    struct catalog_node *node =
        (struct catalog_node *)(uintptr_t)catalog_node_find(f->broker.catalog, 2);
    memcpy(node->host, "node2.test", sizeof "node2.test");
    answer("node2.test", NAME_IS_GONE);
    skipped_s += 1000;
    expect(f, true, "node2.test (node 2) does not resolve");
    skipped_s += 3000;
    expect(f, false, "node2.test (node 2) does not resolve");
    answer("node2.test", "127.0.0.2");
    expect(f, true, NULL);

    answer("node2.test", "127.0.0.3");
    assert_int_equal(host_ask(&question, "127.0.0.2", HOST_USABLE), ERROR_NONE);
    assert_true(host_answer_get(&question, &found));
    question = (struct host_question){0};
    assert_int_equal(host_ask(&question, "node2.test", HOST_USABLE), ERROR_NONE);
    host_proved(&question, &found.addresses[0], true);
    host_question_end(&question);
    skipped_s += 10;
    expect(f, true, "node2.test (node 2) resolves to a wrong address");
    answer("node2.test", "127.0.0.2");
    expect(f, true, NULL);
}
