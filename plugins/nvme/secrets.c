/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "nvme/secrets.h"

#include <regex.h>

/* The form of a secret: a key of 32, 48 or 64 bytes and its checksum, which the kernel verifies. */
#define DIGIT "[A-Za-z0-9+/]"
#define FORM "^DHHC-1:0[0-3]:(" DIGIT "{48}|" DIGIT "{70}==|" DIGIT "{91}=):$"

const char *const secret_options[N_SECRETS] = { "dhchap_secret", "dhchap_ctrl_secret" };
static const char *const properties[N_SECRETS] = { "dhchap-secret", "dhchap-ctrl-secret" };

int secrets_read(const Target *t, Secrets *ret, STORAGED_ERR)
{
        regex_t form;
        int r = 0;

        *ret = (Secrets) { 0 };
        if (regcomp(&form, FORM, REG_EXTENDED | REG_NOSUB) != 0)
                return error_oom(err);
        for (size_t i = 0; r == 0 && i < N_SECRETS; i++) {
                r = target_read_secret(t, properties[i], ret->texts[i], sizeof(ret->texts[i]), err);
                if (r == 0 && ret->texts[i][0] && regexec(&form, ret->texts[i], 0, NULL, 0) != 0)
                        r = error_set_param(err, -EINVAL, properties[i],
                                            MSG(INVALID_USE_KEY_NVME_GEN_DHCHAP,
                                                "invalid '%s': use a key as `nvme gen-dhchap-key` prints it"),
                                            properties[i]);
        }
        regfree(&form);
        if (r == 0 && ret->texts[SECRET_TARGET][0] && !ret->texts[SECRET_HOST][0])
                return error_set_param(err, -EINVAL, properties[SECRET_HOST], MSG(ONE_NEEDS_OTHER, "'%s' needs '%s'"),
                                       properties[SECRET_TARGET], properties[SECRET_HOST]);
        return r;
}
