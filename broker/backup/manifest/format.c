/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes heads, roots and pages. */
#include "backup/manifest/format.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/memory.h"
#include "base/search.h"
#include "catalog/note_kinds.h"
#include "log/tier.h"

/* ---- heads ---- */

void manifest_head_text(const struct manifest_head *head, char ret_text[MANIFEST_NOTE_BYTES])
{
    (void)note_write(head, ret_text, MANIFEST_NOTE_BYTES);
}

struct manifest_head manifest_head_of(const struct catalog *catalog, const struct uuid *topic_id,
                                      int32_t partition)
{
    struct catalog_note place = {NOTE_MANIFEST, *topic_id, partition};
    struct manifest_head head;
    (void)note_find(catalog, place, &head);
    return head;
}

/* ---- in memory ---- */

/* Takes the reference to `array`, which may be NULL after a refusal. */
static struct manifest *manifest_in(struct piece_array *array, uint32_t first, uint32_t piece_count,
                                    uint32_t page_count)
{
    struct manifest *manifest =
        array == NULL ? NULL
                      : memory_allocate(sizeof *manifest + page_count * sizeof *manifest->pages);
    if (manifest == NULL) {
        piece_array_unref(array);
        return NULL;
    }
    manifest->array = array;
    manifest->pieces = array->pieces + first;
    manifest->piece_count = piece_count;
    manifest->pages = (struct manifest_page *)(manifest + 1);
    manifest->page_count = page_count;
    return manifest;
}

struct manifest *manifest_new(uint32_t piece_count, uint32_t page_count)
{
    return manifest_in(piece_array_new(piece_count, piece_count), 0, piece_count, page_count);
}

struct manifest *manifest_new_behind(const struct manifest *known, uint32_t kept_count,
                                     uint32_t piece_count, uint32_t page_count)
{
    if (kept_count == 0)
        return manifest_new(piece_count, page_count);
    ASSERT(kept_count <= known->piece_count && kept_count <= piece_count);
    struct piece_array *array = known->array;
    const struct log_piece *kept = known->pieces + known->piece_count - kept_count;
    /* An array of mostly dropped pieces is given up. */
    if (piece_count >= array->capacity / 2 &&
        piece_array_claim(array, kept + kept_count, piece_count - kept_count))
        return manifest_in(piece_array_ref(array), (uint32_t)(kept - array->pieces), piece_count,
                           page_count);
    array = piece_array_new(piece_count, piece_count + piece_count / 4);
    if (array != NULL)
        memcpy(array->pieces, kept, kept_count * sizeof *kept);
    return manifest_in(array, 0, piece_count, page_count);
}

void manifest_free(struct manifest *manifest)
{
    if (manifest != NULL)
        piece_array_unref(manifest->array);
    memory_free(manifest);
}

const struct manifest_page *manifest_page_at(const struct manifest *manifest, int64_t base_offset)
{
    uint32_t count = manifest == NULL ? 0 : manifest->page_count;
    uint32_t at = lower_bound(i, 0, count, manifest->pages[i].base_offset < base_offset);
    if (at == count || manifest->pages[at].base_offset != base_offset)
        return NULL;
    return &manifest->pages[at];
}

/* ---- encoding ---- */

static void pieces_encode(struct buffer *object, const struct log_piece *pieces, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++, object->size += LOG_PIECE_BYTES)
        log_piece_encode(&pieces[i], object->data + object->size);
}

static struct buffer *sealed(struct buffer *object, const struct manifest *manifest,
                             const struct uuid *id)
{
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_MANIFEST, &manifest->head.generation, id, key);
    object_seal(object, OBJECT_MANIFEST, key);
    return object;
}

static size_t root_bytes(uint32_t piece_count, uint32_t page_count)
{
    return MANIFEST_COUNTS_BYTES + (size_t)piece_count * LOG_PIECE_BYTES +
           (size_t)page_count * MANIFEST_ENTRY_BYTES;
}

struct buffer *manifest_root_encode(const struct manifest *manifest)
{
    uint32_t front = manifest->page_count > 0 ? manifest->pages[0].first_piece : 0;
    uint32_t back = manifest->piece_count - front - manifest->page_count * MANIFEST_PAGE_PIECES;
    struct buffer *object =
        buffer_new(root_bytes(front + back, manifest->page_count) + OBJECT_TRAILER_BYTES);
    if (object == NULL)
        return NULL;
    store_be32(object->data, front);
    store_be32(object->data + 4, manifest->page_count);
    store_be32(object->data + 8, back);
    object->size = MANIFEST_COUNTS_BYTES;
    pieces_encode(object, manifest->pieces, front);
    for (uint32_t i = 0; i < manifest->page_count; i++, object->size += MANIFEST_ENTRY_BYTES) {
        const struct manifest_page *page = &manifest->pages[i];
        uint8_t *entry = object->data + object->size;
        memcpy(entry, page->id.bytes, UUID_BYTES);
        store_be64(entry + 16, (uint64_t)page->base_offset);
        store_be64(entry + 24, (uint64_t)page->end_offset);
        store_be64(entry + 32, (uint64_t)page->batch_bytes);
    }
    pieces_encode(object, manifest->pieces + manifest->piece_count - back, back);
    return sealed(object, manifest, &manifest->head.id);
}

struct buffer *manifest_page_encode(const struct manifest *manifest,
                                    const struct manifest_page *page)
{
    struct buffer *object = buffer_new(MANIFEST_PAGE_BYTES + OBJECT_TRAILER_BYTES);
    if (object == NULL)
        return NULL;
    pieces_encode(object, manifest->pieces + page->first_piece, MANIFEST_PAGE_PIECES);
    return sealed(object, manifest, &page->id);
}

/* ---- decoding ---- */

/* The next entry must begin at `offset`, and all that follow must add up to `bytes_left`. */
struct chain {
    int64_t offset;
    int64_t bytes_left;
};

static bool chain_add(struct chain *chain, int64_t base_offset, int64_t end_offset, int64_t bytes)
{
    if (base_offset != chain->offset || end_offset <= base_offset || bytes < 0 ||
        bytes > chain->bytes_left)
        return false;
    chain->offset = end_offset;
    chain->bytes_left -= bytes;
    return true;
}

static bool pieces_decode(const uint8_t *bytes, uint32_t count, struct chain *chain,
                          struct log_piece *ret_pieces)
{
    for (uint32_t i = 0; i < count; i++) {
        struct log_piece *piece = &ret_pieces[i];
        if (!log_piece_decode(bytes + (size_t)i * LOG_PIECE_BYTES, piece) ||
            !chain_add(chain, piece->base_offset, piece->end_offset, piece->batch_bytes))
            return false;
    }
    return true;
}

static void entry_decode(const struct manifest_load *load, const uint8_t *entries, uint32_t index,
                         struct manifest_page *ret_page)
{
    const uint8_t *entry = entries + (size_t)index * MANIFEST_ENTRY_BYTES;
    *ret_page = (struct manifest_page){.piece_count = MANIFEST_PAGE_PIECES,
                                       .base_offset = (int64_t)load_be64(entry + 16),
                                       .end_offset = (int64_t)load_be64(entry + 24),
                                       .batch_bytes = (int64_t)load_be64(entry + 32)};
    memcpy(ret_page->id.bytes, entry, UUID_BYTES);
    const struct manifest_page *known = manifest_page_at(load->known, ret_page->base_offset);
    if (known != NULL && uuid_equals(&load->known->head.generation, &load->head.generation) &&
        uuid_equals(&known->id, &ret_page->id) && known->end_offset == ret_page->end_offset &&
        known->batch_bytes == ret_page->batch_bytes &&
        (load->omits_known || known->piece_count > 0))
        ret_page->piece_count = 0;
}

static bool root_fill(const struct manifest_load *load, const uint8_t *bytes, uint32_t front,
                      struct manifest *manifest)
{
    struct chain chain = {load->head.start_offset, load->head.batch_bytes};
    if (!pieces_decode(bytes, front, &chain, manifest->pieces))
        return false;
    bytes += (size_t)front * LOG_PIECE_BYTES;
    uint32_t next = front;
    for (uint32_t i = 0; i < manifest->page_count; i++) {
        struct manifest_page *page = &manifest->pages[i];
        entry_decode(load, bytes, i, page);
        if (!chain_add(&chain, page->base_offset, page->end_offset, page->batch_bytes))
            return false;
        page->first_piece = next;
        next += page->piece_count;
    }
    bytes += (size_t)manifest->page_count * MANIFEST_ENTRY_BYTES;
    return pieces_decode(bytes, manifest->piece_count - next, &chain, manifest->pieces + next) &&
           chain.offset == load->head.end_offset && chain.bytes_left == 0 &&
           manifest->pieces[manifest->piece_count - 1].last_epoch == load->head.last_epoch;
}

enum error manifest_root_decode(const struct manifest_load *load, struct slice payload,
                                struct manifest **ret_manifest)
{
    if (payload.size < MANIFEST_COUNTS_BYTES)
        return ERROR_CORRUPT_MESSAGE;
    uint32_t front = load_be32(payload.data);
    uint32_t page_count = load_be32(payload.data + 4);
    uint32_t back = load_be32(payload.data + 8);
    if (front >= MANIFEST_PAGE_PIECES || page_count > MANIFEST_PAGES_MAX || back == 0 ||
        back > MANIFEST_PAGE_PIECES || payload.size != root_bytes(front + back, page_count))
        return ERROR_CORRUPT_MESSAGE;
    uint32_t piece_count = front + back;
    for (uint32_t i = 0; i < page_count; i++) {
        struct manifest_page page;
        entry_decode(load, payload.data + root_bytes(front, 0), i, &page);
        piece_count += page.piece_count;
    }
    struct manifest *manifest = manifest_new(piece_count, page_count);
    if (manifest == NULL)
        return ERROR_OUT_OF_MEMORY;
    manifest->head = load->head;
    if (!root_fill(load, payload.data + MANIFEST_COUNTS_BYTES, front, manifest)) {
        manifest_free(manifest);
        return ERROR_CORRUPT_MESSAGE;
    }
    *ret_manifest = manifest;
    return ERROR_NONE;
}

bool manifest_page_is_missing(const struct manifest *manifest, const struct manifest_page *page)
{
    return page->piece_count > 0 && manifest->pieces[page->first_piece].end_offset == 0;
}

bool manifest_page_decode(struct manifest *manifest, const struct manifest_page *page,
                          struct slice payload)
{
    struct chain chain = {page->base_offset, page->batch_bytes};
    return payload.size == MANIFEST_PAGE_BYTES &&
           pieces_decode(payload.data, MANIFEST_PAGE_PIECES, &chain,
                         manifest->pieces + page->first_piece) &&
           chain.offset == page->end_offset && chain.bytes_left == 0;
}

/* ---- completing ---- */

struct run {
    const struct log_piece *pieces;
    uint32_t count;
};

/* Run 0 is the root's front, then come the pages, and the root's back. There is a page. */
static struct run run_at(const struct manifest *partial, const struct manifest *known,
                         uint32_t index)
{
    if (index == 0)
        return (struct run){partial->pieces, partial->pages[0].first_piece};
    if (index > partial->page_count) {
        const struct manifest_page *last = &partial->pages[partial->page_count - 1];
        uint32_t first = last->first_piece + last->piece_count;
        return (struct run){partial->pieces + first, partial->piece_count - first};
    }
    const struct manifest_page *page = &partial->pages[index - 1];
    if (page->piece_count > 0)
        return (struct run){partial->pieces + page->first_piece, MANIFEST_PAGE_PIECES};
    return (struct run){known->pieces + manifest_page_at(known, page->base_offset)->first_piece,
                        MANIFEST_PAGE_PIECES};
}

static bool pieces_equal(const struct log_piece *left, const struct log_piece *right,
                         uint32_t count)
{
    uint8_t bytes[2][LOG_PIECE_BYTES];
    for (uint32_t i = 0; left != right && i < count; i++) {
        log_piece_encode(&left[i], bytes[0]);
        log_piece_encode(&right[i], bytes[1]);
        if (memcmp(bytes[0], bytes[1], LOG_PIECE_BYTES) != 0)
            return false;
    }
    return true;
}

/* With how many of the last pieces of `known` the whole of `partial` begins. */
static uint32_t kept_count_of(const struct manifest *partial, const struct manifest *known)
{
    uint32_t first =
        tier_piece_index(known->pieces, known->piece_count, partial->head.start_offset);
    uint32_t at = first;
    for (uint32_t i = 0; i < partial->page_count + 2 && at < known->piece_count; i++) {
        struct run run = run_at(partial, known, i);
        uint32_t count = run.count < known->piece_count - at ? run.count : known->piece_count - at;
        if (!pieces_equal(run.pieces, known->pieces + at, count))
            return 0;
        at += count;
    }
    return at == known->piece_count ? at - first : 0;
}

struct manifest *manifest_complete(const struct manifest *partial, const struct manifest *known)
{
    ASSERT(partial->page_count > 0);
    uint32_t count = partial->piece_count, kept_count = kept_count_of(partial, known);
    for (uint32_t i = 0; i < partial->page_count; i++)
        count += MANIFEST_PAGE_PIECES - partial->pages[i].piece_count;
    struct manifest *whole = manifest_new_behind(known, kept_count, count, partial->page_count);
    if (whole == NULL)
        return NULL;
    whole->head = partial->head;
    for (uint32_t i = 0, at = 0; i < partial->page_count + 2; i++) {
        struct run run = run_at(partial, known, i);
        for (uint32_t j = at < kept_count ? kept_count - at : 0; j < run.count; j++)
            whole->pieces[at + j] = run.pieces[j];
        if (i > 0 && i <= partial->page_count) {
            whole->pages[i - 1] = partial->pages[i - 1];
            whole->pages[i - 1].first_piece = at;
            whole->pages[i - 1].piece_count = run.count;
        }
        at += run.count;
    }
    return whole;
}
