/* SPDX-License-Identifier: Apache-2.0 */
/* Opening, renewing and reporting certificates. */
#include "daemon/certificates.h"

#include "base/report.h"
#include "handle/broker.h"

#include <ctype.h>
#include <stdio.h>

/* ssl.client.auth without the prefix does not apply to the clients of a listener with SASL. On a
 * data directory of release 0.1 it did, and an upgrade must not drop that requirement unasked. */
static enum error settings_of(const struct settings *settings, const struct endpoint *listener,
                              struct tls_settings *ret_wanted, struct failure *failure)
{
    const struct config_set *config = settings->config;
    if (!listener_protocol_has_sasl(listener->protocol) ||
        !tls_client_auth_is_inherited(config, listener->name))
        return tls_settings_read(config, listener->name, ret_wanted, failure);
    char prefix[ENDPOINT_NAME_BYTES] = "", subject[ENDPOINT_NAME_BYTES + 10];
    for (size_t i = 0; listener->name[i] != '\0'; i++)
        prefix[i] = (char)tolower((unsigned char)listener->name[i]);
    (void)snprintf(subject, sizeof subject, "listener=%s", listener->name);
    enum error error = tls_settings_read_sasl(config, listener->name, ret_wanted, failure);
    if (error != ERROR_NONE)
        return error;
    /* Without a truststore no client was ever asked for a certificate. */
    if (settings->earlier_data && tls_store_is_set(&ret_wanted->truststore))
        return failure_because(
            failure, ERROR_INVALID_CONFIG,
            "ssl.client.auth no longer applies to the clients of a SASL listener: "
            "set listener.name.%s.ssl.client.auth to required, requested or none",
            prefix);
    report(
        REPORT_WARNING, "client_auth_without_prefix", subject,
        "reason=\"ssl.client.auth does not apply to the clients of a SASL listener\" "
        "lost=nothing do=\"set listener.name.%s.ssl.client.auth to required, requested or none\"",
        prefix);
    return ERROR_NONE;
}

enum error certificates_open(const struct settings *settings, struct certificates *ret_certificates,
                             struct failure *failure)
{
    ret_certificates->count = settings->listener_count;
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        const struct endpoint *listener = &settings->listeners[i];
        struct tls_settings wanted;
        if (!listener_protocol_has_tls(listener->protocol))
            continue;
        enum error error = settings_of(settings, listener, &wanted, failure);
        if (error == ERROR_NONE)
            error = tls_context_new(&wanted, &ret_certificates->contexts[i], failure);
        if (error != ERROR_NONE)
            return error;
    }
    return ERROR_NONE;
}

static void refresh(struct tls_context *context)
{
    char subject[ENDPOINT_NAME_BYTES + 10];
    struct failure failure = {0};
    bool renewed = false;
    (void)snprintf(subject, sizeof subject, "listener=%s", tls_context_listener(context));
    if (tls_context_refresh(context, &renewed, &failure) != ERROR_NONE)
        report(REPORT_ERROR, "certificate_refused", subject,
               "reason=\"%s\" lost=nothing do=\"mend the file; until then the certificate from "
               "before is used\"",
               failure.where);
    else if (renewed)
        report(REPORT_NOTICE, "certificate_renewed", subject, "lost=nothing");
}

/* The one that ends first is the one to tell of. */
static void tell_health(struct certificates *certificates)
{
    int64_t first_ms = INT64_MAX;
    const char *listener = NULL;
    for (uint32_t i = 0; i < certificates->count; i++) {
        struct tls_context *context = certificates->contexts[i];
        if (context == NULL || tls_context_expires_ms(context) >= first_ms)
            continue;
        first_ms = tls_context_expires_ms(context);
        listener = tls_context_listener(context);
    }
    monitor_enter(certificates->monitor);
    certificates->broker->certificate_ends_ms = first_ms;
    certificates->broker->certificate_listener = listener;
    monitor_leave(certificates->monitor);
}

static void check_due(uv_timer_t *timer)
{
    struct certificates *certificates = timer->data;
    for (uint32_t i = 0; i < certificates->count; i++) {
        if (certificates->contexts[i] != NULL)
            refresh(certificates->contexts[i]);
    }
    tell_health(certificates);
}

void certificates_watch(struct certificates *certificates, uv_loop_t *loop, struct monitor *monitor,
                        struct broker *broker)
{
    uint32_t first = 0;
    while (first < certificates->count && certificates->contexts[first] == NULL)
        first++;
    if (first == certificates->count)
        return;
    certificates->monitor = monitor;
    certificates->broker = broker;
    tell_health(certificates);
    certificates->timer_opened = uv_timer_init(loop, &certificates->timer) == 0;
    certificates->timer.data = certificates;
    if (certificates->timer_opened)
        (void)uv_timer_start(&certificates->timer, check_due, CERTIFICATES_CHECK_MS,
                             CERTIFICATES_CHECK_MS);
}

void certificates_unwatch(struct certificates *certificates)
{
    if (certificates->timer_opened)
        uv_close((uv_handle_t *)&certificates->timer, NULL);
    certificates->timer_opened = false;
}

void certificates_done(struct certificates *certificates)
{
    for (uint32_t i = 0; i < certificates->count; i++) {
        tls_context_free(certificates->contexts[i]);
        certificates->contexts[i] = NULL;
    }
}
