/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the topics that the lines of a write name. The catalog of a foreign cluster may lack a new
 * topic or partition: the write is then cut again after a refresh. */
#include "base/typed_text.h"
#include "fs/formats/name.h"
#include "fs/kinds/keys/line_proof.h"
#include "fs/kinds/transactions/tx_state.h"
#include "fs/sources/appending.h"
#include "fs/tree/write_room.h"
#include "handle/broker.h"

#include <stdio.h>

struct finder {
    struct step_topics topics;
    struct tree *tree;
    const struct principal *caller;
    char name[TOPIC_NAME_BYTES_MAX + 1]; /* The last topic: most lines name the same. */
    struct step_topic last;
};

static struct step_topic step_topic_of(struct tree *tree, const struct catalog_topic *topic)
{
    const struct append_settings settings = tree_can(tree)->tx_settings(tree, topic, 0);
    return (struct step_topic){.id = topic->id,
                               .partition_count = topic->partition_count,
                               .batch_bytes_max = settings.batch_bytes_max,
                               .batch_bytes_wanted = settings.batch_bytes_wanted,
                               .codec = settings.codec,
                               .retention_ms = settings.retention_ms};
}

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
        if (is_there) {
            finder->last = step_topic_of(tree, topic);
            topic_check_now(tree, topic);
        }
        monitor_leave(tree->monitor);
        if (!is_there)
            return false;
        memcpy(finder->name, name.data, name.size);
        finder->name[name.size] = '\0';
    }
    *ret_topic = finder->last;
    return true;
}

bool write_op_find_room(struct write_op *write, struct slice bytes)
{
    struct tx *tx = write->tx;
    (void)pthread_mutex_lock(&tx->cutting);
    size_t lasting = write_room_line_after(lines_kept(&tx->lines).size, bytes);
    (void)pthread_mutex_unlock(&tx->cutting);
    if (write_room_find(tx->tree, write->op.fuse, bytes.size, lasting, write->steps.reason))
        return true;
    write->steps.error = ERROR_MEMORY_LIMIT;
    (void)pthread_mutex_lock(&tx->cutting);
    lines_done(&tx->lines);
    write_room_set_lasting(&tx->counted_bytes, tx->input.room_size, 0);
    (void)pthread_mutex_unlock(&tx->cutting);
    return false;
}

static size_t moving_bytes(const struct write_op *write)
{
    size_t bytes = write->copy.capacity;
    list_each(const struct step, step, &write->steps.list, link)
        bytes += sizeof *step + (step->batch == NULL ? 0 : step->batch->capacity) +
                 step->conditions.versions.capacity;
    return bytes;
}

void write_op_cut(struct write_op *write, struct slice bytes)
{
    struct tx *tx = write->tx;
    struct tree *tree = tx->tree;
    struct finder finder = {.topics = {.find = topic_find,
                                       .may_be_behind = !client_catalog_is_current(tree->broker) &&
                                                        write->copy.size == 0},
                            .tree = tree,
                            .caller = tx->caller};
    (void)pthread_mutex_lock(&tx->cutting);
    if (atomic_exchange(&tx->drops_line, false))
        lines_done(&tx->lines);
    steps_cut(&write->steps, &tx->lines, &tx->input, bytes, &finder.topics, tx->turn++,
              executor_wall_clock_ms(tree_executor(tree)));
    struct slice line = lines_kept(&tx->lines);
    if (tree->kept != NULL && line.size > 0 && line.size <= TX_KEPT_LINE_BYTES_MAX)
        text_add_bytes(&write->result.line, line.data, line.size);
    write->leaves_commit = slice_equals_text(typed_trim(typed_without_mark(line)), "commit");
    write->result.is_line_lost = write->result.line.size != line.size;
    write_room_set_lasting(&tx->counted_bytes, tx->lines.kept_capacity + tx->input.room_size, 0);
    (void)pthread_mutex_unlock(&tx->cutting);
    if (write->steps.error == ERROR_PENDING)
        text_add_bytes(&write->copy, bytes.data, bytes.size);
    if (write->copy.failed)
        write->steps.error = ERROR_OUT_OF_MEMORY;
    write_room_set_moving(&write->counted_bytes, moving_bytes(write));
}

enum error tx_prove(struct tx *tx, struct step *step,
                    void (*done)(struct line_proof *proof, enum error error))
{
    char name[FILE_NAME_BYTES_MAX + 1], lack[GUARD_REASON_BYTES];
    struct tree *tree = tx->tree;
    struct inode *inode = NULL;
    const struct catalog_topic *topic =
        catalog_topic_find_id(tree->broker->catalog, &step->topic_id);
    tx->proof = (struct line_proof){.conditions = &step->conditions,
                                    .partition = step->partition,
                                    .caller = tx->caller,
                                    .done = done,
                                    .reason = "the topic is gone"};
    if (topic != NULL) {
        name_of_topic(topic->name, name);
        inode = tree->root->class->entry(tree, tree->root, name);
    }
    if (inode == NULL)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    enum error error = guard_check(tree, tx->caller, inode, NEED_READ, lack);
    if (error == ERROR_NONE)
        error = line_prover.start(tree, inode, &tx->proof);
    else
        (void)snprintf(tx->proof.reason, sizeof tx->proof.reason, "a condition needs READ: %.480s",
                       lack);
    inode_unref(&tree->inodes, inode, 1);
    return error;
}

/* ---- cutting again ---- */

static void cut_run(struct work *work)
{
    struct write_op *write = container_of(work, struct write_op, work);
    write_op_cut(write, slice_from(write->copy.bytes, write->copy.size));
}

static void cut_done(struct work *work)
{
    write_op_continue(container_of(work, struct write_op, work));
}

static void topics_refreshed(struct foreign_refresh *refresh, enum error error)
{
    struct write_op *write = container_of(refresh, struct write_op, refresh);
    if (error != ERROR_NONE) {
        write->steps.error = error;
        write_op_continue(write);
        return;
    }
    write->work = (struct work){.run = cut_run, .done = cut_done};
    executor_work(tree_executor(write->tx->tree), &write->work);
}

bool write_op_cut_again(struct write_op *write)
{
    struct tree *tree = write->tx->tree;
    struct broker *broker = tree->broker;
    write->refresh = (struct foreign_refresh){.subject = FOREIGN_TOPICS,
                                              .timeout_ms = tree->options.write_timeout_ms,
                                              .done = topics_refreshed};
    write->steps.error = write->op.complete
                             ? ERROR_INTERRUPTED
                             : client_backend(broker)->refresh_start(broker, &write->refresh);
    return write->steps.error == ERROR_NONE;
}

void write_op_cut_cancel(struct write_op *write)
{
    struct broker *broker = write->tx->tree->broker;
    if (write->refresh.state == NULL)
        return;
    client_backend(broker)->refresh_stop(broker, &write->refresh);
    topics_refreshed(&write->refresh, ERROR_INTERRUPTED);
}
