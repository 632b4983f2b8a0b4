/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Parses and writes the session file, which records for each user the earliest issue time of a valid login ticket. The
 * functions do no I/O, and are fuzzed.
 */
#include "access/users.h"

#define SESSION_DIGEST_SIZE 17
#define SESSION_NO_PASSWORD "-"

/* The sessions of one user. In the file, this is a line "v1 USER SINCE OPEN PASSWORD NEXT". */
typedef struct Sessions {
        Record record; /* the user's id */
        int64_t since; /* login tickets that were issued earlier are refused */
        /*
         * The user's state when it was last seen: whether it existed and was enabled, and a digest of its password's
         * hash.
         */
        bool is_open;
        char password[SESSION_DIGEST_SIZE];
        /* Only releases before 0.6.0 use this: the digest of a new password that was to leave the sessions valid. */
        char next[SESSION_DIGEST_SIZE];
} Sessions;

/*
 * Records the user's state, and ends the user's sessions if the account may now belong to another person. Returns true
 * if the record has changed.
 */
bool sessions_see_user(Sessions *s, bool is_open, int64_t now);
bool sessions_see_password(Sessions *s, const char *mark, int64_t now);
void sessions_end(Sessions *s, int64_t now);
/* Copies all members but the id. */
void sessions_copy(Sessions *to, const Sessions *from);
bool sessions_are_equal(const Sessions *a, const Sessions *b);

/*
 * Parses the file into Records of Sessions, and skips unknown lines. *ret needs session_table_deinit() even after a
 * failure.
 */
int session_table_parse(const char *text, Records *ret);
/* Formats the session file. Users who are gone are left out once their last login ticket has expired. */
int session_table_format(const Records *table, int64_t now, StrBuf *to);
void session_table_deinit(Records *table);
