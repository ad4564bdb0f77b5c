/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the kernel to forget the oldest inodes of the ring. */
#include "fs/tree/prune.h"

#include "fs/tree/tree.h"

void prune_later(struct tree *tree, const struct inode *inode)
{
    struct prune_ring *ring = &tree->prune_ring;
    uint64_t *oldest = &ring->numbers[ring->next];
    uint32_t last = (ring->next + PRUNE_KEPT_INODES - 1) % PRUNE_KEPT_INODES;
    if (tree->session == NULL || tree->kernel->prune == NULL || tree->closing ||
        ring->numbers[last] == inode->kernel_number)
        return;
    if (ring->next % PRUNE_INODES == 0 && *oldest != 0)
        tree->kernel->prune(tree->session, oldest);
    *oldest = inode->kernel_number;
    ring->next = (ring->next + 1) % PRUNE_KEPT_INODES;
}
