/* SPDX-License-Identifier: Apache-2.0 */
/* The account changes only with a step of the follower, because a copy comes in large answers. */
#include "partition/gain.h"

enum {
    LEAD_PERCENT = 150,
    CREDIT_STEPS = 4, /* A short burst of the producers does not make a copy urgent. */
};

void gain_note(struct gain *gain, int64_t end_offset, int64_t high_watermark)
{
    if (end_offset < 0 || end_offset >= high_watermark) {
        *gain = (struct gain){GAIN_ARRIVED, 0, end_offset < 0 ? 0 : end_offset,
                              high_watermark < 0 ? 0 : high_watermark};
        return;
    }
    if (gain->state == GAIN_UNKNOWN || end_offset < gain->end_offset) {
        *gain = (struct gain){GAIN_BEGUN, 0, end_offset, high_watermark};
        return;
    }
    if (end_offset == gain->end_offset)
        return;
    float step = (float)(end_offset - gain->end_offset), lag = (float)(high_watermark - end_offset);
    float due = (float)(high_watermark - gain->high_watermark) * LEAD_PERCENT / 100;
    float owed = gain->owed_records + due - step;
    if (owed < -CREDIT_STEPS * step)
        owed = -CREDIT_STEPS * step;
    *gain = (struct gain){owed > 0 ? GAIN_TOO_LITTLE : GAIN_ENOUGH, owed < lag ? owed : lag,
                          end_offset, high_watermark};
}
