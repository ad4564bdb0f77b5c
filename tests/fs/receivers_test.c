/* SPDX-License-Identifier: Apache-2.0 */
/* A request waits for the releases that another thread has read before it. A pipe is the device. */
#include "fs/kernel/receivers.h"
#include "tests/test.h"

#include <sched.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

struct scene {
    struct receivers all;
    struct receiver own, other;
    pthread_t thread;
    int device[2];
    sem_t is_ready;
    atomic_bool is_released;
};

static atomic_int signals;

static void on_signal(int number)
{
    (void)number;
    signals++;
}

static void other_begin(struct scene *scene)
{
    receiver_join(&scene->all, &scene->other);
    receiver_begin(&scene->other);
}

/* Has read release 2, and tells nobody before a signal comes. */
static void *stall_with_release(void *context)
{
    struct scene *scene = context;
    char byte;
    other_begin(scene);
    (void)sem_post(&scene->is_ready);
    (void)!read(scene->device[0], &byte, 1);
    receiver_got(&scene->other, &(struct device_mark){.request = 2, .is_release = true});
    receivers_await_releases(&scene->all); /* As the release of a queue's file does. */
    scene->is_released = true;
    receiver_leave(&scene->other);
    return NULL;
}

/* Reads until the pipe is closed. */
static void *idle(void *context)
{
    struct scene *scene = context;
    char byte;
    other_begin(scene);
    (void)sem_post(&scene->is_ready);
    while (read(scene->device[0], &byte, 1) != 0) {
        receiver_got(&scene->other, &(struct device_mark){0});
        receiver_begin(&scene->other);
    }
    receiver_got(&scene->other, &(struct device_mark){0});
    receiver_leave(&scene->other);
    return NULL;
}

static void scene_begin(struct scene *scene, void *(*run)(void *))
{
    assert_int_equal(sigaction(SIGUSR1, &(struct sigaction){.sa_handler = on_signal}, NULL), 0);
    assert_int_equal(pipe(scene->device), 0);
    assert_int_equal(sem_init(&scene->is_ready, 0, 0), 0);
    receivers_init(&scene->all, SIGUSR1);
    receiver_join(&scene->all, &scene->own);
    assert_int_equal(pthread_create(&scene->thread, NULL, run, scene), 0);
    assert_int_equal(sem_wait(&scene->is_ready), 0);
}

static void scene_end(struct scene *scene)
{
    assert_int_equal(close(scene->device[1]), 0);
    assert_int_equal(pthread_join(scene->thread, NULL), 0);
    assert_int_equal(close(scene->device[0]), 0);
    assert_int_equal(sem_destroy(&scene->is_ready), 0);
    receivers_done(&scene->all);
}

/* Carries out a request that waits. Returns whether that took a signal. */
static bool await_as(struct scene *scene, struct device_mark mark)
{
    while (atomic_load(&scene->other.turn) % 2 == 0) /* It is between two reads. */
        (void)sched_yield();
    int before = signals;
    receiver_begin(&scene->own);
    receiver_got(&scene->own, &mark);
    receivers_await_releases(&scene->all);
    return signals > before;
}

TEST(a_release_that_nobody_has_seen_is_waited_for)
{
    for (int is_release = 0; is_release < 2; is_release++) {
        struct scene scene = {0};
        scene_begin(&scene, stall_with_release);
        assert_true(await_as(&scene, (struct device_mark){.request = 4, .is_release = is_release}));
        assert_true(scene.is_released);
        scene_end(&scene);
    }
}

TEST(only_a_gap_in_the_numbers_takes_a_signal)
{
    struct scene scene = {0};
    scene_begin(&scene, idle);
    uint64_t request = 2;
    for (; request < UINT64_C(8) * RECEIVERS_SEEN_COUNT; request += 2)
        assert_false(await_as(&scene, (struct device_mark){.request = request}));
    assert_true(await_as(&scene, (struct device_mark){.request = request + 2}));
    assert_false(await_as(&scene, (struct device_mark){.request = request + 4}));
    assert_true(await_as(&scene, (struct device_mark){.request = 2, .is_again = true}));
    scene_end(&scene);
}
