/* SPDX-License-Identifier: Apache-2.0 */
/* Cursors follow uthash's order of insertion. */
#include "base/table_cursor.h"

#include "base/assertion.h"
#include "base/table.h"

uint32_t table_cursor_start(struct table_cursor *cursor, struct list *cursors, void *table)
{
    ASSERT(!table_cursor_has_more(cursor));
    *cursor = (struct table_cursor){.next = table};
    if (table == NULL)
        return 0;
    ASSERT(cursor->next->tbl->hho == 0);
    cursor->last = cursor->next->tbl->tail;
    list_push(cursors, &cursor->link);
    return cursor->next->tbl->num_items;
}

void *table_cursor_next(struct table_cursor *cursor)
{
    UT_hash_handle *element = cursor->next;
    if (element == NULL || element == cursor->last)
        table_cursor_end(cursor);
    else
        cursor->next = element->next;
    return element;
}

void table_cursor_end(struct table_cursor *cursor)
{
    if (table_cursor_has_more(cursor))
        list_remove(&cursor->link);
    cursor->next = cursor->last = NULL;
}

void table_cursors_skip(struct list *cursors, void *element)
{
    list_each_safe(struct table_cursor, cursor, cursors, link) {
        if (cursor->next == element)
            (void)table_cursor_next(cursor);
        else if (cursor->last == element)
            cursor->last = cursor->last->prev;
    }
}

void table_cursors_mark_short(struct list *cursors)
{
    list_each(struct table_cursor, cursor, cursors, link)
        cursor->is_short = true;
}
