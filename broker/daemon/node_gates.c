/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the node's keys for the other nodes. If its file leaves out a key that guards a
 * listener or the mount, the node runs with the agreed value. node_access.c starts it again for
 * that. */
#include "daemon/node.h"

#include "base/report.h"
#include "catalog/agreement.h"
#include "catalog/roles.h"
#include "config/config_compare.h"
#include "secure/credential.h"

#include <ctype.h>
#include <stdio.h>

enum { DIGEST_BYTES = 8 };

/* ---- the node's note ---- */

struct description {
    const struct uuid *cluster_id;
    struct config_set *values;
    struct text holds;
    enum error error;
};

static void entry_add(struct description *description, const char *key, const char *value)
{
    if (description->error == ERROR_NONE)
        description->error = config_set_put_agreed(description->values, CONFIG_DATA, key, value);
}

/* Guessing from the digest costs as much as from a user's password in the same metadata. */
static void secret_add(struct description *description, const char *key, const char *value)
{
    struct credential credential = {.mechanism = SASL_SCRAM_SHA_256,
                                    .iterations = CREDENTIAL_ITERATIONS,
                                    .salt_size = sizeof *description->cluster_id};
    uint8_t salted[CREDENTIAL_HASH_BYTES_MAX] = {0};
    char digest[2 * DIGEST_BYTES + 1];
    memcpy(credential.salt, description->cluster_id, credential.salt_size);
    if (description->error == ERROR_NONE)
        description->error = credential_salt_password(&credential, slice_of(value), salted);
    for (size_t i = 0; i < DIGEST_BYTES; i++)
        (void)snprintf(digest + 2 * i, 3, "%02x", salted[i]);
    entry_add(description, key, digest);
}

static void key_describe(void *context, const char *key, const char *value)
{
    const struct config_row *row = config_node_row(key);
    if (row == NULL || row->reach == CONFIG_REACH_OWN)
        return;
    if (row->sensitive)
        secret_add(context, key, value);
    else
        entry_add(context, key, value);
}

static void hold_describe(void *context, const char *key, const char *value)
{
    struct description *description = context;
    (void)value;
    text_add(&description->holds, "%s%s", description->holds.size > 0 ? "," : "", key);
}

static void list_add(struct description *description, const char *key, struct text *list)
{
    if (list->failed)
        description->error = ERROR_OUT_OF_MEMORY;
    else if (list->size > 0)
        entry_add(description, key, list->bytes);
    text_done(list);
}

static void listeners_describe(struct description *description, const struct settings *settings)
{
    struct text names = {0};
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        const struct endpoint *listener = &settings->listeners[i];
        text_add(&names, "%s%s", i > 0 ? "," : "", listener->name);
        if (listener_protocol_has_tls(listener->protocol))
            entry_add(description, AGREEMENT_TLS, "true");
        if (listener_protocol_has_sasl(listener->protocol))
            entry_add(description, AGREEMENT_SASL, "true");
    }
    for (size_t i = 0; i < names.size; i++)
        names.bytes[i] = (char)tolower((unsigned char)names.bytes[i]);
    list_add(description, AGREEMENT_LISTENERS, &names);
}

enum error node_gates_describe(struct node *node)
{
    struct node_gates *gates = node->gates;
    struct description description = {
        .cluster_id = &log_directory_identity(node->data.directory)->cluster_id};
    if (gates->file->cluster.node_count == 0)
        return ERROR_NONE;
    description.values = config_set_new();
    config_set_each(gates->file->config, key_describe, &description);
    listeners_describe(&description, gates->file);
    if (gates->file->mount_point != NULL)
        entry_add(&description, AGREEMENT_MOUNT, "true");
    config_set_each(gates->held, hold_describe, &description);
    list_add(&description, AGREEMENT_HOLDS, &description.holds);
    config_set_free(gates->described);
    gates->described = description.values;
    return description.error;
}

/* ---- the held values ---- */

enum error node_gates_compare(struct node *node, bool *ret_are_right)
{
    struct node_gates *gates = node->gates;
    struct config_set *agreed = NULL, *wanted = NULL;
    *ret_are_right = true;
    if (gates->described == NULL || (gates->file->cluster.roles & ROLES_CONTROLLER_ONLY) != 0)
        return ERROR_NONE;
    enum error error = agreement_note_read(node->core.broker.catalog,
                                           catalog_cluster_note(AGREEMENT_NOTE), &agreed);
    if (error == ERROR_NONE)
        wanted = config_set_new();
    if (error == ERROR_NONE)
        error = agreement_gates(agreed, gates->described, wanted);
    config_set_free(agreed);
    if (error != ERROR_NONE) {
        config_set_free(wanted);
        return error;
    }
    *ret_are_right = config_set_equals(wanted, gates->held);
    config_set_free(gates->wanted);
    gates->wanted = wanted;
    return ERROR_NONE;
}

static void hold_report(void *context, const char *key, const char *value)
{
    (void)context;
    (void)value;
    report(REPORT_NOTICE, "setting_kept", key,
           "reason=\"this node lacks a key that the other nodes have\" do=\"set it here, or remove "
           "it from every node\"");
}

enum error node_gates_apply(struct node *node)
{
    struct node_gates *gates = node->gates;
    if (gates->wanted == NULL)
        return ERROR_NONE;
    config_set_free(gates->held);
    config_set_free(gates->settings.config);
    gates->held = gates->wanted;
    gates->wanted = NULL;
    gates->settings = *gates->file;
    gates->settings.config = NULL;
    node->settings = gates->file;
    if (config_set_count(gates->held) == 0)
        return ERROR_NONE;
    gates->settings.config = config_set_new();
    enum error error = config_set_merge(gates->settings.config, gates->file->config);
    if (error == ERROR_NONE)
        error = config_set_merge(gates->settings.config, gates->held);
    if (error == ERROR_NONE)
        node->settings = &gates->settings;
    config_set_each(gates->held, hold_report, NULL);
    return error;
}

void node_gates_blame(struct node *node)
{
    struct description description = {0};
    char cause[sizeof node->failure.where];
    config_set_each(node->gates->held, hold_describe, &description);
    if (description.holds.size > 0 && node->failure.code == ERROR_INVALID_CONFIG) {
        (void)snprintf(cause, sizeof cause, "%s", node->failure.where);
        node->failure = (struct failure){0};
        (void)failure_because(&node->failure, ERROR_INVALID_CONFIG,
                              "the other nodes have %s: set that here too, or give it another "
                              "value on purpose. With their value, %s",
                              description.holds.bytes, cause);
    }
    text_done(&description.holds);
}

void node_gates_done(struct node_gates *gates)
{
    config_set_free(gates->described);
    config_set_free(gates->held);
    config_set_free(gates->wanted);
    config_set_free(gates->settings.config);
}
