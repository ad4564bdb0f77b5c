/* SPDX-License-Identifier: Apache-2.0 */
/* Two ends of TLS in memory, each with a certificate from its token. */
#include "secure/node_certificate.h"
#include "tests/test.h"

#include <openssl/ssl.h>

static const struct peer_token ours = {.bytes = "the token of our cluster", .size = 32};
static const struct peer_token theirs = {.bytes = "the token of another one", .size = 32};

/* The certificate that the server accepted; NULL: refused. The client checks nothing. */
static X509 *accepted(const struct peer_token *client_token)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    SSL *client = SSL_new(context), *server = SSL_new(context);
    BIO *one, *other;
    assert_int_equal(BIO_new_bio_pair(&one, 0, &other, 0), 1);
    SSL_set_bio(client, one, one);
    SSL_set_bio(server, other, other);
    assert_true(node_certificate_use(server, &ours));
    assert_true(client_token == NULL || node_certificate_use(client, client_token));
    SSL_set_verify(client, SSL_VERIFY_NONE, NULL);
    int result = 0;
    for (int i = 0; i < 5; i++) {
        (void)SSL_connect(client);
        result = SSL_accept(server);
    }
    X509 *certificate = result == 1 ? SSL_get1_peer_certificate(server) : NULL;
    SSL_free(client);
    SSL_free(server);
    SSL_CTX_free(context);
    return certificate;
}

TEST(each_connection_has_a_new_key)
{
    X509 *first = accepted(&ours), *second = accepted(&ours);
    assert_non_null(first);
    assert_non_null(second);
    assert_int_equal(EVP_PKEY_eq(X509_get0_pubkey(first), X509_get0_pubkey(second)), 0);
    X509_free(first);
    X509_free(second);
}

TEST(another_token_or_no_certificate_is_refused)
{
    assert_null(accepted(&theirs));
    assert_null(accepted(NULL));
}
