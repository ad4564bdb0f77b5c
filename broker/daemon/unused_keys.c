/* SPDX-License-Identifier: Apache-2.0 */
/* The warnings settings_without_effect and config_without_effect. */
#include "daemon/unused_keys.h"

#include "base/report.h"

#include <stdio.h>

enum { KEYS_BYTES = 320 };

/* The keys are the subject, so that the limit on repeated reports drops no line. */
static void keys_flush(char *keys)
{
    char subject[KEYS_BYTES + 8];
    if (keys[0] == '\0')
        return;
    (void)snprintf(subject, sizeof subject, "keys=\"%s\"", keys);
    report(REPORT_WARNING, "settings_without_effect", subject,
           "lost=nothing do=\"topicfs --help=config says why\"");
    keys[0] = '\0';
}

static void key_add(void *context, const char *key)
{
    char *keys = context;
    if (strlen(keys) + strlen(", ") + strlen(key) >= KEYS_BYTES)
        keys_flush(keys);
    size_t used = strlen(keys);
    (void)snprintf(keys + used, KEYS_BYTES - used, "%s%s", used == 0 ? "" : ", ", key);
}

void unused_keys_report_static(const struct settings *settings)
{
    char keys[KEYS_BYTES] = "";
    settings_without_effect(settings, key_add, keys);
    keys_flush(keys);
}

/* The resources that set one key. */
struct uses {
    const struct config_row *row;
    struct slice first;
    uint32_t count;
};

static void uses_report(const struct uses *uses)
{
    const struct config_row *row = uses->row;
    char name[TOPIC_NAME_BYTES_MAX + 1], subject[TOPIC_NAME_BYTES_MAX + 100], others[24] = "";
    const char *kind = row->scope == CONFIG_TOPIC   ? "topic"
                       : row->scope == CONFIG_GROUP ? "group"
                                                    : "node";
    (void)snprintf(subject, sizeof subject, "%s=%s key=%s", kind,
                   report_escape(uses->first.data, uses->first.size, name, sizeof name), row->key);
    if (uses->count > 1)
        (void)snprintf(others, sizeof others, "others=%u ", uses->count - 1);
    report(REPORT_WARNING, "config_without_effect", subject, "%slost=nothing why=\"%s\"", others,
           row->help);
}

void unused_key_report(const struct config_row *row, struct slice resource_name)
{
    uses_report(&(struct uses){row, resource_name, 1});
}

static void resource_count(void *context, struct slice name, const struct config_set *set)
{
    struct uses *uses = context;
    const char *value = config_set_get(set, uses->row->key), *usual = uses->row->default_text;
    if (value == NULL || (usual != NULL && strcmp(value, usual) == 0))
        return;
    if (uses->count++ == 0)
        uses->first = name;
}

void unused_keys_report_stored(const struct broker *broker)
{
    const struct catalog *catalog = broker->catalog;
    char own[16];
    (void)snprintf(own, sizeof own, "%d", broker->node_id);
    for (uint32_t i = 0; i < config_row_count; i++) {
        struct uses uses = {.row = &config_rows[i]};
        if (!uses.row->no_effect)
            continue;
        if (uses.row->scope == CONFIG_TOPIC) {
            catalog_for_topics(topic, catalog)
                resource_count(&uses, slice_of(topic->name), topic->config);
        } else if (uses.row->scope == CONFIG_GROUP) {
            catalog_resource_each(catalog, CATALOG_RESOURCE_GROUP, resource_count, &uses);
        } else {
            resource_count(&uses, slice_of(own), catalog_node_config(catalog, broker->node_id));
            resource_count(&uses, SLICE_EMPTY, catalog_node_config(catalog, -1));
        }
        if (uses.count > 0)
            uses_report(&uses);
    }
}
