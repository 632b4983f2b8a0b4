/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by login-api.c and tfa-api.c. */
#include "api/request.h"
#include "core/job/job.h"

#define LOGIN_CONFIRMATION(name_) { .name = (name_), .description = "The caller's own password; root@pam needs none." }

/*
 * Starts a job that checks a password, and answers the request. A refusal is sent only after a delay, when the job has
 * ended. The job's function gets the request as `data`.
 */
void login_api_run(Request *r, const char *name,
                   int (*run)(Job *j, void *data, json_object **ret, struct storaged_error *err));
/*
 * Confirms a change to the credentials of {userid}: checks that the user exists, and that the request parameter `param`
 * has the caller's password.
 */
int login_api_confirm(Job *j, const Request *r, const char *param, struct storaged_error *err);
/* Checks that the caller has User.Modify for the user {userid}, and that this user is not root@pam. */
int login_api_check_manager(const Request *r, struct storaged_error *err);
int login_api_check_user(const Request *r, struct storaged_error *err);
