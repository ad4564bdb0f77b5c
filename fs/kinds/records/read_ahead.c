/* SPDX-License-Identifier: Apache-2.0 */
/* Which reads are prepared, and the block they wait in: that of the text cache. */
#include "fs/kinds/records/read_ahead.h"

uint8_t *read_ahead_take(struct tree *tree, struct open_file *file, uint64_t position, size_t size)
{
    (void)pthread_mutex_lock(&partition_file_of(file)->reading);
    uint8_t *block =
        text_cache_take(&partition_file_of(file)->cache, &tree->blocks, position, size);
    (void)pthread_mutex_unlock(&partition_file_of(file)->reading);
    return block;
}

void read_ahead(struct tree *tree, struct open_file *file, uint64_t position, size_t size)
{
    if (pthread_mutex_trylock(&partition_file_of(file)->reading) != 0)
        return; /* The next read is under way already, */
    const struct text_reader *reader = &partition_file_of(file)->reader;
    if (reader->sequential && reader->next_position == position) { /* or over. */
        bool goes_on = partition_file_of(file)->cache.answered_to == position - size;
        partition_file_of(file)->cache.answered_to = position;
        if (goes_on) {
            struct partition_source from;
            partition_source_init(&from, tree, file);
            partition_source_fill(&from, file, position, size);
        }
    }
    (void)pthread_mutex_unlock(&partition_file_of(file)->reading);
}
