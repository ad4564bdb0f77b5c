/* SPDX-License-Identifier: Apache-2.0 */
/* OpenSSL 3 deprecates engines, but client files of librdkafka still name them. */
#define OPENSSL_SUPPRESS_DEPRECATED

#include "login/tls_engine.h"

#include "secure/tls_store.h"

#include <openssl/engine.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

static enum error refuse(struct failure *failure, const char *what)
{
    return failure_because(failure, ERROR_INVALID_CONFIG, "ssl.engine.location: %s: %s", what,
                           openssl_reason());
}

enum error tls_engine_load(const struct login *login, ENGINE **ret_engine, struct failure *failure)
{
    const char *location = login_value(login, "ssl.engine.location");
    const char *id = login_value(login, "ssl.engine.id");
    *ret_engine = NULL;
    if (location == NULL)
        return ERROR_NONE;
    /* An id that OpenSSL does not know is no error to librdkafka. */
    ENGINE *engine = id == NULL ? NULL : ENGINE_by_id(id);
    if (engine == NULL)
        engine = ENGINE_by_id("dynamic");
    ERR_clear_error();
    if (engine == NULL || ENGINE_ctrl_cmd_string(engine, "SO_PATH", location, 0) != 1 ||
        ENGINE_ctrl_cmd_string(engine, "LOAD", NULL, 0) != 1) {
        enum error error = refuse(failure, "the engine cannot be loaded");
        tls_engine_free(engine);
        return error;
    }
    *ret_engine = engine;
    return ERROR_NONE;
}

void tls_engine_free(ENGINE *engine)
{
    (void)ENGINE_free(engine);
}

enum error tls_engine_use(ENGINE *engine, SSL_CTX *context, struct failure *failure)
{
    if (engine == NULL || SSL_CTX_set_client_cert_engine(context, engine) == 1)
        return ERROR_NONE;
    return refuse(failure, "the engine gives no client certificate");
}
