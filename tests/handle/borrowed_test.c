/* SPDX-License-Identifier: Apache-2.0 */
/* The sanitizer reports each kind of pointer that a procedure uses after an await, although nothing
 * has changed meanwhile. It accepts a procedure that looks the pointer up again. */
#include "sim/borrowed.h"

#include "base/procedure.h"
#include "catalog/notes.h"
#include "handle/broker_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

/* NULL in a build without the sanitizer. */
extern void asan_init(void) __asm__("__asan_init") __attribute__((weak));
extern void asan_report_to(const char *path) __asm__("__sanitizer_set_report_path")
    __attribute__((weak));

enum use { USE_NOTE, USE_NAME, USE_TOPIC, USE_WALKED_TOPIC, USE_NODE, USE_LOG, USES };

struct holder {
    struct procedure procedure;
    struct broker *broker;
    enum use use;
    bool looks_again, is_right;
    const char *note, *name;
    const struct catalog_topic *topic, *walked;
    const struct catalog_node *node;
    struct log *log;
};

static void look_up(struct holder *holder)
{
    const struct catalog *catalog = holder->broker->catalog;
    holder->note = catalog_note_find(catalog, catalog_cluster_note("test"));
    holder->topic = catalog_topic_find(catalog, slice_of("orders"));
    holder->name = holder->topic->name;
    holder->node = catalog_node_find(catalog, 1);
    catalog_for_topics(topic, catalog)
        holder->walked = topic;
    assert_ptr_equal(holder->walked, holder->topic);
    struct partition *partition =
        partition_table_find(holder->broker->partitions, slice_of("orders"), 0);
    assert_int_equal(partition_log(partition, &holder->log), ERROR_NONE);
}

static bool reads_right(const struct holder *holder)
{
    struct catalog_partition partition;
    switch (holder->use) {
    case USE_NOTE:
        return strcmp(holder->note, "text") == 0;
    case USE_NAME:
        return strcmp(holder->name, "orders") == 0;
    case USE_TOPIC:
        return catalog_partition_find(holder->broker->catalog, holder->topic, 0, &partition) &&
               partition.leader == 1;
    case USE_WALKED_TOPIC:
        return holder->walked->partition_count == 1;
    case USE_NODE:
        return holder->node->id == 1;
    default:
        return log_end_offset(holder->log) == 3;
    }
}

static void holder_run(struct procedure *self)
{
    struct holder *holder = container_of(self, struct holder, procedure);
    look_up(holder);
    (void)pause_await(self, 0);
    if (holder->looks_again)
        look_up(holder);
    holder->is_right = reads_right(holder);
}

static bool hold(struct broker_fixture *f, enum use use, bool looks_again)
{
    struct holder holder = {.broker = &f->broker, .use = use, .looks_again = looks_again};
    procedure_start(&holder.procedure, f->broker.executor, holder_run, NULL);
    while (procedure_is_running(&holder.procedure))
        assert_true(simulated_executor_step(f->executor));
    return holder.is_right;
}

static void cluster_fill(struct broker_fixture *f)
{
    struct catalog_command note =
        catalog_note_command(catalog_cluster_note("test"), -1, NULL, "text");
    fixture_raise_level(f);
    assert_int_equal(fixture_propose(f, &note).error, ERROR_NONE);
    (void)fixture_topic(f, "orders", 1);
    fixture_append(f, "orders", 0, 3, -1);
}

static void a_new_lookup_is_accepted(void **state)
{
    cluster_fill(*state);
    for (enum use use = 0; use < USES; use++)
        assert_true(hold(*state, use, true));
}

static void a_held_pointer_is_reported(void **state)
{
    cluster_fill(*state);
    for (enum use use = 0; use < USES; use++) {
        char report[1000] = "";
        int status;
        FILE *output = tmpfile();
        assert_non_null(output);
        pid_t child = fork();
        if (child == 0) {
            (void)dup2(fileno(output), STDERR_FILENO);
            asan_report_to("stderr");
            (void)hold(*state, use, false);
            _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_not_equal(status, 0);
        assert_true(pread(fileno(output), report, sizeof report - 1, 0) > 0);
        assert_non_null(strstr(report, "heap-use-after-free"));
        (void)fclose(output);
    }
}

#define WITH_BROKER(name)                                                                          \
    cmocka_unit_test_setup_teardown(name, broker_fixture_setup, broker_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {WITH_BROKER(a_new_lookup_is_accepted)};
    const struct CMUnitTest sanitizer_tests[] = {WITH_BROKER(a_held_pointer_is_reported)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    if (asan_init != NULL)
        failed += cmocka_run_group_tests(sanitizer_tests, NULL, NULL);
    return failed;
}
