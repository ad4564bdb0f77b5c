/* SPDX-License-Identifier: Apache-2.0 */
/* Advice is written for a shell in the mount. This module rewrites it for a reader who may have no
 * mount: on the status page, in the log, and behind `topicfs files`. Pure.
 *
 *   echo drain > .brokers/4/.ctl    topicfs files write .brokers/4/.ctl drain
 *   cat .acls                       topicfs files cat .acls
 *   see .health                     see .health (topicfs files cat .health) */
#ifndef BROKER_BASE_ADVICE_H
#define BROKER_BASE_ADVICE_H

#include "base/text.h"

/* Like snprintf, it returns the size of the whole result, and writes as much as fits before a NUL.
 */
size_t advice_without_mount(struct slice lines, char *out, size_t out_size);

void advice_add_without_mount(struct text *out, struct slice lines);

#endif
