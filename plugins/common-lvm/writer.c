/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * LVM reads the metadata, and then writes all of it back. The storage's lock can't keep that apart from another node's
 * change: it expires while its node is frozen, and it is released when a worker is given up whose write still waits for
 * a path. So each such command runs under a mark in the cluster directory, which no timer removes.
 *
 * A node creates its mark, and goes on only if it then sees no other. The cluster orders all changes of the directory,
 * so of two nodes at least one sees the other. On the node, a flock() stands for the mark. The kernel holds that until
 * the process's last write has ended, even if it was killed. modules/san/vg-writers.c removes marks that are left over.
 *
 * Both sides of a split may have a writable directory. So the daemon must also confirm, after the mark was created,
 * that the other side can't write (modules/san/vg-majority.c).
 */
#include "common-lvm/writer.h"

#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#ifdef __x86_64__
#include <cpuid.h>
#endif

#include "base/alloc.h"
#include "base/clock.h"
#include "common-lvm/disk.h"
#include "common/mda.h"

#define WAIT_USEC (10 * USEC_PER_SEC)
#define MAJORITY_WAIT_USEC (2 * USEC_PER_SEC) /* the daemon reads Corosync's votes once a second */
#define PAUSE_MSEC 50
#define CPUID_HYPERVISOR (1u << 31)

DEFINE_CLEANUP(DIR *, closedir)

/* Creates two levels only, like pin.c. If that fails, so does the creation of the file. */
static int make_path(const LvmCmd *c, const char *folder, char **ret)
{
        const struct storaged_host *host = c->pin.host;
        AUTO(freep) char *dir = NULL, *parent = NULL;

        dir = xasprintf("%s%s", host->root, folder);
        if (!(parent = strdup(dir)))
                return -ENOMEM;
        if (access(dir, F_OK) < 0) {
                (void) mkdir(dirname(parent), 0700);
                (void) mkdir(dir, 0700);
        }
        return str_printf(ret, "%s/%s@%s", dir, c->group, host->node);
}

/* -EBUSY: `ret_node` has a mark. */
static int check_alone(const LvmCmd *c, char ret_node[static NAME_MAX + 1])
{
        AUTO(freep) char *path = NULL;
        AUTO(closedirp)
        DIR *dir = str_printf(&path, "%s" VG_WRITERS_CLUSTER, c->pin.host->root) < 0 ? NULL : opendir(path);
        const struct dirent *e;

        if (!dir)
                return -errno;
        while ((errno = 0, e = readdir(dir))) {
                const char *node = str_skip(str_skip(e->d_name, c->group) ?: "", "@");

                if (node && !str_eq(node, c->pin.host->node)) {
                        (void) snprintf(ret_node, NAME_MAX + 1, "%s", node);
                        return -EBUSY;
                }
        }
        return -errno;
}

static bool is_physical_machine(void)
{
#ifdef __x86_64__
        unsigned eax, ebx, ecx, edx;

        return __get_cpuid(1, &eax, &ebx, &ecx, &edx) && !(ecx & CPUID_HYPERVISOR);
#else
        return false;
#endif
}

/*
 * A virtual machine's watchdog is paused with it, and softdog hangs with the processor that has its timer. The other
 * nodes count on a reset only if the mark is empty.
 *
 * The mark always takes two changes. At the start of a split, Corosync may deliver one message before it reports the
 * new members, but not a second one.
 */
static int create_mark(const char *mark)
{
        const char *machine = is_physical_machine() ? "" : "virtual\n";
        const char *watchdog = access("/sys/module/softdog", F_OK) == 0 ? "softdog\n" : "";
        AUTO(closep) int fd = open(mark, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

        if (fd < 0)
                return -errno;
        if (!*machine && !*watchdog)
                return futimens(fd, NULL) == 0 ? 0 : -errno;
        return dprintf(fd, "%s%s", machine, watchdog) > 0 && fsync(fd) == 0 ? 0 : -errno;
}

/* A mark that is left over is made anew: only a change proves that this node's view of the directory is current. */
static int try_mark(const LvmCmd *c, const char *mark, char ret_node[static NAME_MAX + 1])
{
        int r = check_alone(c, ret_node);

        (void) unlink(mark);
        if (r < 0)
                return r;
        r = create_mark(mark) ?: check_alone(c, ret_node);
        if (r < 0)
                (void) unlink(mark);
        return r;
}

void vg_writer_await_lock(const char *path)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);

        if (fd >= 0)
                (void) flock(fd, LOCK_EX);
}

void vg_writer_await(const VgRecord *record, const char *vg)
{
        AUTO(freep) char *lock = NULL;

        /* `lvdisplay | less` keeps LVM's lock on this node, and so does a command that waits at a prompt. */
        if (!record->has_locks && str_printf(&lock, "/run/lock/lvm/V_%s", vg) >= 0)
                vg_writer_await_lock(lock);
        for (size_t i = 0; i < record->n_pvs; i++) {
                char lun[WWID_SIZE];
                MdaState ignored;

                disk_get_lun(record->pvs[i].device, lun);
                if (lun[0] && str_eq(lun, record->pvs[i].lun))
                        (void) mda_read(record->pvs[i].device, &ignored);
        }
}

static int take(VgWriter *w, const LvmCmd *c, char ret_node[static NAME_MAX + 1])
{
        AUTO(freep) char *local = NULL, *mark = NULL;
        uint64_t end = now_usec() + WAIT_USEC;
        int r = make_path(c, VG_WRITERS_LOCAL, &local) ?: make_path(c, VG_WRITERS_CLUSTER, &mark);

        if (r < 0)
                return r;
        w->fd = open(local, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
        if (w->fd < 0)
                return -errno;
        for (;;) {
                uint64_t begin = now_usec();

                vg_writer_await(&c->pin.record, c->group); /* under the mark, all nodes would wait with it */
                end += now_usec() - begin;
                r = flock(w->fd, LOCK_EX | LOCK_NB) < 0 ? -errno : try_mark(c, mark, ret_node);
                if (r == 0)
                        w->mark = TAKE(mark);
                /* The directory is read-only for a moment when the members change. */
                if (r == 0 || now_usec() >= end)
                        return r;
                (void) poll(NULL, 0, PAUSE_MSEC + (int) (now_usec() % PAUSE_MSEC)); /* two must not keep in step */
        }
}

bool vg_writer_is_needed(const LvmCmd *c)
{
        return c->group && !c->uses_dlm && !c->uses_sanlock && pin_is_shared_without_locks(&c->pin, c->group);
}

int vg_writer_check(const LvmCmd *c, const char *action, struct storaged_error *err)
{
        const struct storaged_host *host = c->pin.host;
        const uint64_t end = now_usec() + MAJORITY_WAIT_USEC;

        if (!vg_writer_is_needed(c) || host->size <= offsetof(struct storaged_host, may_change_group))
                return 0;
        for (;;) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r = host->may_change_group(host->handle, c->group, &why);

                if (r == 0)
                        return 0;
                if (r != -EROFS || now_usec() >= end)
                        return error_set(err, r, "%s: cannot %s: %s", c->what, action, why.text);
                (void) poll(NULL, 0, 4 * PAUSE_MSEC);
        }
}

int vg_writer_begin(VgWriter *w, const LvmCmd *c, const char *action, struct storaged_error *err)
{
        char node[NAME_MAX + 1] = "", path[PATH_MAX];
        int r;

        if (!vg_writer_is_needed(c))
                return 0;
        r = take(w, c, node);
        if (r == 0)
                return vg_writer_check(c, action, err);
        (void) snprintf(path, sizeof(path), VG_WRITERS_CLUSTER "/%s@%s", c->group, node);
        if (r == -EBUSY)
                return error_set(err, r,
                                 "%s: cannot %s: node '%s' has not finished a change of volume group %s. If that node "
                                 "is lost, run `pvesm fence %s`; or power it off and remove %s",
                                 c->what, action, node, c->group, node, path);
        if (r == -EWOULDBLOCK)
                return error_set(err, -EBUSY,
                                 "%s: cannot %s: an earlier change of volume group %s on this node has not ended; "
                                 "check its LUNs with `pvesm lun list`",
                                 c->what, action, c->group);
        /* Callers would take -ENOENT or -EEXIST for an answer about their volume. */
        return error_set(err, -EROFS, "%s: cannot %s: can't announce the change in /etc/pve: %s; check the quorum",
                         c->what, action, strerror(-r));
}

void vg_writer_deinit(VgWriter *w)
{
        if (w->mark)
                (void) unlink(w->mark); /* without quorum, the daemon does it later */
        free(w->mark);
        closep(&w->fd);
        *w = VG_WRITER_INIT;
}
