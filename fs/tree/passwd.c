/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a uid without an entry from a look-up that has failed. */
#include "fs/tree/passwd.h"

#include "base/memory.h"

#include <errno.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

enum { PASSWD_BYTES = 16 << 10 };

bool passwd_name(uid_t uid, char ret_name[PRINCIPAL_NAME_BYTES])
{
    struct passwd entry, *found = NULL;
    char *bytes = memory_allocate_raw(PASSWD_BYTES);
    int cause = bytes == NULL ? ENOMEM : getpwuid_r(uid, &entry, bytes, PASSWD_BYTES, &found);
    bool known = cause == 0 && found != NULL && strlen(found->pw_name) < PRINCIPAL_NAME_BYTES;
    if (known)
        memcpy(ret_name, found->pw_name, strlen(found->pw_name) + 1);
    memory_free(bytes);
    /* glibc gives ENOENT for a service that is down, and for an image without any passwd file. */
    if (cause == ESRCH || (cause == ENOENT && access("/etc/passwd", F_OK) != 0))
        cause = 0;
    errno = cause == 0 && found != NULL && !known ? ENAMETOOLONG : cause;
    return known;
}
