/* SPDX-License-Identifier: Apache-2.0 */
/* Access rules on files: every kind of file has its row, and a user of the machine gets what a
 * Kafka client of that name gets, until the rule goes. */
#include "fs/tree/guard.h"

#include "elsewhere_fixture.h"
#include "fs/kinds/directories.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { ANN = 1001, TEXT_BYTES = 1 << 16 };

static char text[TEXT_BYTES];

/* ---- a mount with an authorizer, and a user who is no owner ---- */

static struct principals *principals_of_ann(void)
{
    char path[] = "/tmp/topicfs-guard-XXXXXX";
    static const char line[] = "uid 1001 User:ann\n";
    struct principals *principals;
    int descriptor = mkstemp(path);
    assert_true(descriptor >= 0);
    assert_int_equal(write(descriptor, line, sizeof line - 1), sizeof line - 1);
    assert_int_equal(close(descriptor), 0);
    assert_int_equal(
        principals_new((struct principals_file){.path = path}, NULL, &principals, NULL),
        ERROR_NONE);
    assert_int_equal(unlink(path), 0);
    return principals;
}

static void authorize(struct broker_fixture *f)
{
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
}

static struct principals *guard(struct kernel *kernel)
{
    struct principals *principals = principals_of_ann();
    monitor_enter(kernel->monitor);
    guard_start(&kernel->tree, principals, true);
    monitor_leave(kernel->monitor);
    return principals;
}

static struct principals *begin(struct kernel *kernel, struct broker_fixture *f)
{
    authorize(f);
    fixture_topic(f, "orders", 1);
    fixture_topic(f, "secret", 1);
    kernel_mount(kernel, f, "");
    assert_int_equal(kernel_append(kernel, "orders/0", "one\n"), 0);
    return guard(kernel);
}

/* Before the metadata level rises: then groups move, which takes a whole node. */
static void make_group(struct kernel *kernel)
{
    assert_int_equal(kernel_mkdir_in(kernel, ".groups", "billing"), 0);
    assert_int_equal(kernel_create(kernel, ".groups/billing/orders", "0", "end\n"), 0);
}

static void end(struct kernel *kernel, struct principals *principals)
{
    kernel_umount(kernel);
    principals_free(principals);
}

/* The owner writes a rule; then ann calls again. */
static void rule(struct kernel *kernel, const char *line)
{
    kernel->caller.uid = kernel->tree.uid;
    assert_int_equal(kernel_append(kernel, ".acls", line), 0);
    kernel->caller.uid = ANN;
}

static bool passwd_is_down(uid_t uid, char ret_name[PRINCIPAL_NAME_BYTES])
{
    (void)uid;
    ret_name[0] = '\0';
    errno = EIO;
    return false;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* A rule for everybody must not let a user past a DENY rule for the name that is missing. */
TEST(an_unnamed_user_is_refused)
{
    struct kernel kernel;
    struct principals *silent, *principals = begin(&kernel, *state);
    fixture_raise_level(*state);
    rule(&kernel, "TOPIC LITERAL * ALLOW ALL * User:*\n");
    assert_int_equal(principals_new((struct principals_file){0}, passwd_is_down, &silent, NULL),
                     ERROR_NONE);
    kernel.tree.guard.principals = silent;
    assert_int_equal(kernel_append(&kernel, "orders/0", "two\n"), EACCES);
    assert_int_equal(kernel_append(&kernel, "absent/0", "two\n"), EACCES);
    kernel.tree.guard.principals = principals;
    assert_int_equal(kernel_append(&kernel, "orders/0", "two\n"), 0);
    end(&kernel, principals);
    principals_free(silent);
}

/* ---- the table ---- */

TEST_WITH(everything_in_the_root_has_a_row, NULL, NULL)
{
    uint32_t missing = 0;
    for (const struct fixed_entry *entry = root_entries(); entry->name != NULL; entry++) {
        struct inode alone = {.class = entry->class};
        if (guard_row_of(guard_rows, &alone) != NULL)
            continue;
        print_error("%s has no row in fs/kinds/guard_rows.c\n", entry->name);
        missing++;
    }
    struct inode topic = {.class = &topic_class}, root = {.class = &root_class};
    assert_non_null(guard_row_of(guard_rows, &topic));
    assert_non_null(guard_row_of(guard_rows, &root));
    assert_int_equal(missing, 0);
}

/* A row whose kind of file is called otherwise would hold for nothing. */
TEST(every_row_is_of_a_file)
{
    struct kernel kernel;
    bool met[100] = {false};
    static const char *const paths[] = {"",
                                        "orders",
                                        "orders/.info",
                                        "orders/.ctl",
                                        "orders/.config",
                                        "orders/.config/partitions",
                                        "orders/.config/replication.factor",
                                        ".groups",
                                        ".groups/billing",
                                        ".groups/billing/.config",
                                        ".groups/billing/.type",
                                        ".groups/billing/orders",
                                        ".groups/billing/orders/0",
                                        ".users",
                                        ".users/ann",
                                        ".access",
                                        ".access/User:bob",
                                        ".acls",
                                        ".schemas",
                                        ".brokers",
                                        ".cluster",
                                        ".cluster/access",
                                        ".cluster/backup",
                                        ".cluster/clients",
                                        ".cluster/clients-partial",
                                        ".cluster/events",
                                        ".cluster/quorum",
                                        ".cluster/racks",
                                        ".cluster/settings",
                                        ".cluster/memory",
                                        ".metrics",
                                        ".mirrors",
                                        ".tx",
                                        ".config",
                                        ".health",
                                        ".help",
                                        ".errors"};
    struct principals *principals = begin(&kernel, *state);
    make_group(&kernel);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        fuse_ino_t node;
        assert_int_equal(kernel_path(&kernel, paths[i], &node), 0);
        met[guard_row_of(guard_rows, inode_of(&kernel.tree, node)) - guard_rows] = true;
        kernel_forget(&kernel, node);
    }
    for (size_t i = 0; guard_rows[i].class_name != NULL; i++) {
        const char *name = guard_rows[i].class_name;
        /* The owner has no errors of his own. tests/mount/hidden.sh meets the other rows. */
        if (!met[i] && strcmp(name, "own-errors") != 0 && strncmp(name, "trash", 5) != 0 &&
            strncmp(name, "schema-", 7) != 0)
            fail_msg("no file has the row %s", name);
    }
    end(&kernel, principals);
}

/* ---- what a user gets ---- */

static mode_t mode_of(struct kernel *kernel, const char *path)
{
    fuse_ino_t node;
    assert_int_equal(kernel_path(kernel, path, &node), 0);
    struct fuse_req *request = request_new(kernel);
    kernel->ops.getattr(request, node, NULL);
    assert_int_equal(request_finish(request), 0);
    mode_t mode = request->attributes.st_mode & 0777;
    request_free(request);
    kernel_forget(kernel, node);
    return mode;
}

TEST(the_subjects_of_a_topic_follow_its_rights)
{
    struct kernel kernel;
    struct principals *principals = begin(&kernel, *state);
    fixture_raise_level(*state);
    kernel.caller.uid = ANN;
    assert_int_equal(kernel_append(&kernel, ".schemas/orders-value/new", "\"int\"\n"), EACCES);
    rule(&kernel, "TOPIC LITERAL orders ALLOW WRITE * User:ann\n");
    assert_int_equal(kernel_append(&kernel, ".schemas/orders-value/new", "\"int\"\n"), 0);
    assert_int_equal(kernel_cat(&kernel, ".schemas/orders-value/1", text, sizeof text), 0);
    assert_int_equal(kernel_append(&kernel, ".schemas/other-value/new", "\"int\"\n"), EACCES);
    assert_int_equal(kernel_append(&kernel, ".schemas/orders-value/compatibility", "NONE\n"),
                     EACCES);
    assert_int_equal(kernel_append(&kernel, ".schemas/orders-value/.mode", "READONLY\n"), EACCES);
    assert_int_equal(kernel_rmdir_in(&kernel, ".schemas", "orders-value"), EACCES);
    rule(&kernel, "TOPIC LITERAL orders ALLOW DELETE * User:ann\n");
    assert_int_equal(kernel_rmdir_in(&kernel, ".schemas", "orders-value"), 0);
    end(&kernel, principals);
}

TEST(a_schema_refers_only_to_what_its_user_may_read)
{
    static const char body[] = "{\"schema\":\"[\\\"S\\\"]\",\"references\":"
                               "[{\"name\":\"S\",\"subject\":\"secret-value\",\"version\":1}]}\n";
    struct kernel kernel;
    struct principals *principals = begin(&kernel, *state);
    fixture_raise_level(*state);
    assert_int_equal(kernel_append(&kernel, ".schemas/secret-value/new",
                                   "{\"type\":\"fixed\",\"name\":\"S\",\"size\":1}\n"),
                     0);
    rule(&kernel, "TOPIC LITERAL mine ALLOW WRITE * User:ann\n");
    kernel.caller.uid = ANN;
    assert_int_equal(kernel_append(&kernel, ".schemas/mine-value/new", body), EACCES);
    assert_int_equal(kernel_cat(&kernel, ".schemas/mine-value/1", text, sizeof text), ENOENT);
    assert_int_equal(kernel_cat(&kernel, ".errors", text, sizeof text), 0);
    assert_non_null(strstr(text, "User:ann needs DESCRIBE on TOPIC secret"));
    rule(&kernel, "TOPIC LITERAL secret ALLOW DESCRIBE * User:ann\n");
    assert_int_equal(kernel_append(&kernel, ".schemas/mine-value/new", body), 0);
    end(&kernel, principals);
}

TEST(what_no_rule_allows_is_not_there)
{
    struct kernel kernel;
    struct principals *principals = begin(&kernel, *state);
    make_group(&kernel);
    kernel.caller.uid = ANN;
    assert_int_equal(kernel_list(&kernel, "", text, sizeof text), 0);
    assert_null(strstr(text, "orders"));
    assert_non_null(strstr(text, ".health"));
    assert_int_equal(kernel_cat(&kernel, "orders/0", text, sizeof text), ENOENT);
    assert_int_equal(kernel_cat(&kernel, ".groups/billing/.state", text, sizeof text), ENOENT);
    assert_int_equal(kernel_list(&kernel, ".groups", text, sizeof text), 0);
    assert_string_equal(text, ". .. ");
    assert_int_equal(kernel_mkdir(&kernel, "made"), EACCES);
    assert_int_equal(kernel_rmdir(&kernel, "orders"), EACCES);
    assert_int_equal(kernel_append(&kernel, ".acls", "TOPIC LITERAL a ALLOW ALL * User:ann\n"),
                     EACCES);
    assert_int_equal(kernel_cat(&kernel, ".config", text, sizeof text), EACCES);
    assert_int_equal(kernel_append(&kernel, ".brokers/1/.ctl", "drain\n"), EACCES);
    assert_int_equal(kernel_cat(&kernel, ".health", text, sizeof text), 0);
    end(&kernel, principals);
}

/* Described and not read: EACCES, and the rule that is missing can be copied from `.errors`. */
TEST(a_refusal_names_the_rule)
{
    struct kernel kernel;
    struct principals *principals = begin(&kernel, *state);
    fixture_raise_level(*state);
    rule(&kernel, "TOPIC LITERAL orders ALLOW DESCRIBE * User:ann\n");
    assert_int_equal(kernel_list(&kernel, "", text, sizeof text), 0);
    assert_non_null(strstr(text, " orders "));
    assert_null(strstr(text, "secret"));
    assert_int_equal(mode_of(&kernel, "orders/0"), 0600);
    assert_int_equal(kernel_cat(&kernel, "orders/0", text, sizeof text), EACCES);
    assert_int_equal(kernel_mkdir(&kernel, "made"), EACCES);
    assert_int_equal(kernel_cat(&kernel, ".errors", text, sizeof text), 0);
    assert_non_null(strstr(text, "echo 'TOPIC LITERAL orders ALLOW READ * User:ann' > .acls"));
    assert_non_null(strstr(text, "echo 'TOPIC LITERAL made ALLOW CREATE * User:ann' > .acls"));
    rule(&kernel, "TOPIC LITERAL orders ALLOW READ * User:ann\n");
    rule(&kernel, "TOPIC LITERAL made ALLOW CREATE * User:ann\n");
    assert_int_equal(mode_of(&kernel, "orders/0"), 0644);
    assert_int_equal(kernel_cat(&kernel, "orders/0", text, sizeof text), 0);
    assert_string_equal(text, "one\n");
    assert_int_equal(kernel_append(&kernel, "orders/0", "two\n"), EACCES);
    assert_int_equal(kernel_append(&kernel, "orders/.config/retention.ms", "1000\n"), EACCES);
    assert_int_equal(kernel_mkdir(&kernel, "made"), 0);
    assert_int_equal(kernel_cat(&kernel, "made/0", text, sizeof text), ENOENT);
    /* The owner has all failures, a user his own. */
    kernel.caller.uid = kernel.tree.uid;
    assert_int_equal(kernel_rmdir(&kernel, "never"), ENOENT);
    kernel.caller.uid = ANN;
    assert_int_equal(kernel_cat(&kernel, ".errors", text, sizeof text), 0);
    assert_null(strstr(text, "never"));
    end(&kernel, principals);
}

/* The errno of getfattr -n user.kafka.error. */
static int error_attribute(struct kernel *kernel, const char *path)
{
    fuse_ino_t node;
    assert_int_equal(kernel_path(kernel, path, &node), 0);
    struct fuse_req *request = request_new(kernel);
    kernel->ops.getxattr(request, node, "user.kafka.error", TEXT_BYTES);
    int error = request_finish(request);
    request_free(request);
    kernel_forget(kernel, node);
    return error;
}

/* What failed for another may quote what he wrote. */
TEST(failures_of_others_are_no_attribute)
{
    struct kernel kernel;
    fuse_ino_t held; /* As the kernel does between uses. */
    struct principals *principals = begin(&kernel, *state);
    fixture_raise_level(*state);
    rule(&kernel, "TOPIC LITERAL orders ALLOW DESCRIBE * User:ann\n");
    assert_int_equal(kernel_path(&kernel, "orders/.json/0", &held), 0);
    kernel.caller.uid = kernel.tree.uid;
    assert_int_equal(kernel_append(&kernel, "orders/.json/0", "{\"password\":1}\n"), EBADMSG);
    assert_int_equal(error_attribute(&kernel, "orders/.json/0"), 0);
    kernel.caller.uid = ANN;
    assert_int_equal(error_attribute(&kernel, "orders/.json/0"), ENODATA);
    assert_int_equal(kernel_cat(&kernel, "orders/.json/0", text, sizeof text), EACCES);
    assert_int_equal(error_attribute(&kernel, "orders/.json/0"), 0);
    kernel_forget(&kernel, held);
    end(&kernel, principals);
}

/* ---- rules that go ---- */

TEST(a_revocation_ends_open_files)
{
    struct kernel kernel;
    fuse_ino_t node, followed;
    size_t count;
    struct fuse_file_info info, follow;
    struct principals *principals = begin(&kernel, *state);
    fixture_raise_level(*state);
    rule(&kernel, "TOPIC LITERAL orders ALLOW READ * User:ann\n");
    rule(&kernel, "TOPIC LITERAL orders ALLOW WRITE * User:ann\n");
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    assert_int_equal(kernel_write(&kernel, node, &info, "two\n", &count), 0);
    assert_int_equal(kernel_path(&kernel, "orders/.follow/0", &followed), 0);
    assert_int_equal(kernel_open(&kernel, followed, O_RDONLY, &follow), 0);
    struct fuse_req *waiting = request_new(&kernel);
    follow.lock_owner = 1; /* As for read(2): a stream refuses the page cache. */
    kernel.ops.read(waiting, followed, 100, 0, &follow);
    assert_int_equal(waiting->answers, 0);
    rule(&kernel, "remove TOPIC LITERAL orders ALLOW WRITE * User:ann\n");
    assert_int_equal(kernel_write(&kernel, node, &info, "three\n", &count), EACCES);
    assert_int_equal(waiting->answers, 0);
    rule(&kernel, "remove TOPIC LITERAL orders ALLOW READ * User:ann\n");
    assert_int_equal(request_finish(waiting), EACCES);
    request_free(waiting);
    kernel_release(&kernel, node, &info);
    kernel_release(&kernel, followed, &follow);
    kernel_forget(&kernel, node);
    kernel_forget(&kernel, followed);
    end(&kernel, principals);
}

/* With root_squash the owner is a user like any other. */
TEST(half_a_line_is_not_stored_after_a_refusal)
{
    static const char *const paths[] = {"orders/0", "orders/.all"};
    struct kernel kernel;
    struct principals *principals = begin(&kernel, *state);
    fixture_raise_level(*state);
    rule(&kernel, "TOPIC LITERAL orders ALLOW READ * User:ann\n");
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        fuse_ino_t node;
        size_t count;
        struct fuse_file_info info;
        rule(&kernel, "TOPIC LITERAL orders ALLOW WRITE * User:ann\n");
        assert_int_equal(kernel_path(&kernel, paths[i], &node), 0);
        assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
        assert_int_equal(kernel_write(&kernel, node, &info, "whole\nha", &count), 0);
        rule(&kernel, "remove TOPIC LITERAL orders ALLOW WRITE * User:ann\n");
        assert_int_equal(kernel_write(&kernel, node, &info, "lf\n", &count), EACCES);
        rule(&kernel, "TOPIC LITERAL orders ALLOW WRITE * User:ann\n");
        kernel_release(&kernel, node, &info);
        kernel_forget(&kernel, node);
    }
    assert_int_equal(kernel_append(&kernel, "orders/0", "last\n"), 0);
    assert_int_equal(kernel_cat(&kernel, "orders/0", text, sizeof text), 0);
    assert_string_equal(text, "one\nwhole\nwhole\nlast\n");
    end(&kernel, principals);
}

TEST(the_owner_can_be_squashed)
{
    struct kernel kernel;
    struct broker_fixture *f = *state;
    authorize(f);
    fixture_topic(f, "orders", 1);
    kernel_mount(&kernel, f, "root_squash");
    struct principals *principals = guard(&kernel);
    assert_int_equal(kernel_cat(&kernel, "orders/0", text, sizeof text), ENOENT);
    end(&kernel, principals);
}

/* ---- another node ---- */

/* This node knows of no rules: what it asks for ann the other one refuses. */
TEST(the_other_node_checks_too)
{
    struct elsewhere e;
    fixture_topic(*state, "__consumer_offsets", 3);
    authorize(*state);
    elsewhere_start(&e, *state, "timeo=1");
    assert_int_equal(kernel_mkdir_in(&e.kernel, ".groups", "billing"), 0);
    e.near.broker.access = NULL;
    struct principals *principals = guard(&e.kernel);
    e.kernel.caller.uid = ANN;
    assert_int_equal(kernel_list(&e.kernel, ".groups", text, sizeof text), 0);
    assert_string_equal(text, ". .. ");
    assert_int_equal(kernel_rmdir_in(&e.kernel, ".groups", "billing"), EACCES);
    e.kernel.caller.uid = e.kernel.tree.uid;
    assert_int_equal(kernel_rmdir_in(&e.kernel, ".groups", "billing"), 0);
    elsewhere_end(&e);
    principals_free(principals);
}
