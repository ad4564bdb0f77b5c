/* SPDX-License-Identifier: Apache-2.0 */
/* The wait of one caller for a part of the catalog. metadata.c and settings.c send the requests. */
#include "base/assertion.h"
#include "foreign/cluster.h"

static bool is_settings(enum foreign_subject subject)
{
    return subject == FOREIGN_TOPIC_CONFIG || subject == FOREIGN_GROUP_CONFIG;
}

static enum catalog_resource resource_of(enum foreign_subject subject)
{
    return subject == FOREIGN_TOPIC_CONFIG ? CATALOG_RESOURCE_TOPIC : CATALOG_RESOURCE_GROUP;
}

void refresh_stop(struct broker *broker, struct foreign_refresh *refresh)
{
    struct foreign_refreshing *refreshing = refresh->state;
    if (refreshing == NULL)
        return;
    executor_timer_stop(cluster_of(broker)->broker.executor, &refreshing->deadline);
    list_remove(&refreshing->link);
    list_remove(&refreshing->ending.link);
    cluster_of(broker)->busy--;
    memory_free(refreshing);
    refresh->state = NULL;
}

static void ended(struct task *task)
{
    struct foreign_refreshing *refreshing = container_of(task, struct foreign_refreshing, ending);
    struct foreign_refresh *refresh = refreshing->refresh;
    enum error error = refreshing->error;
    refresh_stop(&refreshing->cluster->broker, refresh);
    refresh->done(refresh, error);
}

void refresh_end(struct foreign_refreshing *refreshing, enum error error)
{
    struct executor *executor = refreshing->cluster->broker.executor;
    executor_timer_stop(executor, &refreshing->deadline);
    list_remove(&refreshing->link);
    refreshing->error = error;
    refreshing->ending.run = ended;
    executor_post(executor, &refreshing->ending);
}

void refreshes_end(struct list *list, enum error error)
{
    while (!list_empty(list))
        refresh_end(container_of(list->next, struct foreign_refreshing, link), error);
}

static void deadline_passed(struct timer *timer)
{
    struct foreign_refreshing *refreshing =
        container_of(timer, struct foreign_refreshing, deadline);
    refresh_end(refreshing, refreshing->error);
}

static enum error refresh_ask(struct foreign_cluster *cluster,
                              struct foreign_refreshing *refreshing)
{
    const struct foreign_refresh *refresh = refreshing->refresh;
    if (cluster->is_stopping)
        refresh_end(refreshing, ERROR_CLOSING);
    else if (!cluster->has_started && refresh != &cluster->start)
        list_push(&cluster->early, &refreshing->link);
    else if (is_settings(refresh->subject))
        return settings_ask(cluster, resource_of(refresh->subject), refresh->name, refreshing);
    else if (refresh->subject == FOREIGN_TOPIC && !topic_is_mirrored(cluster, refresh->name))
        refresh_end(refreshing, ERROR_NONE);
    else
        metadata_wait(cluster, refreshing);
    return ERROR_NONE;
}

void refreshes_release(struct foreign_cluster *cluster)
{
    for (struct list *link; (link = list_take(&cluster->early)) != NULL;) {
        struct foreign_refreshing *refreshing = container_of(link, struct foreign_refreshing, link);
        enum error error = refresh_ask(cluster, refreshing);
        if (error != ERROR_NONE)
            refresh_end(refreshing, error);
    }
}

enum error refresh_start(struct broker *broker, struct foreign_refresh *refresh)
{
    struct foreign_cluster *cluster = cluster_of(broker);
    ASSERT(refresh->state == NULL);
    struct foreign_refreshing *refreshing = memory_new(sizeof *refreshing);
    refresh->state = refreshing;
    refreshing->cluster = cluster;
    refreshing->refresh = refresh;
    refreshing->error = ERROR_REQUEST_TIMED_OUT;
    refreshing->deadline.fire = deadline_passed;
    list_init(&refreshing->link);
    list_init(&refreshing->ending.link);
    cluster->busy++;
    executor_timer_start(cluster->broker.executor, &refreshing->deadline, refresh->timeout_ms);
    enum error error = refresh_ask(cluster, refreshing);
    if (error != ERROR_NONE)
        refresh_stop(broker, refresh);
    return error;
}

void refresh_soon(struct broker *broker, enum foreign_subject subject, struct slice name)
{
    struct foreign_cluster *cluster = cluster_of(broker);
    if (cluster->is_stopping || !cluster->has_started)
        return;
    if (is_settings(subject)) /* Without memory the subject stays old, and is asked for again. */
        (void)settings_ask(cluster, resource_of(subject), name, NULL);
    else if (subject == FOREIGN_TOPICS)
        metadata_want_all(cluster);
    else
        metadata_want(cluster, subject == FOREIGN_TOPIC ? topic_find(cluster, name) : NULL);
}

static int64_t described_ms(struct foreign_cluster *cluster, enum foreign_subject subject,
                            struct slice name)
{
    if (is_settings(subject))
        return settings_described_ms(cluster, resource_of(subject), name);
    if (subject == FOREIGN_BROKERS)
        return cluster->metadata.brokers_ms;
    const struct foreign_topic *topic = subject == FOREIGN_TOPIC ? topic_find(cluster, name) : NULL;
    return topic != NULL ? topic->described_ms : cluster->metadata.topics_ms;
}

bool refresh_is_fresh(struct broker *broker, enum foreign_subject subject, struct slice name,
                      int64_t age_ms)
{
    struct foreign_cluster *cluster = cluster_of(broker);
    int64_t asked_ms = described_ms(cluster, subject, name);
    return asked_ms != FOREIGN_NEVER_MS && cluster_now_ms(cluster) - asked_ms < age_ms;
}
