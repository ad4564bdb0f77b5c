/* SPDX-License-Identifier: Apache-2.0 */
/* What `.cluster/token` and `.health` say at each stage of a change of the token. */
#include "health/token_change.h"

#include "handle/broker_fixture.h"
#include "handle/cluster/cluster_view.h"
#include "health/lines_text.h"
#include "tests/test.h"

static const struct token_ids old = {1, 0}, both = {2, 1}, new = {2, 0}, another = {3, 1};

/* Node 1 is this one. */
static void tokens_set(struct broker_fixture *f, struct token_ids first, struct token_ids second)
{
    struct cluster_node_report report = {.disk_total_bytes = -1, .tokens = second};
    f->broker.tokens = first;
    f->broker.retiring_since_ms = executor_wall_clock_ms(f->broker.executor);
    cluster_view_report(f->broker.cluster_view, 2, &report);
}

/* `health` NULL: no line. */
static void expect(struct broker_fixture *f, const char *rows, const char *health)
{
    static const char header[] = "node\ttoken\tnext\n";
    struct text table = {0}, lines = {0};
    token_change_write(&table, &f->broker);
    assert_memory_equal(table.bytes, header, sizeof header - 1);
    assert_string_equal(table.bytes + sizeof header - 1, rows);
    lines_text(token_change_health, &lines, &f->broker);
    if (health == NULL)
        assert_int_equal(lines.size, 0);
    else
        assert_true(lines.size > 0 && strstr(lines.bytes, health) != NULL);
    text_done(&table);
    text_done(&lines);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(an_orderly_change_is_shown_and_healthy)
{
    struct broker_fixture *f = *state;
    expect(f, "", NULL);
    fixture_add_node(f, 2);
    tokens_set(f, old, old);
    expect(f, "1\tcurrent\t-\n2\tcurrent\t-\n", NULL);
    tokens_set(f, old, both);
    expect(f, "1\told\tgive it the new token and restart it\n2\tboth\twait for the other nodes\n",
           NULL);
    tokens_set(f, both, new);
    expect(f, "1\tboth\tretire the old token and restart it\n2\tnew\t-\n", NULL);
    tokens_set(f, new, new);
    expect(f, "1\tcurrent\t-\n2\tcurrent\t-\n", NULL);
}

TEST(a_node_that_is_down_or_of_an_older_release_is_waited_for)
{
    static const char rows[] =
        "1\tboth\twait for the other nodes\n2\tunknown\tstart, upgrade or remove it\n";
    struct broker_fixture *f = *state;
    fixture_add_node(f, 2);
    tokens_set(f, both, (struct token_ids){0});
    expect(f, rows, NULL);
    tokens_set(f, both, both);
    fixture_fence(f, 2, true);
    expect(f, rows, NULL);
}

TEST(mistakes_are_in_health)
{
    struct broker_fixture *f = *state;
    fixture_add_node(f, 2);
    tokens_set(f, both, another);
    expect(f,
           "1\tboth\twait for the other nodes\n2\tdifferent\tgive all nodes the same token files\n",
           "nodes 1 and 2 have different tokens");

    tokens_set(f, both, new);
    f->broker.retiring_since_ms -= (int64_t)24 * 3600 * 1000;
    expect(f, "1\tboth\tretire the old token and restart it\n2\tnew\t-\n",
           "node 1 accepts the retiring token since");

    struct cluster_node_report third = {.disk_total_bytes = -1, .tokens = old};
    fixture_add_node(f, 3);
    cluster_view_report(f->broker.cluster_view, 3, &third);
    tokens_set(f, both, new);
    expect(f,
           "1\tboth\twait for the other nodes\n2\tnew\t-\n3\told\tgive it the new token and "
           "restart it\n",
           "node 2 retired the old token too early, and node 3 cannot reach it");
}
