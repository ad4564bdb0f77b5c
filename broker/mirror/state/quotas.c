/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the copied quotas equal to the source's. Beside a copied quota KEY stands "mirrored.KEY",
 * with the value and the mirror's mark. A quota that the operator changes no longer agrees with
 * that, and is his own from then on. Going back is the exception: see revoked.c. */
#include "mirror/state/security.h"

#include "handle/security/quota_entity.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { RECEIPT_BYTES = 256 };

struct wanted_quotas {
    struct slice entity;
    double values[QUOTA_KEYS]; /* 0: none. */
};

struct quota_copy {
    struct pass_run *run;
    struct wanted_quotas *wanted;
    uint32_t count;
};

static int by_entity(const void *a, const void *b)
{
    return slice_compare(((const struct wanted_quotas *)a)->entity,
                         ((const struct wanted_quotas *)b)->entity);
}

static void quota_set(struct pass_run *run, struct slice entity, const char *key, double wanted)
{
    const struct security_work *work = run->work;
    const struct config_set *kept =
        catalog_resource_config(run->local->catalog, CATALOG_RESOURCE_QUOTA, entity);
    char receipt_key[QUOTA_RECEIPT_KEY_BYTES], receipt[RECEIPT_BYTES], value[QUOTA_VALUE_BYTES];
    (void)snprintf(receipt_key, sizeof receipt_key, QUOTA_RECEIPT_PREFIX "%s", key);
    const char *present = config_set_get(kept, key), *held = config_set_get(kept, receipt_key);
    uint64_t id = ledger_id(CATALOG_RESOURCE_QUOTA, entity, slice_of(key));
    bool must_follow = pass_source_has_changed(work, id);
    if (wanted == 0 && held == NULL && !must_follow)
        return;
    quota_value_format(wanted, value);
    if (wanted > 0 && pass_was_removed_here(work, id) != 0) {
        pass_tell(run, PASS_REMARK, "%s of %.*s was removed here; the source still has the old %s",
                  key, SLICE_PRINT(entity), value);
        return;
    }
    if (present != NULL && strcmp(present, value) == 0) {
        pass_listed_note(run->work, id);
        run->pass->count++;
        return;
    }
    if (present != NULL && !must_follow) {
        (void)snprintf(receipt, sizeof receipt, "%s %s", present, work->mark);
        if (held == NULL || strcmp(held, receipt) != 0) {
            if (wanted > 0)
                pass_tell(run, PASS_REMARK, "%.*s keeps its local %s=%s; the source has %s",
                          SLICE_PRINT(entity), key, present, value);
            return;
        }
    }
    struct catalog_pair pairs[] = {{.key = slice_of(key)}, {.key = slice_of(receipt_key)}};
    if (wanted > 0) {
        (void)snprintf(receipt, sizeof receipt, "%s %s", value, work->mark);
        pairs[0].value = slice_of(value);
        pairs[1].value = slice_of(receipt);
        run->pass->count++;
    }
    pass_configure(run, CATALOG_RESOURCE_QUOTA, entity, pairs, 2);
}

static void entity_set(struct pass_run *run, const struct wanted_quotas *wanted)
{
    for (int key = 0; key < QUOTA_KEYS; key++)
        quota_set(run, wanted->entity, quota_keys[key].name, wanted->values[key]);
}

static void entity_revoke(void *context, struct slice name, const struct config_set *kept)
{
    const struct quota_copy *copy = context;
    struct wanted_quotas none = {.entity = name};
    (void)kept;
    if (bsearch(&none, copy->wanted, copy->count, sizeof none, by_entity) == NULL)
        entity_set(copy->run, &none);
}

static void entity_want(struct quota_copy *copy,
                        const struct describe_client_quotas_response_entry_data *told)
{
    struct quota_entity entity = {0};
    char text[QUOTA_ENTITY_BYTES];
    for (uint32_t i = 0; i < told->entity_count; i++) {
        struct slice type = told->entity[i].entity_type, name = told->entity[i].entity_name;
        enum quota_part part = quota_part_find(type);
        if (part == QUOTA_PARTS || (part == QUOTA_IP && told->entity_count > 1) ||
            (!slice_is_null(name) && !quota_name_is_valid(name))) {
            doubt_add(&copy->run->pass->doubts, "quotas",
                      "topicfs cannot hold the quotas of %.*s=%.*s", SLICE_PRINT(type),
                      SLICE_PRINT(name));
            return;
        }
        entity.has[part] = true;
        entity.names[part] = name;
    }
    struct wanted_quotas *wanted = &copy->wanted[copy->count++];
    wanted->entity = pass_copy(copy->run, quota_entity_format(&entity, text));
    for (uint32_t i = 0; i < told->values_count; i++) {
        enum quota_key key = quota_key_find(told->values[i].key);
        double value = told->values[i].value;
        if (key != QUOTA_KEYS && quota_keys[key].of_address == entity.has[QUOTA_IP] && value > 0 &&
            !isinf(value) && (quota_keys[key].most == 0 || value <= quota_keys[key].most))
            wanted->values[key] = value;
        else
            doubt_add(&copy->run->pass->doubts, "quotas",
                      "topicfs cannot hold the quota %.*s=%g of %.*s",
                      SLICE_PRINT(told->values[i].key), value, SLICE_PRINT(wanted->entity));
    }
}

void pass_quotas_copy(struct pass_run *run, const struct describe_client_quotas_response *response)
{
    struct quota_copy copy = {
        .run = run,
        .wanted = pass_array(run, &run->arena, response->entries_count, sizeof *copy.wanted)};
    if (copy.wanted == NULL)
        return;
    for (uint32_t i = 0; i < response->entries_count; i++)
        if (response->entries[i].entity_count > 0)
            entity_want(&copy, &response->entries[i]);
    if (pass_is_over(run))
        return;
    qsort(copy.wanted, copy.count, sizeof *copy.wanted, by_entity);
    for (uint32_t i = 0; i < copy.count; i++)
        entity_set(run, &copy.wanted[i]);
    catalog_resource_each(run->local->catalog, CATALOG_RESOURCE_QUOTA, entity_revoke, &copy);
}
