/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the paths and headers of requests. Pure. */
#ifndef FS_WEB_SYNTAX_H
#define FS_WEB_SYNTAX_H

#include "base/slice.h"
#include "handle/cluster/files_request.h"

/* These take something off the front of `rest`. False: it is not there. A number has no sign. */
bool prefix_take(struct slice *rest, const char *prefix);
bool decimal_take(struct slice *rest, int64_t *ret_number);

/* Decodes each name of a URL's path once. Returns NULL, or why it is no path of the tree. */
const char *url_path_decode(struct slice raw, char ret_path[FILES_PATH_BYTES_MAX + 1]);

/* Returns the status: 206 for the bytes from *ret_from up to *ret_to, 416 if the file lacks them,
 * or 200 with the whole file. A malformed header or one with several ranges gives 200. */
int byte_range_parse(struct slice header, int64_t size, int64_t *ret_from, int64_t *ret_to);

#endif
