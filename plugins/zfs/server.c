/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs shell scripts on the ZFS server. The scripts are constant strings, and names are passed only as quoted
 * arguments. LUNs are changed with targetcli, and are named and saved as Proxmox VE expects. The exit status of
 * targetcli does not show whether its commands succeeded, so the kernel's LUN table is read afterwards.
 */
#include "zfs/server.h"

#include <time.h>

#include "base/shell.h"
#include "base/try.h"
#include "common/text.h"

#define SCRIPT(s, ret, err, script, ...) \
        server_run(&(s)->zfs, ZFS_ARGS("sh", "-c", (script), "sh", __VA_ARGS__), ret, err)
#define KNOWN_HOSTS_MAX 65536

/*
 * A script fragment that exits, and prints the device, if the saved target configuration exports a device that the
 * kernel does not. Saving the configuration would drop that device.
 */
#define UNRESTORED "unrestored "
#define CHECK_RESTORED                                                                          \
        "f=/etc/rtslib-fb-target/saveconfig.json; [ -e $f ] || f=/etc/target/saveconfig.json; " \
        "for d in $(cat /sys/kernel/config/target/core/*/*/udev_path $f 2> /dev/null | "        \
        "awk -F'\"' 'NF == 1 { has[$0] } $2 == \"dev\" && !($4 in has) { print $4 }'); do "     \
        "printf %s \"" UNRESTORED "$d\"; exit; done; "
/* A script that runs targetcli. It collects the output, so that targetcli finishes even if the connection is lost. */
#define TARGETCLI                                                  \
        "exec 9> /run/storaged-lio.lock; flock 9; " CHECK_RESTORED \
        "said=$(printf '%s\\n' \"$@\" '/ saveconfig' exit | targetcli 2>&1); printf %s \"$said\""
/* A script that waits until the link $1 leads to the volume $2. An old link may still lead to another volume. */
#define WAIT_FOR_DEVICE                                                                                    \
        "n=0; until [ -b \"$1\" ] && [ \"$(/lib/udev/zvol_id \"$(readlink -f \"$1\")\")\" = \"$2\" ]; do " \
        "[ $((n += 1)) -lt 200 ] || { echo \"$1: No such device\"; exit; }; sleep 0.1; done; shift 2; "
#define CLAIM "[ ! -e \"$1\" ] || python3 -ISc 'import os, sys; os.open(sys.argv[1], os.O_EXCL)' \"$1\" || echo busy"

static int explain(const Server *s, const char *stem, const struct storaged_error *why, STORAGED_ERR)
{
        const char *host = s->portal.host, *text = why->text;

        while (str_skip(text, "ssh: "))
                text += strlen("ssh: ");
        if (strstr(text, "Host key verification failed"))
                return error_set_param(err, -EKEYREJECTED, "portal",
                                       MSG(SSH_HOST_KEY_UNKNOWN_CHANGED,
                                           "the SSH host key of %s is unknown or has changed: verify "
                                           "it, and put it in %s_known_hosts"),
                                       host, stem);
        if (strstr(text, "Permission denied ("))
                return error_set_param(
                        err, -EKEYREJECTED, "portal",
                        MSG(NOT_LET_ROOT_LOG_SSH_KEY, "%s does not let root log in with the SSH key %s_id_rsa"), host,
                        stem);
        return error_set(err, strstr(text, "connect to host") || strstr(text, "timed out") ? -EHOSTUNREACH : why->code,
                         "server %s: %s", host, text[0] ? text : strerror(ECONNRESET));
}

int server_check_provider(const Server *s, STORAGED_ERR)
{
        const char *provider = target_get(s->target, "iscsiprovider") ?: "";

        return str_eq(provider, "LIO") ? 0
                                       : error_set_param(err, -EOPNOTSUPP, "iscsiprovider",
                                                         MSG(ISCSI_PROVIDER_NOT_SUPPORTED,
                                                             "the iSCSI provider '%.40s' is not supported, only LIO"),
                                                         provider);
}

/*
 * Returns the common path prefix of the server's SSH files. There are two possible spellings: Proxmox VE names the key
 * file after the portal exactly as configured, whereas storaged uses lower case.
 */
static ZfsWord find_stem(const Server *s, const char *root)
{
        ZfsWord ours = zfs_word("%s/etc/pve/priv/zfs/%s", root, s->portal.host);
        const char *written = strcasestr(target_get(s->target, "portal") ?: "", s->portal.host);

        if (!written || access(ZFS_WORD("%s_id_rsa", ours.text), F_OK) == 0)
                return ours;
        return zfs_word("%s/etc/pve/priv/zfs/%.*s", root, (int) strlen(s->portal.host), written);
}

/*
 * Runs a program on the server over SSH. All calls share one connection until the host key that is stored for the
 * server changes. If no key is stored, root's known hosts apply.
 */
int server_run(Zfs *z, const char *const *argv, char **ret, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf line = STRBUF_INIT;
        AUTO(freep) char *pinned = NULL;
        const Server *s = (Server *) z;
        ZfsWord stem = find_stem(s, z->host->root), known = zfs_word("%s_known_hosts", stem.text);
        int r = text_read(known.text, KNOWN_HOSTS_MAX, &pinned);

        if (r < 0)
                return error_set(err, -EIO, MSG(CANNOT_READ, "can't read %s: %s"), known.text, strerror(-r));
        if (server_check_provider(s, err) < 0)
                return -EOPNOTSUPP;
        if (access(ZFS_WORD("%s_id_rsa", stem.text), R_OK) < 0)
                return error_set_param(err, -EKEYREJECTED, "portal", "can't read %s_id_rsa: %m", stem.text);
        strbuf_adds(&line, "LC_ALL=C exec");
        for (; *argv; argv++)
                shell_add_word(&line, " ", *argv);
        if (strbuf_error(&line) < 0)
                return error_oom(err);
        r = zfs_exec(ZFS_ARGS("ssh", "-aTx", "-lroot", "-i", ZFS_WORD("%s_id_rsa", stem.text), "-oIdentitiesOnly=yes",
                              "-oBatchMode=yes", "-oStrictHostKeyChecking=yes", "-oUpdateHostKeys=no",
                              ZFS_WORD("-oUserKnownHostsFile=\"%s\"", pinned ? known.text : "~/.ssh/known_hosts"),
                              ZFS_WORD("-oGlobalKnownHostsFile=%s", pinned ? "/dev/null" : "/etc/ssh/ssh_known_hosts"),
                              "-oLogLevel=error", "-oConnectTimeout=10", "-oServerAliveInterval=5",
                              "-oControlMaster=auto", "-oControlPersist=30",
                              ZFS_WORD("-S%s/ssh-%08x%08x", z->host->run_dir, target_hash(s->target, stem.text),
                                       target_hash(s->target, pinned ?: "-")),
                              "--", s->portal.host, line.data),
                     ret, &why);
        return r < 0 ? explain(s, stem.text, &why, err) : 0;
}

int server_read_file(Zfs *z, const char *path, char **ret, STORAGED_ERR)
{
        int r = TRY(SCRIPT((Server *) z, ret, err, "[ ! -e \"$1\" ] || exec cat \"$1\"", path));

        if (r == 0 && !**ret)
                free(TAKE(*ret));
        return r;
}

int server_read_table(Server *s, Table *ret, STORAGED_ERR)
{
        ZfsWord group = zfs_word("iscsi/%s/tpgt_%u", s->target->name, s->group);
        int r;

        table_deinit(ret);
        TRY(SCRIPT(s, &ret->text, err, TABLE_SCRIPT, group.text));
        r = table_parse(ret, group.text);
        if (r == -ENODEV)
                return error_set_param(
                        err, r, "lio_tpg",
                        MSG(SERVER_NO_TARGET_TPG, "server %s has no target %s with tpg%u; see `targetcli ls` there"),
                        s->portal.host, s->target->name, s->group);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), group.text, strerror(-r)) : 0;
}

/* Reports a failed change with targetcli's output, on one line and without its greeting. */
static int fail_change(const Server *s, const char *full, char *said, STORAGED_ERR)
{
        if (str_skip(said, UNRESTORED))
                return error_set(err, -EBUSY,
                                 MSG(SERVER_NOT_RESTORED_SAVED_LUN,
                                     "server %s has not restored the saved LUN of %.300s: run `targetctl restore` "
                                     "there, or `targetcli saveconfig` if it is gone for good"),
                                 s->portal.host, said + strlen(UNRESTORED));
        for (char *c = said; *c; c++)
                if ((unsigned char) *c < ' ')
                        *c = ' ';
        return error_set(
                err, -EIO,
                MSG(TARGETCLI_NOT_CHANGED_SAVED_LUN, "targetcli on %s has not changed and saved the LUN of %s: %.600s"),
                s->portal.host, full, strstr(said, "/>") ?: said);
}

static bool is_saved(const char *said)
{
        return strstr(said, "Configuration saved");
}

static int refuse_claimed(const Server *s, const char *full, STORAGED_ERR)
{
        return error_set(err, -EBUSY,
                         MSG(SERVER_USES_EXPORTS_ANOTHER_WAY,
                             "server %s uses or exports %s in another way; see `targetcli ls` there"),
                         s->portal.host, full);
}

/* Exports a volume as a new LUN. `old` is an existing backstore that has no LUN yet, or NULL. */
static int create_lun(Server *s, const Table *t, const Backstore *old, const char *full, char **ret_said, STORAGED_ERR)
{
        ZfsWord name = zfs_word("%s", old ? old->name : full), device = zfs_word("%s/%s", s->base, full);
        int lun = table_pick_lun(t, (unsigned) time(NULL) + target_hash(s->target, full));

        for (char *slash; (slash = strchr(name.text, '/'));)
                *slash = '-';
        VEC_EACH (b, t)
                if (b == old ? b->is_foreign : str_eq(b->name, name.text))
                        return refuse_claimed(s, name.text, err);
        if (lun < 0)
                return error_set(err, lun, MSG(TARGET_NO_FREE_LUN, "target %s has no free LUN"), s->target->name);
        return SCRIPT(s, ret_said, err, WAIT_FOR_DEVICE TARGETCLI, device.text, full,
                      old ? "" : ZFS_WORD("/backstores/block create name=%s dev=%s", name.text, device.text),
                      ZFS_WORD("/backstores/block/%s set attribute emulate_tpu=1", name.text),
                      ZFS_WORD("/iscsi/%s/tpg%u/luns create /backstores/block/%s lun=%d add_mapped_luns=true",
                               s->target->name, s->group, name.text, lun));
}

int server_add_lun(Server *s, const char *name, char ret_wwid[static LIO_WWID_MAX], STORAGED_ERR)
{
        AUTO(table_deinit) Table t = { 0 };
        AUTO(freep) char *said = NULL;
        ZfsWord full = zfs_word("%s/%s", s->zfs.dataset, name);
        const Backstore *b;

        TRY(server_read_table(s, &t, err));
        b = table_find(&t, s->base, full.text);
        if (!b || b->lun < 0) {
                TRY(create_lun(s, &t, b, full.text, &said, err));
                TRY(server_read_table(s, &t, err));
                b = table_find(&t, s->base, full.text);
                if (!b || b->lun < 0 || !is_saved(said))
                        return fail_change(s, full.text, said, err);
        }
        if (!b->wwid[0])
                return refuse_claimed(s, full.text, err);
        memcpy(ret_wwid, b->wwid, LIO_WWID_MAX);
        return b->lun;
}

int server_remove_lun(Server *s, const Backstore *b, const char *full, STORAGED_ERR)
{
        AUTO(table_deinit) Table t = { 0 };
        AUTO(freep) char *said = NULL;

        TRY(SCRIPT(s, &said, err, TARGETCLI, ZFS_WORD("/backstores/block delete %s", b->name)));
        TRY(server_read_table(s, &t, err));
        if (table_find(&t, s->base, full) || !is_saved(said))
                return fail_change(s, full, said, err);
        return 0;
}

/*
 * Checks that nothing else on the server uses the volume. We test that by opening its device exclusively, but only if
 * LIO has no backstore for the volume, because a block backstore itself holds the device exclusively.
 */
int server_check_ours(Server *s, const Backstore *b, const char *full, STORAGED_ERR)
{
        AUTO(freep) char *said = NULL;

        if (b)
                return b->is_foreign || !b->wwid[0] || !zfs_name_is_valid(b->name, "") ? refuse_claimed(s, full, err)
                                                                                       : 0;
        TRY(SCRIPT(s, &said, err, CLAIM, ZFS_WORD("%s/%s", s->base, full)));
        return said[0] ? refuse_claimed(s, full, err) : 0;
}
