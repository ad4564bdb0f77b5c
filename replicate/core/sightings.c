/* SPDX-License-Identifier: Apache-2.0 */
/* Looking around, and remembering who was where. */
#include "replicate/core/sightings.h"

#include "base/assertion.h"
#include "base/memory.h"

#include <stdio.h>

enum { WATCH_MS = 2000, SIGHTINGS_REMIND_MS = 400 };

/* An address of the list, and what was found there in this round. */
struct place {
    struct sightings *sightings;
    struct bootstrap_address address;
    struct call call;
    struct cluster_query_request query;
    bool asked;
    bool foreign; /* A node of another cluster. */
    bool silent;  /* Its last answer did not come. */
    bool refuses; /* It is silent because it does not accept this node's token. */
    bool is_old;  /* Its last answer told of an old disk. */
    bool apart;   /* Its last answer came from a node that was recovered separately. */
    bool watched; /* It was apart, and no other answer has come since. */
};

struct sighting {
    int32_t node_id;
    struct bootstrap_address address;
    uint32_t turns; /* Of sightings_find. */
};

struct sightings {
    struct sightings_options options;
    struct place places[FOUNDING_MEMBERS_MAX];
    struct place leader; /* The controller, where it is not on the list. */
    struct place twin;   /* Where this node is registered, if that is elsewhere. */
    struct place parted; /* For sightings_ask. */
    uint64_t list_hash;
    char own_address[FOUNDING_HOST_BYTES + 8];
    struct sighting seen[FOUNDING_MEMBERS_MAX]; /* The latest last. */
    uint32_t seen_count;
    struct timer timer;
    struct timer watch_timer; /* Runs while a place is watched. */
    struct quorum *quorum;
    struct quorum_watcher quorum_watcher;
    uint32_t calls;          /* Under way. */
    bool looking;            /* The first round is under way. */
    bool retries;            /* That round asks the silent addresses a second time. */
    bool has_known_leader;   /* The quorum has had a leader since this node started. */
    int64_t started_ms;      /* When the first round began. */
    struct task looked_task; /* Posted: tells what came of the first look. */
    enum error error;
    struct failure failure;
    bool stopped;
};

/* ---- who was where ---- */

static bool same_address(const struct bootstrap_address *one, const struct bootstrap_address *other)
{
    return one->port == other->port && strcmp(one->host, other->host) == 0;
}

static void sighting_remove(struct sightings *sightings, uint32_t at)
{
    sightings->seen_count--;
    memmove(&sightings->seen[at], &sightings->seen[at + 1],
            (sightings->seen_count - at) * sizeof sightings->seen[0]);
}

static uint32_t sighting_of(const struct sightings *sightings, int32_t node_id)
{
    uint32_t at = 0;
    while (at < sightings->seen_count && sightings->seen[at].node_id != node_id)
        at++;
    return at;
}

static void note(struct sightings *sightings, int32_t node_id, const struct uuid *node_uuid,
                 const struct bootstrap_address *address)
{
    const struct sightings_options *options = &sightings->options;
    if (node_id < 0 || node_id == options->node_id ||
        !options->plausible(options->context, node_id, node_uuid))
        return;
    uint32_t at = sighting_of(sightings, node_id);
    uint32_t turns = at < sightings->seen_count ? sightings->seen[at].turns : 0;
    if (at < sightings->seen_count)
        sighting_remove(sightings, at);
    else if (sightings->seen_count == FOUNDING_MEMBERS_MAX)
        sighting_remove(sightings, 0);
    sightings->seen[sightings->seen_count++] =
        (struct sighting){.node_id = node_id, .address = *address, .turns = turns};
}

void sightings_note(struct sightings *sightings, int32_t node_id, struct slice address)
{
    struct bootstrap_address read;
    if (bootstrap_address_read(address, &read))
        note(sightings, node_id, NULL, &read);
}

bool sightings_find(struct sightings *sightings, int32_t node_id,
                    const struct bootstrap_address *registered,
                    struct bootstrap_address *ret_address)
{
    uint32_t at = sighting_of(sightings, node_id);
    if (at == sightings->seen_count)
        return false;
    struct bootstrap_address seen = sightings->seen[at].address;
    if (registered != NULL && same_address(registered, &seen)) {
        sighting_remove(sightings, at); /* It has told everybody. */
        return false;
    }
    if (registered != NULL && sightings->seen[at].turns++ % 2 != 0)
        return false;
    *ret_address = seen;
    return true;
}

/* The index in the list; -1: it is not listed. Accepts NULL. */
static int32_t listed_at(const struct sightings *sightings, const char *host, int32_t port)
{
    for (uint32_t i = 0; sightings != NULL && i < sightings->options.address_count; i++) {
        const struct place *place = &sightings->places[i];
        if (place->address.port == port && strcmp(place->address.host, host) == 0)
            return (int32_t)i;
    }
    return -1;
}

bool sightings_silent(const struct sightings *sightings, const char *host, int32_t port)
{
    int32_t at = listed_at(sightings, host, port);
    return at >= 0 && sightings->places[at].silent;
}

bool sightings_refuses(const struct sightings *sightings, const char *host, int32_t port)
{
    int32_t at = listed_at(sightings, host, port);
    return at >= 0 && sightings->places[at].refuses;
}

bool sightings_old(const struct sightings *sightings, const char *host, int32_t port)
{
    int32_t at = listed_at(sightings, host, port);
    return at >= 0 && sightings->places[at].is_old;
}

const struct bootstrap_address *sightings_apart(const struct sightings *sightings)
{
    if (sightings == NULL)
        return NULL;
    for (uint32_t i = 0; i < sightings->options.address_count; i++)
        if (sightings->places[i].apart)
            return &sightings->places[i].address;
    return sightings->parted.apart ? &sightings->parted.address : NULL;
}

/* ---- looking ---- */

static void free_when_over(struct sightings *sightings)
{
    if (sightings->stopped && sightings->calls == 0)
        memory_free(sightings);
}

static void looked_told(struct task *task)
{
    struct sightings *sightings = container_of(task, struct sightings, looked_task);
    sightings->options.looked(sightings->options.context, sightings->error, &sightings->failure);
}

/* All of the list, and this node is not among them: it would be alone with its mistake. */
static bool all_foreign(const struct sightings *sightings)
{
    for (uint32_t i = 0; i < sightings->options.address_count; i++) {
        if (!sightings->places[i].foreign)
            return false;
    }
    return sightings->options.self < 0;
}

static void query(struct sightings *sightings, struct place *place);

/* A slow answer must not hide that the whole list is another cluster's. The retry delays only a
 * node that has heard from no node of its own cluster. */
static bool retry_late_answers(struct sightings *sightings)
{
    const struct sightings_options *options = &sightings->options;
    int64_t waited_ms = executor_monotonic_ms(options->executor) - sightings->started_ms;
    bool was_quick = waited_ms < SIGHTINGS_TIMEOUT_MS / 2; /* Then no call has timed out. */
    if (options->self >= 0 || sightings->retries || was_quick)
        return false;
    for (uint32_t i = 0; i < options->address_count; i++) {
        if (!sightings->places[i].foreign && !sightings->places[i].silent)
            return false;
    }
    sightings->retries = true;
    for (uint32_t i = 0; i < options->address_count; i++) {
        if (sightings->places[i].silent)
            query(sightings, &sightings->places[i]);
    }
    return sightings->calls > 0;
}

/* The first round is over when nobody is waited for. */
static void look_over(struct sightings *sightings)
{
    if (!sightings->looking || sightings->stopped || sightings->calls > 0 ||
        retry_late_answers(sightings))
        return;
    sightings->looking = false;
    if (sightings->error == ERROR_NONE && all_foreign(sightings))
        sightings->error = failure_because(
            &sightings->failure, ERROR_INCONSISTENT_CLUSTER_ID,
            "%s names nodes of another cluster only: correct it, or start with an empty "
            "log.dirs to join theirs",
            sightings->options.is_kafkas_list ? "the list of controllers" : "topicfs.nodes");
    executor_post(sightings->options.executor, &sightings->looked_task);
}

/* Another process has this node's data. This node stops if it is in its first round of queries.
 * Later it stops only if it has never known a Raft leader and the other process knows one. */
static void found_copy(struct sightings *sightings, const struct place *place, bool knows_leader)
{
    const struct sightings_options *options = &sightings->options;
    bool is_later = sightings->looking || (knows_leader && !sightings->has_known_leader);
    if (!is_later || sightings->error != ERROR_NONE)
        return;
    sightings->error = failure_because(
        &sightings->failure, ERROR_DUPLICATE_BROKER_REGISTRATION,
        "node %d runs already, at %.200s:%u: this is a copy of its data, unless .health "
        "says node cloned; to add a node start it with an empty log.dirs",
        (int)options->node_id, place->address.host, place->address.port);
    if (!sightings->looking && options->original_met != NULL)
        options->original_met(options->context, &sightings->failure);
}

static void found_removed(struct sightings *sightings)
{
    const struct sightings_options *options = &sightings->options;
    if (!sightings->looking)
        options->removed(options->context);
    else if (sightings->error == ERROR_NONE)
        sightings->error =
            failure_because(&sightings->failure, ERROR_BROKER_ID_NOT_REGISTERED,
                            "node %d was removed from its cluster", (int)options->node_id);
}

/* Asks a member at its registered address, unless that is on the list. */
static void ask_member(struct sightings *sightings, struct place *place,
                       const struct cluster_query_response *response, int32_t node_id)
{
    const struct cluster_query_response_member *member = NULL;
    for (uint32_t i = 0; i < response->members_count; i++) {
        if (response->members[i].node_id == node_id)
            member = &response->members[i];
    }
    if (place->asked || member == NULL || member->host.size >= sizeof place->address.host)
        return;
    place->address = (struct bootstrap_address){.port = (uint16_t)member->port};
    memcpy(place->address.host, member->host.data, member->host.size);
    if (listed_at(sightings, place->address.host, place->address.port) < 0 &&
        !same_address(&place->address, &sightings->options.advertised))
        query(sightings, place);
}

/* Only the controller knows for certain whether this node is still in the cluster. And a clone may
 * have registered under this node's id, at an address that no list names. */
static void ask_unlisted(struct sightings *sightings, const struct cluster_query_response *response)
{
    const struct sightings_options *options = &sightings->options;
    if (response->leader_id != response->node_id && response->leader_id != options->node_id)
        ask_member(sightings, &sightings->leader, response, response->leader_id);
    if (options->original_met != NULL && response->node_id != options->node_id)
        ask_member(sightings, &sightings->twin, response, options->node_id);
}

/* A node of another lineage counts as not reached, and nothing else that it says is believed. */
static bool has_parted(struct place *place, const struct cluster_query_response *response)
{
    const struct sightings_options *options = &place->sightings->options;
    struct lineage lineage;
    if (options->lineage == NULL || !uuid_equals(&response->cluster_id, &options->cluster_id))
        return false;
    if (lineage_decode(response->lineage, &lineage)) {
        enum lineage_verdict verdict =
            lineage_judge(options->lineage, &options->node_uuid, &lineage);
        if (verdict == LINEAGE_SAME)
            return false;
        place->apart = place->watched = verdict == LINEAGE_APART;
        if (place->watched && !timer_running(&place->sightings->watch_timer))
            executor_timer_start(options->executor, &place->sightings->watch_timer, WATCH_MS);
        options->lineage_met(options->context, verdict, &lineage, &place->address);
    }
    place->silent = true;
    return true;
}

static void query_ended(struct call *call)
{
    struct place *place = container_of(call, struct place, call);
    struct sightings *sightings = place->sightings;
    const struct sightings_options *options = &sightings->options;
    const struct cluster_query_response *response = call->response;
    place->asked = false;
    place->foreign = call->error == ERROR_INCONSISTENT_CLUSTER_ID;
    place->silent = call->error != ERROR_NONE && !place->foreign;
    place->refuses = call->error == ERROR_CLUSTER_AUTHORIZATION_FAILED;
    place->is_old = call->error == ERROR_NONE && response->disk_is_old;
    place->apart = false;
    place->watched = place->watched && place->silent;
    sightings->calls--;
    if (!sightings->stopped && call->error == ERROR_NONE && response->error_code == 0 &&
        response->formed && !has_parted(place, response)) {
        place->foreign = !uuid_equals(&response->cluster_id, &options->cluster_id);
        bool itself = uuid_equals(&response->node_uuid, &options->node_uuid);
        if (itself && !uuid_equals(&response->incarnation_id, &options->incarnation_id))
            found_copy(sightings, place, response->leader_id >= 0);
        else if (!itself && !place->foreign)
            note(sightings, response->node_id, &response->node_uuid, &place->address);
        if (!itself && !place->foreign && response->asker_removed)
            found_removed(sightings);
        else if (!itself && !place->foreign && place != &sightings->twin)
            ask_unlisted(sightings, response);
    }
    call_done(call);
    look_over(sightings);
    free_when_over(sightings);
}

static void query(struct sightings *sightings, struct place *place)
{
    const struct sightings_options *options = &sightings->options;
    place->asked = true;
    sightings->calls++;
    cluster_query_request_init(&place->query);
    place->query.list_hash = (int64_t)sightings->list_hash;
    place->query.node_uuid = options->node_uuid;
    place->query.incarnation_id = options->incarnation_id;
    place->query.apart = place->apart;
    place->query.address = slice_of(sightings->own_address);
    call_init(&place->call, options->caller, api_find(API_CLUSTER_QUERY), -1, CALL_CONTROL,
              sightings->looking && sightings->retries ? SIGHTINGS_RETRY_MS : SIGHTINGS_TIMEOUT_MS);
    place->call.host = place->address.host;
    place->call.port = place->address.port;
    place->call.body = &place->query;
    place->call.done = query_ended;
    call_start(options->executor, &place->call);
}

void sightings_ask(struct sightings *sightings, struct slice address)
{
    struct bootstrap_address read;
    if (!bootstrap_address_read(address, &read))
        return;
    int32_t at = listed_at(sightings, read.host, read.port);
    struct place *place =
        at < 0 || at == sightings->options.self ? &sightings->parted : &sightings->places[at];
    if (place->asked || (place->apart && same_address(&place->address, &read)))
        return;
    place->address = read;
    query(sightings, place);
}

/* Both sides have a leader, so nothing else would ask again. */
static void watch_timer_fired(struct timer *timer)
{
    struct sightings *sightings = container_of(timer, struct sightings, watch_timer);
    uint32_t count = sightings->options.address_count;
    bool any = false;
    for (uint32_t i = 0; i <= count; i++) {
        struct place *place = i < count ? &sightings->places[i] : &sightings->parted;
        any = any || place->watched;
        if (place->watched && !place->asked)
            query(sightings, place);
    }
    if (any)
        executor_timer_start(sightings->options.executor, timer, WATCH_MS);
}

static void look(struct sightings *sightings)
{
    for (uint32_t i = 0; i < sightings->options.address_count; i++) {
        if ((int32_t)i != sightings->options.self && !sightings->places[i].asked)
            query(sightings, &sightings->places[i]);
    }
}

static bool lost(const struct sightings *sightings)
{
    const struct sightings_options *options = &sightings->options;
    return quorum_leader_id(sightings->quorum) < 0 ||
           (options->lacks_lease != NULL && options->lacks_lease(options->context));
}

static bool needs_timer(const struct sightings *sightings)
{
    return sightings->options.reminds || sightings->options.lacks_lease != NULL || lost(sightings);
}

static void timer_fired(struct timer *timer)
{
    struct sightings *sightings = container_of(timer, struct sightings, timer);
    bool reminds = sightings->options.reminds;
    if (!needs_timer(sightings))
        return;
    if (lost(sightings) || reminds)
        look(sightings);
    executor_timer_start(sightings->options.executor, timer,
                         reminds ? SIGHTINGS_REMIND_MS : SIGHTINGS_INTERVAL_MS);
}

/* An election is soon over, most often. */
static void quorum_changed(struct quorum_watcher *watcher)
{
    struct sightings *sightings = container_of(watcher, struct sightings, quorum_watcher);
    sightings->has_known_leader |= quorum_leader_id(sightings->quorum) >= 0;
    if (needs_timer(sightings) && !timer_running(&sightings->timer))
        executor_timer_start(sightings->options.executor, &sightings->timer, SIGHTINGS_INTERVAL_MS);
}

/* ---- life ---- */

struct sightings *sightings_new(const struct sightings_options *options)
{
    ASSERT(options->address_count <= FOUNDING_MEMBERS_MAX);
    /* Large, but a node has only one. */
    struct sightings *sightings = memory_take_fixed(sizeof *sightings);
    sightings->options = *options;
    sightings->options.addresses = NULL;
    sightings->list_hash = bootstrap_list_hash(options->addresses, options->address_count);
    for (uint32_t i = 0; i < options->address_count; i++) {
        sightings->places[i].sightings = sightings;
        sightings->places[i].address = options->addresses[i];
    }
    sightings->leader.sightings = sightings->twin.sightings = sightings;
    sightings->parted.sightings = sightings;
    bool colon = strchr(options->advertised.host, ':') != NULL;
    (void)snprintf(sightings->own_address, sizeof sightings->own_address,
                   colon ? "[%s]:%u" : "%s:%u", options->advertised.host, options->advertised.port);
    sightings->timer.fire = timer_fired;
    sightings->watch_timer.fire = watch_timer_fired;
    sightings->looked_task.run = looked_told;
    list_init(&sightings->looked_task.link);
    list_init(&sightings->quorum_watcher.link);
    return sightings;
}

void sightings_start(struct sightings *sightings)
{
    sightings->looking = true;
    sightings->started_ms = executor_monotonic_ms(sightings->options.executor);
    look(sightings);
    look_over(sightings);
}

void sightings_attend(struct sightings *sightings, struct quorum *quorum)
{
    sightings->quorum = quorum;
    sightings->quorum_watcher.changed = quorum_changed;
    quorum_watch(quorum, &sightings->quorum_watcher);
    quorum_changed(&sightings->quorum_watcher);
}

void sightings_stop(struct sightings *sightings)
{
    if (sightings == NULL)
        return;
    sightings->stopped = true;
    quorum_unwatch(&sightings->quorum_watcher);
    list_remove(&sightings->looked_task.link);
    executor_timer_stop(sightings->options.executor, &sightings->timer);
    executor_timer_stop(sightings->options.executor, &sightings->watch_timer);
    for (uint32_t i = 0; i < sightings->options.address_count; i++) {
        if (sightings->places[i].asked)
            call_cancel(&sightings->places[i].call);
    }
    if (sightings->leader.asked)
        call_cancel(&sightings->leader.call);
    if (sightings->twin.asked)
        call_cancel(&sightings->twin.call);
    if (sightings->parted.asked)
        call_cancel(&sightings->parted.call);
    free_when_over(sightings);
}
