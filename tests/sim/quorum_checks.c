/* SPDX-License-Identifier: Apache-2.0 */
/* What must hold after every step of the simulated quorum. */
#include "sim/quorum.h"

#include "replicate/engine/state.h"
#include "sim/simulated_file.h"

#include <inttypes.h>

/* One image at one index, whichever node and whichever life of it. */
void quorum_applied(struct quorum_node *node, int64_t index)
{
    struct quorum_world *world = node->world;
    uint64_t hash = catalog_hash(node->catalog);
    if (index >= QUORUM_INDEXES)
        quorum_fail(world, "the log is longer than this was made for");
    if (world->forks) {
        node->hashes[index] = hash;
        return;
    }
    if (world->hashes[index] != 0 && world->hashes[index] != hash)
        quorum_fail(world, "node %u has another image after command %" PRId64, node->number, index);
    world->hashes[index] = hash;
    if (index > world->applied_last)
        world->applied_last = index;
    uint64_t facts[] = {node->number, (uint64_t)index, hash};
    world->trace = simulated_hash(world->trace, facts, sizeof facts);
}

void quorum_check(struct quorum_node *node)
{
    struct quorum_world *world = node->world;
    struct engine_state state = engine_state(node->engine);
    if (state.commit_index < node->commit_index)
        quorum_fail(world, "node %u takes back what was committed", node->number);
    node->commit_index = state.commit_index;
    uint64_t change = node->engine->raft.configuration_uncommitted_index;
    if (!world->forks && change != 0 && change <= (uint64_t)state.commit_index &&
        change < QUORUM_INDEXES && world->hashes[change] != 0)
        quorum_fail(world, "node %u takes command %" PRIu64 " for a change of the members",
                    node->number, change);
    if (state.is_old && node->founder && !node->went_back)
        quorum_fail(world, "node %u takes its disk for an old one", node->number);
    if (state.conflicts && !world->forks)
        quorum_fail(world, "node %u finds a conflict with the leader's log", node->number);
    if (state.role != ENGINE_LEADER || world->forks)
        return;
    if (state.term >= QUORUM_TERMS)
        quorum_fail(world, "terms without end");
    int32_t *leader = &world->leaders[state.term];
    if (*leader == 0) {
        *leader = (int32_t)node->number + 1;
        world->elections++;
        quorum_say(world, "node %u leads term %" PRIu64, node->number, state.term);
    }
    if (*leader != (int32_t)node->number + 1)
        quorum_fail(world, "nodes %u and %d lead term %" PRIu64, node->number, *leader - 1,
                    state.term);
}
