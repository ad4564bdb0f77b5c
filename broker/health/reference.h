/* SPDX-License-Identifier: Apache-2.0 */
/* What each health line and each warning means, and what the operator does about it. */
#ifndef BROKER_HEALTH_REFERENCE_H
#define BROKER_HEALTH_REFERENCE_H

/* --help=reports. The package makes topicfs-reports(7) from this text. */
void reference_print(void);

#endif
