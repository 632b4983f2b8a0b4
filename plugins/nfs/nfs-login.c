/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The scripts for the server are compiled into the plugin, so that they always belong to its release. */
#include "nfs/nfs-login.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "common/text.h"
#include "wire/json-literal.h"

#define LOGINS "/etc/pve/priv/storaged/fence-logins"
#define LOGIN_MAX (1u << 20)
#define CHANGE_KEYS_MS 60000
#define HOST_ALIAS "nfs-server"
/* Reads the order from standard input, and calls install() of the script that it contains. */
#define INSTALL_COMMAND                                                                                        \
        "python3 -c 'import json, sys; o = json.load(sys.stdin); g = {}; exec(o[\"scripts\"][\"login\"], g); " \
        "g[\"install\"](o)'"

#define EMBED_SCRIPT(name)                                                       \
        extern const char name##_script[] __attribute__((visibility("hidden"))); \
        __asm__(".pushsection .rodata\n"                                         \
                ".globl " #name "_script\n"                                      \
                ".hidden " #name "_script\n" #name "_script:\n"                  \
                ".incbin \"dist/storaged-export-" #name "\"\n"                   \
                ".byte 0\n"                                                      \
                ".popsection")

EMBED_SCRIPT(login);
EMBED_SCRIPT(knfsd);
EMBED_SCRIPT(ganesha);

const struct storaged_property nfs_installer_params[] = {
        { .name = "cluster", .type = STORAGED_PROPERTY_STRING, .description = "The name of the cluster." },
        { .name = "server-path", .type = STORAGED_PROPERTY_STRING, .description = "The export's directory there." },
        { 0 },
};

int nfs_login_answer_installer(const Link *l, const char *storage, const FencingCall *f)
{
        AUTO_JSON *order = JSON_OBJECT(
                J_STRING("cluster", fencing_get(f, "cluster")), J_STRING("storage", storage),
                J_STRING("server", l->server->remote.name), J_STRING("export", l->export_path),
                J_TEXT("server-path", fencing_get(f, "server-path")),
                J_VALUE("scripts", JSON_OBJECT(J_STRING("login", login_script), J_STRING("knfsd", knfsd_script),
                                               J_STRING("ganesha", ganesha_script))));
        AUTO_JSON *answer = JSON_OBJECT(J_STRING("host", l->server->remote.name), J_STRING("command", INSTALL_COMMAND),
                                        J_STRING("input", json_text(order)));
        const char *text = json_text(answer);

        return text ? f->fn(f->userdata, text, strlen(text)) : -ENOMEM;
}

/* --- using a login */

static const char *const file_names[] = { "key", "known_hosts" };

void nfs_login_deinit(NfsLogin *login)
{
        for (size_t i = 0; login->directory && i < sizeof(file_names) / sizeof(file_names[0]); i++) {
                AUTO(freep) char *path = xasprintf("%s/%s", login->directory, file_names[i]);

                (void) unlink(path); /* it may not have been written yet */
        }
        if (login->directory)
                (void) rmdir(login->directory);
        free(login->directory);
        free(login->name);
        strlist_deinit(&login->argv);
}

static int write_file(const NfsLogin *login, const char *name, const char *text, STORAGED_ERR)
{
        AUTO(freep) char *path = xasprintf("%s/%s", login->directory, name);
        AUTO(closep) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

        if (fd < 0 || dprintf(fd, "%s\n", text) < 0)
                return error_set(err, -errno, MSG(CANNOT_WRITE, "can't write %s: %s"), path, strerror(errno));
        return 0;
}

static int write_files(const char *root, json_object *record, NfsLogin *login, STORAGED_ERR)
{
        AUTO(freep) char *directory = xasprintf("%s/run/storaged/fence-login.XXXXXX", root);
        AUTO(strlist_deinit) StrList keys = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf known = STRBUF_INIT;

        if (!mkdtemp(directory))
                return error_set(err, -errno, MSG(CANNOT_WRITE, "can't write %s: %s"), directory, strerror(errno));
        login->directory = TAKE(directory);
        alloc_check(strlist_split(&keys, json_get_string(record, "host-keys"), "\n") >= 0);
        VEC_EACH (key, &keys)
                strbuf_addf(&known, HOST_ALIAS " %s\n", *key);
        TRY(write_file(login, "key", json_get_string(record, "key"), err));
        return write_file(login, "known_hosts", known.data ?: "", err);
}

/* Root's own settings for ssh are ignored, so that all nodes behave alike. */
static void build_ssh_command(json_object *record, NfsLogin *login)
{
        AUTO(freep) char *key = xasprintf("-oIdentityFile=\"%s/key\"", login->directory);
        AUTO(freep) char *known = xasprintf("-oUserKnownHostsFile=\"%s/known_hosts\"", login->directory);
        AUTO(freep) char *port = xasprintf("-p%u", (unsigned) json_get_uint(record, "port", 22));
        const char *const words[] = { "ssh",
                                      "-Fnone",
                                      "-oBatchMode=yes",
                                      "-oConnectTimeout=15",
                                      "-oLogLevel=error",
                                      "-oIdentitiesOnly=yes",
                                      key,
                                      "-oStrictHostKeyChecking=yes",
                                      ("-oHostKeyAlias=" HOST_ALIAS),
                                      known,
                                      port,
                                      "-lroot",
                                      "--",
                                      json_get_string(record, "host") };

        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
                strlist_append(&login->argv, words[i]);
        login->name = xasprintf("ssh root@%s", json_get_string(record, "host"));
}

int nfs_login_open(const struct storaged_host *host, const char *storage, NfsLogin *ret, STORAGED_ERR)
{
        AUTO(freep) char *path = xasprintf("%s" LOGINS "/%s.json", host->root, storage), *text = NULL;
        AUTO_JSON *record = NULL;
        const int r = text_read(path, LOGIN_MAX, &text);

        if (r == -ENOENT || (r >= 0 && !text))
                return 0;
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, strerror(-r));
        (void) json_parse(text, strlen(text), &record);
        if (!json_get_string(record, "host") || !json_get_string(record, "key") ||
            !json_get_string(record, "host-keys"))
                return error_set(err, -EBADMSG,
                                 MSG(FENCE_LOGIN_DAMAGED, "%s is damaged: run `pvesm fencing prepare %s` again"), path,
                                 storage);
        TRY(write_files(host->root, record, ret, err));
        build_ssh_command(record, ret);
        return 1;
}

int nfs_login_change_keys(const char *storage, const char *verb, const FencingCall *f, STORAGED_ERR)
{
        struct storaged_proc proc = { sizeof(proc), .stdin_fd = -1, .stdout_fd = -1, .deadline_ms = CHANGE_KEYS_MS };
        struct storaged_proc_result result = { .size = sizeof(result) };
        AUTO(nfs_login_deinit) NfsLogin login = { 0 };
        AUTO(freep) char *out = NULL;
        AUTO_JSON *answer = NULL;

        if (TRY(nfs_login_open(f->host, storage, &login, err)) == 0)
                return error_set(err, -ENOENT, MSG(STORAGE_HAS_NO_FENCE_LOGIN, "storage '%s' has no login for fencing"),
                                 storage);
        strlist_append(&login.argv, verb);
        proc.argv = (const char *const *) login.argv.items;
        TRY(f->host->proc_run(f->host->handle, &proc, &result, err));
        out = result.out;
        if (result.timed_out)
                return error_set(err, -EIO, MSG(NOT_FINISH, "%s %s did not finish within %d s"), login.name, verb,
                                 CHANGE_KEYS_MS / 1000);
        if (result.status != 0 || !out || json_parse(out, strlen(out), &answer) < 0)
                return error_set(err, -EIO, "%s %s failed with status %d: %s", login.name, verb, result.status,
                                 result.last_error);
        out[strcspn(out, "\n")] = '\0';
        return f->fn(f->userdata, out, strlen(out));
}
