/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Storage type cifs: a share of an SMB server, which all nodes mount with the kernel's client. */
#include "base/alloc.h"
#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "cifs/share.h"
#include "common-file/netstore.h"

#define SOFT_TEXT "the mount is soft, so guests get I/O errors if the server is away for more than a few seconds"

typedef struct Cifs {
        NetStore store; /* must be first */
        Share share;
} Cifs;

typedef struct CifsPlan {
        MountPlan plan;
        const char *options;
} CifsPlan;

static int run_mount(const MountPlan *plan, const char *path, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (access("/sbin/mount.cifs", X_OK) < 0)
                return error_set(
                        err, -ENOPKG,
                        MSG(SBIN_MOUNT_CIFS_MISSING, "/sbin/mount.cifs is missing: install the package cifs-utils"));
        if (mount_with_libmount(path, plan, "cifs", ((const CifsPlan *) plan)->options, &why) < 0)
                return share_explain_mount(why.text, err);
        return 0;
}

static int cifs_mount(FileStore *fs, const char *path, STORAGED_ERR)
{
        const Cifs *c = (Cifs *) fs;
        CifsPlan p = { .plan = { .source = c->store.source, .has_helper = true, .mount = run_mount } };
        AUTO(closep) int credentials = -EBADF;
        AUTO(freep) char *options = NULL;

        TRY(share_check(&c->share, err));
        TRY(share_open_credentials(&c->share, &credentials, err));
        p.options = options = share_mount_options(&c->share, filestore_get_disk_dir(fs) != NULL, credentials);
        if (!options)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return mount_make(path, &p.plan, fs->is_creating_base, err);
}

static int cifs_ping(NetStore *n, uint64_t deadline_ms, STORAGED_ERR)
{
        return share_ping(&((Cifs *) n)->share, deadline_ms, err);
}

static bool cifs_is_ours(NetStore *n, const MountInfo *m)
{
        return share_is_mounted_as(&((Cifs *) n)->share, m);
}

/*
 * Returns true if the error means that the mounted directory was replaced, or that the kernel logs in with an old
 * password. A soft mount reports the latter as "Host is down".
 */
static bool cifs_is_stale(NetStore *n, int code)
{
        (void) n;
        return code == -ESTALE || code == -ENOENT || code == -EREMCHG || code == -EACCES || code == -EKEYEXPIRED ||
               code == -EHOSTDOWN;
}

static bool has_soft_disks(const FileStore *fs, const char *options)
{
        return filestore_get_disk_dir(fs) && !share_find_option(options, "hard");
}

static int cifs_health(FileStore *fs, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        static const struct storaged_finding soft = {
                sizeof(soft), "SOFT_MOUNT", "warning", SOFT_TEXT,
                "unmount it on each node while no guest uses it; storaged mounts it hard, unless its options say soft"
        };
        const char *options = ((NetStore *) fs)->mount.options, *missing = share_find_missing_option(options);
        char summary[128];
        const struct storaged_finding unfit = {
                sizeof(unfit), "SMB_OPTION_MISSING", "error", summary,
                MSG(UNMOUNT_STORAGED_MOUNTS_OPTION,
                    "unmount it, and storaged mounts it with that option; or add it in /etc/fstab")
        };
        int r = has_soft_disks(fs, options) ? fn(userdata, &soft) : 0;

        (void) err;
        (void) snprintf(summary, sizeof(summary),
                        MSG(GUESTS_CANNOT_WRITE_DISKS, "guests can't write to their disks, because the mount lacks %s"),
                        missing ?: "");
        return r == 0 && missing && filestore_get_disk_dir(fs) ? fn(userdata, &unfit) : r;
}

static bool cifs_has_password(NetStore *n)
{
        return access(((Cifs *) n)->share.password_file, F_OK) == 0;
}

static const NetStoreKind cifs_kind = {
        .files.type = "cifs",
        .files.is_count_per_extension = true,
        .files.has_no_subvol = true,
        .files.loses_open_targets = true,
        .files.if_denied = "; let the storage's user write to the share, or add the option 'ro' if it is read-only",
        .files.reach = netstore_reach,
        .files.health = cifs_health,
        .identity = "smb-share",
        .ping = cifs_ping,
        .is_ours = cifs_is_ours,
        .is_stale = cifs_is_stale,
        .has_password = cifs_has_password,
        .if_failing = "see `dmesg` and the server's log",
        .mount = cifs_mount,
};

static int cifs_check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        AUTO(share_deinit) Share s = { 0 };

        TRY(share_init(&s, host, config, err));
        TRY(share_check(&s, err));
        return filestore_check_config(config, err);
}

static void cifs_stop(void *self)
{
        Cifs *c = self;

        netstore_deinit(&c->store);
        share_deinit(&c->share);
        free(c);
}
DEFINE_CLEANUP(Cifs *, cifs_stop)

static int cifs_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                      STORAGED_ERR)
{
        AUTO(cifs_stopp) Cifs *c = xcalloc(1, sizeof(*c));

        TRY(share_init(&c->share, host, config, err));
        TRY(filestore_init(&c->store.files, &cifs_kind.files, host, config, err));
        c->store.source = share_source(&c->share);
        if (!c->store.source)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        *ret_self = TAKE(c);
        return 0;
}

static int cifs_try(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                    struct storaged_identity *ret_identity, STORAGED_ERR)
{
        const Cifs *c = self;

        if (has_soft_disks(&c->store.files, c->share.options))
                (void) snprintf(ret->warning, sizeof(ret->warning), SOFT_TEXT ": add 'hard' to its options");
        return netstore_try(self, spec, ret, ret_identity, err);
}

/* --- listing the shares of a server */

static int list_shares(const Share *s, int credentials, storaged_scan_fn fn, void *userdata, STORAGED_ERR)
{
        const char *const argv[] = {
                "smbclient", "--debuglevel=0", "--grepable",
                "--list",    s->server.name,   credentials < 0 ? "--user=%" : "--authentication-file=/proc/self/fd/0",
                NULL
        };
        struct storaged_proc_result result = { 0 };
        TRY(netstore_run_scan(&s->server, argv, credentials < 0 ? -1 : credentials, "smbclient", &result, err));
        AUTO(freep) char *out = result.out;
        const char *reason = strstr(out ?: "", "NT_STATUS_") ?: result.last_error;

        if (result.status == 0)
                return share_parse_list(out, fn, userdata);
        return error_set(err, -EIO,
                         MSG(SMB_SERVER_NOT_LIST_SHARES,
                             "SMB server '%s' does not list its shares (%.*s): check username, password and domain"),
                         s->server.name, (int) strcspn(reason, ")\n"), reason);
}

static int cifs_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                     void *userdata, STORAGED_ERR)
{
        AUTO(share_deinit) Share s = { 0 };
        AUTO(closep) int credentials = -EBADF;

        TRY(share_init(&s, host, args, err));
        TRY(share_open_credentials(&s, &credentials, err));
        if (s.password_file[0] && credentials < 0)
                return error_set_param(
                        err, -EINVAL, "password",
                        MSG(PASSWORD_MUST_NOT_PART_URL, "a password must not be part of a URL: send it with POST"));
        TRY(share_ping(&s, wait_now_ms() + WAIT_SILENCE_MS, err));
        return list_shares(&s, credentials, fn, userdata, err);
}

/* --- the properties and operations that the plugin declares */

#define FIXED STORAGED_PROPERTY_FIXED
#define MOUNT STORAGED_PROPERTY_MOUNT
#define REQUIRED STORAGED_PROPERTY_REQUIRED
#define SECRET STORAGED_PROPERTY_SECRET
#define STRING STORAGED_PROPERTY_STRING

static const struct storaged_property scan_params[] = {
        { "server", STRING, REQUIRED, "storage-server", .description = "Name or address of the SMB server." },
        { "username", STRING, .description = "Name of the user on the server." },
        { "password", STRING, SECRET, .description = "Password of that user." },
        { "domain", STRING, .description = "Domain or workgroup of that user." },
        { 0 },
};

static const char *const scan_columns[] = { "share", "description", NULL };

static const struct storaged_scan scan_schema = { scan_params, scan_columns, .key_padding = 1 };

static const struct storaged_property properties[] = {
        { .name = "path", .flags = FIXED | REQUIRED },
        { .name = "server", .flags = FIXED | REQUIRED },
        { .name = "share", .flags = FIXED | REQUIRED },
        { .name = "snapshot-as-volume-chain", .flags = FIXED },
        { .name = "content-dirs" },
        { .name = "domain", .flags = MOUNT },
        { .name = "options", .flags = MOUNT },
        { .name = "password", .flags = SECRET },
        { .name = "smbversion", .flags = MOUNT },
        { .name = "subdir", .flags = MOUNT },
        { .name = "username", .flags = MOUNT },
        NETSTORE_PROPERTIES,
        { 0 },
};

static const struct storaged_field form[] = {
        { .property = "server" },
        { .property = "username" },
        { .property = "password" },
        { .property = "domain" },
        { .property = "share",
          .scan = "cifs",
          .column = "share",
          .params = "server=server username=username password=password domain=domain" },
        { .property = "storage" },
        { .property = "content" },
        { .property = "options" },
        { .property = "nodes" },
        { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        .flags = STORAGED_TRAIT_CONTENT_DIRS | STORAGED_TRAIT_LOOSE_FILES | STORAGED_TRAIT_MOUNTED |
                 STORAGED_TRAIT_SECTOR_SIZES | STORAGED_TRAIT_HOST_STREAMS,
        .location = "{path}",
        .source = "share subdir server",
        .revoke_remedy = "deny all addresses of that node access to the share on the server",
};

static struct storaged_plugin cifs_plugin = {
        .name = "cifs",
        .version = "1.0",
        .summary = "A share of an SMB/CIFS server",
        .contents = STORAGED_CONTENT_ANY,
        .properties = properties,
        .form = form,
        .traits = &traits,
        .scan_schema = &scan_schema,

        .check_config = cifs_check_config,
        .scan = cifs_scan,
        .start = cifs_start,
        .stop = cifs_stop,
        .try_storage = cifs_try,
        NETSTORE_MEMBERS,
        /* mount.cifs fails without CAP_DAC_READ_SEARCH. */
        .capabilities =
                "CAP_CHOWN CAP_DAC_OVERRIDE CAP_DAC_READ_SEARCH CAP_FOWNER CAP_SYS_ADMIN" FILESTORE_CAPABILITIES,
};

STORAGED_REGISTER(cifs_plugin)
