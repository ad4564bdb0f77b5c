/* SPDX-License-Identifier: Apache-2.0 */
/* Each key has exactly one file name. Pure.
 *
 *   ann   a%2Fb   %2Ehidden   %~empty   FIRST-200-BYTES%~32-HEX-DIGITS
 *
 * No name begins with '.' or ends with '~', so those are free for views and temporary files. */
#ifndef FS_KEY_NAME_H
#define FS_KEY_NAME_H

#include "fs/formats/name.h"

enum { KEY_ORDER_BITS = 56 };

/* The hash by which the index and the listing are sorted. It is the same in every process. */
uint64_t key_order(struct slice key);

void key_name_write(struct slice key, char ret_name[FILE_NAME_BYTES_MAX + 1]);

struct key_name {
    uint64_t order;
    bool is_shortened; /* Only the index knows the key. */
    size_t size;
    uint8_t key[FILE_NAME_BYTES_MAX];
};

/* False: no key has this name. */
bool key_name_read(const char *name, struct key_name *ret_name);

#endif
