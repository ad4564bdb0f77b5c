/* SPDX-License-Identifier: Apache-2.0 */
/* The records that a rewind sets aside, and the plan by which `topicfs set-aside` puts them back.
 * The plan appends to a copy of the log in memory, because the ledger gives each record one offset.
 * Checked:
 *
 *   every record that a reader of committed ones got, and no longer gets, goes back or is listed
 *   no other record goes back, and none twice, also if the run is cut off and repeated */
#include "sim/mirrors_script.h"

#include "aside/plan.h"
#include "base/byteorder.h"
#include "log/set_aside.h"
#include "sim/simulated_disk.h"
#include "sim/simulated_file.h"

#include <stdio.h>
#include <stdlib.h>

enum { OLD_FILES_MAX = 64, TAILS_MAX = 16, BATCH_BYTES = 400 };

struct put_back {
    struct side_log *log;
    enum sight before[MIRRORING_RECORDS], after[MIRRORING_RECORDS]; /* The rewind. */
    bool is_restored[MIRRORING_RECORDS], is_listed[MIRRORING_RECORDS];
    uint64_t old_files[OLD_FILES_MAX]; /* Hashes of the paths from before the rewind. */
    uint32_t old_count;
    bool is_rewound;
    struct {
        struct text bytes;
        int64_t offset; /* The name of its file. */
    } tails[TAILS_MAX];
    uint32_t tail_count;
    struct text live;
    struct aside_memory_log tail_log, live_log;
    struct aside_writer writer;
    int64_t appends_left;
};

/* Keeps the new tails. A rewind that a new leader repeats leaves one of the source's records too.
 */
static void file_visit(void *context, const char *path, const uint8_t *bytes, uint64_t size)
{
    struct put_back *put = context;
    uint64_t hash = simulated_hash(size, path, strlen(path));
    char folder[100];
    (void)snprintf(folder, sizeof folder, SET_ASIDE_DIRECTORY "/%s-%d/", put->log->topic,
                   put->log->partition);
    if (bytes == NULL || strstr(path, folder) == NULL || !slice_ends_with(slice_of(path), ".log"))
        return;
    for (uint32_t i = 0; i < put->old_count; i++)
        if (put->old_files[i] == hash)
            return;
    if (!put->is_rewound) {
        ASSERT(put->old_count < OLD_FILES_MAX);
        put->old_files[put->old_count++] = hash;
    } else if (size > 0) {
        ASSERT(put->tail_count < TAILS_MAX);
        text_add_bytes(&put->tails[put->tail_count].bytes, bytes, size);
        put->tails[put->tail_count++].offset = strtoll(strrchr(path, '/') + 1, NULL, 10);
    }
}

static void files_visit(struct put_back *put)
{
    for (int i = 0; i < SIDE_NODES; i++)
        simulated_disk_walk(put->log->side->cluster->nodes[i].disk, file_visit, put);
}

struct put_back *put_back_begin(struct side_log *log)
{
    struct put_back *put = simulation_allocate(sizeof *put);
    put->log = log;
    ledger_read(log, put->before, NULL);
    files_visit(put);
    return put;
}

static uint32_t serial_at(const struct aside_cursor *cursor)
{
    uint32_t serial;
    memcpy(&serial, cursor->record.value.data, sizeof serial);
    return serial % MIRRORING_RECORDS;
}

static void restored_judge(struct put_back *put, uint32_t serial)
{
    const struct mirroring_record *record = &put->log->side->all->records[serial];
    cluster_say(put->log->side->cluster, "%s-%d: record %u is put back", put->log->topic,
                put->log->partition, serial);
    if (put->is_restored[serial] || put->after[serial] == SIGHT_SHOWN)
        ledger_fail(put->log, record->offset, "a record is put back twice");
    /* The tail may be from a replica that had compacted less than the leader. A torn
     * transaction returns whole, also if this side has deleted its beginning. */
    bool may_be_unseen = put->log->index == TABLE ||
                         (record->transaction != 0 && record->offset < put->log->deleted_to);
    if ((put->before[serial] == SIGHT_NONE && !may_be_unseen) || record->fate == WRITE_ABORTED)
        ledger_fail(put->log, record->offset, "a record is put back that was not committed");
    if (record->transaction == 0 && twin_of(put->log)->cells[record->offset].serial == serial)
        ledger_fail(put->log, record->offset, "a record is put back that the source has removed");
    put->is_restored[serial] = true;
    mirroring_met(MET_PUT_BACK, true);
    mirroring_met(MET_PUT_BACK_WHOLE, twin_of(put->log)->cells[record->offset].serial == serial);
}

/* A run is cut off after some appends, and never learns that its last one was stored. */
static enum error batch_append(struct aside_writer *writer, struct slice batch, int64_t *ret_offset)
{
    struct put_back *put = container_of(writer, struct put_back, writer);
    struct aside_memory_log added;
    struct aside_cursor cursor;
    *ret_offset = put->live_log.log.end_offset;
    text_add_bytes(&put->live, batch.data, batch.size);
    uint8_t *stored = (uint8_t *)put->live.bytes + put->live.size - batch.size;
    store_be64(stored, (uint64_t)*ret_offset);
    store_be32(stored + BATCH_LEADER_EPOCH_AT, INT32_MAX); /* The topic is open again by then. */
    put->live_log.bytes = slice_from(put->live.bytes, put->live.size);
    aside_memory_log_init(&added, slice_from(stored, batch.size), false);
    aside_cursor_init(&cursor, &added.log, 0);
    while (aside_cursor_next(&cursor))
        restored_judge(put, serial_at(&cursor));
    enum error error = aside_cursor_done(&cursor);
    ASSERT(error == ERROR_NONE);
    return --put->appends_left == 0 ? ERROR_NETWORK : ERROR_NONE;
}

static void plan_run(struct put_back *put, int64_t appends)
{
    const struct side_log *log = put->log;
    struct aside_records records;
    struct aside_plan plan;
    int64_t start = put->live_log.log.start_offset, end = put->live_log.log.end_offset;
    aside_memory_log_init(&put->live_log, slice_from(put->live.bytes, put->live.size), true);
    put->live_log.log.start_offset = start;
    if (put->live_log.log.end_offset < end)
        put->live_log.log.stable_offset = put->live_log.log.end_offset = end;
    enum error error = aside_plan_make(
        &(struct aside_question){.copy = &put->tail_log.log,
                                 .own = &put->live_log.log,
                                 .target = &put->live_log.log,
                                 .origin = aside_origin(slice_of(log->topic), log->partition),
                                 .is_tail = true,
                                 .own_is_compacted = log->index == TABLE,
                                 .target_is_compacted = log->index == TABLE},
        &plan);
    ASSERT(error == ERROR_NONE);
    for (aside_records_init(&records, &plan); aside_records_next(&records);)
        if ((*records.fate & (FATE_NEWER | FATE_UNCOMPARED)) != 0)
            put->is_listed[serial_at(&records.cursor)] = true;
    (void)aside_records_done(&records);
    put->appends_left = appends;
    put->writer = (struct aside_writer){.batch_bytes_max = BATCH_BYTES, .append = batch_append};
    error = aside_put_back(&plan, &put->writer);
    ASSERT(error == ERROR_NONE || error == ERROR_NETWORK);
    aside_plan_done(&plan);
}

static void tail_restore(struct put_back *put, uint32_t index)
{
    const struct text *bytes = &put->tails[index].bytes;
    aside_memory_log_init(&put->tail_log, slice_from(bytes->bytes, bytes->size), false);
    put->tail_log.base_offset = put->tails[index].offset;
    /* Only the first run draws a number, so the number of tails does not change a seed's course. */
    plan_run(put, index == 0 ? random_between(&put->log->side->all->random, 1, 3) : 1);
    plan_run(put, -1);
    plan_run(put, -1);
}

static void losses_judge(const struct put_back *put, int64_t from_offset)
{
    const struct side_log *log = put->log;
    bool is_replaced[MIRRORING_KEYS] = {false};
    for (int64_t offset = log->end - 1; offset >= log->deleted_to; offset--) {
        uint32_t serial = log->cells[offset].serial;
        bool *replaced = &is_replaced[log->side->all->records[serial].key];
        if (serial == 0 || put->before[serial] == SIGHT_NONE)
            continue;
        /* The source has aborted the beginning of a transaction whose marker it never got. */
        bool is_torn =
            log->index != TABLE && log->index != TRIMMED && put->after[serial] == SIGHT_NONE;
        bool is_forked = offset >= from_offset && twin_of(log)->cells[offset].serial != serial;
        if (put->before[serial] == SIGHT_SHOWN && (is_torn || is_forked) && !*replaced &&
            !put->is_restored[serial] && !put->is_listed[serial])
            ledger_fail(log, offset, "a record that was rewound is neither put back nor listed");
        *replaced = log->index == TABLE;
    }
}

void put_back_end(struct put_back *put, int64_t from_offset)
{
    struct side_log *log = put->log, *live = twin_of(log);
    put->is_rewound = true;
    files_visit(put);
    if (from_offset >= 0 && log->rewinds == 1) {
        ledger_read(live, put->after, &put->live); /* The copy is going to equal it. */
        put->live_log.log =
            (struct aside_log){.start_offset = live->start, .end_offset = live->end};
        for (uint32_t i = 0; i < put->tail_count; i++)
            tail_restore(put, i);
        losses_judge(put, from_offset);
    }
    for (uint32_t i = 0; i < put->tail_count; i++)
        text_done(&put->tails[i].bytes);
    text_done(&put->live);
    free(put);
}
