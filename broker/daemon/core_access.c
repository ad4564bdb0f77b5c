/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the mark of a cluster that denies by default, and this node's note about its rules. Both
 * come before the registration, so a crash cannot lose them once the node has served. Ends the
 * start of a node that would offer logins without rules, unless the operator has chosen that. */
#include "base/report.h"
#include "daemon/core.h"
#include "handle/cluster/cluster_view.h"
#include "handle/proposal.h"
#include "handle/security/access.h"

static enum error feature_store_await(struct core *core, struct catalog_command command)
{
    if (catalog_feature_level(core->options.catalog, command.feature) == command.feature_level)
        return ERROR_NONE;
    return proposal_await(&core->start, &core->broker, &command, PROPOSAL_WITHOUT_DEADLINE, NULL);
}

/* Right after an election a follower may start with an old catalog. Old notes could open it, and it
 * could take a cluster in use for an unused one. A command without effect ends only when this node
 * has applied all earlier ones. */
static enum error catalog_refresh_await(struct core *core)
{
    const struct core_options *options = &core->options;
    enum enforcement_stance stored = enforcement_note_of(options->catalog, options->node_id).stance;
    bool has_stance = stored != ENFORCEMENT_UNKNOWN && stored != ENFORCEMENT_UNSET;
    bool needs_notes =
        (has_stance || options->access->has_logins) && !access_is_configured(options->config);
    bool may_close_others = enforcement_configured(options->config) == ENFORCEMENT_ON &&
                            enforcement_cluster_is_unused(options->catalog);
    int64_t registration = log_directory_registration(options->directory);
    bool may_lag = registration < 0 || catalog_applied_index(options->catalog) < registration;
    if (options->caller == NULL || (!needs_notes && !may_close_others && !may_lag))
        return ERROR_NONE;
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = slice_of("topicfs.access.none")};
    return proposal_await(&core->start, &core->broker, &command, PROPOSAL_WITHOUT_DEADLINE, NULL);
}

static bool is_new_node(const struct core_options *options)
{
    if (catalog_node_count(options->catalog) == 0)
        return true;
    return options->caller != NULL && options->fresh &&
           log_directory_registration(options->directory) < 0 &&
           !enforcement_node_has_run(options->catalog, options->node_id);
}

static enum enforcement_stance stance_choose(const struct core *core,
                                             enum enforcement_stance before)
{
    const struct core_access *access = core->options.access;
    enum enforcement_stance configured = enforcement_configured(core->options.config);
    if (configured != ENFORCEMENT_UNSET || enforcement_is_default(core->options.catalog))
        return configured;
    if (enforcement_is_kept(before))
        return ENFORCEMENT_HELD;
    if (access->decided != ENFORCEMENT_UNKNOWN)
        return access->decided;
    return enforcement_holder(&core->broker, core->is_new) >= 0 ? ENFORCEMENT_HELD
                                                                : ENFORCEMENT_UNSET;
}

static void opening_report(struct core *core, enum enforcement_stance before)
{
    if (!enforcement_is_kept(before) || enforcement_is_on(&core->broker))
        return;
    report(REPORT_NOTICE, "access_rules_off", "", "reason=\"authorizer.class.name is empty\"");
    cluster_view_note(core->broker.cluster_view, "node %d no longer enforces the access rules",
                      core->options.node_id);
}

enum error core_access_store_await(struct core *core)
{
    const struct core_options *options = &core->options;
    if (options->access == NULL)
        return ERROR_NONE;
    core->step = "store whether the access rules are enforced";
    enum error error = catalog_refresh_await(core);
    if (error != ERROR_NONE)
        return error;
    core->is_new = is_new_node(options);
    struct enforcement_note before = enforcement_note_of(options->catalog, options->node_id);
    struct enforcement_note note = {.has_logins = options->access->has_logins};
    bool is_unused = enforcement_cluster_is_unused(options->catalog);
    if (is_unused && note.has_logins && !access_is_configured(options->config)) {
        struct catalog_command mark = {.kind = CATALOG_FEATURE_SET,
                                       .feature = slice_of(ACCESS_DEFAULT_FEATURE),
                                       .feature_level = 1};
        error = feature_store_await(core, mark);
        if (error != ERROR_NONE)
            return error;
    }
    note.stance = stance_choose(core, before.stance);
    core->lacks_decision = note.has_logins && note.stance == ENFORCEMENT_UNSET &&
                           !enforcement_is_default(options->catalog) &&
                           !enforcement_is_declined(&core->broker);
    if (core->lacks_decision)
        return ERROR_INVALID_CONFIG;
    note.is_first = note.stance == ENFORCEMENT_ON &&
                    (is_unused || (core->is_new && options->founding != NULL) ||
                     (before.is_first && before.stance == ENFORCEMENT_ON));
    /* No node would need this note, and it would cost the first start a sync. */
    if (options->caller == NULL && before.stance == ENFORCEMENT_UNKNOWN &&
        note.stance == ENFORCEMENT_UNSET && !note.has_logins)
        return ERROR_NONE;
    char name[ENFORCEMENT_NAME_BYTES];
    error = feature_store_await(core, enforcement_note_command(options->node_id, note, name));
    if (error == ERROR_NONE)
        opening_report(core, before.stance);
    return error;
}
