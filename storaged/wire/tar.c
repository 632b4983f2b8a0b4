/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An archive counts as complete only with its end marker, and with gzip's checksum if it is compressed. */
#include "wire/tar.h"

#include <limits.h>

#define ZLIB_CONST
#include <zlib.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"

#define BLOCK 512u
#define PIECE (64u << 10)
#define GZIP_BITS (MAX_WBITS + 16)

typedef struct Header {
        char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8], type, link[100];
        char magic[8], user[32], group[32], device[16], prefix[155], unused[12];
} Header;

static size_t round_up(size_t len)
{
        return (len + BLOCK - 1) / BLOCK * BLOCK;
}

static unsigned get_checksum(Header h)
{
        unsigned sum = 0;

        (void) memset(h.checksum, ' ', sizeof(h.checksum));
        for (size_t i = 0; i < sizeof(h); i++)
                sum += ((const unsigned char *) &h)[i];
        return sum;
}

/* --- unpacking and parsing an archive */

void tar_deinit(Tar *t)
{
        for (size_t i = 0; i < t->members.n; i++)
                free(t->members.items[i].name);
        VEC_DEINIT(&t->members);
        if (t->plain.data)
                explicit_bzero(t->plain.data, t->plain.len);
        strbuf_deinit(&t->plain);
}

static int unpack(const char *data, size_t len, size_t max, StrBuf *ret)
{
        z_stream z = { .next_in = (const Bytef *) data, .avail_in = (uInt) len };
        int status = len > UINT_MAX ? Z_MEM_ERROR : inflateInit2(&z, GZIP_BITS);

        while (status == Z_OK && ret->len <= max && strbuf_reserve(ret, PIECE)) {
                z.next_out = (Bytef *) ret->data + ret->len;
                z.avail_out = PIECE;
                status = inflate(&z, Z_NO_FLUSH);
                ret->len += PIECE - z.avail_out;
        }
        (void) inflateEnd(&z);
        if (status == Z_MEM_ERROR || strbuf_error(ret) < 0)
                return -ENOMEM;
        if (ret->len > max)
                return -EFBIG;
        return status == Z_STREAM_END ? 0 : -EBADMSG;
}

static bool parse_octal(const char *field, size_t size, uint64_t *ret)
{
        size_t i = 0;

        while (i < size && field[i] == ' ')
                i++;
        for (*ret = 0; i < size && field[i] >= '0' && field[i] <= '7'; i++)
                *ret = *ret * 8 + (uint64_t) (field[i] - '0');
        return i == size || field[i] == ' ' || field[i] == '\0';
}

static int set_name(char **name, const char *text, size_t len)
{
        free(*name);
        *name = strndup(text, len);
        return *name ? 0 : -ENOMEM;
}

static bool is_digit(char c)
{
        return c >= '0' && c <= '9';
}

/*
 * Parses a pax header's lines, "LENGTH KEY=VALUE". Among the keys that override the header of the next archive member,
 * only `path` is supported.
 */
static int parse_pax(const char *text, size_t len, char **name)
{
        while (len > 0) {
                size_t n = 0, at = 0;

                for (; at < len && at < 9 && is_digit(text[at]); at++)
                        n = n * 10 + (size_t) (text[at] - '0');
                if (n > len || n < at + 3)
                        return -EBADMSG;
                if (text[at] != ' ' || text[n - 1] != '\n')
                        return -EBADMSG;
                if (n > at + 6 && memcmp(text + at, " path=", 6) == 0)
                        TRY(set_name(name, text + at + 6, n - at - 7));
                else if (n > at + 6 && (memcmp(text + at, " size=", 6) == 0 || memcmp(text + at, " GNU.s", 6) == 0))
                        return -EBADMSG;
                text += n;
                len -= n;
        }
        return 0;
}

/* Adds a member to the list. If *long_name is set, the member takes it over as its name. */
static int add_member(Tar *t, const Header *h, const char *data, size_t len, char **long_name)
{
        bool has_prefix = memcmp(h->magic, "ustar", 6) == 0 && h->prefix[0];
        bool is_regular = h->type == '0' || h->type == '\0';
        AUTO(freep) char *name = TAKE(*long_name);
        uint64_t mtime;

        if (!name)
                name = xasprintf("%.*s%s%.100s", has_prefix ? 155 : 0, h->prefix, has_prefix ? "/" : "", h->name);
        if (h->type == '5' || str_ends_with(name, "/"))
                return 0;
        if (t->members.n >= TAR_MEMBERS_MAX)
                return -EFBIG;
        if (!parse_octal(h->mtime, sizeof(h->mtime), &mtime))
                mtime = 0;
        if (VEC_PUSH(&t->members, ((TarMember) { name, data, is_regular ? len : 0, is_regular, mtime })) < 0)
                return -ENOMEM;
        name = NULL;
        return 0;
}

static int parse_members(Tar *t)
{
        static const Header end;
        AUTO(freep) char *long_name = NULL;

        for (size_t at = 0; at + 2 * BLOCK <= t->plain.len;) {
                const char *data = t->plain.data + at + BLOCK;
                uint64_t size, checksum;
                Header h;

                (void) memcpy(&h, data - BLOCK, sizeof(h));
                if (memcmp(&h, &end, sizeof(h)) == 0)
                        return !long_name && memcmp(data, &end, BLOCK) == 0 ? 0 : -EBADMSG;
                if (!parse_octal(h.checksum, sizeof(h.checksum), &checksum) || checksum != get_checksum(h))
                        return -EBADMSG;
                if (!parse_octal(h.size, sizeof(h.size), &size) || size > t->plain.len - at - BLOCK)
                        return -EBADMSG;
                if (h.type == 'L')
                        TRY(set_name(&long_name, data, (size_t) size));
                else if (h.type == 'x')
                        TRY(parse_pax(data, (size_t) size, &long_name));
                else if (h.type != 'g' && h.type != 'K')
                        TRY(add_member(t, &h, data, (size_t) size, &long_name));
                at += BLOCK + round_up((size_t) size);
        }
        return -EBADMSG;
}

int tar_parse(const char *data, size_t len, size_t max, Tar *ret, struct storaged_error *err)
{
        int r;

        if (len >= 2 && memcmp(data, "\x1f\x8b", 2) == 0) {
                r = unpack(data, len, max, &ret->plain);
        } else {
                strbuf_add(&ret->plain, data, len);
                r = len > max ? -EFBIG : strbuf_error(&ret->plain);
        }
        if (r >= 0)
                r = parse_members(ret);
        if (r == -EFBIG)
                return error_set(err, r,
                                 MSG(ARCHIVE_MORE_THAN_MIB_FILES, "the archive has more than %zu MiB or %u files"),
                                 max >> 20, TAR_MEMBERS_MAX);
        if (r == -EBADMSG)
                return error_set(err, r,
                                 MSG(ARCHIVE_INCOMPLETE_DAMAGED_NOT_TAR,
                                     "the archive is incomplete or damaged, or is not a tar or tar.gz file"));
        return r < 0 ? error_oom(err) : 0;
}

/* --- building and compressing an archive */

static void add_entry(StrBuf *b, char type, const char *name, const char *data, size_t len, unsigned mode,
                      uint64_t mtime)
{
        static const char padding[BLOCK];
        Header h = {
                .uid = "0000000", .gid = "0000000", .type = type, .magic = "ustar  ", .user = "root", .group = "root"
        };

        (void) memcpy(h.name, name, strnlen(name, sizeof(h.name)));
        (void) snprintf(h.mode, sizeof(h.mode), "%07o", mode & 0777);
        (void) snprintf(h.size, sizeof(h.size), "%011llo", (unsigned long long) len & 077777777777);
        (void) snprintf(h.mtime, sizeof(h.mtime), "%011llo", (unsigned long long) mtime & 077777777777);
        (void) snprintf(h.checksum, sizeof(h.checksum), "%06o", get_checksum(h) & 0777777);
        strbuf_add(b, &h, sizeof(h));
        strbuf_add(b, data, len);
        strbuf_add(b, padding, round_up(len) - len);
}

void tar_add(StrBuf *plain, const char *name, const char *data, size_t len, unsigned mode, uint64_t mtime)
{
        if (strlen(name) >= sizeof(((Header *) 0)->name))
                add_entry(plain, 'L', "././@LongLink", name, strlen(name) + 1, mode, mtime);
        add_entry(plain, '0', name, data, len, mode, mtime);
}

int tar_finish(StrBuf *plain, StrBuf *ret)
{
        static const char end[2 * BLOCK];
        z_stream z = { 0 };
        int status;

        strbuf_add(plain, end, sizeof(end));
        if (strbuf_error(plain) < 0 || plain->len > UINT_MAX)
                return -ENOMEM;
        status = deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, GZIP_BITS, 8, Z_DEFAULT_STRATEGY);
        z.next_in = (const Bytef *) plain->data;
        z.avail_in = (uInt) plain->len;
        while (status == Z_OK && strbuf_reserve(ret, PIECE)) {
                z.next_out = (Bytef *) ret->data + ret->len;
                z.avail_out = PIECE;
                status = deflate(&z, Z_FINISH);
                ret->len += PIECE - z.avail_out;
                ret->data[ret->len] = '\0';
        }
        (void) deflateEnd(&z);
        return status == Z_STREAM_END ? 0 : -ENOMEM;
}
