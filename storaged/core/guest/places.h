/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/job.h"
#include "wire/guest.h"

/* {"places": where this node's storages keep their volumes (guest/place.h)}; new reference, NULL: out of memory. */
json_object *guest_places(const Core *c);
/* The same with "volume", if only that one (or NULL) matters: the directories of other storages are not touched. */
json_object *guest_places_for(const Core *c, const char *volid);
/* Sets "volume" and "aliases" of `disk` if QEMU's file name is that of a volume. */
int job_guest_locate(Job *j, const char *name, json_object *disk, struct storaged_error *err);
/* The same for an array of names: an array of such disks. with_ids: those that are no paths are volume ids. */
int job_guest_locate_all(Job *j, json_object *places, json_object *names, bool with_ids, json_object **ret,
                         struct storaged_error *err);
/* Of its aliases, picks the one that exists: an lvm and an lvmthin storage may share a volume group. */
int job_guest_choose_volume(Job *j, Need *n, struct storaged_error *err);
/* 1 if that storage has this very volume, too, because both are on one directory, volume group or pool; else 0. */
int job_is_also_on(Job *j, const char *volid, const char *storage, struct storaged_error *err);
/* 1 if the volume is a symbolic link, else 0. */
int job_is_link(Job *j, const char *volid, struct storaged_error *err);
/* Replies with the id of the volume that has this file name of QEMU, or with null. */
void guest_locate(Core *c, const char *name, reply_fn fn, void *userdata);
