/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "nvme/controller.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/proc.h"
#include "common-san/luns.h"
#include "common/sysfs.h"
#include "common/text.h"
#include "nvme/probe.h"
#include "wire/wwid.h"

#define FABRICS "/dev/nvme-fabrics"
#define VALUE_MAX 256
/* A lost controller reconnects for ever. When all are lost, I/O fails after two minutes. */
#define TIMEOUTS "ctrl_loss_tmo=-1,reconnect_delay=5,fast_io_fail_tmo=120"

typedef struct Walk {
        const Target *target;
        Sessions *sessions;
        Disks *disks;
} Walk;

/* Returns `buf`. */
static const char *get(const Target *t, const Session *s, const char *attribute, char buf[static VALUE_MAX])
{
        char path[128];

        (void) snprintf(path, sizeof(path), "class/nvme/%s/%s", s->name, attribute);
        (void) sysfs_text(t->sys, path, buf, VALUE_MAX);
        return buf;
}

/* The file that marks a controller as ours. The kernel reuses the names of controllers, but not their inodes. */
static int name_mark(const Target *t, const char *name, char ret[static PATH_MAX])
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
        char value[VALUE_MAX], address[64], mark[PATH_MAX];
        const Walk *w = userdata;
        const Target *t = w->target;
        unsigned port = NVME_PORT;
        Session s = { 0 };

        (void) dir, (void) inode;
        (void) snprintf(s.name, sizeof(s.name), "%.31s", name);
        if (!str_eq(get(t, &s, "subsysnqn", value), t->name) || !str_eq(get(t, &s, "transport", value), "tcp") ||
            sscanf(get(t, &s, "address", value), "traddr=%63[^,],trsvcid=%u", address, &port) < 1 ||
            portal_parse(address, port, &s.portal) < 0)
                return 0;
        s.is_live = str_eq(get(t, &s, "state", value), "live");
        s.is_ours = name_mark(t, s.name, mark) == 0 && access(mark, F_OK) == 0;
        return VEC_PUSH(w->sessions, s);
}

int controller_list(const Target *t, Sessions *ret)
{
        return sysfs_each(t->sys, "class/nvme", on_controller, &(Walk) { t, .sessions = ret });
}

/* With the kernel's multipath, nvme0c1n2 is a hidden path of the disk nvme0n2. */
static int on_namespace(void *userdata, int dir, const char *name, uint64_t inode)
{
        const Walk *w = userdata;
        unsigned subsystem, number;
        char text[64];
        Disk d = { 0 };

        (void) inode;
        if (sscanf(name, "nvme%uc%*un%u", &subsystem, &number) != 2 &&
            sscanf(name, "nvme%un%u", &subsystem, &number) != 2)
                return 0;
        (void) snprintf(text, sizeof(text), "%.40s/wwid", name);
        (void) sysfs_text(dir, text, d.volname, sizeof(d.volname));
        if (!wwid_is_valid(d.volname))
                d.volname[0] = '\0';
        (void) snprintf(d.link, sizeof(d.link), "/dev/disk/by-id/nvme-%s", d.volname);
        (void) snprintf(text, sizeof(text), "nvme%un%u", subsystem, number);
        return luns_add_disk(w->target, text, &d, w->disks);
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

static int mark_as_ours(const Target *t, int fabrics, STORAGED_ERR)
{
        char text[128] = "", mark[PATH_MAX];
        unsigned instance;
        int r;

        if (read(fabrics, text, sizeof(text) - 1) < 0 || sscanf(text, "instance=%u", &instance) != 1)
                return error_set(err, -EIO, "the kernel did not name the new controller");
        (void) snprintf(text, sizeof(text), "nvme%u", instance);
        r = name_mark(t, text, mark) ?: text_write(mark, "");
        return r < 0 ? error_set(err, r, "can't record controller %s: %s", text, strerror(-r)) : 0;
}

int controller_create(const Target *t, const Offer *o, bool has_other_portals, STORAGED_ERR)
{
        AUTO(strbuf_deinit) StrBuf options = STRBUF_INIT;
        AUTO(closep) int fd = -EBADF;
        char nqn[TARGET_NAME_MAX], id[TARGET_NAME_MAX];
        int r = probe_login(t, o, err) ?: probe_get_host_nqn(t->host, nqn, err) ?: probe_get_host_id(t->host, id, err);

        (void) has_other_portals;
        if (r < 0)
                return r;
        fd = open_fabrics(err);
        strbuf_addf(&options, "transport=tcp,nqn=%s,traddr=%s,trsvcid=%u,hostnqn=%s,hostid=%s," TIMEOUTS, o->target,
                    o->portal.host, o->portal.port, nqn, id);
        if (fd < 0 || strbuf_error(&options) < 0)
                return fd < 0 ? fd : error_oom(err);
        if (write(fd, options.data, options.len) >= 0)
                return mark_as_ours(t, fd, err);
        return errno == EALREADY
                       ? 0
                       : error_set(err, -EIO,
                                   "the target accepts this node, but the kernel can't connect (%m); see dmesg");
}

int controller_delete(const Target *t, const Session *s, STORAGED_ERR)
{
        AUTO(closep) int fd = -EBADF;
        char path[128];

        (void) snprintf(path, sizeof(path), "class/nvme/%s/delete_controller", s->name);
        fd = openat(t->sys, path, O_WRONLY | O_CLOEXEC);
        return fd < 0 || write(fd, "1", 1) < 0 ? error_set(err, -errno, "can't delete %s: %m", s->name) : 0;
}
