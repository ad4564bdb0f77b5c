/* SPDX-License-Identifier: Apache-2.0 */
/* A mount whose program ends, and the next program, which resumes it. */
#ifndef TESTS_FS_RESUME_FIXTURE_H
#define TESTS_FS_RESUME_FIXTURE_H

#include "fs/kernel_fixture.h"
#include "fs/tree/resume.h"

#include <cmocka.h>
#include <unistd.h>

/* What mount_open does once it has the device. `file` is the memory that was left; -1: none. */
static inline void begin(struct kernel *kernel, struct broker_fixture *f, int file)
{
    struct ledger *ledger;
    kernel_mount(kernel, f, "");
    assert_int_equal(ledger_new(file, &ledger), ERROR_NONE);
    struct tree *tree = &kernel->tree;
    tree->kept = tree->inodes.kept = kept_new(ledger);
    assert_non_null(tree->kept);
    tree->inodes.life = kept_life(tree->kept);
    monitor_enter(kernel->monitor);
    client_producer_prepare(tree->appending->producer);
    monitor_leave(kernel->monitor);
    simulated_executor_run_until_idle(f->executor);
}

/* It is killed: nothing that it does from now on is known to anybody. */
static inline int end(struct kernel *kernel)
{
    struct kept *kept = kernel->tree.kept;
    int file = dup(ledger_file(kept_ledger(kept)));
    assert_true(file >= 0);
    ledger_freeze(kept_ledger(kept));
    kernel_umount(kernel);
    kept_free(kept);
    return file;
}

static inline void end_and_begin(struct kernel *kernel, struct broker_fixture *f)
{
    int file = end(kernel);
    begin(kernel, f, file);
    assert_int_equal(kinds_resume(&kernel->tree), ERROR_NONE);
    simulated_executor_run_writes(f->executor); /* As the real monitor does when it is left. */
    kinds_settle(&kernel->tree);
}

static inline void begin_first(struct kernel *kernel, struct broker_fixture *f)
{
    fixture_set(f, "topicfs.trash.retention.ms", "0");
    begin(kernel, f, -1);
    simulated_executor_run_writes(f->executor); /* As the real monitor does when it is left. */
    kinds_settle(&kernel->tree);
    assert_int_equal(kernel_mkdir(kernel, "orders"), 0);
}

static inline void end_last(struct kernel *kernel)
{
    assert_int_equal(close(end(kernel)), 0);
}

#endif
