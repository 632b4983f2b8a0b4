/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Walks the processes and their open files in /proc. The walk must be fast, because freeing a volume visits all
 * descriptors of the node. So it makes only one system call for each descriptor, with a path of one component.
 */
#include "base/procfs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#define LINK_SIZE 64
#define KERNEL_THREADS_MAX 4096 /* further kernel threads are visited like processes */

DEFINE_CLEANUP(DIR *, closedir)

/* Reads the next directory entry whose name is a number. Returns 1, or 0 at the end. */
static int read_number(DIR *d, const char **ret)
{
        const struct dirent *e;

        do {
                errno = 0;
                e = readdir(d);
        } while (e && (e->d_name[0] < '0' || e->d_name[0] > '9'));
        if (!e)
                return errno > 0 && errno != ESRCH ? -errno : 0;
        *ret = e->d_name;
        return 1;
}

int procfs_read_head(const char *path, char *text, size_t size)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
        const ssize_t n = fd < 0 ? -1 : read(fd, text, size - 1);

        text[n > 0 ? n : 0] = '\0';
        return n < 0 ? -errno : 0;
}

static int compare_pids(const void *a, const void *b)
{
        return *(const pid_t *) a - *(const pid_t *) b;
}

/* Lists the children of kthreadd, which make up most of /proc. In a PID namespace, process 2 is not kthreadd. */
static size_t list_kernel_threads(pid_t ret[static KERNEL_THREADS_MAX])
{
        AUTO(fclosep) FILE *children = NULL;
        char text[sizeof("2 (kthreadd) S 0 ")];
        size_t n = 0;

        (void) procfs_read_head("/proc/2/stat", text, sizeof(text));
        if (strcmp(text, "2 (kthreadd) S 0 ") == 0)
                children = fopen("/proc/2/task/2/children", "re");
        while (children && n < KERNEL_THREADS_MAX && fscanf(children, "%15s", text) == 1)
                ret[n++] = (pid_t) strtol(text, NULL, 10);
        qsort(ret, n, sizeof(*ret), compare_pids);
        return n;
}

int procfs_each_process(int (*fn)(void *userdata, pid_t pid), void *userdata)
{
        pid_t skipped[KERNEL_THREADS_MAX];
        size_t n_skipped = list_kernel_threads(skipped);
        AUTO(closedirp) DIR *d = opendir("/proc");
        const char *name = "";
        int r = 0;

        if (!d)
                return -errno;
        while (r == 0 && (r = read_number(d, &name)) > 0) {
                pid_t pid = (pid_t) strtol(name, NULL, 10);

                r = bsearch(&pid, skipped, n_skipped, sizeof(pid), compare_pids) ? 0 : fn(userdata, pid);
        }
        return r;
}

static int visit(pid_t pid, int dir, const char *name, open_file_fn *fn, void *userdata)
{
        char path[PATH_MAX], link[LINK_SIZE];
        ssize_t n = readlinkat(dir, name, path, sizeof(path) - 1);

        if (n <= 0 || path[0] != '/')
                return 0;
        path[n] = '\0';
        (void) snprintf(link, sizeof(link), "/proc/%d/fd/%.20s", pid, name);
        return fn(userdata, &(OpenFile) { path, link, pid });
}

int procfs_each_file_of(pid_t pid, open_file_fn *fn, void *userdata)
{
        AUTO(closedirp) DIR *d = NULL;
        const char *name = "";
        char path[LINK_SIZE];
        int r = 0;

        (void) snprintf(path, sizeof(path), "/proc/%d/fd", pid);
        d = opendir(path);
        if (!d)
                return errno == ENOENT || errno == ESRCH ? 0 : -errno;
        while (r == 0 && (r = read_number(d, &name)) > 0)
                r = visit(pid, dirfd(d), name, fn, userdata);
        return r;
}

typedef struct Visitor {
        open_file_fn *fn;
        void *userdata;
} Visitor;

static int visit_process(void *visitor, pid_t pid)
{
        const Visitor *v = visitor;
        int r = procfs_each_file_of(pid, v->fn, v->userdata);

        return r == -EACCES || r == -EPERM ? 0 : r;
}

int procfs_each_file(open_file_fn *fn, void *userdata)
{
        return procfs_each_process(visit_process, &(Visitor) { fn, userdata });
}

bool open_file_is_written(const OpenFile *f)
{
        struct stat st; /* the mode of the link in /proc/PID/fd shows how the file was opened */

        return lstat(f->link, &st) == 0 && (st.st_mode & S_IWUSR);
}

uint64_t open_file_get_inode(const OpenFile *f)
{
        static const char key[] = "\nino:"; /* the fourth line of an fdinfo file */
        char path[LINK_SIZE], text[256];
        const char *line;

        (void) snprintf(path, sizeof(path), "/proc/%d/fdinfo%s", f->pid, strrchr(f->link, '/'));
        (void) procfs_read_head(path, text, sizeof(text));
        line = strstr(text, key);
        return line ? strtoull(line + strlen(key), NULL, 10) : 0;
}

uint64_t procfs_get_memory(const char *key)
{
        FILE *f = fopen("/proc/meminfo", "re");
        uint64_t kib = 0;
        char line[128];

        while (f && fgets(line, sizeof(line), f))
                if (strncmp(line, key, strlen(key)) == 0)
                        kib = strtoull(line + strlen(key), NULL, 10);
        if (f)
                (void) fclose(f);
        return kib * 1024;
}
