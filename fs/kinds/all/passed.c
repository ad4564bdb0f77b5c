/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the stream of merged records, which also serves the search of one partition. */
#include "fs/kinds/all/passed.h"

#include "fs/kinds/all/all_file.h"
#include "fs/kinds/all/all_reader_state.h"

bool follower_passed(const struct open_file *file, struct next_offsets *ret_offsets)
{
    const struct all_reader *reader = all_file_of(file)->all_reader;
    return reader != NULL && !list_empty(&reader->waiting) && reader->given_to == reader->end &&
           all_stream_passed(reader->stream, ret_offsets);
}
