/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes HTTP headers, login tickets and their key file. Only a signed ticket is valid, and every change to it is
 * detected.
 */
#include <assert.h>
#include <stdint.h>

#include "access/login/credentials.h"
#include "access/login/signed.h"

#define NOW 1700000000

static void check_signed(const KeyRing *ring, SignedKind kind, const char *user, const uint8_t change[2])
{
        AUTO(freep) char *made = signed_make(ring, kind, user, "{\"totp\":true}", NOW);
        Slice text = { made, strlen(made) };

        for (SignedKind other = SIGNED_TICKET; other <= SIGNED_CSRF; other++)
                assert((signed_check(ring, other, user, text, NOW) == 0) == (other == kind));
        assert(signed_check(ring, kind, user, text, NOW + SIGNED_LIFE_S + 1) == -EKEYEXPIRED);
        assert((signed_check(ring, kind, "root@pam", text, NOW) == 0) == str_eq(user, "root@pam"));
        made[change[0] % text.len] ^= change[1];
        assert((signed_check(ring, kind, user, text, NOW) == 0) == (change[1] == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);
        AUTO(strbuf_deinit) StrBuf rotated = STRBUF_INIT;
        KeyRing ring = { .local.secret = "0123" }, next = ring;
        Slice found = { (const char *) data, size };
        char user[32];

        assert(signed_check_ticket(&ring, found, NOW, user, sizeof(user)) < 0);
        assert(signed_check(&ring, SIGNED_CSRF, "ann@pve", found, NOW) < 0);
        if (credentials_find(text, text, &found) != CREDENTIALS_NONE)
                assert(found.len > 0 && found.data > text && found.data + found.len <= text + strlen(text));
        keyring_parse(&ring, text);
        assert(keyring_rotate(&ring, NOW, &rotated) == 0);
        keyring_parse(&next, rotated.data);
        assert(!keyring_is_due(&next, NOW) && str_eq(next.previous.secret, ring.current.secret));
        if (size >= 2)
                check_signed(&ring, size % 3, text, data + size - 2);
        return 0;
}
