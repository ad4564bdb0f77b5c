/* SPDX-License-Identifier: Apache-2.0 */
/* A real resume point, changed by the input and given the right checksum: it is refused, or all its
 * parts can be used. Three bytes of input are a position and the new byte there. */
#include "log/fixture.h"
#include "log/resume_point.h"

#include "base/assertion.h"
#include "base/byteorder.h"

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t input_size);

static void parts_use(const struct resume_point *point, struct log *log)
{
    struct transaction_index aborted = {0};
    (void)resume_point_has_epochs(point, &log->epochs, 0);
    ASSERT(resume_point_add_aborted(point, &aborted) == ERROR_NONE);
    transaction_index_done(&aborted);
    ASSERT(resume_point_add_ended(point, log) == ERROR_NONE);
    producer_state_clear(&log->producers);
    ASSERT(resume_point_add_producers(point, &log->producers) == ERROR_NONE);
    ASSERT(log->producers.count <= point->producer_count);
}

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t input_size)
{
    struct fixture fixture;
    struct resume_point point;
    fixture_init(&fixture, 1);
    fixture.config.index_interval_bytes = 1;
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 3; i++)
        (void)fixture_append_producer(fixture.log, i % 2, 0, i / 2, 1);
    ASSERT(resume_point_make(fixture.log, &point) == ERROR_NONE);
    for (size_t at = 0; at + 3 <= input_size; at += 3)
        point.bytes[load_be16(input + at) % point.size] = input[at + 2];
    resume_point_finish(&point, 0);
    ASSERT(storage_write_whole(fixture.storage, FIXTURE_DIRECTORY "/" RESUME_POINT_FILE_NAME,
                               point.bytes, point.size) == ERROR_NONE);
    resume_point_done(&point);
    enum error error = resume_point_read(fixture.storage, FIXTURE_DIRECTORY, &point);
    ASSERT(error == ERROR_NONE || (error == ERROR_MALFORMED && input_size >= 3));
    if (error == ERROR_NONE)
        parts_use(&point, fixture.log);
    resume_point_done(&point);
    fixture_done(&fixture);
    return 0;
}
