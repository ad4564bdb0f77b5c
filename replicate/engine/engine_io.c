/* SPDX-License-Identifier: Apache-2.0 */
/* struct raft_io over lanes, files and a carrier. */
#include "replicate/engine/engine_io.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "replicate/engine/disk.h"
#include "replicate/engine/raft_internals.h"
#include "replicate/engine/state.h"

enum {
    HELD_MAX = 256,      /* Messages that wait for a vote. */
    SPACE_LOOK_TICKS = 5 /* Between looks at a disk that nothing is written to. */
};

struct engine_io {
    struct raft_io raft;
    struct engine_io_options options;
    struct disk disk;

    struct list held; /* struct letter, until the vote is stored. */
    unsigned held_count;
    struct list sent; /* struct sent */

    struct timer tick; /* Inside the monitor. */
    unsigned tick_ms;
    atomic_bool tick_due;
    unsigned ticks;
    int64_t discounted_ms;
    raft_io_tick_cb ticked;

    bool closing;
    bool carrier_closed;
    raft_io_close_cb closed; /* NULL once it was called. */
};

/* A message of which libraft is told that it went. */
struct sent {
    struct list link;
    struct raft_io_send *request;
};

static struct engine_io *io_of(struct raft_io *raft)
{
    return raft->impl;
}

static struct engine *engine_of(struct raft_io *raft)
{
    return container_of((struct raft *)raft->data, struct engine, raft);
}

static void wake(struct engine_io *io)
{
    io->options.wake(io->options.context);
}

/* ---- the disk ---- */

static int io_set_term(struct raft_io *raft, raft_term term)
{
    disk_vote(&io_of(raft)->disk, term, 0);
    return 0;
}

static int io_set_vote(struct raft_io *raft, raft_id id)
{
    struct disk *disk = &io_of(raft)->disk;
    disk_vote(disk, disk->term, id);
    return 0;
}

const struct history *engine_io_history(struct raft_io *raft)
{
    return &io_of(raft)->disk.stored_history;
}

void engine_io_history_store(struct raft_io *raft, const struct history *history, bool first)
{
    disk_history(&io_of(raft)->disk, history, first);
}

static int io_append(struct raft_io *raft, struct raft_io_append *request,
                     const struct raft_entry entries[], unsigned count, raft_io_append_cb appended)
{
    request->cb = appended;
    return disk_append(&io_of(raft)->disk, request, entries, count);
}

static int io_truncate(struct raft_io *raft, raft_index index)
{
    return disk_truncate(&io_of(raft)->disk, index);
}

static int io_snapshot_put(struct raft_io *raft, unsigned trailing,
                           struct raft_io_snapshot_put *request,
                           const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb put)
{
    request->cb = put;
    return disk_snapshot_put(&io_of(raft)->disk, request, snapshot, trailing);
}

static int io_snapshot_get(struct raft_io *raft, struct raft_io_snapshot_get *request,
                           raft_io_snapshot_get_cb got)
{
    request->cb = got;
    return disk_snapshot_get(&io_of(raft)->disk, request);
}

static int io_bootstrap(struct raft_io *raft, const struct raft_configuration *members)
{
    return disk_bootstrap(&io_of(raft)->disk, members);
}

/* The engine never asks for it. */
static int io_recover(struct raft_io *raft, const struct raft_configuration *members)
{
    (void)raft;
    (void)members;
    return RAFT_INVALID;
}

static int io_load(struct raft_io *raft, raft_term *term, raft_id *voted_for,
                   struct raft_snapshot **snapshot, raft_index *start_index,
                   struct raft_entry *entries[], size_t *n_entries)
{
    return disk_load(&io_of(raft)->disk, term, voted_for, snapshot, start_index, entries,
                     n_entries);
}

/* ---- messages ---- */

static int io_send(struct raft_io *raft, struct raft_io_send *request,
                   const struct raft_message *message, raft_io_send_cb cb)
{
    struct engine_io *io = io_of(raft);
    struct letter *letter = NULL;
    uint8_t bytes[OLD_DISK_NOTE_BYTES_MAX];
    struct slice note = slice_from(bytes, old_disk_note_write(engine_of(raft), message, bytes));
    if (io->options.carrier != NULL && message->server_address != NULL &&
        letter_new(message, note, &letter) != ERROR_NONE)
        return RAFT_NOMEM;
    struct sent *sent = memory_new(sizeof *sent);
    request->cb = cb;
    sent->request = request;
    list_push(&io->sent, &sent->link);
    if (letter == NULL)
        return 0;
    list_push(&io->held, &letter->link);
    if (++io->held_count > HELD_MAX) { /* A disk that hangs: the oldest says the least. */
        letter_free(container_of(list_take(&io->held), struct letter, link));
        io->held_count--;
    }
    return 0;
}

static void letters_send(struct engine_io *io)
{
    while (disk_vote_is_stored(&io->disk) && !list_empty(&io->held)) {
        struct letter *letter = container_of(list_take(&io->held), struct letter, link);
        io->held_count--;
        io->options.carrier->send(io->options.carrier, letter);
    }
}

void engine_io_flush(struct raft_io *raft)
{
    if (!io_of(raft)->closing)
        letters_send(io_of(raft));
}

static void sent_tell(struct engine_io *io)
{
    struct list sent;
    list_move(&io->sent, &sent);
    for (struct list *link; (link = list_take(&sent)) != NULL;) {
        struct sent *one = container_of(link, struct sent, link);
        one->request->cb(one->request, io->closing ? RAFT_CANCELED : 0);
        memory_free(one);
    }
}

static void message_received(void *context, struct raft_message *message, struct slice note)
{
    struct engine_io *io = context;
    old_disk_receive(engine_of(&io->raft), message, note);
    wake(io);
}

/* ---- clock and chance ---- */

/* Inside the monitor. */
static void tick_fired(struct timer *timer)
{
    struct engine_io *io = container_of(timer, struct engine_io, tick);
    executor_timer_start(io->options.executor, &io->tick, io->tick_ms);
    atomic_store(&io->tick_due, true);
    wake(io);
}

static void tick(struct engine_io *io)
{
    if (!atomic_exchange(&io->tick_due, false) || io->closing)
        return;
    if (++io->ticks % SPACE_LOOK_TICKS == 0)
        disk_space_look(&io->disk);
    io->ticked(&io->raft);
}

static raft_time io_time(struct raft_io *raft)
{
    const struct engine_io *io = io_of(raft);
    return (raft_time)(executor_monotonic_ms(io->options.executor) - io->discounted_ms);
}

void engine_io_discount(struct raft_io *raft, int64_t passed_ms)
{
    io_of(raft)->discounted_ms += passed_ms;
}

static int io_random(struct raft_io *raft, int min, int max)
{
    uint64_t span = (uint64_t)((int64_t)max - min) + 1;
    return min + (int)(executor_random(io_of(raft)->options.executor) % span);
}

/* ---- turning ---- */

static void close_look(struct engine_io *io)
{
    if (io->closed == NULL || !io->carrier_closed || !disk_is_idle(&io->disk))
        return;
    raft_io_close_cb closed = io->closed;
    io->closed = NULL;
    closed(&io->raft);
}

void engine_io_turn(struct engine_io *io, struct engine *engine)
{
    disk_turn(&io->disk);
    io->raft.capacity = disk_space(&io->disk, CAPACITY_FOR_TOPICS_KIB);
    sent_tell(io);
    if (io->closing) {
        close_look(io);
        return;
    }
    tick(io);
    struct raft *raft = io->raft.data;
    if (raft != NULL) {
        /* Otherwise libraft has dropped the consequences of an event half-way, without memory. */
        ASSERT(raft->legacy.prev_state == raft->state);
        internals_complete_requests(raft);
    }
    engine_turn(engine);
    disk_start(&io->disk);
    letters_send(io);
    if (!list_empty(&io->sent))
        wake(io);
}

/* ---- life ---- */

static int io_init(struct raft_io *raft, raft_id id, const char *address)
{
    (void)raft;
    (void)id;
    (void)address;
    return 0;
}

static int io_start(struct raft_io *raft, unsigned ms, raft_io_tick_cb ticked,
                    raft_io_recv_cb received)
{
    struct engine_io *io = io_of(raft);
    struct engine_io_options *options = &io->options;
    io->tick_ms = ms;
    io->ticked = ticked;
    (void)received; /* old_disk_receive hands messages on. */
    io->tick.fire = tick_fired;
    if (options->monitor != NULL)
        monitor_enter(options->monitor);
    executor_timer_start(options->executor, &io->tick, ms);
    if (options->monitor != NULL)
        monitor_leave(options->monitor);
    if (options->carrier != NULL) {
        options->carrier->context = io;
        options->carrier->receive = message_received;
        options->carrier->listen(options->carrier);
    }
    return 0;
}

static void carrier_closed(void *context)
{
    struct engine_io *io = context;
    io->carrier_closed = true;
    wake(io);
}

static void io_close(struct raft_io *raft, raft_io_close_cb closed)
{
    struct engine_io *io = io_of(raft);
    struct engine_io_options *options = &io->options;
    io->closing = true;
    io->closed = closed;
    if (options->monitor != NULL)
        monitor_enter(options->monitor);
    executor_timer_stop(options->executor, &io->tick);
    if (options->monitor != NULL)
        monitor_leave(options->monitor);
    disk_stop(&io->disk);
    for (struct list *link; (link = list_take(&io->held)) != NULL;)
        letter_free(container_of(link, struct letter, link));
    if (options->carrier == NULL) {
        io->carrier_closed = true;
    } else {
        options->carrier->receive = NULL;
        options->carrier->close(options->carrier, carrier_closed, io);
    }
    wake(io);
}

static const struct raft_io raft_io = {
    .version = 2,
    .init = io_init,
    .close = io_close,
    .load = io_load,
    .start = io_start,
    .bootstrap = io_bootstrap,
    .recover = io_recover,
    .set_term = io_set_term,
    .set_vote = io_set_vote,
    .send = io_send,
    .append = io_append,
    .truncate = io_truncate,
    .snapshot_put = io_snapshot_put,
    .snapshot_get = io_snapshot_get,
    .time = io_time,
    .random = io_random,
};

enum error engine_io_new(const struct engine_io_options *options, struct engine_io **ret_io,
                         struct failure *failure)
{
    struct engine_io *io = memory_new(sizeof *io);
    io->options = *options;
    io->raft = raft_io;
    io->raft.impl = io;
    list_init(&io->held);
    list_init(&io->sent);
    struct disk_options disk = {.storage = options->storage,
                                .directory = options->directory,
                                .room_bytes = options->room_bytes,
                                .monitor = options->monitor,
                                .executor = options->executor,
                                .wake = options->wake,
                                .context = options->context};
    enum error error = disk_open(&io->disk, &disk, failure);
    if (error != ERROR_NONE) {
        memory_free(io);
        return error;
    }
    *ret_io = io;
    return ERROR_NONE;
}

struct raft_io *engine_io_raft(struct engine_io *io)
{
    return &io->raft;
}

void engine_io_free(struct engine_io *io)
{
    if (io == NULL)
        return;
    disk_close(&io->disk);
    memory_free(io);
}
