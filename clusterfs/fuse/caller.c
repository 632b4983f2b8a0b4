/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Examines the processes that send FUSE requests, by reading /proc. None of these reads can cause a request to
 * clusterfs itself.
 */
#include "clusterfs/fuse/caller.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

bool caller_is_same(pid_t a, pid_t b)
{
        char task[64];

        (void) snprintf(task, sizeof(task), "/proc/%d/task/%d", a, b);
        return a > 0 && (a == b || access(task, F_OK) == 0);
}

bool caller_has_open(pid_t pid, uint64_t ino, bool to_write)
{
        char path[64 + NAME_MAX], line[256];
        struct dirent *d;
        bool found = false;
        DIR *dir;

        (void) snprintf(path, sizeof(path), "/proc/%d/fdinfo", pid);
        dir = pid > 0 ? opendir(path) : NULL;
        while (dir && !found && (d = readdir(dir))) {
                unsigned long long file_ino = 0;
                unsigned flags = 0;
                FILE *f;

                (void) snprintf(path, sizeof(path), "/proc/%d/fdinfo/%s", pid, d->d_name);
                f = d->d_name[0] == '.' ? NULL : fopen(path, "re");
                while (f && fgets(line, sizeof(line), f)) {
                        (void) sscanf(line, "ino: %llu", &file_ino);
                        (void) sscanf(line, "flags: %o", &flags);
                }
                if (f)
                        (void) fclose(f);
                found = file_ino == ino && (!to_write || (flags & O_ACCMODE) != O_RDONLY);
        }
        if (dir)
                (void) closedir(dir);
        return found;
}
