/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Signs and verifies login tickets, second-factor challenges and CSRF tokens. A signature is an HMAC-SHA-256 over the
 * kind of text, the user and the visible text. So a text can't be used as another kind, or for another user.
 *
 * The key file has a line "v1 CREATED SECRET" for each key, the newest first.
 */
#include "access/login/signed.h"

#include <inttypes.h>

#include <nettle/base64.h>
#include <nettle/hmac.h>

#include "access/login/crypto.h"
#include "base/parse.h"
#include "base/try.h"

#define PREFIX "PVE:"
#define PREFIX_LEN (sizeof(PREFIX) - 1)
#define TIME_LEN 8
#define SIGNATURE_LEN BASE64_ENCODE_RAW_LENGTH(SHA256_DIGEST_SIZE)

static SigningKey key_parse(const char *line)
{
        SigningKey key = { 0 };
        char created[13];

        if (sscanf(line, "v1 %12[0-9] %64[0-9a-f]", created, key.secret) != 2 ||
            strlen(key.secret) != sizeof(key.secret) - 1 || parse_i64(created, &key.created) < 0)
                return (SigningKey) { 0 };
        return key;
}

void keyring_parse(KeyRing *ring, const char *text)
{
        const char *end = strchr(text, '\n');

        ring->current = key_parse(text);
        ring->previous = key_parse(end && ring->current.secret[0] ? end + 1 : "");
}

bool keyring_is_due(const KeyRing *ring, int64_t now)
{
        /* Also replace a key that is dated far in the future, because it was made with a wrong clock. */
        return !ring->current.secret[0] || imaxabs(now - ring->current.created) >= SIGNED_KEY_LIFE_S;
}

static void key_print(const SigningKey *key, StrBuf *ret)
{
        if (key->secret[0])
                strbuf_addf(ret, "v1 %" PRId64 " %s\n", key->created, key->secret);
}

int keyring_rotate(const KeyRing *ring, int64_t now, StrBuf *ret)
{
        SigningKey key = { .created = now };

        TRY(crypto_make_hex(key.secret, sizeof(key.secret)));
        key_print(&key, ret);
        key_print(&ring->current, ret);
        return strbuf_error(ret);
}

static void sign(const SigningKey *key, SignedKind kind, const char *user, Slice text,
                 char ret[static SIGNATURE_LEN + 1])
{
        uint8_t digest[SHA256_DIGEST_SIZE], tag = (uint8_t) kind;
        struct hmac_sha256_ctx hmac;

        hmac_sha256_set_key(&hmac, strlen(key->secret), (const uint8_t *) key->secret);
        hmac_sha256_update(&hmac, 1, &tag);
        hmac_sha256_update(&hmac, strlen(user) + 1, (const uint8_t *) user);
        hmac_sha256_update(&hmac, text.len, (const uint8_t *) text.data);
        hmac_sha256_digest(&hmac, sizeof(digest), digest);
        base64_encode_raw(ret, sizeof(digest), digest);
        ret[SIGNATURE_LEN] = '\0';
}

static const char *separator(SignedKind kind)
{
        return kind == SIGNED_CSRF ? ":" : "::";
}

char *signed_make(const KeyRing *ring, SignedKind kind, const char *user, const char *factors, int64_t now)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        char signature[SIGNATURE_LEN + 1];

        if (kind == SIGNED_TICKET)
                strbuf_addf(&b, PREFIX "%s:", user);
        if (kind == SIGNED_CHALLENGE) {
                strbuf_adds(&b, PREFIX "!tfa!");
                for (const char *p = factors; *p; p++)
                        if (*p == ':')
                                strbuf_adds(&b, "%3A");
                        else
                                strbuf_addc(&b, *p);
                strbuf_addc(&b, ':');
        }
        strbuf_addf(&b, "%08" PRIX32 "%s", (uint32_t) now, separator(kind));
        if (strbuf_error(&b) < 0)
                return NULL;
        sign(ring->current.secret[0] ? &ring->current : &ring->local, kind, user, (Slice) { b.data, b.len }, signature);
        strbuf_adds(&b, signature);
        return strbuf_take(&b);
}

static bool is_signed_by(const SigningKey *key, SignedKind kind, const char *user, Slice text)
{
        Slice visible = { text.data, text.len - SIGNATURE_LEN };
        char signature[SIGNATURE_LEN + 1];

        if (!key->secret[0])
                return false;
        sign(key, kind, user, visible, signature);
        return crypto_is_equal(text.data + visible.len, SIGNATURE_LEN, signature);
}

static size_t get_tail_length(SignedKind kind)
{
        return TIME_LEN + strlen(separator(kind)) + SIGNATURE_LEN;
}

int64_t signed_get_time(SignedKind kind, Slice text)
{
        return strtoll(text.data + text.len - get_tail_length(kind), NULL, 16); /* the number ends at the separator */
}

int signed_check(const KeyRing *ring, SignedKind kind, const char *user, Slice text, int64_t now)
{
        size_t tail = get_tail_length(kind);
        bool has_previous = now - ring->current.created <= SIGNED_LIFE_S + SIGNED_SKEW_S;
        char time[TIME_LEN + 1] = "";
        int64_t age;

        if (text.len < tail)
                return -EBADMSG;
        memcpy(time, text.data + text.len - tail, TIME_LEN);
        if (strspn(time, "0123456789ABCDEF") != TIME_LEN)
                return -EBADMSG;
        const bool has_valid_key = is_signed_by(&ring->current, kind, user, text) ||
                                   is_signed_by(&ring->local, kind, user, text) ||
                                   (has_previous && is_signed_by(&ring->previous, kind, user, text));
        if (!has_valid_key)
                return -EKEYREJECTED;
        age = now - strtoll(time, NULL, 16);
        if (age < -SIGNED_SKEW_S || age > (kind == SIGNED_CHALLENGE ? SIGNED_CHALLENGE_LIFE_S : SIGNED_LIFE_S))
                return -EKEYEXPIRED;
        return 0;
}

int signed_check_ticket(const KeyRing *ring, Slice text, int64_t now, char *ret_user, size_t size)
{
        const char *user, *end;

        if (text.len < PREFIX_LEN || memcmp(text.data, PREFIX, PREFIX_LEN) != 0)
                return -EBADMSG;
        user = text.data + PREFIX_LEN;
        end = memchr(user, ':', text.len - PREFIX_LEN);
        if (!end || (size_t) (end - user) >= size)
                return -EBADMSG;
        memcpy(ret_user, user, (size_t) (end - user));
        ret_user[end - user] = '\0';
        return signed_check(ring, SIGNED_TICKET, ret_user, text, now);
}
