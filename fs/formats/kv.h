/* SPDX-License-Identifier: Apache-2.0 */
/* The rule of .kv that its writer shares with the reader of a file's first line. Pure. */
#ifndef FS_FORMATS_KV_H
#define FS_FORMATS_KV_H

#include "base/slice.h"

/* A key may hold raw NULs, so a NUL alone does not tell UTF-16 from data. The writer escapes a line
 * for which this is true, and the reader refuses it as a first line. The rule must not change,
 * because the positions in .kv files depend on it. */
bool kv_reads_as_utf16(struct slice line);

#endif
