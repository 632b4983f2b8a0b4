/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "access/login/session-table.h"

#include <inttypes.h>

#include "access/login/signed.h"
#include "base/parse.h"

/*
 * Invalidates the user's login tickets that were issued up to and including this second. A new ticket is never dated
 * earlier than s->since, so it is valid even if it is issued within the same second.
 */
void sessions_end(Sessions *s, int64_t now)
{
        s->since = (s->since > now ? s->since : now) + 1;
}

bool sessions_see_user(Sessions *s, bool is_open, int64_t now)
{
        /*
         * Detect a `since` in the future. It was written with a wrong clock, and would make the user's new login
         * tickets invalid until then.
         */
        bool is_ahead = s->since > now + SIGNED_SKEW_S;

        if (s->is_open == is_open && !is_ahead)
                return false;
        if (is_ahead)
                s->since = now + 1;
        else if (!is_open)
                sessions_end(s, now);
        s->is_open = is_open;
        return true;
}

bool sessions_see_password(Sessions *s, const char *mark, int64_t now)
{
        if (str_eq(s->password, mark))
                return false;
        if (s->is_open)
                sessions_end(s, now);
        (void) snprintf(s->password, sizeof(s->password), "%s", mark);
        (void) snprintf(s->next, sizeof(s->next), "%s", mark);
        return true;
}

void sessions_copy(Sessions *to, const Sessions *from)
{
        Record record = to->record;

        *to = *from;
        to->record = record;
}

bool sessions_are_equal(const Sessions *a, const Sessions *b)
{
        return a->since == b->since && a->is_open == b->is_open && str_eq(a->password, b->password) &&
               str_eq(a->next, b->next);
}

int session_table_parse(const char *text, Records *ret)
{
        for (const char *end; *text; text = *end ? end + 1 : end) {
                char line[USER_ID_MAX + 64], user[USER_ID_MAX], since[13], open[2];
                Sessions read = { 0 }, *s;

                end = strchrnul(text, '\n');
                (void) snprintf(line, sizeof(line), "%.*s", (int) (end - text), text);
                if (sscanf(line, "v1 %256[^ ] %12[0-9] %1[01] %16s %16s", user, since, open, read.password,
                           read.next) != 5 ||
                    parse_i64(since, &read.since) < 0)
                        continue;
                read.is_open = open[0] == '1';
                s = records_ensure(ret, user, sizeof(*s));
                if (!s)
                        return -ENOMEM;
                sessions_copy(s, &read);
        }
        return 0;
}

int session_table_format(const Records *table, int64_t now, StrBuf *to)
{
        strbuf_adds(to, "");
        for (size_t i = 0; i < table->n; i++) {
                const Sessions *s = table->items[i];

                if (s->is_open || now - s->since <= SIGNED_LIFE_S + SIGNED_SKEW_S)
                        strbuf_addf(to, "v1 %s %" PRId64 " %d %s %s\n", s->record.id, s->since, s->is_open, s->password,
                                    s->next);
        }
        return strbuf_error(to);
}

void session_table_deinit(Records *table)
{
        for (size_t i = 0; i < table->n; i++)
                free(table->items[i]);
        VEC_DEINIT(table);
}
