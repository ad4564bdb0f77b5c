/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what a switch would leave behind. Unlike an obstacle, the operator can accept it. */
#include "mirror/control/order.h"

void mirror_doubts_find(const struct mirror_job *job, const char *patterns, struct doubts *doubts)
{
    (void)patterns;
    for (size_t i = 0; i < MIRROR_PASS_KINDS; i++)
        doubts_add_all(doubts, &job->passes[i].doubts);
}
