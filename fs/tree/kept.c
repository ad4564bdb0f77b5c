/* SPDX-License-Identifier: Apache-2.0 */
/* Inodes and open files as values of the ledger, and those of other lives by their numbers. */
#include "fs/tree/kept.h"

#include "base/memory.h"
#include "client/producer.h"
#include "fs/process/writer.h"
#include "fs/tree/former.h"
#include "fs/tree/principals.h"
#include "fs/tree/tree.h"
#include "fs/tree/user_inode.h"
#include "fs/tree/values.h"

enum { FOUND_FILES_KEPT = 256 };

struct kept {
    struct ledger *ledger;
    uint64_t life;
    uint32_t found_left; /* See kept_found. */
    struct former_table inodes;
    struct former_table files;
    struct former_table numbers; /* struct numbers, by request. */
};

/* The producer ids and sequences of a request's batches. */
struct numbers {
    size_t count;
    struct kept_number each[];
};

uint64_t kernel_number(uint64_t life, const void *address)
{
    return life << KERNEL_NUMBER_LIFE_SHIFT | (uintptr_t)address;
}

struct kept *kept_new(struct ledger *ledger)
{
    struct kept *kept = memory_new(sizeof *kept);
    kept->ledger = ledger;
    kept->life = ledger_life(ledger) & 0x7fff; /* The highest bit is the kernel's. */
    kept->life += kept->life == 0;
    kept->found_left = slice_is_null(kept_first_request_left(kept)) ? 0 : FOUND_FILES_KEPT;
    return kept;
}

void kept_free(struct kept *kept)
{
    if (kept == NULL)
        return;
    former_done(&kept->inodes);
    former_done(&kept->files);
    for (size_t i = 0; i < kept->numbers.count; i++)
        memory_free(atomic_load(&kept->numbers.each[i].thing));
    former_done(&kept->numbers);
    ledger_free(kept->ledger);
    memory_free(kept);
}

struct ledger *kept_ledger(struct kept *kept)
{
    return kept->ledger;
}

uint64_t kept_life(const struct kept *kept)
{
    return kept == NULL ? 0 : kept->life;
}

struct former_table *kept_inodes(struct kept *kept)
{
    return &kept->inodes;
}

struct former_table *kept_files(struct kept *kept)
{
    return &kept->files;
}

struct inode *kept_inode_of(const struct kept *kept, uint64_t number)
{
    return kept == NULL ? NULL : former_find(&kept->inodes, number);
}

struct open_file *kept_file_of(const struct kept *kept, uint64_t number)
{
    return kept == NULL ? NULL : former_find(&kept->files, number);
}

/* ---- writing down ---- */

void kept_put(struct kept *kept, enum kept_kind kind, uint64_t id, const void *bytes, size_t size)
{
    if (kept != NULL)
        ledger_put(kept->ledger, (struct ledger_key){kind, id}, slice_from(bytes, size));
}

void kept_put_with(struct kept *kept, enum kept_kind kind, uint64_t id, const void *bytes,
                   size_t size, struct slice behind)
{
    struct ledger_key key = {kind, id};
    if (kept == NULL)
        return;
    ledger_begin(kept->ledger);
    ledger_put(kept->ledger, key, slice_from(bytes, size));
    if (behind.size > 0)
        ledger_add(kept->ledger, key, behind);
    ledger_end(kept->ledger);
}

void kept_drop(struct kept *kept, enum kept_kind kind, uint64_t id)
{
    if (kept != NULL)
        ledger_drop(kept->ledger, (struct ledger_key){kind, id});
}

void kept_begin(struct kept *kept)
{
    if (kept != NULL)
        ledger_begin(kept->ledger);
}

void kept_end(struct kept *kept)
{
    if (kept != NULL)
        ledger_end(kept->ledger);
}

bool kept_is_handed_over(struct kept *kept)
{
    return kept != NULL && ledger_is_handed_over(kept->ledger);
}

struct slice kept_left(const struct kept *kept, enum kept_kind kind, uint64_t id)
{
    return ledger_left(kept->ledger, (struct ledger_key){kind, id});
}

void kept_first_request(struct kept *kept, struct slice request)
{
    kept_put(kept, KEPT_FIRST_REQUEST, 0, request.data, request.size);
}

struct slice kept_first_request_left(const struct kept *kept)
{
    return ledger_left(kept->ledger, (struct ledger_key){KEPT_FIRST_REQUEST, 0});
}

static void inode_put(struct tree *tree, struct inode *inode)
{
    const struct inode_class *class = inode->class;
    struct kept_inode value = {
        .size = sizeof value,
        .generation = inode->generation,
        .parent = inode->parent->kernel_number,
        .number = inode->number,
        .index = inode->index,
        .holder = inode->holder,
        .is_removed = inode->is_removed,
        .is_for_writer = inode->named != NULL,
    };
    memcpy(value.topic_id, inode->topic_id.bytes, sizeof value.topic_id);
    (void)strncpy(value.class_name, class->name, sizeof value.class_name - 1);
    if (inode_ops_of(inode)->save != NULL)
        inode_ops_of(inode)->save(tree, inode, &value);
    struct slice user = user_inode_user(inode);
    if (!slice_is_null(user))
        kept_put(tree->kept, KEPT_USER, inode->kernel_number, user.data, user.size);
    kept_put_with(tree->kept, KEPT_INODE, inode->kernel_number, &value, sizeof value,
                  slice_of(inode->file_name));
}

void kept_directory(struct tree *tree, struct inode *inode)
{
    if (tree->kept != NULL && inode->parent != NULL && !atomic_exchange(&inode->is_kept, true))
        inode_put(tree, inode);
}

void kept_found(struct tree *tree, struct inode *inode)
{
    struct kept *kept = tree->kept;
    if (kept == NULL || kept->found_left == 0 || S_ISDIR(inode->class->mode) || inode->is_kept)
        return;
    kept->found_left--;
    kept_directory(tree, inode);
}

void kept_inode_gone(struct kept *kept, const struct inode *inode)
{
    if (kept == NULL || !inode->is_kept)
        return;
    kept_drop(kept, KEPT_INODE, inode->kernel_number);
    kept_drop(kept, KEPT_SCHEMAS, inode->kernel_number);
    kept_drop(kept, KEPT_ANCHOR, inode->kernel_number);
    kept_drop(kept, KEPT_COUNT, inode->kernel_number);
    kept_drop(kept, KEPT_USER, inode->kernel_number);
    former_forget(&kept->inodes, inode->kernel_number);
}

void kept_open(struct tree *tree, struct open_file *file)
{
    struct kept *kept = tree->kept;
    struct inode *inode = file->inode;
    if (kept == NULL)
        return;
    ledger_begin(kept->ledger);
    if (inode->parent != NULL) {
        atomic_store(&inode->is_kept, true);
        inode_put(tree, inode);
    }
    struct kept_file value = {
        .size = sizeof value,
        .uid = file->owner->uid,
        .inode = inode->parent == NULL ? INODE_ROOT_NUMBER : inode->kernel_number,
        .opener = file->opener,
        .process = file->process,
        .is_writable = file->is_writable,
        .keeps_positions = file->keeps_positions,
        .needs_name = file->needs_name,
        .is_rendered = file->is_rendered,
        .first_offset = -1,
        .limit_offset = INT64_MAX,
        .end_told = atomic_load(&file->end_told),
        .skips_flush = !open_file_has_flush(file),
    };
    if (file->is_buffered) {
        value.buffered_inode = value.inode;
        value.inode = 0;
    }
    if (file->ops->save != NULL)
        file->ops->save(tree, file, &value);
    kept_put_with(kept, KEPT_FILE, file->kernel_number, &value, sizeof value,
                  file->caller == NULL ? SLICE_EMPTY : principal_user(file->caller));
    if (file->is_rendered || (file->is_relisted && file->text.size > 0))
        kept_put(kept, KEPT_TEXT, file->kernel_number, file->text.bytes, file->text.size);
    ledger_end(kept->ledger);
    file->is_kept = true;
}

void kept_close(struct tree *tree, const struct open_file *file)
{
    struct kept *kept = tree->kept;
    if (kept == NULL || !file->is_kept)
        return;
    ledger_begin(kept->ledger);
    for (enum kept_kind kind = KEPT_FILE; kind < KEPT_FILE_KINDS_END; kind++)
        kept_drop(kept, kind, file->kernel_number);
    ledger_end(kept->ledger);
    former_forget(&kept->files, file->kernel_number);
}

/* ---- what is written ---- */

static void number_add(struct kept *kept, uint64_t id, const struct kept_number *number)
{
    if (kept != NULL && id != 0)
        ledger_add(kept->ledger, (struct ledger_key){KEPT_NUMBERS, id},
                   slice_from(number, sizeof *number));
}

void kept_route(struct kept *kept, uint64_t id, const struct kept_route *route)
{
    const struct kept_number number = {.partition = route->partition,
                                       .ordinal = KEPT_NUMBER_ROUTE,
                                       .sequence = (int32_t)route->partition_count};
    number_add(kept, id, &number);
}

void kept_split(struct kept *kept, uint64_t id, const struct kept_route *route,
                const struct kept_split *split)
{
    const struct kept_number number = {.partition = route->partition,
                                       .ordinal = KEPT_NUMBER_SPLIT,
                                       .producer_id = split->now_ms,
                                       .sequence = split->batch_bytes_max};
    number_add(kept, id, &number);
}

void kept_condition(struct kept *kept, uint64_t id, int32_t place, struct kept_condition condition)
{
    const struct kept_number number = {.partition = condition.partition,
                                       .ordinal = KEPT_NUMBER_CONDITION,
                                       .producer_id = condition.since,
                                       .sequence = place};
    number_add(kept, id, &number);
}

static const uint32_t stage_bits[] = {
    [CLIENT_BATCH_STORED] = KEPT_NUMBER_STORED, [CLIENT_BATCH_IN_DOUBT] = KEPT_NUMBER_IN_DOUBT};

bool kept_batch(struct kept *kept, uint64_t id, uint32_t ordinal, const struct client_batch *batch)
{
    const struct kept_number number = {.partition = batch->partition,
                                       .ordinal = ordinal | stage_bits[batch->stage],
                                       .producer_id = batch->sequence.producer_id,
                                       .sequence = batch->sequence.base_sequence,
                                       .producer_epoch = batch->sequence.producer_epoch};
    number_add(kept, id, &number);
    return !kept_is_handed_over(kept);
}

void kept_batches_drop(struct kept *kept, uint64_t id)
{
    if (id != 0)
        kept_drop(kept, KEPT_NUMBERS, id);
}

bool kept_was_written(const struct open_file *file, uint64_t request, size_t *ret_accepted)
{
    *ret_accepted = file->written_bytes;
    return request != 0 && request == file->written_request;
}

/* NULL: there are none. */
static const struct numbers *numbers_of(const struct kept *kept, uint64_t request)
{
    return kept == NULL || request == 0 ? NULL : former_find(&kept->numbers, request);
}

void kept_route_resume(const struct kept *kept, uint64_t id, struct kept_route *route)
{
    const struct numbers *numbers = numbers_of(kept, id);
    if (numbers == NULL || numbers->count == 0)
        return;
    route->partition = numbers->each[0].partition;
    if (numbers->each[0].ordinal == KEPT_NUMBER_ROUTE)
        route->partition_count = (uint32_t)numbers->each[0].sequence;
}

void kept_split_resume(const struct kept *kept, uint64_t id, struct kept_split *split)
{
    const struct numbers *numbers = numbers_of(kept, id);
    for (size_t i = 0; numbers != NULL && i < numbers->count; i++) {
        if (numbers->each[i].ordinal == KEPT_NUMBER_SPLIT)
            *split = (struct kept_split){numbers->each[i].producer_id, numbers->each[i].sequence};
    }
}

bool kept_condition_resume(const struct kept *kept, uint64_t id, int32_t place,
                           struct kept_condition *condition)
{
    const struct numbers *numbers = numbers_of(kept, id);
    for (size_t i = 0; numbers != NULL && i < numbers->count; i++) {
        const struct kept_number *known = &numbers->each[i];
        if (known->ordinal == KEPT_NUMBER_CONDITION && known->sequence == place) {
            *condition = (struct kept_condition){known->partition, known->producer_id};
            return true;
        }
    }
    return false;
}

void kept_batch_resume(const struct kept *kept, uint64_t id, uint32_t ordinal,
                       struct client_batch *batch)
{
    const struct numbers *numbers = numbers_of(kept, id);
    for (size_t i = numbers == NULL ? 0 : numbers->count; i > 0; i--) {
        const struct kept_number *known = &numbers->each[i - 1];
        uint32_t bits = known->ordinal & (KEPT_NUMBER_STORED | KEPT_NUMBER_IN_DOUBT);
        if (known->partition != batch->partition || known->ordinal != (ordinal | bits))
            continue;
        batch->stage = CLIENT_BATCH_NUMBERED;
        if (bits != 0)
            batch->stage = bits == KEPT_NUMBER_STORED ? CLIENT_BATCH_STORED : CLIENT_BATCH_IN_DOUBT;
        batch->sequence = (struct client_sequence){.producer_id = known->producer_id,
                                                   .base_sequence = known->sequence,
                                                   .producer_epoch = known->producer_epoch};
        return;
    }
}

static void numbers_take(void *context, uint64_t request, struct slice value)
{
    struct kept *kept = context;
    size_t count = value.size / sizeof(struct kept_number);
    struct numbers *numbers = memory_allocate(sizeof *numbers + count * sizeof numbers->each[0]);
    if (numbers == NULL)
        return;
    numbers->count = count;
    if (count > 0)
        memcpy(numbers->each, value.data, count * sizeof numbers->each[0]);
    former_add(&kept->numbers, request, numbers);
    ledger_put(kept->ledger, (struct ledger_key){KEPT_NUMBERS, request}, value);
}

void kept_numbers_left(struct kept *kept)
{
    size_t count = ledger_left_count(kept->ledger, KEPT_NUMBERS);
    if (former_init(&kept->numbers, count, NULL) != ERROR_NONE)
        return;
    ledger_left_each(kept->ledger, KEPT_NUMBERS, numbers_take, kept);
    former_sort(&kept->numbers);
}

static bool may_be_process(pid_t thread, pid_t other)
{
    return thread == other || !writer_is_other_process(thread, other);
}

bool kept_behind_holds_close(const struct kept_behind *state, pid_t opener, pid_t closer)
{
    if (state->round_count == 0 && state->failure == 0)
        return false;
    bool has_written = state->writer_count > KEPT_WRITERS_MAX || may_be_process(closer, opener);
    for (uint32_t i = 0; !has_written && i < state->writer_count; i++)
        has_written = may_be_process(closer, state->writers[i]);
    return has_written && !writer_is_killed(closer);
}

void kept_poll(struct kept *kept, uint64_t file, uint64_t poll_handle)
{
    kept_put(kept, KEPT_POLL, file, &poll_handle, sizeof poll_handle);
}
