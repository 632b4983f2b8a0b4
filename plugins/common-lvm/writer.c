/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the writer lock, which lets only one node at a time change the metadata of a shared volume group.
 *
 * LVM reads the metadata, and then writes all of it back, so two nodes must never do that at once. The storage's
 * ordinary lock can't guarantee this. It expires while its node is frozen. It is also released when the daemon abandons
 * a worker whose write still waits for a path to the LUN.
 *
 * The writer lock is therefore a file in the cluster directory, which no timer removes. A node creates its lock file,
 * and continues only if it then sees no other node's file. The cluster orders all changes of the directory, so of two
 * nodes at least one sees the other.
 *
 * On the node itself, a flock() shows that the lock file is in use. The kernel keeps the flock until the process's last
 * write has ended, even if the process was killed. modules/san/vg/vg-writers.c removes leftover lock files.
 *
 * After a network split, both sides may have a writable cluster directory. So after the lock file was created, the
 * daemon must also confirm that the other side can't write (modules/san/vg/vg-majority.c).
 */
#include "common-lvm/writer.h"

#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/message.h"
#ifdef __x86_64__
#include <cpuid.h>
#endif

#include "base/alloc.h"
#include "base/clock.h"
#include "common-lvm/disk.h"
#include "common/mda.h"

#define WAIT_USEC (10 * USEC_PER_SEC)
#define HOLDERS_MAX 3                         /* so many nodes in a row may each use up that wait */
#define MAJORITY_WAIT_USEC (2 * USEC_PER_SEC) /* the daemon reads Corosync's votes once a second */
#define PAUSE_MSEC 50
#define CPUID_HYPERVISOR (1u << 31)

DEFINE_CLEANUP(DIR *, closedir)

/*
 * Builds the path of this node's lock file in `folder`. Creates at most two levels of directories, so that nothing is
 * written into an empty mount point.
 */
static void make_path(const LvmCmd *c, const char *folder, char **ret)
{
        const struct storaged_host *host = c->pin.host;
        AUTO(freep) char *dir = NULL, *parent = NULL;

        dir = xasprintf("%s%s", host->root, folder);
        parent = xstrdup(dir);
        if (access(dir, F_OK) < 0) {
                (void) mkdir(dirname(parent), 0700);
                (void) mkdir(dir, 0700);
        }
        *ret = xasprintf("%s/%s@%s", dir, c->group, host->node);
}

/* Fails with -EBUSY if another node has a lock file for the group, and stores that node's name in `ret_node`. */
static int check_alone(const LvmCmd *c, char ret_node[static NAME_MAX + 1])
{
        AUTO(freep) char *path = xasprintf("%s" VG_WRITERS_CLUSTER, c->pin.host->root);
        AUTO(closedirp)
        DIR *dir = opendir(path);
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
 * Creates this node's lock file.
 *
 * An empty file tells the other nodes that they can rely on this node's watchdog. Not every watchdog is reliable: that
 * of a virtual machine is paused with the machine, and softdog hangs with the processor that has its timer.
 *
 * The file is always created with two changes of the cluster directory, so that a network split is noticed. At the
 * start of a split, Corosync may deliver one message before it reports the new members, but not a second one.
 */
static int create_lock_file(const char *lock_file)
{
        const char *machine = is_physical_machine() ? "" : "virtual\n";
        const char *watchdog = access("/sys/module/softdog", F_OK) == 0 ? "softdog\n" : "";
        AUTO(closep) int fd = open(lock_file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

        if (fd < 0)
                return -errno;
        if (!*machine && !*watchdog)
                return futimens(fd, NULL) == 0 ? 0 : -errno;
        return dprintf(fd, "%s%s", machine, watchdog) > 0 && fsync(fd) == 0 ? 0 : -errno;
}

/*
 * Makes one attempt to take the writer lock. A leftover lock file of this node is created anew, because only a change
 * proves that this node's view of the directory is current.
 */
static int try_lock(const LvmCmd *c, const char *lock_file, char ret_node[static NAME_MAX + 1])
{
        int r = check_alone(c, ret_node);

        (void) unlink(lock_file);
        if (r < 0)
                return r;
        r = create_lock_file(lock_file);
        if (r == 0)
                r = check_alone(c, ret_node);
        if (r < 0)
                (void) unlink(lock_file);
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

        /*
         * Wait for LVM's local lock on the group. Another command may hold it for long, such as `lvdisplay | less` or a
         * command that waits at a prompt.
         */
        if (!record->has_locks) {
                lock = xasprintf("/run/lock/lvm/V_%s", vg);

                /*
                 * Wait for LVM's local lock on the group. Another command may hold it for long, such as `lvdisplay |
                 * less` or a command that waits at a prompt.
                 */
                vg_writer_await_lock(lock);
        }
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
        AUTO(freep) char *local = NULL, *lock_file = NULL;
        uint64_t end = now_usec() + WAIT_USEC;
        char last_holder[NAME_MAX + 1] = "";
        unsigned n_holders = 0;
        int r;

        make_path(c, VG_WRITERS_LOCAL, &local);
        make_path(c, VG_WRITERS_CLUSTER, &lock_file);
        w->fd = open(local, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
        if (w->fd < 0)
                return -errno;
        for (;;) {
                uint64_t begin = now_usec();

                /*
                 * Wait for slow LUNs before taking the cluster-wide writer lock, because all nodes would have to wait
                 * while we hold it.
                 */
                vg_writer_await(&c->pin.record, c->group);
                end += now_usec() - begin;
                r = flock(w->fd, LOCK_EX | LOCK_NB) < 0 ? -errno : try_lock(c, lock_file, ret_node);
                if (r == 0)
                        w->lock_file = TAKE(lock_file);
                /* A batch of extensions may take most of the wait, so the next node that has the lock gets its own. */
                if (r == -EBUSY && !str_eq(last_holder, ret_node) && n_holders < HOLDERS_MAX) {
                        (void) snprintf(last_holder, sizeof(last_holder), "%s", ret_node);
                        if (n_holders++ > 0)
                                end = now_usec() + WAIT_USEC;
                }
                /*
                 * Retry after any error until the deadline, because the cluster directory is read-only for a moment
                 * when the members change.
                 */
                if (r == 0 || now_usec() >= end)
                        return r;
                /* The pause varies, so that two nodes don't collide again. */
                (void) poll(NULL, 0, PAUSE_MSEC + (int) (now_usec() % PAUSE_MSEC));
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

        if (!vg_writer_is_needed(c))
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

        assert(w->fd < 0 && !w->lock_file); /* taking it twice would wait for ourselves */
        if (!vg_writer_is_needed(c))
                return 0;
        r = take(w, c, node);
        if (r == 0)
                return vg_writer_check(c, action, err);
        (void) snprintf(path, sizeof(path), VG_WRITERS_CLUSTER "/%s@%s", c->group, node);
        if (r == -EBUSY)
                return error_set(
                        err, r,
                        "%s: cannot %s: " MSG(NOT_FINISHED_CHANGE_VG_IF_LOST,
                                              "node '%s' has not finished a change of volume group %s. If that node is "
                                              "lost, run `pvesm fence %s`; or power it off and remove %s"),
                        c->what, action, node, c->group, node, path);
        if (r == -EWOULDBLOCK)
                return error_set(err, -EBUSY,
                                 "%s: cannot %s: " MSG(EARLIER_CHANGE_VG_NODE_NOT_ENDED,
                                                       "an earlier change of volume group %s on this node has not "
                                                       "ended; check its LUNs with `pvesm lun list`"),
                                 c->what, action, c->group);
        /*
         * Return -EROFS instead of the lock file's own error, because callers would take -ENOENT or -EEXIST to refer to
         * their volume.
         */
        return error_set(err, -EROFS,
                         "%s: cannot %s: " MSG(CANNOT_ANNOUNCE_CHANGE_ETC_PVE,
                                               "can't announce the change in /etc/pve: %s; check the quorum"),
                         c->what, action, strerror(-r));
}

void vg_writer_deinit(VgWriter *w)
{
        if (w->lock_file)
                (void) unlink(w->lock_file); /* without quorum this fails, and the daemon removes the file later */
        free(w->lock_file);
        closep(&w->fd);
        *w = VG_WRITER_INIT;
}
