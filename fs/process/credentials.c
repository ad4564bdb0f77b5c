/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the lines Uid, Gid and Groups of /proc/PID/status (proc(5)). */
#include "fs/process/credentials.h"

#include "fs/process/proc.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>

enum { IDS = 4, ID_FOR_FILES = 3 };

static size_t numbers_read(const char *status, const char *label, id_t *ret_numbers, size_t most)
{
    size_t count = 0;
    const char *at = strstr(status, label);
    if (at == NULL)
        return 0;
    for (at += strlen(label); count < most && *at != '\n'; count++) {
        char *end;
        unsigned long number = strtoul(at, &end, 10);
        if (end == at || *end == '\0') /* The text may be cut within a number. */
            break;
        ret_numbers[count] = (id_t)number;
        at = end;
    }
    return count;
}

size_t credentials_groups(pid_t thread, uid_t uid, gid_t *ret_groups, size_t groups_max)
{
    char status[PROC_TEXT_BYTES];
    id_t uids[IDS], gids[IDS];
    if (!proc_read(thread, "status", status) || numbers_read(status, "\nUid:", uids, IDS) != IDS ||
        numbers_read(status, "\nGid:", gids, IDS) != IDS || uids[ID_FOR_FILES] != uid)
        return 0;
    ret_groups[0] = gids[ID_FOR_FILES];
    return 1 + numbers_read(status, "\nGroups:", ret_groups + 1, groups_max - 1);
}

size_t credentials_groups_of_user(uid_t uid, gid_t *ret_groups, size_t groups_max)
{
    size_t count = 0;
    DIR *all = opendir("/proc");
    if (all == NULL)
        return 0;
    for (const struct dirent *entry; count == 0 && (entry = readdir(all)) != NULL;)
        count =
            credentials_groups((pid_t)strtol(entry->d_name, NULL, 10), uid, ret_groups, groups_max);
    (void)closedir(all);
    return count;
}
