/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a follower outside the ISR gains on its leader. Only then may its copy yield the disk.
 *
 * The follower must copy three records for each two that the leader commits. Both nodes keep this
 * account from the offsets that they see anyway, so the protocol has no field for it. */
#ifndef BROKER_PARTITION_GAIN_H
#define BROKER_PARTITION_GAIN_H

#include <stdint.h>

enum gain_state {
    GAIN_UNKNOWN,
    GAIN_BEGUN, /* The follower is behind, and has made no step yet. */
    GAIN_ENOUGH,
    GAIN_TOO_LITTLE,
    GAIN_ARRIVED, /* The follower has all committed records. */
};

/* Zero-initialised. */
struct gain {
    enum gain_state state;
    float owed_records; /* Negative: the follower is ahead of the rule. */
    int64_t end_offset;
    int64_t high_watermark;
};

/* Takes the follower's end and the leader's high watermark. They may have any value. */
void gain_note(struct gain *gain, int64_t end_offset, int64_t high_watermark);

#endif
