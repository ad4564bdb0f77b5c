/* SPDX-License-Identifier: Apache-2.0 */
/* Which topics each group of a picture reads, and the sums of topics and groups. Partitions without
 * a commit are summed up by topic: 5,000 groups on 10,000 partitions must not need 50 million
 * entries. */
#ifndef BROKER_PAGE_READINGS_H
#define BROKER_PAGE_READINGS_H

#include "page/picture.h"

/* Decodes the members' assignments and fills the groups' readings. OUT_OF_MEMORY. */
enum error readings_find(struct picture *picture);

/* Call it when the ends of partitions and the lag of each offset are known. */
void readings_sum(struct picture *picture);

/* NULL: the group does not read that topic. */
struct picture_reading *readings_of_topic(const struct picture_group *group, uint32_t topic);

#endif
