/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Looks up paths with a timeout, by running each lookup in a thread.
 *
 * A thread that times out is abandoned. While it hangs, it holds a lock on a byte of LOCK_FILE that stands for the
 * path. If the thread can't be killed, that lock outlives the rest of its process. Later helper processes see the lock
 * and avoid the path. Otherwise they would hang one after the other, until no more helpers may be started.
 */
#include "helpers/guest/lookup.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/mounts.h"
#include "base/str.h"
#include "base/vec.h"

#define TIMEOUT_USEC (2 * USEC_PER_SEC)
#define SUSPECT_TIMEOUT_USEC (100 * USEC_PER_MSEC)
#define MEMORY_USEC (10 * USEC_PER_SEC)
#define MOUNT_TABLE_MAX (16u << 20)
#define LOCK_FILE "/run/storaged/hanging-paths"

typedef struct Attempt {
        char path[PATH_MAX];
        int (*resolve)(const char *path, Lookup *ret);
        Lookup found;
        int result;
        uint64_t begun_usec;
        atomic_int lock_fd; /* holds the lock in LOCK_FILE; -EALREADY once the thread has returned */
        /*
         * Set by the lookup's thread or by its caller, whichever finishes first. The other one then frees this struct.
         */
        atomic_bool has_one_owner;
} Attempt;

static char lock_file[PATH_MAX];
static StrList silent;         /* the directories in which a lookup has timed out */
static VEC(Attempt *) hanging; /* the lookups that have timed out, in this or earlier requests */

static void attempt_release(Attempt *a)
{
        if (!atomic_exchange(&a->has_one_owner, true))
                return;
        lookup_deinit(&a->found);
        free(a);
}

static int follow_links(const char *path, Lookup *ret)
{
        if (stat(path, &ret->st) < 0)
                return -errno;
        ret->real = realpath(path, NULL);
        if (!ret->real)
                ret->real = xstrdup(path);
        return 0;
}

static int read_spelling(const char *path, Lookup *ret)
{
        AUTO(freep) char *dir = xstrdup(path), *listed = xstrdup(path);

        if (stat(path, &ret->st) < 0)
                return -errno;
        for (char *name; (name = strrchr(dir, '/')) && name > dir;) {
                AUTO(strlist_deinit) StrList entries = STRLIST_INIT;

                *name++ = '\0';
                if (fs_list_dir(dir, &entries) < 0 || strlist_has(&entries, name))
                        continue;
                for (size_t i = 0; i < entries.n; i++)
                        if (strcasecmp(entries.items[i], name) == 0)
                                memcpy(listed + (name - dir), entries.items[i], strlen(name));
        }
        ret->real = TAKE(listed);
        return 0;
}

static void *attempt_run(void *data)
{
        AUTO(closep) int lock_fd = -EBADF;
        Attempt *a = data;

        a->result = a->resolve(a->path, &a->found);
        lock_fd = atomic_exchange(&a->lock_fd, -EALREADY);
        attempt_release(a);
        return NULL;
}

bool lookup_is_silent(const char *path)
{
        VEC_EACH (a, &hanging)
                if (str_eq((*a)->path, path))
                        return true;
        for (size_t i = 0; i < silent.n; i++) {
                const char *rest = str_skip(path, silent.items[i]);

                if (rest && (rest[0] == '/' || rest[0] == '\0'))
                        return true;
        }
        return false;
}

static bool is_same_mount(const char *table, const char *path, const char *other)
{
        Mount a, b;

        return mounts_text_find(table, path, &a) > 0 && mounts_text_find(table, other, &b) > 0 &&
               str_eq(a.type, b.type) && str_eq(a.source, b.source);
}

/*
 * Returns the timeout for looking up a path. It is short on a mount where a lookup already hangs, so that a hung mount
 * costs only one full timeout. The root file system is exempt, because a hang there comes from a link to another mount.
 */
static uint64_t get_timeout_usec(const char *path)
{
        AUTO(freep) char *table = NULL;

        if (hanging.n == 0 || fs_read_file("/proc/self/mountinfo", MOUNT_TABLE_MAX, &table, NULL) < 0 ||
            is_same_mount(table, path, "/"))
                return TIMEOUT_USEC;
        VEC_EACH (a, &hanging)
                if (is_same_mount(table, path, (*a)->path))
                        return SUSPECT_TIMEOUT_USEC;
        return TIMEOUT_USEC;
}

/*
 * Chooses the byte of LOCK_FILE whose lock marks this path as hanging. The byte changes when the mounts change, since
 * the path may then lead elsewhere.
 */
static int choose_byte(const char *path, short type, struct flock *ret)
{
        *ret = (struct flock) { .l_type = type, .l_start = (off_t) mounts_hash(path), .l_len = 1 };
        return ret->l_start > 0 ? 0 : -EIO;
}

static bool is_locked_as_hanging(const char *path)
{
        AUTO(closep) int fd = open(lock_file, O_RDONLY | O_CLOEXEC);
        struct flock any = { .l_type = F_WRLCK }, own;

        return fd >= 0 && fcntl(fd, F_OFD_GETLK, &any) == 0 && any.l_type != F_UNLCK &&
               choose_byte(path, F_WRLCK, &own) == 0 && fcntl(fd, F_OFD_GETLK, &own) == 0 && own.l_type != F_UNLCK;
}

static int note_silence(const char *path)
{
        const char *name = strrchr(path, '/');

        (void) strlist_add(&silent, path, name > path ? (size_t) (name - path) : strlen(path));
        return -ETIMEDOUT;
}

static void abandon_attempt(Attempt *a)
{
        int fd = open(lock_file, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
        struct flock byte;
        const bool is_locked =
                fd >= 0 && choose_byte(a->path, F_RDLCK, &byte) >= 0 && fcntl(fd, F_OFD_SETLK, &byte) >= 0;

        if (fd >= 0 && (!is_locked || atomic_exchange(&a->lock_fd, fd) == -EALREADY))
                (void) close(fd);
        VEC_APPEND(&hanging, a);
}

static int attempt(int (*resolve)(const char *path, Lookup *ret), const char *path, Lookup *ret)
{
        AUTO(freep) Attempt *a = xcalloc(1, sizeof(*a));
        struct timespec deadline;
        uint64_t end_usec;
        pthread_t thread;

        if (strlen(path) >= sizeof(a->path))
                return -ENAMETOOLONG;
        if (lookup_is_silent(path))
                return -ETIMEDOUT;
        if (is_locked_as_hanging(path))
                return note_silence(path);
        a->lock_fd = -EBADF;
        a->resolve = resolve;
        a->begun_usec = now_usec();
        memcpy(a->path, path, strlen(path));
        end_usec = get_timeout_usec(path);
        end_usec += clock_usec(CLOCK_REALTIME);
        deadline = (struct timespec) { (time_t) (end_usec / USEC_PER_SEC), (long) (end_usec % USEC_PER_SEC) * 1000 };
        if (pthread_create(&thread, NULL, attempt_run, a) != 0) {
                (void) attempt_run(a);
        } else if (pthread_timedjoin_np(thread, NULL, &deadline) != 0) {
                (void) pthread_detach(thread);
                abandon_attempt(TAKE(a));
                return note_silence(path);
        }
        if (a->result >= 0)
                *ret = a->found;
        return a->result;
}

int lookup_path(const char *path, Lookup *ret)
{
        return attempt(follow_links, path, ret);
}

int lookup_spelling(const char *path, Lookup *ret)
{
        return attempt(read_spelling, path, ret);
}

void lookup_deinit(Lookup *l)
{
        free(l->real);
}

void lookup_forget(const char *root)
{
        (void) snprintf(lock_file, sizeof(lock_file), "%s" LOCK_FILE, root);
        strlist_deinit(&silent);
        for (size_t i = hanging.n; i-- > 0;) {
                Attempt *a = hanging.items[i];

                /*
                 * Forget a lookup that has returned or is old. The path may lead to a new mount by now, while the
                 * thread still hangs in the old mount.
                 */
                if (a->has_one_owner || now_usec() > a->begun_usec + MEMORY_USEC) {
                        VEC_REMOVE(&hanging, i);
                        attempt_release(a);
                }
        }
}
