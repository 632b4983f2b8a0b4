/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes the rows that the caller may not see from lists in API answers. */
#include "api/request.h"

/* Returns a new array of the rows whose `storage` the caller may see, or NULL if memory is short. */
json_object *visible_storages(const Request *r, json_object *rows);
/*
 * Drops the problems of storages that the user may not see. Unless `is_auditor` is set, it also removes the names of
 * guests. Of the problems that concern no storage, such a user sees only a lost quorum and nodes that are offline or
 * fenced.
 */
json_object *visible_problems(const Request *r, json_object *rows, bool is_auditor);
/*
 * Returns the problems of a guest that the caller may see. A problem whose text the caller may not read is still
 * listed, with its code, so that the guest does not look healthy.
 */
json_object *visible_guest_problems(const Request *r, json_object *rows, const char *guest, bool is_auditor);
/* Whether the caller may see that volume of the request's storage. */
bool volume_is_visible(const Request *r, const char *volname);
/* Whether the caller may see the volume STORAGE:NAME. False for NULL. */
bool volid_is_visible(const Request *r, const char *volid);
/* The volume that a row names as "volid" or "volume", or NULL. */
const char *row_get_volid(json_object *row);
/* Whether the caller may see a storage. `name` is the id of the storage, or of one of its volumes. */
bool storage_is_visible(const Request *r, const char *name);
/* Whether the caller may see a guest. `id` is its VMID or name. `row` may have its "uuid" and "vmid", or be NULL. */
bool guest_is_visible(const Request *r, const char *id, json_object *row);
/* Derives a volume's content type and its owner's VMID from its name. Both are 0 if the name does not tell. */
void volume_classify(const Core *c, const char *storage, const char *volname, uint32_t *ret_content,
                     uint32_t *ret_vmid);

/* Decides whether the caller sees a row. May also change the row. */
typedef bool (*shows_fn)(const Request *r, json_object *row);
/* Removes the rows for which `shows` is false. */
void rows_keep(const Request *r, json_object *rows, shows_fn shows);
/* Answers the request with those rows of the reply for which `shows` returns true. */
void request_reply_filtered(Request *r, const Reply *reply, shows_fn shows);

/* Like request_on_reply(), without the volumes that the caller may not see. */
void request_on_volumes(void *userdata, const Reply *reply, const struct storaged_error *err);
