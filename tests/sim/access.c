/* SPDX-License-Identifier: Apache-2.0 */
/* The script of access.h: its draws, its faults and its operator. */
#include "sim/access.h"

#include "sim/process_memory.h"
#include "wire/api_create_topics.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    TICK_MS = 50,
    CALL_MS = 2000,
    DELAY_MS_MAX = 6000, /* Of a start. It is longer than a session. */
    STALL_EVENTS_MAX = 150,
    MINORITY_MS = 1500, /* A node waits so long for its quorum before it serves reads. */
    QUIET_MS = 5000,    /* Longer than a node needs to follow the others. */
    PATIENCE_MS = 90000,
    OWN_RESTARTS_MAX = 1, /* A process closes once. */
};

/* ---- reach ---- */

static uint64_t situations[ACCESS_SITUATION_COUNT];

void access_seen(enum access_situation situation, bool is_seen)
{
    situations[situation] += is_seen;
}

bool cluster_access_reached_all(void)
{
#define X(name, text) text,
    static const char *const texts[] = {ACCESS_SITUATIONS(X)};
#undef X
    return cluster_reached_all(situations, texts, ACCESS_SITUATION_COUNT);
}

/* ---- draws ---- */

static bool chance(struct guarding *all, uint32_t one_in)
{
    return random_chance(&all->cluster->random, 1, one_in);
}

static int64_t draw(struct guarding *all, int64_t low, int64_t high)
{
    return random_between(&all->cluster->random, low, high);
}

static int64_t now_or_later(struct guarding *all)
{
    return cluster_now_ms(all->cluster) + (chance(all, 2) ? 0 : draw(all, 0, DELAY_MS_MAX));
}

static struct access_member *any_member(struct guarding *all)
{
    return &all->members[draw(all, 0, all->count - 1)];
}

/* One broker gets the logins and dies early in its first start. It returns after the topic. */
static void slow_broker_draw(struct guarding *all)
{
    struct access_member *slow = any_member(all);
    if (!access_is_broker(slow))
        return;
    access_for_each(member, all)
    {
        member->has_logins &= chance(all, 4);
    }
    slow->has_logins = slow->is_slow = true;
    slow->awaits_topic = false;
    slow->key = chance(all, 2) ? ENFORCEMENT_ON : ENFORCEMENT_UNSET;
    slow->start_ms = all->topic_ms = 0;
    slow->stall_events = draw(all, 1, STALL_EVENTS_MAX / 10);
}

/* The founders are the listed controllers, so only a node that joins can be a broker alone. */
static void members_draw(struct guarding *all)
{
    struct cluster *cluster = all->cluster;
    cluster->node_count = (uint32_t)draw(all, chance(all, 2) ? 1 : 4, ACCESS_NODES);
    all->count = cluster->node_count - (cluster->node_count > 2 && chance(all, 2));
    uint32_t founders = all->count < 3 || chance(all, 4) ? 1 : 3;
    cluster->founder_count = chance(all, 5) ? all->count : founders;
    bool has_separate_controllers = cluster->founder_count < all->count && chance(all, 2);
    bool has_keys = chance(all, 2);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct access_member *member = &all->members[i];
        cluster_node_init(cluster, i);
        member->node = &cluster->nodes[i];
        if (i >= cluster->founder_count)
            member->roles = chance(all, 2) ? ROLES_BROKER_ONLY : 0;
        else if (has_separate_controllers || (i > 0 && chance(all, 5)))
            member->roles = ROLES_CONTROLLER_ONLY;
        member->has_users = access_is_broker(member) || chance(all, 2);
        member->has_logins = access_is_broker(member) && chance(all, 3);
        member->key = ENFORCEMENT_UNSET;
        if (has_keys && i < all->count && chance(all, 2))
            member->key = chance(all, 4) ? ENFORCEMENT_OFF : ENFORCEMENT_ON;
        member->start_ms = now_or_later(all);
        member->awaits_topic = i >= cluster->founder_count && chance(all, 3);
    }
    all->locks_out = chance(all, 2);
    all->topic_ms = chance(all, 4) ? INT64_MAX : now_or_later(all);
    if (chance(all, 2))
        slow_broker_draw(all);
}

/* ---- nodes ---- */

static void start(struct guarding *all, struct access_member *member,
                  enum enforcement_stance decided)
{
    member->follower = (struct access_follower){
        .options = {.has_logins = member->has_logins,
                    .decided = member->has_users ? decided : ENFORCEMENT_UNSET}};
    member->own_restarts = decided == ENFORCEMENT_UNKNOWN ? 0 : member->own_restarts + 1;
    if (member->own_restarts > OWN_RESTARTS_MAX)
        cluster_fail(all->cluster, "node %u starts again and again", member->node->number);
    member->start_ms = cluster_now_ms(all->cluster);
    if (member->node->life > 0 || member->stall_events == 0)
        member->stall_events = chance(all, 3) ? draw(all, 1, STALL_EVENTS_MAX) : 0;
    all->starts++;
    access_check_start(all, member);
    cluster_node_start(member->node);
}

static bool is_paused(const struct access_member *member)
{
    return simulated_network_is_paused(member->node->cluster->network, member->node->number);
}

static void take_down(struct access_member *member, bool hands_over)
{
    member->stall_events = 0; /* Nothing would end a stall during the stop. */
    if (hands_over && member->node->state == NODE_SERVING && !is_paused(member))
        cluster_node_stop(member->node);
    else if (cluster_node_is_up(member->node))
        cluster_node_crash(member->node, false);
}

static void start_again(struct guarding *all, struct access_member *member)
{
    cluster_say(all->cluster, "node %u starts again to close", member->node->number);
    access_seen(ACCESS_CLOSED_ITSELF, true);
    take_down(member, false);
    start(all, member, ENFORCEMENT_HELD);
}

/* As daemon/node_minority.c decides it. */
static bool serves_reads_now(const struct access_member *member)
{
    const struct cluster_node *node = member->node;
    return node->state == NODE_JOINING && !node->core.broker.only_reads &&
           cluster_now_ms(node->cluster) - member->start_ms > MINORITY_MS &&
           (!node->fresh || log_directory_registration(node->directory) >= 0);
}

static void member_act(struct guarding *all, struct access_member *member)
{
    struct cluster_node *node = member->node;
    int64_t now_ms = cluster_now_ms(all->cluster);
    if (member->resume_ms != 0 && now_ms >= member->resume_ms) {
        simulated_network_pause(all->cluster->network, node->number, false);
        member->resume_ms = 0;
    }
    if (member->awaits_topic && (all->is_calm || access_has_topic(all))) {
        member->awaits_topic = false;
        member->start_ms = now_or_later(all);
    }
    if (!cluster_node_is_up(node) && !member->awaits_topic &&
        (all->is_calm || now_ms >= member->start_ms))
        start(all, member, ENFORCEMENT_UNKNOWN);
    if (!cluster_node_is_up(node) || is_paused(member))
        return;
    if (member->follower.next != ENFORCEMENT_UNKNOWN) {
        start_again(all, member);
    } else if (serves_reads_now(member)) {
        cluster_node_serve_reads(node);
        access_check(all, member);
    }
}

/* Faults at random times seldom fall between two steps of a start. */
static void stall(struct guarding *all, struct access_member *member)
{
    struct cluster_node *node = member->node;
    int64_t end_ms = cluster_now_ms(all->cluster) + draw(all, 1, DELAY_MS_MAX);
    if (member->is_slow || chance(all, 2)) {
        member->awaits_topic = member->is_slow;
        member->is_slow = false;
        cluster_node_failed(node, ERROR_CLOSING, "its start is interrupted");
        member->start_ms = end_ms;
        return;
    }
    cluster_say(all->cluster, "node %u stalls", node->number);
    simulated_network_pause(all->cluster->network, node->number, true);
    member->resume_ms = end_ms;
}

/* The operator takes the logins away, so that the script's keys stay as they are. */
static void refusal_answer(struct guarding *all, struct access_member *member)
{
    if (!all->has_asked || member->key != ENFORCEMENT_UNSET || member->history.keeps_rules)
        cluster_fail(all->cluster, "node %u refuses its logins without a cause",
                     member->node->number);
    access_seen(ACCESS_REFUSED, true);
    member->has_logins = false;
}

void cluster_access_stepped(struct cluster_node *node)
{
    struct guarding *all = node->cluster->guarding;
    if (all == NULL)
        return;
    struct access_member *member = &all->members[node->number];
    if (node->core.lacks_decision)
        refusal_answer(all, member);
    access_check(all, member);
    access_follow(member);
    if (all->is_calm || !node->founding.agreed || member->stall_events == 0)
        return;
    member->stall_events--;
    if (member->stall_events == 0)
        stall(all, member);
}

/* ---- the client ---- */

static void topic_answered(struct client_call *call)
{
    (void)call; /* The client asks until a node has the topic. */
}

static void topic_ask(struct guarding *all)
{
    const struct access_member *member = any_member(all);
    if (all->call.in_flight || cluster_now_ms(all->cluster) < all->topic_ms ||
        member->node->state != NODE_SERVING || !access_is_broker(member) || access_has_topic(all))
        return;
    uint32_t before = process_memory_select(CLUSTER_CLIENT + 1);
    struct create_topics_request *body = client_call_open(
        &all->call, API_CREATE_TOPICS, 7, member->node->founding.node_id, CALL_CONTROL, CALL_MS);
    body->timeout_ms = CALL_MS;
    body->topics_count = 1;
    body->topics = client_call_take(&all->call, sizeof *body->topics);
    create_topics_request_creatable_topic_init(body->topics);
    body->topics->name = slice_of(ACCESS_TOPIC);
    body->topics->num_partitions = body->topics->replication_factor = 1;
    cluster_say(all->cluster, "a client asks node %u for a topic", member->node->number);
    all->has_asked = true;
    client_call_start(&all->call, topic_answered);
    (void)process_memory_select(before);
}

/* ---- time ---- */

/* Time also passes while all nodes are down. */
static void tick(struct timer *timer)
{
    struct guarding *all = container_of(timer, struct guarding, tick);
    executor_timer_start(simulated_executor_seam(all->cluster->client_events), timer, TICK_MS);
}

static void step(struct guarding *all)
{
    struct cluster *cluster = all->cluster;
    cluster->step++;
    access_for_each(member, all)
    {
        member_act(all, member);
    }
    topic_ask(all);
    if (!all->is_calm && chance(all, 25)) {
        cluster_fault_act(cluster);
        access_for_each(member, all)
        {
            if (!cluster_node_is_up(member->node) && member->start_ms <= cluster_now_ms(cluster))
                member->start_ms = now_or_later(all);
        }
    }
    for (int64_t i = draw(all, 1, 40); i > 0; i--)
        (void)cluster_step(cluster);
}

static void disturb(struct guarding *all, int64_t ms_max)
{
    int64_t end_ms = cluster_now_ms(all->cluster) + draw(all, 0, ms_max);
    all->is_calm = false;
    while (cluster_now_ms(all->cluster) < end_ms)
        step(all);
}

typedef const char *fault_of(const struct guarding *all, const struct access_member *member);

static const char *unrest_of(const struct guarding *all, const struct access_member *member,
                             fault_of *fault)
{
    if (member->node->state != NODE_SERVING)
        return "does not serve";
    return fault == NULL ? NULL : fault(all, member);
}

/* Ends the faults. All nodes must then serve for `quiet_ms` without a fault and without a start. */
static void settle(struct guarding *all, fault_of *fault, int64_t quiet_ms)
{
    struct cluster *cluster = all->cluster;
    int64_t begun_ms = cluster_now_ms(cluster), unrest_ms = begun_ms;
    cluster_say(cluster, "calm");
    cluster_faults_rest(cluster);
    all->is_calm = true;
    for (bool is_restless = true; is_restless || cluster_now_ms(cluster) - unrest_ms < quiet_ms;) {
        uint64_t starts = all->starts;
        step(all);
        is_restless = starts != all->starts || all->call.in_flight;
        access_for_each(member, all)
        {
            const char *unrest = unrest_of(all, member, fault);
            if (unrest != NULL && cluster_now_ms(cluster) - begun_ms > PATIENCE_MS)
                cluster_fail(cluster, "node %u %s", member->node->number, unrest);
            is_restless |= unrest != NULL;
        }
        unrest_ms = is_restless ? cluster_now_ms(cluster) : unrest_ms;
    }
}

/* ---- the script ---- */

static void key_change(struct guarding *all, struct access_member *member,
                       enum enforcement_stance key)
{
    take_down(member, chance(all, 2));
    cluster_say(all->cluster, "node %u gets %s key", member->node->number,
                key == ENFORCEMENT_ON ? "the" : (key == ENFORCEMENT_OFF ? "an empty" : "no"));
    member->key = key;
    member->history.stays_open &= key == ENFORCEMENT_UNSET;
    member->has_logins |= access_is_broker(member) && chance(all, 4);
    member->start_ms = chance(all, 2) ? now_or_later(all) : 0;
}

static const char *topic_fault(const struct guarding *all, const struct access_member *member)
{
    (void)all;
    return catalog_topic_find(member->node->catalog, slice_of(ACCESS_TOPIC)) == NULL
               ? "gets no topic"
               : NULL;
}

static void found(struct guarding *all)
{
    access_for_each(member, all)
    {
        cluster_say(all->cluster, "node %u: founder=%d roles=%d logins=%d users=%d stance=%d",
                    member->node->number, member->node->number < all->cluster->founder_count,
                    member->roles, member->has_logins, member->has_users, member->key);
    }
    disturb(all, 4 * DELAY_MS_MAX);
    settle(all, NULL, 0);
    all->topic_ms = 0;
    settle(all, topic_fault, 0);
    settle(all, access_founding_fault, QUIET_MS / 5);
    access_founding_end(all);
}

static void turn_on(struct guarding *all)
{
    struct access_member *keeper = any_member(all);
    bool is_everywhere = chance(all, 2);
    access_for_each(member, all)
    {
        if (member->key != ENFORCEMENT_ON && (member == keeper || is_everywhere || chance(all, 2)))
            key_change(all, member, ENFORCEMENT_ON);
    }
    settle(all, access_controller_fault, 0);
    all->keeper = keeper;
}

/* The keeper always has the key, though it may be empty. One more broker may join meanwhile. */
static void lose_on_some(struct guarding *all)
{
    for (int64_t changes = draw(all, 2, 8); changes > 0; changes--) {
        struct access_member *member = any_member(all);
        enum enforcement_stance key = chance(all, 2) ? ENFORCEMENT_ON : ENFORCEMENT_OFF;
        if (member == all->keeper)
            key =
                all->locks_out && member->key == ENFORCEMENT_ON ? ENFORCEMENT_OFF : ENFORCEMENT_ON;
        else if (all->locks_out || !chance(all, 3) || member->history.opened_life == 0)
            key = ENFORCEMENT_UNSET;
        key_change(all, member, key);
        if (chance(all, 4))
            all->count = all->cluster->node_count;
        disturb(all, DELAY_MS_MAX / 2);
    }
    settle(all, NULL, all->locks_out ? QUIET_MS : 0);
}

static void lose_on_all(struct guarding *all)
{
    uint32_t first = (uint32_t)draw(all, 0, all->count - 1);
    bool ends_logins = chance(all, 2);
    for (uint32_t i = 0; i < all->count; i++) {
        struct access_member *member = &all->members[(first + i) % all->count];
        if (member->key == ENFORCEMENT_UNSET && !(ends_logins && member->has_logins))
            continue;
        key_change(all, member, ENFORCEMENT_UNSET);
        member->has_logins &= !ends_logins;
        disturb(all, DELAY_MS_MAX / 2);
    }
    disturb(all, DELAY_MS_MAX);
    settle(all, access_removal_fault, QUIET_MS);
}

void cluster_access_run(struct cluster *cluster)
{
    struct guarding all = {
        .cluster = cluster, .is_founding = true, .call.cluster = cluster, .tick.fire = tick};
    const struct cluster_faults drawn = cluster->faults;
    cluster->faults = (struct cluster_faults){.power_cuts = drawn.power_cuts,
                                              .kills = drawn.kills,
                                              .pauses = drawn.pauses,
                                              .cuts = drawn.cuts,
                                              .slow_disks = drawn.slow_disks,
                                              .losses = drawn.losses};
    cluster->replicated = false;
    cluster->guarding = &all;
    members_draw(&all);
    tick(&all.tick);
    found(&all);
    turn_on(&all);
    lose_on_some(&all);
    lose_on_all(&all);
    executor_timer_stop(simulated_executor_seam(cluster->client_events), &all.tick);
    cluster_lose(cluster);
    cluster->guarding = NULL;
    printf(" nodes %u trace %016" PRIx64 " starts %" PRIu64 " ms %" PRId64 ": %s\n", all.count,
           cluster->trace, all.starts, cluster_now_ms(cluster), all.denies ? "denies" : "opens");
}
