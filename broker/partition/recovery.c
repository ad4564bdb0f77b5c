/* SPDX-License-Identifier: Apache-2.0 */
/* At start: what the data directory holds and the catalog does not know of; after an unclean stop
 * then every log. */
#include "partition/replica.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "base/report.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    RECOVERED_CHECKPOINT_MS = 1000,
    OWNER_CHAINS = 2048,
    OPENINGS_MAX = 512, /* Each takes a kilobyte while it waits. */
};

/* The topics by the name of their directories, which in the trash is not their own. It needs no
 * memory, because a wrong answer would set a replica aside. */
struct owners {
    struct partition_table *table;
    struct table_topic *chains[OWNER_CHAINS]; /* By next_owner. */
};

static struct table_topic **chain_of(struct owners *owners, const char *directory)
{
    return &owners->chains[crc32c(0, directory, strlen(directory)) % OWNER_CHAINS];
}

static void owners_find(struct partition_table *table, struct owners *ret_owners)
{
    memset(ret_owners, 0, sizeof *ret_owners);
    ret_owners->table = table;
    for (struct table_topic *topic = table->by_id; topic != NULL; topic = topic->by_id.next) {
        struct table_topic **chain = chain_of(ret_owners, topic->directory);
        topic->next_owner = *chain;
        *chain = topic;
    }
}

/* Whether the files named so are a replica's. */
static bool is_known(void *owners, const char *directory, int32_t index)
{
    for (const struct table_topic *topic = *chain_of(owners, directory); topic != NULL;
         topic = topic->next_owner) {
        if (strcmp(topic->directory, directory) == 0 && (uint32_t)index < topic->capacity &&
            topic->partitions[index] != NULL)
            return true;
    }
    return false;
}

/* The checkpoint files are written one by one, the recovery points first. So offsets without a
 * recovery point and a directory belong to a deleted partition of that name. */
static bool owns_offsets(void *owners, const char *topic, int32_t index)
{
    const struct log_directory *directory = ((struct owners *)owners)->table->options.directory;
    return is_known(owners, topic, index) &&
           (log_directory_recovery_point(directory, topic, index) >= 0 ||
            log_directory_is_present(directory, topic, index));
}

static void report_stray(struct partition_table *table, const char *topic, int32_t index,
                         const char *format, ...) __attribute__((format(printf, 4, 5)));

static void report_stray(struct partition_table *table, const char *topic, int32_t index,
                         const char *format, ...)
{
    struct partition_reporter *reporter = table->options.reporter;
    if (reporter == NULL)
        return;
    char detail[2 * LOG_DIRECTORY_NAME_BYTES + 300];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(detail, sizeof detail, format, arguments);
    va_end(arguments);
    reporter->report(reporter, REPORT_WARNING, "stray_directory", topic, index, detail);
}

struct stray {
    struct directory_move move;
    struct partition_table *table;
    char topic[];
};

static void stray_moved(struct directory_move *move)
{
    struct stray *stray = container_of(move, struct stray, move);
    char from[MOVE_PATH_BYTES], to[MOVE_PATH_BYTES];
    directory_move_paths(move, from, to);
    if (move->error != ERROR_NOT_FOUND)
        report_stray(
            stray->table, move->topic, move->index,
            "directory=%s renamed=%s error=\"%s\" reason=\"its topic is deleted or unknown, or "
            "the replica has moved\" lost=nothing do=\"see topicfs set-aside list\"",
            from, to, error_text(move->error));
    memory_free(stray);
}

static void stray_set_aside(void *context, const char *topic, int32_t index)
{
    struct partition_table *table = ((struct owners *)context)->table;
    if (is_known(context, topic, index))
        return;
    size_t size = strlen(topic) + 1;
    struct stray *stray = memory_allocate(sizeof *stray + size);
    if (stray == NULL) {
        report_stray(table, topic, index,
                     "error=\"%s\" reason=\"no topic owns it\" lost=nothing do=\"nothing: the next "
                     "start sets it aside\"",
                     error_text(ERROR_OUT_OF_MEMORY));
        return;
    }
    stray->table = table;
    stray->move = (struct directory_move){.kind = MOVE_ASIDE,
                                          .topic = memcpy(stray->topic, topic, size),
                                          .index = index,
                                          .unique = uuid_random(table->options.executor),
                                          .done = stray_moved};
    directory_move(table, &stray->move);
}

/* What holds nothing has no log, and needs none. */
static void log_count(void *count, struct partition *partition)
{
    *(uint32_t *)count += partition_has_log(partition);
}

/* False: some logs are left for the next call. */
static bool openings_begin(struct partition_table *table)
{
    while (table->openings_begun < OPENINGS_MAX) {
        struct partition *partition = partition_cursor_next(table, &table->recovery_cursor);
        if (partition == NULL)
            return true;
        table->logs_not_begun -= table->logs_not_begun > 0 && partition_has_log(partition);
        (void)partition_await_stored(partition, NULL); /* Reported there; the others go on. */
    }
    return false;
}

void partition_table_sort(struct partition_table *table)
{
    struct owners owners;
    owners_find(table, &owners);
    log_directory_retain(table->options.directory, owns_offsets, &owners);
    log_directory_each_present(table->options.directory, stray_set_aside, &owners);
    if (log_directory_had_deleted(table->options.directory))
        directory_sweep(table);
    /* Now: a topic of a deleted one's name that holds nothing, and so has no log, would be taken
     * for one whose log is lost. */
    if (log_directory_owes(table->options.directory))
        checkpoint_ask(table);
}

bool partition_table_recover_on(struct partition_table *table)
{
    if (table->is_recovering && !openings_begin(table))
        return false;
    if (table->openings_begun > 0 || table->writer.is_due || table->writer.is_running)
        return false;
    /* Recovered records count only after their first sync, which is in place. A sole replica that
     * served before it would show readers an end that is too early. */
    if (table->sync_wanted_count > 0 || table->syncs_under_way > 0)
        return false;
    table->is_recovering = false;
    table->logs_not_begun = 0;
    /* What was read again need not be read a third time, should the node go down once more. */
    executor_timer_start(table->options.executor, &table->checkpoint_timer,
                         RECOVERED_CHECKPOINT_MS);
    return true;
}

bool partition_table_recover(struct partition_table *table)
{
    partition_table_sort(table);
    table->is_recovering = true;
    table->recovery_cursor = (struct partition_cursor){0};
    table->logs_to_recover = 0;
    partition_table_each(table, log_count, &table->logs_to_recover);
    table->logs_not_begun = table->logs_to_recover;
    return partition_table_recover_on(table);
}

bool partition_table_recovery_progress(const struct partition_table *table, uint32_t *ret_opened,
                                       uint32_t *ret_all)
{
    *ret_all = table->logs_to_recover;
    uint32_t left = table->logs_not_begun + table->openings_begun;
    *ret_opened = *ret_all > left ? *ret_all - left : 0;
    return table->is_recovering;
}
