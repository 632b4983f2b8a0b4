/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "nvme/controller.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/proc.h"
#include "base/try.h"
#include "common-san/luns.h"
#include "common/sysfs.h"
#include "common/text.h"
#include "nvme/probe.h"
#include "nvme/secrets.h"
#include "wire/wwid.h"

#define FABRICS "/dev/nvme-fabrics"
#define VALUE_MAX 256
#define FAST_IO_FAIL_S "120"

typedef struct Walk {
        const Target *target;
        Sessions *sessions;
        Disks *disks;
} Walk;

/* Reads a controller's sysfs attribute into `buf`, and returns `buf`. */
static const char *get(const Target *t, const Session *s, const char *attribute, char buf[static VALUE_MAX])
{
        char path[128];

        (void) snprintf(path, sizeof(path), "class/nvme/%s/%s", s->name, attribute);
        (void) sysfs_text(t->sys, path, buf, VALUE_MAX);
        return buf;
}

/*
 * Builds the path of the file that records a controller as ours. The path includes the controller's inode, because the
 * kernel reuses names but not inodes.
 */
static int make_owner_path(const Target *t, const char *name, char ret[static PATH_MAX])
{
        struct stat st;

        (void) snprintf(ret, PATH_MAX, "class/nvme/%s", name);
        if (fstatat(t->sys, ret, &st, 0) < 0)
                return -errno;
        (void) snprintf(ret, PATH_MAX, "%s/%s.%ju", t->run_dir, name, (uintmax_t) st.st_ino);
        return 0;
}

static int on_controller(void *userdata, int dir, const char *name, uint64_t inode)
{
        char value[VALUE_MAX], address[64], path[PATH_MAX];
        const Walk *w = userdata;
        const Target *t = w->target;
        unsigned port = NVME_PORT;
        Session s = { .is_new = session_entry_is_new(t, dir, name) };

        (void) inode;
        (void) snprintf(s.name, sizeof(s.name), "%.31s", name);
        if (!str_eq(get(t, &s, "subsysnqn", value), t->name) || !str_eq(get(t, &s, "transport", value), "tcp"))
                return 0;
        if (sscanf(get(t, &s, "address", value), "traddr=%63[^,],trsvcid=%u", address, &port) < 1 ||
            portal_parse(address, port, &s.portal) < 0)
                return 0;
        s.is_live = str_eq(get(t, &s, "state", value), "live");
        s.is_ours = make_owner_path(t, s.name, path) == 0 && access(path, F_OK) == 0;
        VEC_APPEND(w->sessions, s);
        return 0;
}

int controller_list(const Target *t, Sessions *ret)
{
        return sysfs_each(t->sys, "class/nvme", on_controller, &(Walk) { t, .sessions = ret });
}

/* Adds a namespace's disk. With the kernel's multipath, nvme0c1n2 is a hidden path of the disk nvme0n2. */
static int on_namespace(void *userdata, int dir, const char *name, uint64_t inode)
{
        const Walk *w = userdata;
        unsigned subsystem, number;
        const char *prefix = w->target->transport->volume_prefix;
        char text[64], wwid[WWID_SIZE - 8] = "";
        Disk d = { 0 };

        (void) inode;
        if (sscanf(name, "nvme%uc%*un%u", &subsystem, &number) != 2 &&
            sscanf(name, "nvme%un%u", &subsystem, &number) != 2)
                return 0;
        (void) snprintf(text, sizeof(text), "%.40s/wwid", name);
        (void) sysfs_text(dir, text, wwid, sizeof(wwid));
        if (wwid_is_valid(wwid))
                (void) snprintf(d.volname, sizeof(d.volname), "%.8s%s", prefix ? prefix : "", wwid);
        (void) snprintf(d.link, sizeof(d.link), "/dev/disk/by-id/nvme-%s", d.volname[0] ? wwid : "");
        (void) snprintf(text, sizeof(text), "nvme%un%u", subsystem, number);
        luns_add_disk(w->target, text, &d, w->disks);
        return 0;
}

int controller_list_disks(const Target *t, const Session *s, Disks *ret)
{
        char path[64];

        (void) snprintf(path, sizeof(path), "class/nvme/%s", s->name);
        return sysfs_each(t->sys, path, on_namespace, &(Walk) { t, .disks = ret });
}

static int open_fabrics(STORAGED_ERR)
{
        const ProcSpec modprobe = { (const char *const[]) { "modprobe", "nvme_tcp", NULL }, -1, -1,
                                    .deadline_ms = 30000 };
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        int fd;

        if (access("/sys/module/nvme_tcp", F_OK) < 0)
                (void) proc_run(&modprobe, &result, err);
        fd = open(FABRICS, O_RDWR | O_CLOEXEC);
        return fd < 0 ? error_set(err, -ENOPKG, "can't open " FABRICS ": %m; load the module nvme_tcp") : fd;
}

static int record_as_ours(const Target *t, int fabrics, STORAGED_ERR)
{
        char text[128] = "", path[PATH_MAX];
        unsigned instance;
        int r;

        if (read(fabrics, text, sizeof(text) - 1) < 0 || sscanf(text, "instance=%u", &instance) != 1)
                return error_set(err, -EIO,
                                 MSG(KERNEL_NOT_NAME_NEW_CONTROLLER, "the kernel did not name the new controller"));
        (void) snprintf(text, sizeof(text), "nvme%u", instance);
        for (size_t i = 0; i < N_SECRETS; i++) { /* hide the secrets, which sysfs shows to everyone */
                (void) snprintf(path, sizeof(path), "class/nvme/%s/%s", text, secret_options[i]);
                if (fchmodat(t->sys, path, 0600, 0) < 0)
                        break; /* the controller has no such attribute */
        }
        r = make_owner_path(t, text, path);
        if (r == 0)
                r = text_write(path, "");
        return r < 0 ? error_set(err, r, MSG(CANNOT_RECORD_CONTROLLER, "can't record controller %s: %s"), text,
                                 strerror(-r))
                     : 0;
}

/* Returns true if the kernel supports DH-HMAC-CHAP. Before any write, /dev/nvme-fabrics lists the known options. */
static bool can_authenticate(void)
{
        char options[2048];

        return sysfs_text(AT_FDCWD, FABRICS, options, sizeof(options)) > 0 && strstr(options, secret_options[0]) &&
               (access("/sys/module/nvme_auth", F_OK) == 0 || access("/sys/module/nvme_common", F_OK) == 0);
}

/* Asks the kernel to create a controller. Returns the open /dev/nvme-fabrics, and the kernel's answer in *ret_errno. */
static int ask_kernel(const Target *t, const Offer *o, const char *more, int *ret_errno, STORAGED_ERR)
{
        AUTO(strbuf_deinit) StrBuf options = STRBUF_INIT;
        AUTO(closep) int fd = -EBADF;
        char nqn[TARGET_NAME_MAX], id[TARGET_NAME_MAX];
        Secrets secrets;

        TRY(probe_get_host_nqn(t->host, nqn, err));
        TRY(probe_get_host_id(t->host, id, err));
        TRY(secrets_read(t, &secrets, err));
        fd = TRY(open_fabrics(err));
        if (secrets.texts[SECRET_HOST][0] && !can_authenticate())
                return error_set(err, -ENOPKG,
                                 MSG(KERNEL_NODE_LACKS_DH_HMAC_CHAP,
                                     "the kernel of node '%s' lacks DH-HMAC-CHAP: install a newer one"),
                                 t->host->node);
        strbuf_addf(&options, "transport=tcp,nqn=%s,traddr=%s,trsvcid=%u,hostnqn=%s,hostid=%s,%s", o->target,
                    o->portal.host, o->portal.port, nqn, id, more);
        for (size_t i = 0; i < N_SECRETS; i++)
                if (secrets.texts[i][0])
                        strbuf_addf(&options, ",%s=%s", secret_options[i], secrets.texts[i]);
        if (strbuf_error(&options) < 0)
                return error_oom(err);
        *ret_errno = write(fd, options.data, options.len) < 0 ? errno : 0;
        return TAKE_FD(fd);
}

/*
 * Tests the secrets through the kernel, because our own NVMe client does not implement DH-HMAC-CHAP. We tell the kernel
 * to expect a discovery controller, so it authenticates and then gives up with EINVAL. The test therefore creates no
 * disk, and leaves nothing behind if it is killed.
 */
static int try_secrets(const Target *t, const Offer *o, const char *nqn, STORAGED_ERR)
{
        int answer = 0;
        AUTO(closep) int fd = ask_kernel(t, o, "discovery", &answer, err);

        if (fd < 0)
                return fd;
        if (answer == EINVAL)
                return 0;
        if (answer == EKEYREJECTED || answer == ECONNREFUSED || answer == EIO)
                return error_set(err, -EKEYREJECTED,
                                 MSG(LOGIN_REFUSED_DH_HMAC_CHAP_FAILED,
                                     "login refused: DH-HMAC-CHAP failed; compare the "
                                     "secrets with those of the host %s on the array"),
                                 nqn);
        return error_set(
                err, -EIO,
                MSG(TARGET_ACCEPTS_NODE, "the target accepts this node, but the kernel can't connect (%s); see dmesg"),
                strerror(answer));
}

int controller_try(const Target *t, const Offer *o, STORAGED_ERR)
{
        char nqn[TARGET_NAME_MAX];
        Secrets secrets;
        bool wants_authentication;

        TRY(secrets_read(t, &secrets, err));
        TRY(probe_get_host_nqn(t->host, nqn, err));
        wants_authentication = TRY(probe_login(t, o, err)) > 0;
        /* Refuse a target that skips mutual authentication, as the kernel would connect to it anyway. */
        if (!wants_authentication && secrets.texts[SECRET_TARGET][0])
                return error_set(
                        err, -EPROTO,
                        MSG(TARGET_NOT_PROVE_IDENTITY,
                            "the target did not prove its identity: give the host %s both secrets on the array"),
                        nqn);
        if (!wants_authentication)
                return 0;
        if (!secrets.texts[SECRET_HOST][0])
                return error_set(err, -EKEYREJECTED,
                                 MSG(LOGIN_REFUSED_SET_DHCHAP_SECRET,
                                     "login refused: set 'dhchap-secret' to the secret of the host %s"),
                                 nqn);
        return try_secrets(t, o, nqn, err);
}

/*
 * Creates a controller that keeps reconnecting when it is lost. If all controllers are lost, I/O fails after
 * `fast-io-fail-tmo`, where -1 means never.
 */
static int create(const Target *t, const Offer *o, const char *more, STORAGED_ERR)
{
        const char *limit = target_get(t, "fast-io-fail-tmo");
        AUTO(closep) int fd = -EBADF;
        char options[128];
        int answer = 0;

        TRY(controller_try(t, o, err));
        (void) snprintf(options, sizeof(options), "ctrl_loss_tmo=-1,reconnect_delay=5,fast_io_fail_tmo=%.20s%s",
                        limit ? limit : FAST_IO_FAIL_S, more);
        fd = TRY(ask_kernel(t, o, options, &answer, err));
        if (answer == EALREADY)
                return 0;
        if (answer != 0)
                return error_set(err, -EIO,
                                 MSG(TARGET_ACCEPTS_NODE,
                                     "the target accepts this node, but the kernel can't connect (%s); see dmesg"),
                                 strerror(answer));
        return record_as_ours(t, fd, err);
}

int controller_create(const Target *t, const Offer *o, STORAGED_ERR)
{
        return create(t, o, "", err);
}

static bool lacks_secrets(const Target *t, const Session *s, const Secrets *secrets)
{
        char value[VALUE_MAX];

        for (size_t i = 0; i < N_SECRETS; i++)
                if (secrets->texts[i][0] && !str_eq(get(t, s, secret_options[i], value), secrets->texts[i]))
                        return true;
        return false;
}

static bool has_disks_of(const Target *t, const Session *s, const Session *other)
{
        AUTO(disks_deinit) Disks own = { 0 }, wanted = { 0 };
        size_t n = 0;

        if (controller_list_disks(t, s, &own) < 0 || controller_list_disks(t, other, &wanted) < 0)
                return false;
        VEC_EACH (a, &wanted)
                VEC_EACH (b, &own)
                        n += str_eq(a->block, b->block);
        return n == wanted.n;
}

/*
 * Replaces a controller that has outdated secrets. The new controller is created first, and a later call deletes the
 * old one.
 *
 * This must happen before the old controller has to reconnect. The kernel deletes a controller whose login is refused,
 * and deletes a disk together with its last controller.
 *
 * Two alternatives don't work. delayed_removal_secs would keep the disk, but also lets its I/O wait without a limit.
 * The kernel can give an existing controller new secrets, but deadlocks if the connection fails meanwhile.
 */
void controller_update(const Target *t, const Session *any, const Offer *o)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        const Session *old = NULL, *new = NULL;
        Secrets secrets;

        (void) any;
        if (secrets_read(t, &secrets, NULL) < 0 || controller_list(t, &sessions) < 0)
                return;
        VEC_EACH (s, &sessions)
                if (s->is_ours && str_eq(s->portal.text, o->portal.text))
                        *(lacks_secrets(t, s, &secrets) ? &old : &new) = s;
        if (old && !new)
                (void) create(t, o, ",duplicate_connect", NULL);
        else if (old && new->is_live && has_disks_of(t, new, old))
                (void) controller_delete(t, old, NULL);
}

int controller_health(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        static const struct storaged_finding old = {
                sizeof(old), "NVME_OLD_SECRET", "warning",
                MSG(CONTROLLER_STILL_OLD_SECRET,
                    "a controller still has the old secret, and may be refused after an outage"),
                MSG(IF_LASTS_MORE_THAN_MINUTE_COMPARE, "if this lasts for more than a minute, compare the secrets with "
                                                       "those on the array, and see dmesg")
        };
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        Secrets secrets;
        int r;

        TRY(secrets_read(self, &secrets, err));
        r = target_list_sessions(self, &sessions, err);
        VEC_EACH (s, &sessions)
                if (s->is_ours && lacks_secrets(self, s, &secrets))
                        return fn(userdata, &old);
        return r;
}

int controller_delete(const Target *t, const Session *s, STORAGED_ERR)
{
        AUTO(closep) int fd = -EBADF;
        char path[128];

        (void) snprintf(path, sizeof(path), "class/nvme/%s/delete_controller", s->name);
        fd = openat(t->sys, path, O_WRONLY | O_CLOEXEC);
        return fd < 0 || write(fd, "1", 1) < 0
                       ? error_set(err, -errno, MSG(CANNOT_DELETE, "can't delete %s: %m"), s->name)
                       : 0;
}
