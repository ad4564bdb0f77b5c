/* SPDX-License-Identifier: Apache-2.0 */
/* A restore of the whole cluster from an older checkpoint brings its rules and users back. Each
 * right that the generation's last checkpoint no longer has is a doubt of the order. */
#include "backup/restore/ordering.h"
#include "secure/acl.h"

struct comparison {
    struct ordering *ordering;
    const struct catalog *other;
    enum acl_permission permission;
    struct slice name;
    const struct config_set *others;
    bool differs;
};

static void rule_compare(void *context, const char *key, const char *mark)
{
    const struct comparison *comparison = context;
    struct acl_rule rule;
    (void)mark;
    if (acl_rule_parse(slice_of(key), &rule) && rule.permission == comparison->permission &&
        config_set_get(comparison->others, key) == NULL)
        doubt_add(&comparison->ordering->doubts, "rules", "the rule %.*s %s was %s",
                  SLICE_PRINT(comparison->name), key,
                  rule.permission == ACL_ALLOW ? "revoked after the checkpoint, and would be back"
                                               : "made after the checkpoint, and would be missing");
}

static void pattern_compare(void *context, struct slice name, const struct config_set *rules)
{
    struct comparison *comparison = context;
    comparison->name = name;
    comparison->others = catalog_resource_config(comparison->other, CATALOG_RESOURCE_ACL, name);
    config_set_each(rules, rule_compare, comparison);
}

static void password_compare(void *context, const char *mechanism, const char *credential)
{
    struct comparison *comparison = context;
    if (!slice_equals(slice_of(config_set_get(comparison->others, mechanism)),
                      slice_of(credential)))
        comparison->differs = true;
}

/* A user that this cluster has already keeps his password. */
static void user_compare(void *context, struct slice name, const struct config_set *passwords)
{
    struct comparison *comparison = context;
    struct ordering *ordering = comparison->ordering;
    comparison->others = catalog_resource_config(comparison->other, CATALOG_RESOURCE_USER, name);
    comparison->differs = false;
    config_set_each(passwords, password_compare, comparison);
    if (comparison->differs &&
        catalog_resource_config(ordering->broker->catalog, CATALOG_RESOURCE_USER, name) == NULL)
        doubt_add(&ordering->doubts, "users",
                  "user %.*s %s after the checkpoint, and the old password would work again",
                  SLICE_PRINT(name),
                  comparison->others == NULL ? "was removed" : "got a new password");
}

static void resource_found(void *context, struct slice name, const struct config_set *kept)
{
    (void)name;
    (void)kept;
    *(bool *)context = true;
}

static bool image_has(const struct ordering *ordering, enum catalog_resource resource)
{
    bool has_any = false;
    catalog_resource_each(ordering->image, resource, resource_found, &has_any);
    return has_any;
}

static void unread_doubt(struct ordering *ordering, const char *checkpoint, const char *kind,
                         enum catalog_resource resource)
{
    if (image_has(ordering, resource))
        doubt_add(&ordering->doubts, kind,
                  "the last checkpoint, %s, cannot be read, so revoked %s may come back",
                  checkpoint, kind);
}

enum error order_rights_doubt_await(struct procedure *self, struct ordering *ordering)
{
    const struct checkpoint_name *chosen = &ordering->job.checkpoint;
    const struct checkpoint_name *name =
        backup_survey_last(&ordering->survey, &chosen->generation, INT64_MAX);
    if (!restore_job_is_whole(&ordering->job) ||
        (ordering->job.flags & RESTORE_BY_REFERENCE) != 0 || name == NULL ||
        name->time_ms <= chosen->time_ms)
        return ERROR_NONE;
    struct checkpoint *checkpoint;
    struct catalog *last = NULL;
    struct failure failure = {0};
    enum error error =
        checkpoint_load_await(self, ordering->backup->bucket, name, &checkpoint, &failure);
    if (error == ERROR_NONE)
        error = checkpoint_image_open(self->executor, checkpoint, &last, &failure);
    if (error == ERROR_NONE) {
        struct comparison grants = {.ordering = ordering, .other = last, .permission = ACL_ALLOW};
        struct comparison denials = {
            .ordering = ordering, .other = ordering->image, .permission = ACL_DENY};
        catalog_resource_each(ordering->image, CATALOG_RESOURCE_ACL, pattern_compare, &grants);
        catalog_resource_each(last, CATALOG_RESOURCE_ACL, pattern_compare, &denials);
        catalog_resource_each(ordering->image, CATALOG_RESOURCE_USER, user_compare, &grants);
    } else if (restore_error_is_damage(error)) {
        unread_doubt(ordering, name->text, "rules", CATALOG_RESOURCE_ACL);
        unread_doubt(ordering, name->text, "users", CATALOG_RESOURCE_USER);
    } else {
        (void)failure_because(&ordering->failure, error, "%s", failure.where);
    }
    catalog_free(last);
    checkpoint_free(checkpoint);
    return ordering->failure.code;
}
