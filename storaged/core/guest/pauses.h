/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The guests that were paused by an I/O error when resume.c last looked, for the list of problems. */
#include "core/guest/inventory.h"
#include "core/problem/problem.h"

/* Forgets the guests that run again or are gone. Call it after each look. 0 or -ENOMEM. */
int pauses_keep(Core *c, const Inventory *guests);
/* After pauses_keep(). `why` it stays paused; NULL: it may be resumed. 0 or -ENOMEM. */
int pauses_note(Core *c, const Guest *g, const char *why, bool is_resumed);
/* The guest has continued, so its next pause is a new one. */
void pauses_forget(Core *c, const Guest *g);
/* Adds those pauses that are not just momentary. */
void pauses_report(Problems *list);
