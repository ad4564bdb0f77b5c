/* SPDX-License-Identifier: Apache-2.0 */
/* The id that clients are told for a cluster. Kafka accepts any text as cluster.id, and a compose
 * file gives the same text to every cluster that it founds. So nodes tell clusters apart by a uuid,
 * and the text is kept beside it as a name. A cluster without a name shows its uuid. */
#ifndef BROKER_BASE_CLUSTER_NAME_H
#define BROKER_BASE_CLUSTER_NAME_H

#include "base/slice.h"
#include "base/uuid.h"

enum { CLUSTER_NAME_BYTES = 128 /* With the NUL. */ };

/* Zero-initialised: no name. */
struct cluster_name {
    char text[CLUSTER_NAME_BYTES];
};

/* False unless the text is printable ASCII without quotation marks and backslashes, and fits. An
 * empty text is no name. */
bool cluster_name_read(struct slice text, struct cluster_name *ret_name);

/* The name, or the uuid as text where there is no name. */
struct cluster_name cluster_name_shown(const struct cluster_name *name, const struct uuid *id);

/* Whether a node that is configured with `wanted` belongs into this cluster. */
bool cluster_name_fits(const struct cluster_name *wanted, const struct cluster_name *name,
                       const struct uuid *id);

#endif
