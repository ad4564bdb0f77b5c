/* SPDX-License-Identifier: Apache-2.0 */
/* The text of a certificate's subject, which is given in DER. */
#include "base/assertion.h"
#include "kafka/answers.h"
#include "secure/principal_rules.h"

#include <openssl/x509.h>

void answer(const struct slice *fields, size_t count, struct text *out)
{
    (void)count;
    const uint8_t *bytes = fields[0].data;
    X509_NAME *name = d2i_X509_NAME(NULL, &bytes, (long)fields[0].size);
    X509 *certificate = X509_new();
    char subject[SUBJECT_BYTES_MAX];
    ASSERT(certificate != NULL);
    bool has_name = name != NULL && X509_set_subject_name(certificate, name) == 1;
    if (has_name && certificate_subject(certificate, subject, sizeof subject) == ERROR_NONE)
        text_add(out, "<%s>", subject);
    else
        text_add(out, "refused");
    X509_free(certificate);
    X509_NAME_free(name);
}
