/* SPDX-License-Identifier: Apache-2.0 */
/* The words that settle a record: "ack", "reject", "release", and "release 30s". Pure. */
#ifndef FS_WORK_VERDICT_H
#define FS_WORK_VERDICT_H

#include "client/share_member.h"

struct verdict {
    enum client_outcome outcome; /* CLIENT_RENEW: the text begins with none of the words. */
    bool has_delay;
    int32_t delay_ms;
};

#define BAD_DELAY_REASON                                                                           \
    "a delay is a whole number with a unit, at most 12h, and stands right after release: release " \
    "30s, or in the file ack release 30s 0:17. The record is still held"

/* Takes the word off the front of the text, and after "release" also a valid delay. */
struct verdict verdict_take(struct slice *text);

#endif
