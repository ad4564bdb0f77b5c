/* SPDX-License-Identifier: Apache-2.0 */
/* A restore does not download the pieces of tiered topics, so it would not notice lost ones. The
 * order looks for them in a listing. The topic is restored all the same. */
#include "backup/inventory.h"
#include "backup/restore/ordering.h"

static bool tiered_find(void *context, const struct catalog_topic *topic)
{
    *(bool *)context = tiers_topic_is_tiered(topic);
    return !*(bool *)context;
}

/* NULL: the job does not take that object by reference. */
static const struct catalog_topic *borrower_of(const struct ordering *ordering,
                                               const struct inventory_object *object)
{
    const struct catalog_topic *topic = catalog_held_find_id(ordering->image, &object->topic_id);
    const struct checkpoint_row *row =
        checkpoint_row_find(ordering->checkpoint, &object->topic_id, object->partition);
    if (object->kind != OBJECT_PIECE || topic == NULL || row == NULL ||
        !tiers_topic_is_tiered(topic) || object->to_offset <= row->start_offset ||
        object->from_offset >= row->manifest.end_offset)
        return NULL;
    return restore_job_is_whole(&ordering->job) || uuid_equals(&ordering->job.source, &topic->id)
               ? topic
               : NULL;
}

enum error order_pieces_doubt_await(struct procedure *self, struct ordering *ordering)
{
    static const struct id_set no_tails;
    bool is_tiered = false;
    restore_topic_each(ordering->image, &ordering->job, tiered_find, &is_tiered);
    if (!is_tiered || (ordering->job.flags & RESTORE_BY_REFERENCE) != 0)
        return ERROR_NONE;
    struct inventory inventory = {
        .bucket = ordering->backup->bucket, .catalog = ordering->image, .doubted_tails = &no_tails};
    enum error error = inventory_await(self, &inventory, ordering->checkpoint, &ordering->failure);
    for (size_t i = 0; error == ERROR_NONE && i < inventory.count; i++) {
        const struct inventory_object *object = &inventory.objects[i];
        const struct catalog_topic *topic = borrower_of(ordering, object);
        if (topic == NULL)
            continue;
        ordering->order->doubt = (struct failure){0};
        (void)failure_because(&ordering->order->doubt, ERROR_CORRUPT_MESSAGE,
                              "the bucket lacks offsets %lld to %lld of the tiered partition "
                              "%.80s/%d: topicfs backup verify names all that it lacks",
                              (long long)object->from_offset, (long long)object->to_offset - 1,
                              topic->name, object->partition);
        if ((ordering->job.flags & RESTORE_SKIPS_DAMAGE) == 0)
            doubt_add(&ordering->doubts, "records", "%s", ordering->order->doubt.where);
        break;
    }
    inventory_done(&inventory);
    return error;
}
