/* SPDX-License-Identifier: Apache-2.0 */
/* A link is one procedure. It reads its file, looks for a change, and closes, each on the pool. */
#include "daemon/mirror_files.h"

#include "base/memory.h"
#include "base/procedure.h"
#include "daemon/client_link.h"
#include "registry/remote/remote.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

enum { LOOK_MS = 2000, CLOSE_STEP_MS = 10 };

static const char suffix[] = ".properties";

struct file_link {
    struct mirror_files *files;
    struct mirror_link *owner;
    char path[PATH_MAX];
    struct stat seen; /* Taken before the file was read. */
    struct client_properties properties;
    struct client_link client;
    struct registry *registry;
    struct procedure procedure; /* A cancel closes the link. */
    bool has_changed;
    struct failure failure;
};

/* ---- closing ---- */

static void peers_closed(void *context)
{
    (void)context; /* peers_free waits for the thread. */
}

static void connections_close(void *context)
{
    struct file_link *link = context;
    if (link->client.peers != NULL)
        peers_close(link->client.peers, peers_closed, NULL);
    peers_free(link->client.peers);
    remote_registry_free(link->registry);
    client_properties_done(&link->properties);
}

/* ---- a changed file ---- */

/* A file that is removed counts too: the operator has withdrawn the login. */
static void file_look(void *context)
{
    struct file_link *link = context;
    struct stat now;
    link->has_changed = stat(link->path, &now) != 0 || now.st_ino != link->seen.st_ino ||
                        now.st_size != link->seen.st_size ||
                        now.st_ctim.tv_sec != link->seen.st_ctim.tv_sec ||
                        now.st_ctim.tv_nsec != link->seen.st_ctim.tv_nsec;
}

/* ---- opening ---- */

/* The name is checked here too, because a restored catalog may hold any. The suffix keeps keys and
 * keytabs beside the file from being parsed, and then quoted in an error. */
static enum error file_find(struct file_link *link, struct failure *failure)
{
    const char *name = link->owner->client, *directory = link->files->directory;
    const char *end = strrchr(name, '.');
    if (directory == NULL || directory[0] != '/')
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "topicfs.mirror.dir is not an absolute path");
    if (strchr(name, '/') != NULL || end == NULL || strcmp(end, suffix) != 0)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "a client file lies in %s, and its name ends in %s", directory,
                               suffix);
    if ((size_t)snprintf(link->path, sizeof link->path, "%s/%s", directory, name) >=
        sizeof link->path)
        return failure_at(failure, ERROR_NAME_TOO_LONG, "topicfs.mirror.dir");
    if (stat(link->path, &link->seen) != 0)
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s: %s", link->path,
                               strerror(errno));
    if (!S_ISREG(link->seen.st_mode))
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s is not a regular file",
                               link->path);
    return ERROR_NONE;
}

static enum error file_read(struct file_link *link, struct failure *failure)
{
    struct login *login = link->properties.login = login_new_in(link->files->directory);
    enum error error = login == NULL ? ERROR_OUT_OF_MEMORY : login_read(login, link->path, failure);
    if (error != ERROR_NONE)
        return error;
    if (login_value(login, "bootstrap.servers") == NULL)
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s lacks bootstrap.servers",
                               link->path);
    error = client_properties_finish(&link->properties, NULL, NULL, failure);
    return error == ERROR_NONE ? error : failure_at(failure, error, "%s", link->owner->client);
}

static void connections_open(void *context)
{
    struct file_link *link = context;
    enum error error = file_find(link, &link->failure);
    if (error == ERROR_NONE)
        error = file_read(link, &link->failure);
    const struct remote_registry_options registry = {.access = link->properties.registry,
                                                     .monitor = link->files->monitor,
                                                     .broker = link->files->broker,
                                                     .timeout_ms = MIRROR_LOGIN_TIMEOUT_MS,
                                                     .is_read_only = true};
    if (error == ERROR_NONE && registry.access != NULL)
        link->registry = remote_registry_new(&registry);
    if (error == ERROR_NONE)
        error = client_link_open(&link->client, link->files->monitor, &link->failure);
    if (error == ERROR_NONE)
        return;
    if (link->failure.code == ERROR_NONE)
        (void)failure_at(&link->failure, error, "%s", link->owner->client);
    connections_close(link);
}

/* ---- inside the monitor ---- */

static void link_run(struct procedure *self)
{
    struct file_link *link = container_of(self, struct file_link, procedure);
    struct mirror_link *owner = link->owner;
    /* The owner cannot close the link before it is open. */
    (void)work_await(self, WORK_REQUEST, connections_open, link);
    if (link->failure.code != ERROR_NONE)
        return;
    owner->caller = peers_caller(link->client.peers);
    owner->bootstrap = link->properties.brokers.each;
    owner->bootstrap_count = link->properties.brokers.count;
    owner->registry = link->registry;
    owner->state = link;
    owner->opened(owner, NULL);

    while (!link->has_changed && pause_await(self, LOOK_MS) == ERROR_NONE)
        (void)work_await(self, WORK_REQUEST, file_look, link);
    if (procedure_error(self) == ERROR_NONE)
        owner->changed(owner);
    (void)signal_await(self, PROCEDURE_FOREVER); /* Only the cancel ends it. */

    procedure_shield(self, true);
    while (!remote_registry_is_idle(link->registry))
        (void)pause_await(self, CLOSE_STEP_MS);
    (void)work_await(self, WORK_REQUEST, connections_close, link);
}

static void link_ended(struct procedure *procedure)
{
    struct file_link *link = container_of(procedure, struct file_link, procedure);
    if (link->failure.code != ERROR_NONE)
        link->owner->opened(link->owner, &link->failure);
    else
        link->owner->closed(link->owner);
    memory_free(link);
}

static enum error link_open(struct mirror_dialer *dialer, struct mirror_link *owner)
{
    struct file_link *link = memory_allocate(sizeof *link);
    if (link == NULL)
        return ERROR_OUT_OF_MEMORY;
    link->files = container_of(dialer, struct mirror_files, dialer);
    link->owner = owner;
    link->client = (struct client_link){.properties = &link->properties,
                                        .cluster = &owner->cluster,
                                        .id = "topicfs-mirror",
                                        .login_timeout_ms = MIRROR_LOGIN_TIMEOUT_MS};
    procedure_start(&link->procedure, monitor_executor(link->files->monitor), link_run, link_ended);
    return ERROR_NONE;
}

static void link_stop(struct mirror_dialer *dialer, struct mirror_link *owner)
{
    (void)dialer;
    remote_registry_stop(owner->registry);
}

static void link_close(struct mirror_dialer *dialer, struct mirror_link *owner)
{
    (void)dialer;
    procedure_cancel(&((struct file_link *)owner->state)->procedure);
}

struct mirror_dialer *mirror_files_init(struct mirror_files *files, struct monitor *monitor,
                                        struct broker *broker, const char *directory)
{
    *files =
        (struct mirror_files){.dialer = {.open = link_open, .stop = link_stop, .close = link_close},
                              .monitor = monitor,
                              .broker = broker,
                              .directory = directory};
    return &files->dialer;
}
