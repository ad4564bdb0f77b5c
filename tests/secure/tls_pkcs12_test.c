/* SPDX-License-Identifier: Apache-2.0 */
/* What is taken from a PKCS12 file, and that a damaged one does no harm. tests/kafka/truststore
 * compares many more files with Java. */
#include "secure/tls_pkcs12.h"

#include "secure/authority.h"
#include "tests/test.h"

#include <openssl/pkcs12.h>

enum { NO_CIPHER = -1 };

struct scene {
    struct issued public, node, clients;
    uint8_t *bytes;
    size_t size;
};

static void mark_trusted(PKCS12_SAFEBAG *bag)
{
    static const uint8_t any_usage[] = {0x55, 0x1d, 0x25, 0x00};
    assert_int_equal(PKCS12_add1_attr_by_txt(bag, "2.16.840.1.113894.746875.1.1",
                                             V_ASN1_OCTET_STRING, any_usage, sizeof any_usage),
                     1);
}

/* The node's key under the password "key", its certificate, its issuer, and one trusted entry. The
 * file has no MAC, so that damage reaches the reader. */
static int scene_open(void **state)
{
    static struct scene scene;
    uint8_t id[] = {7};
    STACK_OF(PKCS12_SAFEBAG) *bags = NULL;
    STACK_OF(PKCS7) *safes = NULL;
    scene.public = issue("/CN=public", NULL, 3600);
    scene.node = issue("/CN=node", &scene.public, 3600);
    scene.clients = issue("/CN=clients", NULL, 3600);
    mark_trusted(PKCS12_add_cert(&bags, scene.clients.certificate));
    assert_non_null(PKCS12_add_cert(&bags, scene.public.certificate));
    assert_int_equal(PKCS12_add_localkeyid(PKCS12_add_cert(&bags, scene.node.certificate), id, 1),
                     1);
    assert_int_equal(
        PKCS12_add_localkeyid(PKCS12_add_key(&bags, scene.node.key, 0, 1, NID_aes_128_cbc, "key"),
                              id, 1),
        1);
    assert_int_equal(PKCS12_add_safe(&safes, bags, NO_CIPHER, 0, NULL), 1);
    PKCS12 *file = PKCS12_add_safes(safes, 0);
    int size = i2d_PKCS12(file, &scene.bytes);
    assert_true(size > 0);
    scene.size = (size_t)size;
    PKCS12_free(file);
    sk_PKCS7_pop_free(safes, PKCS7_free);
    sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    *state = &scene;
    return 0;
}

static int scene_close(void **state)
{
    struct scene *scene = *state;
    issued_done(&scene->public);
    issued_done(&scene->node);
    issued_done(&scene->clients);
    OPENSSL_free(scene->bytes);
    return 0;
}

static enum error scene_read(const struct scene *scene, bool wants_key, const char *key_password,
                             struct tls_store *store)
{
    struct tls_store_settings settings = {
        .location = "it.p12", .password = "store", .key_password = key_password};
    tls_store_done(store);
    return tls_pkcs12_read(&settings, slice_from(scene->bytes, scene->size), wants_key, store,
                           NULL);
}

static bool holds(const struct tls_store *store, const struct issued *issued)
{
    for (int i = 0; i < sk_X509_num(store->certificates); i++) {
        if (X509_cmp(sk_X509_value(store->certificates, i), issued->certificate) == 0)
            return true;
    }
    return false;
}

TEST(the_issuer_of_a_key_is_not_trusted)
{
    const struct scene *scene = *state;
    struct tls_store store = {0};
    assert_int_equal(scene_read(scene, false, NULL, &store), ERROR_NONE);
    assert_true(holds(&store, &scene->clients));
    assert_true(holds(&store, &scene->node));
    assert_false(holds(&store, &scene->public));
    tls_store_done(&store);
}

TEST(a_trusted_entry_is_not_in_the_chain)
{
    const struct scene *scene = *state;
    struct tls_store store = {0};
    assert_int_equal(scene_read(scene, true, NULL, &store), ERROR_INVALID_CONFIG);
    assert_int_equal(scene_read(scene, true, "key", &store), ERROR_NONE);
    assert_int_equal(EVP_PKEY_eq(store.key, scene->node.key), 1);
    assert_int_equal(X509_cmp(store.certificate, scene->node.certificate), 0);
    assert_int_equal(sk_X509_num(store.certificates), 1);
    assert_true(holds(&store, &scene->public));
    tls_store_done(&store);
}

TEST(damage_never_makes_the_issuer_trusted)
{
    struct scene *scene = *state;
    struct tls_store store = {0};
    for (size_t i = 0; i < scene->size; i++) {
        scene->bytes[i] ^= 1;
        enum error error = scene_read(scene, false, NULL, &store);
        assert_true(error == ERROR_INVALID_CONFIG ||
                    (error == ERROR_NONE && !holds(&store, &scene->public)));
        scene->bytes[i] ^= 1;
    }
    tls_store_done(&store);
}

int main(void)
{
    return tests_run(scene_open, scene_close);
}
