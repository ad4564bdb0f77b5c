/* SPDX-License-Identifier: Apache-2.0 */
/* Users as directories: `echo secret > .users/ann/password` makes ann or gives her another
 * password, `rmdir .users/ann` removes her; `quota` holds her clients at a rate. Nobody but the
 * mount's owner gets in, so that a new node has its first user before any client can log in. */
#include "catalog/catalog.h"
#include "fs/formats/name.h"
#include "fs/kinds/directories.h"
#include "fs/kinds/quotas.h"
#include "fs/kinds/values/small_file.h"
#include "handle/broker.h"
#include "handle/security/user_password.h"
#include "wire/api_alter_user_scram_credentials.h"

enum { PASSWORD_BYTES_MAX = 1024 };

static const enum sasl_mechanism mechanisms[] = {SASL_SCRAM_SHA_512, SASL_SCRAM_SHA_256};
enum { MECHANISMS = sizeof mechanisms / sizeof mechanisms[0] };

static const struct config_set *user_kept(const struct tree *tree, struct slice user)
{
    return catalog_resource_config(tree->broker->catalog, CATALOG_RESOURCE_USER, user);
}

/* Sends the op's request. It has one mechanism: Kafka refuses a request that names a user twice. */
static bool credential_change_await(struct node_op *op)
{
    const struct alter_user_scram_credentials_response *response = node_op_response_await(op);
    if (response == NULL)
        return false;
    if (response->results_count == 1)
        return !node_op_refused(op, response->results[0].error_code,
                                response->results[0].error_message);
    node_op_done(op, ERROR_UNKNOWN_SERVER);
    return false;
}

/* ---- .users/USER/password ---- */

/* op->input is a salted password for each mechanism. */
static void salted_store_await(struct node_op *op)
{
    for (size_t i = 0; i < MECHANISMS; i++) {
        struct salted_password salted;
        (void)node_op_request(op, API_ALTER_USER_SCRAM_CREDENTIALS, 0);
        memcpy(&salted, op->input.data + i * sizeof salted, sizeof salted);
        enum error error = user_password_fill(op->request.body, &op->request.arena,
                                              inode_name(op->op.inode->parent), &salted);
        secret_wipe(&salted, sizeof salted);
        if (error != ERROR_NONE)
            node_op_done(op, error);
        if (error != ERROR_NONE || !credential_change_await(op))
            break;
    }
    secret_wipe(op->input_text.bytes, op->input_text.size);
    if (!op->op.complete)
        node_op_done(op, ERROR_NONE);
}

/* The next program gets the salted passwords, so that it can finish a change that is half done. */
static void plain_store_await(struct node_op *op)
{
    struct salted_password salted[MECHANISMS];
    enum error error = ERROR_NONE;
    for (size_t i = 0; i < MECHANISMS && error == ERROR_NONE; i++)
        error = user_password_salt(op->input, mechanisms[i], &salted[i]);
    secret_wipe(op->input_text.bytes, op->input_text.size);
    op->input_text.size = 0;
    if (error == ERROR_NONE)
        text_add_bytes(&op->input_text, salted, sizeof salted);
    secret_wipe(salted, sizeof salted);
    if (error != ERROR_NONE || op->input_text.failed) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    op->input = slice_from(op->input_text.bytes, op->input_text.size);
    value_resolve(op, op->input);
    salted_store_await(op);
}

static void password_store_await(struct node_op *op)
{
    const char *reason;
    enum error error = user_change_problem(inode_name(op->op.inode->parent), &reason);
    if (error != ERROR_NONE)
        node_op_fail(op, error, "%s", reason);
    else if (op->input.size == 0 || op->input.size > PASSWORD_BYTES_MAX)
        node_op_fail(op, ERROR_INVALID_REQUEST, "a password has 1 to %d bytes", PASSWORD_BYTES_MAX);
    else if (op->only_checks)
        node_op_done(op, ERROR_NONE);
    else if (!op->is_resolved)
        plain_store_await(op);
    else if (op->input.size == MECHANISMS * sizeof(struct salted_password))
        salted_store_await(op);
    else
        node_op_fail(op, ERROR_INVALID_REQUEST, "the node restarted: write the password again");
}

static const struct inode_class password_class = {
    .name = "user-password",
    .mode = S_IFREG | 0200,
    .file = &value_file_ops,
    .value_kind = VALUE_PASSWORD,
    .needs_controller = true,
    .store_await = password_store_await,
};

/* ---- .users/USER/mechanisms ---- */

static void mechanisms_render(struct node_op *op)
{
    const struct config_set *kept = user_kept(op->op.tree, inode_name(op->op.inode->parent));
    for (size_t i = 0; i < MECHANISMS; i++)
        if (config_set_get(kept, sasl_mechanism_name(mechanisms[i])) != NULL)
            text_add(&op->text, "%s\n", sasl_mechanism_name(mechanisms[i]));
    node_op_done(op, ERROR_NONE);
}

static const struct inode_class mechanisms_class = {
    .name = "user-mechanisms",
    .mode = S_IFREG | 0400,
    .file = &report_file_ops,
    .render = mechanisms_render,
};

/* ---- .users/USER/ ---- */

static const struct fixed_entry entries[] = {
    {"client-quotas", &client_quotas_class, true},
    {"mechanisms", &mechanisms_class, false},
    {"password", &password_class, false},
    {"quota", &user_quota_class, false},
    {NULL, NULL, false},
};

static void user_lookup(struct node_op *op)
{
    if (!fixed_lookup(op, entries))
        node_op_done(op, ERROR_NOT_FOUND);
}

static void user_list(struct node_op *op)
{
    fixed_list(op, entries);
    node_op_done(op, ERROR_NONE);
}

static struct inode *user_entry(struct tree *tree, struct inode *directory, const char *name)
{
    return fixed_inode(tree, directory, entries, name);
}

static const struct inode_class user_class = {
    .name = "user",
    .mode = S_IFDIR | 0700,
    .lookup = user_lookup,
    .list = user_list,
    .entry = user_entry,
};

/* ---- .users/ ---- */

static struct inode *user_inode(struct tree *tree, struct inode *directory, const char *file_name)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    size_t size;
    if (!name_to_group(file_name, name, &size) || size == 0)
        return NULL;
    struct inode_key key = {&user_class, directory, NULL, -1, slice_from(name, size), file_name};
    return inode_get(&tree->inodes, &key);
}

/* Whoever has no password yet is there by name, so that he can be given one. */
static void users_lookup(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    size_t size;
    if (!name_to_group(op->name, name, &size) || size == 0)
        node_op_done(op, ERROR_NOT_FOUND);
    else
        node_op_found(op, user_inode(op->op.tree, op->op.inode, op->name));
}

static void add_user(void *context, struct slice name, const struct config_set *kept)
{
    (void)kept;
    char file_name[FILE_NAME_BYTES_MAX + 1];
    if (name_of_group(name, file_name))
        listing_add(context, true, file_name);
}

static void users_list(struct node_op *op)
{
    catalog_resource_each(op->op.tree->broker->catalog, CATALOG_RESOURCE_USER, add_user,
                          &op->listing);
    node_op_done(op, ERROR_NONE);
}

/* False: the user has no password. */
static bool mechanism_find(const struct tree *tree, struct slice user, int8_t *ret_mechanism)
{
    for (size_t i = 0; i < MECHANISMS; i++) {
        *ret_mechanism = (int8_t)mechanisms[i];
        if (config_set_get(user_kept(tree, user), sasl_mechanism_name(mechanisms[i])) != NULL)
            return true;
    }
    return false;
}

static void user_remove_run(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    size_t size;
    if (!name_to_group(op->name, name, &size) || size == 0) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    struct alter_user_scram_credentials_request_scram_credential_deletion deletion = {
        .name = slice_from(name, size)};
    enum error error = ERROR_NOT_FOUND;
    while (mechanism_find(op->op.tree, deletion.name, &deletion.mechanism)) {
        struct alter_user_scram_credentials_request *body =
            node_op_request(op, API_ALTER_USER_SCRAM_CREDENTIALS, 0);
        body->deletions = &deletion;
        body->deletions_count = 1;
        if (!credential_change_await(op))
            return;
        error = ERROR_NONE;
    }
    node_op_done(op, error);
}

static void user_remove(struct node_op *op)
{
    node_op_spawn(op, user_remove_run);
}

const struct inode_class users_class = {
    .name = "users",
    .mode = S_IFDIR | 0700,
    .lookup = users_lookup,
    .list = users_list,
    .entry = user_inode,
    .remove_directory = user_remove,
};
