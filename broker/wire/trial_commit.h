/* SPDX-License-Identifier: Apache-2.0 */
/* An OffsetCommit with this member id and the highest generation stores nothing on any broker.
 * `topicfs mount` sends it to learn at a write(2) why the commit at the close would fail. A topicfs
 * node also refuses it while the group's partition takes no writes. */
#ifndef BROKER_WIRE_TRIAL_COMMIT_H
#define BROKER_WIRE_TRIAL_COMMIT_H

#define TRIAL_COMMIT_MEMBER "topicfs-mount-checks-its-rights"

#endif
