/* SPDX-License-Identifier: Apache-2.0 */
/* Headers and blocks of tar. */
#include "commands/diagnose/archive.h"

#include "base/assertion.h"

#include <string.h>

enum { BLOCK_BYTES = 512 };

struct tar_header {
    char name[100];
    char mode[8], uid[8], gid[8];
    char size[12], modified[12];
    char checksum[8];
    char type;
    char link[100];
    char magic[6], version[2];
    char rest[247];
};

_Static_assert(sizeof(struct tar_header) == BLOCK_BYTES, "tar wants blocks");

void archive_add(FILE *file, const char *name, const struct text *text, int64_t modified_s)
{
    static const char zeros[BLOCK_BYTES];
    struct tar_header header = {.type = '0', .magic = "ustar", .version = {'0', '0'}};
    unsigned sum = 0;
    ASSERT(strlen(name) <= ARCHIVE_NAME_BYTES_MAX);
    (void)snprintf(header.name, sizeof header.name, "%s", name);
    (void)snprintf(header.mode, sizeof header.mode, "%07o", 0600);
    (void)snprintf(header.uid, sizeof header.uid, "%07o", 0);
    (void)snprintf(header.gid, sizeof header.gid, "%07o", 0);
    (void)snprintf(header.size, sizeof header.size, "%011llo", (unsigned long long)text->size);
    (void)snprintf(header.modified, sizeof header.modified, "%011llo",
                   (unsigned long long)modified_s);
    memset(header.checksum, ' ', sizeof header.checksum); /* As it is counted. */
    for (size_t i = 0; i < sizeof header; i++)
        sum += ((const unsigned char *)&header)[i];
    (void)snprintf(header.checksum, sizeof header.checksum, "%06o", sum);
    (void)fwrite(&header, sizeof header, 1, file);
    if (text->size == 0)
        return;
    (void)fwrite(text->bytes, 1, text->size, file);
    (void)fwrite(zeros, 1, (BLOCK_BYTES - text->size % BLOCK_BYTES) % BLOCK_BYTES, file);
}

void archive_finish(FILE *file)
{
    static const char zeros[2 * BLOCK_BYTES];
    (void)fwrite(zeros, sizeof zeros, 1, file);
}
