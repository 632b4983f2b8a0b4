/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "iscsi/settings.h"

#include <ctype.h>
#include <limits.h>

#include "base/try.h"
#include "common/text.h"

#define FILE_MAX (1u << 20)
#define BLANKS " \t"

const char *const chap_keys[N_CHAP_PARTS] = { "username", "password", "username_in", "password_in" };

static const struct {
        const char *section; /* the prefix of the keys in iscsid.conf */
        const char *properties[N_CHAP_PARTS];
} uses[] = {
        [CHAP_SESSION] = { "node.session.auth", { "username", "password", "mutual-username", "mutual-password" } },
        [CHAP_DISCOVERY] = { "discovery.sendtargets.auth",
                             { "discovery-username", "discovery-password", "discovery-mutual-username",
                               "discovery-mutual-password" } },
};

bool settings_find(const char *text, const char *key, char *ret, size_t size)
{
        const char *value = NULL;
        size_t n;

        for (const char *line = text; line; line = strchr(line, '\n')) {
                const char *rest;

                line += strspn(line, BLANKS "\n");
                rest = str_skip(line, key);
                rest = rest ? str_skip(rest + strspn(rest, BLANKS), "=") : NULL;
                if (rest)
                        value = rest + strspn(rest, BLANKS);
        }
        n = value ? strcspn(value, "\n") : 0;
        while (n > 0 && isspace((unsigned char) value[n - 1]))
                n--;
        if (n == 0 || n >= size)
                return false;
        memcpy(ret, value, n);
        ret[n] = '\0';
        return true;
}

int settings_read(const struct storaged_host *host, const char *file, char **ret, STORAGED_ERR)
{
        char path[PATH_MAX];
        int r;

        (void) snprintf(path, sizeof(path), "%s%s", host->root, file);
        r = text_read(path, FILE_MAX, ret);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, strerror(-r)) : 0;
}

int settings_get_initiator(const struct storaged_host *host, char ret[static TARGET_NAME_MAX], STORAGED_ERR)
{
        AUTO(freep) char *text = NULL;
        int r = TRY(settings_read(host, INITIATOR_FILE, &text, err));

        if (settings_find(text, "InitiatorName", ret, TARGET_NAME_MAX))
                return r;
        return error_set(err, -ENOPKG,
                         MSG(NODE_NO_INITIATOR_NAME, "node '%s' has no initiator name in " INITIATOR_FILE
                                                     ": install open-iscsi and start iscsid"),
                         host->node);
}

/* Reads the CHAP accounts in iscsid.conf. Users of Proxmox VE keep them there, as it has no properties for CHAP. */
static int read_node_chap(const Target *t, const char *section, Chap *ret, STORAGED_ERR)
{
        AUTO(freep) char *text = NULL;
        int r = settings_read(t->host, ISCSID_FILE, &text, err);

        for (size_t i = 0; i < N_CHAP_PARTS; i++) {
                char key[64];

                (void) snprintf(key, sizeof(key), "%s.%s", section, chap_keys[i]);
                (void) settings_find(text, key, ret->parts[i], CHAP_MAX);
        }
        return r;
}

static int check_complete(const Chap *chap, const char *const *properties, STORAGED_ERR)
{
        static const enum chap_part needs[][2] = {
                { CHAP_USER, CHAP_PASSWORD },
                { CHAP_PASSWORD, CHAP_USER },
                { CHAP_MUTUAL_USER, CHAP_MUTUAL_PASSWORD },
                { CHAP_MUTUAL_PASSWORD, CHAP_MUTUAL_USER },
                { CHAP_MUTUAL_USER, CHAP_USER },
        };

        for (size_t i = 0; i < ELEMENTSOF(needs); i++)
                if (chap->parts[needs[i][0]][0] && !chap->parts[needs[i][1]][0])
                        return error_set_param(err, -EINVAL, properties[needs[i][1]],
                                               MSG(ONE_NEEDS_OTHER, "'%s' needs '%s'"), properties[needs[i][0]],
                                               properties[needs[i][1]]);
        return 0;
}

int settings_get_chap(const Target *t, enum chap_use use, Chap *ret, STORAGED_ERR)
{
        const char *const *properties = uses[use].properties;

        *ret = (Chap) { 0 };
        for (size_t i = CHAP_USER; i < N_CHAP_PARTS; i += 2) {
                (void) snprintf(ret->parts[i], CHAP_MAX, "%s", target_get(t, properties[i]) ?: "");
                TRY(target_read_secret(t, properties[i + 1], ret->parts[i + 1], CHAP_MAX, err));
        }
        TRY(check_complete(ret, properties, err));
        if (ret->parts[CHAP_USER][0] || target_get(t, "username"))
                return 0;
        return read_node_chap(t, uses[use].section, ret, err);
}
