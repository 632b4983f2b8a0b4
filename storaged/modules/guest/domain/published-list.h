/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Stores a node's list of libvirt guests in the cluster directory, where a file may have only 1 MiB.
 *
 * A longer list is split into parts. The first part is the record NODE. The
 * others are NODE@1, NODE@2 and so on. Each part is {"guests": […]}, and the further ones also have "node".
 *
 * The parts are not written at one instant. So a guest only ever moves to a later part, and the last part is written
 * first. If the node dies between two writes, a guest may be listed twice, but none is lost.
 */
#include "core/job/record.h"

typedef struct PublishedList {
        json_object *parts; /* an array with the rows of each part; null stands for a missing part */
        json_object *rows;  /* the rows of all parts */
} PublishedList;

void published_list_deinit(PublishedList *list);
/* Tells whether the record with this name is a part of the node's list. */
bool published_list_is_part(const char *name, const char *node);

/* Reads this node's list into a zeroed struct. */
int job_published_list_read(Job *j, PublishedList *ret, struct storaged_error *err);
/* Replaces this node's list `old` with `rows`. Writes nothing if the list has not changed. */
int job_published_list_write(Job *j, const PublishedList *old, json_object *rows, struct storaged_error *err);
/* Reads the parts of all nodes' lists. Each entry has its node as its name, so a name may occur several times. */
int job_published_list_read_all(Job *j, RecordList *ret, struct storaged_error *err);
