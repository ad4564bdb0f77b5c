/* SPDX-License-Identifier: Apache-2.0 */
/* Checks who owns a partition or a task.
 *
 * A member that stands still believes in its partitions long after it has lost them, so two
 * believers prove nothing. But the coordinator counted a member as the holder from before its
 * assignment arrived until after it sent its last request that succeeded, and for as long as its
 * session cannot have ended. Two such spans of one unit must not overlap:
 *
 *   A   given |--------------| proven
 *   B                 given |-------| proven        both were given it before the other's proof
 *
 * The same holds for the copies of a task, in any role, in one process. */
#include "sim/groups.h"

#include <inttypes.h>

static uint32_t copies_of(uint32_t units)
{
    return (units | units >> UNITS) & ACTIVE_UNITS;
}

static bool has_copies(const struct groups_member *member)
{
    return member->protocol == SPEAKS_STREAMS && member->process == 0;
}

static struct holding *holding_of(struct holding *holdings, const struct groups_member *member)
{
    for (int i = 0; i < HOLDINGS_KEPT; i++)
        if (holdings[i].member == member && holdings[i].is_open)
            return &holdings[i];
    return NULL;
}

static uint64_t proven_of(const struct holding *holding)
{
    const struct client_groups *all = holding->member->group->all;
    bool is_leased = holding->is_open && cluster_now_ms(all->cluster) < holding->member->lease_ms;
    return is_leased ? all->tick + 1 : holding->proven;
}

static void overlap_check(const struct holding *holdings, const struct holding *one, int unit)
{
    const struct member_group *group = one->member->group;
    /* Classic members name topics, so an upgrade cannot keep their partitions of a deleted one. */
    if (group->kind == KIND_MIXED && unit < TOPIC_UNITS && group->all->cluster->trash_next_ms > 0)
        return;
    for (const struct holding *other = holdings; other < holdings + HOLDINGS_KEPT; other++) {
        if (other->member == NULL || other->member == one->member ||
            one->given >= proven_of(other) || other->given >= proven_of(one))
            continue;
        cluster_fail(group->all->cluster, "%s: members %u.%u and %u.%u %s %s-%d at once",
                     group->name, other->member->number, other->life, one->member->number,
                     one->life,
                     holdings == group->units[unit].active ? "own" : "of one process have",
                     groups_topic_names[unit / TOPIC_UNITS], unit % TOPIC_UNITS);
    }
}

static void holding_begin(struct holding *holdings, const struct groups_member *member, int unit,
                          enum groups_situation moved)
{
    struct holding *oldest = NULL;
    const struct holding *newest = holdings;
    for (struct holding *holding = holdings; holding < holdings + HOLDINGS_KEPT; holding++) {
        if (holding->is_open)
            groups_met(MET_ZOMBIE);
        else if (oldest == NULL || holding->given < oldest->given)
            oldest = holding;
        if (holding->given > newest->given)
            newest = holding;
    }
    if (newest->member != NULL && newest->member != member)
        groups_met(moved);
    ASSERT(oldest != NULL);
    *oldest = (struct holding){.member = member,
                               .life = member->life,
                               .given = groups_now(member->group->all).tick,
                               .proven = member->sent.tick,
                               .is_open = true};
    overlap_check(holdings, oldest, unit);
}

static void holding_set(struct holding *holdings, const struct groups_member *member, int unit,
                        bool holds, enum groups_situation moved)
{
    struct holding *holding = holding_of(holdings, member);
    if (holds) {
        holding_begin(holdings, member, unit, moved);
    } else {
        holding->proven = proven_of(holding);
        holding->is_open = false;
    }
}

void owners_set(struct groups_member *member, uint32_t owned)
{
    uint32_t before = member->owned;
    member->owned = owned;
    if (member->protocol == SPEAKS_SHARE)
        return;
    member->needs_offsets = member->needs_offsets || (owned & ~before & ACTIVE_UNITS) != 0;
    for (int unit = 0; before != owned && unit < UNITS; unit++) {
        struct unit_history *history = &member->group->units[unit];
        if (units_have(before ^ owned, unit))
            holding_set(history->active, member, unit, units_have(owned, unit),
                        member->protocol == SPEAKS_STREAMS ? MET_TASK_MOVED : MET_PARTITION_MOVED);
        if (has_copies(member) && units_have(copies_of(before) ^ copies_of(owned), unit))
            holding_set(history->copies, member, unit, units_have(copies_of(owned), unit),
                        MET_COPY_MOVED);
    }
}

static void holding_prove(struct holding *holdings, const struct groups_member *member, int unit)
{
    struct holding *holding = holding_of(holdings, member);
    if (holding->proven < member->sent.tick)
        holding->proven = member->sent.tick;
    overlap_check(holdings, holding, unit);
}

void owners_prove(struct groups_member *member, uint32_t units)
{
    ASSERT((units & ~member->owned) == 0);
    for (int unit = 0; member->protocol != SPEAKS_SHARE && unit < UNITS; unit++) {
        struct unit_history *history = &member->group->units[unit];
        if (units_have(units, unit))
            holding_prove(history->active, member, unit);
        if (has_copies(member) && units_have(copies_of(units), unit))
            holding_prove(history->copies, member, unit);
    }
}

/* The epochs of the other groups begin anew when they are empty and change their type. */
void owners_note_epoch(struct groups_member *member)
{
    struct member_group *group = member->group;
    /* A static member's successor goes on in the same epoch. */
    uint32_t owner =
        member->number + (member->instance_id != NULL ? 0 : member->life * GROUP_MEMBERS_MAX);
    if (group->kind != KIND_CONSUMERS && group->kind != KIND_APP)
        return;
    for (int unit = 0; unit < UNITS; unit++) {
        __auto_type known = &group->units[unit].epochs[member->epoch % EPOCHS_KEPT];
        if (!units_have(member->owned, unit) || known->epoch > member->epoch)
            continue;
        if (known->epoch == member->epoch && known->owner != owner)
            cluster_fail(group->all->cluster, "%s: members %u and %u own %s-%d in epoch %d",
                         group->name, known->owner % GROUP_MEMBERS_MAX, member->number,
                         groups_topic_names[unit / TOPIC_UNITS], unit % TOPIC_UNITS, member->epoch);
        known->epoch = member->epoch;
        known->owner = owner;
    }
}

/* ---- the end ---- */

/* Only the tasks of `t` have a store. There are three processes, so two standbys fit. */
static bool standbys_are_placed(const struct member_group *group)
{
    const struct client_groups *all = group->all;
    for (int unit = 0; unit < UNITS; unit++) {
        int32_t count = 0;
        for (uint32_t i = 0; i < group->member_count; i++)
            count += units_have(group->members[i].owned, UNITS + unit);
        bool has_store = units_have(all->existing & units_of_topic(TOPIC_T), unit);
        if (count != (has_store ? all->settings.standbys : 0))
            return false;
    }
    return true;
}

bool owners_settled(const struct member_group *group)
{
    const struct client_groups *all = group->all;
    uint32_t owned = 0;
    uint32_t wanted = 0;
    for (uint32_t i = 0; i < group->member_count; i++) {
        const struct groups_member *member = &group->members[i];
        uint32_t active = member->owned & ACTIVE_UNITS;
        if (member->phase != PHASE_WORKS || !member->is_confirmed || member->needs_offsets ||
            member->owes_report || member->owned != member->given ||
            member->epoch != group->members[0].epoch || (active & ~member->subscribed) != 0 ||
            (member->protocol != SPEAKS_SHARE && (active & owned) != 0))
            return false;
        owned |= active;
        wanted |= member->subscribed & all->existing;
    }
    if (group->kind == KIND_SHIFTING && (wanted & ~all->fetched_anew) != 0)
        return false;
    return owned == wanted && (group->kind != KIND_APP || standbys_are_placed(group));
}
