/* SPDX-License-Identifier: Apache-2.0 */
/* One TextStat, which may outlive its find. The tree waits for it as for an operation. */
#include "fs/sources/leader_end.h"

#include "base/memory.h"
#include "client/stats.h"
#include "fs/sources/rows.h"

struct leader_end {
    struct tree *tree;
    struct source_find *find; /* NULL: it has ended. */
    struct client_stats stats;
};

static void end_free(struct leader_end *end)
{
    client_stats_done(&end->stats);
    memory_free(end);
}

static void answered(void *context)
{
    struct leader_end *end = context;
    struct tree *tree = end->tree;
    const struct text_stat_response_partition_answer *answer = end->stats.each[0].answer;
    if (end->find != NULL) {
        end->find->leader_end = NULL;
        if (answer != NULL)
            end->find->lag = (struct source_lag){.target = TARGET_TOLD,
                                                 .offset = answer->high_watermark,
                                                 .leader_epoch = answer->leader_epoch};
    }
    end_free(end);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

void leader_end_ask(struct source_find *find)
{
    const struct source *source = find->source;
    if (find->leader_end != NULL)
        return;
    struct leader_end *end = memory_new(sizeof *end);
    if (client_stats_init(&end->stats, source->tree->broker, SLICE_NULL, 1) != ERROR_NONE) {
        end_free(end);
        return;
    }
    end->tree = source->tree;
    end->find = find;
    end->stats.each[0].topic_id = source->topic_id;
    end->stats.each[0].index = source->index;
    end->stats.must_be_exact = end->stats.limits_own_disk = true;
    end->stats.done = answered;
    end->stats.context = end;
    find->leader_end = end;
    atomic_fetch_add_explicit(&end->tree->operations, 1, memory_order_relaxed);
    client_stats_start(&end->stats, LEADER_END_WAIT_MS);
}

void leader_end_stop(struct source_find *find)
{
    struct leader_end *end = find->leader_end;
    if (end == NULL)
        return;
    find->leader_end = NULL;
    end->find = NULL;
    client_stats_cancel(&end->stats);
}
