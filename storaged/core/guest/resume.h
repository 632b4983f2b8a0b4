/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Resumes the guests of this node that an I/O error has paused, once their storages are back. */
#include "core/core.h"

enum resume_mode { RESUME_AUTO, RESUME_NOW, RESUME_DRY_RUN };

/* Replies with those guests in their order: [{"guest", "state": "resumed", "ready" or "waiting", "reason"?}]. */
void resume_guests(Core *c, enum resume_mode mode, reply_fn fn, void *userdata);

/* --- resume-watch.c */

/* Something has changed that may let a guest continue. */
void resume_watch_wake(Core *c);
/* A guest may be about to start. */
void resume_watch_expect(Core *c);
void resume_watch_on_status(Core *c, const char *storage);
void resume_watch_end(Core *c);
