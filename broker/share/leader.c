/* SPDX-License-Identifier: Apache-2.0 */
/* The start and the end of the leader's side. */
#include "share/leader.h"

#include "share/persist.h"
#include "share/session.h"

void share_leader_init(struct share_leader *leader)
{
    list_init(&leader->due);
    list_init(&leader->flush.link);
    leader->flush.run = persist_flush;
}

void share_leader_stop(struct share_leader *leader)
{
    leader->is_stopped = true;
    while (leader->share_partitions != NULL)
        share_partition_fail(leader->share_partitions, ERROR_NOT_LEADER_OR_FOLLOWER);
    while (leader->sessions != NULL)
        share_session_end(leader->sessions);
    list_remove(&leader->flush.link);
}

bool share_leader_idle(const struct share_leader *leader)
{
    return leader->alive_count == 0 && leader->session_count == 0;
}

struct share_figures share_leader_figures(const struct share_leader *leader)
{
    if (leader == NULL)
        return (struct share_figures){0};
    struct share_figures figures = {.counts = leader->counts, .sessions = leader->session_count};
    for (const struct share_partition *share = leader->share_partitions; share != NULL;
         share = share->hh.next) {
        int64_t count = window_archiving(&share->window);
        figures.held_up += share_partition_is_held_up(share);
        figures.letters_waiting += count;
        figures.letters_stuck += share->letter_failures > 0 ? count : 0;
    }
    return figures;
}
