/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What a node changed alone and would lose by taking over the others' tree. It is kept as plain files under
 * <state>/conflicts/<time>/, with a file REPORT that lists them and what had been removed.
 */
#include <stddef.h>

#include "clusterfs/store/db.h"
#include "clusterfs/store/history.h"
#include "clusterfs/store/tree.h"

typedef struct Conflicts {
        char *dir;        /* where they are, or NULL: none */
        size_t n_changed; /* files and directories kept */
        size_t n_removed; /* removals undone */
} Conflicts;

void conflicts_deinit(Conflicts *c);
/*
 * Compares both trees and saves what differs; it is on disk when this returns. A change that the others made too is no
 * conflict. `db` holds the recorded removals; may be NULL.
 */
int conflicts_save(const char *state_dir, Db *db, const Tree *own, const History *own_history, const Tree *other,
                   const History *other_history, Conflicts *ret);
