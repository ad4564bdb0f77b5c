/* SPDX-License-Identifier: Apache-2.0 */
/* The canonical request, the string to sign, and the chain of keys. */
#include "s3/signature.h"

#include "base/assertion.h"
#include "base/polite.h"

#include <ctype.h>
#include <openssl/hmac.h>

enum { SHA256_BYTES = 32, DAY_BYTES = 8 };

static void hex_write(const uint8_t digest[SHA256_BYTES], char ret_hex[SHA256_HEX_BYTES])
{
    for (size_t i = 0; i < SHA256_BYTES; i++)
        (void)snprintf(ret_hex + 2 * i, 3, "%02x", digest[i]);
}

bool digest_of(const EVP_MD *kind, struct slice bytes, uint8_t *ret_digest)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_done = context != NULL && EVP_DigestInit_ex(context, kind, NULL) == 1;
    for (size_t at = 0, size; is_done && at < bytes.size; at += size) {
        size = polite_step(bytes.size - at);
        is_done = EVP_DigestUpdate(context, bytes.data + at, size) == 1;
    }
    is_done = is_done && EVP_DigestFinal_ex(context, ret_digest, NULL) == 1;
    EVP_MD_CTX_free(context);
    return is_done;
}

bool sha256_hex(struct slice bytes, char ret_hex[SHA256_HEX_BYTES])
{
    uint8_t digest[SHA256_BYTES];
    if (!digest_of(EVP_sha256(), bytes, digest))
        return false;
    hex_write(digest, ret_hex);
    return true;
}

static void names_add(struct text *text, const struct signed_request *request)
{
    for (size_t i = 0; i < request->header_count; i++) {
        ASSERT(i == 0 || strcmp(request->headers[i - 1].name, request->headers[i].name) < 0);
        text_add(text, "%s%s", i == 0 ? "" : ";", request->headers[i].name);
    }
}

static bool canonical_hash(const struct signed_request *request, char ret_hex[SHA256_HEX_BYTES])
{
    struct text text = {0};
    text_add(&text, "%s\n%s\n%s\n", request->method, request->path, request->query);
    for (size_t i = 0; i < request->header_count; i++)
        text_add(&text, "%s:%s\n", request->headers[i].name, request->headers[i].value);
    text_add(&text, "\n");
    names_add(&text, request);
    text_add(&text, "\n%s", request->body_hash);
    bool is_done = !text.failed && sha256_hex(slice_from(text.bytes, text.size), ret_hex);
    text_done(&text);
    return is_done;
}

static bool sign(const struct signed_request *request, const char *message,
                 char ret_hex[SHA256_HEX_BYTES])
{
    const struct slice steps[] = {slice_from(request->time, DAY_BYTES), slice_of(request->region),
                                  slice_of("s3"), slice_of("aws4_request"), slice_of(message)};
    uint8_t key[4 + SECRET_BYTES], next[SHA256_BYTES];
    int size = snprintf((char *)key, sizeof key, "AWS4%s", request->secret);
    ASSERT((size_t)size < sizeof key);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        if (HMAC(EVP_sha256(), key, size, steps[i].data, steps[i].size, next, NULL) == NULL)
            return false;
        memcpy(key, next, sizeof next);
        size = sizeof next;
    }
    hex_write(next, ret_hex);
    return true;
}

void signature_add(struct text *text, const struct signed_request *request)
{
    char hash[SHA256_HEX_BYTES] = "", signature[SHA256_HEX_BYTES] = "", scope[128], message[256];
    (void)snprintf(scope, sizeof scope, "%.8s/%.64s/s3/aws4_request", request->time,
                   request->region);
    bool is_done = canonical_hash(request, hash);
    (void)snprintf(message, sizeof message, "AWS4-HMAC-SHA256\n%.16s\n%s\n%s", request->time, scope,
                   hash);
    if (!is_done || !sign(request, message, signature))
        text->failed = true;
    text_add(text, "AWS4-HMAC-SHA256 Credential=%s/%s,SignedHeaders=", request->key_id, scope);
    names_add(text, request);
    text_add(text, ",Signature=%s", signature);
}
