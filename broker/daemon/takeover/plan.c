/* SPDX-License-Identifier: Apache-2.0 */
/* Reads Kafka's metadata, and collects the steps and notes of the plan. */
#include "daemon/takeover/plan.h"

#include <stdarg.h>
#include <stdio.h>

enum { NOTES_MAX = 50, NOTE_BYTES = 400 };

/* New producers get ids far above Kafka's. A partition would take the records of a producer with a
 * used id for duplicates. The gap also covers lost metadata, and a later return to Kafka. */
#define PRODUCER_ID_GAP (INT64_C(1) << 32)

bool plan_holds(struct takeover *takeover, enum error error)
{
    if (takeover->error == ERROR_NONE)
        takeover->error = error;
    return takeover->error == ERROR_NONE;
}

static void *plan_allocate(struct takeover *takeover, size_t count, size_t size)
{
    void *block = arena_allocate_array(&takeover->arena, count, size);
    return plan_holds(takeover, block == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE) ? block : NULL;
}

static struct slice plan_copy(struct takeover *takeover, struct slice text)
{
    struct slice copy = arena_copy(&takeover->arena, text);
    (void)plan_holds(takeover, slice_is_null(copy) ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
    return copy;
}

static struct takeover_step *step_add(struct takeover *takeover, enum catalog_resource resource,
                                      struct slice name, uint32_t pair_count)
{
    struct takeover_step *step = plan_allocate(takeover, 1, sizeof *step);
    struct catalog_pair *pairs = plan_allocate(takeover, (size_t)pair_count + 1, sizeof *pairs);
    if (step == NULL || pairs == NULL)
        return NULL;
    *step = (struct takeover_step){
        .resource = resource, .name = plan_copy(takeover, name), .pairs = pairs};
    *takeover->steps_end = step;
    takeover->steps_end = &step->next;
    return step;
}

/* Adds to the newest step. */
static void pair_add(void *context, const char *key, const char *value)
{
    struct takeover *takeover = context;
    struct takeover_step *step = container_of(takeover->steps_end, struct takeover_step, next);
    step->pairs[step->pair_count++] = (struct catalog_pair){plan_copy(takeover, slice_of(key)),
                                                            plan_copy(takeover, slice_of(value))};
}

struct takeover_step *plan_add(struct takeover *takeover, enum catalog_resource resource,
                               struct slice name, const struct config_set *pairs)
{
    struct takeover_step *step = step_add(takeover, resource, name, config_set_count(pairs));
    if (step != NULL)
        config_set_each(pairs, pair_add, takeover);
    return step;
}

void plan_add_pair(struct takeover *takeover, enum catalog_resource resource, struct slice name,
                   const char *key, const char *value)
{
    if (step_add(takeover, resource, name, 1) != NULL)
        pair_add(takeover, key, value);
}

void plan_note(struct takeover *takeover, const char *format, ...)
{
    char line[NOTE_BYTES];
    va_list arguments;
    if (++takeover->note_count > NOTES_MAX)
        return;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    for (char *at = line; *at != '\0'; at++)
        if ((unsigned char)*at < ' ')
            *at = '?';
    text_add(&takeover->notes, "note: %s\n", line);
}

static enum error metadata_read(const struct takeover_source *source, struct kraft_image *image,
                                struct failure *cause)
{
    bool has_begun = false;
    bool was_used = false;
    enum error error =
        kraft_log_read(source->metadata_storage, kraft_image_apply, image, &has_begun, cause);
    if (error == ERROR_NONE && !has_begun)
        error = plan_directory_was_used(source->storage, &was_used);
    if (error == ERROR_NONE && !has_begun && source->is_of_zookeeper)
        return failure_because(cause, ERROR_NOT_FOUND, "this Kafka kept its metadata in ZooKeeper");
    if (error == ERROR_NONE && was_used)
        return failure_because(cause, ERROR_NOT_FOUND,
                               "the metadata log " KRAFT_DIRECTORY " is missing or empty: if Kafka "
                               "kept it in another directory, set metadata.log.dir");
    if (error == ERROR_NONE && !has_begun)
        error = kraft_bootstrap_read(source->metadata_storage, kraft_image_apply, image, cause);
    return error == ERROR_NONE ? kraft_image_check(image) : error;
}

/* A part of the metadata is worse than none: it may have an old retention or a revoked rule. */
static void metadata_plan(struct takeover *takeover, struct kraft_image *image)
{
    enum error error = metadata_read(&takeover->source, image, image->failure);
    if (error == ERROR_NONE || error_is_shortage(error)) {
        (void)plan_holds(takeover, error);
        return;
    }
    doubt_add(&takeover->doubts, TAKEOVER_METADATA, "%s",
              image->failure->code != ERROR_NONE ? image->failure->where : error_text(error));
    doubt_add(&takeover->doubts, TAKEOVER_METADATA,
              "without the metadata, all settings, access rules, users and quotas are lost");
    takeover->lacks_metadata = true;
    *image->failure = (struct failure){0};
    kraft_image_done(image);
}

enum error takeover_survey(const struct takeover_source *source, struct takeover **ret_takeover,
                           struct failure *failure)
{
    struct kraft_image image;
    struct takeover *takeover = memory_new(sizeof *takeover);
    takeover->source = *source;
    takeover->doubts.accepted = config_node_value(source->config, TAKEOVER_ACCEPT_KEY, NULL);
    takeover->steps_end = &takeover->steps;
    arena_init(&takeover->arena, SIZE_MAX / 2); /* The plan is smaller than the image. */
    kraft_image_init(&image, source->identity.node_id, failure);
    metadata_plan(takeover, &image);
    if (takeover->error == ERROR_NONE)
        plan_topics(takeover, &image);
    if (takeover->error == ERROR_NONE)
        plan_settings(takeover, &image);
    if (takeover->error == ERROR_NONE)
        plan_rights(takeover, &image);
    takeover->producer_id_next = image.producer_id_next + PRODUCER_ID_GAP;
    if (takeover->note_count > NOTES_MAX)
        text_add(&takeover->notes, "note: and %u more\n", takeover->note_count - NOTES_MAX);
    if (takeover->error == ERROR_NONE)
        plan_defaults(takeover, &image);
    kraft_image_done(&image);
    if (!plan_holds(takeover, takeover->notes.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE)) {
        enum error error = takeover->error;
        takeover_free(takeover);
        return error;
    }
    *ret_takeover = takeover;
    return ERROR_NONE;
}

const struct doubts *takeover_doubts(const struct takeover *takeover)
{
    return &takeover->doubts;
}

void takeover_free(struct takeover *takeover)
{
    if (takeover == NULL)
        return;
    doubts_done(&takeover->doubts);
    text_done(&takeover->notes);
    arena_done(&takeover->arena);
    memory_free(takeover->assignments);
    memory_free(takeover);
}
