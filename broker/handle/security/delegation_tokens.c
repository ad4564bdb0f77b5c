/* SPDX-License-Identifier: Apache-2.0 */
/* The four requests about delegation tokens (KIP-48). There are no tokens here, so each is refused
 * as Kafka refuses it without delegation.token.secret.key. */
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "wire/api_create_delegation_token.h"
#include "wire/api_describe_delegation_token.h"
#include "wire/api_expire_delegation_token.h"
#include "wire/api_renew_delegation_token.h"

/* Error codes of Kafka that only this file sends. */
enum { DELEGATION_TOKEN_AUTHORIZATION_FAILED = 65, INVALID_PRINCIPAL_TYPE = 67 };

static enum error refusal(const struct request *request)
{
    return slice_equals_text(request->requester.principal, "User:ANONYMOUS")
               ? ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
               : ERROR_DELEGATION_TOKEN_AUTH_DISABLED;
}

/* Kafka's broker gives its refusals the time -1. Its controller, which finds that tokens are
 * disabled, leaves 0. */
static int64_t time_of(int16_t code)
{
    return code == error_to_kafka(ERROR_DELEGATION_TOKEN_AUTH_DISABLED) ? 0 : -1;
}

/* Kafka checks the owner and the renewers before it finds that tokens are disabled. */
static int16_t creation_code(const struct request *request, struct slice owner)
{
    const struct create_delegation_token_request *body = request->body;
    if (refusal(request) != ERROR_DELEGATION_TOKEN_AUTH_DISABLED)
        return error_to_kafka(refusal(request));
    if (!slice_equals(owner, request->requester.principal) &&
        !access_allowed(request, ACL_USER, owner))
        return DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    for (uint32_t i = 0; i < body->renewers_count; i++) {
        if (!slice_equals_text(body->renewers[i].principal_type, "User"))
            return INVALID_PRINCIPAL_TYPE;
    }
    return error_to_kafka(ERROR_DELEGATION_TOKEN_AUTH_DISABLED);
}

void handle_create_delegation_token(struct request *request)
{
    const struct create_delegation_token_request *body = request->body;
    struct create_delegation_token_response *response = request_response(request);
    struct slice user = arena_copy(&request->arena, request->requester.principal);
    size_t type_size = sizeof ACL_USER_TYPE - 1;
    if (user.size < type_size) {
        request_fail(request);
        return;
    }
    response->token_requester_principal_type = slice_of("User");
    response->token_requester_principal_name =
        slice_from(user.data + type_size, user.size - type_size);
    bool names_owner = body->owner_principal_name.size > 0;
    response->principal_type = names_owner ? body->owner_principal_type : slice_of("User");
    response->principal_name =
        names_owner ? body->owner_principal_name : response->token_requester_principal_name;
    struct slice owner =
        arena_format(&request->arena, "%.*s:%.*s", SLICE_PRINT(response->principal_type),
                     SLICE_PRINT(response->principal_name));
    if (slice_is_null(owner)) {
        request_fail(request);
        return;
    }
    response->error_code = creation_code(request, owner);
    response->issue_timestamp_ms = time_of(response->error_code);
    response->expiry_timestamp_ms = response->issue_timestamp_ms;
    response->max_timestamp_ms = response->issue_timestamp_ms;
    request_complete(request);
}

void handle_renew_delegation_token(struct request *request)
{
    struct renew_delegation_token_response *response = request_response(request);
    response->error_code = error_to_kafka(refusal(request));
    response->expiry_timestamp_ms = time_of(response->error_code);
    request_complete(request);
}

void handle_expire_delegation_token(struct request *request)
{
    struct expire_delegation_token_response *response = request_response(request);
    response->error_code = error_to_kafka(refusal(request));
    response->expiry_timestamp_ms = time_of(response->error_code);
    request_complete(request);
}

void handle_describe_delegation_token(struct request *request)
{
    struct describe_delegation_token_response *response = request_response(request);
    response->error_code = error_to_kafka(refusal(request));
    request_complete(request);
}
