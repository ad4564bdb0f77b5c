/* SPDX-License-Identifier: Apache-2.0 */
/* A discovery compares the source's topics with the local ones. Applying it is a step of its own,
 * so that a start can refuse before anything is stored.
 *
 *   all topics -> the chosen ones -> their settings and origins -> a verdict for each -> apply */
#ifndef BROKER_MIRROR_CONTROL_DISCOVERY_H
#define BROKER_MIRROR_CONTROL_DISCOVERY_H

#include "catalog/mirroring.h"
#include "client/gather.h"
#include "handle/ask/backend.h"

struct mirror_job;
struct mirror_response;

enum found_verdict {
    FOUND_IGNORED, /* It is left out on purpose. */
    FOUND_SKIPPED, /* It is chosen, and cannot be mirrored. */
    FOUND_NEW,     /* It is to be made here. */
    FOUND_ADOPTED, /* The local topic is to become a copy of the source's. */
    FOUND_COPIED,
    FOUND_LOST, /* It is mirrored here, but the source lacks it or has made it anew. */
    FOUND_SWITCHED,
};

/* Where a topic of either cluster comes from. Zero but for `id`: it was never mirrored, or the
 * source is not topicfs. */
struct topic_origin {
    enum { ORIGIN_ORDINARY, ORIGIN_MIRROR, ORIGIN_SWITCHED } state;
    bool is_forced;
    bool is_drill;                       /* Its source kept running through the forced switch. */
    struct uuid id, source_id, first_id; /* As in struct mirrored_topic. Each may be zero. */
    int64_t switched_ms;
    char cluster_id[MIRROR_CLUSTER_ID_BYTES]; /* It is or was copied from that cluster. */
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

    bool holds_settings; /* They wait until no local record depends on the present ones. */

    struct topic_origin origin; /* Of the source's topic. */
    bool is_from_here;          /* That one is or was a copy of this cluster's. */
    int64_t *sealed_offsets;    /* Where its partitions ended at its switch, or -1. */
    uint32_t sealed_count;

    /* For adoption.c. */
    int64_t since_ms; /* mirror_ends_await looks up this time, unless it is 0. */
    bool is_written_here, is_written_there;
};

struct mirror_findings {
    struct arena arena;
    struct found_topic *topics; /* In name order. */
    uint32_t count;
    enum error origins_error;
    bool has_registry;
    int64_t source_started_ms; /* The start of one of its nodes, on our wall clock. 0: not known. */
};

enum {
    DISCOVER_ALL_SETTINGS = 1,
    DISCOVER_ALL_ORIGINS = 2,
    DISCOVER_ADOPTS = 4,    /* Related local topics may be adopted, */
    DISCOVER_UNSWITCHES = 8 /* also those that this mirror has switched as planned. */
};

struct mirror_discovery {
    struct mirror_findings found; /* From the last discovery that succeeded. */
    struct mirror_findings next;
    struct client_gather gather;
    unsigned flags;
    uint32_t turn;
    enum error error;
};

/* ---- discovery.c ---- */

/* Connects to the source if need be. It sets or clears job->source_failure, which is no reason to
 * return false. */
bool mirror_discovery_await(struct mirror_job *job, unsigned flags);
void mirror_findings_done(struct mirror_findings *findings);
struct found_topic *mirror_found(const struct mirror_findings *findings, struct slice name);
/* A text in the findings' arena. Never NULL. */
const char *mirror_findings_text(struct mirror_findings *findings, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- origins.c ---- */

struct topic_origin mirror_origin_of(const struct catalog *catalog,
                                     const struct catalog_topic *topic);
/* Whether the source's topic and the local one descend from the same topic. */
bool mirror_is_related(const struct mirror_job *job, const struct found_topic *found,
                       const struct topic_origin *own);
/* Whether the source's topic has been switched later than the local one. */
bool mirror_is_successor(const struct found_topic *found, const struct topic_origin *own);
/* The offset at which a switch has parted the local partition from the source's; -1: not known. */
int64_t mirror_fork_offset(const struct mirror_job *job, const struct found_topic *found,
                           const struct topic_origin *own, int32_t partition);
/* Whether some topic was last switched without its source, and that source is the named cluster. */
bool mirror_has_failed_over(const struct catalog *catalog, struct slice source_cluster_id);
/* Answers the verb `origins` of another cluster. False: out of memory. */
bool mirror_origins_write(const struct catalog *catalog, struct arena *arena,
                          struct mirror_response *response);
/* These two belong to a discovery, and set its error. */
void mirror_origins_ask(struct mirror_job *job);
void mirror_origins_read(struct mirror_job *job, const struct client_request *request);

/* ---- verdicts.c ---- */

/* The local topic of that name, if it belongs to this mirror. */
const struct catalog_topic *mirror_own_topic(const struct mirror_job *job, const char *name,
                                             struct mirrored_topic *ret_note);
bool mirror_topic_is_open(const struct catalog *catalog, const struct catalog_topic *topic);
/* Only a start holds a source that has another cluster id than the mirror knows. */
bool mirror_has_new_source(const struct mirror_job *job);
/* Whether the patterns and the setting `schemas` ask for the topic. */
bool mirror_wants_topic(const struct mirror_job *job, struct slice name);
void mirror_verdict_find(struct mirror_job *job, struct found_topic *found);

/* ---- topics.c ---- */

/* Makes the changes that the findings ask for, and adds the failures to the findings. */
bool mirror_topics_apply_await(struct mirror_job *job);
/* These are its parts before and after mirror_changes_await. */
void mirror_topics_propose(struct mirror_job *job);
void mirror_topics_note_failures(struct mirror_job *job);

/* ---- settings.c: both set discovery.error ---- */

/* Adds DescribeConfigs requests to the discovery's gather. */
void mirror_settings_ask(struct mirror_job *job);
void mirror_settings_read(struct mirror_job *job, const struct client_request *request);

#endif
