/* SPDX-License-Identifier: Apache-2.0 */
/* Whether node 1, which lacks authorizer.class.name, enforces the access rules. */
#include "handle/security/enforcement.h"

#include "handle/broker_fixture.h"
#include "tests/test.h"

enum { OTHER = 2 };

static void note_store(struct broker_fixture *f, int32_t node_id, enum enforcement_stance stance,
                       bool is_first)
{
    char name[ENFORCEMENT_NAME_BYTES];
    struct catalog_command command = enforcement_note_command(
        node_id, (struct enforcement_note){.stance = stance, .is_first = is_first}, name);
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(test_the_notes_decide_whether_another_node_holds_this_one)
{
    static const struct {
        enum enforcement_stance own, other;
        bool is_new, other_is_first, holds;
    } cases[] = {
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

TEST(test_a_node_without_a_majority_does_not_trust_old_notes_of_others)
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

TEST(test_a_node_that_has_enforced_goes_on_whatever_the_others_do)
{
    struct broker_fixture *f = *state;
    fixture_add_node(f, OTHER);
    for (enum enforcement_stance other = ENFORCEMENT_UNKNOWN; other <= ENFORCEMENT_OFF; other++) {
        note_store(f, OTHER, other, false);
        for (enum enforcement_stance own = ENFORCEMENT_HELD; own <= ENFORCEMENT_ON; own++) {
            note_store(f, 1, own, false);
            assert_true(enforcement_is_due(&f->broker, false));
        }
    }
}

TEST(test_an_empty_key_decides_only_while_no_broker_enforces)
{
    struct broker_fixture *f = *state;
    fixture_add_node(f, OTHER);
    fixture_add_node(f, OTHER + 1);
    note_store(f, 1, ENFORCEMENT_OFF, false); /* This node has lost that key. */
    assert_false(enforcement_is_declined(&f->broker));
    note_store(f, OTHER, ENFORCEMENT_OFF, false);
    assert_true(enforcement_is_declined(&f->broker));
    note_store(f, OTHER + 1, ENFORCEMENT_ON, false);
    assert_false(enforcement_is_declined(&f->broker));
}
