/* SPDX-License-Identifier: Apache-2.0 */
/* The next node to try, for each target that is not where a stale catalog has it. */
#include "handle/cluster/guesses.h"

#include "base/crc32c.h"
#include "base/table.h"
#include "handle/broker.h"
#include "handle/cluster/cluster_view_state.h"
#include "handle/cluster/node_address.h"

/* Users choose the names of groups, so the catalog does not bound the number of targets. */
enum { GUESSES_MAX = 100000 };

struct guess_key {
    struct uuid topic_id;
    int32_t partition;
    uint32_t name_hash;
};

struct guess {
    struct guess_key key;
    int32_t node_id;
    UT_hash_handle hh;
};

static struct guess_key key_of(const struct client_target *target)
{
    return (struct guess_key){target->topic_id, target->partition,
                              crc32c(target->kind, target->key.data, target->key.size)};
}

static struct guess *guess_find(const struct cluster_view *view, const struct client_target *target)
{
    struct guess *guess;
    struct guess_key key = key_of(target);
    HASH_FIND(hh, view->guesses, &key, sizeof key, guess);
    return guess;
}

/* NULL: out of memory. The next failure tries again. */
static struct guess *guess_add(struct cluster_view *view, const struct client_target *target)
{
    if (HASH_COUNT(view->guesses) >= GUESSES_MAX)
        guesses_drop(view);
    struct guess *guess = memory_new(sizeof *guess);
    guess->key = key_of(target);
    HASH_ADD(hh, view->guesses, key, sizeof guess->key, guess);
    if (guess->hh.tbl != NULL)
        return guess;
    memory_free(guess);
    return NULL;
}

static bool may_be_elsewhere(enum error error)
{
    return error == ERROR_NOT_LEADER_OR_FOLLOWER || error == ERROR_LEADER_NOT_AVAILABLE ||
           error == ERROR_NOT_COORDINATOR || error == ERROR_COORDINATOR_NOT_AVAILABLE ||
           error == ERROR_NETWORK || error == ERROR_REQUEST_TIMED_OUT;
}

static bool is_guessed(const struct broker *broker, const struct client_target *target)
{
    return target->kind != CLIENT_TO_ANY_NODE && target->kind != CLIENT_TO_NODE &&
           node_may_be_replaced(broker);
}

void guesses_note_failure(struct broker *broker, const struct client_target *target,
                          int32_t node_id, enum error error)
{
    if (!may_be_elsewhere(error) || !is_guessed(broker, target))
        return;
    uint32_t first = (uint32_t)node_id + 1;
    int32_t next_id = node_id;
    /* The unsigned distance wraps, so the lowest id follows the highest. */
    catalog_for_nodes(node, broker->catalog)
        if (node->id != broker->node_id && (uint32_t)node->id - first < (uint32_t)next_id - first)
            next_id = node->id;
    struct guess *guess = guess_find(broker->cluster_view, target);
    if (guess == NULL)
        guess = guess_add(broker->cluster_view, target);
    if (guess != NULL)
        guess->node_id = next_id;
}

void guesses_apply(const struct broker *broker, const struct client_target *target,
                   struct client_route *route)
{
    if (route->node_id < 0 || !is_guessed(broker, target))
        return;
    const struct guess *guess = guess_find(broker->cluster_view, target);
    if (guess == NULL)
        return;
    route->node_id = guess->node_id;
    route->is_guess = true;
}

void guesses_drop(struct cluster_view *view)
{
    struct guess *guess = view->guesses;
    HASH_CLEAR(hh, view->guesses);
    while (guess != NULL) {
        struct guess *next = guess->hh.next;
        memory_free(guess);
        guess = next;
    }
}
