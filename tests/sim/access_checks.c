/* SPDX-License-Identifier: Apache-2.0 */
/* Checks invariants 23 and 24 from the moment when a node's port admits clients. A broker with
 * logins that starts while the first topic is being made may deny or refuse, and both pass. */
#include "sim/access.h"

#include "sim/simulated_file.h"

static bool is_founder(const struct access_member *member)
{
    return member->node->number < member->node->cluster->founder_count;
}

static bool enforces(const struct access_member *member)
{
    return member->node->core.broker.access != NULL;
}

static bool causes_denial(const struct access_member *member)
{
    return member->has_logins && member->key == ENFORCEMENT_UNSET;
}

bool access_has_topic(const struct guarding *all)
{
    return cluster_topic_exists(all->cluster, ACCESS_TOPIC);
}

/* ---- a start ---- */

/* Whether this broker has served with the rules, and keeps them until the keeper loses its key. */
static bool is_closed_for_good(const struct guarding *all, const struct access_member *member)
{
    if (!access_is_broker(member) || !member->history.enforced)
        return false;
    if (all->is_founding)
        return member->key == ENFORCEMENT_ON;
    if (!all->locks_out)
        return member == all->keeper;
    return member != all->keeper; /* In these seeds no other node gets an empty key. */
}

void access_check_start(struct guarding *all, struct access_member *member)
{
    member->history.knows_denial = all->denies;
    member->history.keeps_rules &= member->key != ENFORCEMENT_OFF;
    all->has_emptied |= access_is_broker(member) && member->key == ENFORCEMENT_OFF;
    if (member->node->life > 0)
        return;
    member->history.came_late = !is_founder(member) && access_has_topic(all);
    access_for_each(other, all)
    {
        member->history.is_bound |= access_is_broker(member) && is_closed_for_good(all, other);
    }
}

/* ---- an open port ---- */

static void first_opening_note(struct guarding *all, struct access_member *member)
{
    member->history.is_first = access_is_broker(member) && (is_founder(member) || !all->has_asked);
    bool denies = !all->has_asked && causes_denial(member);
    member->history.knows_denial |= denies;
    all->denies |= denies;
    access_seen(ACCESS_SEPARATE_CONTROLLER, denies && !access_is_broker(all->members));
}

static void opening_note(struct guarding *all, struct access_member *member)
{
    struct access_history *history = &member->history;
    struct cluster *cluster = all->cluster;
    bool only_reads = member->node->core.broker.only_reads;
    const int64_t facts[] = {member->node->number, enforces(member), cluster->clock->now_ns};
    cluster->trace = simulated_hash(cluster->trace, facts, sizeof facts);
    cluster_say(cluster, "node %u admits clients %s the rules%s", member->node->number,
                enforces(member) ? "with" : "without", only_reads ? ", and only reads" : "");
    if (history->opened_life == 0)
        first_opening_note(all, member);
    history->opened_life = member->node->life;
    bool is_held =
        member->key == ENFORCEMENT_UNSET && enforces(member) && all->keeper != NULL && !all->denies;
    access_seen(ACCESS_HELD, is_held);
    access_seen(ACCESS_HELD_IN_LOCK_OUT, is_held && all->keeper->key == ENFORCEMENT_OFF);
    access_seen(ACCESS_HELD_IN_MINORITY, is_held && only_reads);
    if (only_reads)
        return;
    access_seen(ACCESS_FOLLOWED, causes_denial(member) && !enforces(member));
    history->enforced = enforces(member);
    history->keeps_rules |= enforces(member);
    history->is_bound |= enforces(member) || (member->key == ENFORCEMENT_OFF && !all->locks_out);
}

/* Why a node without the key must enforce the rules; NULL: it need not. */
static const char *duty_of(const struct guarding *all, const struct access_member *member)
{
    const struct access_history *history = &member->history;
    if (history->keeps_rules)
        return "it has enforced them, and has had no empty key since";
    /* Without a majority it is daemon/node_access.c that refuses the start. */
    if (member->has_logins && !all->has_emptied && !member->node->core.broker.only_reads)
        return "it has logins, and nobody has chosen an open cluster";
    /* A node without a majority may not have heard of the denial. */
    if (history->knows_denial && (!member->node->core.broker.only_reads || history->enforced))
        return "its cluster denies by default";
    if (history->is_bound && (all->keeper == NULL || all->keeper->key != ENFORCEMENT_UNSET))
        return "another node still has authorizer.class.name";
    return NULL;
}

void access_check(struct guarding *all, struct access_member *member)
{
    const struct cluster_node *node = member->node;
    if (!core_is_open(&node->core))
        return;
    if (member->history.opened_life != node->life)
        opening_note(all, member);
    if (member->key != ENFORCEMENT_UNSET && enforces(member) != (member->key == ENFORCEMENT_ON))
        cluster_fail(all->cluster, "node %u ignores its authorizer.class.name", node->number);
    if (member->key != ENFORCEMENT_UNSET || !member->has_users)
        return;
    if (enforces(member) && member->history.stays_open)
        cluster_fail(all->cluster, "node %u was open, and closes without the key", node->number);
    if (!enforces(member) && duty_of(all, member) != NULL)
        cluster_fail(all->cluster, "node %u serves without the rules, though %s", node->number,
                     duty_of(all, member));
}

/* ---- a calm cluster ---- */

const char *access_founding_fault(const struct guarding *all, const struct access_member *member)
{
    bool may_deny = false, has_key = false, first_has_key = false;
    for (const struct access_member *other = all->members; other < all->members + all->count;
         other++) {
        may_deny |= causes_denial(other) && !other->history.came_late;
        has_key |= other->key == ENFORCEMENT_ON;
        first_has_key |= other->key == ENFORCEMENT_ON && other->history.is_first;
    }
    bool is_default = enforcement_is_default(member->node->catalog);
    if (is_default ? !may_deny : all->denies)
        return is_default ? "denies by default without a first broker with logins"
                          : "does not deny by default";
    if (member->key != ENFORCEMENT_UNSET || !member->has_users)
        return NULL;
    if (enforces(member))
        return is_default || has_key ? NULL : "enforces the rules without a cause";
    return is_default || first_has_key ? "stays open in a new cluster that has rules" : NULL;
}

void access_founding_end(struct guarding *all)
{
    all->is_founding = false;
    all->denies = enforcement_is_default(all->members->node->catalog);
    access_for_each(member, all)
    {
        member->history.stays_open =
            access_is_broker(member) && member->key == ENFORCEMENT_UNSET && !enforces(member);
    }
}

const char *access_controller_fault(const struct guarding *all, const struct access_member *member)
{
    if (access_is_broker(member) || !member->has_users || member->key != ENFORCEMENT_UNSET ||
        enforces(member))
        return NULL;
    for (const struct access_member *other = all->members; other < all->members + all->count;
         other++)
        if (access_is_broker(other) && other->key == ENFORCEMENT_ON)
            return "is a controller with an open mount, though a broker has the key";
    return NULL;
}

const char *access_removal_fault(const struct guarding *all, const struct access_member *member)
{
    access_seen(ACCESS_KEPT, !all->denies && !member->has_logins && member->history.keeps_rules);
    return all->denies && member->has_users && !enforces(member)
               ? "is open, though its cluster denies by default"
               : NULL;
}
