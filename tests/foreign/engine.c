/* SPDX-License-Identifier: Apache-2.0 */
/* An engine of OpenSSL whose client certificate and key are in the PEM file $ENGINE_STORE. */
#define OPENSSL_SUPPRESS_DEPRECATED

#include <openssl/engine.h>
#include <openssl/pem.h>
#include <stdlib.h>

static int certificate_load(ENGINE *engine, SSL *ssl, STACK_OF(X509_NAME) * authorities,
                            X509 **ret_certificate, EVP_PKEY **ret_key, STACK_OF(X509) * *ret_chain,
                            UI_METHOD *prompt, void *context)
{
    (void)engine, (void)ssl, (void)authorities, (void)ret_chain, (void)prompt, (void)context;
    const char *path = getenv("ENGINE_STORE");
    BIO *file = path == NULL ? NULL : BIO_new_file(path, "r");
    if (file == NULL)
        return 0;
    *ret_certificate = PEM_read_bio_X509(file, NULL, NULL, NULL);
    (void)BIO_reset(file);
    *ret_key = PEM_read_bio_PrivateKey(file, NULL, NULL, NULL);
    (void)BIO_free(file);
    return *ret_certificate != NULL && *ret_key != NULL;
}

static int engine_fill(ENGINE *engine, const char *id)
{
    (void)id;
    return ENGINE_set_id(engine, "store") && ENGINE_set_name(engine, "a PEM file") &&
           ENGINE_set_load_ssl_client_cert_function(engine, certificate_load);
}

IMPLEMENT_DYNAMIC_BIND_FN(engine_fill)
IMPLEMENT_DYNAMIC_CHECK_FN()
