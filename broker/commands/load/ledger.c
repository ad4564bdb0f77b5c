/* SPDX-License-Identifier: Apache-2.0 */
/* "load rows=2/5 crc=STORED/WHOLE run=RUN/ORIGIN offsets=STARTS/ENDS key=CRC text=CRC
 * stem=BYTES/CRC". Only the rows are decimal. A later release may add words at the end. */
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

void load_ledger_groups_name(const char *topic, const char *path, struct load_digest first,
                             struct load_digest whole, struct ledger_groups *ret_groups)
{
    char topic_part[PART_BYTES + 10], file_part[PART_BYTES + 10];
    const char *slash = strrchr(path, '/');
    part_make(topic, topic_part);
    part_make(slash == NULL ? path : slash + 1, file_part);
    (void)snprintf(ret_groups->of_records, LEDGER_GROUP_BYTES,
                   "load:%s:rows:%016" PRIx64 "-%016" PRIx64, topic_part, first.crc, whole.crc);
    ret_groups->topic_bytes = strlen("load::") + strlen(topic_part);
    ret_groups->shared_bytes =
        (size_t)(strrchr(ret_groups->of_records, '-') - ret_groups->of_records);
    (void)snprintf(ret_groups->of_name, LEDGER_GROUP_BYTES, "load:%s:file:%s", topic_part,
                   file_part);
}

const char *load_ledger_write(const struct ledger_entry *entry, char out[LEDGER_TEXT_BYTES])
{
    const struct ledger_file *file = &entry->file;
    const struct ledger_origin *origin = &entry->origin;
    (void)snprintf(out, LEDGER_TEXT_BYTES,
                   LOAD_METADATA_PREFIX "%" PRId64 "/%" PRId64 " crc=%" PRIx64 "/%" PRIx64
                                        " run=%" PRIx64 "/%" PRIx64 " offsets=%" PRIx64 "/%" PRIx64
                                        " key=%" PRIx64 " text=%" PRIx64 " stem=%" PRIx64
                                        "/%" PRIx64,
                   entry->stored.rows, file->whole.rows, entry->stored.crc, file->whole.crc,
                   entry->run, origin->run, origin->offsets.starts, origin->offsets.ends, file->key,
                   file->text_crc, file->stem_bytes, file->stem_crc);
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
    struct ledger_file *file = &ret_entry->file;
    struct ledger_origin *origin = &ret_entry->origin;
    uint64_t stored, whole;
    (void)snprintf(copy, sizeof copy, "%.*s", SLICE_PRINT(text));
    if (!number_take(&at, LOAD_METADATA_PREFIX, 10, &stored) ||
        !number_take(&at, "/", 10, &whole) ||
        !number_take(&at, " crc=", 16, &ret_entry->stored.crc) ||
        !number_take(&at, "/", 16, &file->whole.crc) ||
        !number_take(&at, " run=", 16, &ret_entry->run) ||
        !number_take(&at, "/", 16, &origin->run) ||
        !number_take(&at, " offsets=", 16, &origin->offsets.starts) ||
        !number_take(&at, "/", 16, &origin->offsets.ends) ||
        !number_take(&at, " key=", 16, &file->key) ||
        !number_take(&at, " text=", 16, &file->text_crc) ||
        !number_take(&at, " stem=", 16, &file->stem_bytes) ||
        !number_take(&at, "/", 16, &file->stem_crc))
        return false;
    ret_entry->stored.rows = (int64_t)stored;
    file->whole.rows = (int64_t)whole;
    return stored > 0 && stored <= whole && whole <= INT64_MAX && (*at == '\0' || *at == ' ');
}
