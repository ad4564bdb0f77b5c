/* SPDX-License-Identifier: Apache-2.0 */
/* Connects a mount with the process that causes its inotify events. */
#ifndef FS_MOUNT_NOTIFIER_H
#define FS_MOUNT_NOTIFIER_H

struct mount_settings;
struct tree;

/* The mount works without the events, so a failure is only reported. Outside the monitor. */
void mount_notifier_start(const struct mount_settings *settings, struct tree *tree);

#endif
