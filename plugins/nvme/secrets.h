/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A storage's secrets for DH-HMAC-CHAP. */
#include "common-san/target.h"

enum { SECRET_HOST, SECRET_TARGET, N_SECRETS };

typedef struct Secrets {
        char texts[N_SECRETS][128]; /* a secret is "" if it is not set */
} Secrets;

/* The kernel's names for the secrets, in options and in sysfs. */
extern const char *const secret_options[N_SECRETS];

/* Reads and validates the secrets, so that each is safe as a value in a list of options. */
int secrets_read(const Target *t, Secrets *ret, STORAGED_ERR);
