/* SPDX-License-Identifier: Apache-2.0 */
/* LIST, READ, NOTE and REMOVE on this node's disk, in a work. */
#include "aside/entries.h"
#include "aside/service.h"
#include "handle/cluster/set_aside_request.h"
#include "handle/handlers.h"
#include "wire/api_set_aside.h"

enum { READ_BYTES = 1 << 20 };

struct serving {
    struct work work;
    struct request *request;
    struct uuid unique;
    uint32_t capacity;
    bool is_found;
    enum error error;
};

static enum error entry_add(struct serving *serving, const struct aside_entry *entry)
{
    struct arena *arena = &serving->request->arena;
    struct set_aside_response *response = serving->request->response;
    if (response->entries_count == serving->capacity) {
        serving->capacity = serving->capacity * 2 + 16;
        void *entries = arena_allocate_array(arena, serving->capacity, sizeof *response->entries);
        if (entries == NULL)
            return ERROR_OUT_OF_MEMORY;
        if (response->entries_count > 0)
            memcpy(entries, response->entries, response->entries_count * sizeof *response->entries);
        response->entries = entries;
    }
    struct set_aside_response_entry added = {
        .name = arena_copy(arena, slice_of(entry->path)),
        .kind = (int8_t)entry->kind,
        .topic = arena_copy(arena, slice_of(entry->directory)),
        .topic_id = entry->topic_id,
        .partition = entry->partition,
        .time_ms = entry->time_ms,
        .size = entry->size,
        .segments = arena_allocate_array(arena, entry->segment_count + 1, sizeof(int64_t)),
        .segments_count = entry->segment_count,
        .note = arena_copy(arena, slice_of(entry->note))};
    if (slice_is_null(added.name) || slice_is_null(added.topic) || slice_is_null(added.note) ||
        added.segments == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < entry->segment_count; i++)
        added.segments[i] = entry->segments[i];
    response->entries[response->entries_count++] = added;
    return ERROR_NONE;
}

static enum error entry_read(struct request *request, const struct aside_entry *entry)
{
    const struct set_aside_request *body = request->body;
    struct set_aside_response *response = request->response;
    uint8_t *bytes = arena_allocate(&request->arena, READ_BYTES);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    response->bytes.data = bytes;
    return aside_entry_read(request->broker->storage, entry, body->offset, (uint64_t)body->position,
                            bytes, READ_BYTES, &response->bytes.size);
}

static enum error entry_serve(void *context, const struct aside_entry *entry)
{
    struct serving *serving = context;
    struct storage *storage = serving->request->broker->storage;
    const struct set_aside_request *body = serving->request->body;
    serving->is_found = true;
    if (body->action == SET_ASIDE_LIST)
        return entry_add(serving, entry);
    if (body->action == SET_ASIDE_REMOVE)
        return entry->size == body->position ? aside_entry_remove(storage, entry, &serving->unique)
                                             : ERROR_INVALID_UPDATE_VERSION;
    if (entry->kind < ASIDE_TAIL || entry->size == 0 || body->offset < 0 || body->position < 0 ||
        body->position > entry->size || body->bytes.size > ASIDE_NOTE_BYTES_MAX)
        return ERROR_INVALID_REQUEST;
    return body->action == SET_ASIDE_READ ? entry_read(serving->request, entry)
                                          : aside_entry_note(storage, entry, body->bytes);
}

static void serving_run(struct work *work)
{
    struct serving *serving = container_of(work, struct serving, work);
    const struct set_aside_request *body = serving->request->body;
    bool lists = body->action == SET_ASIDE_LIST;
    serving->error = aside_entries_each(serving->request->broker->storage,
                                        lists ? SLICE_NULL : body->name, entry_serve, serving);
    if (serving->error == ERROR_NONE && !lists && !serving->is_found)
        serving->error = ERROR_RESOURCE_NOT_FOUND;
}

/* A topic that was made after the cut only has the same name. True: the entry has its id. */
static bool topic_take(struct set_aside_response_entry *entry, const struct catalog_topic *topic)
{
    if (slice_equals_text(entry->topic, topic->directory) && topic->created_ms <= entry->time_ms)
        entry->topic_id = topic->id;
    return !uuid_is_zero(&entry->topic_id);
}

static void serving_done(struct work *work)
{
    struct serving *serving = container_of(work, struct serving, work);
    const struct catalog *catalog = serving->request->broker->catalog;
    struct set_aside_response *response = serving->request->response;
    for (uint32_t i = 0; i < response->entries_count; i++) {
        struct set_aside_response_entry *entry = &response->entries[i];
        const struct catalog_topic *named = catalog_topic_find(catalog, entry->topic);
        if (entry->kind != ASIDE_TAIL || (named != NULL && topic_take(entry, named)))
            continue;
        catalog_for_topics(topic, catalog)
            if (topic_take(entry, topic))
                break;
    }
    aside_cuts_tell(serving->request);
    set_aside_request_answer(serving->request, serving->error,
                             serving->error == ERROR_INVALID_UPDATE_VERSION
                                 ? slice_of("it has changed since it was listed")
                                 : SLICE_NULL);
}

void aside_serve_entries(struct request *request)
{
    struct serving *serving = arena_new(&request->arena, sizeof *serving);
    *serving = (struct serving){.work = {.run = serving_run, .done = serving_done},
                                .request = request,
                                .unique = uuid_random(request->broker->executor)};
    executor_work_as(request->broker->executor, WORK_COLD, &serving->work);
}
