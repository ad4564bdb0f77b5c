/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that the endings of a seed with two clusters are made of. */
#ifndef TESTS_SIM_MIRRORS_SCRIPT_H
#define TESTS_SIM_MIRRORS_SCRIPT_H

#include "sim/mirrors.h"

/* ---- mirrors_script.c ---- */

/* The applications use the open logs of both sides, for some rounds. */
void script_work(struct mirroring *all, int rounds_min, int rounds_max);
void script_finish(struct side *side);
void script_make(struct side_log *log);
/* Faults begin, in two calls of three. */
void script_storm(struct mirroring *all);
/* Ends the faults, and waits until the copy has every record and position. */
void script_catch_up(struct mirroring *all);
bool summary_is_current(const struct mirror_summary *summary);
bool summary_has_stopped(const struct mirror_summary *summary);

/* ---- mirrors_switches.c: `logs` has a bit for each index ---- */

void switch_expect_refusal(struct mirroring *all, struct side_log *written, const char *reason);
void switch_over(struct mirroring *all, uint32_t logs, struct order order);
void switch_exactly(struct mirroring *all, uint32_t logs, const char *topics);
void switch_await_copies(struct mirroring *all);
void switch_compare_sealed(struct mirroring *all, uint32_t logs, bool is_exact);
/* Both sides are quiet. A partition must stop if it has records that its source lacks. */
void switch_rewind(struct mirroring *all, uint32_t may_stop);
void ending_planned(struct mirroring *all);
void ending_late_write(struct mirroring *all);
void ending_forced(struct mirroring *all);
void ending_drill(struct mirroring *all);

/* ---- mirrors_aside.c ---- */

/* Before a rewind, and after it. The copy had parted at `from_offset`; -1: it had not. */
struct put_back *put_back_begin(struct side_log *log);
void put_back_end(struct put_back *put, int64_t from_offset);

/* ---- mirrors_disasters.c ---- */

void disaster_lost_disk(struct side *side);
void disaster_old_disk(struct side *side);
/* The node takes over the copy of its disk, and catches up. */
void disaster_disk_back(struct side *side, struct cluster_node *node,
                        struct simulated_storage *disk);
/* The leader or the follower of a partition with two replicas. */
struct cluster_node *disaster_replica(const struct side_log *log, bool leads);
void disaster_send_away(struct side *side, struct cluster_node *node);
void ending_source_loses(struct mirroring *all);
void ending_topic_anew(struct mirroring *all);
void ending_marker_lost(struct mirroring *all);
void ending_source_unclean(struct mirroring *all);
void ending_target_unclean(struct mirroring *all);

#endif
