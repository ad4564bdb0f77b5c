/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the system's name service for a user's name. It may block for long. */
#ifndef FS_TREE_PASSWD_H
#define FS_TREE_PASSWD_H

#include "fs/tree/principals.h"

/* It is a principals_passwd. */
bool passwd_name(uid_t uid, char ret_name[PRINCIPAL_NAME_BYTES]);

#endif
