/* SPDX-License-Identifier: Apache-2.0 */
/* Finds earlier loads by the names of their groups, which begin with the digest of the first row.
 */
#include "commands/load/load.h"

#include "base/memory.h"
#include "client/await.h"
#include "client/consumer.h"
#include "client/fetch.h"
#include "client/group_list.h"
#include "wire/api_list_offsets.h"

#include <stdio.h>
#include <stdlib.h>

enum { REQUESTS_AT_ONCE = 16 };

struct search {
    struct load *load;
    struct load_history *history;
    struct client_group_list list;
};

static enum error offset_add_await(struct procedure *self, const struct load *load,
                                   size_t partition, int64_t which, uint64_t *sum)
{
    struct client_request request;
    const struct client_consumer consumer = {.broker = load->process.broker,
                                             .user = SLICE_NULL,
                                             .topic = slice_of(load->topic.name),
                                             .topic_id = load->topic.id,
                                             .partition = (int32_t)partition};
    client_offset_request_init(&request, &consumer, which);
    ((struct list_offsets_request *)request.body)->isolation_level = 0;
    enum error error = client_request_await(self, &request, LOAD_REQUEST_MS);
    if (error == ERROR_NONE && client_offset_found(&request) < 0)
        error = ERROR_OFFSET_NOT_AVAILABLE;
    if (error == ERROR_NONE)
        *sum += (uint64_t)client_offset_found(&request);
    client_request_done(&request);
    return error;
}

static enum error partition_add_await(struct procedure *self, void *context, size_t index)
{
    struct search *search = context;
    struct ledger_offsets *sums = &search->history->offsets;
    enum error error =
        offset_add_await(self, search->load, index, CLIENT_OFFSET_EARLIEST, &sums->starts);
    return error != ERROR_NONE
               ? error
               : offset_add_await(self, search->load, index, CLIENT_OFFSET_LATEST, &sums->ends);
}

/* A load that is missing from the list would be stored again. */
static enum error list_await(struct procedure *self, struct search *search)
{
    struct client_group_list *list = &search->list;
    enum error error = client_group_list_await(self, list, search->load->process.broker, SLICE_NULL,
                                               LOAD_REQUEST_MS);
    if (error != ERROR_NONE)
        return error;
    list_each(struct client_request, request, &list->gather.requests, link)
        if (error == ERROR_NONE)
            error = request->error;
    return list->leaderless > 0 ? ERROR_COORDINATOR_NOT_AVAILABLE : error;
}

static bool is_related(const struct search *search, size_t index)
{
    const struct ledger_groups *groups = &search->load->groups;
    struct slice id = search->list.groups[index].id;
    return id.size == strlen(groups->of_records) &&
           memcmp(id.data, groups->of_records, groups->shared_bytes) == 0;
}

static enum error group_add_await(struct procedure *self, void *context, size_t index)
{
    struct search *search = context;
    struct ledger_entry entry;
    char group[LEDGER_GROUP_BYTES];
    if (!is_related(search, index))
        return ERROR_NONE;
    (void)snprintf(group, sizeof group, "%.*s", SLICE_PRINT(search->list.groups[index].id));
    enum error error = load_entry_await(self, search->load, group, &entry);
    if (error == ERROR_NONE && entry.stored.rows > 0)
        search->history->entries[search->history->count++] = entry;
    return error;
}

static int entry_compare(const void *a, const void *b)
{
    const struct ledger_entry *one = a, *other = b;
    return (one->stored.rows > other->stored.rows) - (one->stored.rows < other->stored.rows);
}

static enum error entries_await(struct procedure *self, struct search *search)
{
    struct load_history *history = search->history;
    size_t count = 1;
    for (uint32_t i = 0; i < search->list.count; i++)
        count += is_related(search, i);
    history->entries = memory_allocate_array(count, sizeof *history->entries);
    if (history->entries == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (history->namesake.stored.rows > 0)
        history->entries[history->count++] = history->namesake;
    enum error error =
        each_await(self, search->list.count, REQUESTS_AT_ONCE, group_add_await, search);
    qsort(history->entries, history->count, sizeof *history->entries, entry_compare);
    return error;
}

enum error load_history_await(struct procedure *self, struct load *load,
                              struct load_history *history)
{
    struct search search = {.load = load, .history = history};
    memory_free(history->entries);
    *history = (struct load_history){0};
    enum error error = load_entry_await(self, load, load->groups.of_name, &history->namesake);
    if (error == ERROR_NONE)
        error = list_await(self, &search);
    if (error == ERROR_NONE)
        error = entries_await(self, &search);
    if (error == ERROR_NONE)
        error = each_await(self, (size_t)load->topic.partition_count, REQUESTS_AT_ONCE,
                           partition_add_await, &search);
    client_group_list_done(&search.list);
    return error;
}
