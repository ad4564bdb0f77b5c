/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the next checkpoint from the last one and the nodes' answers. */
#include "backup/rounds/state.h"

#include "backup/restore.h"
#include "base/memory.h"
#include "handle/cluster/clock_state.h"

#include <stdlib.h>

enum { ROW_SPANS_MAX = 64 };

struct assembly {
    struct rounds *rounds;
    const struct checkpoint *base;
    struct checkpoint *next;
    uint32_t base_row, base_span; /* The first that is not behind us. */
    bool has_changed;
};

static const struct backup_round_response *answer_of(const struct round_node *node)
{
    return node->request == NULL || node->has_failed ? NULL : node->request->response;
}

/* Finds each answer's entry, and allocates the arrays. */
static enum error answers_match(struct assembly *assembly)
{
    struct round *round = &assembly->rounds->round;
    const struct checkpoint *base = assembly->base;
    struct checkpoint *next = assembly->next;
    size_t tails = base->tail_count, spans = base->span_count;
    if (round->entry_count > 0)
        qsort(round->entries, round->entry_count, sizeof *round->entries, checkpoint_row_compare);
    for (uint32_t i = 0; i < round->node_count; i++) {
        const struct backup_round_response *response = answer_of(&round->nodes[i]);
        for (uint32_t r = 0; response != NULL && r < response->rows_count; r++) {
            const struct backup_round_response_row *answer = &response->rows[r];
            struct checkpoint_row key = {.topic_id = answer->topic_id,
                                         .partition = answer->partition_index};
            struct entry *entry = round->entry_count == 0
                                      ? NULL
                                      : bsearch(&key, round->entries, round->entry_count,
                                                sizeof *entry, checkpoint_row_compare);
            if (entry == NULL || answer->first_tail < 0 || answer->tail_count < 0 ||
                (int64_t)answer->first_tail + answer->tail_count > response->tails_count)
                continue;
            entry->answer = answer;
            entry->tail_base = (uint32_t)tails;
            spans += (size_t)answer->tail_count;
        }
        tails += response == NULL ? 0 : response->tails_count;
    }
    next->rows = memory_allocate_array(round->entry_count, sizeof *next->rows);
    next->spans = memory_allocate_array(spans, sizeof *next->spans);
    next->tails = memory_allocate_array(tails, sizeof *next->tails);
    if (next->rows == NULL || next->spans == NULL || next->tails == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (; next->tail_count < base->tail_count; next->tail_count++)
        next->tails[next->tail_count] = base->tails[next->tail_count];
    for (uint32_t i = 0; i < round->node_count; i++) {
        const struct backup_round_response *response = answer_of(&round->nodes[i]);
        for (uint32_t t = 0; response != NULL && t < response->tails_count; t++)
            next->tails[next->tail_count++] =
                (struct tail_name){.id = response->tails[t].id,
                                   .object_bytes = (uint32_t)response->tails[t].object_bytes,
                                   .index_bytes = (uint32_t)response->tails[t].index_bytes};
    }
    return ERROR_NONE;
}

/* ---- rows ---- */

/* The entry's row in the last checkpoint; entries come in the order of rows. */
static const struct checkpoint_row *last_row(struct assembly *assembly, const struct entry *entry)
{
    const struct checkpoint *base = assembly->base;
    for (; assembly->base_row < base->row_count; assembly->base_row++) {
        const struct checkpoint_row *row = &base->rows[assembly->base_row];
        int order = checkpoint_row_compare(row, &entry->row);
        if (order >= 0)
            return order == 0 ? row : NULL;
        assembly->base_span += row->span_count;
    }
    return NULL;
}

/* A span that grows saves bytes in each checkpoint, but keeps every tail of its lane in between,
 * and all its tails until pieces cover its end. */
static void span_add(struct assembly *assembly, struct checkpoint_row *row, uint32_t tail,
                     int64_t from_offset)
{
    struct checkpoint *next = assembly->next;
    uint32_t lane = tail_lane(&next->tails[tail]);
    uint32_t new_tails = next->tail_count - assembly->base->tail_count;
    for (uint32_t i = 1; i <= row->span_count; i++) {
        struct checkpoint_span *span = &next->spans[next->span_count - i];
        if (tail_lane(&next->tails[span->first_tail]) != lane)
            continue;
        bool is_near = lane == 0 || tail - span->last_tail <= 2 * new_tails;
        if ((span->base_offset < checkpoint_row_floor(row) || !is_near) &&
            row->span_count < ROW_SPANS_MAX)
            break;
        span->last_tail = tail;
        span->end_offset = row->end_offset;
        return;
    }
    next->spans[next->span_count++] = (struct checkpoint_span){.first_tail = tail,
                                                               .last_tail = tail,
                                                               .base_offset = from_offset,
                                                               .end_offset = row->end_offset};
    row->span_count++;
}

/* False: the answer would leave a gap. */
static bool row_take(const struct backup_round_response_row *answer,
                     const struct checkpoint_row *last, struct checkpoint_row *row)
{
    row->start_offset = answer->start_offset;
    row->end_offset = answer->end_offset;
    row->last_epoch = answer->last_epoch;
    row->is_behind = answer->is_behind;
    if (answer->manifest.size != 0 &&
        (answer->manifest.size != MANIFEST_HEAD_BYTES ||
         !manifest_head_decode(answer->manifest.data, &row->manifest)))
        return false;
    int64_t floor = checkpoint_row_floor(row);
    bool joins = answer->restarts ? answer->from_offset == floor
                                  : last != NULL && answer->from_offset == last->end_offset &&
                                        checkpoint_row_floor(last) <= floor;
    return joins && row->start_offset >= 0 && row->last_epoch >= -1 &&
           floor <= answer->from_offset && answer->from_offset <= row->end_offset &&
           (answer->tail_count > 0) == (answer->from_offset < row->end_offset);
}

static bool row_differs(const struct checkpoint_row *row, const struct checkpoint_row *last)
{
    if (last == NULL)
        return row->end_offset > 0;
    return row->start_offset != last->start_offset || row->end_offset != last->end_offset ||
           !uuid_equals(&row->manifest.id, &last->manifest.id) ||
           (last->is_behind && !row->is_behind);
}

/* A restored cluster has the transactions of its parent, though it may have no coordinator yet. */
static bool may_lack_restored_records(const struct assembly *assembly,
                                      const struct checkpoint_row *last)
{
    struct uuid parent = generation_parent(assembly->rounds->broker->catalog).generation;
    return !uuid_is_zero(&parent) && (last == NULL || last->is_behind);
}

static void row_add(struct assembly *assembly, const struct entry *entry,
                    const struct catalog_topic *topic)
{
    struct round *round = &assembly->rounds->round;
    struct checkpoint *next = assembly->next;
    const struct checkpoint_row *last = last_row(assembly, entry);
    const struct backup_round_response_row *answer = entry->answer;
    struct checkpoint_row row = entry->row;
    if (answer == NULL || !row_take(answer, last, &row)) {
        answer = NULL;
        round->lacks_schemas |= strcmp(topic->name, "_schemas") == 0;
        row = last != NULL ? *last : entry->row;
        row.last_epoch = last != NULL ? last->last_epoch : -1;
        row.is_behind = true;
    }
    row.span_count = 0;
    for (uint32_t i = 0; last != NULL && i < last->span_count; i++) {
        const struct checkpoint_span *span = &assembly->base->spans[assembly->base_span + i];
        if ((answer != NULL && answer->restarts) || span->end_offset <= checkpoint_row_floor(&row))
            continue;
        next->spans[next->span_count++] = *span;
        row.span_count++;
    }
    for (int32_t i = 0; answer != NULL && i < answer->tail_count; i++) {
        span_add(assembly, &row, entry->tail_base + (uint32_t)(answer->first_tail + i),
                 answer->from_offset);
        assembly->has_changed = true;
    }
    assembly->has_changed |= row_differs(&row, last);
    if (row.is_behind &&
        !plan_is_given_up(assembly->rounds->broker->catalog, topic, row.partition)) {
        round->is_complete = false;
        round->is_torn |= round->coordinators != 0 || strcmp(topic->name, "_schemas") == 0 ||
                          may_lack_restored_records(assembly, last);
        round_note(round, ERROR_REQUEST_TIMED_OUT, "%.200s/%d is behind", topic->name,
                   row.partition);
    }
    if (row.end_offset > 0 || row.is_behind)
        next->rows[next->row_count++] = row;
}

static enum error rows_add(struct assembly *assembly)
{
    struct round *round = &assembly->rounds->round;
    const struct catalog *catalog = assembly->rounds->broker->catalog;
    /* The plan may lack that topic, so the image would show it as finished, and empty. */
    if (round->has_new_restore) {
        round_note(round, ERROR_REQUEST_TIMED_OUT, "a restore has begun during the round");
        return ERROR_INTERRUPTED;
    }
    round->is_complete = true;
    for (uint32_t i = 0; i < round->entry_count; i++) {
        const struct entry *entry = &round->entries[i];
        const struct catalog_topic *topic = catalog_held_find_id(catalog, &entry->row.topic_id);
        /* A topic that was renamed between two stages has two entries. */
        if (topic == NULL || (i > 0 && checkpoint_row_compare(entry - 1, entry) == 0))
            continue;
        if (entry->row.partition >= 0) {
            row_add(assembly, entry, topic);
        } else if (!restore_has_topic(catalog, topic)) {
            /* The image would show it as finished, and empty. */
            round_note(round, ERROR_REQUEST_TIMED_OUT, "a restore has ended during the round");
            return ERROR_INTERRUPTED;
        }
    }
    return ERROR_NONE;
}

/* ---- tails ---- */

/* Drops the tails that no span has. */
static enum error tails_sift(struct checkpoint *next)
{
    struct place {
        int32_t begun[TAIL_LANES]; /* Spans that begin here, less those that ended before. */
        uint32_t index;
    } *places = memory_allocate_array(next->tail_count + 1, sizeof *places);
    if (places == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < next->span_count; i++) {
        const struct checkpoint_span *span = &next->spans[i];
        uint32_t lane = tail_lane(&next->tails[span->first_tail]);
        places[span->first_tail].begun[lane]++;
        places[span->last_tail + 1].begun[lane]--;
    }
    int32_t open[TAIL_LANES] = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < next->tail_count; i++) {
        for (uint32_t lane = 0; lane < TAIL_LANES; lane++)
            open[lane] += places[i].begun[lane];
        places[i].index = count;
        if (open[tail_lane(&next->tails[i])] > 0)
            next->tails[count++] = next->tails[i];
    }
    next->tail_count = count;
    struct checkpoint_span *span = next->spans;
    for (struct checkpoint_row *row = next->rows; row < next->rows + next->row_count; row++) {
        row->first_tail = row->span_count == 0 ? 0 : count;
        for (uint32_t i = 0; i < row->span_count; i++, span++) {
            span->first_tail = places[span->first_tail].index;
            span->last_tail = places[span->last_tail].index;
            if (span->first_tail < row->first_tail)
                row->first_tail = span->first_tail;
        }
    }
    memory_free(places);
    return ERROR_NONE;
}

/* ---- the whole ---- */

/* Names sort by age even when clocks disagree. So one name in the future would misdate all later
 * checkpoints until that time, and a clock that may be more than a day ahead is not used. */
static int64_t name_time_ms(const struct rounds *rounds)
{
    enum { DAY_MS = 86400000 };
    int64_t time_ms = rounds->round.started_ms;
    int64_t earliest_ms =
        executor_wall_clock_ms(rounds->executor) - clock_uncertainty_ms(rounds->broker);
    if (time_ms - earliest_ms > DAY_MS)
        time_ms = earliest_ms;
    return time_ms > rounds->opening.last_ms ? time_ms : rounds->opening.last_ms + 1;
}

static enum error head_fill(struct assembly *assembly)
{
    struct rounds *rounds = assembly->rounds;
    const struct catalog *catalog = rounds->broker->catalog;
    const struct catalog_node *self = catalog_node_find(catalog, rounds->broker->node_id);
    struct checkpoint *next = assembly->next;
    next->name =
        checkpoint_name_make(&rounds->opening.generation, name_time_ms(rounds),
                             (uint16_t)executor_random(rounds->executor), !rounds->round.is_torn);
    next->catalog_index = catalog_applied_index(catalog);
    next->catalog_hash = catalog_hash(catalog);
    next->writer_id = rounds->broker->node_id;
    next->writer_incarnation = self == NULL ? UUID_ZERO : self->incarnation_id;
    uint8_t *image = NULL;
    size_t size = 0;
    enum error error = catalog_snapshot(catalog, &image, &size);
    if (error != ERROR_NONE)
        return error;
    next->memory = image;
    next->image = slice_from(image, size);
    error = gone_fill(rounds, assembly->base, next);
    return error != ERROR_NONE ? error : ahead_fill(rounds, assembly->base, next);
}

/* Checkpoints age only while newer ones are written. An idle cluster would keep deleted records in
 * the bucket for ever. */
static bool is_a_grace_old(const struct rounds *rounds, const struct checkpoint *base)
{
    int64_t now_ms = executor_expiry_clock_ms(rounds->executor);
    if (now_ms > rounds->round.started_ms)
        now_ms = rounds->round.started_ms;
    return now_ms - base->name.time_ms >= rounds_setting(rounds, "topicfs.backup.grace.ms");
}

enum error assembly_make(struct rounds *rounds)
{
    static const struct checkpoint no_base;
    struct round *round = &rounds->round;
    const struct checkpoint *base = rounds->opening.base;
    struct assembly assembly = {.rounds = rounds, .base = base != NULL ? base : &no_base};
    round->next = assembly.next = memory_new(sizeof *round->next);
    enum error error = answers_match(&assembly);
    if (error == ERROR_NONE)
        error = rows_add(&assembly);
    if (error != ERROR_NONE)
        return error;
    if (base != NULL && !assembly.has_changed &&
        base->catalog_hash == catalog_hash(rounds->broker->catalog) &&
        (base->name.is_whole || round->is_torn) && rounds->opening.last_ms == base->name.time_ms &&
        !is_a_grace_old(rounds, base) && !gone_has_expired(rounds, base) &&
        !ahead_has_news(rounds) && !copies_want_checkpoint(rounds)) {
        checkpoint_free(round->next);
        round->next = NULL;
        return ERROR_NONE;
    }
    error = tails_sift(assembly.next);
    return error != ERROR_NONE ? error : head_fill(&assembly);
}
