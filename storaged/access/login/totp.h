/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Time-based one-time passwords (RFC 6238), by liboath. Pure; fuzzed. */
#include <stddef.h>
#include <stdint.h>

typedef struct Totp {
        char secret[128];
        size_t secret_len;
        unsigned digits, period;
        int algorithm; /* flags for liboath */
} Totp;

/*
 * Parses "otpauth://totp/LABEL?secret=BASE32&…". Also returns -EINVAL for a URI that would make tfa.cfg unreadable for
 * Proxmox VE.
 */
int totp_parse(const char *uri, Totp *ret);
/*
 * Converts a second-factor key from user.cfg, where keys were kept before tfa.cfg existed, to an otpauth URI. Returns
 * -EINVAL if it is not a TOTP key.
 */
int totp_convert_key(const char *key, const char *digits, const char *period, char **ret);
/*
 * Checks a TOTP code against the current time step and the steps before and after it. Returns the number of the
 * matching step, or a negative value if the code is wrong.
 */
int64_t totp_check(const Totp *totp, const char *code, int64_t now);
