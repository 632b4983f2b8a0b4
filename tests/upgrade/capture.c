/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies a node's state as soon as the node has a record of a wanted kind, to collect samples for the upgrade tests.
 * record-samples links this file into the programs of an old release, where it wraps the calls that put a record in
 * place or remove it.
 *
 * For each wanted kind, the capture folder has a symbolic link in wanted/, whose target is the pattern of that kind's
 * paths. Only the process that manages to remove the link runs the script `copy-state`, so each kind is copied once.
 */
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

int __real_rename(const char *from, const char *to);
int __real_unlink(const char *path);
int __real_rmdir(const char *path);
int __real_ioctl(int fd, unsigned long request, void *argument);

static void copy_state(const char *folder, const char *kind, const char *path)
{
        char script[PATH_MAX];
        char *const argv[] = { "sh", script, (char *) kind, (char *) path, NULL };
        char *const environment[] = { "PATH=/usr/bin:/bin", NULL };
        pid_t pid;

        (void) snprintf(script, sizeof(script), "%s/copy-state", folder);
        if (posix_spawn(&pid, "/bin/sh", NULL, NULL, argv, environment) == 0)
                (void) TEMP_FAILURE_RETRY(waitpid(pid, NULL, 0));
}

static void capture_into(const char *folder, const char *path)
{
        char wanted[PATH_MAX];
        struct dirent *entry;
        DIR *links;

        (void) snprintf(wanted, sizeof(wanted), "%s/wanted", folder);
        links = opendir(wanted);
        if (!links)
                return;
        while ((entry = readdir(links))) {
                char pattern[256] = "";

                if (readlinkat(dirfd(links), entry->d_name, pattern, sizeof(pattern) - 1) < 0)
                        continue;
                if (fnmatch(pattern, path, 0) != 0 || access(path, F_OK) < 0)
                        continue;
                if (unlinkat(dirfd(links), entry->d_name, 0) == 0)
                        copy_state(folder, entry->d_name, path);
        }
        (void) closedir(links);
}

static void capture(const char *path)
{
        if (strstr(path, ".tmp.") || strstr(path, "/.boot"))
                return;
        capture_into("/var/tmp/storaged-samples/capture", path);
        capture_into("/share/capture", path); /* on a node of the lab */
}

int __wrap_rename(const char *from, const char *to)
{
        int r = __real_rename(from, to);

        if (r == 0)
                capture(to);
        return r;
}

int __wrap_unlink(const char *path)
{
        capture(path);
        return __real_unlink(path);
}

int __wrap_rmdir(const char *path)
{
        capture(path);
        return __real_rmdir(path);
}

/* On clusterfs, a record that is written under a lock is put in place by an ioctl on its directory. */
int __wrap_ioctl(int fd, unsigned long request, void *argument)
{
        int r = __real_ioctl(fd, request, argument);
        char link[64], pattern[PATH_MAX] = "";
        ssize_t length;
        glob_t found;

        if (r < 0)
                return r;
        (void) snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
        length = readlink(link, pattern, sizeof(pattern) - sizeof("/*"));
        if (length < 0 || !strstr(pattern, "/etc/pve/"))
                return r;
        memcpy(pattern + length, "/*", sizeof("/*"));
        if (glob(pattern, 0, NULL, &found) != 0)
                return r;
        for (size_t i = 0; i < found.gl_pathc; i++)
                capture(found.gl_pathv[i]);
        globfree(&found);
        return r;
}
