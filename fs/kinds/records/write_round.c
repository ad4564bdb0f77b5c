/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the small batches of buffered writes, and packs their records anew. */
#include "fs/kinds/records/write_round.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "fs/kinds/records/append_parts.h"

enum { PARTITION_BYTES = sizeof(int32_t) };

static struct slice entries_of(const struct write_round *round)
{
    return slice_from(round->entries.bytes, round->entries.size);
}

static void round_save(struct kept *kept, const struct write_round *round)
{
    kept_put_with(kept, KEPT_ROUND, round->id, &round->kept, sizeof round->kept, entries_of(round));
}

struct write_round *write_round_new(struct kept *kept, const struct append_settings *settings,
                                    uint64_t previous)
{
    struct write_round *round = memory_new(sizeof *round);
    list_init(&round->link);
    round->id = kernel_number(kept_life(kept), round);
    round->kept = (struct kept_round){.size = sizeof round->kept,
                                      .batch_bytes_max = settings->batch_bytes_max,
                                      .batch_bytes_wanted = settings->joined_bytes_wanted,
                                      .record_limit = settings->record_limit,
                                      .codec = (int32_t)settings->codec,
                                      .level = settings->level,
                                      .previous = previous,
                                      .has_append_time = settings->append_time};
    round_save(kept, round);
    return round;
}

struct write_round *write_round_resume(struct kept *kept, uint64_t id)
{
    struct kept_round was;
    struct slice entries = kept_read(kept_left(kept, KEPT_ROUND, id), &was, sizeof was);
    if (slice_is_null(entries))
        return NULL;
    struct write_round *round = memory_new(sizeof *round);
    *round = (struct write_round){.id = id, .kept = was, .is_sealed = true};
    round->kept.size = sizeof round->kept;
    list_init(&round->link);
    text_add_bytes(&round->entries, entries.data, entries.size);
    if (round->entries.failed) {
        write_round_free(NULL, round);
        return NULL;
    }
    round_save(kept, round);
    return round;
}

void write_round_free(struct kept *kept, struct write_round *round)
{
    kept_drop(kept, KEPT_ROUND, round->id);
    kept_batches_drop(kept, round->id);
    list_remove(&round->link);
    text_done(&round->entries);
    memory_free(round);
}

bool write_round_takes(const struct write_round *round, const struct append_settings *settings)
{
    const struct kept_round *own = &round->kept;
    return !round->is_sealed && own->batch_bytes_max == settings->batch_bytes_max &&
           own->record_limit == settings->record_limit && own->codec == (int32_t)settings->codec &&
           own->has_append_time == settings->append_time;
}

bool write_round_add(struct kept *kept, struct write_round *round, const struct append_op *op)
{
    struct text *entries = &round->entries;
    size_t size = 0, before = entries->size;
    ASSERT(!round->is_sealed);
    for (const struct append_batch *batch = op->batches; batch != NULL; batch = batch->next)
        size += PARTITION_BYTES + batch->sent.append.size;
    if (!text_reserve(entries, size)) {
        round->is_sealed = true; /* A text that has failed keeps its bytes, and takes no more. */
        return false;
    }
    for (const struct append_batch *batch = op->batches; batch != NULL; batch = batch->next) {
        text_add_bytes(entries, &batch->sent.partition, PARTITION_BYTES);
        text_add_bytes(entries, batch->sent.append.batch, batch->sent.append.size);
    }
    if (kept != NULL)
        ledger_add(kept_ledger(kept), (struct ledger_key){KEPT_ROUND, round->id},
                   slice_from(entries->bytes + before, size));
    return true;
}

/* ---- packing ---- */

/* False: the bytes are no entry. They may come from another program. */
static bool entry_take(struct slice *rest, int32_t *ret_partition, struct batch_header *ret_header)
{
    if (rest->size < PARTITION_BYTES ||
        batch_header_read(rest->data + PARTITION_BYTES, rest->size - PARTITION_BYTES, ret_header) !=
            ERROR_NONE)
        return false;
    memcpy(ret_partition, rest->data, PARTITION_BYTES);
    size_t size = PARTITION_BYTES + ret_header->size;
    *rest = slice_from(rest->data + size, rest->size - size);
    return *ret_partition >= 0 && batch_codec(ret_header) == CODEC_NONE;
}

static enum error entries_count(struct slice rest, struct append_op *op)
{
    while (rest.size > 0) {
        struct batch_header header;
        if (!entry_take(&rest, &op->route.partition, &header))
            return ERROR_CORRUPT_MESSAGE;
        if ((uint32_t)op->route.partition >= op->route.partition_count)
            op->route.partition_count = (uint32_t)op->route.partition + 1;
        op->line_count += (uint64_t)header.record_count;
    }
    return ERROR_NONE;
}

static enum error entry_pack(struct append_parts *parts, int32_t partition,
                             const struct batch_header *header)
{
    enum error error = ERROR_NONE;
    struct slice rest = batch_records(header);
    while (rest.size > 0 && error == ERROR_NONE) {
        struct append_item item = {.partition = partition};
        item.size = record_read(rest.data, rest.size, &item.record);
        if (item.size == 0)
            return ERROR_CORRUPT_MESSAGE;
        item.record.timestamp =
            (int64_t)((uint64_t)header->base_timestamp + (uint64_t)item.record.timestamp);
        rest = slice_from(rest.data + item.size, rest.size - item.size);
        error = append_parts_add(parts, &item);
    }
    return error;
}

enum error write_round_pack(const struct write_round *round, struct append_op *op,
                            struct codec_context *encoders)
{
    struct append_parts parts;
    struct batch_header header;
    int32_t partition;
    struct slice rest = entries_of(round);
    ASSERT(round->is_sealed);
    enum error error = entries_count(rest, op);
    if (error != ERROR_NONE)
        return error;
    op->settings = (struct append_settings){.batch_bytes_wanted = round->kept.batch_bytes_wanted,
                                            .record_limit = round->kept.record_limit,
                                            .codec = (enum codec)round->kept.codec,
                                            .level = round->kept.level,
                                            .append_time = round->kept.has_append_time};
    op->split.batch_bytes_max = round->kept.batch_bytes_max;
    append_parts_start(&parts, op, encoders);
    while (error == ERROR_NONE && entry_take(&rest, &partition, &header))
        error = entry_pack(&parts, partition, &header);
    error = append_parts_end(&parts, error);
    if (error != ERROR_NONE)
        append_batches_free(op);
    return error;
}
