/* SPDX-License-Identifier: Apache-2.0 */
/* Stores this node's note about its keys, and the values on which all brokers agree. Any node may
 * store the latter, because a note changes only if it still has the text that the node saw. */
#include "base/backoff.h"
#include "base/report.h"
#include "catalog/agreement.h"
#include "catalog/roles.h"
#include "config/config_compare.h"
#include "daemon/core.h"
#include "handle/cluster/cluster_view.h"
#include "handle/proposal.h"

enum { RETRY_FIRST_MS = 200, RETRY_MOST_MS = 10000, SHOWN_BYTES = 80 };

/* ---- storing ---- */

static enum error note_store_await(struct procedure *self, struct core *core,
                                   struct catalog_note note, const struct config_set *values)
{
    const char *present = catalog_note_find(core->options.catalog, note);
    struct text text = {0};
    agreement_note_write(values, &text);
    enum error error = text.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    if (error == ERROR_NONE && (present == NULL || strcmp(present, text.bytes) != 0)) {
        struct catalog_command command = catalog_note_command(note, -1, present, text.bytes);
        error = proposal_await(self, &core->broker, &command, PROPOSAL_WITHOUT_DEADLINE, NULL);
    }
    text_done(&text);
    return error;
}

static enum error agreed_store_await(struct procedure *self, struct core *core)
{
    struct agreement agreement;
    struct config_set *next = NULL;
    enum error error = agreement_load(core->options.catalog, &agreement);
    if (error == ERROR_NONE)
        error = agreement_next(&agreement, &next);
    agreement_done(&agreement);
    if (next != NULL)
        error = note_store_await(self, core, catalog_cluster_note(AGREEMENT_NOTE), next);
    config_set_free(next);
    return error;
}

/* The mark outlasts restarts, until the cluster has agreed values. */
static enum error joining_mark(const struct core *core, struct catalog_note note,
                               struct config_set *values)
{
    const struct catalog *catalog = core->options.catalog;
    struct config_set *before;
    if (catalog_note_find(catalog, catalog_cluster_note(AGREEMENT_NOTE)) != NULL)
        return ERROR_NONE;
    enum error error = agreement_note_read(catalog, note, &before);
    if (error == ERROR_NONE &&
        (core->agreement.joins || config_set_get(before, AGREEMENT_JOINED) != NULL))
        error = config_set_put_agreed(values, CONFIG_DATA, AGREEMENT_JOINED, "true");
    config_set_free(before);
    return error;
}

static enum error own_store_await(struct procedure *self, struct core *core)
{
    char name[AGREEMENT_NAME_BYTES];
    struct catalog_note note = agreement_note_of(core->options.node_id, name);
    struct config_set *values = config_set_new();
    enum error error = config_set_merge(values, core->options.shared_keys);
    if (error == ERROR_NONE)
        error = joining_mark(core, note, values);
    if (error == ERROR_NONE)
        error = note_store_await(self, core, note, values);
    config_set_free(values);
    return error;
}

/* The node's earlier note may complete an agreement that nobody has stored yet. */
static enum error notes_store_await(struct procedure *self, struct core *core)
{
    enum error error = ERROR_INVALID_UPDATE_VERSION;
    while (error == ERROR_INVALID_UPDATE_VERSION) {
        error = agreed_store_await(self, core);
        if (error == ERROR_NONE && !core->agreement.is_stored) {
            error = own_store_await(self, core);
            core->agreement.is_stored = error == ERROR_NONE;
            if (error == ERROR_NONE)
                error = agreed_store_await(self, core);
        }
        if (error == ERROR_INVALID_UPDATE_VERSION && pause_await(self, 1) != ERROR_NONE)
            return procedure_error(self);
    }
    return error;
}

enum error core_agreement_store_await(struct core *core)
{
    if (core->options.shared_keys == NULL)
        return ERROR_NONE;
    const struct core_options *options = &core->options;
    core->step = "store the keys that all nodes must share";
    core->agreement.joins = options->fresh && (options->roles & ROLES_CONTROLLER_ONLY) == 0 &&
                            agreement_has_topics(options->catalog);
    /* After a failure the node holds the agreed values all the same, and keep_run retries. */
    (void)notes_store_await(&core->start, core);
    /* The catalog may have lagged, and shown a note that is no longer there. */
    core->agreement.is_stored = false;
    return procedure_error(&core->start);
}

/* ---- events ---- */

struct change {
    struct core *core;
    const struct config_set *now;
};

static void change_report(void *context, const char *key, const char *before)
{
    const struct change *change = context;
    const struct config_row *row = config_node_row(key);
    const char *now = config_set_get(change->now, key);
    char was[SHOWN_BYTES], is[SHOWN_BYTES] = "its default";
    if (row == NULL || config_values_equal(row, before, now) ||
        (now == NULL && row->reach == CONFIG_REACH_KEEPS))
        return;
    (void)report_escape(before, strlen(before), was, sizeof was);
    if (now != NULL)
        (void)report_escape(now, strlen(now), is, sizeof is);
    report(REPORT_NOTICE, "setting_agreed", key, "from=\"%s\" to=\"%s\"", was, is);
    cluster_view_note(change->core->broker.cluster_view, "all nodes have changed %s from %s to %s",
                      key, was, is);
}

static enum error changes_report(struct core *core)
{
    struct config_set *now;
    enum error error =
        agreement_note_read(core->options.catalog, catalog_cluster_note(AGREEMENT_NOTE), &now);
    if (error != ERROR_NONE)
        return error;
    config_set_each(core->agreement.reported, change_report, &(struct change){core, now});
    config_set_free(core->agreement.reported);
    core->agreement.reported = now;
    return ERROR_NONE;
}

/* ---- while the node runs ---- */

static void keep_run(struct procedure *self)
{
    struct core *core = container_of(self, struct core, agreement.keeping);
    int64_t pause_ms = 0;
    enum error error;
    do {
        error = changes_report(core);
        if (error == ERROR_NONE)
            error = notes_store_await(self, core);
        pause_ms = error == ERROR_NONE ? 0 : backoff_next(pause_ms, RETRY_FIRST_MS, RETRY_MOST_MS);
        if (pause_ms == RETRY_MOST_MS)
            report(REPORT_WARNING, "settings_not_stored", "", "reason=\"%s\" lost=nothing",
                   error_text(error));
        error = pause_ms > 0 ? pause_await(self, pause_ms) : signal_await(self, PROCEDURE_FOREVER);
    } while (error == ERROR_NONE);
    config_set_free(core->agreement.reported);
    core->agreement.reported = NULL;
}

static void nodes_changed(struct catalog_watcher *watcher)
{
    procedure_signal(&container_of(watcher, struct core_agreement, watcher)->keeping);
}

static void config_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                           struct slice name)
{
    struct catalog_note note;
    if (resource == CATALOG_RESOURCE_NOTE && catalog_note_of_name(name, &note) &&
        uuid_is_zero(&note.topic_id))
        nodes_changed(watcher);
}

static void applied(struct catalog_watcher *watcher, int64_t index)
{
    struct core *core = container_of(watcher, struct core, agreement.watcher);
    bool has_topics = agreement_has_topics(core->options.catalog);
    (void)index;
    if (has_topics != core->agreement.has_topics)
        nodes_changed(watcher);
    core->agreement.has_topics = has_topics;
}

void core_agreement_start(struct core *core)
{
    if (core->options.shared_keys == NULL)
        return;
    core->agreement.watcher = (struct catalog_watcher){
        .config_changed = config_changed, .nodes_changed = nodes_changed, .applied = applied};
    catalog_watch(core->options.catalog, &core->agreement.watcher);
    procedure_start(&core->agreement.keeping, core->options.executor, keep_run, NULL);
}

void core_agreement_stop(struct core *core)
{
    if (!procedure_is_running(&core->agreement.keeping))
        return;
    catalog_unwatch(core->options.catalog, &core->agreement.watcher);
    procedure_cancel(&core->agreement.keeping);
}
