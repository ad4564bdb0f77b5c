/* SPDX-License-Identifier: Apache-2.0 */
/* A time that is ahead is believed only if its partition has no other kind, as with due dates.
 * A loaded file has the timestamps of the load, which prove nothing. So a time is also compared
 * with the one before it. A second leap in a row is believed, as with yearly figures. */
#include "pipe/input/trust.h"

#include "base/assertion.h"

enum { DAY_MS = 86400000, DAYS_BEFORE_1970 = 720000 };
/* March 1973. An earlier timestamp is missing, or in another unit. */
#define TIMESTAMP_MIN INT64_C(100000000000)

bool trust_doubts(struct trust *trust, const struct trust_rules *rules, int64_t time,
                  int64_t timestamp)
{
    int64_t day = time / DAY_MS + DAYS_BEFORE_1970;
    bool is_first = trust->day == 0;
    bool leaps = !is_first && day > trust->day + TRUST_LEAP_DAYS;
    bool is_doubted = rules->is_strict && leaps && !trust->has_leapt;
    ASSERT(day > 0);
    trust->day = day < TRUST_DAY_MAX ? (uint32_t)day : TRUST_DAY_MAX;
    trust->has_leapt = leaps;
    if (rules->lead_ms == 0 || time - rules->lead_ms <= timestamp || timestamp < TIMESTAMP_MIN) {
        trust->doubts = TRUST_DOUBTS;
        return is_doubted;
    }
    if (trust->doubts == 0)
        return is_doubted || (is_first && rules->is_strict);
    trust->doubts--;
    return true;
}
