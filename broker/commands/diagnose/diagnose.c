/* SPDX-License-Identifier: Apache-2.0 */
/* Collecting: from the configuration, the report file, /proc and the mount. No records, and no
 * values that protect something. */
#include "commands/diagnose/diagnose.h"

#include "base/clock.h"
#include "base/text.h"
#include "commands/diagnose/archive.h"
#include "daemon/crash_file.h"
#include "fs/kernel/mount_point.h"
#include "log/properties.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { FILE_WAIT_MS = 5000, FILE_BYTES_MAX = 2 << 20, PATH_BYTES = 4200 };

struct diagnosis {
    const struct settings *settings;
    FILE *file;
    int64_t now_s;
    pid_t node; /* 0: it does not run. */
};

static void keep(struct diagnosis *diagnosis, const char *name, struct text *text)
{
    archive_add(diagnosis->file, name, text, diagnosis->now_s);
    printf("  %-24s %zu bytes\n", name, text->size);
    text_done(text);
}

/* ---- files that may hang ---- */

/* In a process of its own: the end of the file, to standard output. */
static void file_send(const char *path, int out)
{
    char block[16384];
    struct stat status;
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        (void)dprintf(out, "%s\n", strerror(errno));
        return;
    }
    if (fstat(file, &status) == 0 && status.st_size > FILE_BYTES_MAX)
        (void)lseek(file, -FILE_BYTES_MAX, SEEK_END);
    ssize_t got;
    while ((got = read(file, block, sizeof block)) > 0) {
        if (write(out, block, (size_t)got) != got)
            return;
    }
    if (got < 0)
        (void)dprintf(out, "%s\n", strerror(errno));
}

/* In a process of its own: the last lines of the unit's journal. */
static void journal_send(const char *unit, int out)
{
    if (dup2(out, STDOUT_FILENO) >= 0 && dup2(out, STDERR_FILENO) >= 0)
        (void)execlp("journalctl", "journalctl", "--no-pager", "--lines=5000", "--output=short-iso",
                     "--unit", unit, (char *)NULL);
    (void)dprintf(out, "journalctl: %s\n", strerror(errno));
}

/* A node that is stuck answers nothing on its mount: its reader is given up after a while. False:
 * it was. */
static bool add_output(struct text *text, void (*send)(const char *source, int out),
                       const char *source)
{
    char block[16384];
    int ends[2];
    int64_t until_ms = clock_now_ms() + FILE_WAIT_MS;
    (void)fflush(stdout);
    if (pipe2(ends, O_CLOEXEC) != 0) {
        text_add(text, "%s\n", strerror(errno));
        return true;
    }
    pid_t reader = fork();
    if (reader == 0) {
        send(source, ends[1]);
        _exit(0);
    }
    (void)close(ends[1]);
    bool answers = true;
    struct pollfd readable = {.fd = ends[0], .events = POLLIN};
    while (reader > 0 && text->size < 2 * FILE_BYTES_MAX) {
        int64_t left_ms = until_ms - clock_now_ms();
        if (left_ms <= 0 || poll(&readable, 1, (int)left_ms) == 0) {
            text_add(text, "\n%s: no answer within %d ms\n", source, FILE_WAIT_MS);
            answers = false;
            break;
        }
        ssize_t got = read(ends[0], block, sizeof block);
        if (got <= 0)
            break;
        text_add_bytes(text, block, (size_t)got);
    }
    (void)close(ends[0]);
    if (reader > 0) {
        (void)kill(reader, SIGKILL);
        (void)waitpid(reader, NULL, WNOHANG); /* Perhaps it never ends. */
    }
    return answers;
}

static bool add_file(struct text *text, const char *path)
{
    return add_output(text, file_send, path);
}

static bool keep_file(struct diagnosis *diagnosis, const char *name, const char *path)
{
    struct text text = {0};
    bool answers = add_file(&text, path);
    keep(diagnosis, name, &text);
    return answers;
}

/* The latest report, whether or not the node has started since. */
static void keep_crash(struct diagnosis *diagnosis)
{
    char path[PATH_BYTES];
    const char *directory = diagnosis->settings->data_directory;
    (void)snprintf(path, sizeof path, "%s/" CRASH_FILE_NEW, directory);
    if (access(path, F_OK) != 0)
        (void)snprintf(path, sizeof path, "%s/" CRASH_FILE, directory);
    if (access(path, F_OK) == 0)
        (void)keep_file(diagnosis, "crash", path);
}

/* ---- the node's process ---- */

/* As the pid file says, if that is still a topicfs. */
static pid_t node_find(const struct settings *settings)
{
    char path[64], name[32] = "";
    long pid = 0;
    FILE *file = fopen(settings->pid_file, "re");
    if (file != NULL) {
        if (fscanf(file, "%ld", &pid) != 1)
            pid = 0;
        (void)fclose(file);
    }
    (void)snprintf(path, sizeof path, "/proc/%ld/comm", pid);
    file = pid > 0 ? fopen(path, "re") : NULL;
    if (file != NULL) {
        if (fgets(name, sizeof name, file) == NULL)
            name[0] = '\0';
        (void)fclose(file);
    }
    return strncmp(name, "topicfs", 7) == 0 ? (pid_t)pid : 0;
}

/* Returns 0 if a node has left a file that this user can read, else an errno. A node whose first
 * start has failed may have only a report. */
static int remains_find(const struct settings *settings)
{
    static const char *const names[] = {PROPERTIES_NAME, CRASH_FILE, CRASH_FILE_NEW};
    int refused = access(settings->report_file, R_OK) == 0 ? 0 : errno;
    for (size_t i = 0; refused == ENOENT && i < sizeof names / sizeof *names; i++) {
        char path[PATH_BYTES];
        (void)snprintf(path, sizeof path, "%s/%s", settings->data_directory, names[i]);
        refused = access(path, R_OK) == 0 ? 0 : errno;
    }
    return refused;
}

/* Where each thread is in the kernel: one that is stuck shows the disk or the lock it waits for.
 * Only root sees the stack. The node is not stopped for it. */
static void keep_threads(struct diagnosis *diagnosis)
{
    static const char *const parts[] = {"comm", "wchan", "syscall", "stack"};
    char path[PATH_BYTES];
    struct text text = {0};
    (void)snprintf(path, sizeof path, "/proc/%d/task", diagnosis->node);
    DIR *threads = opendir(path);
    for (struct dirent *thread; threads != NULL && (thread = readdir(threads)) != NULL;) {
        if (thread->d_name[0] == '.')
            continue;
        text_add(&text, "thread %s\n", thread->d_name);
        for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
            (void)snprintf(path, sizeof path, "/proc/%d/task/%s/%s", diagnosis->node,
                           thread->d_name, parts[i]);
            (void)add_file(&text, path);
            if (text.size > 0 && text.bytes[text.size - 1] != '\n')
                text_add(&text, "\n");
        }
    }
    if (threads != NULL)
        (void)closedir(threads);
    keep(diagnosis, "threads", &text);
}

static void keep_process(struct diagnosis *diagnosis)
{
    static const char *const parts[] = {"status", "limits", "io"};
    char path[PATH_BYTES];
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        (void)snprintf(path, sizeof path, "/proc/%d/%s", diagnosis->node, parts[i]);
        (void)keep_file(diagnosis, parts[i], path);
    }
    keep_threads(diagnosis);
}

/* ---- the mount ---- */

/* The last word of the node's /proc file `name` that begins with `prefix`, without that prefix. */
static bool process_word(pid_t node, const char *name, const char *prefix, char ret_word[PATH_MAX])
{
    char path[64], *word = NULL;
    size_t capacity = 0;
    bool found = false;
    (void)snprintf(path, sizeof path, "/proc/%d/%s", node, name);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    while (getdelim(&word, &capacity, '\0', file) > 0)
        if (strncmp(word, prefix, strlen(prefix)) == 0)
            found = snprintf(ret_word, PATH_MAX, "%s", word + strlen(prefix)) < PATH_MAX;
    free(word);
    (void)fclose(file);
    return found;
}

/* Whether a node's mount is at `path`. Only its parent is resolved, since the mount may hang. */
static bool mount_is_at(char *path, char ret_path[PATH_BYTES])
{
    char parent[PATH_MAX], *name;
    while ((name = strrchr(path, '/')) > path && name[1] == '\0')
        *name = '\0';
    *name++ = '\0';
    if (realpath(path[0] == '\0' ? "/" : path, parent) == NULL)
        return false;
    return snprintf(ret_path, PATH_BYTES, "%s/%s", parent[1] == '\0' ? "" : parent, name) <
               PATH_BYTES &&
           !mount_point_is_vacated(ret_path);
}

/* The one named, or the last word of the node's command line, when a topicfs is mounted there. */
static bool mount_find(const struct diagnosis *diagnosis, char ret_path[PATH_BYTES])
{
    char word[PATH_MAX], directory[PATH_MAX], path[2 * PATH_MAX + 1];
    if (diagnosis->settings->mount_point != NULL)
        (void)snprintf(word, sizeof word, "%s", diagnosis->settings->mount_point);
    else if (diagnosis->node <= 0 || !process_word(diagnosis->node, "cmdline", "", word))
        return false;
    if (word[0] == '/')
        return mount_is_at(word, ret_path);
    (void)snprintf(path, sizeof path, "/proc/%d/cwd", diagnosis->node);
    /* A node in the background has moved to the root, where the word may name another mount. */
    if ((realpath(path, directory) == NULL || strcmp(directory, "/") == 0) &&
        !process_word(diagnosis->node, "environ", "PWD=", directory))
        return false;
    (void)snprintf(path, sizeof path, "/%s/%s", directory, word);
    return mount_is_at(path, ret_path);
}

/* In a process of its own. No file of the mount shows the contents of a client file. */
static void mirrors_send(const char *mount, int out)
{
    glob_t found;
    if (chdir(mount) != 0 || glob(".mirrors/*/*", 0, NULL, &found) != 0)
        return;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        (void)dprintf(out, "==> %s <==\n", found.gl_pathv[i]);
        file_send(found.gl_pathv[i], out);
    }
    globfree(&found);
}

/* A failed operation's reason may quote the refused record, and its path may end in a key. So its
 * line keeps only the time, the operation, the path's first name and the error. */
static void add_without_records(struct text *text, char *line)
{
    const char *time = strsep(&line, "\t"), *operation = strsep(&line, "\t");
    char *path = strsep(&line, "\t");
    const char *error = strsep(&line, "\t");
    if (operation == NULL)
        text_add(text, "%s\n", time);
    else if (error == NULL) /* A warning of the node. */
        text_add(text, "%s\t%s\n", time, operation);
    else
        text_add(text, "%s\t%s\t%s\t%s\n", time, operation, strsep(&path, "/"), error);
}

static bool keep_errors(struct diagnosis *diagnosis, const char *mount)
{
    char path[PATH_BYTES + 32];
    struct text all = {0}, kept = {0};
    (void)snprintf(path, sizeof path, "%s/.errors", mount);
    bool answers = add_file(&all, path);
    for (char *rest = all.bytes; rest != NULL && *rest != '\0';)
        add_without_records(&kept, strsep(&rest, "\n"));
    text_done(&all);
    keep(diagnosis, "errors", &kept);
    return answers;
}

/* False: no mount was found. */
static bool keep_mount(struct diagnosis *diagnosis)
{
    static const struct {
        const char *name, *path;
    } files[] = {{"health", ".health"},
                 {"events", ".cluster/events"},
                 {"quorum", ".cluster/quorum"},
                 {"features", ".cluster/features"},
                 {"metrics", ".metrics"}};
    char mount[PATH_BYTES], path[PATH_BYTES + 32];
    if (!mount_find(diagnosis, mount)) {
        printf(
            "  no mount of this node was found: name it to have its health, events and metrics\n");
        return false;
    }
    bool answers = true;
    for (size_t i = 0; i < sizeof files / sizeof *files && answers; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", mount, files[i].path);
        answers = keep_file(diagnosis, files[i].name, path);
    }
    struct text mirrors = {0};
    if (answers && keep_errors(diagnosis, mount))
        (void)add_output(&mirrors, mirrors_send, mount);
    if (mirrors.size > 0)
        keep(diagnosis, "mirrors", &mirrors);
    return true;
}

/* ---- versions and configuration ---- */

static void keep_versions(struct diagnosis *diagnosis)
{
    struct text text = {0};
    struct utsname system;
    text_add(&text, "topicfs %s\ndata %s\nprocess %d\n", TOPICFS_VERSION,
             diagnosis->settings->data_directory, diagnosis->node);
    if (uname(&system) == 0)
        text_add(&text, "%s %s %s\n", system.sysname, system.release, system.machine);
    (void)add_file(&text, "/etc/os-release");
    keep(diagnosis, "versions", &text);
}

/* What differs from the defaults. */
static void keep_configuration(struct diagnosis *diagnosis)
{
    struct text text = {0};
    for (uint32_t i = 0; i < config_row_count; i++) {
        const struct config_row *row = &config_rows[i];
        enum config_source source;
        if (!(row->scope & CONFIG_NODE))
            continue;
        const char *value = config_node_value(diagnosis->settings->config, row->key, &source);
        if (value == NULL || source == CONFIG_SOURCE_DEFAULT)
            continue;
        /* No node starts with a password in the backup's addresses, but somebody may have tried. */
        bool is_hidden = row->sensitive || (strstr(row->key, "topicfs.backup.") == row->key &&
                                            strpbrk(value, "@?") != NULL);
        text_add(&text, "%s=%s\n", row->key, is_hidden ? "[hidden]" : value);
    }
    keep(diagnosis, "configuration", &text);
}

/* ---- the service ---- */

#define SERVICE_DIRECTORY "/etc/topicfs/"

void diagnose_choose_file(struct options *options)
{
    static const char file[] = SERVICE_DIRECTORY "server.properties";
    if (options->config_file == NULL && options->override_count == 0 && !options->container &&
        geteuid() == 0 && access(file, R_OK) == 0)
        options->config_file = file;
}

/* The unit topicfs reads server.properties, and topicfs@NAME reads NAME.properties. They report to
 * the journal. The file names the unit also when the node does not run. */
static void keep_journal(struct diagnosis *diagnosis, const char *config_file)
{
    char name[256], unit[sizeof name + 32];
    struct text text = {0};
    if (config_file == NULL ||
        strncmp(config_file, SERVICE_DIRECTORY, strlen(SERVICE_DIRECTORY)) != 0)
        return;
    (void)snprintf(name, sizeof name, "%s", config_file + strlen(SERVICE_DIRECTORY));
    char *ending = strstr(name, ".properties");
    if (ending == NULL)
        return;
    *ending = '\0';
    bool is_instance = strcmp(name, "server") != 0;
    (void)snprintf(unit, sizeof unit, "topicfs%s%s.service", is_instance ? "@" : "",
                   is_instance ? name : "");
    (void)add_output(&text, journal_send, unit);
    keep(diagnosis, "journal", &text);
}

enum error diagnose(const struct options *options, const struct settings *settings,
                    struct failure *failure)
{
    const char *file = options->diagnosis_file;
    struct diagnosis diagnosis = {
        .settings = settings, .now_s = time(NULL), .node = node_find(settings)};
    int descriptor = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    diagnosis.file = descriptor < 0 ? NULL : fdopen(descriptor, "w");
    if (diagnosis.file == NULL)
        return failure_because(failure, ERROR_STORAGE, "%s: %s", file, strerror(errno));
    printf("%s: read it before you send it; it has names of topics and hosts, no records\n", file);
    keep_versions(&diagnosis);
    keep_configuration(&diagnosis);
    (void)keep_file(&diagnosis, "report", settings->report_file);
    keep_crash(&diagnosis);
    keep_journal(&diagnosis, options->config_file);
    int refused = diagnosis.node > 0 ? 0 : remains_find(settings);
    if (diagnosis.node > 0)
        keep_process(&diagnosis);
    else if (refused == 0)
        printf("  the node of %s does not run%s\n", settings->data_directory,
               geteuid() == 0 ? "" : "; for the service, run this as root");
    bool has_mount = keep_mount(&diagnosis);
    archive_finish(diagnosis.file);
    bool failed = ferror(diagnosis.file) != 0;
    if (fclose(diagnosis.file) != 0 || failed)
        return failure_because(failure, ERROR_STORAGE, "%s: it could not be written whole", file);
    if (refused == 0 || has_mount)
        return ERROR_NONE;
    (void)fflush(stdout); /* The verdict comes last, also in a pipe. */
    if (refused != ENOENT)
        return failure_because(failure, ERROR_NOT_PERMITTED,
                               "cannot read the node's files in %.100s (%s): remove the archive, "
                               "and repeat this as root or as the node's user",
                               settings->data_directory, strerror(refused));
    return failure_because(failure, ERROR_NOT_FOUND,
                           "found no node in %.100s: remove the archive, and repeat this with the "
                           "node's -c and --override options%s",
                           settings->data_directory,
                           geteuid() == 0 ? "" : ", or as root for the service");
}
