/* SPDX-License-Identifier: Apache-2.0 */
/* Opens each listener's keytab, and warns of settings with which Kerberos cannot work. */
#include "daemon/keytabs.h"

#include "base/report.h"
#include "daemon/token_keys.h"
#include "handle/security/login.h"
#include "secure/gssapi.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

/* The cache is in memory, as Kafka's is. The library's own file is in /var/tmp, which the node may
 * not write. In log.dirs, a full disk would lock out the admin who could free it. */
static enum error replays_open(struct keytabs *keytabs, struct failure *failure)
{
    if (!keytabs->has_replays)
        keytabs->replays = memfd_create("kerberos replays", MFD_CLOEXEC);
    keytabs->has_replays = keytabs->replays >= 0;
    return keytabs->has_replays
               ? ERROR_NONE
               : failure_because(failure, ERROR_OUT_OF_MEMORY,
                                 "make the replay cache of Kerberos: %s", strerror(errno));
}

/* This is only a warning: clients may look up another name for the host, and the KDC may know
 * aliases. */
static void host_report(const char *subject, const struct keytab *keytab, const char *host)
{
    char service[64], shown[200];
    report(REPORT_WARNING, "keytab_lacks_host", subject,
           "principal=\"%s/%s\" lost=\"logins of clients that ask for this principal\" do=\"add "
           "its key to the keytab, or correct advertised.listeners\"",
           report_escape(keytab->service, strlen(keytab->service), service, sizeof service),
           report_escape(host, strlen(host), shown, sizeof shown));
}

static enum error listener_open(const struct settings *settings, uint32_t index,
                                struct keytabs *keytabs, struct failure *failure)
{
    const char *name = settings->listeners[index].name, *host = settings->advertised[index].host;
    bool is_enabled = login_enabled(settings->config, name, SASL_GSSAPI);
    char subject[ENDPOINT_NAME_BYTES + 10];
    (void)snprintf(subject, sizeof subject, "listener=%s", name);
    if (!is_enabled ||
        (!keytab_is_named(settings->config, name) && listeners_have_way_in(settings))) {
        /* Kafka's default mechanism is GSSAPI, so its files may name a keytab and no mechanism. */
        if (is_enabled ||
            (keytab_is_named(settings->config, name) &&
             !config_listener_has_own(settings->config, name, "sasl.enabled.mechanisms")))
            report(REPORT_WARNING, "kerberos_off", subject,
                   "lost=\"logins with Kerberos\" do=\"%s\"",
                   is_enabled ? "set keyTab in " KEYTAB_JAAS_KEY
                              : "add GSSAPI to sasl.enabled.mechanisms");
        return ERROR_NONE;
    }
    enum error error = replays_open(keytabs, failure);
    if (error == ERROR_NONE)
        error = gssapi_open(settings->config, name, host, keytabs->replays,
                            &keytabs->listeners[index], failure);
    if (error != ERROR_NONE)
        return error;
    const struct keytab *keytab = gssapi_keytab(keytabs->listeners[index]);
    if (!keytab->has_host && !settings_is_controllers(settings, name))
        host_report(subject, keytab, host);
    return ERROR_NONE;
}

enum error keytabs_open(const struct settings *settings, struct keytabs *keytabs,
                        struct failure *failure)
{
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < settings->listener_count; i++) {
        if (listener_protocol_has_sasl(settings->listeners[i].protocol))
            error = listener_open(settings, i, keytabs, failure);
    }
    return error;
}

void keytabs_close(struct keytabs *keytabs)
{
    for (uint32_t i = 0; i < ENDPOINTS_MAX; i++)
        gssapi_close(keytabs->listeners[i]);
    if (keytabs->has_replays)
        (void)close(keytabs->replays);
    *keytabs = (struct keytabs){0};
}
