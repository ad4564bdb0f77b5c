/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: a manifest's head, its root, and a page. The input is a head, two bytes that
 * give the root's size, the root, and the page. */
#include "backup/manifest/format.h"
#include "base/assertion.h"
#include "base/byteorder.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void pieces_check(const struct log_piece *pieces, uint32_t count, int64_t from, int64_t to)
{
    for (uint32_t i = 0; i < count; i++) {
        ASSERT(pieces[i].base_offset == from && pieces[i].end_offset > from);
        from = pieces[i].end_offset;
    }
    ASSERT(from == to);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { ROOT_AT = MANIFEST_HEAD_BYTES + 2 };
    struct manifest_load load = {0};
    if (size < ROOT_AT || !manifest_head_decode(data, &load.head) ||
        load_be16(data + MANIFEST_HEAD_BYTES) > size - ROOT_AT)
        return 0;
    struct slice root = slice_from(data + ROOT_AT, load_be16(data + MANIFEST_HEAD_BYTES));
    struct slice page = slice_from(root.data + root.size, size - ROOT_AT - root.size);
    struct manifest *manifest, *again;
    if (manifest_root_decode(&load, root, &manifest) != ERROR_NONE)
        return 0;
    bool is_whole = true;
    for (uint32_t i = 0; i < manifest->page_count && is_whole; i++)
        is_whole = manifest_page_decode(manifest, &manifest->pages[i], page);
    if (is_whole)
        pieces_check(manifest->pieces, manifest->piece_count, load.head.start_offset,
                     load.head.end_offset);
    load.known = manifest;
    load.omits_known = true;
    enum error error = manifest_root_decode(&load, root, &again);
    ASSERT(error == ERROR_NONE);
    ASSERT(again->piece_count == manifest->piece_count - again->page_count * MANIFEST_PAGE_PIECES);
    manifest_free(again);
    manifest_free(manifest);
    return 0;
}
