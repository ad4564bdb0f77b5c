/* SPDX-License-Identifier: Apache-2.0 */
/* One count of everything, then passes over the topics, each if those before had nothing to do:
 *
 *   count -> drain -> more replicas -> spread over racks -> spread replicas -> spread leaders
 *
 * A pass counts each move it plans as done, so that the moves of one plan fit together; two passes
 * would move one partition twice. */
#include "replicate/core/balance.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/search.h"
#include "catalog/ids.h"
#include "catalog/lost_nodes.h"
#include "catalog/roles.h"
#include "catalog/survivors.h"

#include <string.h>

enum { UNEVEN_PERCENT = 5 /* Of the mean: a smaller difference is not worth moving bytes for. */ };

/* Counts are kept of all topics, and of the one that a pass looks at. */
enum scope { OF_ALL, OF_TOPIC, SCOPES };

struct load {
    uint32_t replicas[SCOPES];
    uint32_t preferred[SCOPES]; /* Partitions that the node is the first replica of. */
};

/* A registered node and its share. */
struct place {
    int32_t id;
    const char *rack; /* "": none. Borrowed from the catalog. */
    bool leaves;      /* Draining. */
    bool away;        /* Fenced. */
    bool takes;       /* May be given replicas and leaders. */
    bool is_full;     /* It has no memory for another replica. */
    struct load load;
};

struct plan {
    const struct catalog *catalog;
    const struct balance_options *options;
    struct place *places; /* In order of id. */
    uint32_t place_count;
    uint32_t taking_count;
    struct load total; /* Of all places. */
    bool calm;         /* Nobody is away who may be back soon. */
    bool has_racks;
    bool has_free_node;  /* Some partition is not on every node. */
    bool lacks_replicas; /* Some partition does. */
    uint32_t owed;       /* survivors_replicas_owed for the topic that a pass looks at. */
    bool is_internal;    /* That topic. */
    uint32_t under_way;
    uint32_t leaving_replicas; /* On nodes that drain or are registered no more. */
    uint32_t lost_replicas;    /* Of these, those that nobody can copy: no leader is there. */
    struct balance_move *moves;
    uint32_t count;
    uint32_t capacity;
    int32_t stuck_node_id;
    /* One pass's. */
    void (*partition)(struct plan *plan, const struct catalog_topic *topic,
                      const struct catalog_partition *partition);
};

/* ---- counting ---- */

static void take_node(struct plan *plan, const struct catalog_node *node)
{
    struct place *place = &plan->places[plan->place_count++];
    place->id = node->id;
    place->rack = node->rack;
    place->leaves = !roles_takes_replicas(plan->catalog, node);
    place->away = node->fenced;
    place->takes = !node->fenced && !place->leaves && !node->shutting_down;
    place->is_full =
        plan->options->is_full != NULL && plan->options->is_full(plan->options->context, node->id);
    plan->taking_count += place->takes;
    plan->has_racks = plan->has_racks || node->rack[0] != '\0';
    plan->calm = plan->calm && (place->takes || place->leaves);
}

static struct place *place_find(struct plan *plan, int32_t id)
{
    uint32_t at = lower_bound(i, 0, plan->place_count, plan->places[i].id < id);
    return at < plan->place_count && plan->places[at].id == id ? &plan->places[at] : NULL;
}

static bool reassigning(const struct catalog_partition *partition)
{
    return partition->adding_count > 0 || partition->removing_count > 0;
}

/* A node that no replica may stay on. */
static bool must_leave(struct plan *plan, int32_t id)
{
    const struct place *place = place_find(plan, id);
    return place == NULL || place->leaves;
}

/* What the partition is to have, also when a reassignment is under way. */
static struct catalog_assignment intended(const struct catalog_partition *partition)
{
    struct catalog_assignment target = {.replica_count = 0};
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (!ids_contain(partition->removing, partition->removing_count, partition->replicas[i]))
            target.replicas[target.replica_count++] = partition->replicas[i];
    }
    return target;
}

/* A reassignment ends when all it leaves are in sync: never, when one of them is on a node that is
 * to be empty and is not there, and it should not, when it brings one onto such a node. */
static bool waits_for_leaving(struct plan *plan, const struct catalog_partition *partition)
{
    struct catalog_assignment target = intended(partition);
    for (uint32_t i = 0; i < target.replica_count; i++) {
        int32_t id = target.replicas[i];
        const struct place *place = place_find(plan, id);
        if (must_leave(plan, id) && (place == NULL || place->away ||
                                     ids_contain(partition->adding, partition->adding_count, id)))
            return true;
    }
    return false;
}

/* Something is still copied to a node that is there. */
static bool copies(struct plan *plan, const struct catalog_partition *partition)
{
    struct catalog_assignment target = intended(partition);
    for (uint32_t i = 0; i < target.replica_count; i++) {
        int32_t id = target.replicas[i];
        const struct place *place = place_find(plan, id);
        if (place != NULL && !place->away && !ids_contain(partition->isr, partition->isr_count, id))
            return true;
    }
    return false;
}

/* One that waits for a node that is away, or is to be replaced, does not keep others from being
 * made. */
static bool moves_on(struct plan *plan, const struct catalog_partition *partition)
{
    for (uint32_t i = 0; i < partition->adding_count; i++) {
        const struct place *place = place_find(plan, partition->adding[i]);
        if (place == NULL || !place->takes)
            return false;
    }
    return partition->leader >= 0 && copies(plan, partition) && !waits_for_leaving(plan, partition);
}

static void load_add(struct load *load, enum scope scope, uint32_t at)
{
    load->replicas[scope]++;
    load->preferred[scope] += at == 0;
}

static void load_take(struct load *load, uint32_t at)
{
    for (unsigned scope = 0; scope < SCOPES; scope++) {
        load->replicas[scope]--;
        load->preferred[scope] -= at == 0;
    }
}

static void count_replicas(struct plan *plan, const struct catalog_assignment *target,
                           enum scope scope)
{
    for (uint32_t i = 0; i < target->replica_count; i++) {
        struct place *place = place_find(plan, target->replicas[i]);
        if (place != NULL) {
            load_add(&place->load, scope, i);
            load_add(&plan->total, scope, i);
        }
    }
}

/* Called for each partition of a topic, in order. */
static uint32_t replicas_wanted(struct plan *plan, const struct catalog_topic *topic,
                                const struct catalog_partition *partition)
{
    const struct balance_options *options = plan->options;
    uint32_t wanted = (uint32_t)(topic->internal     ? options->internal_replication_factor
                                 : partition->placed ? 0
                                                     : options->replication_factor);
    if (partition->index == 0)
        plan->owed = survivors_replicas_owed(plan->catalog, topic);
    if (wanted < plan->owed)
        wanted = plan->owed;
    if (wanted > plan->taking_count)
        wanted = plan->taking_count;
    if (wanted > CATALOG_REPLICAS_MAX)
        wanted = CATALOG_REPLICAS_MAX;
    return wanted;
}

static void count_partition(struct plan *plan, const struct catalog_topic *topic,
                            const struct catalog_partition *partition)
{
    const struct balance_options *options = plan->options;
    bool is_under_way = reassigning(partition) && moves_on(plan, partition);
    plan->under_way += is_under_way;
    if (is_under_way && options->under_way != NULL)
        options->under_way(options->context,
                           (struct catalog_partition_name){topic->id, partition->index});
    plan->lacks_replicas |= partition->replica_count < replicas_wanted(plan, topic, partition);
    struct catalog_assignment target = intended(partition);
    for (uint32_t i = 0; i < target.replica_count; i++) {
        bool leaves = must_leave(plan, target.replicas[i]);
        plan->leaving_replicas += leaves;
        plan->lost_replicas += leaves && partition->leader < 0;
    }
    count_replicas(plan, &target, OF_ALL);
    plan->has_free_node |= target.replica_count < plan->place_count;
}

static void forget_topic(struct load *load)
{
    load->replicas[OF_TOPIC] = load->preferred[OF_TOPIC] = 0;
}

static void pass_topic(struct plan *plan, const struct catalog_topic *topic)
{
    struct catalog_partition partition;
    for (uint32_t i = 0; i < plan->place_count; i++)
        forget_topic(&plan->places[i].load);
    forget_topic(&plan->total);
    plan->is_internal = topic->internal;
    for (uint32_t i = 0; plan->partition != count_partition && i < topic->partition_count; i++) {
        bool found = catalog_partition_find(plan->catalog, topic, (int32_t)i, &partition);
        ASSERT(found);
        struct catalog_assignment target = intended(&partition);
        count_replicas(plan, &target, OF_TOPIC);
    }
    for (uint32_t i = 0; i < topic->partition_count && plan->count < plan->capacity; i++) {
        bool found = catalog_partition_find(plan->catalog, topic, (int32_t)i, &partition);
        ASSERT(found);
        plan->partition(plan, topic, &partition);
    }
}

static void pass(struct plan *plan,
                 void (*partition)(struct plan *plan, const struct catalog_topic *topic,
                                   const struct catalog_partition *partition))
{
    plan->partition = partition;
    catalog_for_held(topic, plan->catalog) {
        if (plan->count >= plan->capacity)
            break;
        pass_topic(plan, topic);
    }
}

/* ---- moves ---- */

static struct catalog_assignment present(const struct catalog_partition *partition)
{
    struct catalog_assignment target = {.replica_count = partition->replica_count};
    memcpy(target.replicas, partition->replicas,
           partition->replica_count * sizeof target.replicas[0]);
    return target;
}

static void add_move(struct plan *plan, const struct catalog_topic *topic,
                     const struct catalog_partition *partition,
                     const struct catalog_assignment *target)
{
    ASSERT(plan->count < plan->capacity);
    struct balance_move *move = &plan->moves[plan->count++];
    move->partition = (struct catalog_partition_name){topic->id, partition->index};
    move->target = *target;
    move->partition_epoch = partition->partition_epoch;
}

/* Replicas of the target in the same rack, the one at `except` left out. */
static uint32_t rack_mates(struct plan *plan, const struct catalog_assignment *target,
                           uint32_t except, const char *rack)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < target->replica_count; i++) {
        const struct place *place = place_find(plan, target->replicas[i]);
        count += i != except && place != NULL && rack[0] != '\0' && strcmp(place->rack, rack) == 0;
    }
    return count;
}

/* What counts against giving a node one more replica: first those of the topic, then all. */
static uint64_t fullness(const struct place *place, uint32_t at)
{
    const struct load *load = &place->load;
    uint64_t of_topic = load->replicas[OF_TOPIC] + (at == 0 ? load->preferred[OF_TOPIC] : 0);
    return of_topic << 32 | (load->replicas[OF_ALL] + (at == 0 ? load->preferred[OF_ALL] : 0));
}

static bool may_get(const struct plan *plan, const struct place *place,
                    const struct catalog_assignment *target)
{
    return place->takes && (!place->is_full || plan->is_internal) &&
           !ids_contain(target->replicas, target->replica_count, place->id);
}

/* The node to put at `at`: in a rack of its own if there is one, with the fewest replicas; for the
 * first place also with few preferred leaders. NULL: none may take it. */
static struct place *best_for(struct plan *plan, const struct catalog_assignment *target,
                              uint32_t at, bool needs_rack)
{
    struct place *best = NULL;
    uint32_t best_mates = 0;
    uint64_t best_fullness = 0;
    for (uint32_t i = 0; i < plan->place_count; i++) {
        struct place *place = &plan->places[i];
        if (!may_get(plan, place, target) || (needs_rack && place->rack[0] == '\0'))
            continue;
        uint32_t mates = rack_mates(plan, target, at, place->rack);
        uint64_t full = fullness(place, at);
        if (best == NULL || mates < best_mates || (mates == best_mates && full < best_fullness)) {
            best = place;
            best_mates = mates;
            best_fullness = full;
        }
    }
    return best;
}

static void put(struct plan *plan, struct catalog_assignment *target, uint32_t at,
                struct place *taker)
{
    if (at == target->replica_count)
        target->replica_count++;
    struct place *giver = place_find(plan, target->replicas[at]);
    if (giver != NULL)
        load_take(&giver->load, at);
    target->replicas[at] = taker->id;
    load_add(&taker->load, OF_ALL, at);
    load_add(&taker->load, OF_TOPIC, at);
}

static void leave_out(struct catalog_assignment *target, uint32_t at)
{
    memmove(target->replicas + at, target->replicas + at + 1,
            (target->replica_count - at - 1) * sizeof target->replicas[0]);
    target->replica_count--;
}

static void drain(struct plan *plan, const struct catalog_topic *topic,
                  const struct catalog_partition *partition)
{
    struct catalog_assignment target = intended(partition);
    bool changed = false;
    if (reassigning(partition) && !waits_for_leaving(plan, partition))
        return;
    /* Without a leader nothing can be copied. An unclean election makes the new replica lead. */
    bool moves =
        partition->leader >= 0 || lost_node_partition_is_given_up(plan->catalog, topic, partition);
    for (uint32_t i = 0; i < target.replica_count; i++) {
        int32_t id = target.replicas[i];
        if (!must_leave(plan, id))
            continue;
        struct place *taker = moves ? best_for(plan, &target, i, false) : NULL;
        if (taker != NULL) {
            put(plan, &target, i, taker);
            changed = true;
        } else if (ids_contain(partition->adding, partition->adding_count, id) &&
                   partition->removing_count == 0 && target.replica_count > 1) {
            leave_out(&target, i--); /* One more was wanted, and nobody can be it. */
            changed = true;
        } else if (plan->stuck_node_id < 0) {
            plan->stuck_node_id = id; /* The first, so that it is the same one each time. */
        }
    }
    if (changed)
        add_move(plan, topic, partition, &target);
}

static void grow(struct plan *plan, const struct catalog_topic *topic,
                 const struct catalog_partition *partition)
{
    uint32_t wanted = replicas_wanted(plan, topic, partition);
    if (reassigning(partition) || partition->leader < 0 || partition->replica_count >= wanted)
        return;
    struct catalog_assignment target = present(partition);
    while (target.replica_count < wanted) {
        target.replicas[target.replica_count] = -1;
        struct place *taker = best_for(plan, &target, target.replica_count, false);
        if (taker == NULL)
            break;
        put(plan, &target, target.replica_count, taker);
    }
    if (target.replica_count > partition->replica_count)
        add_move(plan, topic, partition, &target);
}

/* ---- spreading ---- */

static bool may_spread(const struct catalog_topic *topic, const struct catalog_partition *partition)
{
    return topic->deleted_ms == 0 && !partition->placed && !reassigning(partition) &&
           partition->leader >= 0;
}

/* Moves a replica out of the rack that has the most, from the fullest node there. A node without a
 * rack gets none this way: it may stand in the same rack. False: no rack has room for it. */
static bool thin_out_rack(struct plan *plan, struct catalog_assignment *target)
{
    const struct place *giver = NULL;
    uint32_t giver_at = 0;
    uint32_t most = 1;
    for (uint32_t i = 0; i < target->replica_count; i++) {
        const struct place *place = place_find(plan, target->replicas[i]);
        uint32_t mates = place == NULL ? 0 : rack_mates(plan, target, i, place->rack);
        if (mates < most ||
            (mates == most && giver != NULL && fullness(place, 1) < fullness(giver, 1)))
            continue;
        giver = place;
        giver_at = i;
        most = mates;
    }
    struct place *taker = giver == NULL ? NULL : best_for(plan, target, giver_at, true);
    if (taker == NULL || rack_mates(plan, target, giver_at, taker->rack) >= most)
        return false;
    put(plan, target, giver_at, taker);
    return true;
}

/* Each move leaves fewer pairs of replicas in one rack, and spread_replicas never adds a pair: so
 * moving ends. A partition with a replica out of sync waits, because its move might not end. */
static void spread_over_racks(struct plan *plan, const struct catalog_topic *topic,
                              const struct catalog_partition *partition)
{
    if (!may_spread(topic, partition) || partition->isr_count < partition->replica_count)
        return;
    struct catalog_assignment target = present(partition);
    bool changed = false;
    while (thin_out_rack(plan, &target))
        changed = true;
    if (changed)
        add_move(plan, topic, partition, &target);
}

static bool worth_it(uint32_t from, uint32_t to, uint64_t total, uint32_t places)
{
    return from >= to + 2 && (uint64_t)(from - to) * 100 * places > total * UNEVEN_PERCENT;
}

/* Each topic is spread over all nodes, or else a new node would get those of one topic only, with
 * no work in them. Where that leaves a choice, all topics together are. The second never undoes the
 * first, so that moving ends. */
static bool evens_out(const struct plan *plan, const uint32_t *from, const uint32_t *to,
                      const uint32_t *total)
{
    return worth_it(from[OF_TOPIC], to[OF_TOPIC], total[OF_TOPIC], plan->place_count) ||
           (from[OF_TOPIC] > to[OF_TOPIC] &&
            worth_it(from[OF_ALL], to[OF_ALL], total[OF_ALL], plan->place_count));
}

/* A taker with fewer replicas that does not bring two into one rack. */
static struct place *emptier(struct plan *plan, const struct catalog_assignment *target,
                             uint32_t at)
{
    const struct place *giver = place_find(plan, target->replicas[at]);
    struct place *best = NULL;
    uint32_t mates = giver == NULL ? 0 : rack_mates(plan, target, at, giver->rack);
    for (uint32_t i = 0; giver != NULL && i < plan->place_count; i++) {
        struct place *place = &plan->places[i];
        if (!may_get(plan, place, target) ||
            !evens_out(plan, giver->load.replicas, place->load.replicas, plan->total.replicas) ||
            rack_mates(plan, target, at, place->rack) > mates)
            continue;
        if (best == NULL || fullness(place, at) < fullness(best, at))
            best = place;
    }
    return best;
}

/* Of a partition one replica at a time; the first only where that evens out leaders too. */
static void spread_replicas(struct plan *plan, const struct catalog_topic *topic,
                            const struct catalog_partition *partition)
{
    if (!may_spread(topic, partition))
        return;
    struct catalog_assignment target = present(partition);
    for (uint32_t n = 0; n < target.replica_count; n++) {
        uint32_t at = target.replica_count - 1 - n;
        struct place *taker = emptier(plan, &target, at);
        if (taker == NULL)
            continue;
        const uint32_t *leads = place_find(plan, target.replicas[at])->load.preferred;
        if (at == 0 && target.replica_count > 1 &&
            leads[OF_TOPIC] <= taker->load.preferred[OF_TOPIC] &&
            leads[OF_ALL] <= taker->load.preferred[OF_ALL])
            continue;
        put(plan, &target, at, taker);
        add_move(plan, topic, partition, &target);
        return;
    }
}

static bool leads_less(const struct place *place, const struct place *other)
{
    const uint32_t *leads = place->load.preferred;
    const uint32_t *others = other->load.preferred;
    return leads[OF_TOPIC] < others[OF_TOPIC] ||
           (leads[OF_TOPIC] == others[OF_TOPIC] && leads[OF_ALL] < others[OF_ALL]);
}

/* Changes places with a replica that leads less. */
static void spread_preferred(struct plan *plan, const struct catalog_topic *topic,
                             const struct catalog_partition *partition)
{
    if (!may_spread(topic, partition))
        return;
    struct catalog_assignment target = present(partition);
    struct place *first = place_find(plan, target.replicas[0]);
    struct place *best = NULL;
    uint32_t best_at = 0;
    for (uint32_t i = 1; first != NULL && i < target.replica_count; i++) {
        struct place *place = place_find(plan, target.replicas[i]);
        if (place == NULL || !place->takes ||
            !ids_contain(partition->isr, partition->isr_count, place->id) ||
            !evens_out(plan, first->load.preferred, place->load.preferred, plan->total.preferred))
            continue;
        if (best == NULL || leads_less(place, best)) {
            best = place;
            best_at = i;
        }
    }
    if (best == NULL)
        return;
    target.replicas[0] = best->id;
    target.replicas[best_at] = first->id;
    for (unsigned scope = 0; scope < SCOPES; scope++) {
        first->load.preferred[scope]--;
        best->load.preferred[scope]++;
    }
    add_move(plan, topic, partition, &target);
}

/* ---- the plans ---- */

static enum error plan_begin(struct plan *plan)
{
    plan->calm = true;
    plan->places = memory_allocate_array(catalog_node_count(plan->catalog), sizeof *plan->places);
    if (plan->places == NULL)
        return ERROR_OUT_OF_MEMORY;
    plan->place_count = 0;
    catalog_for_nodes(node, plan->catalog)
        take_node(plan, node);
    plan->capacity = 1; /* Counting plans nothing. */
    pass(plan, count_partition);
    uint32_t most = plan->options->in_flight_max < BALANCE_MOVES_MAX ? plan->options->in_flight_max
                                                                     : BALANCE_MOVES_MAX;
    plan->capacity = plan->under_way < most ? most - plan->under_way : 0;
    return ERROR_NONE;
}

enum error balance_plan_moves(const struct catalog *catalog, const struct balance_options *options,
                              struct balance_move *ret_moves, uint32_t *ret_count,
                              int32_t *ret_stuck_node_id)
{
    struct plan plan = {
        .catalog = catalog, .options = options, .moves = ret_moves, .stuck_node_id = -1};
    enum error error = plan_begin(&plan);
    if (error != ERROR_NONE)
        return error;
    bool spreads = options->spread && plan.calm && plan.leaving_replicas == plan.lost_replicas;
    if (plan.leaving_replicas > 0)
        pass(&plan, drain);
    bool saw_all = plan.leaving_replicas == 0 || plan.count < plan.capacity;
    if (plan.count == 0 && plan.lacks_replicas)
        pass(&plan, grow);
    if (plan.count == 0 && options->spread && plan.has_racks)
        pass(&plan, spread_over_racks);
    if (plan.count == 0 && spreads && plan.has_free_node)
        pass(&plan, spread_replicas);
    if (plan.count == 0 && spreads && plan.under_way == 0)
        pass(&plan, spread_preferred);
    memory_free(plan.places);
    *ret_count = plan.count;
    if (saw_all || plan.stuck_node_id >= 0)
        *ret_stuck_node_id = plan.stuck_node_id;
    return ERROR_NONE;
}
