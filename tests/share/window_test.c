/* SPDX-License-Identifier: Apache-2.0 */
/* The window: Apache Kafka's figures and faults as cases, then seeded histories beside a model that
 * keeps every offset by itself. */
#include "share/window.h"

#include "base/memory.h"
#include "tests/test.h"

#include <stdio.h>

enum { OFFSETS = 400, BATCHES_MAX = OFFSETS, RANGES_MAX = 2 * OFFSETS + 2, ANN = 1, BOB = 2 };

struct rig {
    struct window window;
    struct window_rules rules;
    struct window_counts counts;
    uint64_t told; /* Offsets that were reported at the delivery limit. */
    struct log_batch_place batches[BATCHES_MAX];
    uint32_t batch_count;
    struct window_range ranges[RANGES_MAX];
    uint32_t range_count;
};

static void tell(void *context, const struct window_run *run)
{
    ((struct rig *)context)->told += (uint64_t)(run->last - run->first + 1);
}

/* A log of `count` batches with `size` offsets each. */
static void rig_init(struct rig *rig, uint32_t count, int64_t size)
{
    *rig = (struct rig){.batch_count = count};
    rig->rules = (struct window_rules){.delivery_limit = 5,
                                       .max_locks = 2000,
                                       .allows_renewal = true,
                                       .lock_until_ms = 1000,
                                       .counts = &rig->counts,
                                       .exhausted = tell,
                                       .context = rig};
    window_init(&rig->window, 0);
    for (uint32_t i = 0; i < count; i++)
        rig->batches[i] =
            (struct log_batch_place){.base_offset = i * size, .last_offset = (i + 1) * size - 1};
}

/* Reads the batches that the window asks for, as acquire.c does. */
static enum error rig_acquire(struct rig *rig, struct window_ask ask)
{
    int64_t first, last;
    uint32_t from = 0;
    rig->range_count = 0;
    if (!window_wanted(&rig->window, rig->rules.max_locks, ask.max_records, &first, &last))
        return ERROR_NONE;
    while (from < rig->batch_count && rig->batches[from].last_offset < first)
        from++;
    ask.batches = &rig->batches[from];
    while (from + ask.batch_count < rig->batch_count &&
           ask.batches[ask.batch_count].base_offset <= last)
        ask.batch_count++;
    if (ask.batch_count == 0)
        return ERROR_NONE;
    assert_true(window_ranges_max(&rig->window, &ask) <= RANGES_MAX);
    return window_acquire(&rig->window, &rig->rules, &ask, rig->ranges, &rig->range_count);
}

/* `expected` reads "0-9x1 10-19x2": offsets and their delivery count. */
static void expect_fetch(struct rig *rig, struct window_ask ask, const char *expected)
{
    char text[200] = "";
    size_t used = 0;
    assert_int_equal(rig_acquire(rig, ask), ERROR_NONE);
    for (uint32_t i = 0; i < rig->range_count; i++)
        used += (size_t)snprintf(text + used, sizeof text - used, "%s%ld-%ldx%d", i > 0 ? " " : "",
                                 rig->ranges[i].first, rig->ranges[i].last, rig->ranges[i].count);
    assert_string_equal(text, expected);
}

#define WHOLE(who, most) ((struct window_ask){.owner = who, .max_records = most})
#define EXACT(who, most) ((struct window_ask){.owner = who, .max_records = most, .is_exact = true})

static enum error acknowledge(struct rig *rig, uint64_t owner, int64_t first, int64_t last,
                              int8_t type)
{
    struct window_acknowledgement one = {first, last, &type, 1, {0}};
    return window_acknowledge(&rig->window, &rig->rules, owner, &one, 1);
}

static void store(struct rig *rig)
{
    window_write_begin(&rig->window);
    window_write_committed(&rig->window);
}

/* ---- cases ---- */

TEST(the_two_modes_and_the_batch_size)
{
    struct rig rig;
    struct window_ask split = WHOLE(BOB, 45);
    rig_init(&rig, 20, 10);
    expect_fetch(&rig, WHOLE(ANN, 11), "0-19x1");
    expect_fetch(&rig, EXACT(BOB, 3), "20-22x1");
    expect_fetch(&rig, WHOLE(ANN, 1), "23-29x1");
    split.batch_size = 15;
    expect_fetch(&rig, split, "30-49x1 50-69x1 70-79x1");
    window_done(&rig.window);
}

TEST(a_slow_record_stops_new_ones_but_not_released_ones)
{
    struct rig rig;
    rig_init(&rig, 20, 10);
    rig.rules.max_locks = 25;
    expect_fetch(&rig, WHOLE(ANN, 500), "0-29x1");
    assert_int_equal(acknowledge(&rig, ANN, 1, 27, ACKNOWLEDGE_ACCEPT), ERROR_NONE);
    assert_int_equal(acknowledge(&rig, ANN, 28, 29, ACKNOWLEDGE_RELEASE), ERROR_NONE);
    expect_fetch(&rig, WHOLE(BOB, 500), ""); /* The release is not stored yet. */
    store(&rig);
    expect_fetch(&rig, WHOLE(BOB, 500), "28-29x2");
    assert_int_equal(window_finished(&rig.window), 27);
    assert_int_equal(acknowledge(&rig, ANN, 0, 0, ACKNOWLEDGE_ACCEPT), ERROR_NONE);
    expect_fetch(&rig, EXACT(ANN, 500), "30-52x1");
    window_done(&rig.window);
}

TEST(a_huge_batch_is_acquired_in_parts)
{
    struct rig rig;
    rig_init(&rig, 1, 1000000);
    expect_fetch(&rig, WHOLE(ANN, 1), "0-16383x1");
    expect_fetch(&rig, WHOLE(BOB, 1), "");
    window_done(&rig.window);
}

TEST(records_that_fail_often_come_in_smaller_company)
{
    static const char *const expected[] = {
        "0-511x1", "0-511x2", "0-511x3", "0-511x4", "0-511x5",
        "0-255x6", "0-127x7", "0-63x8",  "0-31x9",  "0-0x10",
    };
    struct rig rig;
    rig_init(&rig, 1, 512);
    rig.rules.delivery_limit = 10;
    for (size_t i = 0; i < sizeof expected / sizeof *expected; i++) {
        expect_fetch(&rig, WHOLE(ANN, 512), expected[i]);
        window_release(&rig.window, &rig.rules, ANN);
        store(&rig);
    }
    assert_int_equal(rig.window.start, 1);
    assert_int_equal(rig.told, 1);
    expect_fetch(&rig, WHOLE(ANN, 512), "1-1x10");
    window_done(&rig.window);
}

/* KAFKA-19632 and KAFKA-19954: the start offset and stored ranges cut through batches. */
TEST(a_loaded_state_may_cut_through_batches)
{
    static const struct window_range stored[] = {
        {0, 4, 1, DELIVERY_ACKNOWLEDGED},
        {8, 12, 1, DELIVERY_ACKNOWLEDGED},
        {15, 22, 2, DELIVERY_AVAILABLE},
        {20, 24, 1, DELIVERY_ARCHIVED},
    };
    struct rig rig;
    rig_init(&rig, 3, 10);
    window_init(&rig.window, 3);
    for (size_t i = 0; i < sizeof stored / sizeof *stored; i++)
        assert_int_equal(window_load(&rig.window, &stored[i], 5), ERROR_NONE);
    assert_int_equal(rig.window.start, 5);
    expect_fetch(&rig, WHOLE(ANN, 1), "5-7x1");
    expect_fetch(&rig, WHOLE(BOB, 500), "13-14x1 15-22x3 25-29x1");
    assert_int_equal(window_load(&rig.window, &(struct window_range){40, 39, 1, 0}, 5),
                     ERROR_CORRUPT_MESSAGE);
    assert_int_equal(window_load(&rig.window, &(struct window_range){40, INT64_MAX, 1, 0}, 5),
                     ERROR_CORRUPT_MESSAGE);
    window_done(&rig.window);
}

TEST(malformed_and_misplaced_acknowledgements)
{
    static const int8_t types[] = {1, 1, 1, 4, 5, -1};
    static const struct window_acknowledgement bad[][2] = {
        {{5, 4, types, 1, {0}}, {9, 9, types, 1, {0}}},
        {{5, 6, types, 1, {0}}, {3, 4, types, 1, {0}}},
        {{0, 1, types, 0, {0}}, {9, 9, types, 1, {0}}},
        {{0, 1, types, 3, {0}}, {9, 9, types, 1, {0}}},
        {{0, 1, types + 3, 1, {0}}, {9, 9, types, 1, {0}}},
        {{0, 1, types + 4, 1, {0}}, {9, 9, types, 1, {0}}},
        {{0, 1, types + 5, 1, {0}}, {9, 9, types, 1, {0}}},
        {{-2, INT64_MAX, types, 2, {0}}, {9, 9, types, 1, {0}}},
    };
    const struct window_acknowledgement twice[] = {{0, 2, types, 1, {0}}, {2, 3, types, 1, {0}}};
    struct rig rig;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(window_acknowledgements_valid(bad[i], 2, false));
    assert_true(window_acknowledgements_valid(bad[4], 2, true));
    rig_init(&rig, 3, 10);
    assert_int_equal(acknowledge(&rig, ANN, 0, 0, 1), ERROR_INVALID_RECORD_STATE);
    expect_fetch(&rig, EXACT(ANN, 5), "0-4x1");
    assert_int_equal(acknowledge(&rig, ANN, 0, 5, 1), ERROR_INVALID_RECORD_STATE);
    assert_int_equal(acknowledge(&rig, ANN, 0, INT64_MAX, 1), ERROR_INVALID_REQUEST);
    assert_int_equal(window_acknowledge(&rig.window, &rig.rules, ANN, twice, 2),
                     ERROR_INVALID_RECORD_STATE);
    rig.rules.allows_renewal = false;
    assert_int_equal(acknowledge(&rig, ANN, 0, 4, ACKNOWLEDGE_RENEW), ERROR_INVALID_RECORD_STATE);
    assert_true(window_is_stored(&rig.window));
    window_done(&rig.window);
}

TEST(a_named_delay_has_a_limit)
{
    const int8_t type = ACKNOWLEDGE_RELEASE;
    struct window_acknowledgement one = {0, 0, &type, 1, {true, 12 * 3600 * 1000, false}};
    assert_true(window_acknowledgements_valid(&one, 1, false));
    one.terms.delay_ms++;
    assert_false(window_acknowledgements_valid(&one, 1, false));
    one.terms.delay_ms = -1;
    assert_false(window_acknowledgements_valid(&one, 1, false));
}

/* ---- the model ---- */

struct modelled {
    uint8_t state;
    int16_t count;
    uint64_t owner;
    int64_t until_ms; /* The end of its lock, or of its wait. */
    uint64_t write;
};

struct model {
    struct rig rig;
    struct modelled offsets[OFFSETS];
    struct modelled stored[OFFSETS]; /* As a coordinator has them. */
    struct modelled sent[OFFSETS];   /* `stored` after the write that is under way. */
    int64_t stored_start, sent_start, log_start, waited_end;
    bool is_writing, has_delays;
    uint64_t exhausted;
    uint64_t random;
    int64_t now_ms;
};

static int64_t below(struct model *model, int64_t bound)
{
    model->random = model->random * 6364136223846793005U + 1442695040888963407U;
    return (int64_t)(model->random >> 33) % bound;
}

static bool is_finished(const struct modelled *one)
{
    return one->state == DELIVERY_ACKNOWLEDGED || one->state == DELIVERY_ARCHIVED;
}

static int64_t model_start(const struct model *model)
{
    int64_t start = 0;
    while (start < OFFSETS && is_finished(&model->offsets[start]))
        start++;
    return start;
}

static void model_set(struct model *model, int64_t offset, uint8_t state)
{
    struct modelled *one = &model->offsets[offset];
    *one = (struct modelled){state, one->count, 0, 0, model->rig.window.begun + 1};
}

static void model_apply(struct model *model, int64_t offset, int8_t type,
                        struct window_release_terms terms)
{
    struct modelled *one = &model->offsets[offset];
    if (type == ACKNOWLEDGE_RELEASE && terms.is_unread) {
        *one = (struct modelled){.count = (int16_t)(one->count - 1)};
        return;
    }
    const struct window_rules *rules = &model->rig.rules;
    uint8_t given_up = rules->has_dead_letters ? DELIVERY_ARCHIVING : DELIVERY_ARCHIVED;
    bool is_last = model->offsets[offset].count >= rules->delivery_limit;
    const uint8_t after[] = {DELIVERY_ARCHIVED, DELIVERY_ACKNOWLEDGED,
                             is_last ? given_up : DELIVERY_AVAILABLE, given_up};
    model->exhausted += type == ACKNOWLEDGE_RELEASE && is_last;
    if (type == ACKNOWLEDGE_RENEW)
        model->offsets[offset].until_ms = rules->lock_until_ms;
    else
        model_set(model, offset, after[type]);
    int64_t delay_ms = terms.has_delay ? terms.delay_ms : rules->retry_delay_ms << (one->count - 1);
    if (one->state == DELIVERY_AVAILABLE && delay_ms > 0) {
        one->until_ms = model->now_ms + delay_ms;
        model->waited_end = offset < model->waited_end ? model->waited_end : offset + 1;
    }
}

static void model_compare(const struct model *model)
{
    const struct window *window = &model->rig.window;
    int64_t offset = window->start;
    assert_int_equal(offset, model_start(model));
    for (uint32_t i = 0; i < window->count; i++) {
        const struct window_run *run = &window->runs[i];
        assert_true(run->first == offset && run->last >= offset);
        for (; offset <= run->last; offset++) {
            const struct modelled *one = &model->offsets[offset];
            if (model->has_delays && is_finished(one) && window_run_is_finished(run) &&
                run->count >= one->count &&
                (one->write <= window->stored || !window_run_is_stored(window, run)))
                continue; /* Finished runs may be joined. */
            if (run->state != one->state || run->count != one->count || run->owner != one->owner ||
                run->lock_until_ms != one->until_ms ||
                window_run_is_stored(window, run) != (one->write <= window->stored))
                fail_msg("offset %ld differs from the model", offset);
        }
    }
    assert_int_equal(offset, window->end);
    assert_int_equal(model->rig.told, model->exhausted);
    assert_int_equal(model->rig.counts.exhausted, model->exhausted);
}

/* The first offset that is too far ahead for a first delivery. */
static int64_t model_reach(const struct model *model)
{
    int64_t offset = model_start(model);
    bool is_wide = offset < model->waited_end;
    for (int32_t left = model->rig.rules.max_locks; left > 0 && offset < OFFSETS; offset++) {
        const struct modelled *one = &model->offsets[offset];
        left -= !is_wide || !(is_finished(one) || (one->owner == 0 && one->until_ms != 0));
    }
    return offset;
}

static bool may_be_acquired(const struct model *model, int64_t offset, int64_t reach)
{
    const struct modelled *one = &model->offsets[offset];
    return one->state == DELIVERY_AVAILABLE && one->write <= model->rig.window.stored &&
           one->until_ms == 0 && (one->count > 0 || offset < reach);
}

/* The lowest offsets come first, none is left out, and a last delivery comes alone. */
static void step_acquire(struct model *model, uint64_t owner)
{
    struct rig *rig = &model->rig;
    struct window_ask ask = {.owner = owner,
                             .max_records = 1 + (int32_t)below(model, 30),
                             .batch_size = (int32_t)below(model, 20),
                             .is_exact = below(model, 2) == 0};
    int64_t reach = model_reach(model), next = model_start(model), taken = 0;
    bool has_last_delivery = false;
    if (rig_acquire(rig, ask) != ERROR_NONE)
        return;
    for (uint32_t i = 0; i < rig->range_count; i++) {
        for (; next <= rig->ranges[i].last; next++) {
            struct modelled *one = &model->offsets[next];
            if (next < rig->ranges[i].first) {
                assert_false(may_be_acquired(model, next, reach));
                continue;
            }
            assert_true(may_be_acquired(model, next, ask.is_exact ? reach : OFFSETS));
            assert_int_equal(rig->ranges[i].count, one->count + 1);
            *one = (struct modelled){DELIVERY_ACQUIRED, rig->ranges[i].count, owner,
                                     rig->rules.lock_until_ms, 0};
            has_last_delivery = has_last_delivery || one->count == rig->rules.delivery_limit;
            taken++;
        }
    }
    for (; taken == 0 && next < OFFSETS; next++)
        assert_false(may_be_acquired(model, next, reach));
    assert_true(!ask.is_exact || taken <= ask.max_records);
    assert_true(!has_last_delivery || rig->rules.delivery_limit == 2 || taken == 1);
}

static void step_acknowledge(struct model *model, uint64_t owner)
{
    int8_t types[12];
    int64_t lowest = model_start(model) > model->log_start ? model_start(model) : model->log_start;
    int64_t first = lowest + below(model, 20) - 2;
    while (first < OFFSETS && first >= lowest && model->offsets[first].owner != owner)
        first++;
    int64_t size = 1 + below(model, (int64_t)sizeof types);
    if (first < 0 || first + size > OFFSETS)
        return;
    struct window_acknowledgement one = {
        first, first + size - 1, types, below(model, 2) == 0 ? 1 : (uint32_t)size, {0}};
    if (model->has_delays) {
        one.terms.has_delay = below(model, 3) == 0;
        one.terms.delay_ms = 300 * (int32_t)below(model, 4);
        one.terms.is_unread = below(model, 6) == 0;
    }
    bool holds = true;
    for (int64_t i = 0; i < size; i++) {
        types[i] = (int8_t)(i >= one.type_count ? types[0] : below(model, 5));
        holds = holds && (first + i < lowest || model->offsets[first + i].owner == owner);
    }
    assert_true(window_acknowledgements_valid(&one, 1, true));
    enum error error = window_acknowledge(&model->rig.window, &model->rig.rules, owner, &one, 1);
    if (error != ERROR_OUT_OF_MEMORY)
        assert_int_equal(error == ERROR_NONE, holds);
    for (int64_t i = 0; error == ERROR_NONE && i < size; i++) {
        if (first + i >= lowest)
            model_apply(model, first + i, types[i], one.terms);
    }
}

/* Owner 0: locks end by time. */
static void step_release(struct model *model, uint64_t owner)
{
    for (int64_t i = 0; i < OFFSETS; i++) {
        struct modelled *one = &model->offsets[i];
        if (owner == 0 && one->owner == 0 && one->until_ms <= model->now_ms)
            one->until_ms = 0;
        if (one->owner != 0 && (owner != 0 ? one->owner == owner : one->until_ms <= model->now_ms))
            model_apply(model, i, ACKNOWLEDGE_RELEASE, (struct window_release_terms){0});
    }
    if (owner != 0)
        window_release(&model->rig.window, &model->rig.rules, owner);
    else
        window_expire(&model->rig.window, &model->rig.rules, model->now_ms);
    assert_true(owner != 0 ? !window_holds(&model->rig.window, owner)
                           : window_next_expiry(&model->rig.window) > model->now_ms);
}

static void step_archive(struct model *model, int64_t kind)
{
    struct window *window = &model->rig.window;
    int64_t first = window->start + below(model, 30), last = first + below(model, 8);
    unsigned states = kind == 1 ? 1U << DELIVERY_AVAILABLE : 1U << DELIVERY_ARCHIVING;
    if (last >= OFFSETS || (kind == 0 && last < model->log_start))
        return;
    enum error error = kind == 0   ? window_trim(window, last + 1)
                       : kind == 1 ? window_skip(window, first, last)
                                   : window_archive(window, first, last);
    if (error == ERROR_NONE && kind == 0) {
        model->log_start = last + 1;
        first = 0;
        states = 1U << DELIVERY_AVAILABLE | 1U << DELIVERY_ACQUIRED;
    }
    for (; error == ERROR_NONE && first <= last; first++) {
        if (states & 1U << model->offsets[first].state)
            model_set(model, first, DELIVERY_ARCHIVED);
    }
}

/* Begins a write, or ends the one under way. One in four fails. */
static void step_write(struct model *model)
{
    struct window *window = &model->rig.window;
    model->is_writing = !model->is_writing;
    if (!model->is_writing && below(model, 4) > 0) {
        window_write_committed(window);
        memcpy(model->stored, model->sent, sizeof model->sent);
        model->stored_start = model->sent_start;
    }
    if (!model->is_writing)
        return;
    memcpy(model->sent, model->stored, sizeof model->sent);
    model->sent_start = window->start;
    for (uint32_t at = 0; at < window->count; at++) {
        const struct window_run *run = &window->runs[at];
        for (int64_t i = run->first; i <= run->last && !window_run_is_stored(window, run); i++) {
            assert_int_not_equal(run->state, DELIVERY_ACQUIRED);
            model->sent[i] = (struct modelled){
                .state = run->state, .count = run->count, .until_ms = run->due_ms};
        }
    }
    window_write_begin(window);
}

/* Another leader loads the state: every change whose write was committed is in it. */
static void step_new_leader(struct model *model)
{
    struct window *window = &model->rig.window;
    uint64_t stored = window->stored;
    window_done(window);
    window_init(window, model->stored_start);
    model->waited_end = 0;
    for (int64_t i = 0; i < OFFSETS; i++) {
        struct modelled *one = &model->offsets[i], *kept = &model->stored[i];
        struct window_range range = {i, i, kept->count, kept->state};
        if (i < model->stored_start)
            *kept = (struct modelled){.state = DELIVERY_ARCHIVED};
        else if (kept->count > 0 || kept->state != DELIVERY_AVAILABLE)
            assert_int_equal(window_load(window, &range, 5), ERROR_NONE);
        if (kept->until_ms != 0) {
            window_load_wait(window, &range, kept->until_ms, false);
            model->waited_end = i + 1;
        }
        assert_true(is_finished(one) || !is_finished(kept));
        if (one->write != 0 && one->write <= stored && i >= model->stored_start &&
            !(model->has_delays && is_finished(one)))
            assert_true(one->state == kept->state && one->count == kept->count);
        if (one->write <= stored && is_finished(one))
            assert_true(is_finished(kept));
        *one = *kept;
    }
    model->is_writing = false;
    model->log_start = 0;
}

static void model_step(struct model *model)
{
    int64_t dice = below(model, 100);
    uint64_t owner = 1 + (uint64_t)below(model, 3);
    model->now_ms += below(model, 10);
    model->rig.rules.now_ms = model->now_ms;
    model->rig.rules.lock_until_ms = model->now_ms + 150;
    if (dice < 99 && below(model, 10) == 0)
        memory_fault_arm(0);
    if (dice < 25)
        step_acquire(model, owner);
    else if (dice < 50)
        step_acknowledge(model, owner);
    else if (dice < 60)
        step_release(model, dice < 55 ? owner : 0);
    else if (dice < 70)
        step_archive(model, dice - 60);
    else if (dice < 99)
        step_write(model);
    else
        step_new_leader(model);
    memory_fault_arm(-1);
    model_compare(model);
}

TEST(seeded_histories_agree_with_the_model)
{
    static struct model model;
    uint64_t exhausted = 0;
    for (uint64_t seed = 1; seed <= 500; seed++) {
        struct rig *rig = &model.rig;
        model = (struct model){.random = seed, .has_delays = seed > 300};
        rig_init(rig, 0, 0);
        for (int64_t base = 0, end; base < OFFSETS; base = end) {
            end = base + 1 + below(&model, 1 + (int64_t)seed % 25);
            end = end < OFFSETS ? end : OFFSETS;
            rig->batches[rig->batch_count++] =
                (struct log_batch_place){.base_offset = base, .last_offset = end - 1};
        }
        rig->rules.delivery_limit = 2 + (int32_t)below(&model, 5);
        rig->rules.max_locks = 5 + (int32_t)below(&model, 80);
        rig->rules.has_dead_letters = below(&model, 2) == 0;
        rig->rules.retry_delay_ms = model.has_delays ? 20 * (int32_t)below(&model, 3) : 0;
        for (int step = 0; step < 600; step++)
            model_step(&model);
        exhausted += model.exhausted;
        window_done(&rig->window);
    }
    assert_true(exhausted > 1000); /* The histories do reach the delivery limit. */
}
