/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Hashes and checks the passwords of the realm pve. New passwords are hashed with yescrypt. Existing hashes may use any
 * method of crypt(3).
 */
#include <crypt.h>

#include "base/message.h"
#include "access/login/crypto.h"
#include "access/verifier/ops.h"

static struct crypt_data scratch;

int op_hash_check(json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *stored = op_get(args, "hash");
        const char *hash = crypt_rn(op_get(args, "password"), stored, &scratch, sizeof(scratch));

        (void) ret;
        if (!hash && errno == EINVAL)
                return error_set(err, -EKEYREJECTED,
                                 MSG(HASH_SHADOW_CFG_LOCKED_INVALID, "the hash in shadow.cfg is locked or invalid"));
        if (!hash || !crypto_is_equal(hash, strlen(hash), stored))
                return error_set(err, -EKEYREJECTED, MSG(WRONG_PASSWORD, "wrong password"));
        return 0;
}

int op_hash_make(json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *salt = crypt_gensalt("$y$", 0, NULL, 0);
        const char *hash = salt ? crypt_rn(op_get(args, "password"), salt, &scratch, sizeof(scratch)) : NULL;

        if (!hash)
                return error_set(err, -EIO, MSG(CANNOT_HASH_PASSWORD, "can't hash the password: %m"));
        *ret = json_object_new_string(hash);
        return *ret ? 0 : -ENOMEM;
}
