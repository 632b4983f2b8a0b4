/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The bare system calls behind a command, on one thread and without output. bench.py times them beside pvesm.
 *
 *   limit                nothing: the cost of starting a program
 *   limit list DIR       readdir and stat of everything below DIR
 *   limit status DIR     statvfs of each entry of DIR
 */
#include <dirent.h>
#include <err.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

static void for_each(int at, const char *path, void (*fn)(int dir, const char *name))
{
        DIR *d = fdopendir(openat(at, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
        const struct dirent *e;

        if (!d)
                err(1, "%s", path);
        while ((e = readdir(d)))
                if (e->d_name[0] != '.')
                        fn(dirfd(d), e->d_name);
        (void) closedir(d);
}

static void list(int dir, const char *name)
{
        struct stat st;

        if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
                err(1, "%s", name);
        if (S_ISDIR(st.st_mode))
                for_each(dir, name, list);
}

static void status(int dir, const char *name)
{
        struct statvfs v;

        (void) dir;
        if (statvfs(name, &v) < 0)
                err(1, "%s", name);
}

int main(int argc, char **argv)
{
        if (argc == 1)
                return 0;
        if (argc != 3 || (strcmp(argv[1], "list") != 0 && strcmp(argv[1], "status") != 0))
                errx(2, "usage: limit [list DIR | status DIR]");
        if (chdir(argv[2]) < 0)
                err(1, "%s", argv[2]);
        for_each(AT_FDCWD, ".", strcmp(argv[1], "list") == 0 ? list : status);
        return 0;
}
