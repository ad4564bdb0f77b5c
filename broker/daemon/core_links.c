/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the watch over the links its conditions, and acts on the controller's judgement. */
#include "daemon/core.h"
#include "handle/links/bad_links.h"
#include "partition/handover.h"
#include "partition/step_back.h"

_Static_assert((int)CORE_LOOK_MS <= (int)LINK_LOOK_MS, "a later look would count as overload");

static int64_t explicit_lag_max_ms(const struct config_set *config)
{
    static const char key[] = "replica.lag.time.max.ms";
    return config_set_get(config, key) == NULL ? 0 : config_node_number(config, key);
}

void core_links_look(struct core *core)
{
    int64_t session_ms = config_node_number(core->options.config, "broker.session.timeout.ms");
    struct cluster_standing standing = cluster_standing_of(&core->broker);
    const struct diagnosis *diagnosis = &core->verdict.diagnosis;
    bool is_starved = diagnosis->verdict.cause == VERDICT_CPU && diagnosis_is_held_back(diagnosis);
    if (core->fetchers == NULL)
        return;
    fetchers_watch(core->fetchers, link_patience_ms(core->broker.cluster_view));
    link_waits_look(core->broker.cluster_view,
                    &(struct link_conditions){
                        .session_ms = session_ms,
                        .lag_max_ms = explicit_lag_max_ms(core->options.config),
                        .is_stalled = is_starved || executor_write_stall_ms(
                                                        core->options.executor) >= session_ms / 4,
                        .is_unleased = standing.lease_is_lost});
    /* By now other nodes lead, and a client with a request here would wait for its own timeout. */
    bool is_replaced = standing.unleased_ms >= session_ms;
    if (is_replaced && !core->verdict.has_dismissed_appends)
        partition_table_time_out_appends(core->broker.partitions);
    core->verdict.has_dismissed_appends = is_replaced;
}

/* Writes stand still until the blamed node has left, so that does not wait for the next look. */
void core_links_answered(struct core *core)
{
    const struct bad_links *links = bad_links_of(core->broker.cluster_view);
    for (uint32_t i = 0; i < links->count; i++) {
        int32_t id = links->each[i].blamed_id;
        if (id >= 0 && !verdict_of(core->broker.cluster_view, id).steps_back)
            core_disk_look_soon(core);
    }
}

void core_links_add_unreached(const struct core *core, struct step_back *state)
{
    const struct bad_links *links = bad_links_of(core->broker.cluster_view);
    int32_t own_id = core->options.node_id;
    for (uint32_t i = 0; i < links->count && state->unreached_count < STEP_BACK_NODES_MAX; i++) {
        const struct bad_link *link = &links->each[i];
        if (link->blamed_id >= 0 && bad_link_touches(link, own_id))
            state->unreached[state->unreached_count++] = bad_link_other_end(link, own_id);
    }
}
