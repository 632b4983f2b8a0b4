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
        SigningKey current, previous; /* of the cluster */
        SigningKey local;             /* of this process; signs while the cluster has no key */
} KeyRing;

typedef enum SignedKind {
        SIGNED_TICKET,
        SIGNED_CHALLENGE,
        SIGNED_CSRF,
} SignedKind;

/* Replaces the cluster's keys by those of the key file. */
void keyring_parse(KeyRing *ring, const char *text);
bool keyring_is_due(const KeyRing *ring, int64_t now);
/* The key file with a new key, followed by the current one. */
int keyring_rotate(const KeyRing *ring, int64_t now, StrBuf *ret);

/* `factors` is JSON, for a challenge only. The caller frees the result; NULL if out of memory. */
char *signed_make(const KeyRing *ring, SignedKind kind, const char *user, const char *factors, int64_t now);
/* 0; -EBADMSG: it has another form; -EKEYREJECTED: it was not signed for this kind and user; -EKEYEXPIRED. */
int signed_check(const KeyRing *ring, SignedKind kind, const char *user, Slice text, int64_t now);
/* The same for a ticket of any user, whose name is stored in ret_user. */
int signed_check_ticket(const KeyRing *ring, Slice text, int64_t now, char *ret_user, size_t size);
/* When a text was issued, that has passed its check. */
int64_t signed_get_time(SignedKind kind, Slice text);
