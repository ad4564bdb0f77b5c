/* SPDX-License-Identifier: Apache-2.0 */
/* From the bags of a PKCS12 file (RFC 7292) to a key with its chain, or to trusted certificates. */
#include "secure/tls_pkcs12.h"

#include "base/memory.h"
#include "base/report.h"

#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <strings.h>

enum { ENTRIES_MAX = 4096 }; /* Entries are compared in pairs. A system's store has about 150. */

/* keytool marks a trusted entry with this attribute. */
static const char trusted_attribute[] = "2.16.840.1.113894.746875.1.1";

struct entry {
    PKCS12_SAFEBAG *bag;
    X509 *certificate; /* NULL: a key. */
    char *alias;       /* NULL: none. */
    struct slice id;   /* Pairs a key with its certificate. */
    bool is_marked;    /* As a trusted entry. */
};

struct archive {
    const char *path;
    const char *password; /* NULL and "" give different keys. */
    struct failure *failure;
    uint32_t count, key_count, marked_count;
    struct entry entries[ENTRIES_MAX];
};

static enum error refuse(const struct archive *archive, const char *why)
{
    return failure_because(archive->failure, ERROR_INVALID_CONFIG, "%s: %s", archive->path, why);
}

/* ---- decrypting ---- */

/* Older tools encrypt with RC2, RC4 or DES, which only OpenSSL's legacy provider has. It is loaded
 * into a library context of its own, so that no connection can use these ciphers. */
static void *decrypt(const X509_ALGOR *algorithm, const ASN1_ITEM *type,
                     const ASN1_OCTET_STRING *bytes, const char *password)
{
    if (bytes == NULL)
        return NULL;
    void *plain = PKCS12_item_decrypt_d2i_ex(algorithm, type, password, -1, bytes, 1, NULL, NULL);
    OSSL_LIB_CTX *library = plain == NULL ? OSSL_LIB_CTX_new() : NULL;
    if (library == NULL)
        return plain;
    OSSL_PROVIDER *usual = OSSL_PROVIDER_load(library, "default");
    OSSL_PROVIDER *legacy = OSSL_PROVIDER_load(library, "legacy");
    if (usual != NULL && legacy != NULL)
        plain = PKCS12_item_decrypt_d2i_ex(algorithm, type, password, -1, bytes, 1, library, NULL);
    ERR_clear_error();
    if (legacy != NULL)
        (void)OSSL_PROVIDER_unload(legacy);
    if (usual != NULL)
        (void)OSSL_PROVIDER_unload(usual);
    OSSL_LIB_CTX_free(library);
    return plain;
}

EVP_PKEY *tls_pkcs8_open(const X509_SIG *encrypted, const char *password)
{
    const X509_ALGOR *algorithm;
    const ASN1_OCTET_STRING *bytes;
    X509_SIG_get0(encrypted, &algorithm, &bytes);
    PKCS8_PRIV_KEY_INFO *plain =
        decrypt(algorithm, ASN1_ITEM_rptr(PKCS8_PRIV_KEY_INFO), bytes, password);
    EVP_PKEY *key = plain == NULL ? NULL : EVP_PKCS82PKEY(plain);
    PKCS8_PRIV_KEY_INFO_free(plain);
    return key;
}

/* ---- entries ---- */

static bool is_marked(const PKCS12_SAFEBAG *bag)
{
    const STACK_OF(X509_ATTRIBUTE) *attributes = PKCS12_SAFEBAG_get0_attrs(bag);
    for (int i = 0; i < sk_X509_ATTRIBUTE_num(attributes); i++) {
        char name[sizeof trusted_attribute + 1] = "";
        (void)OBJ_obj2txt(name, sizeof name,
                          X509_ATTRIBUTE_get0_object(sk_X509_ATTRIBUTE_value(attributes, i)), 1);
        if (strcmp(name, trusted_attribute) == 0)
            return true;
    }
    return false;
}

/* Java pairs the first key, if it has no id, with a certificate that comes first in its safe. */
static struct slice id_of(const PKCS12_SAFEBAG *bag, bool gets_default)
{
    const ASN1_TYPE *id = PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID);
    if (id == NULL || id->type != V_ASN1_OCTET_STRING)
        return gets_default ? slice_of("01") : SLICE_NULL;
    return slice_from(ASN1_STRING_get0_data(id->value.octet_string),
                      (size_t)ASN1_STRING_length(id->value.octet_string));
}

/* Takes over `bag`. Bags that hold neither a key nor a certificate are skipped. */
static enum error entry_add(struct archive *archive, PKCS12_SAFEBAG *bag, bool is_first)
{
    int kind = PKCS12_SAFEBAG_get_nid(bag);
    bool is_key = kind == NID_keyBag || kind == NID_pkcs8ShroudedKeyBag;
    bool is_wanted = is_key || kind == NID_certBag;
    if (!is_wanted || archive->count == ENTRIES_MAX) {
        PKCS12_SAFEBAG_free(bag);
        return is_wanted ? refuse(archive, "holds more than 4096 keys and certificates")
                         : ERROR_NONE;
    }
    struct entry *entry = &archive->entries[archive->count++];
    archive->key_count += is_key;
    *entry = (struct entry){
        .bag = bag,
        .certificate = is_key ? NULL : PKCS12_SAFEBAG_get1_cert(bag),
        .alias = PKCS12_get_friendlyname(bag),
        .id = id_of(bag, archive->key_count == 1 && (is_key || is_first)),
        .is_marked = !is_key && is_marked(bag),
    };
    archive->marked_count += entry->is_marked;
    return is_key || entry->certificate != NULL
               ? ERROR_NONE
               : refuse(archive, "holds a certificate that cannot be read");
}

static enum error safe_read(struct archive *archive, PKCS7 *safe)
{
    STACK_OF(PKCS12_SAFEBAG) *bags = NULL;
    bool is_encrypted = safe->d.ptr != NULL && PKCS7_type_is_encrypted(safe);
    if (is_encrypted) {
        const PKCS7_ENC_CONTENT *content = safe->d.encrypted->enc_data;
        bags = decrypt(content->algorithm, ASN1_ITEM_rptr(PKCS12_SAFEBAGS), content->enc_data,
                       archive->password);
    } else if (safe->d.ptr != NULL) {
        bags = PKCS12_unpack_p7data(safe);
    }
    if (bags == NULL)
        return refuse(archive, is_encrypted
                                   ? "cannot be decrypted: its password may be wrong or missing, "
                                     "or its cipher needs OpenSSL's legacy provider"
                                   : "is damaged");
    enum error error = ERROR_NONE;
    for (bool is_first = true; error == ERROR_NONE && sk_PKCS12_SAFEBAG_num(bags) > 0;
         is_first = false)
        error = entry_add(archive, sk_PKCS12_SAFEBAG_shift(bags), is_first);
    sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    return error;
}

/* As in Java, the file's integrity is checked only if a password is given. */
static enum error entries_read(struct archive *archive, PKCS12 *file)
{
    STACK_OF(PKCS7) *safes = PKCS12_unpack_authsafes(file);
    if (safes == NULL)
        return refuse(archive, "is damaged");
    enum error error = ERROR_NONE;
    if (PKCS12_mac_present(file) && archive->password == NULL)
        archive->password = PKCS12_verify_mac(file, NULL, 0) == 1 ? NULL : "";
    else if (PKCS12_mac_present(file) && PKCS12_verify_mac(file, archive->password, -1) != 1)
        error = refuse(archive, "cannot be opened: its password may be wrong");
    for (int i = 0; error == ERROR_NONE && i < sk_PKCS7_num(safes); i++)
        error = safe_read(archive, sk_PKCS7_value(safes, i));
    sk_PKCS7_pop_free(safes, PKCS7_free);
    return error;
}

static enum error certificate_add(struct tls_store *store, X509 *certificate)
{
    return X509_add_cert(store->certificates, certificate,
                         X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP) == 1
               ? ERROR_NONE
               : ERROR_OUT_OF_MEMORY;
}

/* ---- a truststore ---- */

static bool same_alias(const struct entry *a, const struct entry *b)
{
    return a->alias != NULL && b->alias != NULL && strcasecmp(a->alias, b->alias) == 0;
}

static bool is_java_entry(const struct entry *entry)
{
    return entry->certificate == NULL ? !slice_is_null(entry->id) : entry->is_marked;
}

/* Of two entries with the same alias Java keeps the later one. */
static bool is_listed(const struct archive *archive, uint32_t index)
{
    const struct entry *entry = &archive->entries[index];
    for (uint32_t i = index + 1; i < archive->count; i++) {
        const struct entry *later = &archive->entries[i];
        if (is_java_entry(later) && same_alias(entry, later))
            return false;
    }
    return is_java_entry(entry);
}

/* The key stays encrypted, so it is paired by id and alias, else by id, else by alias. */
static X509 *own_certificate(const struct archive *archive, const struct entry *key)
{
    X509 *by_id = NULL, *by_alias = NULL;
    for (uint32_t i = 0; !slice_is_null(key->id) && i < archive->count; i++) {
        const struct entry *entry = &archive->entries[i];
        if (entry->certificate == NULL || entry->is_marked)
            continue;
        bool same_id = !slice_is_null(entry->id) && slice_equals(entry->id, key->id);
        if (same_id && same_alias(entry, key))
            return entry->certificate;
        if (same_id)
            by_id = entry->certificate;
        else if (same_alias(entry, key))
            by_alias = entry->certificate;
    }
    return by_id != NULL ? by_id : by_alias;
}

/* An operator may expect the authority in a key's chain to be trusted. That is likely when the file
 * has no trusted entry. */
static void report_left_out(const struct archive *archive, const struct tls_store *store)
{
    for (uint32_t i = 0; i < archive->count; i++) {
        const X509 *certificate = archive->entries[i].certificate;
        bool is_left_out = certificate != NULL;
        for (int j = 0; is_left_out && j < sk_X509_num(store->certificates); j++)
            is_left_out = X509_cmp(certificate, sk_X509_value(store->certificates, j)) != 0;
        if (!is_left_out)
            continue;
        report(
            archive->marked_count > 0 ? REPORT_NOTICE : REPORT_WARNING, "certificates_not_trusted",
            "",
            "file=\"%s\" reason=\"it holds certificates that are no trusted entries, such as the "
            "issuers of its key\" lost=nothing do=\"to trust one, add it with keytool -importcert, "
            "or use a PEM truststore\"",
            archive->path);
        return;
    }
}

static enum error truststore_fill(const struct archive *archive, struct tls_store *store)
{
    bool trusts_all = archive->key_count == 0 && archive->marked_count == 0;
    for (uint32_t i = 0; i < archive->count; i++) {
        const struct entry *entry = &archive->entries[i];
        if (!trusts_all && !is_listed(archive, i))
            continue;
        X509 *trusted =
            entry->certificate != NULL ? entry->certificate : own_certificate(archive, entry);
        if (trusted != NULL && certificate_add(store, trusted) != ERROR_NONE)
            return ERROR_OUT_OF_MEMORY;
    }
    if (sk_X509_num(store->certificates) == 0)
        return refuse(archive, "holds no certificate that is trusted");
    report_left_out(archive, store);
    return ERROR_NONE;
}

/* ---- a keystore ---- */

static EVP_PKEY *key_open(const struct archive *archive, const struct entry *entry,
                          const char *key_password)
{
    const X509_SIG *encrypted = PKCS12_SAFEBAG_get0_pkcs8(entry->bag);
    if (encrypted == NULL)
        return EVP_PKCS82PKEY(PKCS12_SAFEBAG_get0_p8inf(entry->bag));
    EVP_PKEY *key = tls_pkcs8_open(encrypted, archive->password);
    return key != NULL || key_password == NULL ? key : tls_pkcs8_open(encrypted, key_password);
}

/* A renewed certificate may lie beside an older one of the same key, so the paired one comes first.
 */
static X509 *certificate_of(const struct archive *archive, const struct entry *entry, EVP_PKEY *key)
{
    X509 *found = own_certificate(archive, entry);
    for (uint32_t i = 0; found == NULL || X509_check_private_key(found, key) != 1; i++) {
        if (i == archive->count)
            return NULL;
        found = archive->entries[i].certificate;
    }
    return found;
}

/* Clients get the issuers only, not the trusted entries that the file may also hold. */
static enum error chain_fill(const struct archive *archive, struct tls_store *store)
{
    for (int done = -1; done < sk_X509_num(store->certificates); done++) {
        X509 *subject = done < 0 ? store->certificate : sk_X509_value(store->certificates, done);
        for (uint32_t i = 0; i < archive->count; i++) {
            X509 *issuer = archive->entries[i].certificate;
            if (issuer != NULL && X509_cmp(issuer, store->certificate) != 0 &&
                X509_check_issued(issuer, subject) == X509_V_OK &&
                certificate_add(store, issuer) != ERROR_NONE)
                return ERROR_OUT_OF_MEMORY;
        }
    }
    return ERROR_NONE;
}

static enum error keystore_fill(const struct archive *archive, const char *key_password,
                                struct tls_store *store)
{
    const char *why = "holds no private key with its certificate";
    for (uint32_t i = 0; i < archive->count; i++) {
        const struct entry *entry = &archive->entries[i];
        if (entry->certificate != NULL)
            continue;
        EVP_PKEY_free(store->key);
        store->key = key_open(archive, entry, key_password);
        if (store->key == NULL)
            why = "its key cannot be decrypted: ssl.keystore.password or ssl.key.password may be "
                  "wrong";
        X509 *certificate = store->key == NULL ? NULL : certificate_of(archive, entry, store->key);
        if (certificate == NULL)
            continue;
        if (X509_up_ref(certificate) != 1)
            return ERROR_OUT_OF_MEMORY;
        store->certificate = certificate;
        return chain_fill(archive, store);
    }
    return refuse(archive, why);
}

static void archive_free(struct archive *archive)
{
    for (uint32_t i = 0; i < archive->count; i++) {
        PKCS12_SAFEBAG_free(archive->entries[i].bag);
        X509_free(archive->entries[i].certificate);
        OPENSSL_free(archive->entries[i].alias);
    }
    memory_free(archive);
}

enum error tls_pkcs12_read(const struct tls_store_settings *settings, struct slice bytes,
                           bool wants_key, struct tls_store *store, struct failure *failure)
{
    store->certificates = sk_X509_new_null();
    struct archive *archive = store->certificates == NULL ? NULL : memory_allocate(sizeof *archive);
    if (archive == NULL)
        return ERROR_OUT_OF_MEMORY;
    archive->path = settings->location;
    archive->password = settings->password;
    archive->failure = failure;
    PKCS12 *file = d2i_PKCS12(NULL, &bytes.data, (long)bytes.size);
    enum error error = file == NULL ? refuse(archive, "is neither PEM in UTF-8 nor PKCS12 nor JKS")
                                    : entries_read(archive, file);
    if (error == ERROR_NONE)
        error = wants_key ? keystore_fill(archive, settings->key_password, store)
                          : truststore_fill(archive, store);
    PKCS12_free(file);
    archive_free(archive);
    ERR_clear_error();
    return error;
}
