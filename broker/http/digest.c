/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a body with the digest that its headers name (RFC 9530, RFC 3230, RFC 1864). Each of
 * them covers the bytes before unpacking, so one digest is enough. */
#include "base/base64.h"
#include "base/memory.h"
#include "base/typed_text.h"
#include "http/reader.h"

#include <openssl/evp.h>
#include <strings.h>

struct http_digest {
    EVP_MD_CTX *context;
    const char *header;
    uint8_t expected[EVP_MAX_MD_SIZE];
    size_t size;
};

static const char *const headers[] = {"Content-Digest", "Repr-Digest", "Digest", "Content-MD5"};

static bool begins_with(struct slice text, const char *name, char sign)
{
    size_t size = strlen(name);
    return text.size > size && text.data[size] == (uint8_t)sign &&
           strncasecmp((const char *)text.data, name, size) == 0;
}

/* Finds the first member of the list that has a known algorithm. NULL: none has. */
static const EVP_MD *member_find(const char *list, struct slice *ret_value)
{
    static const struct {
        const char *name;
        const EVP_MD *(*get)(void);
    } algorithms[] = {
        {"sha-256", EVP_sha256}, {"sha-512", EVP_sha512}, {"sha", EVP_sha1}, {"md5", EVP_md5}};
    for (; *list != '\0'; list += strcspn(list, ","), list += *list == ',') {
        struct slice member = typed_trim(slice_from(list, strcspn(list, ",;")));
        for (size_t i = 0; i < sizeof algorithms / sizeof *algorithms; i++) {
            size_t skipped = strlen(algorithms[i].name) + 1;
            if (!begins_with(member, algorithms[i].name, '='))
                continue;
            *ret_value = slice_from(member.data + skipped, member.size - skipped);
            return algorithms[i].get();
        }
    }
    return NULL;
}

static bool digest_start(struct http_reader *reader, const char *header, const EVP_MD *algorithm,
                         struct slice value)
{
    struct http_digest *digest = reader->digest = memory_new(sizeof *digest);
    digest->header = header;
    if (value.size > 2 && value.data[0] == ':' && value.data[value.size - 1] == ':')
        value = slice_from(value.data + 1, value.size - 2);
    if (!base64_decode(value, digest->expected, sizeof digest->expected, &digest->size) ||
        digest->size != (size_t)EVP_MD_get_size(algorithm))
        return http_reader_refuse(reader, 400, "%s must have the digest in base64", header);
    digest->context = EVP_MD_CTX_new();
    return (digest->context != NULL && EVP_DigestInit_ex(digest->context, algorithm, NULL) == 1) ||
           http_reader_refuse(reader, 503, "the node cannot compute the digest of %s", header);
}

bool http_digest_begin(struct http_reader *reader)
{
    const char *unknown = NULL;
    if (reader->request->method == HTTP_METHOD_GET)
        return true;
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        struct slice value = http_request_header(reader->request, headers[i]);
        if (value.size == 0)
            continue;
        const EVP_MD *algorithm = strcmp(headers[i], "Content-MD5") == 0
                                      ? EVP_md5()
                                      : member_find((const char *)value.data, &value);
        if (algorithm != NULL)
            return digest_start(reader, headers[i], algorithm, value);
        unknown = headers[i];
    }
    return unknown == NULL ||
           http_reader_refuse(reader, 400, "%s must have sha-256, sha-512, sha or md5", unknown);
}

bool http_digest_add(struct http_reader *reader, struct slice bytes)
{
    return reader->digest == NULL ||
           EVP_DigestUpdate(reader->digest->context, bytes.data, bytes.size) == 1 ||
           http_reader_refuse(reader, 503, "the node cannot compute the body's digest");
}

bool http_digest_trailer_check(struct http_reader *reader, const char *line)
{
    for (size_t i = 0; reader->digest == NULL && i < sizeof headers / sizeof *headers; i++) {
        if (begins_with(slice_of(line), headers[i], ':'))
            return http_reader_refuse(reader, 400, "send %s as a header, not as a trailer",
                                      headers[i]);
    }
    return true;
}

bool http_digest_end(struct http_reader *reader)
{
    uint8_t found[EVP_MAX_MD_SIZE];
    const struct http_digest *digest = reader->digest;
    if (digest == NULL)
        return true;
    if (EVP_DigestFinal_ex(digest->context, found, NULL) != 1)
        return http_reader_refuse(reader, 503, "the node cannot compute the body's digest");
    bool matches =
        memcmp(found, digest->expected, digest->size) == 0 ||
        http_reader_refuse(reader, 400, "the body does not match its %s; nothing is stored",
                           digest->header);
    http_digest_free(reader);
    return matches;
}

void http_digest_free(struct http_reader *reader)
{
    if (reader->digest != NULL)
        EVP_MD_CTX_free(reader->digest->context);
    memory_free(reader->digest);
    reader->digest = NULL;
}
