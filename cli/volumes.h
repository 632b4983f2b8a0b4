/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The table of `pvesm list`, made from the text of the answer. */
#include <stdio.h>

#include "base/str.h"
#include "base/vec.h"
#include "wire/json-scan.h"

/* The rows that have been read. Zeroed is empty. */
typedef struct Volumes {
        VEC(struct Line) lines;
        StrBuf text;   /* of the lines */
        StrList aside; /* strings that had to be decoded or escaped */
        size_t volid_width, size_digits;
        bool any_approximate;
        const char *empty; /* printed instead of a table without rows; may be NULL */
} Volumes;

void volumes_deinit(Volumes *v);
/*
 * For Request.consume: moves rows from the start of an answer to the Volumes. What remains is the same answer with
 * fewer rows; whatever is incomplete or invalid stays in it.
 */
void volumes_consume(void *volumes, StrBuf *body);
/* Adds `rows`, which begins with a JSON array of volumes, and prints all. -EINVAL if it does not, -ENOMEM. */
int volumes_print(Volumes *v, FILE *f, Slice rows);
