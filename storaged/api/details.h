/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Adds optional details to API answers. They take time to collect, so they are added only if the client asks for them.
 */
#include "api/request.h"

#define AFFECTS_PARAM \
        { .name = "affects", .type = PARAM_BOOLEAN, .description = "Name the guests that each problem concerns." }

/*
 * Removes the names of guests that the caller may not see. Whoever may see a volume learns its guest's VMID, but not
 * the name.
 */
void details_hide_guests(const Request *r, json_object *o);
/* Like request_on_reply(), without the names of guests that the caller may not see. */
void request_on_guests(void *userdata, const Reply *reply, const struct storaged_error *err);
/*
 * Sends a list of problems as the answer, like request_on_reply(). Adds the affected guests if the request asks for
 * them with AFFECTS_PARAM.
 */
void request_on_problems(void *userdata, const Reply *reply, const struct storaged_error *err);
/* The same for a job: *ret gets the answer, as a new reference. */
int job_add_affected_guests(Job *j, const Request *r, json_object *problems, json_object **ret,
                            struct storaged_error *err);
/* Handles a request to list a storage's volumes, including its parameters `details`, `start` and `limit`. */
void details_list_volumes(Request *r);
