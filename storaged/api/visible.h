/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lists without the rows that the caller may not see. */
#include "api/request.h"

/* Of rows with `storage`. New reference; NULL: out of memory. */
json_object *visible_storages(const Request *r, json_object *rows);
/*
 * Drops the problems of storages that the user may not see. Unless the user is an auditor, guests are not named, and
 * the only other problems are a lost quorum and nodes that are offline or fenced.
 */
json_object *visible_problems(const Request *r, json_object *rows, bool is_auditor);
/* Whether the caller may see that volume of the request's storage. */
bool volume_is_visible(const Request *r, const char *volname);
/* The same for STORAGE:NAME; false for NULL. */
bool volid_is_visible(const Request *r, const char *volid);
/* Takes the id of a storage, or of one of its volumes. */
bool storage_is_visible(const Request *r, const char *name);
/* `id`: its VMID, or its name. `row` may have its "uuid" and "vmid", or be NULL. */
bool guest_is_visible(const Request *r, const char *id, json_object *row);
/* Kind and owner of a volume; both 0 if its name does not tell. */
void volume_classify(const Core *c, const char *storage, const char *volname, uint32_t *ret_content,
                     uint32_t *ret_vmid);

/* It may also change the row. */
typedef bool (*shows_fn)(const Request *r, json_object *row);
/* Removes the other rows. */
void rows_keep(const Request *r, json_object *rows, shows_fn shows);
/* Answers with the rows of the reply that pass. */
void request_reply_filtered(Request *r, const Reply *reply, shows_fn shows);

/* Like request_on_reply(). */
void request_on_volumes(void *userdata, const Reply *reply, const struct storaged_error *err);
