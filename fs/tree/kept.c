/* SPDX-License-Identifier: Apache-2.0 */
/* Inodes and open files as values of the ledger, and those of other lives by their numbers. */
#include "fs/tree/kept.h"

#include "base/memory.h"
#include "fs/kinds/all/all_reader.h"
#include "fs/kinds/transactions/tx.h"
#include "fs/kinds/work/worker.h"
#include "fs/tree/former.h"
#include "fs/tree/principals.h"
#include "fs/tree/tree.h"
#include "fs/tree/values.h"

struct kept {
    struct ledger *ledger;
    uint64_t life;
    struct former_table inodes;
    struct former_table files;
    struct former_table numbers; /* struct numbers, by request. */
};

/* What the batches of a request had. */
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
    struct kept *kept = memory_allocate(sizeof *kept);
    if (kept == NULL)
        return NULL;
    kept->ledger = ledger;
    kept->life = ledger_life(ledger) & 0x7fff; /* The highest bit is the kernel's. */
    kept->life += kept->life == 0;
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

static void put(struct kept *kept, enum kept_kind kind, uint64_t id, const void *bytes, size_t size)
{
    ledger_put(kept->ledger, (struct ledger_key){kind, id}, slice_from(bytes, size));
}

/* A struct and what lies behind it. */
static void put_with(struct kept *kept, enum kept_kind kind, uint64_t id, const void *bytes,
                     size_t size, struct slice behind)
{
    struct ledger_key key = {kind, id};
    ledger_begin(kept->ledger);
    ledger_put(kept->ledger, key, slice_from(bytes, size));
    if (behind.size > 0)
        ledger_add(kept->ledger, key, behind);
    ledger_end(kept->ledger);
}

static void drop(struct kept *kept, enum kept_kind kind, uint64_t id)
{
    ledger_drop(kept->ledger, (struct ledger_key){kind, id});
}

void kept_first_request(struct kept *kept, struct slice request)
{
    if (kept != NULL)
        put(kept, KEPT_FIRST_REQUEST, 0, request.data, request.size);
}

struct slice kept_first_request_left(const struct kept *kept)
{
    return ledger_left(kept->ledger, (struct ledger_key){KEPT_FIRST_REQUEST, 0});
}

static void inode_put(struct kept *kept, struct inode *inode)
{
    const struct inode_class *class = inode->class;
    struct kept_inode value = {
        .size = sizeof value,
        .generation = inode->generation,
        .parent = inode->parent->kernel_number,
        .number = inode->number,
        .text_base = inode->text_base,
        .is_based = inode->based,
        .keeps_number = inode->keeps_number,
        .is_partition = class->is_partition,
        .index = inode->index,
    };
    memcpy(value.topic_id, inode->topic_id.bytes, sizeof value.topic_id);
    (void)strncpy(value.class_name, class->name, sizeof value.class_name - 1);
    put_with(kept, KEPT_INODE, inode->kernel_number, &value, sizeof value,
             slice_of(inode->file_name));
}

void kept_directory(struct tree *tree, struct inode *inode)
{
    if (tree->kept != NULL && inode->parent != NULL && !atomic_exchange(&inode->is_kept, true))
        inode_put(tree->kept, inode);
}

void kept_inode_gone(struct kept *kept, const struct inode *inode)
{
    if (kept == NULL || !inode->is_kept)
        return;
    drop(kept, KEPT_INODE, inode->kernel_number);
    drop(kept, KEPT_ANCHOR, inode->kernel_number);
    former_forget(&kept->inodes, inode->kernel_number);
}

void kept_anchor(struct kept *kept, const struct inode *inode)
{
    if (kept == NULL || !inode->is_kept)
        return;
    const struct kept_anchor value = {
        .size = sizeof value, .offset = inode->anchor_offset, .text = inode->anchor_text};
    put(kept, KEPT_ANCHOR, inode->kernel_number, &value, sizeof value);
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
        inode_put(kept, inode);
        kept_anchor(kept, inode);
    }
    const struct kept_file value = {
        .size = sizeof value,
        .uid = file->owner->uid,
        .inode = inode->parent == NULL ? INODE_ROOT_NUMBER : inode->kernel_number,
        .opener = file->opener,
        .is_writable = file->is_writable,
        .keeps_positions = file->keeps_positions,
        .is_rendered = file->is_rendered,
        .is_restored = file->is_restored,
        .text_base = file->text_base,
        .first_offset = file->first_offset,
        .limit_offset = file->limit_offset,
        .end_told = atomic_load(&file->end_told),
    };
    put_with(kept, KEPT_FILE, file->kernel_number, &value, sizeof value,
             slice_of(file->caller == NULL ? "" : file->caller->name));
    if (file->is_rendered)
        put(kept, KEPT_TEXT, file->kernel_number, file->text.bytes, file->text.size);
    ledger_end(kept->ledger);
    file->is_kept = true;
    if (file->worker != NULL)
        worker_keep(file->worker, file->kernel_number);
    if (file->tx != NULL)
        tx_keep(file->tx, file->kernel_number);
    if (file->all_reader != NULL)
        all_reader_keep(file->all_reader);
}

void kept_close(struct tree *tree, const struct open_file *file)
{
    struct kept *kept = tree->kept;
    if (kept == NULL || !file->is_kept)
        return;
    ledger_begin(kept->ledger);
    for (enum kept_kind kind = KEPT_FILE; kind < KEPT_FILE_KINDS_END; kind++)
        drop(kept, kind, file->kernel_number);
    ledger_end(kept->ledger);
    former_forget(&kept->files, file->kernel_number);
}

/* ---- what is written ---- */

/* Only what has come to it, when the line has grown. */
static void line_put(struct kept *kept, struct open_file *file, const struct lines *lines)
{
    struct ledger_key key = {KEPT_LINE, file->kernel_number};
    struct slice line = lines_kept(lines);
    bool has_grown = lines->turn == file->kept_turn && line.size >= file->kept_size;
    if (line.size == file->kept_size && has_grown)
        return;
    if (line.size == 0)
        ledger_drop(kept->ledger, key);
    else if (has_grown && file->kept_size > 0)
        ledger_add(kept->ledger, key,
                   slice_from(line.data + file->kept_size, line.size - file->kept_size));
    else
        ledger_put(kept->ledger, key, line);
    file->kept_turn = lines->turn;
    file->kept_size = line.size;
}

void kept_write(struct tree *tree, struct open_file *file, const struct lines *lines,
                uint64_t request, size_t accepted)
{
    struct kept *kept = tree->kept;
    if (kept == NULL)
        return;
    const struct kept_write value = {
        .size = sizeof value,
        .cut_writer = file->cut_writer,
        .request = request,
        .accepted = accepted,
        .written_to = atomic_load(&file->written_to),
        .line_count = atomic_load(&file->line_count),
        .restored_to = file->restored_to,
        .blob_begin = file->blob.begin,
        .is_refusing = lines->refusing != ERROR_NONE,
    };
    ledger_begin(kept->ledger);
    put(kept, KEPT_WRITE, file->kernel_number, &value, sizeof value);
    line_put(kept, file, lines);
    ledger_end(kept->ledger);
}

void kept_number(struct tree *tree, uint64_t request, const struct kept_number *number)
{
    if (tree->kept != NULL && request != 0)
        ledger_add(tree->kept->ledger, (struct ledger_key){KEPT_NUMBERS, request},
                   slice_from(number, sizeof *number));
}

void kept_answered(struct tree *tree, uint64_t request)
{
    if (tree->kept != NULL && request != 0)
        drop(tree->kept, KEPT_NUMBERS, request);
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

bool kept_number_again(const struct kept *kept, uint64_t request, struct kept_number *number)
{
    const struct numbers *numbers = numbers_of(kept, request);
    for (size_t i = numbers == NULL ? 0 : numbers->count; i > 0; i--) {
        const struct kept_number *known = &numbers->each[i - 1]; /* The last ones count. */
        if (known->partition != number->partition || known->ordinal != number->ordinal)
            continue;
        *number = *known;
        return true;
    }
    return false;
}

bool kept_partition_again(const struct kept *kept, uint64_t request, int32_t *ret_partition)
{
    const struct numbers *numbers = numbers_of(kept, request);
    if (numbers == NULL || numbers->count == 0)
        return false;
    *ret_partition = numbers->each[0].partition;
    return true;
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

/* What nobody may read, a password, is not written down: its writer is told to begin anew. */
void kept_value(struct tree *tree, const struct open_file *file)
{
    if (tree->kept == NULL)
        return;
    const struct value *written = &file->value;
    struct slice text = slice_from(written->text.bytes, written->text.size);
    bool is_secret = !(file->inode->class->mode & 0444) && text.size > 0;
    const struct kept_value value = {.size = sizeof value,
                                     .is_refused = written->refused != ERROR_NONE || is_secret,
                                     .begin = written->begin};
    put_with(tree->kept, KEPT_VALUE, file->kernel_number, &value, sizeof value,
             is_secret ? SLICE_EMPTY : text);
}

void kept_key(struct tree *tree, const struct open_file *file)
{
    if (tree->kept == NULL)
        return;
    if (slice_is_null(file->blob.key))
        drop(tree->kept, KEPT_KEY, file->kernel_number);
    else
        put(tree->kept, KEPT_KEY, file->kernel_number, file->blob.key.data, file->blob.key.size);
}

void kept_work(struct kept *kept, uint64_t file, const void *value, size_t size,
               struct slice member)
{
    if (kept != NULL)
        put_with(kept, KEPT_WORK, file, value, size, member);
}

void kept_tx(struct kept *kept, uint64_t file, const void *value, size_t size, struct slice names)
{
    if (kept != NULL)
        put_with(kept, KEPT_TX, file, value, size, names);
}

void kept_range(struct kept *kept, uint64_t file, struct slice range)
{
    if (kept != NULL)
        put(kept, KEPT_RANGE, file, range.data, range.size);
}

/* A mark in the middle of a record is none: the one before it stays. */
void kept_mark(struct tree *tree, struct open_file *file)
{
    struct mark mark;
    if (tree->kept == NULL || file->inode->class->format == NULL)
        return;
    if (pthread_mutex_trylock(&file->reading) != 0)
        return; /* Another read says more. */
    bool is_mark = text_reader_mark(&file->reader, &mark) &&
                   mark.position <= file->reader.next_position && mark.offset >= 0;
    (void)pthread_mutex_unlock(&file->reading);
    if (is_mark)
        put(tree->kept, KEPT_MARK, file->kernel_number, &mark, sizeof mark);
}

void kept_poll(struct kept *kept, uint64_t file, uint64_t poll_handle)
{
    if (kept != NULL)
        put(kept, KEPT_POLL, file, &poll_handle, sizeof poll_handle);
}
