/* SPDX-License-Identifier: Apache-2.0 */
/* Who polls a file that has nothing new is told once, when it has. */
#include "fs/kinds/records/poll.h"

#include "base/memory.h"
#include "fs/kinds/records/counted.h"

enum { LOOK_WAIT_MS = 3000 };

/* One for each open file that was polled with nothing to read. */
struct polled {
    struct tree *tree;
    struct open_file *file;
    struct source_wait wait;
    struct source_find find; /* Brings the extent up to date after the wait. */
    bool is_waiting;
    bool is_refused; /* The file is ready once: reading says why. */
};

/* Whether the partition goes on behind what was read. Who is reading just now knows by himself. */
static bool is_ready(struct tree *tree, struct open_file *file)
{
    struct mark mark;
    struct inode *inode = file->inode;
    if (!inode_alive(tree, inode))
        return true; /* Reading says why. */
    if (pthread_mutex_trylock(&partition_file_of(file)->reading) != 0)
        return false;
    bool is_begun =
        text_reader_mark(&partition_file_of(file)->reader, inode_is_counted(tree, inode), &mark);
    bool is_within_a_record = partition_file_of(file)->reader.newline_due;
    (void)pthread_mutex_unlock(&partition_file_of(file)->reading);
    uint64_t text = is_begun ? mark.text : partition_file_of(file)->text_base;
    const struct partition_file *state = partition_file_of(file);
    const struct client_place *place = state->cursor.place;
    struct source_extent extent = inode_extent(tree, inode);
    if (is_within_a_record)
        return true;
    if (source_cursor_is_due(&state->cursor) && extent.offsets.high_watermark < place->offset)
        return true; /* The log was cut. */
    /* Markers and aborted records at the end take up offsets, and are no text. */
    return extent.state != EXTENT_UNKNOWN && text_is_before(text, extent.text_end) &&
           !(state->has_met_end && state->read_to_offset >= extent.end_offset);
}

/* A program may poll more often than the link can answer, so a find under way goes on. */
static void wait_for_growth(struct polled *polled)
{
    if (polled->is_waiting)
        return;
    struct source *source = source_of(polled->tree, polled->file->inode);
    polled->is_waiting = true;
    source_wait_start(&polled->wait, source, source_extent(source).end_offset);
}

/* A watch that is refused would be woken again and again. */
static void tell_or_wait(struct source_find *find)
{
    struct polled *polled = container_of(find, struct polled, find);
    polled->is_waiting = false;
    polled->is_refused = find->error != ERROR_NONE && !error_is_retriable(find->error);
    if (polled->is_refused || is_ready(polled->tree, polled->file))
        open_file_wake(polled->tree, polled->file);
    else
        wait_for_growth(polled);
}

static void woken(struct source_wait *wait)
{
    struct polled *polled = container_of(wait, struct polled, wait);
    struct tree *tree = polled->tree;
    polled->find = (struct source_find){.source = source_of(tree, polled->file->inode),
                                        .timeout_ms = tree_answer_wait_ms(tree, LOOK_WAIT_MS),
                                        .done = tell_or_wait};
    source_refresh_start(&polled->find);
}

static struct polled *polled_new(struct tree *tree, struct open_file *file)
{
    struct polled *polled = memory_new(sizeof *polled);
    polled->tree = tree;
    polled->file = file;
    polled->wait.woken = woken;
    return polled;
}

void polled_free(struct polled *polled)
{
    if (polled == NULL)
        return;
    source_wait_stop(&polled->wait);
    source_find_stop(&polled->find);
    memory_free(polled);
}

bool partition_poll(struct tree *tree, struct open_file *file, bool notifies)
{
    struct polled *polled = partition_file_of(file)->polled;
    if (polled != NULL && polled->is_refused) {
        polled->is_refused = false;
        return true;
    }
    if (!open_file_follows(file) || is_ready(tree, file))
        return true;
    if (polled == NULL)
        polled = partition_file_of(file)->polled = polled_new(tree, file);
    if (notifies)
        wait_for_growth(polled);
    return false;
}
