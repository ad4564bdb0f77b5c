/* SPDX-License-Identifier: Apache-2.0 */
/* Fits the node's threads and memory budgets to its resources.
 *
 * Under a memory limit the program itself is counted first, then the budgets that the operator has
 * set. Each other budget gets a share of the rest, and never more than its default. The results go
 * into the configuration, so every module reads its key as usual and DescribeConfigs shows it.
 * Totals of work in flight have no share here, because base/account.h bounds them. */
#ifndef BROKER_CONFIG_NODE_BUDGETS_H
#define BROKER_CONFIG_NODE_BUDGETS_H

#include "config/config.h"
#include "config/node/resources.h"

enum { BUDGETS_REASON_BYTES = 220 };

struct budgets {
    struct resources resources;
    int mount_threads, mount_threads_max;
    int io_threads;
    int replica_threads;                  /* The most that the load may start. It can be 0. */
    bool are_lowered;                     /* The limit has lowered a default. */
    bool blames_setting;                  /* The shortfall names a key that the operator has set. */
    char shortfall[BUDGETS_REASON_BYTES]; /* Why the limit is too small; empty: it is not. */
};

/* Fails only when memory runs out. */
enum error budgets_fit(struct resources resources, struct config_set *config,
                       struct budgets *ret_budgets);

/* Reports lowered budgets and a shortfall. */
void budgets_report(const struct budgets *budgets, const struct config_set *config);

#endif
