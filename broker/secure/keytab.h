/* SPDX-License-Identifier: Apache-2.0 */
/* The keytab of a listener: the settings that name it, and the check of its keys at the start. */
#ifndef BROKER_SECURE_KEYTAB_H
#define BROKER_SECURE_KEYTAB_H

#include "config/config.h"
#include "secure/gss_library.h"

#define KEYTAB_JAAS_KEY "gssapi.sasl.jaas.config"

enum { KEYTAB_NAME_BYTES = 1024 };

struct keytab {
    char name[sizeof "FILE:" + 2 * KEYTAB_NAME_BYTES];
    char service[KEYTAB_NAME_BYTES];
    char default_realm[KEYTAB_NAME_BYTES]; /* From krb5.conf, or else from the service's first key.
                                            */
    bool has_host;                         /* The service has a key for the advertised host. */
};

/* Whether the listener's JAAS text has the option keyTab. */
bool keytab_is_named(const struct config_set *config, const char *listener);

/* `host` is the advertised one. INVALID_CONFIG: no keytab is named, it or krb5.conf cannot be read,
 * or it has no key for the service. */
enum error keytab_survey(const struct gss *gss, const struct config_set *config,
                         const char *listener, const char *host, struct keytab *ret_keytab,
                         struct failure *failure);

#endif
