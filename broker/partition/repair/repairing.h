/* SPDX-License-Identifier: Apache-2.0 */
/* What readers and .health learn about the repair of a replica. Inside the monitor. */
#ifndef BROKER_PARTITION_REPAIR_REPAIRING_H
#define BROKER_PARTITION_REPAIR_REPAIRING_H

#include "partition/partition.h"

/* The replica has dropped its log, and the new copy is not in sync yet. */
bool partition_is_copied_anew(const struct partition *partition);

/* The log opens only after the other replicas have answered, which may take for ever. */
bool partition_asks_replicas(const struct partition *partition);
/* A repair holds the log. It goes on by timers. */
bool partition_is_being_patched(const struct partition *partition);

/* Only its offline log keeps the replica from leading. That begins and ends without a change of the
 * metadata. */
bool partition_leads_offline(const struct partition *partition);

/* The offset at which the disk refuses to read the log; -1: none. */
int64_t partition_unreadable_offset(const struct partition *partition);

/* The other replicas and the backup were asked for each hole of this leader, and none can fill one.
 */
bool repair_is_exhausted(const struct partition *partition);

/* The node has a backup, which has not answered for each of these holes yet. */
bool repair_awaits_backup(const struct partition *partition);

/* This leader has lost its log and does not know where that ended. Another replica has records, but
 * perhaps not all, so only an unclean election lets it lead. */
bool repair_needs_election(const struct partition *partition);

/* A sync of this leader has failed, and no other replica is in sync. Until the node restarts, the
 * log takes no writes, and its damage can be neither measured nor given up. */
bool repair_needs_restart(const struct partition *partition);

/* The replica works on with holes that its sources have too. */
bool repair_is_incomplete(const struct partition *partition);

/* The replica gives up its place as soon as another one has all committed records. It then sets its
 * log aside, and copies the leader's. A restart before that forgets the order. */
void repair_distrust(struct partition *partition);

/* This follower may lack tombstones that its leader has purged, and is copied anew. Its records are
 * sound, so they still fill holes, and another leader ends the order. */
void repair_outdated(struct partition *partition);
/* With partition_is_copied_anew: nothing was wrong with the disk. */
bool repair_was_outdated(const struct partition *partition);

/* The error for a client. Damage is STORAGE while another replica may have the records: clients
 * retry after that, and find the next leader. */
enum error partition_client_error(const struct partition *partition, enum error error);

#endif
