/* SPDX-License-Identifier: Apache-2.0 */
/* An intrusive circular list: the link lives in the element, the head is a link too.
 * An element is in at most one list per link; list_remove leaves its link empty. */
#ifndef BROKER_BASE_LIST_H
#define BROKER_BASE_LIST_H

#include <stdbool.h>
#include <stddef.h>

struct list {
    struct list *next;
    struct list *previous;
};

#define container_of(pointer, type, member) ((type *)((char *)(pointer)-offsetof(type, member)))

static inline void list_init(struct list *list)
{
    list->next = list;
    list->previous = list;
}

static inline bool list_empty(const struct list *list)
{
    return list->next == list;
}

/* Behind the last element. */
static inline void list_push(struct list *head, struct list *link)
{
    link->previous = head->previous;
    link->next = head;
    head->previous->next = link;
    head->previous = link;
}

/* Accepts a link that is in no list (initialised). */
static inline void list_remove(struct list *link)
{
    link->previous->next = link->next;
    link->next->previous = link->previous;
    list_init(link);
}

/* The first element's link, taken out; NULL when empty. */
static inline struct list *list_take(struct list *head)
{
    if (list_empty(head))
        return NULL;
    struct list *first = head->next;
    list_remove(first);
    return first;
}

/* Moves all elements of `from` to the empty head `to`. */
static inline void list_move(struct list *from, struct list *to)
{
    list_init(to);
    if (list_empty(from))
        return;
    to->next = from->next;
    to->previous = from->previous;
    to->next->previous = to;
    to->previous->next = to;
    list_init(from);
}

/* Walks the whole list. */
static inline size_t list_length(const struct list *head)
{
    size_t length = 0;
    for (const struct list *link = head->next; link != head; link = link->next)
        length++;
    return length;
}

/* The element that has `link` at `offset`. NULL at the head, which lies in no element. */
static inline void *list_element(const struct list *head, struct list *link, size_t offset)
{
    return link == head ? NULL : (char *)link - offset;
}

/* Declares `item`, a pointer to `type`, and runs the body for each element. `member` is the link.
 */
#define list_each(type, item, head, member)                                                        \
    for (type *item = list_element(head, (head)->next, offsetof(type, member)); item != NULL;      \
         item = list_element(head, item->member.next, offsetof(type, member)))

/* The body may remove and free `item`. */
#define list_each_safe(type, item, head, member)                                                   \
    for (type *item = list_element(head, (head)->next, offsetof(type, member)), *item##_next;      \
         item != NULL &&                                                                           \
         (item##_next = list_element(head, item->member.next, offsetof(type, member)), true);      \
         item = item##_next)

#endif
