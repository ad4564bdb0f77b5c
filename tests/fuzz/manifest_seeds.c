/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the corpus of manifest_fuzz into a directory: a root without a page, and one with a page.
 */
#include "backup/manifest/format.h"
#include "base/assertion.h"
#include "base/byteorder.h"

#include <stdio.h>

static bool payload_write(FILE *file, struct buffer *object)
{
    bool is_written = fwrite(object->data, object->size - OBJECT_TRAILER_BYTES, 1, file) == 1;
    buffer_unref(object);
    return is_written;
}

static bool seed_write(const char *directory, uint32_t page_count)
{
    uint32_t count = 3 + page_count * MANIFEST_PAGE_PIECES;
    struct manifest *manifest = manifest_new(count, page_count);
    ASSERT(manifest != NULL);
    for (uint32_t i = 0; i < count; i++)
        manifest->pieces[i] = (struct log_piece){
            .object_bytes = 2000, .batch_bytes = 1000, .base_offset = i, .end_offset = i + 1};
    manifest->head =
        (struct manifest_head){.end_offset = count, .batch_bytes = (int64_t)count * 1000};
    if (page_count > 0)
        manifest->pages[0] =
            (struct manifest_page){.first_piece = 1,
                                   .base_offset = 1,
                                   .end_offset = 1 + MANIFEST_PAGE_PIECES,
                                   .batch_bytes = (int64_t)MANIFEST_PAGE_PIECES * 1000};
    struct buffer *root = manifest_root_encode(manifest);
    uint8_t head[MANIFEST_HEAD_BYTES + 2];
    manifest_head_encode(&manifest->head, head);
    store_be16(head + MANIFEST_HEAD_BYTES, (uint16_t)(root->size - OBJECT_TRAILER_BYTES));
    char path[4096];
    (void)snprintf(path, sizeof path, "%s/pages-%u", directory, page_count);
    FILE *file = fopen(path, "wb");
    ASSERT(file != NULL);
    bool is_written = fwrite(head, sizeof head, 1, file) == 1;
    is_written = payload_write(file, root) && is_written;
    if (page_count > 0)
        is_written =
            payload_write(file, manifest_page_encode(manifest, manifest->pages)) && is_written;
    manifest_free(manifest);
    return fclose(file) == 0 && is_written;
}

int main(int argc, char **argv)
{
    return argc == 2 && seed_write(argv[1], 0) && seed_write(argv[1], 1) ? 0 : 1;
}
