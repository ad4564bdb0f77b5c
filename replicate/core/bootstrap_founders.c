/* SPDX-License-Identifier: Apache-2.0 */
/* The list of founders: when they may found a cluster, and which ids they get. */
#include "base/assertion.h"
#include "replicate/core/bootstrap_state.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- the list ---- */

static int address_compare(const void *a, const void *b)
{
    const struct bootstrap_address *first = *(const struct bootstrap_address *const *)a;
    const struct bootstrap_address *second = *(const struct bootstrap_address *const *)b;
    int order = strcmp(first->host, second->host);
    return order != 0 ? order : (int)first->port - (int)second->port;
}

/* So that the order in which a list was typed does not matter. */
static void addresses_sort(const struct bootstrap_address *addresses, uint32_t count,
                           const struct bootstrap_address **ret_sorted)
{
    ASSERT(count <= FOUNDING_MEMBERS_MAX);
    for (uint32_t i = 0; i < count; i++)
        ret_sorted[i] = &addresses[i];
    qsort(ret_sorted, count, sizeof *ret_sorted, address_compare);
}

static uint64_t hash_bytes(uint64_t hash, const void *bytes, size_t size)
{
    const uint8_t *at = bytes;
    for (size_t i = 0; i < size; i++)
        hash = (hash ^ at[i]) * UINT64_C(1099511628211); /* FNV-1a. */
    return hash;
}

uint64_t bootstrap_list_hash(const struct bootstrap_address *addresses, uint32_t count)
{
    const struct bootstrap_address *sorted[FOUNDING_MEMBERS_MAX];
    addresses_sort(addresses, count, sorted);
    uint64_t hash = UINT64_C(14695981039346656037);
    for (uint32_t i = 0; i < count; i++) {
        char text[FOUNDING_HOST_BYTES + 8];
        int size = snprintf(text, sizeof text, "%s:%u\n", sorted[i]->host, sorted[i]->port);
        hash = hash_bytes(hash, text, (size_t)size);
    }
    return hash;
}

bool bootstrap_address_read(struct slice text, struct bootstrap_address *ret_address)
{
    char copy[FOUNDING_HOST_BYTES + 16];
    if (text.size >= sizeof copy)
        return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    char *colon = strrchr(copy, ':');
    if (colon == NULL || colon == copy)
        return false;
    char *end;
    unsigned long port = strtoul(colon + 1, &end, 10);
    if (end == colon + 1 || *end != '\0' || port == 0 || port > UINT16_MAX)
        return false;
    char *host = copy;
    if (copy[0] == '[' && colon[-1] == ']') {
        host++;
        colon--;
    }
    *colon = '\0';
    if (host[0] == '\0' || strlen(host) >= sizeof ret_address->host)
        return false;
    *ret_address = (struct bootstrap_address){.port = (uint16_t)port};
    memcpy(ret_address->host, host, strlen(host) + 1);
    return true;
}

/* ---- founding ---- */

/* A copied data directory would have one node's vote counted twice. */
static bool uuid_is_anothers(const struct bootstrap *bootstrap, uint32_t place)
{
    for (uint32_t i = 0; i < place; i++) {
        if (uuid_equals(&bootstrap->peers[i].uuid, &bootstrap->peers[place].uuid))
            return true;
    }
    return false;
}

const char *founders_hindrance(const struct bootstrap *bootstrap, const struct bootstrap_peer *peer)
{
    const struct bootstrap_options *options = &bootstrap->options;
    uint32_t place = (uint32_t)(peer - bootstrap->peers);
    bool is_self = (int32_t)place == options->self;
    if (is_self && !options->asks_itself)
        return NULL;
    if (peer->error != ERROR_NONE && peer->error != ERROR_LEADER_NOT_AVAILABLE)
        return error_text(peer->error);
    if (peer->error != ERROR_NONE ||
        uuid_is_zero(is_self ? &bootstrap->heard_at_self : &peer->uuid))
        return is_self ? "this node's own address does not answer"
                       : "it does not answer, or its name does not resolve";
    if (is_self)
        return uuid_equals(&bootstrap->heard_at_self, &peer->uuid)
                   ? NULL
                   : "another node answers at the address of this node.id";
    if (peer->formed && !peer->has_leader)
        return "its cluster has no controller; if a majority lost its disks, see topicfs recover";
    if (peer->formed)
        return "it is in a cluster, which takes this node in";
    if (peer->list_hash != bootstrap->list_hash)
        return options->is_kafkas_list ? "it has another list of controllers"
                                       : "it has another topicfs.nodes";
    if (strcmp(peer->cluster_name.text, options->cluster_name.text) != 0)
        return "it has another cluster.id";
    if (uuid_is_anothers(bootstrap, place))
        return "its data directory is a copy of another founder's";
    return NULL;
}

bool founders_are_ready(const struct bootstrap *bootstrap)
{
    const struct bootstrap_options *options = &bootstrap->options;
    int64_t waited_ms = executor_monotonic_ms(options->executor) - bootstrap->started_ms;
    for (uint32_t i = 0; i < options->address_count; i++) {
        const struct bootstrap_peer *peer = &bootstrap->peers[i];
        if (((int32_t)i != options->self && !peer->answered) ||
            founders_hindrance(bootstrap, peer) != NULL || uuid_is_anothers(bootstrap, i))
            return false;
    }
    return !bootstrap->founding->agreed && options->self >= 0 &&
           bootstrap->member.address.port == 0 && waited_ms >= options->listen_ms &&
           (bootstrap->joiner_asked || !options->needs_joiner);
}

/* The same for all founders, and for nobody else: made of their random uuids. */
static struct uuid cluster_id_of(const struct founding *founding, uint64_t list_hash)
{
    struct uuid id = UUID_ZERO;
    uint64_t mixed[2] = {list_hash, ~list_hash};
    for (uint32_t i = 0; i < founding->member_count; i++) {
        mixed[0] = hash_bytes(mixed[0], founding->members[i].uuid.bytes, UUID_BYTES);
        mixed[1] = hash_bytes(mixed[1] ^ mixed[0], founding->members[i].uuid.bytes, UUID_BYTES);
    }
    for (size_t i = 0; i < UUID_BYTES; i++)
        id.bytes[i] = (uint8_t)(mixed[i / 8] >> (i % 8 * 8));
    id.bytes[0] &= 0x7f; /* Its text never begins with '-' (Kafka's Uuid.randomUuid). */
    id.bytes[6] = (uint8_t)((id.bytes[6] & 0x0f) | 0x40);
    id.bytes[8] = (uint8_t)((id.bytes[8] & 0x3f) | 0x80);
    return id;
}

static bool id_is_wanted(const struct bootstrap *bootstrap, int32_t node_id)
{
    for (uint32_t i = 0; i < bootstrap->options.address_count; i++) {
        if (bootstrap->peers[i].wanted_node_id == node_id)
            return true;
    }
    return false;
}

/* Each founder has the id that it wants; the others get those that are free from 1 on, as a node
 * alone is number 1, in the order of the list. */
static void number_founders(const struct bootstrap *bootstrap,
                            const struct bootstrap_address *const *sorted,
                            struct founding *founding)
{
    int32_t next = 1;
    for (uint32_t i = 0; i < founding->member_count; i++) {
        ptrdiff_t at = sorted[i] - bootstrap->options.addresses;
        int32_t wanted = bootstrap->peers[at].wanted_node_id;
        while (id_is_wanted(bootstrap, next))
            next++;
        founding->members[i].node_id = wanted >= 0 ? wanted : next++;
        if (at == bootstrap->options.self)
            founding->node_id = founding->members[i].node_id;
    }
}

/* Refuses two founders with one node.id. */
static enum error check_numbers(const struct bootstrap *bootstrap, const struct founding *founding,
                                struct failure *failure)
{
    for (uint32_t i = 0; i < founding->member_count; i++) {
        const struct founding_member *member = &founding->members[i];
        if (member != founding_member_find(founding, member->node_id))
            return failure_because(
                failure, ERROR_INVALID_CONFIG, "node.id is %d at %s:%d and at another node of %s",
                (int)member->node_id, member->host, (int)member->port,
                bootstrap->options.is_kafkas_list ? "the controllers" : "topicfs.nodes");
    }
    return ERROR_NONE;
}

enum error founders_agree(const struct bootstrap *bootstrap, struct founding *ret_founding,
                          struct failure *failure)
{
    const struct bootstrap_address *sorted[FOUNDING_MEMBERS_MAX];
    struct founding founding = {
        .founder = true, .node_id = -1, .cluster_name = bootstrap->options.cluster_name};
    addresses_sort(bootstrap->options.addresses, bootstrap->options.address_count, sorted);
    for (uint32_t i = 0; i < bootstrap->options.address_count; i++) {
        struct founding_member *member = &founding.members[founding.member_count++];
        member->port = sorted[i]->port;
        memcpy(member->host, sorted[i]->host, sizeof member->host);
        member->uuid = bootstrap->peers[sorted[i] - bootstrap->options.addresses].uuid;
    }
    number_founders(bootstrap, sorted, &founding);
    ASSERT(founding.node_id >= 0);
    founding.cluster_id = cluster_id_of(&founding, bootstrap->list_hash);
    *ret_founding = founding;
    return check_numbers(bootstrap, &founding, failure);
}

bool founders_are_listed(const struct bootstrap *bootstrap, const struct founding *founding,
                         bool as_founded)
{
    const struct bootstrap_address *sorted[FOUNDING_MEMBERS_MAX];
    uint32_t count = bootstrap->options.address_count;
    if (founding->member_count != count)
        return false;
    addresses_sort(bootstrap->options.addresses, count, sorted);
    for (uint32_t i = 0; i < count; i++) {
        const struct founding_member *member =
            as_founded ? &founding->members[i] : founding_member_find(founding, (int32_t)i + 1);
        if (member == NULL || member->port != sorted[i]->port ||
            strcmp(member->host, sorted[i]->host) != 0)
            return false;
    }
    return true;
}
