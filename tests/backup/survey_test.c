/* SPDX-License-Identifier: Apache-2.0 */
/* Listing a bucket, and choosing a generation and a checkpoint. */
#include "backup/survey.h"

#include "base/memory.h"
#include "sim/simulated_bucket.h"
#include "tests/test.h"

#define NOON "20261226-120000-000-0001"
#define ONE "20261226-130000-000-0002"
#define TWO "20261226-140000-000-0003"
#define THREE "20261226-150000-000-0004"
static const int64_t noon_ms = 1798286400000, hour_ms = 3600000;

struct scene {
    struct simulated_executor *events;
    struct simulated_store *store;
    struct simulated_bucket *view;
    struct backup_survey survey;
    struct procedure procedure;
    enum error error;
    int done_count;
    struct failure failure;
    struct checkpoint_name name;
};

static void survey_run(struct procedure *self)
{
    struct scene *s = container_of(self, struct scene, procedure);
    s->error = backup_survey_await(self, &s->survey, &s->failure);
    s->done_count++;
}

static int scene_make(void **state)
{
    struct scene *s = *state = memory_allocate(sizeof *s);
    s->events = simulated_executor_new(1, NULL);
    s->store = simulated_store_new(1);
    s->view = simulated_bucket_new(s->store, s->events);
    s->survey = (struct backup_survey){.bucket = simulated_bucket_seam(s->view)};
    simulated_store_faults(s->store)->page_entries_max = 2;
    return 0;
}

static int scene_free(void **state)
{
    struct scene *s = *state;
    backup_survey_done(&s->survey);
    simulated_bucket_free(s->view);
    simulated_store_free(s->store);
    simulated_executor_free(s->events);
    memory_free(s);
    return 0;
}

FIXTURE(scene_make, scene_free);

static struct uuid id_of(uint8_t first)
{
    return (struct uuid){{first}};
}

static void checkpoint_add(struct scene *s, uint8_t id, const char *name)
{
    char folder[BUCKET_KEY_BYTES], key[2 * BUCKET_KEY_BYTES];
    struct uuid generation = id_of(id);
    object_folder(OBJECT_CHECKPOINT, &generation, folder);
    (void)snprintf(key, sizeof key, "%s%s", folder, name);
    simulated_store_put(s->store, key, slice_of("never read"));
}

static void generation_add(struct scene *s, uint8_t id, uint8_t parent, int64_t created_ms,
                           const char *checkpoint)
{
    const struct generation generation = {.id = id_of(id),
                                          .cluster_id = id_of(id),
                                          .created_ms = created_ms,
                                          .parent = id_of(parent),
                                          .parent_ms = parent == 0 ? 0 : created_ms - hour_ms};
    char key[BUCKET_KEY_BYTES];
    struct buffer *object = generation_encode(&generation);
    object_folder(OBJECT_FORMAT, &generation.id, key);
    simulated_store_put(s->store, key, slice_from(object->data, object->size));
    buffer_unref(object);
    if (checkpoint != NULL)
        checkpoint_add(s, id, checkpoint);
}

static enum error survey_end(struct scene *s)
{
    assert_int_equal(s->done_count, 0);
    simulated_executor_run_until_idle(s->events);
    assert_int_equal(s->done_count, 1);
    s->done_count = 0;
    return s->error;
}

static enum error choose(struct scene *s, const char *generation, uint8_t own, const char *wanted)
{
    struct uuid own_id = id_of(own);
    procedure_start(&s->procedure, s->survey.bucket->executor, survey_run, NULL);
    assert_int_equal(survey_end(s), ERROR_NONE);
    s->failure = (struct failure){0};
    return backup_survey_choose(&s->survey, generation, &own_id, wanted, &s->name, &s->failure);
}

#define assert_chosen(generation, own, wanted, expected)                                           \
    (assert_int_equal(choose(s, generation, own, wanted), ERROR_NONE),                             \
     assert_string_equal(s->name.text, expected))
#define assert_refused(generation, own, wanted, error, words)                                      \
    (assert_int_equal(choose(s, generation, own, wanted), error),                                  \
     assert_non_null(strstr(s->failure.where, words)))

TEST(names_and_times_choose_within_a_lone_generation)
{
    struct scene *s = *state;
    assert_refused("", 0, "", ERROR_NOT_FOUND, "has no checkpoint");
    generation_add(s, 0xa1, 0, noon_ms, TWO "-torn");
    generation_add(s, 0xa2, 0, noon_ms + 9 * hour_ms, NULL); /* It does not count. */
    simulated_store_put(s->store, "notes/of-a-user", slice_of("x"));
    assert_refused("", 0, "", ERROR_NOT_FOUND, "--checkpoint " TWO "-torn");
    checkpoint_add(s, 0xa1, NOON);
    checkpoint_add(s, 0xa1, ONE);
    assert_chosen("", 0, "", ONE);
    assert_chosen("", 0, TWO "-torn", TWO "-torn");
    assert_chosen("", 0, "2026-12-26T13:00:00Z", ONE);
    assert_chosen("", 0, "2026-12-26T12:59:59.999Z", NOON);
    assert_chosen("", 0, "2026-12-26T14:30:00+02:00", NOON);
    assert_chosen("a1", 0, "2027-01-01T00:00:00Z", ONE);
    assert_refused("", 0, "2026-12-26T11:00:00Z", ERROR_NOT_FOUND, "the oldest is " NOON);
    assert_refused("", 0, "yesterday", ERROR_NOT_FOUND, "no checkpoint 'yesterday'");
    assert_refused("a", 0, "", ERROR_INVALID_REQUEST, "more digits");
    assert_refused("b", 0, "", ERROR_NOT_FOUND, "no generation b");
    assert_refused("a2", 0, NOON, ERROR_NOT_FOUND, "that generation");
    assert_refused("", 0xa2, "", ERROR_NOT_FOUND, "a2000000 has no checkpoint");
}

TEST(a_restore_replaces_its_parent_and_a_rehearsal_does_not)
{
    struct scene *s = *state;
    generation_add(s, 0xc0, 0, noon_ms, NOON);
    generation_add(s, 0xb0, 0xc0, noon_ms + hour_ms / 2, NULL);
    assert_chosen("", 0, "", NOON);
    checkpoint_add(s, 0xb0, ONE);
    assert_chosen("", 0, "", ONE);
    generation_add(s, 0xa0, 0xb0, noon_ms + 3 * hour_ms / 2, TWO);
    assert_chosen("", 0, "", TWO);
    assert_int_equal(s->survey.generations[0].generation.id.bytes[0], 0xc0);
    checkpoint_add(s, 0xc0, THREE);
    assert_refused("", 0, "", ERROR_INVALID_REQUEST,
                   "a0000000 until 2026-12-26T14:00:00Z, c0000000 until 2026-12-26T15:00:00Z");
    assert_chosen("", 0xb0, "", ONE);
    assert_chosen("c0", 0xb0, "", THREE);
    assert_chosen("", 0xb0, TWO, TWO);
}

TEST(an_early_time_follows_the_parents_up_to_the_restored_checkpoint)
{
    struct scene *s = *state;
    generation_add(s, 1, 0, noon_ms, NOON);
    checkpoint_add(s, 1, ONE); /* The restore went back to NOON. */
    generation_add(s, 2, 1, noon_ms + 3 * hour_ms / 2, TWO);
    generation_add(s, 3, 2, noon_ms + 3 * hour_ms, THREE);
    assert_chosen("", 0, "2026-12-26T14:30:00Z", TWO);
    assert_chosen("", 3, "2026-12-26T13:30:00Z", NOON);
    assert_chosen("01", 3, "2026-12-26T13:30:00Z", ONE);
    assert_refused("", 0, "2026-12-26T11:00:00Z", ERROR_NOT_FOUND, "the oldest is " NOON);
    assert_chosen("", 0, "", THREE);
    assert_true(backup_survey_go_to_parent(&s->survey, &s->name));
    assert_string_equal(s->name.text, TWO);
    assert_true(backup_survey_go_to_parent(&s->survey, &s->name));
    assert_string_equal(s->name.text, NOON);
    assert_false(backup_survey_go_to_parent(&s->survey, &s->name));
    backup_survey_suggest(&s->survey, &s->name, &s->failure);
    assert_string_equal(s->failure.where, "");
    assert_chosen("", 0, ONE, ONE);
    backup_survey_suggest(&s->survey, &s->name, &s->failure);
    assert_non_null(strstr(s->failure.where, NOON));
}

TEST(parents_that_go_round_end_the_search)
{
    struct scene *s = *state;
    generation_add(s, 1, 2, noon_ms + hour_ms, ONE);
    generation_add(s, 2, 1, noon_ms + 2 * hour_ms, TWO);
    assert_refused("02", 0, "2026-12-26T11:00:00Z", ERROR_NOT_FOUND, "the oldest is " ONE);
}

TEST(siblings_and_a_lost_parentage_are_in_doubt)
{
    struct scene *s = *state;
    generation_add(s, 1, 0, noon_ms, NOON);
    generation_add(s, 2, 1, noon_ms + 1, ONE);
    const char *format = simulated_store_next(s->store, "02000000", NULL)->key;
    format = simulated_store_next(s->store, "/format", simulated_store_find(s->store, format))->key;
    simulated_store_damage(s->store, format, 3);
    assert_refused("", 0, "", ERROR_INVALID_REQUEST, "2 generations");
    assert_true(s->survey.generations[0].is_damaged);
    assert_chosen("02", 0, "", ONE);
    simulated_store_damage(s->store, format, 3);
    generation_add(s, 3, 1, noon_ms + 2, TWO);
    assert_refused("", 0, "", ERROR_INVALID_REQUEST, "2 generations");
}

/* A part of a list must never pass for the whole: the collector would remove what is needed. */
TEST(any_error_leaves_no_result)
{
    struct scene *s = *state;
    generation_add(s, 1, 0, noon_ms, NOON);
    generation_add(s, 2, 1, noon_ms, ONE);
    checkpoint_add(s, 2, TWO);
    checkpoint_add(s, 2, THREE);
    simulated_store_faults(s->store)->page_entries_max = 1;
    uint64_t nth = 1;
    for (;; nth++) {
        simulated_store_fail(s->store, nth, ERROR_NETWORK, false);
        procedure_start(&s->procedure, s->survey.bucket->executor, survey_run, NULL);
        if (survey_end(s) == ERROR_NONE)
            break;
        assert_int_equal(s->error, ERROR_NETWORK);
        assert_int_equal(s->survey.generation_count, 0);
    }
    assert_true(simulated_store_will_fail(s->store) && nth > 8);
    simulated_store_fail(s->store, 0, ERROR_NONE, false);
    for (long granted = 0;; granted++) {
        memory_fault_arm(granted);
        procedure_start(&s->procedure, s->survey.bucket->executor, survey_run, NULL);
        enum error error = survey_end(s);
        bool has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, has_fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        if (!has_fired)
            break;
    }
    assert_int_equal(s->survey.generations[0].checkpoint_count, 1);
    assert_int_equal(s->survey.generations[1].checkpoint_count, 3);
    procedure_start(&s->procedure, s->survey.bucket->executor, survey_run, NULL);
    (void)simulated_executor_step(s->events);
    procedure_cancel(&s->procedure);
    assert_int_equal(survey_end(s), ERROR_INTERRUPTED);
}

static void stored_add(struct scene *s, int64_t name_ms, int64_t stored_ms)
{
    char key[BUCKET_KEY_BYTES];
    struct uuid generation = id_of(1);
    struct checkpoint_name name = checkpoint_name_make(&generation, noon_ms + name_ms, 1, true);
    checkpoint_key(&name, key);
    simulated_store_put(s->store, key, slice_of("never read"))->modified_ms = noon_ms + stored_ms;
}

TEST_WITH(test_a_time_finds_misdated_checkpoints, NULL, NULL)
{
    enum { MINUTE = 60000, HOUR = 60 * MINUTE, AHEAD = 2 * HOUR, REFUSED = -1 };
    static const struct {
        int names_ms[4], stored_minutes[4], chosen;
    } cases[] = {
        {{0, AHEAD, AHEAD + 1, AHEAD + 2}, {0, 1, 20, 40}, 2},          /* It was corrected. */
        {{0, AHEAD, AHEAD + 20 * MINUTE, 3 * HOUR}, {0, 1, 21, 61}, 2}, /* It is still ahead. */
        {{AHEAD, AHEAD + 1, AHEAD + 2, AHEAD + 3}, {0, 1, 30, 40}, 1},  /* It began ahead. */
        {{0, 25 * MINUTE, 35 * MINUTE, HOUR}, {-10, 15, 25, 50}, 1},    /* The bucket is slow. */
        {{0, HOUR, HOUR + 1, AHEAD}, {0, 60, -900, 120}, 0},            /* Both were far behind. */
        {{0, HOUR, AHEAD, 3 * HOUR}, {-5, -5, -5, -5}, 0},              /* A copy has one time. */
        {{0, AHEAD, AHEAD + 1, AHEAD + 2}, {0, 120, 20, 40}, REFUSED}}; /* Both were set back. */
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        void *made;
        scene_make(&made);
        struct scene *s = made;
        for (int k = 0; k < 4; k++)
            stored_add(s, cases[i].names_ms[k], (int64_t)cases[i].stored_minutes[k] * MINUTE);
        procedure_start(&s->procedure, s->survey.bucket->executor, survey_run, NULL);
        simulated_executor_run_until_idle(s->events);
        enum error error = backup_survey_choose(&s->survey, "", NULL, "2026-12-26T12:30:00Z",
                                                &s->name, &s->failure);
        assert_int_equal(error, cases[i].chosen == REFUSED ? ERROR_INVALID_REQUEST : ERROR_NONE);
        if (cases[i].chosen != REFUSED)
            assert_int_equal(s->name.time_ms - noon_ms, cases[i].names_ms[cases[i].chosen]);
        scene_free(&made);
    }
}
