/* SPDX-License-Identifier: Apache-2.0 */
/* See restore_scene.h. */
#include "backup/restore_scene.h"

#include "base/memory.h"
#include "replicate/engine/engine_io.h"

#include <cmocka.h>

struct scene scene_new(const struct node_setting *settings)
{
    struct scene scene = {.store = simulated_store_new(1)};
    scene.old = backup_node_new(scene.store, 1, settings);
    return scene;
}

struct backup_node *fresh_start(struct scene *scene)
{
    if (scene->fresh != NULL)
        backup_node_free(scene->fresh);
    scene->fresh = backup_node_make(scene->store, 2, scene->fresh_settings);
    scene->fresh->bucket->is_read_only = true;
    backup_node_start(scene->fresh);
    return scene->fresh;
}

void scene_free(struct scene *scene)
{
    backup_node_free(scene->old);
    if (scene->fresh != NULL)
        backup_node_free(scene->fresh);
    simulated_store_free(scene->store);
}

static bool is_answered;

static void answered(struct restore_order *order)
{
    (void)order;
    is_answered = true;
}

struct restore_order give(struct backup_node *node, struct restore_order order,
                          void (*call)(struct backup *, struct restore_order *))
{
    order.done = answered;
    is_answered = false;
    call(backup_node_enter(node), &order);
    backup_node_until_set(node, &is_answered);
    return order;
}

void begin(struct backup_node *node, struct restore_order order)
{
    order = give(node, order, restore_begin);
    if (order.error != ERROR_NONE)
        fail_msg("refused: %s", order.failure.where);
}

void assert_refused(struct backup_node *node, struct restore_order order, const char *words)
{
    order = give(node, order, restore_begin);
    if (order.error == ERROR_NONE || strstr(order.failure.where, words) == NULL)
        fail_msg("not refused with \"%s\": %s", words, order.failure.where);
}

struct restore_progress progress_of(struct backup_node *node)
{
    struct restore_progress progress;
    restore_progress(backup_node_enter(node), &progress);
    return progress;
}

bool rests(void *context)
{
    enum restore_state state = progress_of(context).state;
    return state == RESTORE_STUCK || state >= RESTORE_DONE;
}

void await(struct backup_node *node, enum restore_state state)
{
    backup_node_until(node, rests, node);
    if (progress_of(node).state != state)
        fail_msg("state %d: %s", progress_of(node).state, progress_of(node).failure.where);
}

void restore(struct backup_node *node, struct restore_order order)
{
    begin(node, order);
    await(node, RESTORE_DONE);
}

void restore_despite_faults(struct scene *scene, struct restore_order order)
{
    while (progress_of(scene->fresh).state == RESTORE_NONE)
        (void)give(scene->fresh, order, restore_begin);
    await(scene->fresh, RESTORE_DONE);
}

bool counts_down(void *context)
{
    return --*(int *)context <= 0;
}

/* The quorum's engine has memory: libraft does not survive a refusal inside raft_apply. */
/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
void __real_engine_io_turn(struct engine_io *io, struct engine *engine);
void __wrap_engine_io_turn(struct engine_io *io, struct engine *engine);

void __wrap_engine_io_turn(struct engine_io *io, struct engine *engine)
{
    long countdown = memory_fault_pause();
    __real_engine_io_turn(io, engine);
    memory_fault_resume(countdown);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
