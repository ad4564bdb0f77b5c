/* SPDX-License-Identifier: Apache-2.0 */
/* The state machine that libraft drives: applies committed entries to the catalog, takes and
 * restores snapshots of it. Everything here runs on the loop's thread and enters the monitor to
 * change the catalog. */
#include "base/account.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/report_output.h"
#include "replicate/engine/engine_io.h"
#include "replicate/engine/state.h"

#include <inttypes.h>
#include <stdlib.h>

enum { STAY_NS_MIN = 8 * 1000 * 1000, STAY_NS_MAX = 2 * STAY_NS_MIN };

void submission_answer(struct submission *submission, const struct catalog_outcome *outcome)
{
    if (submission->proposal == NULL)
        return;
    catalog_proposal_complete(submission->engine->catalog, submission->proposal, outcome);
    submission->proposal = NULL;
}

/* The submission of an entry. One with its index and another term lost its place in the log to
 * another leader's entry, and its callback has not come yet. */
static struct submission *submission_of(struct engine *engine, uint64_t index, uint64_t term)
{
    list_each(struct submission, submission, &engine->submitted, link)
        if (submission->apply.index == index && submission->term == term)
            return submission;
    return NULL;
}

/* A node that cannot apply what the others applied must not serve from an image that has a hole:
 * it stops, and recovers when it is started again. */
_Noreturn static void stop_the_node(uint64_t index, const char *why)
{
    report(REPORT_ERROR, "metadata_apply_failed", "",
           "index=%" PRIu64 " reason=\"%s\" lost=nothing "
           "do=\"start the node again\"",
           index, why);
    report_output_flush();
    abort();
}

/* No message is read or sent during an apply, and on a busy machine one can outlast an election
 * timeout. So its time does not count as the others' silence, and they get signs of life. */
static void contact_keep(struct engine *engine)
{
    int64_t passed_ms = executor_monotonic_ms(engine->executor) - engine->busy_since_ms;
    engine_io_discount(engine->io, passed_ms);
    engine->busy_ms += passed_ms;
    if (engine->busy_ms >= (int64_t)engine->raft.heartbeat_timeout) {
        engine->busy_ms = 0;
        commit_repeat(engine);
        engine_io_flush(engine->io);
    }
    engine->busy_since_ms = executor_monotonic_ms(engine->executor);
}

/* Goes by the clock, because each pause also delays the timers, and with them this node's
 * heartbeats. After a long pause the apply gets as much time, within a limit. */
static void pause_if_due(struct catalog_pause *pause)
{
    struct engine *engine = container_of(pause, struct engine, pause);
    int64_t paused_ns = executor_monotonic_ns(engine->executor);
    if (paused_ns < engine->pause_due_ns)
        return;
    monitor_leave(engine->monitor);
    contact_keep(engine);
    monitor_enter(engine->monitor);
    monitor_pause(engine->monitor);
    int64_t now_ns = executor_monotonic_ns(engine->executor);
    int64_t stay_ns = STAY_NS_MIN + now_ns - paused_ns;
    engine->pause_due_ns = now_ns + (stay_ns < STAY_NS_MAX ? stay_ns : STAY_NS_MAX);
}

static void change_begin(struct engine *engine)
{
    engine->busy_since_ms = executor_monotonic_ms(engine->executor);
    engine_monitor_enter(engine);
    engine->pause_due_ns = executor_monotonic_ns(engine->executor) + STAY_NS_MIN;
    catalog_set_pause(engine->catalog, engine->monitor != NULL ? &engine->pause : NULL);
}

static void change_end(struct engine *engine)
{
    catalog_set_pause(engine->catalog, NULL);
    engine_monitor_leave(engine);
    contact_keep(engine);
}

/* libraft counts entries, and one may have a megabyte. So large ones bring the snapshot forward. */
static void entry_count(struct engine *engine, size_t size)
{
    enum { LEAST_BYTES = 256 << 10, PART_OF_SNAPSHOT = 4, PART_OF_SHARE = 16 };
    account_set(ACCOUNT_METADATA, &engine->fresh_bytes, engine->fresh_bytes + size);
    engine->is_log_large |=
        engine->fresh_bytes > LEAST_BYTES + engine->snapshot_bytes / PART_OF_SNAPSHOT &&
        engine->fresh_bytes > account_share(ACCOUNT_REPLICATION) / PART_OF_SHARE;
    if (engine->is_log_large)
        raft_set_snapshot_threshold(&engine->raft, 1);
}

/* Of a large log only the entries since the last snapshot stay. */
static void snapshot_count(struct engine *engine, size_t size)
{
    uint64_t fresh_count = raft_last_applied(&engine->raft) - engine->snapshot_index;
    bool keeps_fewer =
        engine->is_log_large && fresh_count > 0 && fresh_count < engine->snapshot_trailing;
    raft_set_snapshot_trailing(&engine->raft,
                               keeps_fewer ? (unsigned)fresh_count : engine->snapshot_trailing);
    account_set(ACCOUNT_METADATA, &engine->trailing_bytes, engine->fresh_bytes);
    account_set(ACCOUNT_METADATA, &engine->fresh_bytes, 0);
    engine->is_log_large = false;
    engine->snapshot_bytes = size;
}

static int machine_apply(struct raft_fsm *machine, const struct raft_buffer *buffer, void **result)
{
    struct engine *engine = machine->data;
    const uint8_t *bytes;
    size_t size;
    uint64_t term;
    uint64_t index = raft_last_applied(&engine->raft) + 1;
    *result = NULL;
    if (!entry_decode(buffer, &bytes, &size, &term))
        stop_the_node(index, "an entry of another program");
    if (!entry_belongs(buffer, index))
        stop_the_node(index, "an entry of another place in the log");

    change_begin(engine);
    struct catalog_outcome outcome =
        catalog_apply(engine->catalog, (int64_t)index, (int32_t)term, bytes, size);
    if (outcome.error == ERROR_OUT_OF_MEMORY)
        stop_the_node(index, "out of memory");
    struct submission *submission = submission_of(engine, index, term);
    if (submission != NULL)
        submission_answer(submission, &outcome);
    change_end(engine);
    entry_count(engine, size);
    return 0;
}

static int machine_snapshot(struct raft_fsm *machine, struct raft_buffer **ret_buffers,
                            unsigned *ret_count)
{
    struct engine *engine = machine->data;
    uint8_t *bytes = NULL;
    size_t size = 0;
    /* Only this thread changes the image, so it reads it outside the monitor. */
    enum error error = catalog_snapshot(engine->catalog, &bytes, &size);
    struct raft_buffer *buffers = error == ERROR_NONE ? raft_malloc(sizeof *buffers) : NULL;
    bool taken =
        buffers != NULL && entry_encode(bytes, size, 0, raft_current_term(&engine->raft), buffers);
    memory_free(bytes);
    if (!taken) { /* libraft tries again after the next entries. */
        raft_free(buffers);
        report(REPORT_WARNING, "metadata_snapshot_failed", "", "reason=\"%s\" lost=nothing",
               error_text(ERROR_OUT_OF_MEMORY));
        return RAFT_NOMEM;
    }
    snapshot_count(engine, size);
    engine->snapshot_index = raft_last_applied(&engine->raft);
    raft_set_snapshot_threshold(&engine->raft, engine->snapshot_threshold); /* See image.c. */
    *ret_buffers = buffers;
    *ret_count = 1;
    return 0;
}

/* Takes the buffer when it returns 0. */
static int machine_restore(struct raft_fsm *machine, struct raft_buffer *buffer)
{
    struct engine *engine = machine->data;
    const uint8_t *bytes;
    size_t size;
    uint64_t term;
    enum error error = ERROR_MALFORMED;
    if (entry_decode(buffer, &bytes, &size, &term)) {
        change_begin(engine);
        error = catalog_restore(engine->catalog, bytes, size);
        engine->snapshot_index = (uint64_t)catalog_applied_index(engine->catalog);
        change_end(engine);
    }
    if (error != ERROR_NONE) {
        engine->restore_failed = true;
        return error == ERROR_OUT_OF_MEMORY ? RAFT_NOMEM : RAFT_CORRUPT;
    }
    raft_free(buffer->base);
    return 0;
}

void machine_init(struct engine *engine)
{
    engine->pause.offer = pause_if_due;
    engine->machine = (struct raft_fsm){
        .version = 1,
        .data = engine,
        .apply = machine_apply,
        .snapshot = machine_snapshot,
        .restore = machine_restore,
    };
}
