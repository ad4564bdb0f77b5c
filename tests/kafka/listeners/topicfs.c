/* SPDX-License-Identifier: Apache-2.0 */
/* The listeners of a new node with the settings in the fields, a KEY=VALUE each. */
#include "config/node/settings.h"
#include "kafka/answers.h"

#include "base/assertion.h"

#include <string.h>
#include <unistd.h>

enum { FIELDS_MAX = 16 };

static void add_listener(const struct endpoint *listener, const struct endpoint *told,
                         struct text *out)
{
    static const char *const protocols[] = {
        [LISTENER_PLAINTEXT] = "PLAINTEXT",
        [LISTENER_SSL] = "SSL",
        [LISTENER_SASL_PLAINTEXT] = "SASL_PLAINTEXT",
        [LISTENER_SASL_SSL] = "SASL_SSL",
    };
    char machine[ENDPOINT_HOST_BYTES] = "";
    int status = gethostname(machine, sizeof machine - 1);
    ASSERT(status == 0);
    text_add(out, "%s %s <%s>:%u told <%s>:%u\n", listener->name, protocols[listener->protocol],
             listener->host, listener->port, strcmp(told->host, machine) == 0 ? "" : told->host,
             told->port);
}

void answer(const struct slice *fields, size_t count, struct text *out)
{
    /* Without topicfs.insecure a listener that has no host is moved to loopback. */
    char insecure[] = "topicfs.insecure=true", directory[] = "log.dirs=/nonexistent";
    char *overrides[FIELDS_MAX + 2] = {insecure, directory};
    ASSERT(count <= FIELDS_MAX);
    for (size_t i = 0; i < count; i++)
        overrides[i + 2] = (char *)fields[i].data;
    struct options options = {
        .no_mount = true, .overrides = overrides, .override_count = count + 2};
    struct settings settings;
    if (settings_load(&options, &settings, NULL) != ERROR_NONE) {
        text_add(out, "refused");
        return;
    }
    for (uint32_t i = 0; i < settings.listener_count; i++)
        add_listener(&settings.listeners[i], &settings.advertised[i], out);
    text_add(out, "nodes %s", settings.listeners[settings.node_listener].name);
    settings_done(&settings);
}
