/* SPDX-License-Identifier: Apache-2.0 */
/* Takes over the mount of the previous program, or else makes a new one. */
#include "fs/kernel/mount_device.h"

#include "fs/kernel/mount.h"
#include "fs/kernel/mounter.h"
#include "fs/tree/kept.h"

#include <unistd.h>

/* What is written down for the next program; goes on with that of the program before, if there is
 * one. NULL: nothing is. */
static struct kept *kept_open_ledger(const struct mount_settings *settings, int ledger_file)
{
    struct ledger *ledger = NULL;
    enum error error =
        settings->keep_ms > 0 ? ledger_new(ledger_file, &ledger) : ERROR_INVALID_CONFIG;
    struct kept *kept = error == ERROR_NONE ? kept_new(ledger) : NULL;
    if (kept != NULL && (ledger_file < 0 || !slice_is_null(kept_first_request_left(kept))))
        return kept;
    if (kept != NULL)
        kept_free(kept);
    else if (ledger_file >= 0)
        (void)close(ledger_file);
    return NULL;
}

enum error mount_device_open(const struct mount_settings *settings, struct mount_files *ret_files,
                             struct kept **ret_kept, struct failure *failure)
{
    const struct mount_order order = {.path = settings->path,
                                      .covers = settings->options.covers,
                                      .allow_other = settings->options.allow_other,
                                      .read_only = settings->options.read_only,
                                      .data_directory = settings->data_directory,
                                      .source = settings->source,
                                      .fuse_options = settings->fuse_options};
    enum error error = mounter_mount(settings->mounter, &order, ret_files, failure);
    if (error != ERROR_NONE)
        return error;
    *ret_kept = kept_open_ledger(settings, ret_files->ledger);
    if (*ret_kept != NULL || ret_files->ledger < 0)
        return ERROR_NONE;
    /* Of a program that this one does not understand: it is mounted anew. */
    (void)close(ret_files->device);
    if (ret_files->asked >= 0)
        (void)close(ret_files->asked);
    (void)mounter_unmount(settings->mounter, NULL);
    error = mounter_mount(settings->mounter, &order, ret_files, failure);
    if (error == ERROR_NONE)
        *ret_kept = kept_open_ledger(settings, -1);
    return error;
}
