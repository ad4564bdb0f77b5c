/* SPDX-License-Identifier: Apache-2.0 */
/* Notes of broker/mirror/state that a restore of the whole cluster brings back too. */
#ifndef BROKER_CATALOG_MIRROR_NOTES_H
#define BROKER_CATALOG_MIRROR_NOTES_H

#define NOTE_LEDGER "ledger." /* So begin the cluster's notes of mirror/state/ledger.h. */

#endif
