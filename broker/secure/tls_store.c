/* SPDX-License-Identifier: Apache-2.0 */
/* From bytes to keys and certificates. */
#include "secure/tls_store.h"

#include "base/memory.h"
#include "base/typed_text.h"
#include "secure/tls_jks.h"
#include "secure/tls_pkcs12.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { PEM_LINE_BYTES = 64 };

const char *openssl_reason(void)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    ERR_clear_error();
    return reason == NULL ? "not readable" : reason;
}

static enum error refuse(struct failure *failure, const char *name, const char *why)
{
    ERR_clear_error();
    return failure_because(failure, ERROR_INVALID_CONFIG, "%s: %s", name, why);
}

static void secret_free(char *bytes, size_t size)
{
    if (bytes != NULL)
        OPENSSL_cleanse(bytes, size);
    memory_free(bytes);
}

/* ---- PEM ---- */

/* One line of "-----BEGIN X-----" at `*from`, to `to`; the bytes written. */
static size_t copy_marker(const char **from, char *to)
{
    const char *end = strstr(*from + 5, "-----");
    size_t size = end == NULL ? strlen(*from) : (size_t)(end - *from) + 5;
    memcpy(to, *from, size);
    to[size] = '\n';
    *from += size;
    return size + 1;
}

/* The next block from `from` on that is not commented out with '#'; NULL: none. */
static const char *next_block(const char *text, const char *from)
{
    for (const char *at = from; (at = strstr(at, "-----BEGIN ")) != NULL; at++) {
        const char *start = at;
        while (start > text && (start[-1] == '#' || isblank((unsigned char)start[-1])))
            start--;
        if (start - text >= 3 && typed_without_mark(slice_from(start - 3, 3)).size == 0)
            start -= 3;
        bool begins_line = start == text || start[-1] == '\n' || start[-1] == '\r';
        if (!begins_line || memchr(start, '#', (size_t)(at - start)) == NULL)
            return at;
    }
    return NULL;
}

char *pem_text_repair(const char *text)
{
    char *copy = memory_allocate(strlen(text) * 2 + 2);
    size_t used = 0;
    const char *at = copy == NULL ? NULL : next_block(text, text);
    while (at != NULL) {
        used += copy_marker(&at, copy + used);
        const char *end = strstr(at, "-----END ");
        size_t size = end == NULL ? strlen(at) : (size_t)(end - at);
        bool has_headers = memchr(at, ':', size) != NULL; /* "Proc-Type: 4,ENCRYPTED" */
        while (size > 0 && isspace((unsigned char)*at)) {
            at++;
            size--;
        }
        size_t column = 0;
        for (size_t i = 0; i < size; i++) {
            if (!has_headers && isspace((unsigned char)at[i]))
                continue;
            copy[used++] = at[i];
            if (!has_headers && ++column % PEM_LINE_BYTES == 0)
                copy[used++] = '\n';
        }
        if (column % PEM_LINE_BYTES != 0)
            copy[used++] = '\n';
        if (end != NULL)
            used += copy_marker(&end, copy + used);
        at = end == NULL ? NULL : next_block(text, end);
    }
    return copy;
}

/* Instead of asking at the terminal. */
static int give_password(char *buffer, int size, int writes, void *password)
{
    (void)writes;
    size_t length = password == NULL ? 0 : strlen(password);
    if (length == 0 || length > (size_t)size)
        return -1;
    memcpy(buffer, password, length);
    return (int)length;
}

static enum error read_pem_key(const char *text, const char *password, const char *name,
                               struct tls_store *store, struct failure *failure)
{
    BIO *bytes = BIO_new_mem_buf(text, -1);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    store->key = PEM_read_bio_PrivateKey(bytes, NULL, give_password, (void *)(uintptr_t)password);
    if (store->key == NULL && password != NULL && BIO_reset(bytes) == 1) {
        X509_SIG *encrypted =
            PEM_read_bio_PKCS8(bytes, NULL, give_password, NULL); /* Perhaps with an old cipher. */
        store->key = encrypted == NULL ? NULL : tls_pkcs8_open(encrypted, password);
        X509_SIG_free(encrypted);
    }
    BIO_free(bytes);
    if (store->key != NULL)
        return ERROR_NONE;
    if (strstr(text, " PRIVATE KEY-----") == NULL)
        return refuse(failure, name,
                      "holds no private key; for two files set ssl.keystore.certificate.chain and "
                      "ssl.keystore.key to their paths");
    return refuse(failure, name,
                  password == NULL ? "its key cannot be read; if it is encrypted, set "
                                     "ssl.key.password"
                                   : "its key cannot be read; ssl.key.password may be wrong");
}

static enum error read_pem_certificates(const char *text, const char *name, struct tls_store *store,
                                        struct failure *failure)
{
    BIO *bytes = BIO_new_mem_buf(text, -1);
    store->certificates = sk_X509_new_null();
    enum error error =
        bytes == NULL || store->certificates == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    X509 *certificate;
    while (error == ERROR_NONE &&
           (certificate = PEM_read_bio_X509_AUX(bytes, NULL, give_password, NULL)) != NULL) {
        if (sk_X509_push(store->certificates, certificate) == 0) {
            X509_free(certificate);
            error = ERROR_OUT_OF_MEMORY;
        }
    }
    BIO_free(bytes);
    unsigned long ending = ERR_peek_last_error();
    if (error == ERROR_NONE && ERR_GET_REASON(ending) != PEM_R_NO_START_LINE)
        return refuse(failure, name, openssl_reason());
    ERR_clear_error();
    if (error == ERROR_NONE && sk_X509_num(store->certificates) == 0)
        return refuse(failure, name, "holds no certificate");
    return error;
}

struct pem {
    const char *text;
    const char *name; /* Of its file or setting. */
};

/* The key's certificate is usually the first, but some authorities put their own before it. */
static enum error own_certificate_take(const char *name, struct tls_store *store,
                                       struct failure *failure)
{
    for (int i = 0; i < sk_X509_num(store->certificates); i++) {
        if (X509_check_private_key(sk_X509_value(store->certificates, i), store->key) != 1)
            continue;
        ERR_clear_error();
        store->certificate = sk_X509_delete(store->certificates, i);
        return ERROR_NONE;
    }
    return refuse(failure, name,
                  "key mismatch: none of its certificates is that of the private key");
}

/* `key` NULL: a truststore. */
static enum error read_pem(struct pem certificates, const struct pem *key, const char *key_password,
                           struct tls_store *store, struct failure *failure)
{
    char *repaired = pem_text_repair(certificates.text);
    if (repaired == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = read_pem_certificates(repaired, certificates.name, store, failure);
    secret_free(repaired, strlen(repaired));
    if (error != ERROR_NONE || key == NULL)
        return error;
    repaired = pem_text_repair(key->text);
    if (repaired == NULL)
        return ERROR_OUT_OF_MEMORY;
    error = read_pem_key(repaired, key_password, key->name, store, failure);
    secret_free(repaired, strlen(repaired));
    return error == ERROR_NONE ? own_certificate_take(certificates.name, store, failure) : error;
}

/* ---- files ---- */

/* PowerShell's >> appends UTF-16 to UTF-8, and a reader of PEM would stop there without a word. */
static bool has_inner_nul(const char *bytes, size_t size)
{
    return strlen(bytes) + 1 < size;
}

static enum error read_file(const struct tls_store_settings *settings, bool wants_key,
                            struct tls_store *store, struct failure *failure)
{
    const char *path = settings->location;
    char *bytes = NULL;
    size_t size = 0;
    enum error error = watched_file_read(path, WATCHED_FILE_BYTES_MAX, &bytes, &size, failure);
    if (error != ERROR_NONE)
        return error;
    struct pem pem = {.text = bytes, .name = path};
    if (tls_jks_has_magic(slice_from(bytes, size)))
        error = tls_jks_read(settings, slice_from(bytes, size), wants_key, store, failure);
    else if (strstr(bytes, "-----BEGIN ") == NULL)
        error = tls_pkcs12_read(settings, slice_from(bytes, size), wants_key, store, failure);
    else if (has_inner_nul(bytes, size))
        error = refuse(failure, path, TYPED_NUL_PROBLEM);
    else
        error = read_pem(pem, wants_key ? &pem : NULL, settings->key_password, store, failure);
    secret_free(bytes, size);
    return error;
}

/* The files of a store; "": none. */
struct store_paths {
    char certificates[PATH_MAX]; /* Or the one file of the store. */
    char key[PATH_MAX];
};

static void path_from_value(const char *value, char ret_path[PATH_MAX])
{
    bool is_path = value != NULL && value[0] == '/' && strstr(value, "-----BEGIN ") == NULL;
    (void)snprintf(ret_path, PATH_MAX, "%s", is_path ? value : "");
}

/* A keystore may be a directory with the file names of certbot or of a Kubernetes secret. A
 * truststore may not: the chain in such a directory is not meant to be trusted. */
static void paths_find(const struct tls_store_settings *settings, bool wants_key,
                       struct store_paths *ret_paths)
{
    static const char *const pairs[][2] = {{"fullchain.pem", "privkey.pem"},
                                           {"tls.crt", "tls.key"}};
    const char *location = settings->location;
    if (location == NULL) {
        path_from_value(settings->certificates, ret_paths->certificates);
        path_from_value(settings->key, ret_paths->key);
        return;
    }
    for (size_t i = 0; wants_key && i < sizeof pairs / sizeof pairs[0]; i++) {
        (void)snprintf(ret_paths->certificates, PATH_MAX, "%s/%s", location, pairs[i][0]);
        (void)snprintf(ret_paths->key, PATH_MAX, "%s/%s", location, pairs[i][1]);
        struct stat status; /* Not of a link's target: reading it says why it is out of reach. */
        if (lstat(ret_paths->certificates, &status) == 0 ||
            (errno != ENOENT && errno != ENOTDIR && errno != EACCES && errno != ENAMETOOLONG))
            return;
    }
    (void)snprintf(ret_paths->certificates, PATH_MAX, "%s", location);
    ret_paths->key[0] = '\0';
}

/* Replaces `pem` by the file at `path`, if there is a path. The caller frees `*ret_bytes`. */
static enum error pem_load(const char *path, struct pem *pem, char **ret_bytes, size_t *ret_size,
                           struct failure *failure)
{
    if (path[0] == '\0' && pem->text != NULL && strstr(pem->text, "-----BEGIN ") == NULL)
        return refuse(failure, pem->name, "is neither PEM text nor an absolute path");
    if (path[0] == '\0')
        return ERROR_NONE;
    enum error error =
        watched_file_read(path, WATCHED_FILE_BYTES_MAX, ret_bytes, ret_size, failure);
    *pem = (struct pem){.text = *ret_bytes, .name = path};
    if (error == ERROR_NONE && has_inner_nul(*ret_bytes, *ret_size))
        return refuse(failure, path, TYPED_NUL_PROBLEM);
    return error;
}

/* The certificates and the key are each in a file or in a setting. */
static enum error read_parts(const struct tls_store_settings *settings,
                             const struct store_paths *paths, bool wants_key,
                             struct tls_store *store, struct failure *failure)
{
    struct pem certificates = {settings->certificates, wants_key ? "ssl.keystore.certificate.chain"
                                                                 : "ssl.truststore.certificates"};
    struct pem key = {settings->key, "ssl.keystore.key"};
    char *certificate_bytes = NULL, *key_bytes = NULL;
    size_t certificate_size = 0, key_size = 0;
    enum error error = pem_load(paths->certificates, &certificates, &certificate_bytes,
                                &certificate_size, failure);
    if (error == ERROR_NONE)
        error = pem_load(paths->key, &key, &key_bytes, &key_size, failure);
    if (error == ERROR_NONE && certificates.text == NULL)
        error = refuse(failure, key.name, "needs ssl.keystore.certificate.chain");
    else if (error == ERROR_NONE && wants_key && key.text == NULL)
        error = refuse(failure, "ssl.keystore.certificate.chain", "needs ssl.keystore.key");
    else if (error == ERROR_NONE)
        error =
            read_pem(certificates, wants_key ? &key : NULL, settings->key_password, store, failure);
    secret_free(certificate_bytes, certificate_size);
    secret_free(key_bytes, key_size);
    return error;
}

bool tls_store_changed(const struct tls_store_settings *settings, bool wants_key,
                       struct tls_store_state *state)
{
    struct store_paths paths;
    paths_find(settings, wants_key, &paths);
    struct tls_store_state now = {file_state_of(paths.certificates), file_state_of(paths.key)};
    bool changed = !file_state_equals(&now.certificates, &state->certificates) ||
                   !file_state_equals(&now.key, &state->key);
    *state = now;
    return changed;
}

enum error tls_store_read(const struct tls_store_settings *settings, bool wants_key,
                          struct tls_store *ret_store, struct failure *failure)
{
    struct tls_store store = {0};
    struct store_paths paths;
    paths_find(settings, wants_key, &paths);
    enum error error = settings->location != NULL && paths.key[0] == '\0'
                           ? read_file(settings, wants_key, &store, failure)
                           : read_parts(settings, &paths, wants_key, &store, failure);
    if (error != ERROR_NONE) {
        tls_store_done(&store);
        return error;
    }
    *ret_store = store;
    return ERROR_NONE;
}

void tls_store_done(struct tls_store *store)
{
    EVP_PKEY_free(store->key);
    X509_free(store->certificate);
    sk_X509_pop_free(store->certificates, X509_free);
    *store = (struct tls_store){0};
}
