/* SPDX-License-Identifier: Apache-2.0 */
/* SaslHandshake: a client says which mechanism it will use. Kafka's SaslServerAuthenticator. */
#include "handle/handlers.h"
#include "handle/security/login.h"
#include "wire/api_sasl_handshake.h"

#include <stdio.h>

static bool list_offered(struct request *request, struct sasl_handshake_response *response)
{
    response->mechanisms =
        arena_allocate_array(&request->arena, SASL_MECHANISM_LAST, sizeof *response->mechanisms);
    for (int i = SASL_SCRAM_SHA_256; response->mechanisms != NULL && i <= SASL_MECHANISM_LAST; i++)
        if (login_offers(request, (enum sasl_mechanism)i))
            response->mechanisms[response->mechanisms_count++] =
                slice_of(sasl_mechanism_name((enum sasl_mechanism)i));
    return response->mechanisms != NULL;
}

static enum error choose(struct request *request, struct login *login)
{
    const struct sasl_handshake_request *body = request->body;
    if (login->state != LOGIN_NEEDED && login->state != LOGIN_DONE)
        return ERROR_ILLEGAL_SASL_STATE;
    enum sasl_mechanism mechanism;
    if (!sasl_mechanism_find(body->mechanism, &mechanism) || !login_offers(request, mechanism))
        return ERROR_UNSUPPORTED_SASL_MECHANISM;
    login->mechanism = mechanism;
    login->state = LOGIN_CHOSEN;
    login->bare_tokens = request->version == 0;
    return ERROR_NONE;
}

void handle_sasl_handshake(struct request *request)
{
    const struct sasl_handshake_request *body = request->body;
    struct sasl_handshake_response *response = request_response(request);
    struct login *login = request->login;
    if (login != NULL && !list_offered(request, response)) {
        request_fail(request);
        return;
    }
    if (login == NULL) { /* The listener asks nobody who he is. */
        response->mechanisms = WIRE_EMPTY;
        response->error_code = error_to_kafka(ERROR_ILLEGAL_SASL_STATE);
        request_complete(request);
        return;
    }
    enum error error = choose(request, login);
    if (error != ERROR_NONE) {
        response->error_code = error_to_kafka(error);
        login->state = LOGIN_FAILED;
        request->close_after = true;
        (void)snprintf(login->refusal, sizeof login->refusal, "mechanism %.*s: %s",
                       (int)(body->mechanism.size < 64 ? body->mechanism.size : 64),
                       (const char *)body->mechanism.data, error_text(error));
    }
    request_complete(request);
}
