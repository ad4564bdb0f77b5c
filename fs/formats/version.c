/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes versions. */
#include "fs/formats/version.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

const char *version_write(struct version version, char ret_text[VERSION_TEXT_BYTES])
{
    char id[1 + UUID_TEXT_BYTES] = "";
    if (!uuid_is_zero(&version.topic_id)) {
        id[0] = ':';
        uuid_to_text(&version.topic_id, id + 1);
    }
    if (version_is_none(version))
        (void)snprintf(ret_text, VERSION_TEXT_BYTES, "none");
    else
        (void)snprintf(ret_text, VERSION_TEXT_BYTES, "%" PRId32 ":%" PRId64 "%s", version.partition,
                       version.offset, id);
    return ret_text;
}

bool version_read(struct slice text, struct version *ret_version)
{
    char copy[VERSION_TEXT_BYTES], *end;
    struct version version = VERSION_NONE;
    if (text.size == 0 || text.size >= sizeof copy)
        return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    long long partition = strtoll(copy, &end, 10);
    long long offset = *end == ':' ? strtoll(end + 1, &end, 10) : -1;
    if (partition >= 0 && partition <= INT32_MAX && offset >= 0 && offset < INT64_MAX)
        version = (struct version){.partition = (int32_t)partition, .offset = offset};
    if (*end == ':' && !uuid_from_text(end + 1, &version.topic_id))
        return false;
    if (!slice_equals_text(text, version_write(version, copy)))
        return false;
    *ret_version = version;
    return true;
}
