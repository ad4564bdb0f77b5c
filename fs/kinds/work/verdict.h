/* SPDX-License-Identifier: Apache-2.0 */
/* The words that settle a record: "ack", "reject", "release", and "release 30s". Pure. */
#ifndef FS_WORK_VERDICT_H
#define FS_WORK_VERDICT_H

#include "client/share_member.h"

struct verdict {
    enum client_outcome outcome; /* CLIENT_RENEW: the text begins with none of the words. */
    bool has_delay;
    int32_t delay_ms;
    /* The line ends in a word such as 30s. Only the record's holder can tell whether that word is
     * part of the value: see line_end.h. */
    bool ends_in_delay;
    uint32_t sum_before;
};

#define BAD_DELAY_REASON                                                                           \
    "a delay is a whole number with a unit, at most 12h, and stands right after release: release " \
    "30s, or in the file ack release 30s 0:17. This line has settled nothing"

/* Takes the word off the front of the text, and after "release" also a valid delay. */
struct verdict verdict_take(struct slice *text);

#endif
