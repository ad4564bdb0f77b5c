/* SPDX-License-Identifier: Apache-2.0 */
/* The writes of one open `.tx`, in their order: their steps, what a failure means, the end. */
#include "fs/kinds/transactions/tx.h"

#include "base/memory.h"
#include "base/typed_text.h"
#include "client/member.h"
#include "client/transaction.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/transactions/steps.h"
#include "fs/kinds/work/worker.h"
#include "fs/tree/kept.h"
#include "fs/tree/values.h"
#include "handle/broker.h"
#include "handle/security/access.h"

#include <pthread.h>
#include <stdio.h>

struct tx {
    struct list link; /* In tree->kinds->transactions. */
    struct tree *tree;
    struct inode *inode; /* One reference. */
    uint32_t number;
    struct principal *caller;
    struct client_transaction producer;
    struct worker *reader; /* NULL: it only writes. */
    struct list writes;    /* struct write_op; the first one is under way. */
    enum error broken;     /* Why nothing more is taken until `commit` or `abort`; NONE: it is. */
    bool is_aborting;      /* By itself, for no write. */
    bool is_closing;
    /* Around the line begun; the monitor may be entered while it is held. */
    pthread_mutex_t cutting;
    struct lines lines;
    struct record_input input;
    uint32_t turn;
    uint64_t file;          /* As the kernel names it; 0: nothing is written down. */
    atomic_bool drops_line; /* The line begun belongs to a write that failed. */
};

struct write_op {
    struct op op;
    struct list link;
    struct tx *tx;
    struct steps steps;
};

static void go_on(struct tx *tx);

/* The state of an open file. The struct outlives the file while it aborts. */
static struct tx **tx_at(const struct open_file *file)
{
    return file->state;
}

/* ---- the end of writes ---- */

static struct write_op *first_write(const struct tx *tx)
{
    return list_empty(&tx->writes) ? NULL : container_of(tx->writes.next, struct write_op, link);
}

/* The next program cannot go on with a transaction, and has to know that there was one. Readers go
 * back to the last commit: what they have given counts as begun. */
static void tx_note(struct tx *tx)
{
    struct kept_tx value = {.size = sizeof value};
    struct client_member *member = tx->reader == NULL ? NULL : worker_member(tx->reader);
    struct text names = {0};
    if (tx->file == 0)
        return;
    value.is_begun = tx->producer.is_open || tx->broken != ERROR_NONE || member != NULL;
    if (member != NULL) {
        value.group_bytes = (uint32_t)member->group.size;
        text_add_bytes(&names, member->group.data, member->group.size);
        text_add_bytes(&names, member->topic.data, member->topic.size);
    }
    kept_put_with(tx->tree->kept, KEPT_TX, tx->file, &value, sizeof value,
                  slice_from(names.bytes, names.size));
    text_done(&names);
}

/* Answers the first write, unless its caller was killed meanwhile. */
static void write_end(struct tx *tx, enum error error, const char *reason)
{
    struct write_op *write = first_write(tx);
    tx_note(tx);
    list_remove(&write->link);
    if (error != ERROR_NONE)
        atomic_store(&tx->drops_line, true);
    if (!write->op.complete)
        op_complete(&write->op, error, reason);
    op_unref(&write->op);
}

static void abort_alone(struct tx *tx)
{
    tx->is_aborting = true;
    client_transaction_abort(&tx->producer, tx->tree->options.write_timeout_ms);
}

/* The first write failed: nothing of the transaction will be seen. */
static void fail(struct tx *tx, enum error error, const char *reason)
{
    tx->broken = first_write(tx)->steps.ends ? ERROR_NONE : error;
    write_end(tx, error, reason);
    if (tx->reader != NULL)
        worker_go_back(tx->reader);
    if (tx->producer.is_open)
        abort_alone(tx);
}

static const char *reason_of(enum error error)
{
    switch (error) {
    case ERROR_INVALID_TXN_STATE:
    case ERROR_PRODUCER_FENCED:
    case ERROR_INVALID_PRODUCER_EPOCH:
    case ERROR_INVALID_PRODUCER_ID_MAPPING:
        return "the transaction took longer than a minute and was aborted";
    case ERROR_REQUEST_TIMED_OUT:
    case ERROR_LEADER_NOT_AVAILABLE:
        return "a partition's leader or a coordinator does not answer: see .health";
    case ERROR_TOO_LARGE:
        return "a transaction has at most 1000 partitions";
    default:
        return NULL;
    }
}

/* ---- steps ---- */

static void tx_free(struct tx *tx)
{
    struct tree *tree = tx->tree;
    list_remove(&tx->link);
    worker_close(tx->reader);
    client_transaction_done(&tx->producer);
    lines_done(&tx->lines);
    record_input_done(&tx->input);
    (void)pthread_mutex_destroy(&tx->cutting);
    inode_unref(&tree->inodes, tx->inode, 1);
    memory_free(tx);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

/* The first step was carried out. */
static void step_end(struct tx *tx)
{
    struct steps *steps = &first_write(tx)->steps;
    enum step_kind kind = container_of(steps->list.next, struct step, link)->kind;
    if (tx->reader != NULL && kind == STEP_COMMIT)
        worker_committed(tx->reader);
    if (tx->reader != NULL && kind == STEP_ABORT)
        worker_go_back(tx->reader);
    steps_drop_first(steps);
}

static void reader_open(struct tx *tx, const struct step *step)
{
    struct tree *tree = tx->tree;
    const struct catalog_topic *topic = catalog_topic_find(tree->broker->catalog, step->topic);
    if (tx->reader != NULL)
        fail(tx, ERROR_INVALID_REQUEST,
             "this open file already reads a topic: open .tx again to read another");
    else if (topic == NULL || !guard_sees_topic(tree, tx->caller, topic))
        fail(tx, ERROR_UNKNOWN_TOPIC_OR_PARTITION, NULL);
    else if (worker_open_tx(tree, tx->inode, tx->caller, step->group, topic, &tx->reader) !=
             ERROR_NONE)
        fail(tx, ERROR_OUT_OF_MEMORY, NULL);
    else
        step_end(tx);
}

/* Before a commit: the offsets behind what was read. True when there are any. */
static bool reader_add_offsets(struct tx *tx)
{
    int64_t offset;
    int32_t partition;
    bool any = false;
    struct steps *steps = &first_write(tx)->steps;
    struct client_member *member = tx->reader == NULL ? NULL : worker_member(tx->reader);
    while (member != NULL && worker_take_done(tx->reader, &partition, &offset)) {
        if (!steps_put_offset(steps, member->group, member->topic, partition, offset)) {
            fail(tx, ERROR_OUT_OF_MEMORY, NULL);
            return true;
        }
        any = true;
    }
    return any;
}

static void step_done(struct client_transaction *producer, enum error error)
{
    struct tx *tx = container_of(producer, struct tx, producer);
    if (tx->is_aborting)
        tx->is_aborting = false;
    else if (error != ERROR_NONE)
        fail(tx, error, reason_of(error));
    else
        step_end(tx);
    go_on(tx);
}

static bool reader_member(struct client_transaction *producer, int32_t *ret_generation,
                          struct slice *ret_member_id)
{
    const struct client_member *member =
        worker_member(container_of(producer, struct tx, producer)->reader);
    *ret_generation = member->generation;
    *ret_member_id = member->member_id;
    return client_member_is_settled(member);
}

static void reader_refused(struct client_transaction *producer)
{
    client_member_doubt(worker_member(container_of(producer, struct tx, producer)->reader));
}

static void step_send(struct tx *tx, const struct step *step, int64_t timeout_ms)
{
    const struct transaction_batch batch = {step->topic_id, step->partition, step->batch,
                                            step->record_count};
    const struct transaction_offset offset = {.group = step->group,
                                              .topic = step->topic,
                                              .partition = step->partition,
                                              .offset = step->offset,
                                              .member = step->is_of_reader ? reader_member : NULL,
                                              .refused =
                                                  step->is_of_reader ? reader_refused : NULL};
    if (step->kind == STEP_BATCH)
        client_transaction_send(&tx->producer, &batch, timeout_ms);
    else if (step->kind == STEP_OFFSET)
        client_transaction_send_offset(&tx->producer, &offset, timeout_ms);
    else
        client_transaction_commit(&tx->producer, timeout_ms);
}

static void first_step_start(struct tx *tx)
{
    struct client_transaction *producer = &tx->producer;
    struct write_op *write = first_write(tx);
    struct steps *steps = &write->steps;
    int64_t timeout_ms = tx->tree->options.write_timeout_ms;
    if (steps->error != ERROR_NONE) {
        fail(tx, steps->error, steps->reason);
        return;
    }
    if (list_empty(&steps->list)) {
        write_end(tx, ERROR_NONE, NULL);
        return;
    }
    struct step *step = container_of(steps->list.next, struct step, link);
    if (step->kind == STEP_ABORT)
        tx->broken = ERROR_NONE;
    if (write->op.complete)
        fail(tx, ERROR_INTERRUPTED, NULL);
    else if (tx->broken != ERROR_NONE)
        fail(tx, tx->broken, "the transaction was aborted for an earlier reason");
    else if (step->kind == STEP_READ)
        reader_open(tx, step);
    else if (step->kind == STEP_COMMIT && reader_add_offsets(tx))
        return; /* They come first. */
    else if (step->kind == STEP_COMMIT && tx->reader != NULL && !worker_has_all(tx->reader))
        fail(tx, ERROR_REBALANCE_IN_PROGRESS,
             "another reader of the group has a partition now: its records are read there");
    else if (!producer->is_open && (step->kind == STEP_COMMIT || step->kind == STEP_ABORT))
        step_end(tx); /* Nothing was in it. */
    else if (step->kind == STEP_ABORT)
        client_transaction_abort(producer, timeout_ms);
    else
        step_send(tx, step, timeout_ms);
}

static void go_on(struct tx *tx)
{
    while (!tx->producer.is_busy && !list_empty(&tx->writes))
        first_step_start(tx);
    if (tx->producer.is_busy || !tx->is_closing)
        return;
    if (tx->producer.is_open)
        abort_alone(tx);
    else
        tx_free(tx);
}

/* ---- write(2) ---- */

struct finder {
    struct step_topics topics;
    struct tree *tree;
    const struct principal *caller;
    char name[TOPIC_NAME_BYTES_MAX + 1]; /* Of the last one: most lines are for the same. */
    struct step_topic last;
};

static bool topic_find(struct step_topics *topics, struct slice name, struct step_topic *ret_topic)
{
    struct finder *finder = container_of(topics, struct finder, topics);
    struct tree *tree = finder->tree;
    if (name.size == 0 || name.size > TOPIC_NAME_BYTES_MAX)
        return false;
    if (!slice_equals_text(name, finder->name)) {
        monitor_enter(tree->monitor);
        const struct catalog_topic *topic = catalog_topic_find(tree->broker->catalog, name);
        bool is_there =
            topic != NULL && !topic->internal && guard_sees_topic(tree, finder->caller, topic);
        if (is_there)
            finder->last = (struct step_topic){
                .id = topic->id,
                .partition_count = topic->partition_count,
                .batch_bytes_max =
                    broker_partition_config(tree->broker, topic->config).max_message_bytes,
            };
        monitor_leave(tree->monitor);
        if (!is_there)
            return false;
        memcpy(finder->name, name.data, name.size);
        finder->name[name.size] = '\0';
    }
    *ret_topic = finder->last;
    return true;
}

static struct write_op *write_op_of(struct op *op)
{
    return container_of(op, struct write_op, op);
}

/* A commit on its way is not called back: its end is decided elsewhere. */
static void write_cancel(struct op *op)
{
    struct tx *tx = write_op_of(op)->tx;
    struct client_transaction *producer = &tx->producer;
    bool is_first = first_write(tx) == write_op_of(op);
    op_complete(op, ERROR_INTERRUPTED, NULL);
    if (is_first && !tx->is_aborting && producer->call != TRANSACTION_COMMIT &&
        producer->call != TRANSACTION_ABORT)
        client_transaction_cancel(producer);
}

static bool write_reply(struct op *op)
{
    if (op->error != ERROR_NONE)
        return reply_error(op->tree, op->fuse, op->error);
    return reply_written(op->tree, op->fuse, write_op_of(op)->steps.accepted);
}

static void write_release(struct op *op)
{
    steps_done(&write_op_of(op)->steps);
    memory_free(write_op_of(op));
}

static void write_cut(struct tx *tx, struct steps *ret_steps, struct slice bytes)
{
    struct tree *tree = tx->tree;
    struct finder finder = {.topics = {topic_find}, .tree = tree, .caller = tx->caller};
    (void)pthread_mutex_lock(&tx->cutting);
    if (atomic_exchange(&tx->drops_line, false))
        lines_done(&tx->lines);
    steps_cut(ret_steps, &tx->lines, &tx->input, bytes, &finder.topics, tx->turn++,
              executor_wall_clock_ms(tree_executor(tree)));
    (void)pthread_mutex_unlock(&tx->cutting);
}

static void write_start(struct tree *tree, struct fuse_req *request, struct tx *tx,
                        struct slice bytes, const char *verb, bool (*reply)(struct op *op))
{
    struct write_op *write = memory_allocate(sizeof *write);
    if (write == NULL) {
        if (request != NULL)
            (void)reply_error(tree, request, ERROR_OUT_OF_MEMORY);
        return;
    }
    write_cut(tx, &write->steps, bytes);
    op_begin(&write->op, tree, request, tx->inode, verb);
    write->op.caller = tx->caller;
    write->op.reply = reply;
    write->op.cancel = write_cancel;
    write->op.release = write_release;
    write->tx = tx;
    monitor_enter(tree->monitor);
    op_enter(&write->op);
    atomic_fetch_add(&write->op.references, 1); /* The queue's. */
    list_push(&tx->writes, &write->link);
    go_on(tx);
    monitor_leave(tree->monitor);
    op_settle(&write->op);
}

static void tx_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
                     const struct file_io *io)
{
    write_start(tree, request, *tx_at(file), io->bytes, "write", write_reply);
}

/* ---- a last line without a newline ---- */

/* Whether `commit` or `abort` was written last, without a newline. */
static bool tx_awaits_newline(struct tx *tx)
{
    (void)pthread_mutex_lock(&tx->cutting);
    bool awaits = !atomic_load(&tx->drops_line) && steps_line_ends(lines_kept(&tx->lines));
    (void)pthread_mutex_unlock(&tx->cutting);
    return awaits;
}

static bool end_reply(struct op *op)
{
    return op->fuse == NULL || op_reply_status(op);
}

static void tx_end_line(struct tree *tree, struct fuse_req *request, struct tx *tx,
                        const char *verb)
{
    write_start(tree, request, tx, slice_of("\n"), verb, end_reply);
}

/* No write is being cut: the kernel has released the file. */
static bool tx_is_unfinished(const struct tx *tx)
{
    bool has_line = typed_trim(lines_kept(&tx->lines)).size > 0;
    return list_empty(&tx->writes) && tx->broken == ERROR_NONE && !tx->is_aborting &&
           (tx->producer.is_open || has_line);
}

/* `.tx` gets no flush: each child of a shell that has it open would wait in its exit, for a node
 * that restarts or for another writer's commit. So its last line ends here, as a partition's does.
 */
static void tx_release(struct tree *tree, struct open_file *file)
{
    char path[1024];
    struct tx *tx = *tx_at(file);
    if (tx_awaits_newline(tx)) {
        tx_end_line(tree, NULL, tx, "close");
        return;
    }
    monitor_enter(tree->monitor);
    if (tx_is_unfinished(tx))
        guard_note(tree, file->caller, "close", inode_path(file->inode, path, sizeof path),
                   ERROR_INTERRUPTED,
                   typed_has_inner_return(lines_kept(&tx->lines))
                       ? TYPED_RETURN_PROBLEM "; the transaction is aborted"
                       : "the file was closed without the line commit: its transaction is aborted");
    monitor_leave(tree->monitor);
}

static void tx_fsync(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    if (tx_awaits_newline(*tx_at(file)))
        tx_end_line(tree, request, *tx_at(file), "fsync");
    else
        (void)reply_error(tree, request, ERROR_NONE);
}

/* ---- read(2) ---- */

static void tx_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                    const struct file_io *io)
{
    struct tx *tx = *tx_at(file);
    monitor_enter(tree->monitor);
    struct worker *reader = tx->reader; /* Stays until the file is closed. */
    monitor_leave(tree->monitor);
    if (reader != NULL)
        worker_read(tree, request, reader, io->size, io->position, io->waits);
    else
        reply_refusal(
            tree, request, tx->inode, "read", NULL, ERROR_INVALID_REQUEST,
            "write {\"group\":\"GROUP\",\"topic\":\"TOPIC\"} first: then it gives records");
}

/* ---- opening and closing ---- */

/* The lowest that no open file has. */
static uint32_t number_choose(const struct tree *tree)
{
    uint32_t number = 0;
    for (bool is_taken = true; is_taken; number += is_taken) {
        is_taken = false;
        list_for_each(link, &tree->kinds->transactions) is_taken =
            is_taken || container_of(link, struct tx, link)->number == number;
    }
    return number;
}

/* What was open in another life was aborted with it. */
static enum error past_take(struct tx *tx, struct slice past)
{
    struct kept_tx was;
    struct slice names = kept_read(past, &was, sizeof was);
    if (slice_is_null(names))
        return ERROR_NONE;
    if (was.is_begun)
        tx->broken = ERROR_INVALID_TXN_STATE;
    if (was.group_bytes == 0 || was.group_bytes > names.size)
        return ERROR_NONE;
    const struct catalog_topic *topic =
        catalog_topic_find(tx->tree->broker->catalog,
                           slice_from(names.data + was.group_bytes, names.size - was.group_bytes));
    if (topic == NULL)
        return ERROR_NONE; /* Reading says so. */
    return worker_open_tx(tx->tree, tx->inode, tx->caller, slice_from(names.data, was.group_bytes),
                          topic, &tx->reader);
}

static void tx_save(struct tree *tree, struct open_file *file, struct kept_file *saved)
{
    (void)tree, (void)saved;
    (*tx_at(file))->file = file->kernel_number;
    tx_note(*tx_at(file));
}

static enum error tx_new(struct tree *tree, struct open_file *file, struct slice past)
{
    struct tx *tx = memory_allocate(sizeof *tx);
    if (tx == NULL)
        return ERROR_OUT_OF_MEMORY;
    tx->tree = tree;
    tx->inode = inode_ref(file->inode);
    tx->number = number_choose(tree);
    tx->turn = (uint32_t)executor_wall_clock_ms(tree_executor(tree));
    tx->caller = file->caller;
    tx->producer = (struct client_transaction){
        .broker = tree->broker,
        .user = file->caller == NULL ? SLICE_NULL : slice_of(file->caller->name),
        .is_stopping = &tree->closing,
        .done = step_done,
    };
    (void)snprintf(tx->producer.id, sizeof tx->producer.id,
                   ACCESS_TX_FILE_ID_PREFIX "%d" ACCESS_TX_FILE_ID_MIDDLE "%u",
                   tree->broker->node_id, tx->number);
    list_init(&tx->writes);
    (void)pthread_mutex_init(&tx->cutting, NULL); /* Cannot fail like this. */
    list_push(&tree->kinds->transactions, &tx->link);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    *tx_at(file) = tx;
    return past_take(tx, past);
}

static void tx_open(struct node_op *op, struct inode *inode)
{
    if (open_file_begin(op, inode) != NULL)
        node_op_done(op, tx_new(op->op.tree, op->file, SLICE_NULL));
}

static enum error tx_resume(struct tree *tree, struct open_file *file,
                            const struct kept_file *saved)
{
    (void)saved;
    return tx_new(tree, file, kept_left(tree->kept, KEPT_TX, file->kernel_number));
}

/* Aborts what is open. The struct frees itself when that is done. */
static void tx_close(struct tree *tree, struct open_file *file)
{
    struct tx *tx = *tx_at(file);
    (void)tree;
    if (tx == NULL)
        return;
    tx->is_closing = true;
    go_on(tx);
}

const struct file_ops tx_file_ops = {
    .name = "transaction",
    .state_size = sizeof(struct tx *),
    .has_own_inodes = true,
    .open = tx_open,
    .read = tx_read,
    .write = tx_write,
    .fsync = tx_fsync,
    .release = tx_release,
    .save = tx_save,
    .resume = tx_resume,
    .close = tx_close,
};

const struct inode_class tx_class = {
    .name = "transaction",
    .mode = S_IFREG | 0666,
    .file = &tx_file_ops,
};
