/* SPDX-License-Identifier: Apache-2.0 */
/* `quota` limits all clients of a user together, and `client-quotas/ID` those with one client id.
 */
#include "fs/kinds/quotas.h"

#include "base/typed_text.h"
#include "fs/formats/name.h"
#include "fs/kinds/values/small_file.h"
#include "handle/security/quota_entity.h"
#include "wire/api_alter_client_quotas.h"

#include <stdlib.h>

static struct quota_entity entity_of(const struct inode *file)
{
    bool has_id = file->parent->class == &client_quotas_class;
    return (struct quota_entity){
        .has = {[QUOTA_USER] = true, [QUOTA_CLIENT_ID] = has_id},
        .names = {[QUOTA_USER] = inode_name(has_id ? file->parent->parent : file->parent),
                  [QUOTA_CLIENT_ID] = has_id ? inode_name(file) : SLICE_NULL},
    };
}

/* One line, as kafka-configs takes it: "producer_byte_rate=1048576,request_percentage=50". */
static void quota_render(struct node_op *op)
{
    struct quota_entity entity = entity_of(op->op.inode);
    char name[QUOTA_ENTITY_BYTES];
    const struct config_set *kept =
        !quota_name_is_valid(entity.names[QUOTA_USER])
            ? NULL
            : catalog_resource_config(op->op.tree->broker->catalog, CATALOG_RESOURCE_QUOTA,
                                      quota_entity_format(&entity, name));
    const char *between = "";
    for (int i = 0; i < QUOTA_KEYS; i++) {
        const char *value = config_set_get(kept, quota_keys[i].name);
        if (value == NULL)
            continue;
        text_add(&op->text, "%s%s=%s", between, quota_keys[i].name, value);
        between = ",";
    }
    text_add(&op->text, "\n");
    node_op_done(op, ERROR_NONE);
}

/* "KEY=NUMBER" */
static bool quota_parse(struct slice text, struct alter_client_quotas_request_op_data *ret_change)
{
    const uint8_t *sign = text.size == 0 ? NULL : memchr(text.data, '=', text.size);
    if (sign == NULL)
        return false;
    char *end;
    ret_change->key = typed_trim(slice_from(text.data, (size_t)(sign - text.data)));
    ret_change->value = strtod((const char *)sign + 1, &end);
    return end != (const char *)sign + 1 && end == (const char *)text.data + text.size;
}

/* What is set, and that the other keys are not. False: the line is wrong. */
static bool quota_changes(const char *line, struct alter_client_quotas_request_op_data *changes,
                          uint32_t *ret_count)
{
    struct slice one;
    uint32_t count = 0;
    bool is_set[QUOTA_KEYS + 1] = {false};
    while (config_list_next(&line, &one)) {
        if (count == QUOTA_KEYS || !quota_parse(one, &changes[count]))
            return false;
        is_set[quota_key_find(changes[count++].key)] = true;
    }
    for (int i = 0; i < QUOTA_KEYS; i++)
        if (!is_set[i] && !quota_keys[i].of_address)
            changes[count++] = (struct alter_client_quotas_request_op_data){
                .key = slice_of(quota_keys[i].name), .remove = true};
    *ret_count = count;
    return true;
}

static void quota_store_await(struct node_op *op)
{
    struct alter_client_quotas_request_op_data changes[2 * QUOTA_KEYS] = {0};
    struct alter_client_quotas_request_entity_data parts[QUOTA_PARTS];
    struct alter_client_quotas_request_entry_data entry = {.entity = parts, .ops = changes};
    struct quota_entity entity = entity_of(op->op.inode);
    for (enum quota_part part = 0; part < QUOTA_PARTS; part++)
        if (entity.has[part])
            parts[entry.entity_count++] = (struct alter_client_quotas_request_entity_data){
                .entity_type = slice_of(quota_part_name(part)), .entity_name = entity.names[part]};
    if (!quota_changes(op->input_text.bytes, changes, &entry.ops_count)) {
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "a quota is KEY=NUMBER, several with commas: producer_byte_rate=1048576");
        return;
    }
    struct alter_client_quotas_request *body = node_op_request(op, API_ALTER_CLIENT_QUOTAS, 1);
    body->entries = &entry;
    body->entries_count = 1;
    body->validate_only = op->only_checks;
    const struct alter_client_quotas_response *response = node_op_response_await(op);
    if (response == NULL)
        return;
    if (response->entries_count != 1)
        node_op_done(op, ERROR_UNKNOWN_SERVER);
    else if (!node_op_refused(op, response->entries[0].error_code,
                              response->entries[0].error_message))
        node_op_done(op, ERROR_NONE);
}

const struct inode_class user_quota_class = {
    .name = "user-quota",
    .mode = S_IFREG | 0600,
    .file = &value_file_ops,
    .render = quota_render,
    .needs_controller = true,
    .store_await = quota_store_await,
};

/* ---- .users/USER/client-quotas/ ---- */

static const struct inode_class client_quota_class = {
    .name = "client-quota",
    .mode = S_IFREG | 0600,
    .file = &value_file_ops,
    .render = quota_render,
    .needs_controller = true,
    .store_await = quota_store_await,
};

/* Every client id is there by name, so that it can be given a quota. */
static void client_quotas_lookup(struct node_op *op)
{
    char id[FILE_NAME_BYTES_MAX + 1];
    size_t size;
    if (!name_to_group(op->name, id, &size) || !quota_name_is_valid(slice_from(id, size))) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    struct inode_key key = {&client_quota_class,  op->op.inode, NULL, -1,
                            slice_from(id, size), op->name};
    node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

static void client_id_add(void *context, struct slice name, const struct config_set *kept)
{
    (void)kept;
    struct node_op *op = context;
    struct quota_entity entity;
    char file_name[FILE_NAME_BYTES_MAX + 1];
    if (quota_entity_parse(name, &entity) && entity.names[QUOTA_CLIENT_ID].size > 0 &&
        slice_equals(entity.names[QUOTA_USER], inode_name(op->op.inode->parent)) &&
        name_of_group(entity.names[QUOTA_CLIENT_ID], file_name))
        listing_add(&op->listing, false, file_name);
}

static void client_quotas_list(struct node_op *op)
{
    catalog_resource_each(op->op.tree->broker->catalog, CATALOG_RESOURCE_QUOTA, client_id_add, op);
    node_op_done(op, ERROR_NONE);
}

static void client_quota_remove(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED, "to lift a quota, write an empty line to its file");
}

const struct inode_class client_quotas_class = {
    .name = "client-quotas",
    .mode = S_IFDIR | 0700,
    .lookup = client_quotas_lookup,
    .list = client_quotas_list,
    .remove_file = client_quota_remove,
};
