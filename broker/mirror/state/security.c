/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the source for its access rules, quotas and users, and lists the users that are missing. */
#include "mirror/state/security.h"

#include "handle/security/acls.h"
#include "handle/security/open_brokers.h"
#include "mirror/exposure.h"
#include "wire/api_describe_user_scram_credentials.h"
#include "wire/api_mirror.h"

#include <stdio.h>
#include <stdlib.h>

enum { RULES_VERSION = 3, QUOTAS_VERSION = 1 };

struct missing_users {
    struct missing_user {
        struct slice name;
        bool has_password;
    } * each;
    size_t count;
};

static int by_name(const void *left, const void *right)
{
    const struct missing_user *a = left, *b = right;
    int order = slice_compare(a->name, b->name);
    return order != 0 ? order : b->has_password - a->has_password;
}

static void principals_add(struct missing_users *users,
                           const struct describe_acls_response_describe_acls_resource *resource)
{
    const size_t size = strlen(ACL_USER_TYPE);
    for (uint32_t i = 0; i < resource->acls_count; i++) {
        struct slice principal = resource->acls[i].principal;
        if (principal.size > size && memcmp(principal.data, ACL_USER_TYPE, size) == 0 &&
            !slice_equals_text(principal, ACL_USER_TYPE "*") &&
            !slice_equals_text(principal, ACL_USER_TYPE "ANONYMOUS"))
            users->each[users->count++].name =
                slice_from(principal.data + size, principal.size - size);
    }
}

static const char *missing_remark(const struct security_work *work, const struct missing_user *user)
{
    if (!user->has_password)
        return "has access rules on the source, and no password here";
    uint64_t id = ledger_id(CATALOG_RESOURCE_USER, user->name, SLICE_NULL);
    return ledger_find(&work->inherited, LEDGER_SHARED, id) != NULL
               ? "was removed here, and can still log in on the source"
               : "is missing here: passwords cannot be copied";
}

static void users_list(struct pass_run *run)
{
    const struct security_work *work = run->work;
    const struct describe_user_scram_credentials_response *scram = work->users->response;
    const struct describe_acls_response *rules = work->rules->response;
    uint32_t scram_count = work->users->error == ERROR_NONE ? scram->results_count : 0;
    uint32_t resource_count = work->rules->error == ERROR_NONE ? rules->resources_count : 0;
    size_t most = scram_count;
    for (uint32_t i = 0; i < resource_count; i++)
        most += rules->resources[i].acls_count;
    struct missing_users users = {.each = pass_array(run, &run->arena, most, sizeof *users.each)};
    if (users.each == NULL)
        return;
    for (uint32_t i = 0; i < scram_count; i++)
        users.each[users.count++] = (struct missing_user){scram->results[i].user, true};
    for (uint32_t i = 0; i < resource_count; i++)
        principals_add(&users, &rules->resources[i]);
    qsort(users.each, users.count, sizeof *users.each, by_name);
    enum error error = work->users->error != ERROR_NONE ? work->users->error : work->rules->error;
    if (error != ERROR_NONE && error != ERROR_SECURITY_DISABLED)
        pass_tell(run, PASS_REMARK, "the source does not list all its users: %s",
                  error_text(error));
    for (size_t i = 0; i < users.count; i++) {
        struct slice name = users.each[i].name;
        if ((i == 0 || !slice_equals(name, users.each[i - 1].name)) &&
            catalog_resource_config(run->local->catalog, CATALOG_RESOURCE_USER, name) == NULL)
            pass_tell(run, PASS_REMARK, "user %.*s %s", SLICE_PRINT(name),
                      missing_remark(work, &users.each[i]));
    }
}

static void refusal_tell(struct pass_run *run, enum error error, const char *what,
                         const char *operation)
{
    if (error == ERROR_CLUSTER_AUTHORIZATION_FAILED)
        pass_fail(run, error, "the source does not give its %s: allow the login %s on the cluster",
                  what, operation);
    else
        pass_fail(run, error, "the source does not give its %s: %s", what, error_text(error));
}

static void rules_take(struct pass_run *run, const struct client_request *request)
{
    bool is_source_open = request->error == ERROR_SECURITY_DISABLED;
    if (is_source_open)
        pass_tell(run, PASS_REMARK, "the source has no authorizer, and so no access rules");
    else if (request->error != ERROR_NONE)
        refusal_tell(run, request->error, "access rules", "DESCRIBE");
    else /* An open cluster gets the rules too, because they make its nodes stop copying. */
        pass_rules_read(run, request->response);
    int32_t exposing_id = mirror_exposing_broker(run->local, run->pass->definition);
    int32_t open_id = is_source_open ? -1 : open_broker_find(run->local, OPEN_BROKERS_ALL);
    if (exposing_id >= 0)
        pass_fail(run, ERROR_SECURITY_DISABLED, "no records are copied: " MIRROR_EXPOSURE_FORMAT,
                  exposing_id);
    else if (open_id >= 0)
        pass_fail(run, ERROR_SECURITY_DISABLED, MIRROR_EXPOSURE_FORMAT, open_id);
}

static enum error answer_error(struct client_request *request)
{
    const struct describe_acls_response *rules = request->response;
    const struct describe_client_quotas_response *quotas = request->response;
    const struct describe_user_scram_credentials_response *users = request->response;
    if (request->api->key == API_MIRROR)
        return error_from_kafka(((const struct mirror_response *)request->response)->error_code);
    if (request->api->key == API_DESCRIBE_ACLS)
        return error_from_kafka(rules->error_code);
    if (request->api->key == API_DESCRIBE_CLIENT_QUOTAS)
        return error_from_kafka(quotas->error_code);
    return error_from_kafka(users->error_code);
}

/* An older release takes this for the plain verb, and answers without a text. */
static void changes_ask(struct pass_run *run)
{
    struct security_work *work = run->work;
    struct mirror_request_setting *setting = pass_array(run, &run->arena, 1, sizeof *setting);
    work->changed = pass_request(run, run->source, API_MIRROR, 0);
    if (pass_is_over(run))
        return;
    setting->key = slice_of(MIRROR_CHANGES_KEY);
    setting->value = pass_copy(run, slice_of(broker_cluster_id(run->local).text));
    struct mirror_request *body = work->changed->body;
    body->verb = slice_of("origins");
    body->settings = setting;
    body->settings_count = 1;
}

static bool source_ask_await(struct pass_run *run)
{
    struct security_work *work = run->work;
    work->rules = pass_request(run, run->source, API_DESCRIBE_ACLS, RULES_VERSION);
    work->users = pass_request(run, run->source, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0);
    if (run->pass->definition->copies_quotas)
        work->quotas = pass_request(run, run->source, API_DESCRIBE_CLIENT_QUOTAS, QUOTAS_VERSION);
    changes_ask(run);
    if (pass_is_over(run))
        return false;
    *(struct describe_acls_request *)work->rules->body =
        (struct describe_acls_request){.resource_type_filter = ACL_ANY,
                                       .pattern_type_filter = ACL_ANY,
                                       .operation = ACL_ANY,
                                       .permission_type = ACL_ANY,
                                       .asks_ranges = true};
    ((struct describe_user_scram_credentials_request *)work->users->body)->users = NULL;
    list_each(struct client_request, request, &run->gather.requests, link) {
        request->error_of = answer_error;
        pass_send(run, request);
    }
    return pass_answers_await(run);
}

void pass_security_await(struct pass_run *run)
{
    struct security_work *work = run->work = pass_array(run, &run->arena, 1, sizeof *work);
    struct mirror_definition present;
    if (work == NULL || !source_ask_await(run))
        return;
    (void)snprintf(work->mark, sizeof work->mark, "%s@%s", run->pass->definition->name,
                   run->pass->source->cluster_id);
    /* A controller that was deposed meanwhile may get its answers after the switch. */
    if (!mirror_definition_find(run->local->catalog, run->pass->definition->name, &present) ||
        present.is_switched) {
        users_list(run);
        return;
    }
    if (!pass_revoked_read(run))
        return;
    if (run->pass->definition->copies_acls)
        rules_take(run, work->rules);
    if (work->quotas != NULL && work->quotas->error != ERROR_NONE)
        refusal_tell(run, work->quotas->error, "quotas", "DESCRIBE_CONFIGS");
    else if (work->quotas != NULL)
        pass_quotas_copy(run, work->quotas->response);
    users_list(run);
    if (!pass_changes_await(run))
        return;
    if (work->wanted == NULL || pass_rules_store_await(run))
        pass_revoked_follow_await(run);
}
