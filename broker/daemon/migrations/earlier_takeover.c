/* SPDX-License-Identifier: Apache-2.0 */
/* Marks a directory that a release before 0.4.0 took over from Apache Kafka. */
#include "daemon/migrations/earlier_takeover.h"

#include "base/report.h"
#include "config/node/data_origin.h"

void earlier_takeover_mark(struct storage *storage)
{
    static const char text[] = "An earlier release took this directory over from Apache Kafka.\n";
    report(REPORT_WARNING, "taken_over_without_metadata", "",
           "reason=\"an earlier release took this directory over from Apache Kafka\" "
           "lost=\"Kafka's dynamic settings, access rules, users and quotas\" do=\"set them "
           "again, the retention of topics first, unless you have done so\"");
    /* A full disk must not stop the node. The next start then warns again. */
    (void)storage_write_whole(storage, DATA_TAKEN_OVER_NAME, text, sizeof text - 1);
}
