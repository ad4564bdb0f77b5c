/* SPDX-License-Identifier: Apache-2.0 */
/* AlterUserScramCredentials: gives users passwords for SCRAM and takes them away. Kafka's
 * ScramControlManager. Each user gets one result. */
#include "handle/cluster/memory_room.h"
#include "handle/handlers.h"
#include "handle/proposal.h"
#include "handle/records/duplicates.h"
#include "handle/security/access.h"
#include "handle/security/user_password.h"
#include "secure/credential.h"
#include "wire/api_alter_user_scram_credentials.h"

typedef struct alter_user_scram_credentials_response_alter_user_scram_credentials_result
    user_result;

/* One deletion or upsertion. */
struct user_change {
    struct proposal proposal;
    struct request *request;
    struct slice user;
    const struct alter_user_scram_credentials_request_scram_credential_upsertion *upsertion;
    int8_t mechanism;
    user_result *result;
};

static void refuse(const struct user_change *change, enum error error, const char *message)
{
    change->result->error_code = error_to_kafka(error);
    change->result->error_message = slice_of(message);
}

static void change_done(struct proposal *proposal)
{
    struct user_change *change = container_of(proposal, struct user_change, proposal);
    if (proposal->outcome.error != ERROR_NONE)
        refuse(change, proposal->outcome.error,
               room_error_text(change->request->broker, &change->request->arena, ACCOUNT_METADATA,
                               proposal->outcome.error));
    request_release(change->request);
}

enum error user_change_problem(struct slice user, const char **ret_reason)
{
    *ret_reason = NULL;
    _Static_assert(USER_NAME_BYTES_MAX == 255, "the reason names it");
    if (user.size == 0)
        *ret_reason = "Username must not be empty";
    else if (user.size > USER_NAME_BYTES_MAX || memchr(user.data, '\0', user.size) != NULL)
        *ret_reason = "Username has more than 255 bytes or holds a NUL byte";
    return *ret_reason == NULL ? ERROR_NONE : ERROR_UNACCEPTABLE_CREDENTIAL;
}

static const char *upsertion_problem(const struct user_change *change)
{
    size_t hash_bytes = credential_hash_bytes((enum sasl_mechanism)change->mechanism);
    if (change->upsertion->iterations < CREDENTIAL_ITERATIONS_MIN)
        return "Too few iterations";
    if (change->upsertion->iterations > CREDENTIAL_ITERATIONS_MAX)
        return "Too many iterations";
    if (change->upsertion->salt.size == 0 ||
        change->upsertion->salt.size > CREDENTIAL_SALT_BYTES_MAX)
        return "The salt must have 1 to 128 bytes";
    return change->upsertion->salted_password.size == hash_bytes
               ? NULL
               : "The salted password is not as long as the mechanism's hash";
}

/* False: refused. */
static bool change_check(const struct user_change *change, const char *mechanism)
{
    struct catalog *catalog = change->request->broker->catalog;
    const char *problem;
    enum error error = user_change_problem(change->user, &problem);
    if (error != ERROR_NONE) {
        refuse(change, error, problem);
    } else if (change->mechanism != SASL_SCRAM_SHA_256 && change->mechanism != SASL_SCRAM_SHA_512) {
        refuse(change, ERROR_UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism");
    } else if (change->upsertion != NULL) {
        problem = upsertion_problem(change);
        if (problem != NULL)
            refuse(change, ERROR_UNACCEPTABLE_CREDENTIAL, problem);
        return problem == NULL;
    } else if (config_set_get(catalog_resource_config(catalog, CATALOG_RESOURCE_USER, change->user),
                              mechanism) == NULL) {
        refuse(change, ERROR_RESOURCE_NOT_FOUND,
               "Attempt to delete a user credential that does not exist");
    } else {
        return true;
    }
    return false;
}

static enum error credential_text(const struct user_change *change,
                                  char ret_text[CREDENTIAL_TEXT_BYTES])
{
    struct credential credential = {
        .mechanism = (enum sasl_mechanism)change->mechanism,
        .iterations = change->upsertion->iterations,
        .salt_size = change->upsertion->salt.size,
    };
    memcpy(credential.salt, change->upsertion->salt.data, credential.salt_size);
    enum error error = credential_fill_keys(&credential, change->upsertion->salted_password);
    if (error == ERROR_NONE)
        credential_format(&credential, ret_text);
    secret_wipe(&credential, sizeof credential);
    return error;
}

static void change_start(struct user_change *change, bool is_repeated)
{
    const char *mechanism = sasl_mechanism_name((enum sasl_mechanism)change->mechanism);
    if (!change_check(change, mechanism))
        return;
    if (is_repeated) {
        refuse(change, ERROR_DUPLICATE_RESOURCE,
               "A user credential cannot be altered twice in the same request");
        return;
    }
    char text[CREDENTIAL_TEXT_BYTES];
    struct catalog_pair pair = {slice_of(mechanism), SLICE_NULL};
    if (change->upsertion != NULL) {
        if (credential_text(change, text) != ERROR_NONE) {
            refuse(change, ERROR_OUT_OF_MEMORY, error_text(ERROR_OUT_OF_MEMORY));
            return;
        }
        pair.value = slice_of(text);
    }
    struct catalog_command command = {
        .kind = CATALOG_CONFIG_SET,
        .resource = CATALOG_RESOURCE_USER,
        .resource_name = change->user,
        .pairs = &pair,
        .pair_count = 1,
    };
    change->proposal.done = change_done;
    request_hold(change->request);
    proposal_start(change->request->broker, &command, PROPOSAL_DEFAULT_MS, &change->proposal);
    secret_wipe(text, sizeof text);
}

static struct user_change *changes_make(struct request *request)
{
    const struct alter_user_scram_credentials_request *body = request->body;
    struct user_change *changes = arena_allocate_array(
        &request->arena, (size_t)body->deletions_count + body->upsertions_count, sizeof *changes);
    if (changes == NULL)
        return NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < body->deletions_count; i++)
        changes[count++] = (struct user_change){.user = body->deletions[i].name,
                                                .mechanism = body->deletions[i].mechanism};
    for (uint32_t i = 0; i < body->upsertions_count; i++)
        changes[count++] = (struct user_change){.user = body->upsertions[i].name,
                                                .upsertion = &body->upsertions[i],
                                                .mechanism = body->upsertions[i].mechanism};
    return changes;
}

void handle_alter_user_scram_credentials(struct request *request)
{
    const struct alter_user_scram_credentials_request *body = request->body;
    struct alter_user_scram_credentials_response *response = request_response(request);
    uint32_t count = body->deletions_count + body->upsertions_count;
    response->results = arena_allocate_array(&request->arena, count, sizeof *response->results);
    struct user_change *changes = response->results == NULL ? NULL : changes_make(request);
    const uint32_t *counts =
        changes == NULL ? NULL
                        : duplicates_count(&request->arena, changes, count, sizeof *changes,
                                           offsetof(struct user_change, user));
    if (counts == NULL) {
        request_fail(request);
        return;
    }
    request_hold(request);
    for (uint32_t i = 0; i < count; i++) {
        if (counts[i] == 0)
            continue;
        changes[i].request = request;
        changes[i].result = &response->results[response->results_count++];
        *changes[i].result = (user_result){.user = changes[i].user, .error_message = SLICE_NULL};
        if (!access_allowed(request, ACL_CLUSTER, SLICE_NULL))
            refuse(&changes[i], ERROR_CLUSTER_AUTHORIZATION_FAILED,
                   error_text(ERROR_CLUSTER_AUTHORIZATION_FAILED));
        else
            change_start(&changes[i], counts[i] > 1);
    }
    request_release(request);
}
