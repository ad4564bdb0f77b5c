/* SPDX-License-Identifier: Apache-2.0 */
/* A start only rises. So an old or missing answer keeps an offset longer, and never removes one. */
#include "client/log_starts.h"

#include "base/account.h"
#include "base/table.h"

enum { ASKED_AT_ONCE = 512, TIMEOUT_MS = 5000 };

struct log_start {
    UT_hash_handle hh;
    struct log_start_key {
        struct uuid topic_id;
        int32_t partition;
    } key;
    int64_t offset;
    bool is_wanted;
};

static void table_count(struct log_starts *starts)
{
    account_set(ACCOUNT_GROUPS, &starts->counted_bytes,
                HASH_COUNT(starts->table) * sizeof(struct log_start));
}

int64_t log_starts_find(struct log_starts *starts, struct uuid topic_id, int32_t partition)
{
    struct log_start_key key = {topic_id, partition};
    struct log_start *start = NULL;
    HASH_FIND(hh, starts->table, &key, sizeof key, start);
    if (start == NULL) {
        start = memory_new(sizeof *start);
        start->key = key;
        HASH_ADD(hh, starts->table, key, sizeof key, start);
        table_count(starts);
    }
    if (start->hh.tbl == NULL) {
        memory_free(start);
        return 0;
    }
    start->is_wanted = true;
    return start->offset;
}

static void ask_from(struct log_starts *starts, struct log_start *first);

static void answered(void *context)
{
    struct log_starts *starts = context;
    struct log_start *start = starts->asked;
    for (uint32_t i = 0; i < starts->stats.count; i++, start = start->hh.next) {
        const struct text_stat_response_partition_answer *answer = starts->stats.each[i].answer;
        start->offset = answer == NULL ? 0 : answer->log_start_offset;
    }
    client_stats_done(&starts->stats);
    starts->asked = NULL;
    ask_from(starts, start);
}

/* Without memory the next round asks again. */
static void ask_from(struct log_starts *starts, struct log_start *first)
{
    uint32_t count = 0;
    for (struct log_start *each = first; each != NULL && count < ASKED_AT_ONCE;
         each = each->hh.next)
        count++;
    if (count == 0 || starts->is_stopped)
        return;
    if (client_stats_init(&starts->stats, starts->broker, SLICE_NULL, count) != ERROR_NONE) {
        client_stats_done(&starts->stats);
        return;
    }
    struct client_stat *stat = starts->stats.each;
    for (struct log_start *each = first; stat < starts->stats.each + count; each = each->hh.next)
        *stat++ =
            (struct client_stat){.topic_id = each->key.topic_id, .index = each->key.partition};
    starts->asked = first;
    starts->stats.done = answered;
    starts->stats.context = starts;
    client_stats_start(&starts->stats, TIMEOUT_MS);
}

static void unwanted_drop(struct log_starts *starts)
{
    struct log_start *start, *next;
    HASH_ITER(hh, starts->table, start, next)
    {
        if (start->is_wanted && !starts->is_stopped) {
            start->is_wanted = false;
            continue;
        }
        HASH_DELETE(hh, starts->table, start);
        memory_free(start);
    }
    table_count(starts);
}

void log_starts_renew(struct log_starts *starts)
{
    if (starts->asked != NULL)
        return;
    unwanted_drop(starts);
    ask_from(starts, starts->table);
}

void log_starts_stop(struct log_starts *starts)
{
    starts->is_stopped = true;
    client_stats_cancel(&starts->stats);
}

void log_starts_done(struct log_starts *starts)
{
    starts->is_stopped = true;
    unwanted_drop(starts);
}
