/* SPDX-License-Identifier: Apache-2.0 */
/* Notes of broker/mirror that a restore or a recovery takes from its checkpoint, or removes. */
#ifndef BROKER_CATALOG_MIRROR_NOTES_H
#define BROKER_CATALOG_MIRROR_NOTES_H

#define NOTE_LEDGER "ledger."   /* So begin the cluster's notes of mirror/state/ledger.h. */
#define NOTE_CONTACT "contact." /* With the name of a mirror: see mirror/control/losses.c. */
#define NOTE_MISSED "missed"    /* Of a partition: see mirror/missed.h. */

#endif
