/* SPDX-License-Identifier: Apache-2.0 */
/* Reads one answer to ListObjectsV2. */
#ifndef BROKER_S3_LISTING_H
#define BROKER_S3_LISTING_H

#include "s3/workers.h"
#include "s3/xml.h"

/* Fills the entries and is_truncated of the job, which has no entries yet. Keys outside the request
 * are left out, so a truncated page may be empty; `ret_token` continues it. MALFORMED,
 * OUT_OF_MEMORY: the job has no entries. */
enum error listing_read(const struct libraries *libraries, struct slice document,
                        const char *prefix, struct job *job, char ret_token[XML_TEXT_BYTES]);

#endif
