/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds of doubt that a mirror's orders know (base/doubts.h). topicfs-mirror(7) explains each.
 */
#ifndef BROKER_MIRROR_DOUBT_KINDS_H
#define BROKER_MIRROR_DOUBT_KINDS_H

#define MIRROR_DOUBT_KINDS                                                                         \
    "records,comparison,topics,settings,schemas,groups,rules,quotas,users,writes,switch"

/* The remark in a rewinding partition's note by which the leader learns of `--accept records`. */
#define MIRROR_REWIND_WITHOUT_BUCKET "records that are only in the bucket stay in the backup"

#endif
