/* SPDX-License-Identifier: Apache-2.0 */
/* A walk takes turns, and its cursor survives changes of the table. */
#include "partition/walk.h"
#include "partition_fixture.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

struct visits {
    struct partition_walk walk;
    char text[100];
    bool removes;
};

static void visit(struct partition_walk *walk, struct partition *partition)
{
    struct visits *visits = container_of(walk, struct visits, walk);
    size_t used = strlen(visits->text);
    (void)snprintf(visits->text + used, sizeof visits->text - used, "%s%d",
                   partition_topic(partition), (int)partition_index(partition));
    if (visits->removes)
        partition_remove(partition);
}

static void visits_end(struct partition_walk *walk)
{
    char *text = container_of(walk, struct visits, walk)->text;
    text[strlen(text)] = '.';
}

static void visits_start(struct partition_fixture *f, struct visits *visits)
{
    static const struct partition_walk_kind kind = {visit, visits_end, 100};
    static const char *const names[] = {"a", "b", "c"};
    for (int i = 0; i < 6; i++)
        (void)fixture_assign(f, names[i / 2], (uint8_t)(1 + i / 2), i % 2 * 2);
    simulated_executor_seam(f->events)->turn_size_max = 3;
    partition_walk_start(&visits->walk, f->table, &kind);
    assert_string_equal(visits->text, "a0a2b0");
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST(a_visit_may_remove_its_partition)
{
    struct partition_fixture *f = *state;
    struct visits visits = {.removes = true};
    visits_start(f, &visits);
    simulated_executor_run_for(f->events, 1);
    assert_string_equal(visits.text, "a0a2b0b2c0c2.");
    assert_false(partition_walk_is_running(&visits.walk));
}

TEST(a_topic_that_leaves_and_returns_hides_no_other)
{
    struct partition_fixture *f = *state;
    struct visits visits = {0};
    visits_start(f, &visits);
    partition_table_remove(f->table, "b", 0);
    partition_table_remove(f->table, "b", 2);
    (void)fixture_assign(f, "b", 2, 1);
    simulated_executor_run_for(f->events, 1);
    assert_string_equal(visits.text, "a0a2b0c0c2b1.");
}

TEST(a_stopped_walk_calls_nothing)
{
    struct partition_fixture *f = *state;
    struct visits visits = {0};
    visits_start(f, &visits);
    partition_walk_stop(&visits.walk);
    simulated_executor_run_for(f->events, 1);
    assert_string_equal(visits.text, "a0a2b0");
}
