/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lock directories. Whoever makes the directory has the lock. We recognise ours by its identity (base/fileid.h),
 * because whoever takes the lock over makes another directory. The identity is noted in a file of this daemon, so that
 * after a kill -9 the next one finds its own locks and no others.
 *
 * On pmxcfs (a FUSE file system), the cluster removes an expired lock when asked with utime(0). On a plain directory,
 * the waiters do this, one at a time under a flock() on the parent. Renewing and removing take the same flock(), so
 * nobody removes a lock that was just renewed, or one that somebody else has just made.
 *
 * The identity means nothing on pmxcfs: a lock that is made again gets the same inode number, and has no time of birth.
 * So on a cluster file system a lock is only ours while it can't have expired. The note's own mtime is the time of the
 * last renewal.
 *
 * Invariant: a directory is removed only if a check just before shows that it is still the expected one.
 */
#include "cluster/lock-dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/fs-parts.h"
#include "base/fs.h"
#include "base/guard.h"
#include "base/lock-break.h"
#include "base/str.h"
#include "cluster/lock.h"

#define NOTE_MAX 256
#define OWN_PREFIX "storaged-" /* other programs may take the other locks, too */
#define NOTE_DELAY_SEC 2       /* from making a lock to noting it */
#define MARGIN_SEC 10          /* for the removal to reach the cluster */

int lock_dir_init(LockDir *d, const char *cluster_dir, const char *state_dir, const char *name)
{
        int r;

        *d = LOCK_DIR_INIT;
        r = str_printf(&d->parent, "%s/priv/lock", cluster_dir);
        if (r >= 0)
                r = str_printf(&d->path, "%s/priv/lock/%s", cluster_dir, name);
        if (r >= 0)
                r = str_printf(&d->note, "%s/locks/%s", state_dir, name);
        if (r < 0)
                lock_dir_deinit(d);
        return r;
}

static void note_close(LockDir *d)
{
        closep(&d->note_fd);
        d->note_fd = -EBADF;
}

void lock_dir_deinit(LockDir *d)
{
        if (d->note_fd >= 0 && !d->is_held)
                (void) unlink(d->note);
        note_close(d);
        closep(&d->fd);
        free(d->parent);
        free(d->path);
        free(d->note);
        *d = LOCK_DIR_INIT;
}

/* Checks the nearest directory that exists, because priv/lock is created with the first lock. */
static bool is_fuse(const char *path)
{
        AUTO(freep) char *dir = strdup(path);
        struct statfs st;
        char *slash;

        if (guard_covers(path))
                return guard_check_mounted() >= 0;
        while (dir && statfs(dir, &st) < 0) {
                slash = strrchr(dir, '/');
                if (errno != ENOENT || !slash || slash == dir)
                        return false;
                *slash = '\0';
        }
        return dir && (uint64_t) st.f_type == FUSE_SUPER_MAGIC;
}

bool lock_dir_is_fuse(const LockDir *d)
{
        return is_fuse(d->parent);
}

static bool is_expired(const LockDir *d, const struct stat *st)
{
        return S_ISDIR(st->st_mode) && time(NULL) - st->st_mtim.tv_sec > (time_t) d->life_sec;
}

/*
 * Two waiters may see a dead holder's lock at the same time. The slower one must not remove the lock that the faster
 * one has just made. So it checks again under a flock() that all storaged on this directory use.
 */
static void plain_expire(const LockDir *d)
{
        AUTO(closep) int fd = -EBADF;
        struct stat st;

        if (lstat(d->path, &st) < 0 || !is_expired(d, &st))
                return;
        fd = open(d->parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
                return; /* another waiter is doing it */
        if (lstat(d->path, &st) == 0 && is_expired(d, &st))
                (void) rmdir(d->path);
}

static void shared_expire(const char *path)
{
        static const struct timespec zero[2];

        (void) utimensat(AT_FDCWD, path, zero, AT_SYMLINK_NOFOLLOW);
}

static bool is_unsupported(int error)
{
        return error == ENOTTY || error == ENOSYS || error == EOPNOTSUPP;
}

/* 1: it was removed, or would be; 0: it is not that holder's, or can't be broken here. */
static int break_one(const char *parent, const char *name, LockBreak call)
{
        AUTO(closep) int dir = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (snprintf(call.name, sizeof(call.name), "%s", name) >= (int) sizeof(call.name))
                return 0;
        if (dir >= 0 && ioctl(dir, LOCK_BREAK_IOCTL, &call) == 0)
                return 1;
        return errno == EBUSY || errno == ENOENT || is_unsupported(errno) ? 0 : -errno;
}

int cluster_locks_break(const char *cluster_dir, uint32_t holder, const char *only, bool is_dry_run, StrList *ret)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *parent = NULL;
        const LockBreak call = { .holder = holder, .is_dry_run = is_dry_run };
        int r = str_printf(&parent, "%s/priv/lock", cluster_dir) ?: fs_list_dir(parent, &names);

        if (r < 0 || !is_fuse(parent))
                return r == -ENOENT ? 0 : r;
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                r = !only || fnmatch(only, names.items[i], 0) == 0 ? break_one(parent, names.items[i], call) : 0;
                if (r > 0)
                        r = strlist_adds(ret, names.items[i]);
        }
        return r;
}

int cluster_lock_break_idle(const char *cluster_dir, uint32_t holder, const char *name, unsigned idle_s)
{
        AUTO(freep) char *parent = NULL;
        int r = str_printf(&parent, "%s/priv/lock", cluster_dir);

        return r < 0 || !is_fuse(parent) ? r : break_one(parent, name, (LockBreak) { holder, .idle_s = idle_s });
}

/* Asks for the removal of another holder's expired lock. The next mkdir() shows whether it worked. */
static void lock_dir_expire(const LockDir *d)
{
        if (d->is_shared && d->may_break && break_one(d->parent, strrchr(d->path, '/') + 1, (LockBreak) { 0 }) > 0)
                return;
        if (d->is_shared)
                shared_expire(d->path);
        else
                plain_expire(d);
}

/*
 * Opens the note before the lock is taken. On a cluster file system, a daemon that is killed between taking the lock
 * and writing the note leaves the lock until it expires, so only one stat() and one write() may come between. A note
 * that can't be written (full disk) has the same effect, and so is not worth a flush.
 */
static void note_open(LockDir *d)
{
        AUTO(freep) char *dir = NULL;
        int flags = O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW;

        if (d->note_fd >= 0)
                return;
        d->note_fd = open(d->note, flags, 0600);
        if (d->note_fd >= 0 || errno != ENOENT)
                return;
        dir = strdup(d->note);
        if (!dir)
                return;
        *strrchr(dir, '/') = '\0';
        if (fs_plain_mkdir_p(dir, 0700) >= 0)
                d->note_fd = open(d->note, flags, 0600);
}

/* time() and the kernel's file times lag by up to a tick. The times of locks on clusterfs don't. */
static void get_precise_times(struct timespec ret[2])
{
        (void) clock_gettime(CLOCK_REALTIME, &ret[0]);
        ret[1] = ret[0];
}

static int note_write(LockDir *d, const char *path)
{
        char text[FILEID_TEXT_MAX];
        struct timespec now[2];
        int r = fileid_look(path, &d->id);

        if (r < 0)
                return r;
        fileid_print(&d->id, text);
        if (d->note_fd < 0)
                return 0;
        (void) fs_write_all(d->note_fd, text, strlen(text));
        get_precise_times(now);
        (void) futimens(d->note_fd, now);
        return 0;
}

static void note_clear(LockDir *d)
{
        note_close(d);
        note_open(d);
}

/* EACCES is how pmxcfs reports that there is no quorum. */
static int translate_error(int r)
{
        return r == -EACCES || r == -EPERM ? -EROFS : r;
}

static int make_and_note(LockDir *d, const char *path)
{
        int r = mkdir(path, 0700) < 0 ? -errno : 0;

        if (r == -ENOENT) {
                r = fs_plain_mkdir_p(d->parent, 0700);
                if (r >= 0)
                        r = mkdir(path, 0700) < 0 ? -errno : 0;
        }
        if (r < 0)
                return translate_error(r);
        r = note_write(d, path);
        if (r < 0)
                (void) rmdir(path); /* made a moment ago, so it is ours */
        return r;
}

/* A draft is named after its note, so that the next daemon finds it. */
static int draft_path(const char *parent, const char *note, char **ret)
{
        FileId id;
        int r = fileid_look(note, &id);

        return r < 0 ? r : str_printf(ret, "%s/.draft-%" PRIx64 "-%" PRId64, parent, id.ino, id.born_ns);
}

/*
 * On a plain directory the lock is made under another name, noted, and then renamed, so that it never exists without
 * its note. Cluster file systems don't rename locks.
 */
static int try_take(LockDir *d)
{
        AUTO(freep) char *draft = NULL;
        int r;

        if (d->is_shared)
                return make_and_note(d, d->path);
        if (access(d->path, F_OK) == 0)
                return -EEXIST; /* a draft would wake the other waiters for nothing */
        if (draft_path(d->parent, d->note, &draft) < 0 || make_and_note(d, draft) < 0)
                return make_and_note(d, d->path);
        if (renameat2(AT_FDCWD, draft, AT_FDCWD, d->path, RENAME_NOREPLACE) == 0)
                return 0;
        r = -errno;
        note_clear(d); /* before somebody else's lock can get that inode */
        (void) rmdir(draft);
        return r == -EEXIST ? r : make_and_note(d, d->path); /* NFS lacks RENAME_NOREPLACE */
}

static int recover_one(const char *path, const char *note);

int lock_dir_take(LockDir *d)
{
        int r = guard_check_mounted();

        if (r < 0)
                return r;
        d->is_shared = is_fuse(d->parent);
        d->alive_usec = clock_usec(CLOCK_BOOTTIME);
        d->is_removed = false;
        if (d->is_shared && d->note_fd < 0)
                r = recover_one(d->path, d->note); /* the last chance, as its note is about to be emptied */
        if (r < 0 && r != -ENOTEMPTY)
                return translate_error(r);
        note_open(d);
        r = try_take(d);
        if (r == -EEXIST) {
                lock_dir_expire(d);
                r = try_take(d);
        }
        if (r < 0)
                return r == -EEXIST ? LOCK_DIR_E_BUSY : r;
        d->fd = open(d->path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (d->fd < 0) {
                r = -errno;
                note_clear(d);
                (void) rmdir(d->path);
                return r;
        }
        d->is_held = true;
        return 0;
}

bool lock_dir_is_ours(const LockDir *d)
{
        FileId now;

        if (!d->is_held || fileid_look(d->path, &now) < 0 || !fileid_equal(&now, &d->id))
                return false;
        /* Checked last: without quorum, this thread may have waited for minutes. */
        return !d->is_shared || clock_usec(CLOCK_BOOTTIME) < d->alive_usec + LOCK_HELD_USEC(d->life_sec);
}

/*
 * On a plain directory, the check and the change must be one step for all storaged. A cluster file system orders them
 * itself.
 */
static int guard_take(const LockDir *d)
{
        AUTO(closep) int fd = d->is_shared ? -EBADF : open(d->parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (fd >= 0)
                (void) flock(fd, LOCK_EX); /* held for two system calls only */
        return TAKE_FD(fd);
}

int lock_dir_renew(LockDir *d)
{
        AUTO(closep) int guard = -EBADF;
        uint64_t begun_usec = clock_usec(CLOCK_BOOTTIME);
        struct timespec now[2];

        guard = guard_take(d);
        if (!lock_dir_is_ours(d))
                return -ESTALE;
        get_precise_times(now);
        if (utimensat(AT_FDCWD, d->path, now, AT_SYMLINK_NOFOLLOW) < 0)
                return -errno;
        d->alive_usec = begun_usec;
        (void) futimens(d->note_fd, now); /* else the next daemon lets the lock expire */
        return 0;
}

void lock_dir_forget(LockDir *d)
{
        note_close(d);
        closep(&d->fd);
        d->fd = -EBADF;
        d->is_held = false;
}

/* Only the mount on which it was taken can show that. After a restart of the file system, it may still be there. */
static bool is_known_lost(const LockDir *d)
{
        FileId now;
        int r = fileid_look(d->path, &now);

        if (r == -ENOENT)
                r = fileid_look(d->parent, &now);
        return r >= 0 && now.dev == d->id.dev && !fileid_equal(&now, &d->id);
}

int lock_dir_drop(LockDir *d)
{
        AUTO(closep) int guard = -EBADF;
        int r = 0;

        if (!d->is_held)
                return 0;
        guard = guard_take(d);
        if (lock_dir_is_ours(d)) {
                d->is_removed = rmdir(d->path) == 0;
                r = d->is_removed ? 0 : -errno;
        }
        lock_dir_forget(d);
        /* recover_one() judges a note that stays. That of a lost lock must go: on pmxcfs it may fit the next one. */
        if (d->is_removed || r == -ENOENT || (d->is_shared ? is_known_lost(d) : r >= 0))
                (void) unlink(d->note);
        return r;
}

int64_t lock_dir_get_age(const LockDir *d)
{
        FsSeen seen;
        int64_t age;

        if (fs_glance(d->path, &seen) < 0 || seen.inode == 0)
                return -1;
        age = (int64_t) time(NULL) - (int64_t) (seen.mtime_ns / UINT64_C(1000000000));
        return age < 0 ? 0 : age;
}

/* Whether the lock was last renewed when the note says, and that is too recent for anybody to have taken it over. */
static bool is_as_noted(const char *path, const char *note)
{
        struct stat lock, noted;
        time_t age, delay;

        if (lstat(path, &lock) < 0 || lstat(note, &noted) < 0)
                return false;
        age = (time_t) (clock_usec(CLOCK_REALTIME) / USEC_PER_SEC) - lock.st_mtim.tv_sec;
        delay = noted.st_mtim.tv_sec - lock.st_mtim.tv_sec;
        return delay >= 0 && delay <= NOTE_DELAY_SEC && age >= 0 && age < LOCK_LIFE_SEC - MARGIN_SEC;
}

/* 1: the lock still existed and was removed; 0: it is gone, or may be another's; -errno: it can't be removed yet. */
static int recover_one(const char *path, const char *note)
{
        AUTO(freep) char *text = NULL;
        FileId noted, now;
        int r;

        if (fs_read_file(note, NOTE_MAX, &text, NULL) < 0 || fileid_parse(text, &noted) < 0)
                return 0;
        r = fileid_look(path, &now);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        noted.dev = now.dev; /* device numbers change with a reboot, and with each mount of the cluster file system */
        if (!fileid_equal(&noted, &now))
                return 0;
        if (is_fuse(path) && !is_as_noted(path, note)) {
                shared_expire(path);
                return 0;
        }
        return rmdir(path) == 0 ? 1 : errno == ENOENT ? 0 : -errno;
}

int lock_dir_recover(const char *cluster_dir, const char *state_dir, const StrList *in_use)
{
        AUTO(freep) char *notes = NULL, *parent = NULL;
        struct dirent *e;
        int n = 0, failure = 0, r;
        DIR *dir;

        r = str_printf(&notes, "%s/locks", state_dir);
        if (r >= 0)
                r = str_printf(&parent, "%s/priv/lock", cluster_dir);
        if (r < 0)
                return r;
        dir = opendir(notes);
        if (!dir)
                return errno == ENOENT ? 0 : -errno;
        while ((e = readdir(dir))) {
                AUTO(freep) char *path = NULL, *note = NULL, *draft = NULL;

                if (e->d_name[0] == '.' || strlist_has(in_use, e->d_name))
                        continue;
                if (str_printf(&path, "%s/%s", parent, e->d_name) < 0 ||
                    str_printf(&note, "%s/%s", notes, e->d_name) < 0)
                        continue;
                r = recover_one(path, note);
                if (draft_path(parent, note, &draft) >= 0)
                        (void) rmdir(draft);
                if (r >= 0)
                        (void) unlink(note);
                else if (guard_covers(path))
                        failure = r;
                n += r > 0;
        }
        (void) closedir(dir);
        return failure ?: n;
}

/* 1: it was removed; 0: it is gone, or may have a holder. */
static int reclaim_one(const char *parent, const char *name, bool must_be_inherited)
{
        AUTO(closep) int dir = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        LockReclaim call = { .must_be_inherited = must_be_inherited };

        (void) snprintf(call.name, sizeof(call.name), "%s", name);
        if (dir >= 0 && ioctl(dir, LOCK_RECLAIM_IOCTL, &call) == 0)
                return 1;
        return errno == EBUSY || errno == ENOENT ? 0 : -errno;
}

/* Whether the lock was made during a failed attempt to take it, and has not been renewed since. */
static bool is_from_failed_take(const char *parent, const char *name, const FailedTakes *failed)
{
        AUTO(closep) int dir = -EBADF;
        struct stat lock;

        VEC_EACH (take, failed) {
                if (!str_eq(take->name, name))
                        continue;
                dir = open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
                if (dir < 0 || fstatat(dir, name, &lock, AT_SYMLINK_NOFOLLOW) < 0)
                        return false;
                return lock.st_mtim.tv_sec >= take->begun && lock.st_mtim.tv_sec <= take->ended;
        }
        return false;
}

int lock_dir_reclaim(const char *cluster_dir, const char *state_dir, const StrList *held, const FailedTakes *failed)
{
        AUTO(freep) char *parent = NULL, *notes = NULL, *note = NULL, *boot = NULL, *last_boot = NULL;
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int n = 0, r = reclaim_one(cluster_dir, "probe", true); /* an outdated tree would lack the latest locks */
        bool has_rebooted;

        if (r < 0)
                return is_unsupported(-r) ? 0 : r;
        if (str_printf(&parent, "%s/priv/lock", cluster_dir) < 0 || str_printf(&notes, "%s/locks", state_dir) < 0 ||
            str_printf(&note, "%s/.boot", notes) < 0)
                return -ENOMEM;
        r = fs_plain_list_dir(parent, &names);
        if (r < 0 && r != -ENOENT)
                return r;
        has_rebooted = fs_read_file("/proc/sys/kernel/random/boot_id", NOTE_MAX, &boot, NULL) >= 0 &&
                       fs_read_file(note, NOTE_MAX, &last_boot, NULL) >= 0 && !str_eq(boot, last_boot);
        for (size_t i = 0; i < names.n; i++) {
                const char *name = names.items[i];
                const bool is_from_storaged = str_skip(name, OWN_PREFIX) || is_from_failed_take(parent, name, failed);

                if (strlist_has(held, name) || (!has_rebooted && !is_from_storaged))
                        continue;
                r = reclaim_one(parent, name, !is_from_storaged);
                if (r < 0)
                        return r;
                n += r;
        }
        if (boot && !str_eq(boot, last_boot) &&
            (fs_mkdir_p(notes, 0700) < 0 || fs_write_atomic(note, boot, strlen(boot), 0600) < 0))
                (void) unlink(note); /* or the next time would count as a reboot, too */
        return n;
}
