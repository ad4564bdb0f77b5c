/* SPDX-License-Identifier: Apache-2.0 */
/* Whether node 1, which lacks authorizer.class.name, enforces the access rules. */
#include "handle/security/enforcement.h"

#include "handle/broker_fixture.h"

#include <cmocka.h>

enum { OTHER = 2 };

static void note_store(struct broker_fixture *f, int32_t node_id, enum enforcement_stance stance,
                       bool is_first)
{
    char name[ENFORCEMENT_NAME_BYTES];
    struct catalog_command command = enforcement_note_command(
        node_id, (struct enforcement_note){.stance = stance, .is_first = is_first}, name);
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
}

static void test_the_notes_decide_whether_another_node_holds_this_one(void **state)
{
    static const struct {
        enum enforcement_stance own, other;
        bool is_new, other_is_first, holds;
    } cases[] = {
        {ENFORCEMENT_ON, ENFORCEMENT_ON, .holds = true},
        {ENFORCEMENT_ON, ENFORCEMENT_OFF, .holds = true},
        {ENFORCEMENT_ON, ENFORCEMENT_HELD, .holds = false},
        {ENFORCEMENT_HELD, ENFORCEMENT_OFF, .holds = true},
        {ENFORCEMENT_HELD, ENFORCEMENT_HELD, .holds = false},
        {ENFORCEMENT_HELD, ENFORCEMENT_UNSET, .holds = false},
        {ENFORCEMENT_OFF, ENFORCEMENT_ON, .holds = true},
        {ENFORCEMENT_OFF, ENFORCEMENT_HELD, .holds = true},
        {ENFORCEMENT_OFF, ENFORCEMENT_OFF, .holds = false},
        {ENFORCEMENT_UNKNOWN, ENFORCEMENT_ON, .is_new = true, .holds = true},
        {ENFORCEMENT_UNKNOWN, ENFORCEMENT_HELD, .is_new = true, .holds = true},
        {ENFORCEMENT_UNKNOWN, ENFORCEMENT_OFF, .is_new = true, .holds = false},
        {ENFORCEMENT_UNKNOWN, ENFORCEMENT_ON, .holds = false},
        {ENFORCEMENT_UNSET, ENFORCEMENT_ON, .holds = false},
        {ENFORCEMENT_UNSET, ENFORCEMENT_ON, .other_is_first = true, .holds = true},
        {ENFORCEMENT_UNSET, ENFORCEMENT_OFF, .other_is_first = true, .holds = false},
    };
    struct broker_fixture *f = *state;
    fixture_add_node(f, OTHER);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        note_store(f, 1, cases[i].own, false);
        note_store(f, OTHER, cases[i].other, cases[i].other_is_first);
        if (enforcement_holder(&f->broker, cases[i].is_new) != (cases[i].holds ? OTHER : -1))
            fail_msg("case %zu", i);
    }
}

static void test_a_node_without_a_majority_does_not_trust_old_notes_of_others(void **state)
{
    struct broker_fixture *f = *state;
    f->broker.static_config = f->config;
    f->broker.only_reads = true;
    fixture_add_node(f, OTHER);
    note_store(f, OTHER, ENFORCEMENT_UNSET, false);

    note_store(f, 1, ENFORCEMENT_UNSET, false);
    assert_false(enforcement_is_on(&f->broker));
    note_store(f, 1, ENFORCEMENT_ON, false);
    assert_true(enforcement_is_on(&f->broker));
}

static void join_at(struct broker_fixture *f, int64_t wall_clock_ms)
{
    struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                      .node = {.id = OTHER, .host = "b", .port = 1, .fenced = true},
                                      .wall_clock_ms = wall_clock_ms};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
}

static void test_only_a_topic_from_before_the_joining_shows_use(void **state)
{
    struct broker_fixture *f = *state;
    struct broker joiner = f->broker;
    joiner.node_id = OTHER;
    note_store(f, 1, ENFORCEMENT_UNSET, true);
    simulated_executor_skew(f->executor, 60000);
    int64_t created_ms = fixture_topic(f, "early", 1)->created_ms;
    assert_false(enforcement_cluster_was_new(&joiner));

    join_at(f, created_ms + 1);
    assert_false(enforcement_cluster_was_new(&joiner));
    join_at(f, created_ms - 1);
    assert_true(enforcement_cluster_was_new(&joiner));

    simulated_executor_skew(f->executor, 0); /* The topic's time was wrong. */
    assert_false(enforcement_cluster_was_new(&joiner));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_BROKER(test_the_notes_decide_whether_another_node_holds_this_one),
        WITH_BROKER(test_a_node_without_a_majority_does_not_trust_old_notes_of_others),
        WITH_BROKER(test_only_a_topic_from_before_the_joining_shows_use),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
