/* SPDX-License-Identifier: Apache-2.0 */
/* "load rows=2/5 crc=STORED/WHOLE run=NUMBER". A later release may add words at the end. */
#include "commands/load/ledger.h"

#include "base/crc32c.h"
#include "wire/load_metadata.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { PART_BYTES = 100 }; /* Of a topic's or a file's name. A group is a directory in a mount. */

/* A name that has to be changed gets a checksum, so that it stays distinct. */
static void part_make(const char *name, char ret_part[PART_BYTES + 10])
{
    size_t size = 0;
    for (; name[size] != '\0' && size < PART_BYTES; size++)
        ret_part[size] =
            isalnum((uint8_t)name[size]) || strchr("._-", name[size]) != NULL ? name[size] : '_';
    ret_part[size] = '\0';
    if (strcmp(ret_part, name) != 0)
        (void)snprintf(ret_part + size, 10, "-%08" PRIx32, crc32c(0, name, strlen(name)));
}

void load_ledger_groups_name(const char *topic, const char *path, struct load_digest whole,
                             struct ledger_groups *ret_groups)
{
    char topic_part[PART_BYTES + 10], file_part[PART_BYTES + 10];
    const char *slash = strrchr(path, '/');
    part_make(topic, topic_part);
    part_make(slash == NULL ? path : slash + 1, file_part);
    (void)snprintf(ret_groups->of_records, LEDGER_GROUP_BYTES, "load:%s:rows:%016" PRIx64,
                   topic_part, whole.crc);
    (void)snprintf(ret_groups->of_name, LEDGER_GROUP_BYTES, "load:%s:file:%s", topic_part,
                   file_part);
}

const char *load_ledger_write(const struct ledger_entry *entry, char out[LEDGER_TEXT_BYTES])
{
    (void)snprintf(
        out, LEDGER_TEXT_BYTES,
        LOAD_METADATA_PREFIX "%" PRId64 "/%" PRId64 " crc=%" PRIx64 "/%" PRIx64 " run=%" PRIx64,
        entry->stored.rows, entry->whole.rows, entry->stored.crc, entry->whole.crc, entry->run);
    return out;
}

static bool number_take(char **at, const char *before, int base, uint64_t *ret_number)
{
    size_t size = strlen(before);
    if (strncmp(*at, before, size) != 0 || !isxdigit((uint8_t)(*at)[size]))
        return false;
    errno = 0;
    *ret_number = strtoull(*at + size, at, base);
    return errno == 0;
}

bool load_ledger_read(struct slice text, struct ledger_entry *ret_entry)
{
    char copy[LEDGER_TEXT_BYTES], *at = copy;
    uint64_t stored, whole;
    (void)snprintf(copy, sizeof copy, "%.*s", SLICE_PRINT(text));
    if (!number_take(&at, LOAD_METADATA_PREFIX, 10, &stored) ||
        !number_take(&at, "/", 10, &whole) ||
        !number_take(&at, " crc=", 16, &ret_entry->stored.crc) ||
        !number_take(&at, "/", 16, &ret_entry->whole.crc) ||
        !number_take(&at, " run=", 16, &ret_entry->run))
        return false;
    ret_entry->stored.rows = (int64_t)stored;
    ret_entry->whole.rows = (int64_t)whole;
    return stored > 0 && stored <= whole && whole <= INT64_MAX && (*at == '\0' || *at == ' ');
}
