/* SPDX-License-Identifier: Apache-2.0 */
/* The merge of a pipe through any fetches, batches and takeovers, its deadlines, and its sums. */
#include "pipe/input/merge.h"
#include "pipe/state/store.h"
#include "pipe/work/decimal.h"
#include "tests/test.h"

#include <stdlib.h>
#include <sys/param.h>

enum { SOURCES = 3, RECORDS = 30, ALL = SOURCES * RECORDS, SEEDS = 1500, KEYS = 200 };
#define BEGIN_MS INT64_C(1790000000000)

struct world {
    unsigned seed;
    bool is_rough; /* Fetches and batches are small, and workers die. */
    bool is_live;  /* Records arrive meanwhile, and each worker has another grace. */
    bool has_fast_clocks;
    int64_t times[SOURCES][RECORDS], timestamps[SOURCES][RECORDS], written[SOURCES];
    struct merge merge;
    struct merge_source sources[SOURCES];
    /* The rest is committed. */
    struct merge_place places[SOURCES];
    int64_t watermark;
    int taken[SOURCES][RECORDS], count, good_count;
    int64_t good[ALL][3]; /* The source, the offset and the watermark. */
};

static uint32_t below(struct world *world, uint32_t limit)
{
    return (uint32_t)rand_r(&world->seed) % limit;
}

static void take_over(struct world *world, int64_t grace_ms, bool sorts)
{
    merge_close(&world->merge);
    for (int i = 0; i < SOURCES; i++)
        world->sources[i] = (struct merge_source){.begun = world->places[i]};
    world->merge =
        (struct merge){world->sources,     SOURCES, grace_ms, sorts, .watermark = world->watermark,
                       .rules = {10, true}};
    merge_open(&world->merge);
}

static void sources_fetch(struct world *world)
{
    for (int i = 0; i < SOURCES; i++) {
        struct merge_source *source = &world->sources[i];
        int64_t more = world->is_live ? below(world, 3) : RECORDS;
        source->ripe_end = source->end;
        source->end = world->written[i] = MIN(world->written[i] + more, RECORDS);
        uint32_t count = world->is_rough ? below(world, 6) : RECORDS;
        for (count *= merge_source_is_hungry(source); count > 0 && source->next < source->end;
             count--, source->next++) {
            const struct record record = {.offset = source->next,
                                          .timestamp = world->timestamps[i][source->next],
                                          .headers = SLICE_EMPTY};
            assert_int_equal(inbox_add(&source->queue, &(struct record_place){0}, &record), 0);
            inbox_entry(&source->queue, source->queue.count - 1)->time =
                world->times[i][source->next];
        }
    }
}

static void commit(struct world *world, const struct inbox *batch, uint32_t count)
{
    struct merge_place rests[SOURCES];
    for (int i = 0; i < SOURCES; i++)
        rests[i] = merge_source_rest(&world->sources[i]);
    merge_places_advance(&world->merge, batch, count, rests, world->places);
    for (uint32_t i = 0; i < count; i++, world->count++) {
        const struct inbox_entry *entry = inbox_entry(batch, i);
        const int64_t facts[] = {entry->source, entry->offset, entry->watermark};
        assert_int_equal(world->taken[entry->source][entry->offset]++, 0);
        assert_true(entry->watermark >= world->watermark);
        world->watermark = entry->watermark;
        if (entry->time != PIPE_NO_TIME)
            memcpy(world->good[world->good_count++], facts, sizeof facts);
    }
    if (count == batch->count)
        world->watermark = world->merge.watermark;
}

static void world_live(struct world *world, int64_t grace_ms, bool sorts, uint32_t disorder_ms)
{
    bool flushes = false;
    for (int i = 0; i < ALL; i++) {
        int64_t time = BEGIN_MS + i / 2 + below(world, disorder_ms);
        world->timestamps[i % SOURCES][i / SOURCES] = time;
        /* Times that are ahead from the start would be taken for due dates. */
        if (world->has_fast_clocks && i >= SOURCES && below(world, 5) == 0)
            time += 11 + below(world, 40);
        world->times[i % SOURCES][i / SOURCES] =
            i >= SOURCES * world->has_fast_clocks && below(world, 15) == 0 ? PIPE_NO_TIME : time;
    }
    world->watermark = PIPE_NO_TIME;
    take_over(world, grace_ms, sorts);
    for (int steps = 0; world->count < ALL; steps++) {
        struct inbox batch = {0};
        struct merge_order order = {&batch, world->is_rough ? 1 + below(world, 9) : ALL, SIZE_MAX,
                                    .flushes_until = flushes ? INT64_MAX : PIPE_NO_TIME};
        assert_in_range(steps, 0, 100 * ALL);
        if (!flushes)
            sources_fetch(world);
        assert_int_equal(merge_fill(&world->merge, &order), ERROR_NONE);
        bool dies = world->is_rough && batch.count > 0 && below(world, 3) == 0;
        commit(world, &batch, dies ? below(world, batch.count + 1) : batch.count);
        flushes = !dies && !flushes && order.stop == MERGE_DRAINED;
        if (dies && world->is_live)
            take_over(world, below(world, 20), below(world, 4) > 0);
        else if (dies)
            take_over(world, grace_ms, sorts);
        inbox_done(&batch);
    }
    merge_close(&world->merge);
}

TEST(batches_and_takeovers_change_nothing)
{
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct world calm = {.seed = seed, .has_fast_clocks = seed % 2 == 0}, rough = calm;
        rough.is_rough = true;
        world_live(&calm, seed % 7 < 2 ? 0 : 8, seed % 3 > 0, 1 + seed % 25);
        world_live(&rough, seed % 7 < 2 ? 0 : 8, seed % 3 > 0, 1 + seed % 25);
        if (memcmp(calm.good, rough.good, sizeof calm.good) != 0)
            fail_msg("seed %u", seed);
    }
}

TEST(disorder_within_the_grace_is_sorted)
{
    for (unsigned seed = 1; seed <= SEEDS / 10; seed++) {
        struct world world = {.seed = seed, .is_rough = true, .has_fast_clocks = seed % 2 == 0};
        world_live(&world, 8, true, 9);
        for (int i = 0; i < world.good_count; i++)
            assert_int_equal(world.times[world.good[i][0]][world.good[i][1]], world.good[i][2]);
    }
}

TEST(a_fast_clock_makes_no_record_late)
{
    for (unsigned seed = 1; seed <= SEEDS / 10; seed++) {
        struct world world = {.seed = seed, .is_rough = true, .has_fast_clocks = true};
        world_live(&world, 0, seed % 2 == 0, 1);
        for (int i = 0; i < world.good_count; i++)
            assert_true(world.times[world.good[i][0]][world.good[i][1]] >= world.good[i][2]);
    }
}

TEST(due_dates_and_yearly_figures_are_believed)
{
    const struct trust_rules rules = {1000, true};
    const int64_t year = INT64_C(365) * 86400000;
    struct trust due = {0}, mixed = {0}, yearly = {0};
    assert_false(trust_doubts(&mixed, &rules, BEGIN_MS + 1000, BEGIN_MS));
    for (int i = 0; i < 2 * TRUST_DOUBTS; i++) {
        assert_int_equal(trust_doubts(&due, &rules, BEGIN_MS + 1001, BEGIN_MS), i == 0);
        assert_int_equal(trust_doubts(&mixed, &rules, BEGIN_MS + 1001, BEGIN_MS), i < TRUST_DOUBTS);
    }
    for (int i = 0; i < 100; i++)
        assert_int_equal(trust_doubts(&yearly, &rules, BEGIN_MS + (i - 100) * year, BEGIN_MS),
                         i == 1);
}

TEST(each_record_comes_once_whatever_arrives)
{
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct world world = {
            .seed = seed, .is_rough = true, .is_live = true, .has_fast_clocks = seed % 2 == 0};
        world_live(&world, 8, true, 1 + seed % 25);
        assert_int_equal(world.count, ALL);
    }
}

TEST(a_record_passes_no_end_that_is_older_than_it)
{
    struct world world = {.watermark = PIPE_NO_TIME};
    struct inbox batch = {0};
    struct merge_order order = {&batch, ALL, SIZE_MAX, .flushes_until = PIPE_NO_TIME};
    take_over(&world, 0, false);
    sources_fetch(&world);
    assert_int_equal(merge_fill(&world.merge, &order), ERROR_NONE);
    assert_int_equal(order.stop, MERGE_UNSURE);
    assert_int_equal(batch.count, RECORDS);
    merge_close(&world.merge);
    inbox_done(&batch);
}

/* ---- deadlines ---- */

static enum error due_note(void *context, const struct stored *stored)
{
    ((int64_t *)context)[stored->key.data[0]] = stored->span.end;
    return ERROR_NONE;
}

TEST(the_deadlines_agree_with_an_array)
{
    struct world world = {.seed = 1};
    struct store store = {0};
    int64_t ends[KEYS] = {0};
    store_init(&store, 1, true);
    for (int step = 0; step < 50000; step++) {
        uint8_t key = (uint8_t)below(&world, KEYS);
        ends[key] = below(&world, 3) == 0 ? 0 : 1 + below(&world, 100);
        const struct stored stored = {slice_from(&key, 1), SLICE_NULL,
                                      ends[key] == 0 ? SPAN_NONE : (struct span){0, ends[key]}};
        assert_int_equal(store_set(&store, &stored), ERROR_NONE);
        if (step % 100 != 0)
            continue;
        int64_t due[KEYS] = {0}, until = below(&world, 50), first = INT64_MAX;
        assert_int_equal(store_due_walk(&store, until, due_note, due), ERROR_NONE);
        for (int i = 0; i < KEYS; i++) {
            assert_int_equal(due[i], ends[i] <= until ? ends[i] : 0);
            first = ends[i] == 0 ? first : MIN(first, ends[i]);
        }
        assert_int_equal(store_deadline(&store), first);
    }
    assert_in_range(store_bytes(&store), 1, 64 << 10);
    store_done(&store);
}

/* ---- sums ---- */

#define NINES "99999999999999999999999999999999999999"

TEST(sums_are_exact_or_refused)
{
    /* The smaller term is first. */
    static const char *const rows[][3] = {
        {"0.1", "0.2", "0.3"},
        {"1", "9007199254740992", "9007199254740993"},
        {"-1.50", "1.45", "-0.05"},
        {"25e-3", "1E2", "100.025"},
        {"-0.00", "3", "3.00"},
        {"-" NINES, NINES, "0"},
        {"-0." NINES, "0e99", "-0." NINES},
        {"1", NINES, NULL},
        {"9e37", NINES, NULL},
        {"-" NINES, "-1", NULL},
        {"5.551115123125783e-17", "1234567.5", "1234567.50000000000000005551115123125783"},
        {"-" NINES, "1e-38", "-99999999999999999999999999999999999998." NINES},
        {"1e-99999999999999999", "0." NINES "5", "1.00000000000000000000000000000000000000"}};
    static const char *const refused[] = {"", "1,5", "NaN", "1e38", "1e99999999999999999"};
    struct decimal sum, term;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct text text = {0};
        assert_true(decimal_parse(slice_of(rows[i][0]), &sum));
        assert_true(decimal_parse(slice_of(rows[i][1]), &term));
        assert_true(decimal_is_less(sum, term) && !decimal_is_less(term, sum));
        assert_int_equal(decimal_add(&sum, term), rows[i][2] != NULL);
        if (rows[i][2] == NULL)
            continue;
        decimal_print(&text, sum);
        assert_string_equal(text.bytes, rows[i][2]);
        text_done(&text);
    }
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
        assert_false(decimal_parse(slice_of(refused[i]), &sum));
}
