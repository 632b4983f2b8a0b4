/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes tfa.cfg and TOTP keys. No code works twice, and a user with a usable second factor must present it. */
#include <assert.h>
#include <stdint.h>

#include "access/login/factors.h"
#include "access/login/totp.h"

/* From the test vectors of RFC 6238. */
#define URI "otpauth://totp/a?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&digits=8"
#define NOW 1234567890
#define CODE "89005924"

static void check_user(json_object *factors)
{
        AUTO_JSON *rows = factors_list(factors), *used = json_object_new_object(), *challenge = NULL;
        int r;

        assert(factors_get_challenge(factors, &challenge) < 0 || factors_are_required(factors));
        assert(factors_use_recovery(factors, "") < 0 && factors_use_totp(factors, used, "", NOW) < 0);
        assert(factors_add_totp(factors, "new", URI, NULL, NOW) == 0 && factors_are_required(factors));
        r = factors_use_totp(factors, used, CODE, NOW);
        assert(r == 0 || r == -EALREADY);
        assert(factors_use_totp(factors, used, CODE, NOW) == -EALREADY);
        for (size_t i = 0; i < json_object_array_length(rows); i++)
                (void) factors_remove(factors, json_get_string(json_object_array_get_idx(rows, i), "id"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);
        AUTO(freep) char *uri = NULL;
        AUTO_JSON *file = NULL;
        Totp totp;

        if (totp_parse(totp_convert_key(text, NULL, NULL, &uri) == 0 ? uri : text, &totp) == 0)
                assert(totp_check(&totp, "", NOW) < 0);
        if (factors_parse(text, &file) < 0)
                return 0;
        json_object_object_foreach (json_get(file, "users"), user, factors) {
                (void) user;
                check_user(factors);
        }
        return 0;
}
