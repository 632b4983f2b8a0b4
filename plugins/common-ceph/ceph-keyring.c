/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses keyrings like Ceph: a section for each user, lines `NAME = VALUE`, comments from # or ; to the end of the
 * line, blanks around all of these. librados does this itself, but the kernel needs the key.
 */
#include "common-ceph/ceph-keyring.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/message.h"

int ceph_keyring_decode(const char *text, unsigned char *ret, size_t size)
{
        static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
        unsigned bits = 0, n_bits = 0;
        size_t n = 0;

        for (; *text && *text != '='; text++) {
                const char *digit = strchr(digits, *text);

                if (!digit)
                        return -EBADMSG;
                bits = bits << 6 | (unsigned) (digit - digits);
                n_bits += 6;
                if (n_bits < 8)
                        continue;
                n_bits -= 8;
                if (n == size)
                        return -EMSGSIZE;
                ret[n++] = (unsigned char) (bits >> n_bits);
        }
        return (int) n;
}

/* A key has its type (2 bytes), a time (8), the length of its secret (2) and the secret, all in little endian. */
int ceph_keyring_get_type(const char *text)
{
        unsigned char key[CEPH_KEY_MAX] = { 0 };
        int n = ceph_keyring_decode(text, key, sizeof(key));
        int type = n == 12 + (key[10] | key[11] << 8) ? key[0] | key[1] << 8 : -EBADMSG;

        explicit_bzero(key, sizeof(key));
        return type;
}

/* A part of a line, without surrounding blanks. */
typedef struct Piece {
        const char *at;
        size_t n;
} Piece;

static Piece piece_trim(const char *at, size_t n)
{
        static const char blanks[] = " \t\r\v\f";

        for (; n > 0 && strchr(blanks, *at); n--)
                at++;
        while (n > 0 && strchr(blanks, at[n - 1]))
                n--;
        return (Piece) { at, n };
}

static bool piece_is(Piece p, const char *word)
{
        return p.n == strlen(word) && memcmp(p.at, word, p.n) == 0;
}

/* The value of a line `key = VALUE`; n is 0 for other lines. */
static Piece value_of_key(Piece line)
{
        const char *equals = memchr(line.at, '=', line.n);
        Piece value;

        if (!equals || !piece_is(piece_trim(line.at, (size_t) (equals - line.at)), "key"))
                return (Piece) { 0 };
        value = piece_trim(equals + 1, line.n - (size_t) (equals + 1 - line.at));
        if (value.n >= 2 && value.at[0] == '"' && value.at[value.n - 1] == '"')
                value = piece_trim(value.at + 1, value.n - 2);
        return value;
}

int ceph_keyring_find(const char *text, const char *user, char *ret, size_t size)
{
        bool is_users = false;
        char section[256];
        Piece key = { 0 };

        (void) snprintf(section, sizeof(section), "client.%s", user);
        while (*text) {
                size_t n = strcspn(text, "\n");
                Piece line = piece_trim(text, strcspn(text, "#;\n"));
                Piece value = is_users ? value_of_key(line) : (Piece) { 0 };

                if (line.n >= 2 && line.at[0] == '[' && line.at[line.n - 1] == ']')
                        is_users = piece_is(piece_trim(line.at + 1, line.n - 2), section);
                else if (value.n > 0)
                        key = value; /* the last one wins, as in librados */
                text += n + (text[n] != '\0');
        }
        if (key.n == 0 || key.n >= size)
                return -ENOKEY;
        memcpy(ret, key.at, key.n);
        ret[key.n] = '\0';
        return 0;
}

const char *ceph_keyring_find_flaw(const char *bytes, size_t n)
{
        bool is_free_text = false; /* the rest of the line is a comment, a quoted value or a user's name */

        if (memchr(bytes, '\0', n))
                return MSG(UTF_NOT_TEXT, "it is UTF-16, or not text");
        if (memmem(bytes, n, "\xef\xbb\xbf", 3))
                return MSG(HAS_BYTE_ORDER_MARK, "it has a byte-order mark");
        for (size_t i = 0; i < n; i++) {
                if (!is_free_text && (unsigned char) bytes[i] > 0x7f)
                        return MSG(NO_BREAK_SPACE_ANOTHER_CHARACTER,
                                   "it has a no-break space or another character that is not ASCII");
                is_free_text = bytes[i] != '\n' && (is_free_text || strchr("#;\"[", bytes[i]));
        }
        return NULL;
}
