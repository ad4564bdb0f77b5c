/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the values in force before and after an edit, so a removed key counts too. */
#include "handle/topics/retention_change.h"

#include "base/report.h"
#include "handle/cluster/cluster_view.h"
#include "handle/security/audit_request.h"
#include "handle/topics/trash.h"

#include <stdio.h>
#include <stdlib.h>

enum { VALUE_BYTES = 32 };

struct retention_change {
    struct retention_change *next;
    const char *key;
    char before[VALUE_BYTES], after[VALUE_BYTES];
};

/* The keys of a topic, or without them those of a node. */
struct state {
    const struct config_set *node, *topic;
};

static const char *value_of(struct state state, const struct config_row *row)
{
    return row->scope == CONFIG_TOPIC ? config_topic_value(state.node, state.topic, row->key, NULL)
                                      : config_node_value(state.node, row->key, NULL);
}

static bool has_policy(struct state state, const char *policy)
{
    const char *list = config_topic_value(state.node, state.topic, "cleanup.policy", NULL);
    return strstr(list, policy) != NULL;
}

/* A negative limit is none. */
static bool is_lower(const char *after, const char *before)
{
    return strtoull(after, NULL, 10) < strtoull(before, NULL, 10);
}

static bool policy_keeps_less(struct state before, struct state after, bool is_topic)
{
    /* Topics that follow a node's policy may have limits of their own. */
    bool has_limit = !is_topic ||
                     config_topic_number(after.node, after.topic, "retention.ms") >= 0 ||
                     config_topic_number(after.node, after.topic, "retention.bytes") >= 0;
    return (has_policy(after, "compact") && !has_policy(before, "compact")) ||
           (has_policy(after, "delete") && !has_policy(before, "delete") && has_limit);
}

static bool keeps_less(const struct config_row *row, struct state before, struct state after)
{
    bool is_topic = row->scope == CONFIG_TOPIC;
    if (strcmp(row->key, "remote.storage.enable") == 0)
        return config_topic_boolean(before.node, before.topic, row->key) &&
               !config_topic_boolean(after.node, after.topic, row->key);
    const struct config_row *of_node = row;
    if (is_topic)
        of_node = row->synonym == NULL ? NULL : config_find(CONFIG_NODE, row->synonym);
    if (of_node == NULL || of_node->reach != CONFIG_REACH_KEEPS || of_node->read_only)
        return false;
    if (strcmp(of_node->key, "log.cleanup.policy") == 0)
        return policy_keeps_less(before, after, is_topic);
    bool is_of_deletion = strncmp(row->key, "retention.", strlen("retention.")) == 0;
    return row->type == CONFIG_LONG && is_lower(value_of(after, row), value_of(before, row)) &&
           (!is_topic || has_policy(after, is_of_deletion ? "delete" : "compact"));
}

static enum error changes_add(struct arena *arena, enum config_scope scope, struct state before,
                              struct state after, struct retention_change **link)
{
    for (const struct config_row *row = config_rows; row < config_rows + config_row_count; row++) {
        if (row->scope != scope || !keeps_less(row, before, after))
            continue;
        struct retention_change *change = *link = arena_allocate(arena, sizeof *change);
        if (change == NULL)
            return ERROR_OUT_OF_MEMORY;
        const char *old = value_of(before, row), *new = value_of(after, row);
        *change = (struct retention_change){.key = row->key};
        (void)report_escape(old, strlen(old), change->before, VALUE_BYTES);
        (void)report_escape(new, strlen(new), change->after, VALUE_BYTES);
        link = &change->next;
    }
    return ERROR_NONE;
}

static enum error edit_apply(struct arena *arena, const struct config_edit *edit,
                             struct config_set *set)
{
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < edit->pair_count && error == ERROR_NONE; i++) {
        const char *key = (const char *)arena_copy(arena, edit->pairs[i].key).data;
        if (key != NULL && slice_is_null(edit->pairs[i].value)) {
            (void)config_set_remove(set, key);
            continue;
        }
        const char *value = (const char *)arena_copy(arena, edit->pairs[i].value).data;
        error = key == NULL || value == NULL
                    ? ERROR_OUT_OF_MEMORY
                    : config_set_put_agreed(set, config_edit_scope(edit), key, value);
    }
    return error;
}

/* While the nodes' files differ, another value than this node's may hold: catalog/agreement.h. */
static enum error held_values_add(const struct broker *broker, struct config_set *set)
{
    const struct config_set *own = catalog_node_config(broker->catalog, broker->node_id);
    const struct config_set *every = catalog_node_config(broker->catalog, -1);
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < config_row_count && error == ERROR_NONE; i++) {
        const char *key = config_rows[i].key, *value = config_set_get(broker->config, key);
        if (config_rows[i].reach == CONFIG_REACH_KEEPS && value != NULL &&
            config_set_get(own, key) == NULL && config_set_get(every, key) == NULL)
            error = config_set_put_agreed(set, CONFIG_NODE, key, value);
    }
    return error;
}

/* Puts `own` over what a node's resource falls back to. This node's values stand for all. */
static enum error node_set_fill(const struct broker *broker, const struct config_edit *edit,
                                const struct config_set *own, struct config_set **ret_set)
{
    *ret_set = config_set_new();
    enum error error = config_set_merge(*ret_set, broker->static_config);
    if (error == ERROR_NONE)
        error = held_values_add(broker, *ret_set);
    if (error == ERROR_NONE && edit->resource_name.size > 0)
        error = config_set_merge(*ret_set, catalog_node_config(broker->catalog, -1));
    return error == ERROR_NONE ? config_set_merge(*ret_set, own) : error;
}

enum error retention_changes_find(struct request *request, const struct config_edit *edit,
                                  struct retention_change **ret_changes)
{
    const struct broker *broker = request->broker;
    enum config_scope scope = config_edit_scope(edit);
    *ret_changes = NULL;
    if (scope == CONFIG_GROUP)
        return ERROR_NONE;
    const struct config_set *present = config_edit_present(broker, edit);
    struct config_set *edited = config_set_new(), *node_before = NULL, *node_after = NULL;
    enum error error = config_set_merge(edited, present);
    if (error == ERROR_NONE)
        error = edit_apply(&request->arena, edit, edited);
    struct state before = {broker->config, present}, after = {broker->config, edited};
    if (error == ERROR_NONE && scope == CONFIG_NODE) {
        error = node_set_fill(broker, edit, present, &node_before);
        if (error == ERROR_NONE)
            error = node_set_fill(broker, edit, edited, &node_after);
        before = (struct state){.node = node_before};
        after = (struct state){.node = node_after};
    }
    if (error == ERROR_NONE)
        error = changes_add(&request->arena, scope, before, after, ret_changes);
    config_set_free(edited);
    config_set_free(node_before);
    config_set_free(node_after);
    if (*ret_changes != NULL && scope == CONFIG_TOPIC &&
        topic_was_never_written(broker, catalog_topic_find(broker->catalog, edit->resource_name)))
        *ret_changes = NULL;
    return error;
}

void retention_changes_tell(const struct request *request, const struct config_edit *edit,
                            const struct retention_change *changes, bool is_sure)
{
    char owner[TOPIC_NAME_BYTES_MAX + 8], by[AUDIT_REQUESTER_BYTES];
    char subject[REPORT_LINE_BYTES];
    if (changes == NULL)
        return;
    (void)snprintf(owner, sizeof owner, "%s%.*s",
                   edit->resource_type == RESOURCE_TOPIC ? "topic "
                   : edit->resource_name.size > 0        ? "node "
                                                         : "the cluster",
                   SLICE_PRINT(edit->resource_name));
    (void)audit_requester_text(&request->requester, by);
    for (const struct retention_change *at = changes; at != NULL; at = at->next) {
        cluster_view_note(request->broker->cluster_view,
                          "%s %s less: %s changed from %s to %s by %s", owner,
                          is_sure ? "keeps" : "may keep", at->key, at->before, at->after, by);
        /* With the values in the subject, the limit on repeated reports drops no other change. */
        (void)snprintf(subject, sizeof subject, "of=\"%s\" key=%s before=\"%s\" now=\"%s\"", owner,
                       at->key, at->before, at->after);
        report(REPORT_NOTICE, "retention_lowered", subject, "by=\"%s\"%s", by,
               is_sure ? "" : " confirmed=no");
    }
}
