/* SPDX-License-Identifier: Apache-2.0 */
/* One block of memory, whose bytes move to its front. */
#include "fs/kinds/all/window.h"

#include "base/assertion.h"
#include "base/memory.h"

const struct border *window_before(const struct all_window *window, uint64_t position)
{
    const struct border *found = NULL;
    list_each(struct border, other, &window->borders, link) {
        if (other->position > position)
            break;
        found = other;
    }
    return found;
}

void window_shed(struct all_window *window, uint64_t position)
{
    size_t kept = position < window->end ? (size_t)(window->end - position) : 0;
    if (kept < window->size) {
        memmove(window->bytes, window->bytes + window->size - kept, kept);
        window->size = kept;
    }
    list_each_safe(struct border, border, &window->borders, link) {
        if (border->link.next == &window->borders || border->position >= position)
            break;
        list_remove(&border->link);
        memory_free(border);
    }
}

void window_shrink(struct all_window *window, size_t more)
{
    size_t wanted = window->size + more;
    uint8_t *bytes = window->capacity > wanted ? memory_resize(window->bytes, wanted + 1) : NULL;
    if (bytes == NULL)
        return;
    window->bytes = bytes;
    window->capacity = wanted;
}

bool window_reserve(struct all_window *window, size_t more)
{
    size_t wanted = window->size + more;
    if (wanted <= window->capacity && window->capacity - wanted <= WINDOW_BYTES)
        return true;
    uint8_t *bytes = memory_resize(window->bytes, wanted + 1);
    if (bytes == NULL)
        return false;
    window->bytes = bytes;
    window->capacity = wanted;
    return true;
}

bool window_set(struct all_window *window, struct slice bytes, const struct border *border)
{
    struct border *copy = border_copy(border);
    if (copy == NULL || !window_reserve(window, bytes.size)) {
        memory_free(copy);
        return false;
    }
    if (bytes.size > 0)
        memcpy(window->bytes, bytes.data, bytes.size);
    window->size = bytes.size;
    window->end = copy->position;
    borders_free(&window->borders);
    list_push(&window->borders, &copy->link);
    return true;
}

bool window_excerpt(const struct all_window *window, uint64_t from, uint64_t to,
                    struct excerpt *excerpt)
{
    const struct border *border = window_last(window);
    ASSERT(window_begin(window) <= from && from <= to && to <= border->position);
    while (border->link.previous != &window->borders &&
           border_of(border->link.previous)->position >= to)
        border = border_of(border->link.previous);
    size_t size = (size_t)(border->position - from);
    struct excerpt made = {border_copy(border), memory_allocate_raw(size + 1), size};
    if (made.border == NULL || made.bytes == NULL) {
        excerpt_done(&made);
        return false;
    }
    if (size > 0)
        memcpy(made.bytes, window->bytes + (from - window_begin(window)), size);
    excerpt_done(excerpt);
    *excerpt = made;
    return true;
}

void excerpt_done(struct excerpt *excerpt)
{
    memory_free(excerpt->border);
    memory_free(excerpt->bytes);
    *excerpt = (struct excerpt){0};
}
