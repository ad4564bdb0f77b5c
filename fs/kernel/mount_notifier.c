/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the mounter's copy of the mount to the toucher, and starts the notifier. */
#include "fs/kernel/mount_notifier.h"

#include "base/report.h"
#include "fs/kernel/mount.h"
#include "fs/kernel/mounter.h"
#include "fs/kinds/kinds.h"
#include "fs/process/toucher.h"
#include "fs/tree/tree.h"

#include <unistd.h>

void mount_notifier_start(const struct mount_settings *settings, struct tree *tree)
{
    const struct mount_options *options = &settings->options;
    if (settings->toucher == NULL)
        return;
    int copy = options->inotify == INOTIFY_OFF ? -1 : mounter_copy(settings->mounter);
    if (copy < 0 && options->read_only)
        return; /* The kernel would refuse every touch. */
    enum error error = toucher_attach(settings->toucher, copy, settings->path);
    if (copy >= 0)
        (void)close(copy);
    monitor_enter(tree->monitor);
    if (error == ERROR_NONE)
        error = notifier_start(tree, settings->toucher, copy < 0);
    monitor_leave(tree->monitor);
    if (error != ERROR_NONE)
        report(REPORT_WARNING, "not_notifying", "",
               "reason=\"%s\" lost=\"inotify events\" do=\"restart topicfs\"",
               error == ERROR_OUT_OF_MEMORY ? "out of memory"
                                            : "the process topicfs-notify does not answer");
    else if (copy < 0 && options->inotify == INOTIFY_DEFAULT && settings->source == NULL)
        report(REPORT_NOTICE, "not_notifying", "",
               "reason=\"this user may not make a user namespace\" lost=\"inotify events of files "
               "that are not open\" do=\"mount with -o inotify=on if a program needs them\"");
}
