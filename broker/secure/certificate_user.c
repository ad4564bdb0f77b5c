/* SPDX-License-Identifier: Apache-2.0 */
/* Names the user of a certificate, and recognises subjects without Kafka's escapes. */
#include "secure/certificate_user.h"

#include "secure/acl.h"

#include <ctype.h>
#include <stdio.h>

enum { TYPE_BYTES = sizeof ACL_USER_TYPE - 1 };

enum error certificate_user_find(const struct principal_rules *rules, const X509 *certificate,
                                 char ret_principal[PRINCIPAL_BYTES_MAX])
{
    char subject[SUBJECT_BYTES_MAX];
    (void)snprintf(ret_principal, PRINCIPAL_BYTES_MAX, ACL_USER_TYPE "ANONYMOUS");
    if (certificate == NULL)
        return ERROR_NONE;
    enum error error = certificate_subject(certificate, subject, sizeof subject);
    if (error != ERROR_NONE)
        return error;
    return principal_rules_apply(rules, subject, ret_principal + TYPE_BYTES,
                                 PRINCIPAL_BYTES_MAX - TYPE_BYTES);
}

bool certificate_user_lacks_escapes(struct slice principal)
{
    bool is_in_value = false;
    for (size_t i = TYPE_BYTES; i < principal.size; i++) {
        uint8_t byte = principal.data[i];
        if (!is_in_value) {
            is_in_value = byte == '=';
            if (!is_in_value && !isupper(byte) && !isdigit(byte) && byte != '.')
                return false; /* It is no subject. */
            /* A '#' at the start of a value introduces its bytes in hexadecimal. */
            i += is_in_value && i + 1 < principal.size && principal.data[i + 1] == '#';
        } else if (byte == '=' || byte == '#') {
            return true;
        } else {
            is_in_value = byte != ',' && byte != '+';
            i += byte == '\\';
        }
    }
    return false;
}

struct slice certificate_user_without_escapes(struct slice principal,
                                              char buffer[PRINCIPAL_BYTES_MAX])
{
    if (principal.size == 0 || principal.size > PRINCIPAL_BYTES_MAX ||
        memchr(principal.data, '\\', principal.size) == NULL)
        return SLICE_NULL;
    size_t size = 0, value_start = TYPE_BYTES;
    for (size_t i = 0; i < principal.size; i++) {
        if (principal.data[i] == '=') {
            value_start = i + 1;
        } else if (principal.data[i] == '\\' && i + 1 < principal.size) {
            uint8_t next = principal.data[i + 1];
            if (next != '=' && (next != '#' || i == value_start))
                buffer[size++] = '\\';
            i++;
        }
        buffer[size++] = (char)principal.data[i];
    }
    return size == principal.size ? SLICE_NULL : slice_from(buffer, size);
}
