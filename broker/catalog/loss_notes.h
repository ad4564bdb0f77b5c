/* SPDX-License-Identifier: Apache-2.0 */
/* The notes of a partition in which an operator has given records up. */
#ifndef BROKER_CATALOG_LOSS_NOTES_H
#define BROKER_CATALOG_LOSS_NOTES_H

#include "catalog/notes.h"

/* The leader epoch in which a loss was last accepted. The inode numbers of the partition's files
 * depend on this text, so the note is never removed. */
#define NOTE_EMPTIED "emptied"

/* The head of a damaged manifest that a refill has skipped. It stays until the
 * replicas have passed its offsets. */
#define NOTE_SKIPPED "skipped"

#endif
