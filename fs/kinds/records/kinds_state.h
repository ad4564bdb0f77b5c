/* SPDX-License-Identifier: Apache-2.0 */
/* The state that the kinds of file share: tree->kinds. Inside the monitor. */
#ifndef FS_KINDS_STATE_H
#define FS_KINDS_STATE_H

#include "fs/kinds/records/recent.h"
#include "fs/kinds/records/size_budget.h"
#include "fs/kinds/records/write_behind.h"
#include "fs/sources/appending.h"
#include "fs/tree/tree.h"

struct kinds_state {
    struct appending appending;
    struct recent recent;
    struct write_behinds write_behinds;
    uint32_t former_transactions; /* Those of the previous program that are still being ended. */
    const struct line_prover *line_prover;
    struct size_spender size_spenders[SIZE_SPENDERS];
    struct derived_cache *cache; /* fs/kinds/derived/cache.h; any thread. */
    struct tables *tables;       /* Private to fs/kinds/tables/. NULL before the first use. */
    struct notifier *notifier;   /* NULL: watchers are not notified. */
    struct growth *growth;       /* NULL: the kernel is not notified. */
    struct list transactions;    /* struct tx: open files, and aborts under way. */
    struct list queues;          /* See fs/kinds/work/worker_queue.c. */
    struct list made_groups;     /* See fs/kinds/groups/group_made.c. */
    char restored_name[256];     /* These two: see restored_entry_lookup. */
    int64_t restored_until_ms;
    int64_t group_queue_until_ms; /* These two: see has_waited_in_queue. Monotonic. */
    int64_t group_waited_ms;
    struct list key_indexes; /* These two are private to fs/kinds/keys/. */
    struct list key_drafts;
    bool reads_metrics;      /* See fs/kinds/status/metrics.c. */
    char schema_reason[400]; /* See schema_fetch.done. */
};

#endif
