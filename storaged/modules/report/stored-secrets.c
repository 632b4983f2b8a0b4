/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/report/stored-secrets.h"

#include <fnmatch.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/message.h"
#include "core/job/thread.h"

#define FILE_MAX (16u << 20)

typedef struct SecretFiles {
        const char *directory; /* below the root */
        const char *pattern;
        enum secret_syntax syntax;
} SecretFiles;

static const SecretFiles secret_files[] = {
        { "etc/pve", "domains.cfg", SECRETS_IN_PROPERTIES },
        { "etc/pve", "storage.cfg", SECRETS_IN_PROPERTIES }, /* an administrator may have put one there */
        { "etc/pve/priv", "*.keyring", SECRETS_IN_PROPERTIES },
        { "etc/pve/priv", "shadow.cfg", SECRETS_IN_LONG_WORDS },
        { "etc/pve/priv", "tfa.cfg", SECRETS_IN_LONG_WORDS },
        { "etc/pve/priv", "token.cfg", SECRETS_IN_LONG_WORDS },
        { "etc/pve/priv/ceph", "*.conf", SECRETS_IN_PROPERTIES },
        { "etc/pve/priv/ceph", "*.keyring", SECRETS_IN_PROPERTIES },
        { "etc/pve/priv/ceph", "*.secret", SECRETS_IN_LINES },
        { "etc/pve/priv/ldap", "*.pw", SECRETS_IN_LINES },
        { "etc/pve/priv/realm", "*.pw", SECRETS_IN_LINES },
        { "etc/pve/priv/storage", "*", SECRETS_IN_LINES },
        { "etc/pve/priv/storaged", "*.cfg", SECRETS_IN_PROPERTIES }, /* fence devices and notification targets */
        { "etc/pve/priv/storaged", "*.key", SECRETS_IN_LONG_WORDS },
        { "etc/pve/priv/storaged", "ticket.keys", SECRETS_IN_LONG_WORDS },
        { "var/lib/storaged", "node.key", SECRETS_IN_LONG_WORDS },
        { "var/lib/storaged/https", "*.pem", SECRETS_IN_LONG_WORDS },
};

typedef struct Reading {
        const Paths *paths;
        Secrets *secrets;
} Reading;

static int explain_failure(int r, const char *path, struct storaged_error *err)
{
        if (r == -ENOENT || r == -EISDIR)
                return 0;
        return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, fs_strerror(r));
}

static int read_file(Secrets *secrets, const char *path, enum secret_syntax syntax, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        size_t len;
        int r = fs_read_file(path, FILE_MAX, &text, &len);

        if (r < 0)
                return explain_failure(r, path, err);
        secrets_add_file(secrets, syntax, text);
        explicit_bzero(text, len);
        return 0;
}

static int read_files(const Reading *reading, const SecretFiles *files, struct storaged_error *err)
{
        AUTO(freep) char *directory = xasprintf("%s/%s", reading->paths->root, files->directory);
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = fs_list_dir(directory, &names);

        if (r < 0)
                return explain_failure(r, directory, err);
        for (size_t i = 0; i < names.n; i++) {
                AUTO(freep) char *path = xasprintf("%s/%s", directory, names.items[i]);

                if (fnmatch(files->pattern, names.items[i], 0) == 0 &&
                    read_file(reading->secrets, path, files->syntax, err) < 0)
                        r = err->code;
        }
        return r;
}

/* Calls in the cluster directory have a time limit of their own (base/guard.h). */
static int read_all(void *reading, atomic_bool *is_ending, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; i < ELEMENTSOF(secret_files) && !*is_ending; i++)
                if (read_files(reading, &secret_files[i], err) < 0)
                        r = err->code;
        return r;
}

int job_read_stored_secrets(Job *j, Secrets *secrets, struct storaged_error *err)
{
        return job_thread(j, "reading secrets", read_all, &(Reading) { &job_get_core(j)->paths, secrets }, err);
}
