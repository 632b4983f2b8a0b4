/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "access/login/totp.h"

#include <liboath/oath.h>

#include "access/login/crypto.h"
#include "base/alloc.h"
#include "base/parse.h"
#include "base/str.h"
#include "base/try.h"

#define DIGITS_MAX 8

static int parse_secret(const char *text, Totp *totp)
{
        AUTO(freep) char *secret = NULL;
        size_t len = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567");
        char padded[2 * sizeof(totp->secret)];

        if (text[len] || len < 2 || len * 5 / 8 > sizeof(totp->secret))
                return -EINVAL;
        /*
         * Pad the base32 secret to whole blocks, decode it, and cut the result to its length. liboath would otherwise
         * refuse surplus bits at the end, which authenticator apps ignore.
         */
        memset(padded, 'A', sizeof(padded));
        memcpy(padded, text, len);
        if (oath_base32_decode(padded, (len + 7) / 8 * 8, &secret, NULL) != OATH_OK)
                return -EINVAL;
        totp->secret_len = len * 5 / 8;
        memcpy(totp->secret, secret, totp->secret_len);
        return 0;
}

static int parse_number(const char *text, unsigned min, unsigned max, unsigned *ret)
{
        uint64_t n;

        if (parse_u64(text, &n) < 0 || n < min || n > max)
                return -EINVAL;
        *ret = (unsigned) n;
        return 0;
}

static int parse_parameter(const char *name, const char *value, Totp *totp)
{
        if (str_eq(name, "secret"))
                return parse_secret(value, totp);
        if (str_eq(name, "digits"))
                return parse_number(value, 6, DIGITS_MAX, &totp->digits);
        if (str_eq(name, "period"))
                return parse_number(value, 1, 86400, &totp->period);
        if (!str_eq(name, "algorithm"))
                return str_eq(name, "issuer") ? 0 : -EINVAL;
        totp->algorithm = 0;
        if (str_eq(value, "SHA256"))
                totp->algorithm = OATH_TOTP_HMAC_SHA256;
        else if (str_eq(value, "SHA512"))
                totp->algorithm = OATH_TOTP_HMAC_SHA512;
        return totp->algorithm != 0 || str_eq(value, "SHA1") ? 0 : -EINVAL;
}

int totp_parse(const char *uri, Totp *ret)
{
        Totp totp = { .digits = 6, .period = 30 };

        if (!uri || !str_skip(uri, "otpauth://totp/"))
                return -EINVAL;
        for (const char *p = strchr(uri, '?'); p; p = strchr(p + 1, '&')) {
                AUTO(freep) char *pair = xstrndup(p + 1, strcspn(p + 1, "&"));
                char *value = strchr(pair, '=');

                if (!value)
                        return -EINVAL;
                *value++ = '\0';
                if (parse_parameter(pair, value, &totp) < 0)
                        return -EINVAL;
        }
        if (totp.secret_len == 0)
                return -EINVAL;
        *ret = totp;
        return 0;
}

int totp_convert_key(const char *key, const char *digits, const char *period, char **ret)
{
        const char *hex = str_skip(key, "v2-0x"), *base32 = str_skip(key, "v2-");
        AUTO(freep) char *encoded = NULL, *uri = NULL;
        Totp totp = { .secret_len = sizeof(totp.secret) };

        if (!base32 && strlen(key) == 40)
                hex = key;
        if (!base32 && strlen(key) == 16)
                base32 = key;
        if (hex) {
                if (oath_hex2bin(hex, totp.secret, &totp.secret_len) != OATH_OK ||
                    oath_base32_encode(totp.secret, totp.secret_len, &encoded, NULL) != OATH_OK)
                        return -EINVAL;
                base32 = encoded;
        }
        if (!base32)
                return -EINVAL;
        uri = xasprintf("otpauth://totp/user.cfg?secret=%.*s&digits=%s&period=%s", (int) strcspn(base32, "="), base32,
                        digits ?: "6", period ?: "30");
        TRY(totp_parse(uri, &totp));
        *ret = TAKE(uri);
        return 0;
}

int64_t totp_check(const Totp *totp, const char *code, int64_t now)
{
        int64_t current = now / totp->period, found = -1;

        /* Compare the codes ourselves, because oath_totp_validate() does not compare in constant time. */
        for (int64_t count = current - 1; count <= current + 1; count++) {
                char expected[DIGITS_MAX + 1];

                if (oath_totp_generate2(totp->secret, totp->secret_len, (time_t) (count * totp->period), totp->period,
                                        0, totp->digits, totp->algorithm, expected) == OATH_OK &&
                    crypto_is_equal(code, strlen(code), expected))
                        found = count;
        }
        return found;
}
