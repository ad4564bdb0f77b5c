/* SPDX-License-Identifier: Apache-2.0 */
/* JKS files, Java's own format of keystores and truststores. */
#ifndef BROKER_SECURE_TLS_JKS_H
#define BROKER_SECURE_TLS_JKS_H

#include "base/slice.h"
#include "secure/tls_store.h"

/* Whether the file begins as JKS does, or as JCEKS, which tls_jks_read refuses by name. */
bool tls_jks_has_magic(struct slice bytes);

/* Fills `store`, which the caller frees also after an error. Errors as of tls_store_read.
 *
 * With `wants_key`: the first key that the key's or the store's password opens, and its chain.
 * Without: the trusted entries, and each key's own certificate. */
enum error tls_jks_read(const struct tls_store_settings *settings, struct slice bytes,
                        bool wants_key, struct tls_store *store, struct failure *failure);

#endif
