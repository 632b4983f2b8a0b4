/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * UPIDs as text. Node and type are words. The id and the user may contain any byte; those that would break the fields,
 * a URL or a file name are written as ~HH. Release 0.1 wrote \xHH, which is still read: URL parsers turn a backslash
 * into a slash. upid_parse() accepts no other characters, because the text is used as a file name.
 */
#include "core/job/upid.h"

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_word(const char *s, const char *extra)
{
        if (!isalnum((unsigned char) *s) || strlen(s) >= 64)
                return false;
        for (; *s; s++)
                if (!isalnum((unsigned char) *s) && !strchr(extra, *s))
                        return false;
        return true;
}

#define ID_PLAIN "._-@+"
#define USER_PLAIN "._-@+!"

static bool is_plain(int c, const char *extra)
{
        return c > 0 && c < 0x80 && (isalnum(c) || strchr(extra, c));
}

/* Writes as much as fits into `size` bytes, without cutting an escape. True if that was all. */
static bool escape(const char *s, const char *extra, char *ret, size_t size)
{
        size_t n = 0;

        for (; *s; s++) {
                bool plain = is_plain(*s, extra);

                if (n + (plain ? 1 : 3) >= size)
                        break;
                if (plain)
                        ret[n++] = *s;
                else
                        n += (size_t) snprintf(ret + n, size - n, "~%02x", (unsigned) (unsigned char) *s);
        }
        ret[n] = '\0';
        return !*s;
}

static int hex_digit(char c)
{
        if (c >= '0' && c <= '9')
                return c - '0';
        return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* The byte that two hex digits stand for; 0 if there are none, or if it needs no escape. */
static int escaped_byte(const char *s, const char *extra)
{
        int hi = hex_digit(s[0]), lo = hi < 0 ? -1 : hex_digit(s[1]);

        return lo < 0 || is_plain(hi * 16 + lo, extra) ? 0 : hi * 16 + lo;
}

/* Reads a field up to its colon. */
static int take_text(const char **text, const char *extra, char *ret, size_t size)
{
        const char *s = *text;
        size_t n = 0;

        while (*s != ':') {
                size_t mark = *s == '~' ? 1 : *s == '\\' && s[1] == 'x' ? 2 : 0;
                int byte = mark > 0 ? escaped_byte(s + mark, extra) : 0;

                if (n + 1 >= size || (byte == 0 && *s != '~' && !is_plain(*s, extra)))
                        return -EINVAL;
                ret[n++] = byte > 0 ? (char) byte : *s;
                s += byte > 0 ? mark + 2 : 1;
        }
        ret[n] = '\0';
        *text = s + 1;
        return 0;
}

int upid_format(const Upid *u, char ret[static UPID_MAX])
{
        char id[UPID_MAX], user[UPID_MAX];
        size_t fixed;
        int n;

        if (!is_word(u->node, "._-") || !is_word(u->type, "._-") || !u->user[0] || u->pstart > 0xfffffffffULL)
                return -EINVAL;
        fixed = strlen("UPID::00000000:000000000:00000000::::") + strlen(u->node) + strlen(u->type);
        if (!escape(u->user, USER_PLAIN, user, UPID_MAX - fixed))
                return -EINVAL;
        (void) escape(u->id, ID_PLAIN, id, UPID_MAX - fixed - strlen(user));
        n = snprintf(ret, UPID_MAX, "UPID:%s:%08X:%08llX:%08X:%s:%s:%s:", u->node, u->pid,
                     (unsigned long long) u->pstart, u->start, u->type, id, user);
        return n > 0 && n < UPID_MAX ? 0 : -EINVAL;
}

/* Returns the next field, which ends with a colon. */
static bool take_field(const char **s, const char **ret, size_t *ret_len)
{
        const char *end = strchr(*s, ':');

        if (!end)
                return false;
        *ret = *s;
        *ret_len = (size_t) (end - *s);
        *s = end + 1;
        return true;
}

static int take_word(const char **s, const char *extra, char ret[static 64])
{
        const char *f;
        size_t n;

        if (!take_field(s, &f, &n) || n >= 64)
                return -EINVAL;
        memcpy(ret, f, n);
        ret[n] = '\0';
        return is_word(ret, extra) ? 0 : -EINVAL;
}

static int take_hex(const char **s, size_t max_digits, uint64_t *ret)
{
        uint64_t v = 0;
        const char *f;
        size_t n;

        if (!take_field(s, &f, &n) || n < 8 || n > max_digits)
                return -EINVAL;
        for (size_t i = 0; i < n; i++) {
                int d = hex_digit((char) tolower((unsigned char) f[i]));

                if (d < 0)
                        return -EINVAL;
                v = v << 4 | (uint64_t) d;
        }
        *ret = v;
        return 0;
}

int upid_parse(const char *text, Upid *ret)
{
        uint64_t pid, pstart, start;
        Upid u = { 0 };
        const char *s;

        if (strncmp(text, "UPID:", 5) != 0 || strlen(text) >= UPID_MAX)
                return -EINVAL;
        s = text + 5;
        if (take_word(&s, "._-", u.node) < 0 || take_hex(&s, 8, &pid) < 0 || take_hex(&s, 9, &pstart) < 0 ||
            take_hex(&s, 8, &start) < 0 || take_word(&s, "._-", u.type) < 0 ||
            take_text(&s, ID_PLAIN, u.id, sizeof(u.id)) < 0 || take_text(&s, USER_PLAIN, u.user, sizeof(u.user)) < 0 ||
            !u.user[0] || *s)
                return -EINVAL;
        u.pid = (uint32_t) pid;
        u.pstart = pstart;
        u.start = (uint32_t) start;
        *ret = u;
        return 0;
}
