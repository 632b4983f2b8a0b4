/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fences nodes from an NFS export. NFS has no request to exclude a client, so we run the "export hook", a script that
 * changes the export on the server (docs/howto/fence.md).
 */
#include "nfs/nfs-fencing.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sysexits.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/shell.h"
#include "base/try.h"
#include "common-file/layout.h"
#include "nfs/nfs-login.h"
#include "nfs/nfs-mount.h"

#define HOOKS "/etc/storaged/export-hooks"
#define HOOK_MS 60000
#define HOOK_USAGE 2 /* the hook's exit status for unknown arguments */
/* What "list-verbs" gets in place of a node. The address is reserved for examples (RFC 5737). */
#define NO_NODE "none"
#define NO_ADDRESS "192.0.2.1"
#define TRIAL "create a directory on the export"

const struct storaged_action nfs_fencing_actions[] = {
        FENCING_ACTIONS,
        { "fence-installer", "Return the program that sets up fencing on the server.", STORAGED_ACTION_STORAGE,
          nfs_installer_params },
        FENCING_ACTION("fence-renew-key", "Have the server add a new key to the login for fencing."),
        FENCING_ACTION("fence-revoke-keys", "Have the server remove the older keys of that login."),
        FENCING_ACTION("fence-probe", "Check that the export hook could fence a node."),
        FENCING_ACTION("fence-unlock", "Release the file locks of a fenced node."),
        { 0 },
};

/* How this node runs the export hook: as a program of its own, or on the server through the storage's login. */
typedef struct HookProgram {
        char *path; /* NULL: through the login */
        NfsLogin login;
} HookProgram;

static void hook_program_deinit(HookProgram *program)
{
        free(program->path);
        nfs_login_deinit(&program->login);
}

static const char *get_name(const HookProgram *program)
{
        return program->path ?: program->login.name;
}

/* Returns 1 if this node has a hook with that name, or 0. */
static int find_file(const FencingCall *f, const char *name, HookProgram *ret, STORAGED_ERR)
{
        AUTO(freep) char *path = xasprintf("%s" HOOKS "/%s", f->host->root, name);
        struct stat st;

        if (stat(path, &st) < 0)
                return 0;
        if (st.st_uid != geteuid() || (st.st_mode & (S_IWGRP | S_IWOTH)) || !(st.st_mode & S_IXUSR))
                return error_set(err, -EPERM,
                                 MSG(EXPORT_HOOK_MUST_EXECUTABLE,
                                     "the export hook %s must be executable, and writable only by root"),
                                 path);
        ret->path = TAKE(path);
        return 1;
}

/* What is meant for this storage comes before the default. */
static int find_hook(const FencingCall *f, const char *storage, HookProgram *ret, STORAGED_ERR)
{
        if (TRY(find_file(f, storage, ret, err)) > 0)
                return 0;
        if (TRY(nfs_login_open(f->host, storage, &ret->login, err)) > 0)
                return 0;
        if (TRY(find_file(f, "default", ret, err)) > 0)
                return 0;
        return error_set(err, -EOPNOTSUPP,
                         MSG(NODE_HAS_NO_EXPORT_HOOK,
                             "node '%s' has no export hook: run `pvesm fencing prepare %s`, or install one in " HOOKS),
                         f->host->node, storage);
}

/* `arguments` ends with NULL. ssh passes one line to the server, which splits it again. */
static void build_command(const HookProgram *program, const char *const *arguments, StrList *ret)
{
        AUTO(strbuf_deinit) StrBuf line = STRBUF_INIT;

        if (program->path) {
                strlist_append(ret, program->path);
                for (const char *const *word = arguments; *word; word++)
                        strlist_append(ret, *word);
                return;
        }
        VEC_EACH (word, &program->login.argv)
                strlist_append(ret, *word);
        for (const char *const *word = arguments; *word; word++)
                shell_add_word(&line, word == arguments ? "" : " ", *word);
        alloc_check(strbuf_error(&line) == 0);
        strlist_append(ret, line.data);
}

enum {
        HOOK_E_USAGE = 1, /* the hook does not know the verb, or does not accept the directories as arguments */
};

typedef struct Hook {
        const HookProgram *program;
        const char *node, *addresses; /* of the node in question */
} Hook;

/*
 * Runs the export hook, and copies the first line of its output to `ret_line`. `dirs` has two further arguments, or is
 * NULL. Only with `dirs`, or for "list-verbs", can the result be HOOK_E_USAGE.
 */
static int run_hook(const Link *l, const FencingCall *f, const Hook *hook, const char *verb, char *const *dirs,
                    char ret_line[static 256], STORAGED_ERR)
{
        const char *arguments[] = { verb,
                                    hook->node,
                                    hook->addresses,
                                    l->export_path,
                                    l->server->remote.name,
                                    dirs ? dirs[0] : NULL,
                                    dirs ? dirs[1] : NULL,
                                    NULL };
        AUTO(strlist_deinit) StrList argv = STRLIST_INIT;

        build_command(hook->program, arguments, &argv);

        struct storaged_proc proc = { sizeof(proc), (const char *const *) argv.items, .stdin_fd = -1, .stdout_fd = -1,
                                      .deadline_ms = HOOK_MS };
        struct storaged_proc_result result = { .size = sizeof(result) };
        TRY(f->host->proc_run(f->host->handle, &proc, &result, err));
        AUTO(freep) char *out = result.out;

        if (result.timed_out)
                return error_set(err, -EIO, MSG(NOT_FINISH, "%s %s did not finish within %d s"),
                                 get_name(hook->program), verb, HOOK_MS / 1000);
        if (result.status == EX_TEMPFAIL && str_eq(verb, "expire-client"))
                return error_set(err, -EAGAIN, "%s", result.last_error);
        if ((dirs || str_eq(verb, "list-verbs")) && result.status == HOOK_USAGE)
                return HOOK_E_USAGE;
        if (result.status != 0)
                return error_set(err, -EIO, "%s %s failed with status %d: %s", get_name(hook->program), verb,
                                 result.status, result.last_error);
        (void) str_show(out ? out : "", out ? strcspn(out, "\n") : 0, ret_line, 256);
        return 0;
}

/*
 * Lets the hook check the export and the directories for disks, which may be exports of their own. An older hook that
 * refuses the directories is asked again without them. `verb` is "check-export" or "probe-export".
 */
static int check_export(const Link *l, const FileStore *fs, const FencingCall *f, const Hook *hook, const char *verb,
                        char ret_line[static 256], STORAGED_ERR)
{
        AUTO(freep) char *images = NULL, *rootdirs = NULL;
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        /* Prefix each directory with "./", so that the script can't mistake it for an option. */
        images = xasprintf("./%s", layout_dir(fs, STORAGED_CONTENT_IMAGES));
        rootdirs = xasprintf("./%s", layout_dir(fs, STORAGED_CONTENT_ROOTDIR));
        if (str_eq(images, "./images") && str_eq(rootdirs, "./private"))
                return run_hook(l, f, hook, verb, NULL, ret_line, err);
        r = run_hook(l, f, hook, verb, (char *[]) { images, rootdirs }, ret_line, &why);
        if (r == HOOK_E_USAGE)
                return run_hook(l, f, hook, verb, NULL, ret_line, err);
        return r < 0 ? error_set(err, r, "%s", why.text) : 0;
}

static int begin_mkdir(struct nfs_context *nfs, const LinkArgs *args, nfs_cb cb, void *userdata)
{
        return nfs_mkdir_async(nfs, args->path, cb, userdata);
}

static int begin_rmdir(struct nfs_context *nfs, const LinkArgs *args, nfs_cb cb, void *userdata)
{
        return nfs_rmdir_async(nfs, args->path, cb, userdata);
}

static bool can_read(Link *l)
{
        char root[] = "/";
        LinkStat st = { .path = root };

        return link_stat_many(l, &st, 1) >= 0 && st.status >= 0;
}

typedef struct Access {
        enum { ACCESS_NONE, ACCESS_MOUNT, ACCESS_READ, ACCESS_WRITE } level;
        int refusal; /* the error with which the write was refused */
} Access;

static bool is_refusal(int code)
{
        return code == -EACCES || code == -EPERM || code == -EROFS;
}

static int try_with_libnfs(Link *l, Access *ret, STORAGED_ERR)
{
        char path[48];
        const LinkArgs args = { .path = path };
        int r = link_open(l, err);

        /* Treat -ENOENT as refused access, too, because NFSv4 hides the exports that a client may not use. */
        if (r < 0)
                return r == -EACCES || r == -EPERM || r == -ENOENT ? 0 : r;
        (void) snprintf(path, sizeof(path), "/.storaged-trial-%08x", arc4random());
        r = link_call(l, begin_mkdir, &args, NULL, NULL);
        if (is_refusal(r)) {
                *ret = (Access) { can_read(l) ? ACCESS_READ : ACCESS_MOUNT, r };
                return 0;
        }
        if (r >= 0)
                r = link_call(l, begin_rmdir, &args, NULL, NULL);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CREATE_REMOVE, "can't create and remove %s%s: %s"), l->export_path,
                                 path, strerror(-r));
        ret->level = ACCESS_WRITE;
        return 0;
}

static int try_with_libnfs_as(const Link *l, const struct passwd *user, Access *ret, STORAGED_ERR)
{
        AUTO(link_deinit) Link second = LINK_INIT(l->server, l->export_path);

        second.uid = user->pw_uid;
        second.gid = user->pw_gid;
        second.preferred = l->preferred ?: l->version;
        return try_with_libnfs(&second, ret, err);
}

/* Tries to create a directory on a mount. `mount` is a descriptor of the mount's root. */
static int try_on_mount(const Link *l, int mount, Access *ret, STORAGED_ERR)
{
        struct statx x;
        char path[48];
        int r;

        (void) snprintf(path, sizeof(path), "/.storaged-trial-%08x", arc4random());
        r = mkdirat(mount, path + 1, 0700) < 0 ? -errno : 0;
        if (is_refusal(r)) {
                bool is_readable = statx(mount, "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_MODE, &x) == 0;

                *ret = (Access) { is_readable ? ACCESS_READ : ACCESS_MOUNT, r };
                return 0;
        }
        if (r < 0 || unlinkat(mount, path + 1, AT_REMOVEDIR) < 0)
                return error_set(err, -errno, MSG(CANNOT_CREATE_REMOVE, "can't create and remove %s%s: %s"),
                                 l->export_path, path, strerror(errno));
        ret->level = ACCESS_WRITE;
        return 0;
}

static int try_on_mount_as(const Link *l, int mount, const struct passwd *user, Access *ret, STORAGED_ERR)
{
        const gid_t gid = (gid_t) setfsgid(user->pw_gid);
        const uid_t uid = (uid_t) setfsuid(user->pw_uid);
        int r = try_on_mount(l, mount, ret, err);

        (void) setfsuid(uid);
        (void) setfsgid(gid);
        return r;
}

/* Whether libnfs can't talk to the server, as far as its last attempt has shown. */
static bool needs_mount(const Link *l)
{
        return l->server->needs_kernel || (!l->nfs && (l->lacks_v4_0 || l->is_v4_rejected));
}

/*
 * Tries a write as root. If libnfs can't talk to the server, a new mount is used, and *ret_mount gets its descriptor
 * unless the server refuses the mount.
 */
static int try_as_root(Link *l, FileStore *fs, NfsMountFn mount, int *ret_mount, Access *ret, STORAGED_ERR)
{
        int r = l->server->needs_kernel ? 0 : try_with_libnfs(l, ret, err);

        if (!needs_mount(l))
                return r;
        r = filestore_open_trial_mount(fs, mount, err);
        if (r < 0)
                return mount_get_refusal(err->text) < 0 ? 0 : r;
        *ret_mount = r;
        return try_on_mount(l, r, ret, err);
}

/*
 * Tests whether this node can write to the export, first as root and then as QEMU's user, who may have more access
 * under root_squash.
 */
int nfs_fencing_try(Link *l, FileStore *fs, NfsMountFn mount, const FencingCall *f, STORAGED_ERR)
{
        AUTO(closep) int mounted = -EBADF;
        Access root = { 0 }, qemu = { 0 }, best;
        const struct passwd *user;

        TRY(try_as_root(l, fs, mount, &mounted, &root, err));
        user = root.level == ACCESS_WRITE ? NULL : filestore_find_guest_user(f->host->root);
        if (user && user->pw_uid != 0) {
                if (mounted >= 0)
                        TRY(try_on_mount_as(l, mounted, user, &qemu, err));
                else if (!needs_mount(l))
                        TRY(try_with_libnfs_as(l, user, &qemu, err));
        }
        best = qemu.level > root.level ? qemu : root;
        if (best.level == ACCESS_WRITE)
                return fencing_answer(f, false, TRIAL, "%s",
                                      root.level != ACCESS_WRITE ? "accepted from QEMU's user" : "accepted");
        if (best.level == ACCESS_READ)
                return fencing_answer_readable(f, TRIAL, best.refusal);
        if (best.level == ACCESS_MOUNT)
                return fencing_answer(f, true, TRIAL, "%s", strerror(-best.refusal));
        return fencing_answer(f, true, TRIAL, MSG(SERVER_NOT_LET_MOUNT, "the server does not let it mount %s"),
                              l->export_path);
}

/*
 * Has the hook check that it could fence this node. A hook that was written before "probe-export" existed might take
 * that verb for a fence. So the hook is first asked for its verbs, with an address that no node has.
 */
static int probe_export(const Link *l, const FileStore *fs, const FencingCall *f, const HookProgram *program,
                        STORAGED_ERR)
{
        const Hook nobody = { program, NO_NODE, NO_ADDRESS },
                   self = { program, f->host->node, fencing_get(f, "addresses") };
        AUTO(strlist_deinit) StrList verbs = STRLIST_INIT;
        char line[256] = "";

        TRY(run_hook(l, f, &nobody, "list-verbs", NULL, line, err));
        if (strlist_split(&verbs, line, " ") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (!strlist_has(&verbs, "probe-export"))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(EXPORT_HOOK_NO_DRY_RUN,
                                     "the export hook %s has no dry run: copy this release's hook to the server, or "
                                     "add the verbs list-verbs and probe-export to your own"),
                                 get_name(program));
        return check_export(l, fs, f, &self, "probe-export", line, err);
}

int nfs_fencing_act(Link *l, const FileStore *fs, const FencingCall *f, STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList addresses = STRLIST_INIT;
        AUTO(hook_program_deinit) HookProgram program = { 0 };
        const Hook hook = { &program, fencing_get(f, "member"), fencing_get(f, "addresses") };
        char line[256] = "";

        if (str_eq(f->action, "fence-installer"))
                return nfs_login_answer_installer(l, fs->storage, f);
        if (str_eq(f->action, "fence-renew-key"))
                return nfs_login_change_keys(fs->storage, "renew-key", f, err);
        if (str_eq(f->action, "fence-revoke-keys"))
                return nfs_login_change_keys(fs->storage, "revoke-older-keys", f, err);
        TRY(find_hook(f, fs->storage, &program, err));
        TRY(fencing_get_addresses(f, "addresses", &addresses, err));
        /*
         * The hook's dry run must not hold up a fence that is due. A hook may lack it, and of two exports of one
         * directory, neither passes before the other is fenced.
         */
        if (str_eq(f->action, "fence-probe"))
                return *hook.node ? 0 : probe_export(l, fs, f, &program, err);
        if (str_eq(f->action, "unfence"))
                return run_hook(l, f, &hook, "unfence-export", NULL, line, err);
        if (str_eq(f->action, "fence-unlock"))
                return run_hook(l, f, &hook, "expire-client", NULL, line, err);
        if (str_eq(f->action, "fence"))
                TRY(run_hook(l, f, &hook, "fence-export", NULL, line, err));
        TRY(check_export(l, fs, f, &hook, "check-export", line, err));
        if (!line[0])
                return error_set(err, -EIO, MSG(CHECK_EXPORT_PRINTED_NO_PROOF, "%s check-export printed no proof"),
                                 get_name(&program));
        return fencing_answer(f, true, MSG(EXPORT_HOOK, "export hook"), "%s", line);
}
