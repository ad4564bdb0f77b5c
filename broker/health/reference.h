/* SPDX-License-Identifier: Apache-2.0 */
/* The reference of health lines and warnings, with their meanings and remedies. */
#ifndef BROKER_HEALTH_REFERENCE_H
#define BROKER_HEALTH_REFERENCE_H

struct reference_entry {
    const char *names; /* Separated by ", ". */
    const char *meaning;
};

/* The last entry has no names. */
extern const struct reference_entry reference_reports[];

/* --help=reports. The package makes topicfs-reports(7) from this text. */
void reference_print(void);

#endif
