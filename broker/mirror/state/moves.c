/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the groups whose offsets move between the two passes of a switch. A consumer that assigns
 * its own partitions is no member, so its commits are the only sign of it. */
#include "mirror/state/groups.h"

#include "base/crc32c.h"
#include "base/search.h"

#include <stdlib.h>

void mirror_pass_keep_marks(struct mirror_pass *pass)
{
    text_done(&pass->earlier_marks);
    pass->earlier_marks = pass->marks;
    pass->marks = (struct text){0};
    pass->has_earlier_marks = true;
    if (pass->earlier_marks.size > 0)
        qsort(pass->earlier_marks.bytes, pass->earlier_marks.size / sizeof(uint64_t),
              sizeof(uint64_t), uint64_order);
}

/* A sum, because the source may give the offsets in any order. */
void pass_mark_add(struct pass_group *group, struct slice topic, int32_t partition, int64_t offset)
{
    uint64_t weight = crc32c((uint32_t)partition, topic.data, topic.size);
    group->mark += (2 * weight + 1) * ((uint64_t)offset + 1);
}

void pass_mark_check(struct pass_run *run, const struct pass_group *group)
{
    struct mirror_pass *pass = run->pass;
    const struct text *earlier = &pass->earlier_marks;
    uint64_t mark = group->mark ^ (uint64_t)crc32c(0, group->id.data, group->id.size) << 32;
    if (pass->switching == NULL || group->type == GROUP_SHARE || group->mark == 0)
        return;
    text_add_bytes(&pass->marks, &mark, sizeof mark);
    if (pass->marks.failed)
        pass_abort(run, ERROR_OUT_OF_MEMORY);
    else if (pass->has_earlier_marks &&
             (earlier->size == 0 || bsearch(&mark, earlier->bytes, earlier->size / sizeof mark,
                                            sizeof mark, uint64_order) == NULL))
        pass_tell(run, PASS_OBSTACLE, "group %.*s still commits offsets on the source",
                  SLICE_PRINT(group->id));
}
