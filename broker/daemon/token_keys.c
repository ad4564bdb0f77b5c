/* SPDX-License-Identifier: Apache-2.0 */
/* Opening the keys of each listener, and reporting when they cannot be had. */
#include "daemon/token_keys.h"

#include "base/report.h"
#include "daemon/key_fetch.h"
#include "handle/security/login.h"
#include "secure/keytab.h"
#include "secure/oauth.h"

#include <stdio.h>

static void keys_told(const char *listener, const char *address, const char *why)
{
    char subject[ENDPOINT_NAME_BYTES + 10], shown[300], reason[300];
    (void)snprintf(subject, sizeof subject, "listener=%s", listener);
    (void)report_escape(address, strlen(address), shown, sizeof shown);
    if (why == NULL)
        report(REPORT_NOTICE, "token_keys_renewed", subject, "from=\"%s\" lost=nothing", shown);
    else
        report(REPORT_ERROR, "token_keys_refused", subject,
               "from=\"%s\" reason=\"%s\" lost=nothing do=\"mend what the reason says: until then "
               "the keys from before are used, and without any no token logs in\"",
               shown, report_escape(why, strlen(why), reason, sizeof reason));
}

static bool names_keys(const struct settings *settings, const struct endpoint *listener)
{
    const char *address = config_listener_value(settings->config, listener->name,
                                                "sasl.oauthbearer.jwks.endpoint.url");
    return address != NULL && address[0] != '\0';
}

bool listeners_have_way_in(const struct settings *settings)
{
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        const struct endpoint *listener = &settings->listeners[i];
        const char *list =
            config_listener_value(settings->config, listener->name, "sasl.enabled.mechanisms");
        if (settings_is_controllers(settings, listener->name))
            continue;
        if (!listener_protocol_has_sasl(listener->protocol) || names_keys(settings, listener))
            return true;
        for (struct slice name; config_list_next(&list, &name);) {
            if (slice_equals_text(name, sasl_mechanism_name(SASL_GSSAPI))
                    ? keytab_is_named(settings->config, listener->name)
                    : !slice_equals_text(name, sasl_mechanism_name(SASL_OAUTHBEARER)))
                return true;
        }
    }
    return false;
}

static void missing_keys_report(const struct endpoint *listener)
{
    char subject[ENDPOINT_NAME_BYTES + 10];
    (void)snprintf(subject, sizeof subject, "listener=%s", listener->name);
    report(REPORT_WARNING, "token_keys_missing", subject,
           "reason=\"unsigned tokens are never accepted\" lost=\"logins with OAUTHBEARER\" "
           "do=\"set sasl.oauthbearer.jwks.endpoint.url, or use another mechanism\"");
}

/* A provider may sign for all its tenants and services with the same keys. Kafka 4.4 refuses these
 * settings too, and has the same waivers. */
static enum error expectations_check(const struct settings *settings, const char *listener,
                                     struct failure *failure)
{
    static const char *const claims[][2] = {{"issuer", "tenant"}, {"audience", "service"}};
    for (size_t i = 0; i < sizeof claims / sizeof *claims; i++) {
        if (oauth_expectation(settings->config, listener, claims[i][0]) == OAUTH_MISSING)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "listener %s: OAUTHBEARER needs sasl.oauthbearer.expected.%s, "
                                   "or the tokens of another %s could log in; to accept that, set "
                                   "sasl.oauthbearer.allow.unverified.%s=true",
                                   listener, claims[i][0], claims[i][1], claims[i][0]);
    }
    return ERROR_NONE;
}

enum error token_keys_open(const struct settings *settings, struct token_keys *ret_keys,
                           struct failure *failure)
{
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        const struct endpoint *listener = &settings->listeners[i];
        if (!listener_protocol_has_sasl(listener->protocol) ||
            !login_enabled(settings->config, listener->name, SASL_OAUTHBEARER))
            continue;
        if (!names_keys(settings, listener) && listeners_have_way_in(settings)) {
            missing_keys_report(listener);
            continue;
        }
        /* Without keys, oauth_open has the refusal that comes first. */
        enum error error = names_keys(settings, listener)
                               ? expectations_check(settings, listener->name, failure)
                               : ERROR_NONE;
        if (error == ERROR_NONE)
            error = oauth_open(settings->config, listener->name, settings->data_directory,
                               key_fetch, keys_told, &ret_keys->listeners[i], failure);
        if (error != ERROR_NONE)
            return error;
        ret_keys->open[ret_keys->open_count++] = (struct token_listener){
            listener->name, ret_keys->listeners[i], oauth_groups_claim(ret_keys->listeners[i])};
    }
    return ERROR_NONE;
}

void token_keys_close(struct token_keys *keys)
{
    for (uint32_t i = 0; i < ENDPOINTS_MAX; i++) {
        oauth_close(keys->listeners[i]);
        keys->listeners[i] = NULL;
    }
}
