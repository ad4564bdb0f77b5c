/* SPDX-License-Identifier: Apache-2.0 */
/* Members of the engine as DescribeQuorum has them. */
#include "daemon/quorum_description.h"

#include "base/memory.h"
#include "config/node/cluster_settings.h"
#include "handle/broker.h"
#include "handle/cluster/cluster_view.h"
#include "replicate/core/sightings.h"
#include "replicate/engine/engine_quorum.h"

static struct quorum_describe_member member_of(const struct quorum_description *description,
                                               const struct engine_member *member,
                                               const struct engine_state *state)
{
    const struct broker *broker = description->broker;
    int32_t node_id = engine_id_to_node(member->id);
    int64_t now_ms = executor_wall_clock_ms(broker->executor);
    struct quorum_describe_member described = {.node_id = node_id,
                                               .voter = member->role == ENGINE_VOTER,
                                               .log_end_index = -1,
                                               .last_fetch_ms = -1,
                                               .last_caught_up_ms = -1};
    struct cluster_node_report heard;
    if (node_id == broker->node_id) {
        described.log_end_index = (int64_t)state->commit_index;
        described.last_fetch_ms = now_ms;
        described.last_caught_up_ms = now_ms;
    } else if (cluster_view_reported(broker->cluster_view, node_id, &heard)) {
        described.log_end_index = heard.applied_index;
        described.last_fetch_ms = heard.heard_ms;
        if (heard.applied_index >= (int64_t)state->commit_index)
            described.last_caught_up_ms = heard.heard_ms;
    }
    return described;
}

static enum error describe(struct quorum_describe *seam, struct quorum_state *ret_state,
                           void (*each)(void *context, const struct quorum_describe_member *member),
                           void *context)
{
    struct quorum_description *description =
        container_of(seam, struct quorum_description, describe);
    struct engine *engine = description->quorum->engine;
    if (engine == NULL)
        return ERROR_NOT_CONTROLLER;
    struct engine_state state = engine_state(engine);
    if (!state.settled)
        return ERROR_NOT_CONTROLLER;
    struct engine_member *members = memory_allocate_array(ENGINE_MEMBERS_MAX, sizeof *members);
    if (members == NULL)
        return ERROR_OUT_OF_MEMORY;
    *ret_state = (struct quorum_state){.leader_id = description->broker->node_id,
                                       .leader_epoch = (int32_t)state.term,
                                       .commit_index = (int64_t)state.commit_index};
    uint32_t count = engine_members(engine, members, ENGINE_MEMBERS_MAX);
    for (uint32_t i = 0; i < count && i < ENGINE_MEMBERS_MAX; i++) {
        struct quorum_describe_member member = member_of(description, &members[i], &state);
        each(context, &member);
    }
    memory_free(members);
    return ERROR_NONE;
}

/* Kafka's list names another port of a node than the one that it registers. Port 0: unknown. */
static struct bootstrap_address listed_address(const struct quorum_description *description,
                                               int32_t node_id)
{
    const struct cluster_settings *settings = description->settings;
    for (uint32_t i = 0; i < settings->voter_count; i++) {
        if (settings->voter_ids[i] == node_id)
            return settings->nodes[i];
    }
    struct bootstrap_address address = {0};
    const struct catalog_node *node = catalog_node_find(description->broker->catalog, node_id);
    if (node != NULL) {
        memcpy(address.host, node->host, sizeof address.host);
        address.port = (uint16_t)node->port;
    }
    return address;
}

static uint32_t voters(struct quorum_describe *seam, struct quorum_voter *ret_voters,
                       uint32_t capacity)
{
    const struct quorum_description *description =
        container_of(seam, struct quorum_description, describe);
    const struct broker *broker = description->broker;
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t member_count =
        quorum_members(&description->quorum->quorum, members, QUORUM_MEMBERS_MAX);
    uint32_t count = 0;
    for (uint32_t i = 0; i < member_count && i < QUORUM_MEMBERS_MAX && count < capacity; i++) {
        if (members[i].role != QUORUM_VOTER)
            continue;
        struct bootstrap_address at = listed_address(description, members[i].node_id);
        bool is_self = members[i].node_id == broker->node_id;
        ret_voters[count++] = (struct quorum_voter){
            .node_id = members[i].node_id,
            .silent = !is_self && sightings_silent(*description->sightings, at.host, at.port),
            .refuses = !is_self && sightings_refuses(*description->sightings, at.host, at.port),
            .is_old = is_self ? engine_quorum_is_old(description->quorum)
                              : sightings_old(*description->sightings, at.host, at.port),
        };
    }
    return count;
}

static bool address_tell(const struct bootstrap_address *address, const char **ret_host,
                         int32_t *ret_port)
{
    if (address == NULL)
        return false;
    *ret_host = address->host;
    *ret_port = address->port;
    return true;
}

static bool apart(struct quorum_describe *seam, const char **ret_host, int32_t *ret_port)
{
    return address_tell(
        sightings_apart(*container_of(seam, struct quorum_description, describe)->sightings),
        ret_host, ret_port);
}

static bool stranger(struct quorum_describe *seam, const char **ret_host, int32_t *ret_port)
{
    return address_tell(container_of(seam, struct quorum_description, describe)->stranger, ret_host,
                        ret_port);
}

static const struct quorum_describe_ops ops = {describe, voters, apart, stranger};

void quorum_description_init(struct quorum_description *description, struct engine_quorum *quorum,
                             struct sightings *const *sightings,
                             const struct cluster_settings *settings, const struct broker *broker)
{
    *description = (struct quorum_description){.describe = {&ops},
                                               .quorum = quorum,
                                               .sightings = sightings,
                                               .settings = settings,
                                               .broker = broker};
}
