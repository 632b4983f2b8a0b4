/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Strict parsers of short texts, independent of the locale. */
#include "base/parse.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

static int parse_digits(const char *s, size_t len, uint64_t *ret)
{
        uint64_t v = 0;

        if (len == 0)
                return -EINVAL;
        for (size_t i = 0; i < len; i++) {
                if (s[i] < '0' || s[i] > '9')
                        return -EINVAL;
                if (__builtin_mul_overflow(v, 10, &v) || __builtin_add_overflow(v, (uint64_t) (s[i] - '0'), &v))
                        return -ERANGE;
        }
        *ret = v;
        return 0;
}

int parse_u64(const char *s, uint64_t *ret)
{
        return parse_digits(s, strlen(s), ret);
}

int parse_i64(const char *s, int64_t *ret)
{
        bool negative = s[0] == '-';
        uint64_t v;
        int r;

        r = parse_u64(s + negative, &v);
        if (r < 0)
                return r;
        if (v > (uint64_t) INT64_MAX + negative)
                return -ERANGE;
        *ret = negative ? (int64_t) (0 - v) : (int64_t) v;
        return 0;
}

int parse_bool(const char *s, bool *ret)
{
        static const char *const words[] = { "0", "1", "no", "yes", "off", "on", "false", "true" };

        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
                if (strcasecmp(s, words[i]) == 0) {
                        *ret = i & 1;
                        return 0;
                }
        return -EINVAL;
}

/* K, M, G, T or P, alone or with B or iB, in any case. */
static int parse_unit(const char *s, uint64_t *ret_kib)
{
        static const char letters[] = "kmgtp";
        const char *letter = *s ? strchr(letters, *s | 0x20) : NULL;

        if (!letter || (s[1] && strcasecmp(s + 1, "B") != 0 && strcasecmp(s + 1, "iB") != 0))
                return -EINVAL;
        *ret_kib = UINT64_C(1) << (10 * (letter - letters));
        return 0;
}

/* The `n` digits after a decimal point, times `unit`, rounded up. */
static uint64_t scale_fraction(const char *digits, size_t n, uint64_t unit)
{
        uint64_t v = 0;

        while (n-- > 0)
                v = (v + (uint64_t) (digits[n] - '0') * unit + 9) / 10;
        return v;
}

int parse_alloc_size(const char *s, uint64_t *ret_bytes)
{
        size_t n_whole = strspn(s, "0123456789"), n_fraction = 0;
        const char *fraction = s + n_whole;
        uint64_t kib, unit = 1;
        int r;

        if (*fraction == '.') {
                n_fraction = strspn(++fraction, "0123456789");
                if (n_fraction == 0)
                        return -EINVAL;
        }
        if (s[n_whole] && parse_unit(fraction + n_fraction, &unit) < 0)
                return -EINVAL;
        r = parse_digits(s, n_whole, &kib);
        if (r < 0)
                return r;
        if (__builtin_mul_overflow(kib, unit, &kib) ||
            __builtin_add_overflow(kib, scale_fraction(fraction, n_fraction, unit), &kib) || kib > INT64_MAX / 1024)
                return -ERANGE;
        *ret_bytes = kib * 1024;
        return 0;
}

int parse_vmid(const char *s, size_t len, uint32_t *ret)
{
        uint64_t v;

        if (len < 3 || len > 9 || s[0] == '0' || parse_digits(s, len, &v) < 0)
                return -EINVAL;
        *ret = (uint32_t) v;
        return 0;
}
