/* SPDX-License-Identifier: Apache-2.0 */
/* The rules in the order they are looked at; the first that finds something makes the change. */
#include "replicate/core/voters.h"

#include "catalog/lost_nodes.h"
#include "catalog/racks.h"
#include "catalog/roles.h"

#include <stdio.h>
#include <string.h>

struct voters {
    const struct voters_options *options;
    const struct quorum_member *members;
    uint32_t count;
    struct quorum_change *change;
};

/* ---- what is known ---- */

static const struct catalog_node *known(const struct voters *voters, int32_t node_id)
{
    return catalog_node_find(voters->options->catalog, node_id);
}

static bool superseded(const struct voters *voters, int32_t node_id)
{
    return lost_node_successor(voters->options->catalog, node_id) >= 0;
}

static bool serves(const struct voters *voters, int32_t node_id)
{
    const struct catalog_node *node = known(voters, node_id);
    return node != NULL && !node->fenced && !node->shutting_down && !node->draining;
}

static const struct quorum_member *member(const struct voters *voters, int32_t node_id)
{
    for (uint32_t i = 0; i < voters->count; i++) {
        if (voters->members[i].node_id == node_id)
            return &voters->members[i];
    }
    return NULL;
}

static int64_t away_ms(const struct voters *voters, int32_t node_id)
{
    return voters->options->away_ms(voters->options->context, node_id);
}

static uint32_t voter_count(const struct voters *voters)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < voters->count; i++)
        count += voters->members[i].role == QUORUM_VOTER;
    return count;
}

static bool is_controller(const struct voters *voters, int32_t node_id)
{
    return roles_is_controller(voters->options->catalog, node_id);
}

/* A broker that is no controller fills in while controllers are too few. */
static bool may_vote(const struct voters *voters, int32_t node_id)
{
    return is_controller(voters, node_id) || roles_brokers_vote(voters->options->catalog);
}

static uint32_t wanted_voters(const struct voters *voters)
{
    uint32_t count = 0, only_brokers = 0;
    catalog_for_nodes(node, voters->options->catalog) {
        if (superseded(voters, node->id))
            continue;
        count++;
        only_brokers += !is_controller(voters, node->id);
    }
    for (uint32_t i = 0; i < voters->count; i++) {
        int32_t id = voters->members[i].node_id;
        count += known(voters, id) == NULL &&
                 away_ms(voters, id) < voters->options->replace_ms; /* A founder. */
    }
    struct racks racks;
    racks_read_for_voters(voters->options->catalog, &racks);
    if (racks_are_lopsided(&racks))
        return 3;
    return count - only_brokers >= 5 ? 5 : count >= 3 ? 3 : 1;
}

static bool make(struct voters *voters, enum quorum_change_kind kind, int32_t node_id)
{
    voters->change->kind = kind;
    voters->change->node_id = node_id;
    return true;
}

static bool lives(const struct voters *voters, int32_t node_id)
{
    const struct catalog_node *node = known(voters, node_id);
    return node_id == voters->options->self || (node != NULL && !node->fenced);
}

/* Whether a majority of the voters is there when this one votes no more: a change that takes a
 * living voter away while another is gone might never be committed, and nothing after it. Of two
 * living voters both stay: if only the one that goes has stored that it does, it neither stands for
 * election nor votes for the other, whose log is shorter. */
static bool majority_left(const struct voters *voters, int32_t node_id)
{
    uint32_t left = 0;
    uint32_t alive = 0;
    for (uint32_t i = 0; i < voters->count; i++) {
        int32_t id = voters->members[i].node_id;
        if (voters->members[i].role != QUORUM_VOTER || id == node_id)
            continue;
        left++;
        alive += lives(voters, id);
    }
    return 2 * alive > left && (left > 1 || !lives(voters, node_id));
}

/* Whether the voters that are alive stay a majority when there is one more. A new voter counts at
 * once, and votes only when it has stored that it does: until then the others must do without it,
 * even after a power cut. The one voter of a cluster that grows has no choice. */
static bool may_grow(const struct voters *voters)
{
    uint32_t alive = 0;
    for (uint32_t i = 0; i < voters->count; i++)
        alive +=
            voters->members[i].role == QUORUM_VOTER && lives(voters, voters->members[i].node_id);
    return voter_count(voters) == 1 || 2 * alive > voter_count(voters) + 1;
}

/* ---- the rules ---- */

/* Another voter that could lead; -1: none. */
static int32_t heir(const struct voters *voters)
{
    for (uint32_t i = 0; i < voters->count; i++) {
        const struct quorum_member *other = &voters->members[i];
        if (other->role == QUORUM_VOTER && other->node_id != voters->options->self &&
            serves(voters, other->node_id))
            return other->node_id;
    }
    return -1;
}

/* The leader itself is removed by the next one. */
static bool remove_gone(struct voters *voters)
{
    for (uint32_t i = 0; i < voters->count; i++) {
        int32_t id = voters->members[i].node_id;
        bool gone = known(voters, id) == NULL ? away_ms(voters, id) >= voters->options->replace_ms
                                              : superseded(voters, id);
        if (!gone)
            continue;
        if (id != voters->options->self)
            return make(voters, QUORUM_REMOVE, id);
        if (heir(voters) >= 0)
            return make(voters, QUORUM_TRANSFER, heir(voters));
    }
    return false;
}

static bool add_newcomer(struct voters *voters)
{
    struct quorum_change *change = voters->change;
    catalog_for_nodes(node, voters->options->catalog) {
        if (member(voters, node->id) != NULL || superseded(voters, node->id))
            continue;
        bool is_made = make(voters, QUORUM_ADD_SPARE, node->id);
        snprintf(change->host, sizeof change->host, "%s", node->host);
        change->port = node->port;
        if (is_made)
            return true;
    }
    return false;
}

/* Also one that is fenced: it must follow the log to be taken in. */
static bool engage_spare(struct voters *voters)
{
    for (uint32_t i = 0; i < voters->count; i++) {
        if (voters->members[i].role == QUORUM_SPARE &&
            known(voters, voters->members[i].node_id) != NULL)
            return make(voters, QUORUM_ASSIGN_STANDBY, voters->members[i].node_id);
    }
    return false;
}

/* The other voters in the node's rack. */
static uint32_t rack_mates(const struct voters *voters, int32_t node_id)
{
    const struct catalog_node *node = known(voters, node_id);
    const char *rack = node == NULL ? "" : node->rack;
    uint32_t mates = 0;
    for (uint32_t i = 0; rack[0] != '\0' && i < voters->count; i++) {
        const struct catalog_node *other = known(voters, voters->members[i].node_id);
        mates += voters->members[i].role == QUORUM_VOTER && other != NULL && other != node &&
                 strcmp(other->rack, rack) == 0;
    }
    return mates;
}

/* The standby that serves and stands where the fewest voters do; -1: none. */
static int32_t best_standby(const struct voters *voters)
{
    int32_t best = -1;
    for (uint32_t i = 0; i < voters->count; i++) {
        int32_t id = voters->members[i].node_id;
        if (voters->members[i].role != QUORUM_STANDBY || !serves(voters, id) ||
            !may_vote(voters, id))
            continue;
        if (best < 0 || rack_mates(voters, id) < rack_mates(voters, best))
            best = id;
    }
    return best;
}

static bool retires(const struct voters *voters, int32_t node_id)
{
    const struct catalog_node *node = known(voters, node_id);
    return node != NULL && (node->draining || !may_vote(voters, node_id) ||
                            away_ms(voters, node_id) >= voters->options->replace_ms);
}

/* Only for another that takes the vote over: before it, when the voter is alive, so that at no time
 * fewer may fail; after it, when the voter is gone and counts for nothing but the majority. */
static bool replace_voter(struct voters *voters)
{
    int32_t substitute = best_standby(voters);
    for (uint32_t i = 0; i < voters->count; i++) {
        int32_t id = voters->members[i].node_id;
        if (voters->members[i].role != QUORUM_VOTER || !retires(voters, id))
            continue;
        bool surplus = voter_count(voters) > wanted_voters(voters);
        if (substitute < 0 && !surplus)
            continue;
        if (lives(voters, id) && !surplus) {
            if (may_grow(voters))
                return make(voters, QUORUM_ASSIGN_VOTER, substitute);
            continue;
        }
        /* With two voters, the staying voter must lead before the other is removed. */
        bool hands_over = id == voters->options->self && surplus && voter_count(voters) == 2;
        if (!majority_left(voters, id) && !hands_over)
            continue;
        if (id != voters->options->self)
            return make(voters, QUORUM_ASSIGN_STANDBY, id);
        if (heir(voters) >= 0)
            return make(voters, QUORUM_TRANSFER, heir(voters));
    }
    return false;
}

static bool promote(struct voters *voters)
{
    if (voter_count(voters) >= wanted_voters(voters) || best_standby(voters) < 0 ||
        !may_grow(voters))
        return false;
    return make(voters, QUORUM_ASSIGN_VOTER, best_standby(voters));
}

/* Gives one vote too many, and `demote` takes one from the fullest rack. Only while all voters
 * serve: otherwise `demote` would choose the one that does not. */
static bool spread_over_racks(struct voters *voters)
{
    int32_t standby = best_standby(voters);
    uint32_t most = 0;
    if (standby < 0 || voter_count(voters) < 3 || voter_count(voters) != wanted_voters(voters))
        return false;
    for (uint32_t i = 0; i < voters->count; i++) {
        int32_t id = voters->members[i].node_id;
        if (voters->members[i].role != QUORUM_VOTER)
            continue;
        if (!serves(voters, id))
            return false;
        if (rack_mates(voters, id) > most)
            most = rack_mates(voters, id);
    }
    return rack_mates(voters, standby) < most && make(voters, QUORUM_ASSIGN_VOTER, standby);
}

/* Of too many, one that is away, else the one with the highest id in the fullest rack. Two founders
 * both vote. */
static bool demote(struct voters *voters)
{
    uint32_t wanted = wanted_voters(voters);
    int32_t least = -1;
    if (wanted < 3 || voter_count(voters) <= wanted)
        return false;
    for (uint32_t i = 0; i < voters->count; i++) {
        int32_t id = voters->members[i].node_id;
        if (voters->members[i].role != QUORUM_VOTER || id == voters->options->self)
            continue;
        if (least < 0 || !serves(voters, id) ||
            (serves(voters, least) && rack_mates(voters, id) >= rack_mates(voters, least)))
            least = id;
    }
    return least >= 0 && majority_left(voters, least) && make(voters, QUORUM_ASSIGN_STANDBY, least);
}

bool voters_plan(const struct voters_options *options, const struct quorum_member *members,
                 uint32_t count, struct quorum_change *ret_change)
{
    struct voters voters = {
        .options = options, .members = members, .count = count, .change = ret_change};
    return remove_gone(&voters) || add_newcomer(&voters) || engage_spare(&voters) ||
           replace_voter(&voters) || demote(&voters) || promote(&voters) ||
           spread_over_racks(&voters);
}
