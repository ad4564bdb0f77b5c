/* SPDX-License-Identifier: Apache-2.0 */
/* The questions of `.schemas` as GET requests. Each asks only for its own subject, and no answer is
 * kept. */
#include "registry/remote/job.h"

enum { KEPT_BYTES_MAX = 64 << 20 }; /* All items of one question. */

struct asking {
    struct remote_job job;
    struct registry_question *question;
    struct arena arena;
    size_t bytes;
    struct text items; /* struct registry_item */
    struct text tags; /* struct remote_wish: those to ask for, and then those that have appeared. */
    uint32_t appeared_count;
};

static struct registry_item *items_of(const struct asking *asking, size_t *ret_count)
{
    *ret_count = asking->items.size / sizeof(struct registry_item);
    return (void *)asking->items.bytes;
}

static enum error room_check(struct asking *asking, struct talk *talk, size_t size)
{
    asking->bytes += sizeof(struct registry_item) + size;
    if (asking->bytes <= KEPT_BYTES_MAX)
        return ERROR_NONE;
    (void)snprintf(talk->reason, SCHEMA_REASON_BYTES,
                   "the schema registry at %.100s has more than %d MiB for this file or listing",
                   talk->url->shown, KEPT_BYTES_MAX >> 20);
    return ERROR_TOO_LARGE;
}

static bool slice_keep(struct asking *asking, struct slice *slice)
{
    *slice = arena_copy(&asking->arena, *slice);
    return !slice_is_null(*slice);
}

static enum error item_add(struct asking *asking, struct talk *talk, struct registry_item item)
{
    enum error error = room_check(asking, talk, item.word.size);
    if (error != ERROR_NONE)
        return error;
    if (!slice_is_null(item.word) && !slice_keep(asking, &item.word))
        return ERROR_OUT_OF_MEMORY;
    text_add_bytes(&asking->items, &item, sizeof item);
    return asking->items.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* ---- listings ---- */

static int item_order(const void *first, const void *second)
{
    const struct registry_item *a = first, *b = second;
    return a->number != b->number ? (a->number > b->number) - (a->number < b->number)
                                  : slice_compare(a->word, b->word);
}

/* Pages may overlap, and no directory may list a name twice. */
static void items_sort(struct asking *asking)
{
    size_t count, kept = 0;
    struct registry_item *items = items_of(asking, &count);
    if (count > 0)
        qsort(items, count, sizeof *items, item_order);
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || item_order(&items[kept - 1], &items[i]) != 0)
            items[kept++] = items[i];
    }
    asking->items.size = kept * sizeof *items;
}

static enum error page_take(void *context, struct talk *talk, bool *ret_goes_on)
{
    struct asking *asking = context;
    bool has_names =
        asking->question->kind == QUESTION_SUBJECTS || asking->question->kind == QUESTION_HOLDERS;
    size_t before = asking->items.size;
    enum error error = ERROR_NONE;
    for (size_t i = 0; error == ERROR_NONE && i < jvalue_length(talk->root); i++) {
        const struct jvalue *value = jvalue_at(talk->root, i);
        const struct registry_item item = {.word = answer_name(value),
                                           .number = answer_number(value)};
        if (has_names ? !jvalue_is(value, JVALUE_STRING) : item.number == 0)
            error = talk_unexpected(talk);
        else if (!has_names || !slice_is_null(item.word)) /* No file could have the others. */
            error = item_add(asking, talk, item);
    }
    items_sort(asking);
    *ret_goes_on = asking->items.size > before;
    if (asking->question->is_cancelled != NULL) /* There may be any number of pages. */
        remote_talk_renew(&asking->job, talk);
    return error;
}

static enum error numbers_get(struct asking *asking, struct talk *talk)
{
    return talk_list(talk, asking->question->subject, false, page_take, asking);
}

/* ---- versions ---- */

/* A version that does not exist adds nothing. */
static enum error version_get(struct asking *asking, struct talk *talk, int32_t number)
{
    struct answer_version version;
    enum error error =
        number == 0 ? ERROR_NOT_FOUND
                    : talk_version_get(talk, asking->question->subject, number, false, &version);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    uint32_t count = version.schema.reference_count;
    struct registry_schema *schema = arena_new(&asking->arena, sizeof *schema);
    struct registry_reference *references =
        arena_allocate_array(&asking->arena, count + 1, sizeof *references);
    if (references == NULL)
        return ERROR_OUT_OF_MEMORY;
    *schema = version.schema;
    schema->references = references;
    if (asking->question->kind == QUESTION_VERSIONS)
        schema->text = SLICE_EMPTY;
    asking->bytes += schema->contract.size;
    bool is_kept = slice_keep(asking, &schema->text) && slice_keep(asking, &schema->context) &&
                   (schema->contract.size == 0 || slice_keep(asking, &schema->contract));
    for (uint32_t i = 0; i < count && is_kept; i++) {
        references[i] = version.schema.references[i];
        is_kept =
            slice_keep(asking, &references[i].name) && slice_keep(asking, &references[i].subject);
        asking->bytes += sizeof *references + references[i].name.size + references[i].subject.size;
    }
    return is_kept ? item_add(asking, talk,
                              (struct registry_item){.number = version.number, .schema = schema})
                   : ERROR_OUT_OF_MEMORY;
}

static enum error versions_get(struct asking *asking, struct talk *talk)
{
    size_t count;
    enum error error = numbers_get(asking, talk);
    const struct registry_item *numbers = items_of(asking, &count);
    struct text listed = asking->items;
    asking->items = (struct text){0};
    for (size_t i = 0; i < count && error == ERROR_NONE; i++)
        error = version_get(asking, talk, numbers[i].number);
    text_done(&listed);
    return error;
}

/* ---- settings ---- */

/* Not every registry knows defaultToGlobal, and some show a subject's other settings alone. */
static enum error word_get(struct asking *asking, struct talk *talk, const char *path,
                           const char *name)
{
    struct slice subject = asking->question->subject;
    bool is_global = slice_is_null(subject);
    enum error error =
        is_global ? ERROR_NONE : talk_get(talk, path, subject, "?defaultToGlobal=true");
    if (error == ERROR_NONE && (is_global || talk->status == 404 ||
                                (talk_succeeded(talk) && jvalue_get(talk->root, name) == NULL)))
        error = talk_get(talk, path, SLICE_NULL, "%s", "");
    if (error != ERROR_NONE)
        return error;
    const struct registry_item item = {.word = answer_word(jvalue_get(talk->root, name))};
    return talk_succeeded(talk) && !slice_is_null(item.word) ? item_add(asking, talk, item)
                                                             : talk_unexpected(talk);
}

/* ---- tags ---- */

static enum error tags_get(struct asking *asking, struct talk *talk)
{
    struct remote_wish *tags = (void *)asking->tags.bytes;
    for (size_t i = 0; i < asking->tags.size / sizeof *tags; i++) {
        struct answer_version version;
        enum error error = remote_schema_get(talk, &tags[i], &version);
        if (error == ERROR_NONE)
            tags[asking->appeared_count++] = tags[i];
        else if (error != ERROR_NOT_FOUND)
            return error;
    }
    return ERROR_NONE;
}

/* Not every registry lists the subjects of an id. The topic's own subject is searched then. */
static enum error own_holder_get(struct asking *asking, struct talk *talk, const char *subject,
                                 int32_t id)
{
    struct answer_version version = {0};
    enum error error = talk_version_get(talk, slice_of(subject), -1, false, &version);
    for (int32_t number = error == ERROR_NONE ? version.number : 0;
         error == ERROR_NONE || error == ERROR_NOT_FOUND;
         error = talk_version_get(talk, slice_of(subject), number, true, &version)) {
        if (error == ERROR_NONE && version.schema.id == id)
            return item_add(asking, talk, (struct registry_item){.word = slice_of(subject)});
        if (--number <= 0)
            return ERROR_NONE;
    }
    return error;
}

static enum error holders_get(struct asking *asking, struct talk *talk)
{
    const struct registry_question *question = asking->question;
    const struct remote_wish wish = {.key.tag = question->tag};
    struct answer_version version = {.schema.id = question->tag.id};
    char own[sizeof wish.key.topic + sizeof "-value"];
    bool goes_on;
    (void)snprintf(own, sizeof own, "%.*s-%s", SLICE_PRINT(question->subject),
                   question->is_key ? "key" : "value");
    enum error error =
        question->tag.id != 0 ? ERROR_NONE : remote_schema_get(talk, &wish, &version);
    if (error == ERROR_NONE) {
        error = talk_get(talk, "/schemas/ids", SLICE_NULL, "/%d/subjects?deleted=true&subject=%s",
                         version.schema.id, own);
        if (error == ERROR_NONE && talk_succeeded(talk) && jvalue_is(talk->root, JVALUE_ARRAY))
            return page_take(asking, talk, &goes_on);
        if (error == ERROR_NONE || error == ERROR_CLUSTER_AUTHORIZATION_FAILED ||
            error == ERROR_UNKNOWN_SERVER)
            error = own_holder_get(asking, talk, own, version.schema.id);
    }
    return error == ERROR_NOT_FOUND || error == ERROR_CLUSTER_AUTHORIZATION_FAILED ? ERROR_NONE
                                                                                   : error;
}

/* ---- the job ---- */

static enum error asking_run(struct remote_job *job, struct talk *talk)
{
    struct asking *asking = container_of(job, struct asking, job);
    if (asking->question->is_cancelled != NULL)
        talk->channel.is_stopped = asking->question->is_cancelled;
    talk->is_paced = asking->question->is_paced;
    switch (asking->question->kind) {
    case QUESTION_SUBJECTS:
        return talk_list(talk, SLICE_NULL, asking->question->with_deleted, page_take, asking);
    case QUESTION_NUMBERS:
        return numbers_get(asking, talk);
    case QUESTION_VERSIONS:
        return versions_get(asking, talk);
    case QUESTION_VERSION:
        return version_get(asking, talk, asking->question->number);
    case QUESTION_LEVEL:
        return word_get(asking, talk, "/config", "compatibilityLevel");
    case QUESTION_MODE:
        return word_get(asking, talk, "/mode", "mode");
    case QUESTION_HOLDERS:
        return holders_get(asking, talk);
    case QUESTION_TAGS:
        break;
    }
    return tags_get(asking, talk);
}

static void asking_free(struct asking *asking)
{
    text_done(&asking->items);
    text_done(&asking->tags);
    arena_done(&asking->arena);
    memory_free(asking);
}

static void asked(struct remote_job *job)
{
    struct asking *asking = container_of(job, struct asking, job);
    struct registry_question *question = asking->question;
    const struct remote_wish *tags = (void *)asking->tags.bytes;
    size_t count;
    const struct registry_item *items = items_of(asking, &count);
    for (uint32_t i = 0; i < asking->appeared_count; i++)
        remote_unknown_drop(job->remote, &tags[i].key);
    for (size_t i = 0; i < count && job->error == ERROR_NONE; i++)
        question->each(question, &items[i]);
    question->done(question, job->error, job->problem.reason);
    asking_free(asking);
}

static void answered_at_once(struct task *task)
{
    struct registry_question *question = container_of(task, struct registry_question, task);
    question->registry->under_way--;
    question->done(question, question->error, "");
}

void remote_ask(struct registry *registry, struct registry_question *question)
{
    struct remote *remote = remote_of(registry);
    struct asking *asking = memory_new(sizeof *asking);
    for (uint32_t i = 0; i < question->tag_count; i++) {
        struct remote_wish wish;
        if (remote_unknown_renew(remote, &question->tags[i], question->subject, &wish))
            text_add_bytes(&asking->tags, &wish, sizeof wish);
    }
    question->error = asking->tags.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    /* A file whose schemas are known must not wait behind the jobs of a registry that is away. */
    if (asking->tags.failed || (question->kind == QUESTION_TAGS && asking->tags.size == 0)) {
        asking_free(asking);
        registry->under_way++;
        question->task.run = answered_at_once;
        executor_post(monitor_executor(remote->options.monitor), &question->task);
        return;
    }
    asking->job = (struct remote_job){.run = asking_run, .done = asked};
    asking->question = question;
    arena_init(&asking->arena, SIZE_MAX / 2); /* room_check has the limit, with a reason. */
    remote_job_start(remote, &asking->job);
}
