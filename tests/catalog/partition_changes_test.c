/* SPDX-License-Identifier: Apache-2.0 */
/* A command that changes many partitions changes all of them or, without memory, none. */
#include "catalog/partition_changes.h"

#include "base/memory.h"
#include "catalog_fixture.h"
#include "tests/test.h"

/* Fails every allocation in turn; the image stays as it was, and then the command succeeds. */
static void sweep(struct catalog_fixture *f, const struct catalog_command *command)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    assert_int_equal(catalog_command_encode(command, &bytes, &size), ERROR_NONE);
    int refused = 0;
    for (long countdown = 0;; countdown++) {
        uint64_t hash = catalog_hash(f->catalog);
        f->told[0] = '\0';
        memory_fault_arm(countdown);
        enum error error = catalog_apply(f->catalog, f->index + 1, 1, bytes, size).error;
        memory_fault_arm(-1);
        if (error != ERROR_OUT_OF_MEMORY) {
            assert_int_equal(error, ERROR_NONE);
            break;
        }
        refused++;
        assert_int_equal(catalog_hash(f->catalog), hash);
        assert_int_equal(catalog_applied_index(f->catalog), f->index);
        assert_string_equal(f->told, "");
    }
    f->index++;
    assert_true(refused > 0);
    memory_free(bytes);
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

TEST(every_command_is_whole_or_nothing)
{
    struct catalog_fixture *f = *state;
    make_topic(f, "a", 1, 8);
    make_topic(f, "b", 2, 8);
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 1, .fenced = true};
    sweep(f, &fence);
    assert_string_equal(f->told, "nodes;topic a;topic b;");
    assert_int_equal(partition_of(f, "b", 0).leader, 2);
    fence.fenced = false;
    sweep(f, &fence);
    struct catalog_command elect = {.kind = CATALOG_ELECT_LEADERS, .unclean = true};
    const struct catalog_partition_name names[] = {{id_of(1), 3}, {id_of(2), 3}};
    elect.partitions = names;
    elect.partition_count = 2;
    struct catalog_command wiped = node_command(1);
    wiped.node.directory_id = id_of(9);
    sweep(f, &wiped);
    assert_int_equal(partition_of(f, "a", 3).leader, -1);
    sweep(f, &elect);
    assert_int_equal(partition_of(f, "a", 3).leader, 1);
    const struct catalog_assignment target = {.replicas = {1}, .replica_count = 1};
    struct catalog_command reassign = reassign_command(f, "a", 0, &target);
    sweep(f, &reassign);
    struct catalog_command isr = isr_command(f, "b", 0, (const int32_t[]){2}, 1);
    sweep(f, &isr);
    struct catalog_command unregister = {.kind = CATALOG_NODE_UNREGISTER, .node_id = 2};
    sweep(f, &unregister);
    assert_string_equal(f->told, "nodes;topic a;topic b;");
    const struct catalog_pair pair = pair_of("unclean.leader.election.enable", "true");
    struct catalog_command config = config_command(CATALOG_RESOURCE_NODE, "", &pair, 1);
    sweep(f, &config);
    assert_string_equal(f->told, "resource;topic a;topic b;"); /* Those on 1 and 2. */
}

/* What was gathered and is not wanted after all leaves nothing behind (seen by the sanitizers). */
TEST(gathered_changes_are_forgotten)
{
    struct catalog_fixture *f = *state;
    struct partition_changes changes = {.items = NULL};
    make_topic(f, "a", 1, 8);
    struct image *image = f->catalog->image;
    struct catalog_node fenced = *image_node_find(image, 1);
    fenced.fenced = true;
    struct election election = election_in(image);
    election.changed = &fenced;
    struct topic_entry *entry = image_topic_at(image, 0);
    for (int32_t i = 0; i < 8; i++)
        assert_int_equal(changes_settle(&changes, &election, entry, i), ERROR_NONE);
    assert_int_equal(changes.count, 6); /* All but those on 2 and on 3 alone. */
    changes_discard(&changes);
    assert_int_equal(changes.count, 0);
    assert_int_equal(partition_of(f, "a", 0).leader, 1);
}

struct changed_watcher {
    struct catalog_watcher watcher;
    int32_t indexes[8];
    uint32_t count;
};

static void note_partitions(struct catalog_watcher *watcher, const struct catalog_topic *topic,
                            const int32_t *indexes, uint32_t count)
{
    struct changed_watcher *changed = container_of(watcher, struct changed_watcher, watcher);
    assert_string_equal(topic->name, "a");
    assert_true(changed->count + count <= 8);
    memcpy(changed->indexes + changed->count, indexes, count * sizeof *indexes);
    changed->count += count;
}

/* Whoever asks for partitions hears of those that changed, not of the thousands beside them. */
TEST(changed_partitions_are_told_by_number)
{
    struct catalog_fixture *f = *state;
    struct changed_watcher changed = {.watcher.partitions_changed = note_partitions};
    make_topic(f, "a", 1, 8);
    catalog_watch(f->catalog, &changed.watcher);
    struct catalog_command isr = isr_command(f, "a", 2, (const int32_t[]){3}, 1);
    assert_int_equal(apply(f, &isr).error, ERROR_NONE);
    assert_int_equal(changed.count, 1);
    assert_int_equal(changed.indexes[0], 2);
    changed.count = 0;
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 1, .fenced = true};
    assert_int_equal(apply(f, &fence).error, ERROR_NONE);
    assert_int_equal(changed.count, 5); /* Where 1 was in sync. */
    for (uint32_t i = 1; i < changed.count; i++)
        assert_true(changed.indexes[i] > changed.indexes[i - 1]);
    catalog_unwatch(f->catalog, &changed.watcher);
}

struct pausing {
    struct catalog_pause pause;
    struct catalog_fixture *f;
    struct changed_watcher changed;
    int64_t index;
    uint32_t count, told;
};

static void look_in_pause(struct catalog_pause *pause)
{
    struct pausing *pausing = container_of(pause, struct pausing, pause);
    uint32_t changed = 0;
    for (int32_t i = 0; i < 8; i++)
        changed += partition_of(pausing->f, "a", i).partition_epoch > 0;
    assert_int_equal(changed, pausing->changed.count);
    assert_in_range(changed, pausing->told, pausing->told + 2);
    assert_true(catalog_is_paused(pausing->f->catalog));
    assert_int_equal(catalog_applied_index(pausing->f->catalog), pausing->index);
    pausing->told = changed;
    pausing->count++;
}

static struct catalog *copy_of(struct catalog_fixture *f)
{
    struct catalog *copy;
    uint8_t *bytes;
    size_t size;
    assert_int_equal(catalog_new(f->catalog->executor, &copy), ERROR_NONE);
    assert_int_equal(catalog_snapshot(f->catalog, &bytes, &size), ERROR_NONE);
    assert_int_equal(catalog_restore(copy, bytes, size), ERROR_NONE);
    memory_free(bytes);
    return copy;
}

TEST(a_fence_in_turns_gives_the_same_image)
{
    struct catalog_fixture *f = *state;
    make_topic(f, "a", 1, 8);
    struct catalog *whole = copy_of(f);
    struct pausing pausing = {.pause.offer = look_in_pause,
                              .f = f,
                              .changed.watcher.partitions_changed = note_partitions,
                              .index = f->index};
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 1, .fenced = true};
    f->catalog->executor->turn_size_max = 2;
    catalog_watch(f->catalog, &pausing.changed.watcher);
    catalog_set_pause(f->catalog, &pausing.pause);
    assert_int_equal(apply(f, &fence).error, ERROR_NONE);
    catalog_set_pause(f->catalog, NULL);
    catalog_unwatch(f->catalog, &pausing.changed.watcher);
    assert_int_equal(pausing.changed.count, 6);
    assert_int_equal(pausing.count, 3 + 2); /* While gathering, and between three turns. */
    assert_int_equal(apply_to(whole, f->index, &fence).error, ERROR_NONE);
    assert_same_image(f->catalog, whole);
    catalog_free(whole);
}

TEST(a_batch_of_isr_changes_equals_its_single_commands)
{
    struct catalog_fixture *f = *state;
    make_topic(f, "a", 1, 8);
    make_topic(f, "b", 2, 8);
    int64_t epoch = catalog_node_find(f->catalog, 3)->epoch;
    struct catalog_isr_change changes[] = {
        {{id_of(1), 1}, 0, 0, 1, {3}, {epoch}}, /* Another node leads. */
        {{id_of(1), 2}, 0, 0, 1, {3}, {epoch}}, {{id_of(1), 2}, 0, 0, 1, {3}, {epoch}},
        {{id_of(1), 8}, 0, 0, 1, {3}, {epoch}}, /* No such partition. */
        {{id_of(2), 2}, 0, 0, 1, {3}, {epoch}}, {{id_of(2), 5}, 0, 0, 1, {3}, {epoch - 1}},
        {{id_of(1), 0}, 0, 0, 1, {3}, {epoch}}, /* Out of order. */
    };
    struct catalog_command batch = {
        .kind = CATALOG_ISR_CHANGES, .node_id = 3, .isr_changes = changes, .isr_change_count = 7};
    apply_expecting(f, &batch, ERROR_UNSUPPORTED_VERSION);
    raise_level(f, CATALOG_LEVEL_SET_ASIDE);
    apply_expecting(f, &batch, ERROR_INVALID_REQUEST);
    batch.isr_change_count--;
    struct catalog *singly = copy_of(f);
    sweep(f, &batch);
    assert_string_equal(f->told, "topic a;topic b;");
    for (uint32_t i = 0; i < batch.isr_change_count; i++) {
        struct catalog_command single = {.node_id = 3};
        catalog_command_changes_isr(&single, &changes[i]);
        assert_int_equal(apply_to(singly, f->index + i, &single).error == ERROR_NONE,
                         i == 1 || i == 4);
    }
    assert_same_image(f->catalog, singly);
    catalog_free(singly);
}

struct remover {
    struct catalog_watcher watcher;
    struct catalog *catalog;
    struct remover *victim;
    int calls;
};

static void victim_remove(struct catalog_watcher *watcher, int64_t index)
{
    struct remover *remover = container_of(watcher, struct remover, watcher);
    (void)index;
    assert_int_equal(++remover->calls, 1);
    catalog_unwatch(remover->catalog, &remover->victim->watcher);
}

TEST(a_callback_may_remove_the_next_watcher)
{
    struct catalog_fixture *f = *state;
    struct remover all[3];
    for (size_t i = 0; i < 3; i++) {
        all[i] = (struct remover){.watcher.applied = victim_remove,
                                  .catalog = f->catalog,
                                  .victim = &all[i == 0 ? 1 : i]};
        catalog_watch(f->catalog, &all[i].watcher);
    }
    register_node(f, 9, 1, true, true);
    catalog_unwatch(f->catalog, &all[0].watcher);
    assert_int_equal(all[1].calls, 0);
    assert_int_equal(all[2].calls, 1);
}
