/* SPDX-License-Identifier: Apache-2.0 */
/* Decides for one topic whether it is mirrored, and says why not. It changes nothing. */
#include "mirror/control/job.h"
#include "registry/registry.h"

#define LOOP "the source's topic is a mirror of this cluster's, so this would be a loop"

const struct catalog_topic *mirror_own_topic(const struct mirror_job *job, const char *name,
                                             struct mirrored_topic *ret_note)
{
    const struct catalog_topic *topic = catalog_topic_find(job->broker->catalog, slice_of(name));
    bool is_own = topic != NULL &&
                  mirrored_topic_find(job->broker->catalog, &topic->id, ret_note) &&
                  strcmp(ret_note->mirror, job->definition.name) == 0;
    return is_own ? topic : NULL;
}

/* Services keep their own topics under such names, and never stop writing to them. */
static bool is_hidden(struct slice name)
{
    return name.size >= 2 && memcmp(name.data, "__", 2) == 0;
}

bool mirror_wants_topic(const struct mirror_job *job, struct slice name)
{
    const char *patterns = job->definition.topics;
    if (slice_equals_text(name, REGISTRY_TOPIC))
        return job->definition.copies_schemas && job->source->broker->registry == NULL;
    if (topic_name_internal(name) || !mirror_patterns_match(patterns, name))
        return false;
    for (struct slice pattern; is_hidden(name) && config_list_next(&patterns, &pattern);)
        if (is_hidden(pattern) && mirror_pattern_matches(pattern, name))
            return true;
    return !is_hidden(name);
}

static const char *unwanted_remark(const struct mirror_job *job, struct slice name)
{
    if (slice_equals_text(name, REGISTRY_TOPIC))
        return job->definition.copies_schemas
                   ? "is left out: the schemas come from schema.registry.url"
                   : "is left out: the setting schemas is false";
    return topic_name_internal(name) ? "is left out: each cluster has its own"
                                     : "is left out: only a pattern that begins with __ chooses it";
}

static const char *settings_problem(struct mirror_job *job, struct found_topic *found)
{
    if (found->settings_error == ERROR_NONE)
        return NULL;
    if (found->settings_error == ERROR_TOPIC_AUTHORIZATION_FAILED)
        return "the login needs DESCRIBE_CONFIGS on the source's topic";
    found->is_passing = true;
    return mirror_findings_text(&job->discovery.found, "the source does not tell its settings: %s",
                                error_text(found->settings_error));
}

/* ---- a topic of this mirror ---- */

/* NULL: the source still has the topic that was copied. */
static const char *loss_of(struct mirror_job *job, const struct found_topic *found,
                           const struct catalog_topic *local, const struct mirrored_topic *note)
{
    struct mirror_findings *findings = &job->discovery.found;
    const char *name = job->definition.name;
    if (client_topic_is_denied(job->source->broker, slice_of(found->name)))
        return "the login needs DESCRIBE and READ on the source's topic";
    if (found->partition_count < local->partition_count)
        return mirror_findings_text(
            findings,
            "%s. The copy is kept. Delete it, or open it with topicfs mirror switch %s "
            "--without-source --topics %s",
            found->partition_count == 0
                ? "the source has deleted it, or the login may no longer describe it"
                : "the source's topic has fewer partitions than the copy",
            name, found->name);
    if (uuid_is_zero(&note->source_id) || uuid_is_zero(&found->source_id) ||
        uuid_equals(&note->source_id, &found->source_id))
        return NULL;
    return mirror_findings_text(findings,
                                "the source has made it anew. The copy is kept. To set it aside "
                                "and copy the new topic: topicfs mirror rewind %s --topics %s",
                                name, found->name);
}

static void own_judge(struct mirror_job *job, struct found_topic *found,
                      const struct catalog_topic *local, const struct mirrored_topic *note)
{
    if (note->is_switched) {
        bool has_gone_back =
            found->origin.is_from_here && found->origin.switched_ms >= note->switched_ms;
        found->verdict = has_gone_back ? FOUND_IGNORED : FOUND_SWITCHED;
        found->remark = has_gone_back ? "has been mirrored back to the source" : NULL;
        if (found->partition_count == 0)
            found->remark = "cannot be checked for late writes: the source no longer shows it";
        return;
    }
    found->problem = loss_of(job, found, local, note);
    found->verdict = found->problem != NULL ? FOUND_LOST : FOUND_COPIED;
    if (found->problem == NULL)
        found->problem = settings_problem(job, found);
    if (!mirror_wants_topic(job, slice_of(found->name)))
        found->remark = "is no longer chosen, but is copied until it is switched or deleted here";
}

/* ---- another local topic of that name ---- */

bool mirror_topic_is_open(const struct catalog *catalog, const struct catalog_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++)
        if (mirrored_is_closed(catalog, &topic->id, (int32_t)i))
            return false;
    return true;
}

/* NULL: the source's topic is the local one's successor, and the mirror may take it over. */
static const char *conflict_of(struct mirror_job *job, const struct found_topic *found,
                               const struct catalog_topic *local)
{
    struct mirror_findings *findings = &job->discovery.found;
    struct mirrored_topic note = {0};
    (void)mirrored_topic_find(job->broker->catalog, &local->id, &note);
    bool is_related =
        uuid_equals(&local->id, &found->source_id) ||
        uuid_equals(&local->id, &found->origin.source_id) ||
        (!uuid_is_zero(&note.source_id) && uuid_equals(&note.source_id, &found->source_id));
    if (!mirror_topic_is_open(job->broker->catalog, local))
        return mirror_findings_text(findings, "the mirror %s already has a topic of this name",
                                    note.mirror);
    if (!is_related && strcmp(found->name, REGISTRY_TOPIC) == 0)
        return "this cluster has schemas of its own. Delete the local topic, or use --no-schemas";
    if (!is_related)
        return mirror_findings_text(
            findings, "a local topic has this name. Delete it, or add !%s to the mirror's topics",
            found->name);
    if (findings->origins_error != ERROR_NONE)
        return "to take over the local topic, the login needs DESCRIBE on the source's cluster";
    if (found->origin.state == ORIGIN_MIRROR && !note.is_switched)
        return LOOP;
    if (found->origin.state != ORIGIN_SWITCHED || found->origin.switched_ms <= note.switched_ms)
        return "the local topic is the newer one. Delete it to copy the source's again";
    if (found->partition_count < local->partition_count)
        return "the local topic has more partitions. Add them on the source, or delete it";
    /* The switch over there may have been a drill, so the routine never closes a topic. */
    if ((job->discovery.flags & DISCOVER_RETURNS) == 0)
        return "the source has switched its copy of the local topic. A start with --topics makes "
               "the local topic a read-only mirror of that copy";
    return NULL;
}

static const char *obstacle_of(struct mirror_job *job, struct found_topic *found,
                               const struct catalog_topic *local)
{
    if (found->partition_count == 0)
        return "the source has no such topic, or the login needs DESCRIBE on it";
    if (found->origin.state == ORIGIN_MIRROR && found->origin.is_from_here)
        return LOOP;
    if (job->definition.is_switched)
        return "the source has it, but it was not copied before the switch";
    const char *conflict = local != NULL ? conflict_of(job, found, local) : NULL;
    if (local == NULL && (!found->is_described || !uuid_is_zero(&found->compared_id))) {
        found->is_passing = true;
        return "the local topic was deleted a moment ago";
    }
    return conflict != NULL ? conflict : settings_problem(job, found);
}

void mirror_verdict_find(struct mirror_job *job, struct found_topic *found)
{
    struct slice name = slice_of(found->name);
    const struct catalog_topic *local = catalog_topic_find(job->broker->catalog, name);
    struct mirrored_topic note;
    found->verdict = FOUND_IGNORED;
    found->problem = found->remark = NULL;
    if (mirror_own_topic(job, found->name, &note) != NULL) {
        own_judge(job, found, local, &note);
    } else if (!mirror_wants_topic(job, name)) {
        found->remark = unwanted_remark(job, name);
    } else if (mirror_opened_has(job, found->name)) {
        found->remark = "was switched, and is not mirrored again";
    } else if (!job->definition.is_switched ||
               (found->partition_count > 0 && !found->origin.is_from_here)) {
        found->problem = obstacle_of(job, found, local);
        found->verdict = found->problem != NULL ? FOUND_SKIPPED
                         : local != NULL        ? FOUND_RETURNING
                                                : FOUND_NEW;
    }
}
