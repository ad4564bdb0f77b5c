/* SPDX-License-Identifier: Apache-2.0 */
/* DescribeUserScramCredentials: who has a password, never what it is. Kafka's ScramImage.describe.
 */
#include "handle/handlers.h"
#include "handle/records/duplicates.h"
#include "secure/credential.h"
#include "wire/api_describe_user_scram_credentials.h"

typedef struct describe_user_scram_credentials_response_describe_user_scram_credentials_result
    user_result;
typedef struct describe_user_scram_credentials_response_credential_info credential_info;

/* False without memory. */
static bool fill_credentials(struct request *request, const struct config_set *kept,
                             user_result *result)
{
    result->credential_infos =
        arena_allocate_array(&request->arena, SASL_SCRAM_SHA_512, sizeof(credential_info));
    if (result->credential_infos == NULL)
        return false;
    for (int i = SASL_SCRAM_SHA_256; i <= SASL_SCRAM_SHA_512; i++) {
        enum sasl_mechanism mechanism = (enum sasl_mechanism)i;
        const char *text = config_set_get(kept, sasl_mechanism_name(mechanism));
        struct credential credential;
        if (text == NULL || !credential_parse(mechanism, slice_of(text), &credential))
            continue;
        result->credential_infos[result->credential_infos_count++] =
            (credential_info){.mechanism = (int8_t)i, .iterations = credential.iterations};
        secret_wipe(&credential, sizeof credential);
    }
    return true;
}

static bool fill_user(struct request *request, struct slice user, bool duplicate,
                      user_result *result)
{
    describe_user_scram_credentials_response_describe_user_scram_credentials_result_init(result);
    result->user = user;
    if (!fill_credentials(
            request, catalog_resource_config(request->broker->catalog, CATALOG_RESOURCE_USER, user),
            result))
        return false;
    if (!duplicate && result->credential_infos_count > 0) {
        result->error_message = SLICE_NULL;
        return true;
    }
    result->credential_infos_count = 0;
    result->error_code =
        error_to_kafka(duplicate ? ERROR_DUPLICATE_RESOURCE : ERROR_RESOURCE_NOT_FOUND);
    result->error_message =
        arena_format(&request->arena,
                     duplicate ? "Cannot describe SCRAM credentials for the same user twice in a "
                                 "single request: %.*s"
                               : "Attempt to describe a user credential that does not exist: %.*s",
                     SLICE_PRINT(user));
    return result->error_message.data != NULL;
}

static bool fill_named(struct request *request,
                       struct describe_user_scram_credentials_response *response)
{
    const struct describe_user_scram_credentials_request *body = request->body;
    const uint32_t *counts =
        duplicates_count(&request->arena, body->users, body->users_count, sizeof *body->users,
                         offsetof(struct describe_user_scram_credentials_request_user_name, name));
    response->results =
        arena_allocate_array(&request->arena, body->users_count, sizeof *response->results);
    bool filled = response->results != NULL && counts != NULL;
    for (uint32_t i = 0; filled && i < body->users_count; i++)
        filled = counts[i] == 0 || fill_user(request, body->users[i].name, counts[i] > 1,
                                             &response->results[response->results_count++]);
    return filled;
}

/* ---- every user ---- */

struct listing {
    struct request *request;
    struct describe_user_scram_credentials_response *response;
    uint32_t count;
    bool failed;
};

static void count_user(void *context, struct slice name, const struct config_set *kept)
{
    (void)name;
    (void)kept;
    ((struct listing *)context)->count++;
}

static void add_user(void *context, struct slice name, const struct config_set *kept)
{
    (void)kept;
    struct listing *listing = context;
    struct describe_user_scram_credentials_response *response = listing->response;
    struct slice copy = arena_copy(&listing->request->arena, name);
    listing->failed =
        listing->failed || copy.data == NULL ||
        !fill_user(listing->request, copy, false, &response->results[response->results_count++]);
}

static bool fill_all(struct request *request,
                     struct describe_user_scram_credentials_response *response)
{
    struct listing listing = {.request = request, .response = response};
    const struct catalog *catalog = request->broker->catalog;
    catalog_resource_each(catalog, CATALOG_RESOURCE_USER, count_user, &listing);
    response->results =
        arena_allocate_array(&request->arena, listing.count, sizeof *response->results);
    if (response->results == NULL)
        return false;
    catalog_resource_each(catalog, CATALOG_RESOURCE_USER, add_user, &listing);
    return !listing.failed;
}

void handle_describe_user_scram_credentials(struct request *request)
{
    const struct describe_user_scram_credentials_request *body = request->body;
    struct describe_user_scram_credentials_response *response = request_response(request);
    response->error_message = SLICE_NULL;
    request_end(request, body->users_count == 0 ? fill_all(request, response)
                                                : fill_named(request, response));
}
