/* SPDX-License-Identifier: Apache-2.0 */
/* When a node counts as slow, when it steps back, and when it returns. */
#include "daemon/diagnosis.h"
#include "tests/test.h"

enum { LOOK_MS = 500, MINUTE_MS = 60000 };

struct scene {
    struct diagnosis diagnosis;
    struct verdict peers[2];
    enum verdict_cause cause;
    int32_t sync_ms;
    int64_t now_ms;
};

static bool look(struct scene *scene)
{
    diagnosis_add_sample(&scene->diagnosis, scene->sync_ms);
    struct symptoms symptoms = {.cause = scene->cause,
                                .sync_ms = diagnosis_sync_ms(&scene->diagnosis, 0)};
    diagnosis_add_peer(&symptoms, &scene->peers[0]);
    diagnosis_add_peer(&symptoms, &scene->peers[1]);
    scene->now_ms += LOOK_MS;
    diagnosis_update(&scene->diagnosis, &symptoms, scene->now_ms);
    return scene->diagnosis.verdict.steps_back;
}

/* -1: not within `limit_ms`. */
static int64_t ms_until(struct scene *scene, bool steps_back, int64_t limit_ms)
{
    for (int64_t ms = LOOK_MS; ms <= limit_ms; ms += LOOK_MS) {
        if (look(scene) == steps_back)
            return ms;
    }
    return -1;
}

static struct scene scene_of(int32_t own_ms, int32_t first_ms, int32_t second_ms)
{
    return (struct scene){.sync_ms = own_ms,
                          .peers = {{.sync_ms = first_ms}, {.sync_ms = second_ms}}};
}

TEST(a_node_that_stays_slower_steps_back)
{
    struct scene scene = scene_of(800, 5, 60);
    assert_in_range(ms_until(&scene, true, MINUTE_MS), 10000, 12000);
    assert_int_equal(scene.diagnosis.verdict.cause, VERDICT_DISK_SLOW);
    assert_int_equal(ms_until(&scene, false, MINUTE_MS), -1);
    scene.sync_ms = 5;
    assert_in_range(ms_until(&scene, false, MINUTE_MS), 5000, 7000);
}

TEST(slowness_needs_a_faster_majority)
{
    static const int32_t cases[][3] = {
        {800, 700, 900}, {800, 800, 5}, {800, 0, 0}, {800, 150, 150}, {90, 1, 1}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct scene scene = scene_of(cases[i][0], cases[i][1], cases[i][2]);
        assert_int_equal(ms_until(&scene, true, MINUTE_MS), -1);
    }
}

TEST(bursts_and_pauses_are_no_slowness)
{
    struct scene scene = scene_of(5, 5, 5);
    for (int round = 0; round < 10; round++) {
        scene.sync_ms = 5000;
        assert_int_equal(ms_until(&scene, true, 7000), -1);
        scene.now_ms += round % 2 == 0 ? MINUTE_MS : 0;
        scene.sync_ms = 5;
        assert_int_equal(ms_until(&scene, true, 2000), -1);
    }
}

static int64_t rest_after_an_error(struct scene *scene)
{
    scene->cause = VERDICT_DISK_FAILS;
    assert_true(look(scene));
    scene->cause = VERDICT_WELL;
    return ms_until(scene, false, DIAGNOSIS_FORGET_MS);
}

TEST(a_node_returns_later_each_time)
{
    static const int64_t seconds[] = {5, 10, 20, 40, 80, 160, 320, 320};
    struct scene scene = {0};
    for (size_t i = 0; i < sizeof seconds / sizeof *seconds; i++)
        assert_int_equal(rest_after_an_error(&scene), seconds[i] * 1000);
    assert_int_equal(ms_until(&scene, true, DIAGNOSIS_FORGET_MS), -1);
    assert_int_equal(rest_after_an_error(&scene), 5000);
}

TEST(the_last_node_stays)
{
    struct scene scene = {.cause = VERDICT_NO_INODES,
                          .peers = {{.cause = VERDICT_NO_INODES}, {.cause = VERDICT_CLOCK}}};
    assert_false(look(&scene));
    assert_int_equal(scene.diagnosis.verdict.cause, VERDICT_NO_INODES);
    scene.peers[1].cause = VERDICT_FILE_DENIED;
    assert_true(look(&scene));
}

TEST(a_quota_is_the_cause_only_if_deadlines_suffer)
{
    static const struct {
        int millicores, throttled_percent, late_ms, sync_ms;
        enum verdict_cause found, verdict;
    } cases[] = {
        {500, 100, 50, 5, VERDICT_WELL, VERDICT_WELL},
        {20, 100, 0, 5, VERDICT_WELL, VERDICT_CPU},
        {20, 10, 0, 5, VERDICT_WELL, VERDICT_WELL},
        {2000, 100, 300, 5, VERDICT_WELL, VERDICT_CPU},
        {2000, 0, 300, 5, VERDICT_WELL, VERDICT_WELL},
        {500, 100, 0, 300, VERDICT_WELL, VERDICT_CPU},
        {2000, 100, 5, 300, VERDICT_WELL, VERDICT_DISK_SLOW},
        {500, 100, 50, 9000, VERDICT_WELL, VERDICT_DISK_SLOW},
        {2000, 100, 50, 5, VERDICT_NETWORK, VERDICT_CPU},
        {500, 10, 50, 5, VERDICT_NETWORK, VERDICT_NETWORK},
        {20, 100, 300, 5, VERDICT_DISK_FAILS, VERDICT_DISK_FAILS},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct scene scene = scene_of(cases[i].sync_ms, 5, 5);
        scene.cause = cases[i].found;
        for (int ms = 0; ms < MINUTE_MS; ms += LOOK_MS) {
            diagnosis_add_cpu(&scene.diagnosis, cases[i].throttled_percent, cases[i].late_ms,
                              cases[i].millicores);
            (void)look(&scene);
            assert_true(ms < MINUTE_MS / 4 || scene.diagnosis.verdict.cause == cases[i].verdict);
        }
    }
}
