/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the nodes' notes about authorizer.class.name, and compares them. */
#include "handle/security/enforcement.h"

#include "catalog/agreement.h"
#include "catalog/roles.h"
#include "handle/cluster/cluster_view.h"
#include "handle/security/access.h"

#include <stdio.h>

/* ---- notes ---- */

/* Bits of the feature's level. */
enum { NOTE_STANCE = 7, NOTE_LOGINS = 8, NOTE_FIRST = 16 };

static struct slice note_name(int32_t node_id, char name[ENFORCEMENT_NAME_BYTES])
{
    (void)snprintf(name, ENFORCEMENT_NAME_BYTES, "topicfs.access.%d", (int)node_id);
    return slice_of(name);
}

struct enforcement_note enforcement_note_of(const struct catalog *catalog, int32_t node_id)
{
    char name[ENFORCEMENT_NAME_BYTES];
    int16_t level = catalog_feature_level(catalog, note_name(node_id, name));
    int stance = level & NOTE_STANCE;
    /* A stance of a later release opens nothing. */
    return (struct enforcement_note){
        .stance = stance > ENFORCEMENT_OFF ? ENFORCEMENT_ON : (enum enforcement_stance)stance,
        .has_logins = (level & NOTE_LOGINS) != 0,
        .is_first = (level & NOTE_FIRST) != 0};
}

struct catalog_command enforcement_note_command(int32_t node_id, struct enforcement_note note,
                                                char name[ENFORCEMENT_NAME_BYTES])
{
    int level =
        (int)note.stance | (note.has_logins ? NOTE_LOGINS : 0) | (note.is_first ? NOTE_FIRST : 0);
    return (struct catalog_command){.kind = CATALOG_FEATURE_SET,
                                    .feature = note_name(node_id, name),
                                    .feature_level = (int16_t)level};
}

enum enforcement_stance enforcement_configured(const struct config_set *config)
{
    const char *value = config_set_get(config, "authorizer.class.name");
    if (value == NULL)
        return ENFORCEMENT_UNSET;
    return value[0] != '\0' ? ENFORCEMENT_ON : ENFORCEMENT_OFF;
}

/* ---- a new cluster ---- */

bool enforcement_is_default(const struct catalog *catalog)
{
    return catalog_feature_level(catalog, slice_of(ACCESS_DEFAULT_FEATURE)) > 0;
}

bool enforcement_node_has_run(const struct catalog *catalog, int32_t node_id)
{
    const struct catalog_node *node = catalog_node_find(catalog, node_id);
    return node != NULL && agreement_node_has_run(node);
}

static void user_note(void *is_found, struct slice name, const struct config_set *credentials)
{
    (void)name;
    (void)credentials;
    *(bool *)is_found = true;
}

bool enforcement_cluster_is_unused(const struct catalog *catalog)
{
    bool is_used = agreement_has_topics(catalog);
    catalog_resource_first(catalog, CATALOG_RESOURCE_USER, 1, user_note, &is_used);
    return !is_used;
}

/* ---- a node without the key ---- */

int32_t enforcement_reported(const struct broker *broker, int32_t node_id)
{
    struct cluster_node_report report = {.naming = broker->naming};
    if (node_id != broker->node_id &&
        (broker->cluster_view == NULL ||
         !cluster_view_reported(broker->cluster_view, node_id, &report)))
        return NAMING_UNKNOWN;
    return report.naming.digests[NAMING_AUTHORIZER];
}

bool enforcement_is_kept(enum enforcement_stance stance)
{
    return stance == ENFORCEMENT_ON || stance == ENFORCEMENT_HELD;
}

static bool holds(const struct broker *broker, struct enforcement_note own, bool is_new,
                  int32_t node_id)
{
    const struct catalog *catalog = broker->catalog;
    struct enforcement_note note = enforcement_note_of(catalog, node_id);
    int32_t reported = enforcement_reported(broker, node_id);
    bool enforces = enforcement_is_kept(note.stance), is_broker = roles_is_broker(catalog, node_id);
    bool lacks_note = note.stance == ENFORCEMENT_UNKNOWN && is_broker;
    /* After an upgrade that stopped all nodes, a silent broker without a note may have the key. */
    if (own.stance == ENFORCEMENT_OFF)
        return enforces || (lacks_note && reported != NAMING_OFF);
    if (!is_broker)
        return false;
    /* The file of a separate controller seldom has the key, but its mount reaches every topic. */
    if (is_new || !roles_is_broker(catalog, broker->node_id))
        return enforces || (lacks_note && reported == NAMING_ON);
    return note.stance == ENFORCEMENT_ON && note.is_first;
}

int32_t enforcement_holder(const struct broker *broker, bool is_new)
{
    struct enforcement_note own = enforcement_note_of(broker->catalog, broker->node_id);
    catalog_for_nodes(node, broker->catalog)
        if (node->id != broker->node_id && holds(broker, own, is_new, node->id))
            return node->id;
    return -1;
}

bool enforcement_is_due(const struct broker *broker, bool is_new)
{
    return enforcement_is_default(broker->catalog) ||
           enforcement_is_kept(enforcement_note_of(broker->catalog, broker->node_id).stance) ||
           enforcement_holder(broker, is_new) >= 0;
}

bool enforcement_is_declined(const struct broker *broker)
{
    const struct catalog *catalog = broker->catalog;
    bool has_open = false, has_closed = false;
    catalog_for_nodes(node, catalog) {
        enum enforcement_stance stance = enforcement_note_of(catalog, node->id).stance;
        if (node->id == broker->node_id || !roles_is_broker(catalog, node->id))
            continue;
        has_open |= stance == ENFORCEMENT_OFF;
        has_closed |= enforcement_is_kept(stance);
    }
    return has_open && !has_closed;
}

bool enforcement_is_on(const struct broker *broker)
{
    enum enforcement_stance configured = enforcement_configured(broker->static_config);
    if (configured != ENFORCEMENT_UNSET)
        return configured == ENFORCEMENT_ON;
    enum enforcement_stance stored = enforcement_note_of(broker->catalog, broker->node_id).stance;
    if (enforcement_is_default(broker->catalog) || stored == ENFORCEMENT_HELD)
        return true;
    /* A node without a majority could not store a new note, and the others' notes may be old. */
    return broker->only_reads &&
           (stored == ENFORCEMENT_ON || enforcement_holder(broker, false) >= 0);
}
