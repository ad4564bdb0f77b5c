/* SPDX-License-Identifier: Apache-2.0 */
/* A discovery compares the source's topics with the local ones. Applying it is a step of its own,
 * so that a start can refuse before anything is stored.
 *
 *   all topics -> the chosen ones -> their settings and origins -> a verdict for each -> apply */
#ifndef BROKER_MIRROR_CONTROL_DISCOVERY_H
#define BROKER_MIRROR_CONTROL_DISCOVERY_H

#include "catalog/mirroring.h"
#include "client/backend.h"
#include "client/gather.h"

struct mirror_job;
struct mirror_response;

enum found_verdict {
    FOUND_IGNORED,   /* It is left out on purpose. */
    FOUND_SKIPPED,   /* It is chosen, and cannot be mirrored. */
    FOUND_NEW,       /* It is to be made here. */
    FOUND_RETURNING, /* The local topic is to be taken over. */
    FOUND_COPIED,
    FOUND_LOST, /* It is mirrored here, but the source lacks it or has made it anew. */
    FOUND_SWITCHED,
};

/* The texts lie in the arena of the findings. */
struct found_topic {
    const char *name;
    uint32_t partition_count; /* On the source; 0: the source does not show the topic. */
    struct uuid source_id;    /* Zero if the source has no ids. */
    struct uuid route_id;     /* Its id in the source's catalog. */
    enum found_verdict verdict;
    const char *problem; /* It forbids a planned switch. NULL: there is none. */
    bool is_passing;     /* The problem may end by itself. */
    const char *remark;  /* NULL: there is none. */
    enum error change_error;

    bool is_described;       /* This discovery has asked for the settings. */
    struct uuid compared_id; /* The local topic that they were compared with; zero: none. */
    enum error settings_error;
    struct catalog_pair *settings; /* The settings that have to change here. */
    uint32_t setting_count;
    const char *refused_settings;

    /* A topicfs source tells whether its own topic is, or was, a mirror. */
    struct {
        enum { ORIGIN_ORDINARY, ORIGIN_MIRROR, ORIGIN_SWITCHED } state;
        bool is_from_here;
        struct uuid source_id;
        int64_t switched_ms;
    } origin;
};

struct mirror_findings {
    struct arena arena;
    struct found_topic *topics; /* In name order. */
    uint32_t count;
    enum error origins_error;
    bool has_registry;
};

enum { DISCOVER_ALL_SETTINGS = 1, DISCOVER_RETURNS = 2 };

struct mirror_discovery {
    struct mirror_findings found; /* From the last discovery that succeeded. */
    struct mirror_findings next;
    struct foreign_refresh refresh;
    struct client_gather gather;
    unsigned flags;
    uint32_t turn;
    enum error error;
};

/* ---- discovery.c ---- */

/* An operation of a job that holds its source. It sets or clears job->source_failure. */
void mirror_discovery_start(struct mirror_job *job, unsigned flags);
void mirror_discovery_cancel(struct mirror_job *job);
void mirror_findings_done(struct mirror_findings *findings);
struct found_topic *mirror_found(const struct mirror_findings *findings, struct slice name);
/* A text in the findings' arena. Never NULL. */
const char *mirror_findings_text(struct mirror_findings *findings, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Answers the verb `origins` of another cluster. False: out of memory. */
bool mirror_origins_write(const struct catalog *catalog, struct arena *arena,
                          struct mirror_response *response);

/* ---- verdicts.c ---- */

/* The local topic of that name, if it belongs to this mirror. */
const struct catalog_topic *mirror_own_topic(const struct mirror_job *job, const char *name,
                                             struct mirrored_topic *ret_note);
bool mirror_topic_is_open(const struct catalog *catalog, const struct catalog_topic *topic);
/* Whether the patterns and the setting `schemas` ask for the topic. */
bool mirror_wants_topic(const struct mirror_job *job, struct slice name);
void mirror_verdict_find(struct mirror_job *job, struct found_topic *found);

/* ---- topics.c ---- */

/* Proposes the changes that the findings ask for. The second adds the outcomes to the findings. */
void mirror_topics_apply(struct mirror_job *job);
void mirror_topics_applied(struct mirror_job *job);

/* ---- settings.c: both set discovery.error ---- */

/* Adds DescribeConfigs requests to the discovery's gather. */
void mirror_settings_ask(struct mirror_job *job);
void mirror_settings_read(struct mirror_job *job, const struct client_request *request);

#endif
