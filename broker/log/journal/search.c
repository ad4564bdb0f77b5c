/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the live files whole, and only the beginning of the dead ones. README.md says why that
 * misses nothing.
 *
 *   probe each file --> scan the newest --> scan those from its live_from --> in doubt, scan all */
#include "log/journal/search.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "log/journal/format.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { PROBE_BYTES = 2 * JOURNAL_BLOCK_BYTES };

/* The results of the probes, and the progress of the scans. */
struct survey {
    struct journal_head head;
    bool has_head;
    uint32_t newest;                            /* This file has the highest first sequence. */
    uint64_t first_sequence[JOURNAL_FILES_MAX]; /* 0: the file does not begin with a record. */
    bool is_scanned[JOURNAL_FILES_MAX];
};

/* ---- one file ---- */

static enum error file_read(struct journal_search *search, uint32_t index, size_t size_max,
                            uint64_t *ret_file_size)
{
    char name[FILE_PATH_BYTES];
    struct storage_file *file = NULL;
    ASSERT(index < search->mark->file_count);
    journal_file_name(index, name);
    search->loaded = UINT32_MAX;
    enum error error = storage_open(search->files, name, STORAGE_READ, &file);
    if (error == ERROR_NONE)
        error = storage_read(file, 0, search->bytes, size_max, &search->size);
    if (error == ERROR_NONE && ret_file_size != NULL)
        error = storage_size(file, ret_file_size);
    storage_close(file);
    if (error == ERROR_NONE && search->size == 0)
        error = ERROR_NOT_FOUND;
    if (error == ERROR_NOT_FOUND || error == ERROR_STORAGE)
        return failure_because(search->failure, error,
                               "%s is %s: check topicfs.journal.dir. If it is lost, set "
                               "topicfs.journal.lost=%016" PRIx64,
                               name, error == ERROR_NOT_FOUND ? "missing" : "unreadable",
                               search->mark->id);
    return error == ERROR_NONE ? error : failure_at(search->failure, error, "read %s", name);
}

enum error journal_search_load(struct journal_search *search, uint32_t index)
{
    if (index == search->loaded)
        return ERROR_NONE;
    enum error error = file_read(search, index, JOURNAL_FILE_BYTES_MAX, NULL);
    if (error == ERROR_NONE)
        search->loaded = index;
    return error;
}

static enum error header_check(struct journal_search *search, uint32_t index, uint64_t file_size)
{
    const uint8_t *header = search->bytes;
    bool is_sound = journal_header_is_sound(header, search->size);
    if (is_sound && (load_be64(header + FILE_ID_AT) != search->mark->id ||
                     load_be32(header + FILE_INDEX_AT) != index))
        return failure_because(
            search->failure, ERROR_MALFORMED,
            JOURNAL_FILE_PREFIX "%" PRIu32 " is from another node or run: " JOURNAL_ADVICE, index);
    if (is_sound && load_be32(header + FILE_SIZE_AT) == JOURNAL_BLOCK_BYTES)
        return ERROR_NONE; /* A crash may have interrupted journal_file_empty. */
    search->faults += !is_sound || load_be32(header + FILE_SIZE_AT) != file_size;
    return ERROR_NONE;
}

/* A record's contents cannot pass for a header: no client knows the journal's id. A block that has
 * either the id or the checksum that goes with it is a header that has rotted. */
static bool record_begins(struct journal_search *search, const uint8_t *block)
{
    uint8_t header[RECORD_CRC_AT];
    memcpy(header, block, sizeof header);
    store_be64(header, search->mark->id);
    bool has_id = load_be64(block) == search->mark->id;
    bool has_crc = load_be32(block + RECORD_CRC_AT) == crc32c(0, header, sizeof header);
    search->has_rotten_header = search->has_rotten_header || has_id != has_crc;
    return has_id && has_crc;
}

static enum error file_probe(struct journal_search *search, struct survey *survey, uint32_t index)
{
    const uint8_t *first = search->bytes + JOURNAL_BLOCK_BYTES;
    uint64_t size = 0;
    enum error error = file_read(search, index, PROBE_BYTES, &size);
    if (error != ERROR_NONE)
        return error;
    size = size < JOURNAL_FILE_BYTES_MAX ? size : JOURNAL_FILE_BYTES_MAX;
    search->journal_bytes += size;
    if (index == 0 && journal_header_is_sound(search->bytes, search->size))
        survey->has_head = journal_head_parse(search->bytes, &survey->head);
    if (search->size == PROBE_BYTES && record_begins(search, first))
        survey->first_sequence[index] = load_be64(first + RECORD_SEQUENCE_AT);
    if (survey->first_sequence[index] > survey->first_sequence[survey->newest])
        survey->newest = index;
    return header_check(search, index, size);
}

static enum error file_scan(struct journal_search *search, uint32_t index)
{
    enum error error = journal_search_load(search, index);
    size_t block_count = search->size / JOURNAL_BLOCK_BYTES;
    if (error != ERROR_NONE || block_count == 0)
        return error;
    struct found_record *grown =
        memory_resize(search->records, (search->record_count + block_count) * sizeof *grown);
    if (grown == NULL)
        return ERROR_OUT_OF_MEMORY;
    search->records = grown;
    for (size_t block = 1; block < block_count; block++) {
        size_t position = block * JOURNAL_BLOCK_BYTES;
        const uint8_t *header = search->bytes + position;
        if (!record_begins(search, header))
            continue;
        grown[search->record_count++] = (struct found_record){
            .sequence = load_be64(header + RECORD_SEQUENCE_AT),
            .live_from = load_be64(header + RECORD_LIVE_FROM_AT),
            .file = index,
            .position = (uint32_t)position,
            .body_size = load_be32(header + RECORD_SIZE_AT),
            .body_crc = load_be32(header + RECORD_BODY_CRC_AT),
        };
    }
    return ERROR_NONE;
}

/* ---- the ring ---- */

static int by_sequence(const void *a, const void *b)
{
    const struct found_record *one = a, *other = b;
    return one->sequence < other->sequence ? -1 : one->sequence > other->sequence;
}

/* Zeros if no record was found. */
static struct found_record last_record(const struct journal_search *search)
{
    return search->record_count > 0 ? search->records[search->record_count - 1]
                                    : (struct found_record){0};
}

/* Scans the files that may have the last record, and those that begin at `sequence` or later.
 * File 0 is always among them, because one fault can take both the head and its first record. */
static enum error files_scan_from(struct journal_search *search, struct survey *survey,
                                  uint64_t sequence)
{
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < search->mark->file_count; i++) {
        bool may_be_last = i == 0 || i == survey->head.file || i == survey->newest;
        if (survey->is_scanned[i] || (!may_be_last && survey->first_sequence[i] < sequence))
            continue;
        survey->is_scanned[i] = true;
        error = file_scan(search, i);
    }
    if (search->record_count > 0)
        qsort(search->records, search->record_count, sizeof *search->records, by_sequence);
    return error;
}

static bool has_gap(const struct journal_search *search)
{
    uint64_t expected = last_record(search).live_from;
    for (size_t i = 0; i < search->record_count; i++) {
        if (search->records[i].sequence > expected)
            return true;
        expected += search->records[i].sequence == expected;
    }
    return false;
}

/* A record behind the head is in the head's file, or is the first of its own file. */
static bool head_fits(const struct journal_search *search, const struct survey *survey)
{
    for (size_t i = 0; i < search->record_count; i++) {
        const struct found_record *record = &search->records[i];
        if (record->sequence < survey->first_sequence[record->file])
            continue; /* It is left from the file's last use. */
        if (record->sequence > survey->head.sequence && record->position > JOURNAL_BLOCK_BYTES &&
            survey->first_sequence[record->file] != survey->head.sequence)
            return false;
    }
    return survey->has_head && last_record(search).sequence >= survey->head.sequence;
}

static bool is_in_doubt(const struct journal_search *search, const struct survey *survey)
{
    return search->faults > 0 || search->has_rotten_header || has_gap(search) ||
           !head_fits(search, survey) || last_record(search).sequence < search->witnessed;
}

/* An old copy is refused before it is replayed, because the right one may still exist. */
static enum error end_check(struct journal_search *search, struct journal_head head)
{
    uint64_t last = last_record(search).sequence;
    if (last < search->witnessed && search->faults == 0 && !search->has_rotten_header)
        return failure_because(
            search->failure, ERROR_STALE,
            "it is an old copy that lacks acknowledged records: " JOURNAL_ADVICE);
    if (head.sequence > search->witnessed)
        search->witnessed = head.sequence;
    search->faults += last < search->witnessed;
    return ERROR_NONE;
}

enum error journal_search_run(struct journal_search *search)
{
    struct survey survey = {0};
    ASSERT(search->mark->id != 0 && search->mark->file_count <= JOURNAL_FILES_MAX);
    search->bytes = memory_allocate_raw(JOURNAL_FILE_BYTES_MAX);
    enum error error = search->bytes == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < search->mark->file_count; i++)
        error = file_probe(search, &survey, i);
    if (error == ERROR_NONE)
        error = files_scan_from(search, &survey, UINT64_MAX);
    if (error == ERROR_NONE && search->record_count > 0)
        error = files_scan_from(search, &survey, last_record(search).live_from);
    if (error == ERROR_NONE && is_in_doubt(search, &survey))
        error = files_scan_from(search, &survey, 0);
    return error == ERROR_NONE ? end_check(search, survey.head) : error;
}

void journal_search_done(struct journal_search *search)
{
    memory_free(search->records);
    memory_free(search->bytes);
}
