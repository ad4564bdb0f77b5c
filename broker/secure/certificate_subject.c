/* SPDX-License-Identifier: Apache-2.0 */
/* Names of certificates in Java's spelling. */
#include "secure/principal_rules.h"

#include <openssl/bio.h>
#include <openssl/objects.h>
#include <openssl/x509.h>
#include <string.h>

enum { OID_BYTES_MAX = 128 };

/* What RFC 2253 has a keyword for; anything else is its number and the bytes of its value. */
static const char *keyword_of(int nid)
{
    static const struct {
        int nid;
        const char *keyword;
    } keywords[] = {
        {NID_commonName, "CN"},        {NID_countryName, "C"},
        {NID_localityName, "L"},       {NID_stateOrProvinceName, "ST"},
        {NID_organizationName, "O"},   {NID_organizationalUnitName, "OU"},
        {NID_streetAddress, "STREET"}, {NID_domainComponent, "DC"},
        {NID_userId, "UID"},
    };
    for (size_t i = 0; i < sizeof keywords / sizeof keywords[0]; i++) {
        if (keywords[i].nid == nid)
            return keywords[i].keyword;
    }
    return NULL;
}

/* "1.2.840.113549.1.9.1=" */
static bool add_number(BIO *text, const X509_NAME_ENTRY *entry)
{
    char number[OID_BYTES_MAX];
    int size = OBJ_obj2txt(number, sizeof number, X509_NAME_ENTRY_get_object(entry), 1);
    return size > 0 && size < (int)sizeof number && BIO_printf(text, "%s=", number) > 0;
}

/* "#160561406263" */
static bool add_encoded(BIO *text, const X509_NAME_ENTRY *entry)
{
    ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    ASN1_TYPE typed = {.type = ASN1_STRING_type(value), .value = {.asn1_string = value}};
    uint8_t *bytes = NULL;
    int count = i2d_ASN1_TYPE(&typed, &bytes);
    bool fits = count > 0 && BIO_puts(text, "#") > 0;
    for (int i = 0; fits && i < count; i++)
        fits = BIO_printf(text, "%02x", bytes[i]) > 0;
    OPENSSL_free(bytes);
    return fits;
}

/* The string types that Java prints as text. */
static bool is_text(int type)
{
    return type == V_ASN1_UTF8STRING || type == V_ASN1_PRINTABLESTRING ||
           type == V_ASN1_IA5STRING || type == V_ASN1_T61STRING || type == V_ASN1_BMPSTRING;
}

static bool is_padding(uint8_t byte)
{
    return byte == ' ' || byte == '\r';
}

static bool add_escaped(BIO *text, const ASN1_STRING *value)
{
    uint8_t *bytes = NULL;
    int size = ASN1_STRING_to_UTF8(&bytes, value);
    int begin = 0;
    int end = size;
    while (begin < size && is_padding(bytes[begin]))
        begin++;
    while (end > begin && is_padding(bytes[end - 1]))
        end--;
    bool fits = size >= 0;
    for (int i = 0; fits && i < size; i++) {
        bool is_escaped = i < begin || i >= end || strchr(",=+<>#;\"\\", bytes[i]) != NULL;
        fits = bytes[i] == '\0' /* It must not end the name. */
                   ? BIO_puts(text, "\\00") > 0
                   : BIO_printf(text, "%s%c", is_escaped ? "\\" : "", bytes[i]) > 0;
    }
    OPENSSL_free(bytes);
    return fits;
}

static bool add_entry(BIO *text, const X509_NAME_ENTRY *entry)
{
    const char *keyword = keyword_of(OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry)));
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    if (keyword == NULL)
        return add_number(text, entry) && add_encoded(text, entry);
    if (BIO_printf(text, "%s=", keyword) <= 0)
        return false;
    return is_text(ASN1_STRING_type(value)) ? add_escaped(text, value) : add_encoded(text, entry);
}

/* The parts last to first; what is of one part in its own order, with '+' between. */
static bool add_name(BIO *text, const X509_NAME *name)
{
    int end = X509_NAME_entry_count(name);
    while (end > 0) {
        int begin = end - 1;
        int part = X509_NAME_ENTRY_set(X509_NAME_get_entry(name, begin));
        while (begin > 0 && X509_NAME_ENTRY_set(X509_NAME_get_entry(name, begin - 1)) == part)
            begin--;
        for (int i = begin; i < end; i++) {
            if (i > begin && BIO_write(text, "+", 1) != 1)
                return false;
            if (!add_entry(text, X509_NAME_get_entry(name, i)))
                return false;
        }
        end = begin;
        if (end > 0 && BIO_write(text, ",", 1) != 1)
            return false;
    }
    return true;
}

enum error certificate_subject(const X509 *certificate, char *ret_subject, size_t size)
{
    BIO *text = BIO_new(BIO_s_mem());
    enum error error = ERROR_OUT_OF_MEMORY;
    if (text != NULL && add_name(text, X509_get_subject_name(certificate))) {
        char *bytes = NULL;
        long used = BIO_get_mem_data(text, &bytes);
        error = used < 0 || (size_t)used >= size ? ERROR_TOO_LARGE : ERROR_NONE;
        if (error == ERROR_NONE) {
            if (used > 0)
                memcpy(ret_subject, bytes, (size_t)used);
            ret_subject[used] = '\0';
        }
    }
    BIO_free(text);
    return error;
}
