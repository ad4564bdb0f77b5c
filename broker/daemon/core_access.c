/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the mark of a cluster that denies by default, and this node's note about its rules. Both
 * come before the registration, so a crash cannot lose them once the node has served. */
#include "base/report.h"
#include "catalog/agreement.h"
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

/* Right after an election a follower may start with an old catalog, and old notes could open it.
 * A new node could also take a cluster in use for a new one, and it decides that only once.
 * A command without effect ends only when this node has applied all earlier ones. */
static enum error notes_refresh_await(struct core *core)
{
    const struct core_options *options = &core->options;
    enum enforcement_stance stored = enforcement_note_of(options->catalog, options->node_id).stance;
    bool may_open = stored != ENFORCEMENT_UNKNOWN && stored != ENFORCEMENT_UNSET &&
                    !access_is_configured(options->config);
    int64_t registration = log_directory_registration(options->directory);
    bool may_lag = registration < 0 || catalog_applied_index(options->catalog) < registration;
    if (options->caller == NULL || (!may_open && !may_lag))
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

/* The package starts a node alone. If that node has no topic when it first starts in a cluster, it
 * founds the cluster as a new node would. */
static bool founds_late(const struct core_options *options, struct enforcement_note before)
{
    const struct catalog_node *own = catalog_node_find(options->catalog, options->node_id);
    const struct log_identity *identity = log_directory_identity(options->directory);
    return options->caller != NULL && log_directory_registration(options->directory) < 0 &&
           own != NULL && uuid_equals(&own->directory_id, &identity->directory_id) &&
           enforcement_node_has_run(options->catalog, options->node_id) && !before.has_logins &&
           !agreement_has_topics(options->catalog);
}

static enum enforcement_stance stance_choose(const struct core *core)
{
    const struct core_access *access = core->options.access;
    enum enforcement_stance configured = enforcement_configured(core->options.config);
    if (configured != ENFORCEMENT_UNSET || enforcement_is_default(core->options.catalog))
        return configured;
    if (access->decided != ENFORCEMENT_UNKNOWN)
        return access->decided;
    return enforcement_holder(&core->broker, core->is_new) >= 0 ? ENFORCEMENT_HELD
                                                                : ENFORCEMENT_UNSET;
}

static void opening_report(struct core *core, enum enforcement_stance before)
{
    if ((before != ENFORCEMENT_ON && before != ENFORCEMENT_HELD) ||
        enforcement_is_on(&core->broker))
        return;
    report(REPORT_NOTICE, "access_rules_off", "",
           "reason=\"authorizer.class.name was removed or emptied\"");
    cluster_view_note(core->broker.cluster_view, "node %d no longer enforces the access rules",
                      core->options.node_id);
}

enum error core_access_store_await(struct core *core)
{
    const struct core_options *options = &core->options;
    if (options->access == NULL)
        return ERROR_NONE;
    core->step = "store whether the access rules are enforced";
    enum error error = notes_refresh_await(core);
    if (error != ERROR_NONE)
        return error;
    core->is_new = is_new_node(options);
    struct enforcement_note before = enforcement_note_of(options->catalog, options->node_id);
    struct enforcement_note note = {.has_logins = options->access->has_logins};
    /* The data of an Apache Kafka is an existing cluster: its clients keep what they had. */
    bool takes_over = options->caller == NULL && options->takeover != NULL && !options->fresh;
    bool founds = options->founding != NULL;
    note.is_first =
        core->is_new && !takes_over && (founds || enforcement_cluster_was_new(&core->broker));
    note.is_first |= founds_late(options, before);
    if (note.is_first && note.has_logins && !access_is_configured(options->config)) {
        struct catalog_command mark = {.kind = CATALOG_FEATURE_SET,
                                       .feature = slice_of(ACCESS_DEFAULT_FEATURE),
                                       .feature_level = 1};
        error = feature_store_await(core, mark);
        if (error != ERROR_NONE)
            return error;
    }
    note.stance = stance_choose(core);
    note.is_first |= before.is_first &&
                     (before.stance == note.stance || note.stance == ENFORCEMENT_HELD) &&
                     before.has_logins == note.has_logins;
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
