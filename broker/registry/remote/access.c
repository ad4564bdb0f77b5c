/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the keys that Confluent's serializers have for their registry. */
#include "registry/remote/access.h"

#include "base/base64.h"
#include "base/memory.h"
#include "base/percent.h"
#include "secure/tls_store.h"

#include <ctype.h>
#include <openssl/pem.h>
#include <strings.h>

#define PREFIX "schema.registry."

enum { ARENA_BYTES_MAX = 4 << 20 };

/* The first fault counts, so the steps go on without a check after each one. */
struct reading {
    const struct registry_properties *properties;
    struct registry_access *access;
};

static void refuse(struct reading *reading, const char *what, const char *why)
{
    if (reading->access->failure.code == ERROR_NONE)
        (void)failure_because(&reading->access->failure, ERROR_INVALID_CONFIG, "%s %s", what, why);
}

static void lack_memory(struct reading *reading)
{
    reading->access->failure.code = ERROR_OUT_OF_MEMORY;
}

static const char *keep(struct reading *reading, struct slice text)
{
    if (slice_is_null(text))
        lack_memory(reading);
    return slice_is_null(text) ? "" : (const char *)text.data;
}

#define FORMAT(...) keep(reading, arena_format(&reading->access->arena, __VA_ARGS__))

/* An empty value is not set. */
static const char *value(const struct reading *reading, const char *key)
{
    const char *found = reading->properties->value(reading->properties->context, key);
    return found == NULL || found[0] == '\0' ? NULL : found;
}

/* `key` has the prefix, which the keys of the login may lack. */
static const char *either(const struct reading *reading, const char *key)
{
    const char *found = value(reading, key);
    return found != NULL ? found : value(reading, key + strlen(PREFIX));
}

/* ---- logins ---- */

static const char *header_value(struct reading *reading, const char *key)
{
    const char *found = either(reading, key);
    for (const char *at = found; at != NULL && *at != '\0'; at++) {
        if (iscntrl((unsigned char)*at))
            refuse(reading, key + strlen(PREFIX), "has a control character");
    }
    return found == NULL ? NULL : FORMAT("%s", found);
}

static const char *percents_decode(struct reading *reading, struct slice text)
{
    char *plain = arena_allocate(&reading->access->arena, text.size + 1);
    if (plain != NULL)
        (void)percent_decode(text, false, plain);
    return keep(reading, slice_from(plain, 0));
}

/* "USER:PASSWORD", or NULL. `in_url` may be NULL. */
static const char *user_info_find(struct reading *reading, const char *in_url)
{
    const char *source = either(reading, PREFIX "basic.auth.credentials.source");
    const char *info = either(reading, PREFIX "basic.auth.user.info");
    const char *user = value(reading, "sasl.username"), *password = value(reading, "sasl.password");
    if (source == NULL)
        return in_url != NULL ? in_url : info;
    if (strcasecmp(source, "URL") == 0)
        return in_url;
    if (strcasecmp(source, "USER_INFO") == 0) {
        if (info == NULL)
            refuse(reading, "basic.auth.credentials.source=USER_INFO",
                   "needs basic.auth.user.info");
        return info;
    }
    if (strcasecmp(source, "SASL_INHERIT") != 0)
        refuse(reading, "basic.auth.credentials.source", "must be USER_INFO, URL or SASL_INHERIT");
    else if (user == NULL || password == NULL)
        refuse(reading, "basic.auth.credentials.source=SASL_INHERIT",
               "needs the user and the password of a PLAIN or SCRAM login");
    else
        return FORMAT("%s:%s", user, password);
    return NULL;
}

static void login_read(struct reading *reading, struct registry_url *url, const char *in_url)
{
    const char *source = either(reading, PREFIX "bearer.auth.credentials.source");
    const char *token = header_value(reading, PREFIX "bearer.auth.token");
    const char *info = user_info_find(reading, in_url);
    if (source != NULL && (strcasecmp(source, "STATIC_TOKEN") != 0 || token == NULL)) {
        refuse(reading, "bearer.auth.credentials.source",
               "must be STATIC_TOKEN, with bearer.auth.token");
    } else if (token != NULL && info != NULL) {
        refuse(reading, "bearer.auth.token", "cannot be used together with a registry's password");
    } else if (token != NULL) {
        url->authorization = FORMAT("Bearer %s", token);
        url->secret = token;
    } else if (info != NULL) {
        char *code = arena_allocate(&reading->access->arena, BASE64_TEXT_BYTES(strlen(info)));
        const char *colon = strchr(info, ':');
        if (code == NULL)
            lack_memory(reading);
        else
            url->authorization = FORMAT("Basic %s", base64_encode(slice_of(info), code));
        url->secret = FORMAT("%s", colon == NULL ? info : colon + 1);
    }
}

/* ---- URLs ---- */

static void url_read(struct reading *reading, const char *name, struct slice text)
{
    struct registry_access *access = reading->access;
    struct registry_url *url = &access->urls[access->url_count++];
    while (text.size > 0 && text.data[text.size - 1] == '/')
        text.size--;
    const char *whole = FORMAT("%.*s", SLICE_PRINT(text)), *in_url = NULL;
    const char *slashes = strstr(whole, "://");
    const char *host = slashes == NULL ? whole : slashes + 3;
    /* The last one, because the passwords of API keys hold slashes that few people escape. */
    const char *at = strrchr(host, '@');
    if (at != NULL)
        in_url = percents_decode(reading, slice_from(host, (size_t)(at - host)));
    url->shown = FORMAT("%.*s%s", (int)(host - whole), whole, at == NULL ? host : at + 1);
    enum error error = http_address_parse(url->shown, &access->arena, &url->address);
    if (error == ERROR_OUT_OF_MEMORY)
        lack_memory(reading);
    else if (error != ERROR_NONE || strchr(url->address.path, '?') != NULL)
        refuse(reading, name, "must be https://HOST[:PORT][/PATH] or the same with http");
    login_read(reading, url, in_url);
}

static void urls_read(struct reading *reading, const char *name, const char *list)
{
    static const char separators[] = ", \t";
    while (*(list += strspn(list, separators)) != '\0') {
        size_t size = strcspn(list, separators);
        if (reading->access->url_count == REGISTRY_URLS_MAX)
            refuse(reading, name, "has more than 16 URLs");
        else
            url_read(reading, name, slice_from(list, size));
        list += size;
    }
    if (reading->access->url_count == 0)
        refuse(reading, name, "needs a URL");
}

/* ---- TLS ---- */

/* Takes the bytes out of `pem`. */
static bool pem_move(BIO *pem, struct text *text)
{
    char *bytes;
    long size = BIO_get_mem_data(pem, &bytes);
    if (size > 0)
        text_add_bytes(text, bytes, (size_t)size);
    return !text->failed && BIO_reset(pem) == 1;
}

/* libcurl reads no Java store, and the files may be out of reach later. `key` may be NULL. */
static void store_read(struct reading *reading, const struct tls_store_settings *settings,
                       struct text *certificates, struct text *key)
{
    struct tls_store store;
    struct failure *failure = &reading->access->failure;
    if (failure->code != ERROR_NONE || !tls_store_is_set(settings))
        return;
    enum error error = tls_store_read(settings, key != NULL, &store, failure);
    if (error != ERROR_NONE) {
        (void)failure_at(failure, error, "the registry's %s",
                         key != NULL ? "keystore" : "truststore");
        return;
    }
    BIO *pem = BIO_new(BIO_s_mem());
    bool is_written = pem != NULL && (store.certificate == NULL ||
                                      PEM_write_bio_X509(pem, store.certificate) == 1);
    for (int i = 0; is_written && i < sk_X509_num(store.certificates); i++)
        is_written = PEM_write_bio_X509(pem, sk_X509_value(store.certificates, i)) == 1;
    is_written = is_written && pem_move(pem, certificates);
    if (is_written && key != NULL)
        is_written = PEM_write_bio_PrivateKey(pem, store.key, NULL, NULL, 0, NULL, NULL) == 1 &&
                     pem_move(pem, key);
    if (!is_written)
        lack_memory(reading);
    BIO_free(pem);
    tls_store_done(&store);
}

/* Java's key with PEM text, or librdkafka's key with the path of a file. */
static const char *part_find(struct reading *reading, const char *text_key, const char *file_key)
{
    const char *file = value(reading, file_key);
    char *absolute = file == NULL ? NULL : realpath(file, NULL);
    const char *part = absolute == NULL ? value(reading, text_key) : FORMAT("%s", absolute);
    if (file != NULL && absolute == NULL)
        refuse(reading, file_key, "names a file that cannot be found");
    free(absolute);
    return part;
}

static void tls_read(struct reading *reading)
{
    struct channel_tls *tls = &reading->access->tls;
    const struct tls_store_settings trust = {
        .location = value(reading, PREFIX "ssl.truststore.location"),
        .password = value(reading, PREFIX "ssl.truststore.password"),
        .certificates =
            part_find(reading, PREFIX "ssl.truststore.certificates", PREFIX "ssl.ca.location")};
    const struct tls_store_settings own = {
        .location = value(reading, PREFIX "ssl.keystore.location"),
        .password = value(reading, PREFIX "ssl.keystore.password"),
        .certificates = part_find(reading, PREFIX "ssl.keystore.certificate.chain",
                                  PREFIX "ssl.certificate.location"),
        .key = part_find(reading, PREFIX "ssl.keystore.key", PREFIX "ssl.key.location"),
        .key_password = value(reading, PREFIX "ssl.key.password")};
    const char *names = value(reading, PREFIX "ssl.endpoint.identification.algorithm");
    store_read(reading, &trust, &tls->authorities, NULL);
    store_read(reading, &own, &tls->certificates, &tls->key);
    tls->skips_name = names != NULL && strcasecmp(names, "none") == 0;
    tls->hint = PREFIX "ssl.truststore.location";
}

/* ---- life ---- */

enum error registry_access_read(const char *urls, const struct registry_properties *properties,
                                struct registry_access **ret_access, struct failure *failure)
{
    struct reading reading = {.properties = properties};
    const char *list = urls != NULL ? urls : value(&reading, PREFIX "url");
    *ret_access = NULL;
    if (list == NULL)
        return ERROR_NONE;
    struct registry_access *access = reading.access = memory_new(sizeof *access);
    arena_init(&access->arena, ARENA_BYTES_MAX);
    urls_read(&reading, urls != NULL ? "the option registry" : PREFIX "url", list);
    access->logical_cluster = header_value(&reading, PREFIX "bearer.auth.logical.cluster");
    access->identity_pool = header_value(&reading, PREFIX "bearer.auth.identity.pool.id");
    tls_read(&reading);
    if (access->failure.code == ERROR_NONE)
        (void)libraries_load_curl("a schema registry", &access->libraries, &access->failure);
    enum error error = access->failure.code;
    if (error == ERROR_NONE || (urls == NULL && error != ERROR_OUT_OF_MEMORY)) {
        *ret_access = access;
        return ERROR_NONE;
    }
    if (error == ERROR_OUT_OF_MEMORY)
        (void)failure_at(failure, error, "the schema registry");
    else
        (void)failure_because(failure, error, "%s", access->failure.where);
    registry_access_free(access);
    return error;
}

void registry_access_free(struct registry_access *access)
{
    if (access == NULL)
        return;
    text_done(&access->tls.authorities);
    text_done(&access->tls.certificates);
    text_done(&access->tls.key);
    arena_done(&access->arena);
    memory_free(access);
}
