/* SPDX-License-Identifier: Apache-2.0 */
/* Reports whose level is above the threshold are not written. Warnings and errors are still kept
 * for .errors. The threshold begins as REPORT_INFO. Any thread. */
#ifndef BROKER_BASE_REPORT_THRESHOLD_H
#define BROKER_BASE_REPORT_THRESHOLD_H

int report_threshold(void);
void report_set_threshold(int level);

#endif
