/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the conditions of a mount one by one, because libfuse returns no cause. Not every container
 * can be recognised from inside, so a remedy covers both a host and a container. */
#include "fs/kernel/mount_refusal.h"

#include "fs/kernel/mounter.h"
#include "fs/process/capabilities.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define LEAD "cannot mount "

enum { CALLER_BYTES = 20 }; /* For a step that a caller puts in front, such as "cannot start". */

static const char *device_obstacle(int refusal)
{
    if (refusal == ENOENT)
        return "/dev/fuse is missing; run modprobe fuse as root, or give a container "
               "--device /dev/fuse --cap-add SYS_ADMIN";
    if (refusal == ENODEV || refusal == ENXIO)
        return "the kernel has no driver for /dev/fuse; run modprobe fuse as root on the host";
    if (refusal == EACCES)
        return "/dev/fuse cannot be opened by this user; run chmod 666 /dev/fuse as root";
    if (refusal == EPERM)
        return "a device policy closes /dev/fuse; give a container --device /dev/fuse, or a "
               "service DeviceAllow=/dev/fuse";
    return "/dev/fuse cannot be opened; check the limits on open files and memory";
}

static bool helper_find(const char *folders, struct stat *ret_status)
{
    while (folders != NULL && *folders != '\0') {
        char path[PATH_MAX];
        size_t size = strcspn(folders, ":");
        if (snprintf(path, sizeof path, "%.*s/fusermount3", (int)size, folders) < PATH_MAX &&
            access(path, X_OK) == 0 && stat(path, ret_status) == 0)
            return true;
        folders += size + (folders[size] == ':');
    }
    return false;
}

static bool users_may_allow_others(void)
{
    char line[256], word[32];
    bool may = false;
    FILE *file = fopen("/etc/fuse.conf", "re");
    if (file == NULL)
        return false;
    while (!may && fgets(line, sizeof line, file) != NULL)
        may = sscanf(line, "%31s", word) == 1 && strcmp(word, "user_allow_other") == 0;
    (void)fclose(file);
    return may;
}

/* Without CAP_SYS_ADMIN, libfuse mounts through fusermount3. NULL: nothing is in its way. */
static const char *helper_obstacle(const char *path, bool allow_other)
{
    struct stat helper;
    if (prctl(PR_CAPBSET_READ, CAP_SYS_ADMIN) == 0)
        return "CAP_SYS_ADMIN is withheld; give a container --cap-add SYS_ADMIN, or add it to a "
               "service's CapabilityBoundingSet";
    if (!helper_find("/usr/bin:/bin", &helper) && !helper_find(getenv("PATH"), &helper))
        return "this user has no fusermount3 to run; install the package fuse3";
    if (prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 1)
        return "fusermount3 may not gain CAP_SYS_ADMIN; turn off a container's no-new-privileges, "
               "or a service's NoNewPrivileges";
    if (!(helper.st_mode & S_ISUID) || helper.st_uid != 0)
        return "fusermount3 is not setuid root; install the package fuse3 again";
    if (access(path, W_OK) != 0)
        return "this user may not write to the mount point; choose a directory of your own";
    if (allow_other && !users_may_allow_others())
        return "only root may open a mount to others; add the line user_allow_other to "
               "/etc/fuse.conf";
    return NULL;
}

enum error mount_refusal_explain(const char *path, bool allow_other, struct failure *failure)
{
    int refusal = mounter_device_refusal();
    const char *obstacle = NULL;
    if (refusal != 0)
        obstacle = device_obstacle(refusal);
    else if (!capabilities_have(CAPABILITY(CAP_SYS_ADMIN)))
        obstacle = helper_obstacle(path, allow_other);
    if (obstacle == NULL)
        obstacle = "the system forbids it; see dmesg for AppArmor or SELinux, or give a container "
                   "--security-opt apparmor=unconfined";
    /* A failure is cut at its end, so a long path gives way to the remedy. */
    size_t room = sizeof failure->where - CALLER_BYTES -
                  sizeof(LEAD "...: " MOUNT_REFUSAL_ALTERNATIVE) - strlen(obstacle);
    size_t cut = strlen(path) > room ? strlen(path) - room : 0;
    return failure_because(failure, ERROR_NOT_PERMITTED, LEAD "%s%s: %s", cut > 0 ? "..." : "",
                           path + cut, obstacle);
}

const char *mount_refusal_take_remedy(struct failure *failure)
{
    char *mark = strrchr(failure->where, ';');
    if (mark == NULL || strncmp(failure->where, LEAD, strlen(LEAD)) != 0)
        return NULL;
    *mark = '\0';
    return mark + strlen("; ");
}
