/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Since when the tickets of each user are valid, and the file that says so. Pure; fuzzed. */
#include "access/users.h"

#define SESSION_MARK_SIZE 17
#define SESSION_NO_PASSWORD "-"

/* A line "v1 USER SINCE OPEN PASSWORD NEXT". */
typedef struct Sessions {
        Record record; /* the user's id */
        int64_t since; /* tickets with an earlier time are refused */
        /* The user as it was last seen: it existed and was enabled; a digest of its password's hash. */
        bool is_open;
        char password[SESSION_MARK_SIZE];
        char next[SESSION_MARK_SIZE]; /* of a hash that storaged is about to store, for the same person */
} Sessions;

/* Takes note of the user's state, and ends its sessions if it may have become another person. True: it has changed. */
bool sessions_see_user(Sessions *s, bool is_open, int64_t now);
bool sessions_see_password(Sessions *s, const char *mark, int64_t now);
/* All but the id. */
void sessions_copy(Sessions *to, const Sessions *from);
bool sessions_are_equal(const Sessions *a, const Sessions *b);

/* Records of Sessions. Other lines are skipped. Deinit *ret in any case. */
int session_table_parse(const char *text, Records *ret);
/* Leaves out users who are gone, once their last ticket has expired. */
int session_table_format(const Records *table, int64_t now, StrBuf *to);
void session_table_deinit(Records *table);
