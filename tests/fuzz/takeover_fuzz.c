/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: the same bytes as a segment of Apache Kafka's metadata log, and as records that
 * each have a byte for their length. The target puts those into batches, so that they are reached.
 */
#include "daemon/kraft_fixture.h"
#include "daemon/takeover/plan.h"
#include "sim/simulated_storage.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void survey(const char *path, const void *bytes, size_t size)
{
    struct simulated_storage *disk = simulated_storage_new(1);
    struct storage *storage = simulated_storage_seam(disk);
    const struct takeover_source source = {
        .storage = storage, .metadata_storage = storage, .identity = {.node_id = 1}};
    struct takeover *takeover = NULL;
    struct failure failure = {0};
    enum error error = storage_make_directory(storage, KRAFT_DIRECTORY);
    if (error == ERROR_NONE)
        error = storage_write_whole(storage, path, bytes, size);
    ASSERT(error == ERROR_NONE);
    if (takeover_survey(&source, &takeover, &failure) == ERROR_NONE) {
        ASSERT(!takeover->lacks_metadata || doubts_refuse(takeover_doubts(takeover)));
        for (const struct takeover_step *step = takeover->steps; step != NULL; step = step->next)
            ASSERT(step->resource == CATALOG_RESOURCE_TOPIC
                       ? step->partition_count > 0 && step->leader_epoch >= 0
                       : step->pair_count > 0);
    }
    takeover_free(takeover);
    simulated_storage_free(disk);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char segment[] = KRAFT_DIRECTORY "/00000000000000000000.log";
    struct kraft_file file = {0};
    if (size == 0)
        return 0;
    survey(segment, data, size);
    for (size_t at = 0; at < size && data[at] < size - at; at += 1 + (size_t)data[at])
        kraft_file_add(&file, 0, SLICE_NULL, slice_from(data + at + 1, data[at]));
    kraft_file_add_footer(&file);
    survey(size % 2 == 0 ? segment : "bootstrap.checkpoint", file.bytes.bytes, file.bytes.size);
    text_done(&file.bytes);
    return 0;
}
