/* SPDX-License-Identifier: Apache-2.0 */
/* A load has a copy of its ranges, because the connection's queue grows meanwhile. */
#include "net/loading.h"

#include "base/memory.h"
#include "base/report.h"
#include "net/connection.h"

/* A load is short, so that cold readers take turns and their pages stay until they are sent. */
enum { LOAD_BYTES = 2 << 20, LOAD_RANGES = 64 };

struct load_range {
    struct storage_file *file;
    uint64_t position;
    size_t size;
    size_t before; /* The unsent bytes in front of it. */
};

struct load {
    struct loop_errand errand;
    struct connection *connection;
    size_t size; /* From the first unsent byte. After a failure, up to the range that failed. */
    const char *failure; /* NULL: none. */
    struct storage_file *failed_file;
    size_t count;
    struct load_range ranges[];
};

enum error loading_report(const struct connection *connection, struct storage_file *file,
                          const char *reason)
{
    if (file != NULL) /* The log verifies the next read, and so learns the cause. */
        file->has_failed_send = true;
    report(REPORT_ERROR, "answer_unreadable", "",
           "peer=%s reason=\"%s\" lost=nothing do=\"check the disk\"", connection->client_host + 1,
           reason);
    return ERROR_STORAGE;
}

/* Returns the number of ranges. `load` may be NULL. */
static size_t ranges_find(struct connection *connection, struct load *load)
{
    size_t count = 0, before = 0;
    list_each(const struct exchange, exchange, &connection->exchanges, link) {
        if (exchange->state != EXCHANGE_ANSWERED)
            break;
        for (const struct chunk *chunk = exchange->outgoing.first; chunk != NULL;
             chunk = chunk->next) {
            if (before == LOAD_BYTES ||
                (count >= LOAD_RANGES && before >= connection->refused_bytes))
                return count;
            size_t size = chunk->size < LOAD_BYTES - before ? chunk->size : LOAD_BYTES - before;
            if (load != NULL && chunk->data == NULL)
                load->ranges[count] =
                    (struct load_range){chunk->file, chunk->position, size, before};
            count += chunk->data == NULL;
            before += size;
            if (load != NULL)
                load->size = before;
        }
    }
    return count;
}

static void load_run(struct work *work)
{
    struct load *load = container_of(work, struct load, errand.work);
    for (size_t i = 0; i < load->count; i++) {
        const struct load_range *range = &load->ranges[i];
        size_t got = 0;
        enum error error = storage_load(range->file, range->position, range->size, &got);
        if (error != ERROR_NONE || got < range->size) {
            load->failure = error == ERROR_NONE ? "the file ends" : "the disk refused a read";
            load->failed_file = range->file;
            load->size = range->before;
            return;
        }
    }
}

/* The answers before a failure are still sent. The next load then meets it at once. */
static void load_back(struct loop_errand *errand)
{
    struct load *load = container_of(errand, struct load, errand);
    struct connection *connection = load->connection;
    enum error error = ERROR_NONE;
    if (load->failure != NULL && (load->size == 0 || load->size < connection->refused_bytes))
        error = loading_report(connection, load->failed_file, load->failure);
    connection->cached_bytes = load->size;
    connection->cached_ms = loop_now_ms(connection->loop);
    memory_free(load);
    connection_loaded(connection, error);
}

enum error loading_start(struct connection *connection)
{
    size_t count = ranges_find(connection, NULL);
    struct load *load = memory_allocate(sizeof *load + count * sizeof *load->ranges);
    if (load == NULL)
        return ERROR_OUT_OF_MEMORY;
    load->errand = (struct loop_errand){.work.run = load_run, .back = load_back};
    load->connection = connection;
    load->count = ranges_find(connection, load);
    connection->is_loading = true;
    connection->holds++;
    /* An answer to a follower may have records that producers wait for. */
    loop_errand_start(connection->loop, connection_peer(connection) >= 0 ? WORK_URGENT : WORK_COLD,
                      &load->errand);
    return ERROR_NONE;
}
