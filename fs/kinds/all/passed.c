/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the reader of a partition, or the stream of merged records. */
#include "fs/kinds/all/passed.h"

#include "fs/kinds/all/all_file.h"
#include "fs/kinds/all/all_reader_state.h"
#include "fs/kinds/records/partition_file.h"

bool follower_passed(const struct open_file *file, struct next_offsets *ret_offsets)
{
    if (file->ops == &partition_file_ops) {
        ret_offsets->count = 1;
        ret_offsets->next[0] = partition_file_of(file)->read_to_offset;
        return true;
    }
    const struct all_reader *reader = all_file_of(file)->all_reader;
    return reader != NULL && !list_empty(&reader->waiting) && reader->stream != NULL &&
           reader->given_to == reader->window.end && all_stream_passed(reader->stream, ret_offsets);
}
