/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a node's symptoms into its verdict. It reads no clock and no file.
 *
 *   well --a symptom--> sick --no symptom during a whole rest--> well
 *
 * A sick node steps back while another node is well. The rest doubles each time that it does. */
#ifndef BROKER_DAEMON_DIAGNOSIS_H
#define BROKER_DAEMON_DIAGNOSIS_H

#include "handle/cluster/verdict.h"

enum {
    DIAGNOSIS_SAMPLES = 5,
    DIAGNOSIS_SLOW_FACTOR = 8,
    DIAGNOSIS_SLOW_MS = 10000, /* A disk is slow once it has been slower for so long. */
    DIAGNOSIS_REST_MS = 5000,
    DIAGNOSIS_REST_MS_MAX = 320000,
    DIAGNOSIS_FORGET_MS = 3600000, /* After so long without a symptom the rest is short again. */
};

struct symptoms {
    enum verdict_cause cause; /* The gravest one, apart from slowness. */
    int64_t detail;
    int32_t sync_ms; /* From diagnosis_sync_ms. */
    /* The other brokers that are up. See diagnosis_add_peer. */
    uint32_t peers, faster_peers, slow_peers, well_peers;
    bool has_bad_link;        /* Whichever end is blamed. */
    bool has_slow_controller; /* A node that is no broker needs this broker's times to compare. */
    bool is_acquitted;        /* Its bad links are the fault of other nodes, so it needs no rest. */
};

/* Zero-initialised it is a node that has always been well. */
struct diagnosis {
    struct verdict verdict;
    int32_t samples[DIAGNOSIS_SAMPLES]; /* The last test syncs, the newest first. */
    uint32_t sample_count;
    int32_t throttled_percent, late_ms; /* Moving averages. See diagnosis_add_cpu. */
    int64_t millicores;
    int64_t updated_ms;
    int64_t slower_for_ms;
    int64_t symptom_ms; /* When the last symptom was seen. */
    int64_t rest_ms;
    bool has_stepped_back; /* It has stepped back during this sickness. */
};

/* 0 forgets all samples. */
void diagnosis_add_sample(struct diagnosis *diagnosis, int32_t sync_ms);

/* The median of the samples, or the age of a test sync under way if that is more. 0: unknown. */
int32_t diagnosis_sync_ms(const struct diagnosis *diagnosis, int64_t running_ms);

/* One look at the CPU: the share of the periods that used up the quota, and how late the look's
 * own timer was. */
void diagnosis_add_cpu(struct diagnosis *diagnosis, int throttled_percent, int64_t late_ms,
                       int64_t millicores);

/* Whether the node stands still for much of the time, because it waits for its quota. That alone is
 * no symptom: a busy node in a container does so. */
bool diagnosis_is_held_back(const struct diagnosis *diagnosis);

/* Set symptoms->sync_ms first. */
void diagnosis_add_peer(struct symptoms *symptoms, const struct verdict *peer);

void diagnosis_update(struct diagnosis *diagnosis, const struct symptoms *symptoms, int64_t now_ms);

#endif
