/* SPDX-License-Identifier: Apache-2.0 */
/* Procedures in virtual time, and on the threads of the real monitor. */
#include "base/procedure.h"

#include "base/memory.h"
#include "base/monitor.h"
#include "sim/simulated_executor.h"
#include "tests/test.h"

#include <signal.h>

/* A failed check jumps to the test's own stack, so procedures only note what they see. */
static struct {
    struct simulated_executor *events;
    struct executor *executor;
    struct procedure job, child;
    char trace[64];
    enum error error;
    size_t active, most_active, items, failing_item;
} world;

static void note(char letter)
{
    world.trace[strlen(world.trace)] = letter;
}

static void note_error(enum error error)
{
    note((char)(error == ERROR_NONE ? '+' : error == ERROR_INTERRUPTED ? 'i' : 't'));
}

static void note_done(struct procedure *procedure)
{
    note((char)(procedure == &world.job ? 'D' : 'd'));
}

static void note_work(void *context)
{
    (void)context;
    note('w');
}

static void note_cancel(void *context)
{
    (void)context;
    note('c');
}

static int world_make(void **state)
{
    (void)state;
    memset(&world, 0, sizeof world);
    world.events = simulated_executor_new(1, NULL);
    world.executor = simulated_executor_seam(world.events);
    return 0;
}

static int world_free(void **state)
{
    (void)state;
    bool has_events = simulated_executor_next_ns(world.events) >= 0;
    simulated_executor_free(world.events);
    return has_events;
}

FIXTURE(world_make, world_free);

static void start(procedure_function *run)
{
    memset(world.trace, 0, sizeof world.trace);
    procedure_start(&world.job, world.executor, run, note_done);
    assert_string_equal(world.trace, "");
}

static void expect_after(int64_t ms, const char *trace)
{
    simulated_executor_run_for(world.events, ms);
    assert_string_equal(world.trace, trace);
}

static void steps_run(struct procedure *self)
{
    (void)arena_allocate(&self->arena, 100);
    note_error(pause_await(self, 100));
    note_error(work_await(self, WORK_UPKEEP, note_work, NULL));
    note_error(signal_await(self, PROCEDURE_FOREVER));
    note_error(signal_await(self, 100));
}

TEST(a_signal_is_kept_and_does_not_end_a_pause)
{
    start(steps_run);
    procedure_set_deadline(&world.job, 10000);
    expect_after(10, "");
    procedure_signal(&world.job);
    expect_after(80, "");
    expect_after(50, "+w++");
    expect_after(100, "+w+++D");
}

TEST(nothing_starts_after_a_cancel_or_the_deadline)
{
    procedure_cancel(&world.job);
    start(steps_run);
    procedure_cancel(&world.job);
    expect_after(0, "iiiiD");
    start(steps_run);
    procedure_set_deadline(&world.job, 50);
    expect_after(50, "ttttD");
    start(steps_run);
    expect_after(1000, "+w+");
    procedure_cancel(&world.job);
    assert_string_equal(world.trace, "+w+");
    expect_after(0, "+w+iiD");
}

static void operations_run(struct procedure *self)
{
    procedure_resume(self);
    note_error(operation_await(self, note_cancel, NULL));
    note_error(operation_await(self, note_cancel, NULL));
}

TEST(a_cancel_waits_for_the_operation)
{
    start(operations_run);
    expect_after(10, "+");
    procedure_cancel(&world.job);
    procedure_cancel(&world.job);
    expect_after(10, "+c");
    procedure_resume(&world.job);
    expect_after(0, "+ciD");
}

static void parent_run(struct procedure *self)
{
    procedure_start_child(&world.child, self, operations_run, note_done);
    note_error(pause_await(self, 100));
}

TEST(a_parent_ends_after_its_children)
{
    start(parent_run);
    expect_after(1000, "++c");
    procedure_resume(&world.child);
    expect_after(0, "++cidD");
}

static void shielded_run(struct procedure *self)
{
    procedure_shield(self, true);
    parent_run(self);
    procedure_shield(self, false);
    note_error(children_await(self));
}

TEST(a_shield_delays_the_cancel)
{
    start(shielded_run);
    expect_after(10, "+");
    procedure_cancel(&world.job);
    expect_after(10, "+");
    expect_after(100, "++c");
    procedure_resume(&world.child);
    expect_after(0, "++cidiD");
}

static enum error item_await(struct procedure *self, void *context, size_t index)
{
    (void)context;
    world.items += index == world.items;
    world.most_active += ++world.active > world.most_active;
    enum error error = pause_await(self, index == world.failing_item ? 1 : 10);
    world.active--;
    return index == world.failing_item ? ERROR_STORAGE : error;
}

static void items_run(struct procedure *self)
{
    world.items = 0;
    world.error = each_await(self, 100, 10, item_await, NULL);
}

static void expect_items(int64_t ms, enum error error, size_t items)
{
    expect_after(ms, "D");
    assert_int_equal(world.error, error);
    assert_int_equal(world.items, items);
    assert_int_equal(world.active, 0);
}

TEST(items_run_side_by_side_until_the_first_error)
{
    world.failing_item = SIZE_MAX;
    start(items_run);
    expect_items(100, ERROR_NONE, 100);
    assert_int_equal(world.most_active, 10);
    start(items_run);
    expect_after(15, "");
    procedure_cancel(&world.job);
    expect_items(0, ERROR_INTERRUPTED, 20);
    world.failing_item = 25;
    start(items_run);
    expect_items(21, ERROR_STORAGE, 30);
    start(items_run);
    memory_fault_arm(0);
    expect_items(0, ERROR_OUT_OF_MEMORY, 0);
}

static int mappings_count(void)
{
    int count = 0;
    FILE *maps = fopen("/proc/self/maps", "re");
    assert_non_null(maps);
    for (int c; (c = getc(maps)) != EOF;)
        count += c == '\n';
    assert_int_equal(fclose(maps), 0);
    return count;
}

TEST(a_simulated_crash_frees_the_stacks)
{
    int before = mappings_count();
    for (int i = 0; i < 200; i++) {
        start(parent_run);
        expect_after(10, "+");
        simulated_executor_drop_all(world.events);
        simulated_executor_restart(world.events);
        expect_after(1000, "+");
        world.job = world.child = (struct procedure){0};
    }
    assert_in_range(mappings_count(), 0, before + 100);
}

static void do_nothing(void *context)
{
    (void)context;
}

static void travel_run(struct procedure *self)
{
    for (int i = 0; i < 100; i++) {
        sigset_t mask;
        (void)work_await(self, (enum work_class)(i % WORK_CLASSES), do_nothing, NULL);
        (void)pthread_sigmask(SIG_SETMASK, NULL, &mask);
        world.items += sigismember(&mask, SIGTERM) == 1;
    }
}

TEST(a_procedure_changes_threads_and_each_keeps_its_signal_mask)
{
    static struct procedure travellers[10];
    struct monitor *monitor;
    assert_int_equal(monitor_new(2, NULL, NULL, &monitor), ERROR_NONE);
    monitor_enter(monitor);
    for (int i = 0; i < 10; i++)
        procedure_start(&travellers[i], monitor_executor(monitor), travel_run, NULL);
    monitor_leave(monitor);
    monitor_free(monitor);
    assert_int_equal(world.items, 1000);
}
