/* SPDX-License-Identifier: Apache-2.0 */
/* Turns Kafka's access rules, SCRAM credentials and quotas into the catalog's text. */
#include "daemon/takeover/plan.h"
#include "handle/security/access.h"
#include "handle/security/quota_entity.h"
#include "secure/address_range.h"
#include "secure/credential.h"
#include "wire/kraft_records.h"
#include "wire/reader.h"

#include <math.h>
#include <stdio.h>

/* The principal of the rules that stand in for lost ones. */
#define LOST_RULES_PRINCIPAL "User:rules-lost-in-takeover"

/* ---- access rules ---- */

static bool rule_add(struct takeover *takeover, const struct acl_pattern *pattern,
                     const struct acl_rule *rule, const char *value)
{
    char pattern_text[ACL_TEXT_BYTES];
    char rule_text[ACL_TEXT_BYTES];
    if (!acl_pattern_format(pattern, pattern_text) || !acl_rule_format(rule, rule_text))
        return false;
    plan_add_pair(takeover, CATALOG_RESOURCE_ACL, slice_of(pattern_text), rule_text, value);
    return true;
}

static void rule_plan(struct takeover *takeover, const struct kraft_image *image,
                      const struct access_control_entry_record *record)
{
    struct acl_pattern pattern = {(enum acl_resource)record->resource_type,
                                  (enum acl_pattern_type)record->pattern_type,
                                  record->resource_name};
    struct acl_rule rule = {(enum acl_permission)record->permission_type,
                            (enum acl_operation)record->operation, record->host, record->principal};
    bool range_holds =
        acl_rule_allows_range(&rule) && image->metadata_version >= ADDRESS_RANGE_METADATA_VERSION;
    if (rule_add(takeover, &pattern, &rule, range_holds ? ACL_RANGE_HOLDS : ""))
        takeover->rule_count++;
    else
        doubt_add(
            &takeover->doubts, TAKEOVER_RULES,
            "an access rule that %s %.*s on %.*s is lost: it is too long, or of an unknown kind",
            rule.permission == ACL_ALLOW ? "allows" : "denies", SLICE_PRINT(rule.principal),
            SLICE_PRINT(pattern.name));
}

/* allow.everyone.if.no.acl.found would open all that the lost rules protected. With a rule on every
 * resource it opens nothing, and the operator's new rules work at once. */
static void resources_close(struct takeover *takeover)
{
    const struct acl_rule rule = {ACL_DENY, ACL_ALL, slice_of("*"), slice_of(LOST_RULES_PRINCIPAL)};
    for (int resource = ACL_TOPIC; resource <= ACL_USER; resource++) {
        struct acl_pattern pattern = {(enum acl_resource)resource, ACL_LITERAL,
                                      slice_of(resource == ACL_CLUSTER ? ACL_CLUSTER_NAME : "*")};
        (void)rule_add(takeover, &pattern, &rule, "");
    }
    plan_note(takeover, "allow.everyone.if.no.acl.found has no effect until you remove the access "
                        "rules of " LOST_RULES_PRINCIPAL);
}

static void authorizer_judge(struct takeover *takeover)
{
    const struct config_set *config = takeover->source.config;
    if (takeover->lacks_metadata && config_node_boolean(config, "allow.everyone.if.no.acl.found"))
        resources_close(takeover);
    if (takeover->rule_count == 0)
        return;
    if (!access_is_configured(config))
        doubt_add(&takeover->doubts, TAKEOVER_RULES,
                  "Kafka has %u access rules, and this node would not enforce them: set "
                  "authorizer.class.name",
                  takeover->rule_count);
    else if (config_node_value(config, "authorizer.class.name", NULL)[0] == '\0')
        plan_note(takeover,
                  "%u access rules are kept, but not enforced: authorizer.class.name is empty",
                  takeover->rule_count);
}

/* ---- users ---- */

static bool credential_is_sound(const struct user_scram_credential_record *record)
{
    if (record->mechanism != SASL_SCRAM_SHA_256 && record->mechanism != SASL_SCRAM_SHA_512)
        return false;
    size_t size = credential_hash_bytes((enum sasl_mechanism)record->mechanism);
    return record->name.size > 0 && record->name.size <= USER_NAME_BYTES_MAX &&
           memchr(record->name.data, '\0', record->name.size) == NULL && record->salt.size > 0 &&
           record->salt.size <= CREDENTIAL_SALT_BYTES_MAX && record->stored_key.size == size &&
           record->server_key.size == size && record->iterations > 0 &&
           record->iterations <= CREDENTIAL_ITERATIONS_MAX;
}

static void credential_plan(struct takeover *takeover,
                            const struct user_scram_credential_record *record)
{
    char text[CREDENTIAL_TEXT_BYTES];
    if (!credential_is_sound(record)) {
        doubt_add(&takeover->doubts, TAKEOVER_USERS,
                  "user %.*s loses a password: its name, salt, mechanism or iterations are out of "
                  "bounds",
                  SLICE_PRINT(record->name));
        return;
    }
    struct credential credential = {.mechanism = (enum sasl_mechanism)record->mechanism,
                                    .iterations = record->iterations,
                                    .salt_size = record->salt.size};
    memcpy(credential.salt, record->salt.data, record->salt.size);
    memcpy(credential.stored_key, record->stored_key.data, record->stored_key.size);
    memcpy(credential.server_key, record->server_key.data, record->server_key.size);
    credential_format(&credential, text);
    plan_add_pair(takeover, CATALOG_RESOURCE_USER, record->name,
                  sasl_mechanism_name(credential.mechanism), text);
    takeover->credential_count++;
}

/* ---- quotas ---- */

/* Spells the address as the node spells those of its clients. Kafka also takes host names. */
static bool address_spell(struct slice *name, char text[ACL_ADDRESS_BYTES])
{
    const struct acl_rule rule = {.permission = ACL_ALLOW, .host = *name};
    if (!acl_rule_address(&rule, text))
        return false;
    *name = slice_of(text);
    return true;
}

/* False: a node has no such entity. */
static bool entity_format(const struct client_quota_record *record, char text[QUOTA_ENTITY_BYTES],
                          struct slice *ret_name, bool *ret_is_address)
{
    struct quota_entity entity = {.has = {false}};
    char address[ACL_ADDRESS_BYTES];
    for (uint32_t i = 0; i < record->entity_count; i++) {
        enum quota_part part = quota_part_find(record->entity[i].entity_type);
        struct slice name = record->entity[i].entity_name;
        if (part == QUOTA_PARTS || entity.has[part] ||
            (part == QUOTA_IP && record->entity_count > 1))
            return false;
        if (!slice_is_null(name) &&
            (!quota_name_is_valid(name) || (part == QUOTA_IP && !address_spell(&name, address))))
            return false;
        entity.has[part] = true;
        entity.names[part] = name;
    }
    *ret_name = quota_entity_format(&entity, text);
    *ret_is_address = entity.has[QUOTA_IP];
    return record->entity_count > 0;
}

static void quota_plan(struct takeover *takeover, const struct client_quota_record *record)
{
    char text[QUOTA_ENTITY_BYTES];
    char value[QUOTA_VALUE_BYTES];
    struct slice name = SLICE_EMPTY;
    bool is_address = false;
    enum quota_key key = quota_key_find(record->key);
    if (!entity_format(record, text, &name, &is_address) || key == QUOTA_KEYS ||
        quota_keys[key].of_address != is_address || !(record->value > 0) || isinf(record->value)) {
        name = record->entity_count > 0 ? record->entity[0].entity_name : SLICE_EMPTY;
        doubt_add(
            &takeover->doubts, TAKEOVER_QUOTAS,
            "the quota %.*s of \"%.*s\" is lost: topicfs does not take this name, key or value",
            SLICE_PRINT(record->key), SLICE_PRINT(name));
        return;
    }
    quota_value_format(record->value, value);
    plan_add_pair(takeover, CATALOG_RESOURCE_QUOTA, name, quota_keys[key].name, value);
    takeover->quota_count++;
}

/* ---- all of them ---- */

static enum error entry_plan(struct takeover *takeover, const struct kraft_entry *entry,
                             struct kraft_image *image)
{
    struct arena *arena = &image->arena;
    struct access_control_entry_record rule;
    struct user_scram_credential_record user;
    struct client_quota_record quota;
    struct delegation_token_record token;
    struct reader reader;
    reader_init(&reader, entry->body);
    if (entry->type == KRAFT_RULE &&
        access_control_entry_record_decode(&reader, 0, arena, &rule) == ERROR_NONE)
        rule_plan(takeover, image, &rule);
    if (entry->type == KRAFT_CREDENTIAL &&
        user_scram_credential_record_decode(&reader, 0, arena, &user) == ERROR_NONE)
        credential_plan(takeover, &user);
    if (entry->type == KRAFT_QUOTA &&
        client_quota_record_decode(&reader, 0, arena, &quota) == ERROR_NONE)
        quota_plan(takeover, &quota);
    if (entry->type == KRAFT_TOKEN &&
        delegation_token_record_decode(&reader, 0, arena, &token) == ERROR_NONE &&
        token.expiration_timestamp > takeover->source.wall_clock_ms)
        doubt_add(&takeover->doubts, TAKEOVER_TOKENS,
                  "a delegation token of %.*s stops working: topicfs has no such tokens",
                  SLICE_PRINT(token.owner));
    return reader.failure;
}

void plan_rights(struct takeover *takeover, struct kraft_image *image)
{
    for (const struct kraft_entry *entry = image->entries; entry != NULL; entry = entry->hh.next) {
        arena_reset(&image->arena);
        if (!plan_holds(takeover, entry_plan(takeover, entry, image)))
            return;
    }
    authorizer_judge(takeover);
}
