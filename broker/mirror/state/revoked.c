/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps revoked what was revoked on either side, with the help of the ledger.
 *
 * A change of the source counts once: an item that is changed or made again here afterwards is the
 * operator's. What cannot follow by itself is a doubt of the switch. */
#include "mirror/state/security.h"

#include "handle/security/acls.h"
#include "wire/api_describe_user_scram_credentials.h"
#include "wire/api_mirror.h"

/* ---- questions ---- */

static bool is_copy_of_source(const struct security_work *work, const struct ledger_item *item)
{
    return item->source_id != NULL && strcmp(item->source_id, work->source_id) == 0;
}

static bool is_settled(const struct security_work *work, const struct ledger_item *item)
{
    const struct ledger_entry *noticed = ledger_find(&work->ledger, LEDGER_NOTICED, item->id);
    return noticed != NULL && noticed->value != item->value;
}

/* REMOVED or CHANGED; 0: the source has done neither, or this cluster has dealt with it. */
static char change_of(const struct security_work *work, const struct ledger_item *item)
{
    if (item == NULL || is_settled(work, item))
        return 0;
    if (ledger_find(&work->changes, LEDGER_REMOVED, item->id) != NULL)
        return LEDGER_REMOVED;
    return ledger_find(&work->changes, LEDGER_CHANGED, item->id) != NULL ? LEDGER_CHANGED : 0;
}

bool pass_source_has_changed(const struct security_work *work, uint64_t id)
{
    return change_of(work, ledger_item_find(&work->items, id)) != 0;
}

bool pass_was_changed_here(const struct security_work *work, uint64_t id)
{
    const struct ledger_entry *had = ledger_find(&work->ledger, LEDGER_HAD, id);
    const struct ledger_item *item = ledger_item_find(&work->items, id);
    return !work->stands_by && had != NULL && (item == NULL || item->value != had->value);
}

char pass_was_removed_here(const struct security_work *work, uint64_t id)
{
    if (ledger_item_find(&work->items, id) != NULL)
        return 0;
    if (ledger_find(&work->inherited, LEDGER_COPIED, id) != NULL)
        return LEDGER_COPIED;
    return ledger_find(&work->inherited, LEDGER_SHARED, id) != NULL ? LEDGER_SHARED : 0;
}

bool pass_is_copied_back(const struct security_work *work, uint64_t id)
{
    const struct ledger_item *item = ledger_item_find(&work->items, id);
    return ledger_find(&work->inherited, LEDGER_COPIED, id) != NULL &&
           (item == NULL || is_copy_of_source(work, item));
}

/* ---- rules ---- */

struct remaining {
    const struct security_work *work;
    struct slice pattern;
    bool has_rule;
};

static void remaining_find(void *context, const char *key, const char *mark)
{
    struct remaining *remaining = context;
    (void)mark;
    remaining->has_rule |= !pass_source_has_changed(
        remaining->work, ledger_id(CATALOG_RESOURCE_ACL, remaining->pattern, slice_of(key)));
}

/* NULL: the mirror may remove the ALLOW rule. */
static const char *keeping_reason(const struct pass_run *run, const struct ledger_item *item,
                                  const struct acl_rule *rule)
{
    struct remaining remaining = {.work = run->work, .pattern = item->name};
    struct acl_pattern pattern;
    if (!run->pass->definition->copies_acls)
        return "remove it, or mirror with --acls";
    if (acl_pattern_parse(item->name, &pattern) && pattern.resource == ACL_CLUSTER &&
        acl_rule_covers(rule, ACL_ALTER))
        return "remove it yourself, because that may lock you out";
    if (!config_node_boolean(run->local->static_config, "allow.everyone.if.no.acl.found"))
        return NULL;
    config_set_each(catalog_resource_config(run->local->catalog, CATALOG_RESOURCE_ACL, item->name),
                    remaining_find, &remaining);
    return remaining.has_rule
               ? NULL
               : "remove it yourself, because a resource without rules is open to all";
}

static void rule_follow(struct pass_run *run, const struct ledger_item *item)
{
    struct acl_rule rule;
    (void)acl_rule_parse(slice_of(item->key), &rule); /* It is an item. */
    if (rule.permission == ACL_DENY) {
        pass_tell(run, PASS_REMARK, "the rule %.*s %s was removed on the source, and stays here",
                  SLICE_PRINT(item->name), item->key);
        return;
    }
    const char *reason = keeping_reason(run, item, &rule);
    if (reason != NULL) {
        doubt_add(&run->pass->doubts, "rules",
                  "the rule %.*s %s was revoked on the source, and still holds here: %s",
                  SLICE_PRINT(item->name), item->key, reason);
        return;
    }
    pass_tell(run, PASS_REMARK, "the rule %.*s %s was revoked on the source, and is removed here",
              SLICE_PRINT(item->name), item->key);
    pass_configure(run, CATALOG_RESOURCE_ACL, item->name,
                   &(struct catalog_pair){.key = slice_of(item->key)}, 1);
}

static void denials_check(struct pass_run *run)
{
    const struct security_work *work = run->work;
    uint32_t count = 0;
    for (uint32_t i = 0; i < work->changes.count; i++)
        count += work->changes.each[i].sign == LEDGER_DENIED &&
                 ledger_item_find(&work->items, work->changes.each[i].id) == NULL;
    if (count > 0 && !run->pass->definition->copies_acls)
        doubt_add(&run->pass->doubts, "rules",
                  "this cluster lacks %u of the DENY rules that the source has got since it stood "
                  "by: mirror with --acls",
                  count);
}

/* ---- users ---- */

/* False: the source does not tell its users. `ret_listed` has a place for each item. */
static bool users_mark(struct pass_run *run, bool *ret_listed)
{
    const struct security_work *work = run->work;
    const struct describe_user_scram_credentials_response *response = work->users->response;
    for (uint32_t i = 0; work->users->error == ERROR_NONE && i < response->results_count; i++) {
        const struct ledger_item *item = ledger_item_find(
            &work->items, ledger_id(CATALOG_RESOURCE_USER, response->results[i].user, SLICE_NULL));
        if (item != NULL)
            ret_listed[item - work->items.each] = true;
    }
    return work->users->error == ERROR_NONE;
}

static bool was_listed(const struct security_work *work, const struct ledger_item *item)
{
    const struct ledger_entry *listed = ledger_find(&work->ledger, LEDGER_LISTED, item->id);
    return listed != NULL && listed->value == item->value;
}

static void user_check(struct pass_run *run, const struct ledger_item *item, bool is_gone)
{
    char change = change_of(run->work, item);
    if (change == LEDGER_CHANGED)
        doubt_add(&run->pass->doubts, "users",
                  "user %.*s has got a new password on the source, and passwords cannot be "
                  "copied: set it here too",
                  SLICE_PRINT(item->name));
    else if (change == LEDGER_REMOVED || is_gone)
        doubt_add(&run->pass->doubts, "users",
                  "user %.*s was removed on the source, and can still log in here: remove the user",
                  SLICE_PRINT(item->name));
}

/* ---- the ledger ---- */

static bool items_list(struct pass_run *run)
{
    struct security_work *work = run->work;
    if (!ledger_items_list(run->local->catalog, &run->arena, &work->items))
        pass_abort(run, ERROR_OUT_OF_MEMORY);
    return !pass_is_over(run);
}

static void entry_add(struct ledger *ledger, char sign, uint64_t id, uint64_t value)
{
    ledger->each[ledger->count++] = (struct ledger_entry){sign, id, value};
}

void pass_listed_note(struct security_work *work, uint64_t id)
{
    const struct ledger_item *item = ledger_item_find(&work->items, id);
    /* A source may list an item twice. */
    if (item != NULL && !is_copy_of_source(work, item) && work->listed.count < work->items.count)
        entry_add(&work->listed, LEDGER_LISTED, id, item->value);
}

/* The source's rules also count if the mirror does not copy them, because the mirror that goes back
 * may. */
static void listed_rules_note(struct security_work *work)
{
    const struct describe_acls_response *response = work->rules->response;
    char pattern_text[ACL_TEXT_BYTES], rule_text[ACL_TEXT_BYTES];
    for (uint32_t i = 0; work->rules->error == ERROR_NONE && i < response->resources_count; i++) {
        const struct describe_acls_response_describe_acls_resource *told = &response->resources[i];
        struct acl_pattern pattern = pass_pattern_of(told);
        for (uint32_t k = 0; k < told->acls_count; k++) {
            struct acl_rule rule = pass_rule_of(told, k);
            if (acl_pattern_format(&pattern, pattern_text) && acl_rule_format(&rule, rule_text))
                pass_listed_note(work, ledger_id(CATALOG_RESOURCE_ACL, slice_of(pattern_text),
                                                 slice_of(rule_text)));
        }
    }
}

static void listed_mark(const struct security_work *work, bool *ret_listed)
{
    for (uint32_t i = 0; i < work->listed.count; i++) {
        const struct ledger_item *item = ledger_item_find(&work->items, work->listed.each[i].id);
        if (item != NULL && item->value == work->listed.each[i].value)
            ret_listed[item - work->items.each] = true;
    }
}

/* With these entries the source learns of the removals when it stands by again. */
static void removed_add(const struct security_work *work, struct ledger *next)
{
    for (uint32_t i = 0; i < work->inherited.count; i++) {
        uint64_t id = work->inherited.each[i].id;
        if (pass_was_removed_here(work, id) != 0 &&
            ledger_find(&work->kept, LEDGER_HAD, id) == NULL)
            entry_add(next, LEDGER_HAD, id, 1);
    }
}

static void noticed_add(const struct security_work *work, struct ledger *next)
{
    for (uint32_t i = 0; !work->knows_changes && i < work->ledger.count; i++)
        if (work->ledger.each[i].sign == LEDGER_NOTICED)
            next->each[next->count++] = work->ledger.each[i];
    for (uint32_t i = 0; i < work->changes.count; i++) {
        uint64_t id = work->changes.each[i].id;
        const struct ledger_item *item = ledger_item_find(&work->items, id);
        if (work->changes.each[i].sign != LEDGER_DENIED)
            entry_add(next, LEDGER_NOTICED, id,
                      item == NULL || is_settled(work, item) ? 0 : item->value);
    }
}

static void ledger_update(struct pass_run *run)
{
    const struct security_work *work = run->work;
    if (!items_list(run))
        return;
    size_t most = 2 * (size_t)work->items.count + work->ledger.count + work->changes.count +
                  work->inherited.count;
    struct ledger next = {.each = pass_array(run, &run->arena, most, sizeof *next.each)};
    bool *is_listed = pass_array(run, &run->arena, work->items.count, sizeof *is_listed);
    if (pass_is_over(run))
        return;
    bool knows_users = users_mark(run, is_listed);
    if (client_backend(run->source)->is_topicfs)
        listed_mark(work, is_listed);
    for (uint32_t i = 0; i < work->kept.count; i++)
        next.each[next.count++] = work->kept.each[i];
    for (uint32_t i = 0; i < work->items.count; i++) {
        const struct ledger_item *item = &work->items.each[i];
        bool is_new = ledger_find(&work->ledger, LEDGER_HAD, item->id) == NULL;
        if (client_backend(run->source)->is_topicfs &&
            ledger_find(&work->kept, LEDGER_HAD, item->id) == NULL &&
            (work->stands_by || !is_new || !item->is_own_denial))
            entry_add(&next, LEDGER_HAD, item->id, item->value);
        if (is_listed[i] || was_listed(work, item))
            entry_add(&next, LEDGER_LISTED, item->id, item->value);
        if (item->resource == CATALOG_RESOURCE_USER)
            user_check(run, item, knows_users && !is_listed[i] && was_listed(work, item));
    }
    removed_add(work, &next);
    noticed_add(work, &next);
    ledger_store(run, run->pass->source->cluster_id, &next);
}

void pass_revoked_follow_await(struct pass_run *run)
{
    const struct security_work *work = run->work;
    if (!items_list(run))
        return;
    for (uint32_t i = 0; i < work->items.count; i++) {
        const struct ledger_item *item = &work->items.each[i];
        if (change_of(work, item) == 0)
            continue;
        if (item->resource == CATALOG_RESOURCE_ACL)
            rule_follow(run, item);
        else if (item->resource == CATALOG_RESOURCE_QUOTA && !run->pass->definition->copies_quotas)
            doubt_add(&run->pass->doubts, "quotas",
                      "the source has changed or removed %s of %.*s: do so here, or mirror with "
                      "--quotas",
                      item->key, SLICE_PRINT(item->name));
    }
    denials_check(run);
    if (!pass_changes_await(run))
        return;
    ledger_update(run);
    (void)pass_changes_await(run);
}

bool pass_revoked_read(struct pass_run *run)
{
    struct security_work *work = run->work;
    const struct catalog *catalog = run->local->catalog;
    const char *cluster_id = run->pass->source->cluster_id;
    const struct mirror_response *response = work->changed->response;
    enum error error = work->changed->error;
    /* Other sources, and older releases, have no ledger. Going back needs the right anyway. */
    if (error != ERROR_NONE && error != ERROR_UNSUPPORTED_VERSION &&
        error != ERROR_INVALID_REQUEST && error != ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        pass_abort(run, error);
        return false;
    }
    work->source_id = cluster_id;
    work->knows_changes = error == ERROR_NONE;
    work->stands_by = ledger_stands_by(catalog, cluster_id);
    error = ledger_load(catalog, cluster_id, &run->arena, &work->ledger);
    if (error != ERROR_NONE) {
        pass_abort(run, error);
        return false;
    }
    if (work->knows_changes && (!ledger_parse(response->text, &run->arena, &work->changes) ||
                                !ledger_parse(response->inherited, &run->arena, &work->inherited)))
        pass_abort(run, ERROR_OUT_OF_MEMORY);
    work->kept.each = pass_array(run, &run->arena, work->ledger.count, sizeof *work->kept.each);
    if (!items_list(run))
        return false;
    for (uint32_t i = 0; i < work->ledger.count; i++)
        if (work->ledger.each[i].sign == LEDGER_HAD &&
            pass_was_changed_here(work, work->ledger.each[i].id))
            work->kept.each[work->kept.count++] = work->ledger.each[i];
    work->listed.each = pass_array(run, &run->arena, work->items.count, sizeof *work->listed.each);
    if (pass_is_over(run))
        return false;
    listed_rules_note(work);
    return true;
}
