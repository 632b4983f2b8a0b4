/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Hides a storage or guest on which the caller has NoAccess from every API answer, even on routes that only need a
 * privilege on a node or on /. All answers pass through this filter, so a new route needs no code of its own for it.
 */
#include "api/request.h"
#include "wire/protocol/http.h"

#define HIDDEN_TEXT "this concerns a storage or guest that you may not see"

enum { HIDDEN_E_ALL = 1 };

/*
 * Returns false if nothing can be hidden from the caller on this route. The filter functions below can then be skipped.
 */
bool hidden_applies(const Request *r);
/* Appends the JSON text without what is hidden. If all of it is hidden, appends nothing and returns HIDDEN_E_ALL. */
int hidden_filter(const Request *r, Slice json, StrBuf *to);
/*
 * Removes what is hidden from a tree that nobody else uses. Returns true if the whole tree is about something hidden.
 */
bool hidden_prune(const Request *r, json_object *o);
/*
 * Replaces an error that concerns something hidden. Then adds the objects that the request names. `status` is the
 * error's HTTP status.
 */
void hidden_filter_error(const Request *r, int status, struct storaged_error *err);
/* Whether a sentence or a name mentions something hidden. */
bool hidden_is_in_text(const Request *r, const char *text);
/* Whether NoAccess is on the HA resource vm:`name`, or on its libvirt domain. `name` may be NULL. */
bool hidden_is_resource(const Request *r, const char *name);
/*
 * Like access_identify_guest(), but also handles a guest that HA knows under a second id. NoAccess on either id then
 * applies.
 */
const char *hidden_name_guest(Core *c, const char *user, const char *id, const char *uuid);
