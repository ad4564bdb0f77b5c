/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the users of topicfs.scram.credentials with those of the catalog. The stored password
 * wins, because it may have replaced a leaked one. */
#include "daemon/shadowed_passwords.h"

#include "base/report.h"
#include "base/typed_text.h"
#include "secure/credential.h"

#include <stdio.h>

static void user_report(struct slice user)
{
    char shown[100], subject[sizeof shown + 10];
    (void)snprintf(subject, sizeof subject, "user=\"%s\"",
                   report_escape(user.data, user.size, shown, sizeof shown));
    report(REPORT_WARNING, "password_shadowed", subject,
           "reason=\"the password in .users counts\" lost=\"any change of this user in "
           "KAFKA_CLIENT_PASSWORDS or the chart's Secret\" do=\"to use that password, run topicfs "
           "files rmdir .users/%s\"",
           shown);
}

/* Checks the user `only`, or all users if that is null. */
static void users_check(const struct shadowed_passwords *passwords, struct slice only)
{
    const struct settings *settings = passwords->settings;
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        const char *list = config_listener_value(settings->config, settings->listeners[i].name,
                                                 "topicfs.scram.credentials");
        if (list == NULL || !listener_protocol_has_sasl(settings->listeners[i].protocol))
            continue;
        struct typed_text reader = typed_text_start(slice_of(list), TYPED_SETTINGS);
        for (struct slice line; typed_text_next(&reader, &line);) {
            enum sasl_mechanism mechanism;
            if (!sasl_mechanism_find(typed_word(&line), &mechanism))
                continue;
            struct slice user = typed_word(&line);
            if ((slice_is_null(only) || slice_equals(user, only)) &&
                config_set_get(
                    catalog_resource_config(passwords->catalog, CATALOG_RESOURCE_USER, user),
                    sasl_mechanism_name(mechanism)) != NULL)
                user_report(user); /* report() leaves out the repetitions. */
        }
    }
}

static void config_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                           struct slice name)
{
    if (resource == CATALOG_RESOURCE_USER)
        users_check(container_of(watcher, struct shadowed_passwords, watcher), name);
}

void shadowed_passwords_watch(struct shadowed_passwords *passwords, const struct settings *settings,
                              struct catalog *catalog)
{
    *passwords = (struct shadowed_passwords){
        .catalog = catalog, .settings = settings, .watcher.config_changed = config_changed};
    catalog_watch(catalog, &passwords->watcher);
    users_check(passwords, SLICE_NULL);
}

void shadowed_passwords_unwatch(struct shadowed_passwords *passwords)
{
    if (passwords->catalog != NULL)
        catalog_unwatch(passwords->catalog, &passwords->watcher);
    passwords->catalog = NULL;
}
