/* SPDX-License-Identifier: Apache-2.0 */
/* The files are checked twice, because work that was under way may still publish one. Without
 * memory a topic is missed, and its files go as unused ones do. */
#include "fs/kinds/derived/deleted_topics.h"

#include "base/monitor.h"

#include <stdlib.h>

enum { LOOKS_BETWEEN_CHECKS = 120 };

static bool topic_of(const char *name, struct uuid *ret_id)
{
    char text[UUID_TEXT_BYTES] = "";
    memcpy(text, name, strnlen(name, sizeof text - 1));
    return uuid_from_text(text, ret_id);
}

static int id_compare(const void *one, const void *other)
{
    return memcmp(one, other, sizeof(struct uuid));
}

static void id_add(struct deleted_topics *topics, const struct uuid *id)
{
    (void)pthread_mutex_lock(&topics->lock);
    text_add_bytes(&topics->heard, id, sizeof *id);
    (void)pthread_mutex_unlock(&topics->lock);
}

static void topic_deleted(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    struct deleted_topics *topics = container_of(watcher, struct deleted_topics, watcher);
    if (topics->are_wanted)
        id_add(topics, &topic->id);
}

void deleted_topics_init(struct deleted_topics *topics, struct catalog *catalog)
{
    *topics =
        (struct deleted_topics){.catalog = catalog,
                                .watcher = {.topic_deleted = topic_deleted, .follows_trash = true},
                                .lock = PTHREAD_MUTEX_INITIALIZER};
    catalog_watch(catalog, &topics->watcher);
}

void deleted_topics_done(struct deleted_topics *topics)
{
    catalog_unwatch(topics->catalog, &topics->watcher);
    text_done(&topics->heard);
    text_done(&topics->taken);
}

void deleted_topics_find(struct deleted_topics *topics, struct monitor *monitor,
                         const struct text *names)
{
    struct uuid id;
    monitor_enter(monitor);
    for (size_t at = 0; at < names->size; at += strlen(names->bytes + at) + 1)
        if (topic_of(names->bytes + at, &id) && catalog_held_find_id(topics->catalog, &id) == NULL)
            id_add(topics, &id);
    monitor_leave(monitor);
}

bool deleted_topics_are_due(struct deleted_topics *topics)
{
    struct text *taken = &topics->taken;
    if (topics->looks_left == 0)
        text_done(taken);
    size_t size = taken->size;
    (void)pthread_mutex_lock(&topics->lock);
    if (topics->heard.size > 0)
        text_add_bytes(taken, topics->heard.bytes, topics->heard.size);
    text_done(&topics->heard);
    (void)pthread_mutex_unlock(&topics->lock);
    if (taken->size == size)
        return size > 0 && --topics->looks_left == 0;
    qsort(taken->bytes, taken->size / sizeof(struct uuid), sizeof(struct uuid), id_compare);
    topics->looks_left = LOOKS_BETWEEN_CHECKS;
    return true;
}

bool deleted_topics_own(const struct deleted_topics *topics, const char *name)
{
    struct uuid id;
    return topic_of(name, &id) && bsearch(&id, topics->taken.bytes, topics->taken.size / sizeof id,
                                          sizeof id, id_compare) != NULL;
}
