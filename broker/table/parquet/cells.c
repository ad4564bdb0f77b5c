/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the cells of a row group, and derives a column's levels from those of its parent. */
#include "table/parquet/cells.h"

#include "base/assertion.h"
#include "base/memory.h"

bool cells_init(struct cells *cells, uint32_t column_count)
{
    *cells = (struct cells){.columns = memory_allocate_array(column_count, sizeof *cells->columns)};
    cells->column_count = cells->columns == NULL ? 0 : column_count;
    return cells->columns != NULL;
}

void cells_done(struct cells *cells)
{
    for (uint32_t i = 0; i < cells->column_count; i++) {
        text_done(&cells->columns[i].parents);
        text_done(&cells->columns[i].values);
    }
    memory_free(cells->columns);
}

/* Columns that are large in turn must not all keep their memory. */
static void shorten(struct text *text, size_t size, size_t expected_size)
{
    size_t capacity = 2 * expected_size + 256;
    text->size = size;
    if (text->capacity <= 2 * capacity)
        return;
    char *bytes = memory_resize(text->bytes, capacity);
    if (bytes != NULL) {
        text->bytes = bytes;
        text->capacity = capacity;
    }
}

void cells_clear(struct cells *cells)
{
    for (uint32_t i = 0; i < cells->column_count; i++) {
        struct column_cells *own = &cells->columns[i];
        own->count = own->row = 0;
        shorten(&own->parents, 0, own->parents.size);
        shorten(&own->values, 0, own->values.size);
    }
    cells->size = 0;
}

/* UINT32_MAX: there is no such cell. */
static inline uint32_t parent_of(const struct column_cells *own, uint32_t cell)
{
    const uint32_t *parents = (const uint32_t *)own->parents.bytes;
    uint32_t left_out = own->count - (uint32_t)(own->parents.size / sizeof *parents);
    return cell < left_out ? cell : cell < own->count ? parents[cell - left_out] : UINT32_MAX;
}

/* Keeps the cells that belong to the parent's first cells. */
static void keep(struct cells *cells, const struct column *column, uint32_t parent_count)
{
    struct column_cells *own = &cells->columns[column->index];
    uint32_t count = own->count;
    while (count > 0 && parent_of(own, count - 1) >= parent_count)
        count--;
    if (count == own->count)
        return;
    size_t removed = (own->count - count) * sizeof(uint32_t);
    size_t parents_size = own->parents.size > removed ? own->parents.size - removed : 0;
    size_t size =
        column_physical(column) >= PHYSICAL_BYTES ? own->row_start : count * sizeof(int64_t);
    cells->size -= removed + own->values.size - size;
    own->count = count;
    shorten(&own->parents, parents_size, parents_size);
    shorten(&own->values, size, size);
    for (const struct column *child = column->first; child != NULL; child = child->next)
        keep(cells, child, count);
}

void cells_roll_back(struct cells *cells, const struct column *column)
{
    ASSERT(column->parent->index == 0);
    if (!cells->failed)
        keep(cells, column, cells->columns[0].count - 1);
}

static void define_optional(struct column_cells own, struct levels parent, uint16_t *definitions)
{
    if (own.count == parent.count) { /* No nulls. */
        definitions[0] = parent.definition_max + 1;
        for (size_t done = 1; done < parent.count; done *= 2) {
            size_t left = parent.count - done;
            memcpy(definitions + done, definitions, (left < done ? left : done) * sizeof(uint16_t));
        }
        return;
    }
    uint32_t cell = 0;
    for (uint32_t i = 0, parent_cell = 0; i < parent.count; i++) {
        bool is_present = parent.definitions[i] == parent.definition_max &&
                          parent_of(&own, cell) == parent_cell++;
        definitions[i] = parent.definitions[i] + is_present;
        cell += is_present;
    }
    ASSERT(cell == own.count);
}

static size_t define_repeated(struct column_cells own, struct levels parent, uint16_t *definitions,
                              uint16_t *repetitions)
{
    size_t count = 0;
    uint32_t cell = 0;
    for (uint32_t i = 0, parent_cell = 0; i < parent.count; i++) {
        size_t first = count;
        if (parent.definitions[i] == parent.definition_max) {
            for (; parent_of(&own, cell) == parent_cell; cell++, count++) {
                definitions[count] = parent.definition_max + 1;
                repetitions[count] = parent.repetition_max + 1;
            }
            parent_cell++;
        }
        if (count == first)
            definitions[count++] = parent.definitions[i];
        repetitions[first] = parent.repetitions[i];
    }
    ASSERT(cell == own.count);
    return count;
}

bool cells_levels(const struct cells *cells, const struct column *column,
                  const struct levels *parent, struct levels *ret_levels)
{
    const struct column_cells *own = &cells->columns[column->index];
    if (parent == NULL) {
        uint16_t *zeros = memory_allocate_array(own->count, sizeof *zeros);
        *ret_levels = (struct levels){zeros, zeros, own->count, .memory = zeros};
        return zeros != NULL;
    }
    bool is_repeated = column->type.kind == COLUMN_ENTRIES;
    *ret_levels = *parent;
    ret_levels->memory = NULL;
    ret_levels->definition_max += !column->is_required;
    ret_levels->repetition_max += is_repeated;
    ASSERT(!column->is_required || own->count == cells->columns[column->parent->index].count);
    if (column->is_required || own->count == 0)
        return true;
    size_t most = parent->count + (is_repeated ? own->count : 0);
    uint16_t *memory = memory_allocate_raw((is_repeated ? 2 : 1) * most * sizeof *memory);
    if (memory == NULL)
        return false;
    ret_levels->definitions = ret_levels->memory = memory;
    if (is_repeated) {
        ret_levels->repetitions = memory + most;
        ret_levels->count = define_repeated(*own, *parent, memory, memory + most);
    } else {
        define_optional(*own, *parent, memory);
    }
    return true;
}
