/* SPDX-License-Identifier: Apache-2.0 */
/* The note is the checkpoint's key, and a word if producers are hidden. */
#include "backup/origin.h"

#include "catalog/restoring.h"

#include <stdio.h>

static const char hidden[] = " hidden";

void origin_write(const struct origin *origin, char ret_text[ORIGIN_NOTE_BYTES])
{
    char key[BUCKET_KEY_BYTES];
    checkpoint_key(&origin->name, key);
    (void)snprintf(ret_text, ORIGIN_NOTE_BYTES, "%s%s", key, origin->hides_producers ? hidden : "");
}

bool origin_of(const struct catalog *catalog, struct origin *ret_origin)
{
    const char *text = catalog_note_find(catalog, catalog_cluster_note(NOTE_ORIGIN));
    char key[BUCKET_KEY_BYTES];
    *ret_origin = (struct origin){0};
    if (text == NULL)
        return false;
    (void)snprintf(key, sizeof key, "%.*s", (int)strcspn(text, " "), text);
    ret_origin->hides_producers = strstr(text, hidden) != NULL;
    return checkpoint_key_read(key, &ret_origin->name);
}

bool origin_has_more(const struct checkpoint_row *row, const struct checkpoint *own)
{
    if (own == NULL)
        return true;
    const struct checkpoint_row *saved = checkpoint_row_find(own, &row->topic_id, row->partition);
    return saved != NULL && saved->is_behind && saved->end_offset < row->end_offset &&
           saved->last_epoch <= row->last_epoch;
}
