/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Signed texts, in the forms that clients of Proxmox VE expect. Pure; fuzzed.
 *
 *      ticket      PVE:USER:TIME::SIGNATURE
 *      challenge   PVE:!tfa!FACTORS:TIME::SIGNATURE    the password was right, the second factor is missing
 *      CSRF token  TIME:SIGNATURE
 */
#include <stdbool.h>
#include <stdint.h>

#include "base/str.h"
#include "wire/protocol/http.h"

#define SIGNED_LIFE_S (2 * 3600)
#define SIGNED_CHALLENGE_LIFE_S 600
#define SIGNED_SKEW_S 300 /* how far another node's clock may be ahead */
#define SIGNED_KEY_LIFE_S (24 * 3600)

typedef struct SigningKey {
        int64_t created;
        char secret[65]; /* hex digits; "": there is no such key */
} SigningKey;

typedef struct KeyRing {
        SigningKey current, previous; /* the cluster's keys */
        SigningKey local;             /* this process's key, which signs while the cluster has none */
} KeyRing;

typedef enum SignedKind {
        SIGNED_TICKET,
        SIGNED_CHALLENGE,
        SIGNED_CSRF,
} SignedKind;

/* Replaces the cluster's keys by those of the key file. */
void keyring_parse(KeyRing *ring, const char *text);
bool keyring_is_due(const KeyRing *ring, int64_t now);
/* Writes a new key file: a new key, followed by the current one. */
int keyring_rotate(const KeyRing *ring, int64_t now, StrBuf *ret);

/*
 * Makes a signed login ticket, second-factor challenge or CSRF token, which the caller frees. Returns NULL on failure.
 * `factors` is JSON, and is used only for a challenge.
 */
char *signed_make(const KeyRing *ring, SignedKind kind, const char *user, const char *factors, int64_t now);
/*
 * Checks a signed text. Returns -EBADMSG if it has another form, -EKEYREJECTED if it was not signed for this kind and
 * user, and -EKEYEXPIRED if it has expired.
 */
int signed_check(const KeyRing *ring, SignedKind kind, const char *user, Slice text, int64_t now);
/* Like signed_check(), for a login ticket of any user. Stores the user's name in ret_user. */
int signed_check_ticket(const KeyRing *ring, Slice text, int64_t now, char *ret_user, size_t size);
/* Returns when a signed text was issued. The text must have passed its check. */
int64_t signed_get_time(SignedKind kind, Slice text);
