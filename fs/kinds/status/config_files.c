/* SPDX-License-Identifier: Apache-2.0 */
/* Configuration as files: topic/.config/KEY (read, write; `default` puts the default back) and the
 * node's .config. */
#include "config/config_mistakes.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/status/status.h"
#include "fs/tree/calls.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"
#include "handle/cluster/reassignment.h"
#include "wire/api_incremental_alter_configs.h"

#include <stdlib.h>

enum {
    ALTER_CONFIGS_VERSION = 1,
    OPERATION_SET = 0, /* AlterConfigOp.OpType */
    OPERATION_DELETE = 1,
    PARTITIONS_MAX = 1000000,
};

/* ---- topic/.config/KEY ---- */

static bool key_exists(struct tree *tree, const struct inode *inode, const char *key)
{
    return tree_can(tree)->has_topic_key(inode_topic(tree, inode), key);
}

/* `then` runs only while the topic exists. */
static void topic_refresh(struct node_op *op, enum foreign_subject subject,
                          void (*then)(struct node_op *op))
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic == NULL)
        node_op_done(op, ERROR_STALE);
    else
        node_op_refresh(op, subject, slice_of(topic->name), REFRESH_LISTING_MS, then);
}

/* What the file of a key says, but for the line end. */
static const char *key_value(const struct tree *tree, const struct catalog_topic *topic,
                             const struct inode *inode)
{
    const char *value = config_set_get(topic->config, inode->name);
    if (value == NULL && config_find(CONFIG_TOPIC, inode->name) != NULL)
        value = config_topic_value(tree->broker->config, NULL, inode->name, NULL);
    return value == NULL ? "" : value;
}

static size_t key_size(struct tree *tree, const struct inode *inode)
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    return topic == NULL ? 0 : strlen(key_value(tree, topic, inode)) + 1;
}

static void key_show(struct node_op *op)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    text_add(&op->text, "%s\n", key_value(op->op.tree, topic, op->op.inode));
    node_op_done(op, ERROR_NONE);
}

static void key_render(struct node_op *op)
{
    topic_refresh(op, FOREIGN_TOPIC_CONFIG, key_show);
}

const struct incremental_alter_configs_response_alter_configs_resource_response *
configs_send_await(struct node_op *op,
                   struct incremental_alter_configs_request_alter_configs_resource *resource)
{
    struct incremental_alter_configs_request *body =
        node_op_request(op, API_INCREMENTAL_ALTER_CONFIGS, ALTER_CONFIGS_VERSION);
    body->resources = resource;
    body->resources_count = 1;
    body->validate_only = op->only_checks;
    const struct incremental_alter_configs_response *response = node_op_response_await(op);
    if (response == NULL)
        return NULL;
    if (response->responses_count == 1)
        return response->responses;
    node_op_done(op, ERROR_UNKNOWN_SERVER);
    return NULL;
}

bool configs_alter_await(struct node_op *op,
                         struct incremental_alter_configs_request_alter_configs_resource *resource)
{
    const struct incremental_alter_configs_response_alter_configs_resource_response *result =
        configs_send_await(op, resource);
    return result != NULL && !node_op_refused(op, result->error_code, result->error_message);
}

/* The word for the default; no key takes it as a value. Removing the file does not put it back:
 * rm -r on a topic, which is refused, would have reset its configuration on the way. What a key
 * without a value shows, an empty line, is no value when written back. */
static bool means_default(const struct config_row *row, struct slice input)
{
    return slice_equals_text(input, "default") || (input.size == 0 && row->default_text == NULL);
}

void config_key_store_await(struct node_op *op, const struct config_row *row, struct slice owner)
{
    char number[CONFIG_HUMAN_BYTES];
    struct incremental_alter_configs_request_alterable_config config = {
        .name = slice_of(row->key), .config_operation = OPERATION_DELETE};
    if (!means_default(row, op->input)) {
        /* People type "7d" and "10GB": Kafka's protocol takes plain numbers. */
        bool is_converted = config_from_human(row, op->input_text.bytes, number) == number;
        config.config_operation = OPERATION_SET;
        config.value = is_converted ? slice_of(number) : op->input;
    }
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type =
            row->scope == CONFIG_TOPIC ? CATALOG_RESOURCE_TOPIC : CATALOG_RESOURCE_GROUP,
        .resource_name = owner,
        .configs = &config,
        .configs_count = 1};
    if (configs_alter_await(op, &resource))
        node_op_done(op, ERROR_NONE);
}

/* The files show bare numbers, so a copy of one may bring any number. */
static bool unit_is_missing(const struct node_op *op, const struct config_row *row,
                            char ret_problem[CONFIG_DOUBT_BYTES])
{
    if (op->input.size == 0)
        return false;
    enum config_doubt doubt = config_retention_doubt(row, op->input_text.bytes, ret_problem);
    return doubt == CONFIG_DOUBT_MONTHS ||
           (doubt == CONFIG_DOUBT_BARE && !op->by_maker && !call_is_by_copier(op));
}

static void key_store_await(struct node_op *op)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (!node_op_copy_topic_name(op))
        return;
    /* A key that only the cluster knows is taken for a number, so that its name gives it units. */
    const struct config_row unknown = {
        .key = op->op.inode->name, .scope = CONFIG_TOPIC, .type = CONFIG_LONG};
    const struct config_row *row = config_find(CONFIG_TOPIC, op->op.inode->name);
    char problem[CONFIG_DOUBT_BYTES];
    bool is_same = slice_equals_text(op->input, key_value(op->op.tree, topic, op->op.inode));
    /* A copy that is put back has the defaults too: they stay the defaults. */
    if (op->by_maker && is_same)
        node_op_done(op, ERROR_NONE);
    else if (row != NULL && !is_same && unit_is_missing(op, row, problem))
        node_op_fail(op, ERROR_INVALID_CONFIG, "%s", problem);
    else
        config_key_store_await(op, row != NULL ? row : &unknown, slice_of(op->topic_name));
}

static const struct inode_class key_class = {
    .name = "topic-config",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .size = key_size,
    .render = key_render,
    .needs_controller = true,
    .store_await = key_store_await,
};

/* ---- topic/.config/partitions, replication.factor ---- */

static void partitions_show(struct node_op *op)
{
    text_add(&op->text, "%u\n", inode_topic(op->op.tree, op->op.inode)->partition_count);
    node_op_done(op, ERROR_NONE);
}

static void partitions_render(struct node_op *op)
{
    topic_refresh(op, FOREIGN_TOPIC, partitions_show);
}

/* A whole positive number, or -1. */
static int32_t input_count(const struct node_op *op)
{
    const char *text = op->input_text.bytes;
    char *end;
    if (text == NULL || *text < '0' || *text > '9')
        return -1;
    long count = strtol(text, &end, 10);
    return *end != '\0' || count < 1 || count > PARTITIONS_MAX ? -1 : (int32_t)count;
}

static void partitions_store_await(struct node_op *op)
{
    if (!node_op_copy_topic_name(op) ||
        !node_op_refresh_await(op, FOREIGN_TOPIC, slice_of(op->topic_name), REFRESH_LISTING_MS))
        return;
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    int32_t count = input_count(op);
    if (count < 0)
        node_op_fail(op, ERROR_INVALID_PARTITIONS, "not a number of partitions");
    else if ((uint32_t)count == topic->partition_count || topic_grow_await(op, count))
        node_op_done(op, ERROR_NONE);
}

static const struct inode_class partitions_class = {
    .name = "topic-partitions",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .render = partitions_render,
    .needs_controller = true,
    .store_await = partitions_store_await,
};

/* The smallest of its partitions', as it will be once replicas that are moved have come and gone: a
 * partition that was reassigned by hand may have its own. 0: the topic is gone. */
static uint32_t replica_count(struct node_op *op)
{
    const struct catalog *catalog = op->op.tree->broker->catalog;
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    uint32_t least = 0;
    for (uint32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        struct catalog_partition partition;
        if (!catalog_partition_find(catalog, topic, (int32_t)i, &partition))
            continue;
        uint32_t count = reassignment_target_count(&partition);
        if (least == 0 || count < least)
            least = count;
    }
    return least;
}

static void replicas_show(struct node_op *op)
{
    text_add(&op->text, "%u\n", replica_count(op));
    node_op_done(op, ERROR_NONE);
}

static void replicas_render(struct node_op *op)
{
    topic_refresh(op, FOREIGN_TOPIC, replicas_show);
}

static void replicas_store_await(struct node_op *op)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    int32_t count = input_count(op);
    if (topic == NULL) {
        node_op_done(op, ERROR_STALE);
        return;
    }
    if (count < 0) {
        node_op_fail(op, ERROR_INVALID_REPLICATION_FACTOR, "not a number of replicas");
        return;
    }
    tree_can(op->op.tree)
        ->replicas_change_await(op, slice_of(topic->name), replica_count(op), (uint32_t)count);
}

static const struct inode_class replicas_class = {
    .name = "topic-replicas",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .render = replicas_render,
    .needs_controller = true,
    .store_await = replicas_store_await,
};

/* ---- topic/.config/ ---- */

static const struct fixed_entry counts[] = {
    {"partitions", &partitions_class, false},
    {"replication.factor", &replicas_class, false},
    {NULL, NULL, false},
};

static struct inode *topic_config_entry(struct tree *tree, struct inode *directory,
                                        const char *name)
{
    if (key_exists(tree, directory, name))
        return inode_fixed(tree, directory, &key_class, name);
    return fixed_inode(tree, directory, counts, name);
}

static void key_find(struct node_op *op)
{
    if (!key_exists(op->op.tree, op->op.inode, op->name))
        node_op_done(op, ERROR_NOT_FOUND);
    else
        node_op_found(op, inode_fixed(op->op.tree, op->op.inode, &key_class, op->name));
}

static void topic_config_lookup(struct node_op *op)
{
    if (!fixed_lookup(op, counts))
        topic_refresh(op, FOREIGN_TOPIC_CONFIG, key_find);
}

static void key_list(void *context, const char *key, const char *value)
{
    struct node_op *op = context;
    (void)value;
    if (strcmp(key, counts[0].name) != 0 && strcmp(key, counts[1].name) != 0)
        listing_add(&op->listing, false, key);
}

static void keys_list(struct node_op *op)
{
    tree_can(op->op.tree)->topic_keys_each(inode_topic(op->op.tree, op->op.inode), key_list, op);
    fixed_list(op, counts);
    node_op_done(op, ERROR_NONE);
}

static void topic_config_list(struct node_op *op)
{
    if (call_is_by_rm(op)) {
        listing_add(&op->listing, false, counts[0].name);
        node_op_done(op, ERROR_NONE);
        return;
    }
    topic_refresh(op, FOREIGN_TOPIC_CONFIG, keys_list);
}

bool config_temporary_is_refused(struct node_op *op)
{
    /* No key is like sedAb12Cd, XXab12cd, 4913, .KEY.swp, #KEY# or KEY~. */
    const char *name = op->name;
    bool is_of_sed = strncmp(name, "sed", 3) == 0 && strlen(name) == strlen("sedXXXXXX");
    if (!is_of_sed && strncmp(name, "XX", 2) != 0 && strspn(name, ".#0123456789") == 0 &&
        strchr(name, '~') == NULL)
        return false;
    node_op_fail(op, ERROR_INVALID_CONFIG,
                 "sed -i and editors cannot make their temporary files here: change a setting with "
                 "echo VALUE > KEY");
    return true;
}

/* One that is there is made only by who made the topic (fs/tree/restore.h). A copy from a node has
 * keys that a foreign cluster lacks: they are taken while they hold their defaults. */
static void topic_config_make_file(struct node_op *op)
{
    if (fixed_lookup(op, counts))
        return;
    if (key_exists(op->op.tree, op->op.inode, op->name) ||
        config_find(CONFIG_TOPIC, op->name) != NULL)
        node_op_found(op, inode_fixed(op->op.tree, op->op.inode, &key_class, op->name));
    else if (!config_temporary_is_refused(op))
        node_op_fail(op, ERROR_INVALID_CONFIG, "no such topic configuration; the nearest is %s",
                     config_nearest(CONFIG_TOPIC, op->name));
}

static void topic_config_remove_file(struct node_op *op)
{
    char path[1024];
    if (!key_exists(op->op.tree, op->op.inode, op->name))
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "this is part of the topic and cannot be removed: rmdir deletes the topic");
    else
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "rm resets nothing: echo default > %s/%s puts the default back",
                     inode_path(op->op.inode, path, sizeof path), op->name);
}

const struct inode_class topic_config_class = {
    .name = "topic-configs",
    .mode = S_IFDIR | 0777,
    .lookup = topic_config_lookup,
    .list = topic_config_list,
    .entry = topic_config_entry,
    .make_file = topic_config_make_file,
    .remove_file = topic_config_remove_file,
};

/* ---- .config ---- */

static void node_config_render(struct node_op *op)
{
    const struct config_set *node = op->op.tree->broker->config;
    for (uint32_t i = 0; i < config_row_count; i++) {
        const struct config_row *row = &config_rows[i];
        enum config_source source;
        if (!(row->scope & CONFIG_NODE))
            continue;
        const char *value = config_node_value(node, row->key, &source);
        if (row->foreign != CONFIG_FOREIGN_NONE && value == NULL)
            continue;
        if (row->sensitive)
            text_add(&op->text, "%s=%s\n", row->key, value == NULL ? "" : "[hidden]");
        else
            text_add(&op->text, "%s=%s\n", row->key, value == NULL ? "" : value);
    }
    node_op_done(op, ERROR_NONE);
}

const struct inode_class node_config_class = {
    .name = "node-config",
    .mode = S_IFREG | 0400,
    .file = &report_file_ops,
    .render = node_config_render,
};
