/* SPDX-License-Identifier: Apache-2.0 */
/* The room's own parts of operations that wait for the disk. Callers only embed them. */
#ifndef BROKER_PARTITION_DISK_WORK_H
#define BROKER_PARTITION_DISK_WORK_H

#include "log/log.h"

struct partition;

/* Work for which a pool thread needs a log to itself: see loan.c. */
struct log_loan {
    struct task task;
    const struct log_loan_kind *kind;
    struct partition *partition; /* Counted from loan_ask until `done`; otherwise NULL. */
};

struct log_loan_kind {
    /* Inside, when its turn has come; may be NULL. After an error `run` is left out. */
    enum error (*begin)(struct log_loan *loan);
    enum error (*run)(struct log_loan *loan, struct log *log);
    /* Inside, with the log back in its place if `run` came. May free the loan. */
    void (*done)(struct log_loan *loan, struct partition *partition, enum error error);
    bool cuts;     /* The end of the log changes. */
    bool rewrites; /* Segments are replaced. */
};

/* Waits until the checkpoint files hold what was noted so far: see directory_writer.c. */
struct checkpoint_wait {
    struct list link;
    void (*done)(struct checkpoint_wait *wait, enum error error);
};

#endif
