/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An image that storaged has begun to remove. Shared by removal.c and trash.c. */
#include "rbd/store.h"

#define REMOVAL_NODE_MAX 256

/* A removal in progress. The texts are borrowed. */
typedef struct Removal {
        const char *name; /* the name that the image had as a volume */
        const char *id;
        const char *node;  /* the node that has begun the removal */
        const char *image; /* the image's present name, or NULL if it is in the trash */
} Removal;

enum {
        REMOVAL_E_UNDONE = 1, /* the image had not lost its name yet, and stays a volume */
        REMOVAL_E_LEFT,       /* the removal is left to another worker that has begun it, or to `purge` */
};

/* --- trash.c: removing images through Ceph's trash */

/* Records the image as removed by this node, and moves it to the trash. Returns 0 or -errno. */
int trash_put(RbdStore *s, const Removal *removal);
/* Whether a removal by storaged has put the image into the trash; `ret_node` gets the node that did. */
bool trash_find_remover(RbdStore *s, const rbd_trash_image_info_t *info, char ret_node[static REMOVAL_NODE_MAX]);
/* Completes or undoes an interrupted move to the trash. Returns 0 if the image is in the trash, or REMOVAL_E_UNDONE. */
int trash_reconcile_move(RbdStore *s, const Removal *removal, STORAGED_ERR);
