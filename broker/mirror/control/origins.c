/* SPDX-License-Identifier: Apache-2.0 */
/* The lineage of topics. Every copy notes the id of its source and of the first topic of its line,
 * and a topicfs source tells both. Older notes lack the first, but a copy mostly keeps its source's
 * id. So two topics are related if they have any id in common. */
#include "mirror/control/job.h"
#include "wire/api_mirror.h"

/* `definition` keeps the last mirror that was looked up. */
static struct topic_origin origin_of(const struct catalog *catalog,
                                     const struct catalog_topic *topic,
                                     struct mirror_definition *definition)
{
    struct mirrored_topic note;
    if (!mirrored_topic_find(catalog, &topic->id, &note))
        return (struct topic_origin){.id = topic->id};
    struct topic_origin origin = {.state = note.is_switched ? ORIGIN_SWITCHED : ORIGIN_MIRROR,
                                  .is_forced = note.is_forced,
                                  .id = topic->id,
                                  .source_id = note.source_id,
                                  .first_id = note.first_id,
                                  .switched_ms = note.switched_ms};
    origin.is_drill = note.is_switched && note.is_forced &&
                      mirror_drill_is_noted(catalog, &topic->id, note.switched_ms);
    bool has_mirror = strcmp(definition->name, note.mirror) == 0 ||
                      mirror_definition_find(catalog, note.mirror, definition);
    (void)snprintf(origin.cluster_id, sizeof origin.cluster_id, "%s",
                   has_mirror ? definition->cluster_id : note.mirror + (note.mirror[0] == '-'));
    return origin;
}

struct topic_origin mirror_origin_of(const struct catalog *catalog,
                                     const struct catalog_topic *topic)
{
    struct mirror_definition definition = {0};
    return origin_of(catalog, topic, &definition);
}

static bool has_id(const struct topic_origin *origin, const struct uuid *id)
{
    return !uuid_is_zero(id) &&
           (uuid_equals(id, &origin->id) || uuid_equals(id, &origin->source_id) ||
            uuid_equals(id, &origin->first_id));
}

bool mirror_is_related(const struct mirror_job *job, const struct found_topic *found,
                       const struct topic_origin *own)
{
    if (found->partition_count == 0)
        return false;
    if (uuid_is_zero(&found->source_id)) /* Without ids a cluster and a name are all there is. */
        return strcmp(own->cluster_id, job->source->cluster_id) == 0;
    return has_id(&found->origin, &own->id) || has_id(&found->origin, &own->source_id) ||
           has_id(&found->origin, &own->first_id);
}

bool mirror_is_successor(const struct found_topic *found, const struct topic_origin *own)
{
    return found->origin.state == ORIGIN_SWITCHED && found->origin.switched_ms > own->switched_ms;
}

static int64_t sealed_offset_of(const struct catalog *catalog, const struct uuid *topic_id,
                                int32_t partition)
{
    struct mirrored_partition copy = mirrored_partition_of(catalog, topic_id, partition);
    return copy.state == MIRRORED_SEALED ? copy.offset : -1;
}

/* The later switch counts, if it has opened a copy of the other side's log. */
int64_t mirror_fork_offset(const struct mirror_job *job, const struct found_topic *found,
                           const struct topic_origin *own, int32_t partition)
{
    if (mirror_is_successor(found, own)) {
        bool is_sibling =
            own->state == ORIGIN_MIRROR && strcmp(own->cluster_id, found->origin.cluster_id) == 0;
        return (found->is_from_here || is_sibling) && (uint32_t)partition < found->sealed_count
                   ? found->sealed_offsets[partition]
                   : -1;
    }
    bool was_opened_here = own->state == ORIGIN_SWITCHED &&
                           own->switched_ms > found->origin.switched_ms &&
                           strcmp(own->cluster_id, job->source->cluster_id) == 0;
    return was_opened_here ? sealed_offset_of(job->broker->catalog, &own->id, partition) : -1;
}

bool mirror_has_failed_over(const struct catalog *catalog, struct slice source_cluster_id)
{
    struct mirror_definition definition = {0};
    for (const struct catalog_topic *topic = catalog_topic_next(catalog, SLICE_NULL); topic != NULL;
         topic = catalog_topic_next(catalog, slice_of(topic->name))) {
        struct topic_origin origin = origin_of(catalog, topic, &definition);
        if (origin.state == ORIGIN_SWITCHED && origin.is_forced &&
            slice_equals_text(source_cluster_id, origin.cluster_id))
            return true;
    }
    return false;
}

/* ---- the request ---- */

bool mirror_origins_write(const struct catalog *catalog, struct arena *arena,
                          struct mirror_response *response)
{
    struct mirror_definition definition = {0};
    response->origins =
        arena_allocate_array(arena, catalog_topic_count(catalog), sizeof *response->origins);
    if (response->origins == NULL)
        return false;
    for (const struct catalog_topic *topic = catalog_topic_next(catalog, SLICE_NULL); topic != NULL;
         topic = catalog_topic_next(catalog, slice_of(topic->name))) {
        struct topic_origin origin = origin_of(catalog, topic, &definition);
        if (origin.state == ORIGIN_ORDINARY)
            continue;
        struct slice cluster = arena_copy(arena, slice_of(origin.cluster_id));
        uint32_t count = origin.state == ORIGIN_SWITCHED ? topic->partition_count : 0;
        int64_t *sealed = arena_allocate_array(arena, count + 1, sizeof *sealed);
        if (slice_is_null(cluster) || sealed == NULL)
            return false;
        for (uint32_t i = 0; i < count; i++)
            sealed[i] = sealed_offset_of(catalog, &topic->id, (int32_t)i);
        response->origins[response->origins_count++] =
            (struct mirror_response_origin){.topic_id = topic->id,
                                            .source_topic_id = origin.source_id,
                                            .source_cluster_id = cluster,
                                            .is_switched = origin.state == ORIGIN_SWITCHED,
                                            .switched_ms = origin.switched_ms,
                                            .first_topic_id = origin.first_id,
                                            .is_forced = origin.is_forced,
                                            .is_drill = origin.is_drill,
                                            .sealed_offsets = sealed,
                                            .sealed_offsets_count = count};
    }
    return true;
}

static enum error origins_error(struct client_request *request)
{
    return error_from_kafka(((const struct mirror_response *)request->response)->error_code);
}

static void sealed_offsets_keep(struct mirror_discovery *discovery, struct found_topic *found,
                                const struct mirror_response_origin *told)
{
    uint32_t count = told->sealed_offsets_count;
    if (count == 0)
        return;
    found->sealed_offsets = arena_allocate_array(&discovery->next.arena, count, sizeof(int64_t));
    if (found->sealed_offsets == NULL) {
        discovery->error = ERROR_OUT_OF_MEMORY;
        return;
    }
    memcpy(found->sealed_offsets, told->sealed_offsets, count * sizeof(int64_t));
    found->sealed_count = count;
}

void mirror_origins_read(struct mirror_job *job, const struct client_request *request)
{
    struct mirror_findings *findings = &job->discovery.next;
    const struct mirror_response *response = request->response;
    struct cluster_name own = broker_cluster_id(job->broker);
    if (request->error == ERROR_CLUSTER_AUTHORIZATION_FAILED)
        findings->origins_error = request->error;
    else if (request->error != ERROR_NONE && request->error != ERROR_UNSUPPORTED_VERSION)
        job->discovery.error = request->error;
    if (request->error == ERROR_NONE && response->uptime_ms > 0)
        findings->source_started_ms = mirror_wall_ms(job->control) - response->uptime_ms;
    for (uint32_t i = 0; request->error == ERROR_NONE && i < response->origins_count; i++) {
        const struct mirror_response_origin *told = &response->origins[i];
        const struct catalog_topic *topic =
            catalog_topic_find_id(job->source->broker->catalog, &told->topic_id);
        struct found_topic *found =
            topic == NULL ? NULL : mirror_found(findings, slice_of(topic->name));
        if (found == NULL || told->switched_ms > CATALOG_DELETED_MS_MAX)
            continue;
        found->origin =
            (struct topic_origin){.state = told->is_switched ? ORIGIN_SWITCHED : ORIGIN_MIRROR,
                                  .is_forced = told->is_forced,
                                  .is_drill = told->is_drill,
                                  .id = found->source_id,
                                  .source_id = told->source_topic_id,
                                  .first_id = told->first_topic_id,
                                  .switched_ms = told->switched_ms};
        (void)snprintf(found->origin.cluster_id, sizeof found->origin.cluster_id, "%.*s",
                       SLICE_PRINT(told->source_cluster_id));
        found->is_from_here = slice_equals_text(told->source_cluster_id, own.text);
        sealed_offsets_keep(&job->discovery, found, told);
    }
}

/* The routine does not need the origin of a topic that is being copied. A source that is not
 * topicfs gets no request: it ends here with UNSUPPORTED_VERSION. */
void mirror_origins_ask(struct mirror_job *job)
{
    struct mirror_discovery *discovery = &job->discovery;
    struct mirrored_topic note;
    bool is_needed = (discovery->flags & DISCOVER_ALL_ORIGINS) != 0;
    for (uint32_t i = 0; i < discovery->next.count && !is_needed; i++)
        is_needed = mirror_own_topic(job, discovery->next.topics[i].name, &note) == NULL ||
                    note.is_switched;
    if (!is_needed)
        return;
    struct client_request *request = client_gather_add(&discovery->gather, API_MIRROR, 0);
    ((struct mirror_request *)request->body)->verb = slice_of("origins");
    request->error_of = origins_error;
    client_gather_send(request, MIRROR_SOURCE_WAIT_MS);
}
