/* SPDX-License-Identifier: Apache-2.0 */
/* .schemas: the schemas of the cluster's data, a directory for each subject.
 *
 *   .schemas/orders-value/new            what is written there becomes the next version, if it fits
 *   .schemas/orders-value/latest  1  2   the versions
 *   .schemas/orders-value/.versions      their ids, types and references
 *   .schemas/orders-value/.contracts     their metadata and rules
 *   .schemas/orders-value/compatibility  BACKWARD, ...; the default is .schemas/.compatibility
 *   .schemas/orders-value/.mode          READWRITE, ...; the default is .schemas/.mode
 *   .schemas/:.team:orders-value/        a subject in a context
 *   .schemas/:.team:/                    the settings of that context */
#include "fs/kinds/schemas/schemas.h"

#include "fs/formats/name.h"
#include "fs/kinds/schemas/written.h"
#include "fs/kinds/values/small_file.h"
#include "fs/tree/rehearse.h"
#include "handle/broker.h"
#include "registry/rights.h"
#include "schema/json_print.h"

#include <ctype.h>
#include <stdio.h>

enum { WORD_BYTES_MAX = 32 };

/* Null for `.schemas` itself. */
static struct slice subject_name(const struct inode *directory)
{
    return directory->class == &schemas_class ? SLICE_NULL : inode_name(directory);
}

/* Renders a file from the answer about its directory. */
static void file_render_await(struct node_op *op, enum registry_question_kind kind,
                              void (*each)(struct node_op *op, const struct registry_item *item))
{
    const struct registry_question wanted = {
        .kind = kind, .subject = subject_name(op->op.inode->parent), .number = op->op.inode->index};
    if (schemas_ask_await(op, &wanted, each))
        node_op_done(op, ERROR_NONE);
}

/* ---- rights beside those on the cluster ---- */

static bool subject_allows(struct tree *tree, struct slice principal, const struct inode *directory,
                           int need, enum registry_right to_change)
{
    const struct registry_user user = {.broker = tree->broker, .principal = principal};
    enum registry_right right = need >= NEED_WRITE ? to_change : RIGHT_READ;
    if (tree->guard.rehearser != NULL)
        rehearse_ask(tree->guard.rehearser, registry_question_of(right, subject_name(directory)));
    return registry_allows(&user, right, subject_name(directory));
}

static bool directory_allows(struct tree *tree, struct slice principal, const struct inode *inode,
                             int need)
{
    return subject_allows(tree, principal, inode, need, RIGHT_DELETE);
}

static bool new_allows(struct tree *tree, struct slice principal, const struct inode *inode,
                       int need)
{
    return subject_allows(tree, principal, inode->parent, need, RIGHT_REGISTER);
}

static bool level_allows(struct tree *tree, struct slice principal, const struct inode *inode,
                         int need)
{
    return subject_allows(tree, principal, inode->parent, need, RIGHT_CONFIGURE);
}

/* Only a right on the cluster changes these files. */
static bool reader_allows(struct tree *tree, struct slice principal, const struct inode *inode,
                          int need)
{
    return subject_allows(tree, principal, inode->parent, need, RIGHT_SET_MODE);
}

/* The right to remove a subject depends on its name, so subject_remove checks it. */
static bool schemas_allows(struct tree *tree, struct slice principal, const struct inode *inode,
                           int need)
{
    (void)tree;
    (void)principal;
    (void)inode;
    return need == NEED_CHANGE;
}

/* ---- versions ---- */

static void version_add(struct node_op *op, const struct registry_item *version)
{
    text_add_bytes(&op->text, version->schema->text.data, version->schema->text.size);
    text_add_bytes(&op->text, "\n", 1);
}

/* The index of "latest" is -1. */
static void version_render_run(struct node_op *op)
{
    file_render_await(op, QUESTION_VERSION, version_add);
}

static const struct inode_class latest_class = {.name = "schema-latest",
                                                .mode = S_IFREG | 0444,
                                                .file = &report_file_ops,
                                                .allows = reader_allows,
                                                .render_waits = true,
                                                .render = version_render_run};

static const struct inode_class version_class = {.name = "schema-version",
                                                 .mode = S_IFREG | 0444,
                                                 .file = &report_file_ops,
                                                 .allows = reader_allows,
                                                 .render_waits = true,
                                                 .render = version_render_run};

static void version_line_add(struct node_op *op, const struct registry_item *version)
{
    struct text *text = &op->text;
    const struct registry_schema *schema = version->schema;
    text_add(text, "%d\t%d\t%s\t", version->number, schema->id, schema_format_name(schema->format));
    for (int i = 0; i < UUID_BYTES; i++)
        text_add(text, "%s%02x", i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "", schema->guid.bytes[i]);
    json_print_word(text, "\t[");
    for (uint32_t i = 0; i < schema->reference_count; i++) {
        json_print_word(text, i == 0 ? "{\"name\":" : ",{\"name\":");
        json_print_string(text, schema->references[i].name);
        json_print_word(text, ",\"subject\":");
        json_print_string(text, schema->references[i].subject);
        text_add(text, ",\"version\":%d}", schema->references[i].version);
    }
    json_print_word(text, "]\n");
}

static void table_render_run(struct node_op *op)
{
    text_add(&op->text, "version\tid\ttype\tguid\treferences\n");
    file_render_await(op, QUESTION_VERSIONS, version_line_add);
}

static const struct inode_class table_class = {.name = "schema-versions",
                                               .mode = S_IFREG | 0444,
                                               .file = &report_file_ops,
                                               .allows = reader_allows,
                                               .render_waits = true,
                                               .render = table_render_run};

static void contract_line_add(struct node_op *op, const struct registry_item *version)
{
    text_add(&op->text, "{\"version\":%d", version->number);
    contract_print(version->schema->contract, &op->text);
    json_print_word(&op->text, "}\n");
}

static void contracts_render_run(struct node_op *op)
{
    file_render_await(op, QUESTION_VERSIONS, contract_line_add);
}

static const struct inode_class contracts_class = {.name = "schema-contracts",
                                                   .mode = S_IFREG | 0444,
                                                   .file = &report_file_ops,
                                                   .allows = reader_allows,
                                                   .render_waits = true,
                                                   .render = contracts_render_run};

/* ---- new ---- */

/* Registered as soon as it has an end: a shell hears what write(2) says, not close(2), which then
 * finds it there. */
static void new_store_await(struct node_op *op)
{
    schemas_register_await(op, inode_name(op->op.inode->parent));
}

static const struct inode_class new_class = {.name = "schema-new",
                                             .mode = S_IFREG | 0222,
                                             .file = &value_file_ops,
                                             .value_kind = VALUE_SCHEMA,
                                             .value_bytes_max = SCHEMA_BYTES_MAX,
                                             .allows = new_allows,
                                             .needs_controller = true,
                                             .store_await = new_store_await};

/* ---- compatibility ---- */

static void word_add(struct node_op *op, const struct registry_item *item)
{
    text_add(&op->text, "%.*s\n", SLICE_PRINT(item->word));
}

static void level_render_run(struct node_op *op)
{
    file_render_await(op, QUESTION_LEVEL, word_add);
}

/* The REST API takes levels and modes in lower case too. A longer text is neither. */
static struct slice word_in_capitals(struct slice word, uint8_t out[WORD_BYTES_MAX])
{
    if (word.size > WORD_BYTES_MAX)
        return word;
    for (size_t i = 0; i < word.size; i++)
        out[i] = (uint8_t)toupper(word.data[i]);
    return slice_from(out, word.size);
}

static void level_store_await(struct node_op *op)
{
    uint8_t letters[WORD_BYTES_MAX];
    const struct registry_request wanted = {.action = REGISTRY_SET_CONFIG,
                                            .subject = subject_name(op->op.inode->parent),
                                            .settings.compatibility =
                                                word_in_capitals(op->input, letters)};
    schemas_change_await(op, &wanted);
}

static const struct inode_class level_class = {
    .name = "schema-compatibility",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .allows = level_allows,
    .render_waits = true,
    .render = level_render_run,
    .needs_controller = true,
    .store_await = level_store_await,
};

/* ---- .mode ---- */

static void mode_render_run(struct node_op *op)
{
    file_render_await(op, QUESTION_MODE, word_add);
}

static void mode_store_await(struct node_op *op)
{
    uint8_t letters[WORD_BYTES_MAX];
    const struct registry_request wanted = {
        .action = REGISTRY_SET_MODE,
        .subject = subject_name(op->op.inode->parent),
        .settings.mode = registry_mode_find(word_in_capitals(op->input, letters))};
    schemas_change_await(op, &wanted);
}

static const struct inode_class mode_class = {
    .name = "schema-mode",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .allows = reader_allows,
    .render_waits = true,
    .render = mode_render_run,
    .needs_controller = true,
    .store_await = mode_store_await,
};

/* ---- .schemas/SUBJECT/ ---- */

static const struct fixed_entry subject_entries[] = {
    {"compatibility", &level_class, false}, {"new", &new_class, false},
    {".mode", &mode_class, true},           {".versions", &table_class, true},
    {".contracts", &contracts_class, true}, {NULL, NULL, false},
};

/* op->value is the version's number, or -1 for "latest". */
static void version_found(struct node_op *op)
{
    const struct inode_key key = {.class = op->value < 0 ? &latest_class : &version_class,
                                  .parent = op->op.inode,
                                  .index = (int32_t)op->value,
                                  .name = slice_of(op->name)};
    node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

static void version_lookup_run(struct node_op *op)
{
    const struct registry_question wanted = {.kind = QUESTION_VERSION,
                                             .subject = inode_name(op->op.inode),
                                             .number = (int32_t)op->value};
    if (schemas_ask_await(op, &wanted, NULL))
        version_found(op);
}

static void subject_lookup(struct node_op *op)
{
    int32_t number = -1;
    if (fixed_lookup(op, subject_entries))
        return;
    bool is_version = strcmp(op->name, "latest") == 0 || name_to_partition(op->name, &number);
    op->value = number;
    if (!is_version)
        node_op_done(op, ERROR_NOT_FOUND);
    else if (op->finds != NULL)
        version_found(op); /* Nobody is asked then. */
    else
        node_op_spawn(op, version_lookup_run);
}

static void number_add(struct node_op *op, const struct registry_item *version)
{
    char name[16];
    if (op->listing.count == 0) {
        fixed_list(op, subject_entries);
        listing_add(&op->listing, false, "latest");
    }
    (void)snprintf(name, sizeof name, "%d", version->number);
    listing_add(&op->listing, false, name);
}

static void subject_list_run(struct node_op *op)
{
    const struct registry_question wanted = {.kind = QUESTION_NUMBERS,
                                             .subject = inode_name(op->op.inode)};
    if (!schemas_ask_await(op, &wanted, number_add))
        return;
    if (op->listing.count == 0)
        fixed_list(op, subject_entries);
    node_op_done(op, ERROR_NONE);
}

static void subject_list(struct node_op *op)
{
    node_op_spawn(op, subject_list_run);
}

static void version_remove_run(struct node_op *op)
{
    struct registry_request wanted = {.action = REGISTRY_DELETE_VERSION,
                                      .subject = inode_name(op->op.inode)};
    if (name_to_partition(op->name, &wanted.version))
        schemas_change_await(op, &wanted);
    else
        node_op_fail(op, ERROR_NOT_PERMITTED, "only a version can be removed, by its number");
}

static void version_remove(struct node_op *op)
{
    if (tidying_empties_directory(op))
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "this program removes a whole tree, so the versions stay: rm NUMBER deletes "
                     "one, and rmdir the subject");
    else
        node_op_spawn(op, version_remove_run);
}

static const struct inode_class subject_class = {
    .name = "schema-subject",
    .mode = S_IFDIR | 0777,
    .allows = directory_allows,
    .lookup = subject_lookup,
    .list = subject_list,
    .remove_file = version_remove,
};

/* ---- .schemas/ ---- */

static const struct fixed_entry entries[] = {
    {".compatibility", &level_class, false},
    {".mode", &mode_class, true},
    {NULL, NULL, false},
};

/* A subject is there by name, so that it can get its first version. */
static void schemas_lookup(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    size_t size;
    if (fixed_lookup(op, entries))
        return;
    if (!name_to_group(op->name, name, &size) || size == 0 || strlen(name) != size) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    const struct inode_key key = {.class = &subject_class,
                                  .parent = op->op.inode,
                                  .index = -1,
                                  .name = slice_from(name, size),
                                  .file_name = op->name};
    node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

static void subject_add(struct node_op *op, const struct registry_item *subject)
{
    char file_name[FILE_NAME_BYTES_MAX + 1];
    if (name_of_group(subject->word, file_name))
        listing_add(&op->listing, true, file_name);
}

static void schemas_list_run(struct node_op *op)
{
    if (!schemas_ask_await(op, &(struct registry_question){.kind = QUESTION_SUBJECTS}, subject_add))
        return;
    fixed_list(op, entries);
    node_op_done(op, ERROR_NONE);
}

static void schemas_list(struct node_op *op)
{
    node_op_spawn(op, schemas_list_run);
}

static void subject_remove_run(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    size_t size;
    if (!name_to_group(op->name, name, &size) || size == 0) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    const struct registry_request wanted = {.action = REGISTRY_DELETE_SUBJECT,
                                            .subject = slice_from(name, size)};
    char reason[GUARD_REASON_BYTES];
    const struct registry_user user = {.broker = op->op.tree->broker,
                                       .principal = node_op_user(op)};
    /* The class gives no right, so the guard words the refusal by the row of `.schemas`. */
    static const struct inode_class row_class = {.name = "schemas"};
    const struct inode row = {.class = &row_class};
    const struct rehearser who = rehearser_of(&op->op);
    rehearse_ask(&who, registry_question_of(RIGHT_DELETE, wanted.subject));
    if (op->op.caller == NULL || registry_allows(&user, RIGHT_DELETE, wanted.subject)) {
        schemas_change_await(op, &wanted);
        return;
    }
    enum error error = guard_check(op->op.tree, op->op.caller, &row, NEED_CHANGE, reason);
    node_op_fail(op, error, "%s", reason);
}

static void subject_remove(struct node_op *op)
{
    node_op_spawn(op, subject_remove_run);
}

const struct inode_class schemas_class = {
    .name = "schemas",
    .mode = S_IFDIR | 0777,
    .allows = schemas_allows,
    .lookup = schemas_lookup,
    .list = schemas_list,
    .remove_directory = subject_remove,
};
