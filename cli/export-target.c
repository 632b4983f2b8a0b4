/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A regular file is replaced by a complete new one (output-file.h). Pipes, devices and descriptors such as /dev/fd/3
 * are written in place. So is the file of a volume, which has to keep its owner and its mode.
 */
#include "cli/export-target.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/alloc.h"
#include "wire/json.h"
#include "wire/volname.h"

#define LINKS_MAX 40

/* Returns the target of a symbolic link, or NULL. The caller frees it. */
static char *read_link(const char *path)
{
        char target[PATH_MAX];
        ssize_t n = readlink(path, target, sizeof(target));

        return n > 0 ? xstrndup(target, (size_t) n) : NULL;
}

/*
 * Follows symbolic links to the name that a new file has to get, which need not exist. Returns NULL if a link stands
 * for a descriptor. The caller frees the result.
 */
static char *follow_links(const char *name)
{
        AUTO(freep) char *path = xstrdup(name);

        for (unsigned i = 0; i < LINKS_MAX; i++) {
                AUTO(freep) char *target = read_link(path), *link = NULL;
                const char *dir;
                struct statfs fs;

                if (!target)
                        break;
                link = TAKE(path);
                dir = dirname(link);
                if (statfs(dir, &fs) == 0 && fs.f_type == PROC_SUPER_MAGIC)
                        return NULL;
                path = target[0] == '/' ? TAKE(target) : xasprintf("%s/%s", dir, target);
        }
        return TAKE(path);
}

/* Asks storaged what an open file or device belongs to, and refuses the source. Returns 0 or an exit code. */
static int check_existing(Cli *c, const char *name, int fd, bool *ret_is_volume)
{
        AUTO(freep) char *descriptor = xasprintf("/proc/self/fd/%d", fd), *real = read_link(descriptor);
        AUTO(freep) char *volid = cli_volume_id(c), *route = NULL;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        char storage[STORAGE_ID_MAX];
        int r = cli_volume_storage(c, storage);

        if (r != 0)
                return r;
        /* The API can't take such a name, and no volume has one. */
        if (!real || str_has_control(real) || !json_is_utf8(real, strlen(real)))
                return 0;
        route = xasprintf(CLI_NODE "/storage/%s/export-target", storage);
        client_add_param(&params, "volume", volid);
        client_add_param(&params, "file", real);
        r = cli_call(c, "GET", route, &params, &a);
        if (r != 0)
                return r;
        if (json_get_bool(a.data, "is-source", false))
                return cli_param_error(c, "filename", "'%s' holds data of volume '%s' itself: export to another file",
                                       name, volid);
        *ret_is_volume = json_get(a.data, "volume");
        return 0;
}

static int create_file(Cli *c, const char *name, const char *path, ExportTarget *t)
{
        int r = output_file_open(&t->file, path, OUTPUT_FILE_MODE);

        if (r < 0)
                return cli_param_error(c, "filename", "can't open '%s' for writing: %s", name, strerror(-r));
        t->fd = fcntl(t->file.fd, F_DUPFD_CLOEXEC, 3);
        return t->fd < 0 ? cli_error("can't open '%s' for writing: %s", name, strerror(errno)) : 0;
}

int export_target_open(Cli *c, const char *name, ExportTarget *t)
{
        const bool is_stdout = str_eq(name, "-");
        AUTO(freep) char *path = is_stdout ? NULL : follow_links(name);
        /* The kernel decides whether we may follow the links, and whether we may write to an existing file. */
        AUTO(closep)
        int fd = is_stdout ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3) : open(name, O_WRONLY | O_CLOEXEC | O_NOCTTY);
        const bool is_missing = fd < 0 && errno == ENOENT;
        const bool is_file_name = path && *path && !str_ends_with(path, "/");
        bool is_volume = false;
        struct stat st;

        if (is_missing && is_file_name)
                return create_file(c, name, path, t);
        if (fd < 0 || fstat(fd, &st) < 0)
                return cli_param_error(c, "filename", "can't open '%s' for writing: %s", name, strerror(errno));
        if (S_ISBLK(st.st_mode) || (S_ISREG(st.st_mode) && st.st_size > 0)) {
                int r = check_existing(c, name, fd, &is_volume);

                if (r != 0)
                        return r;
        }
        if (S_ISREG(st.st_mode) && path && !is_volume)
                return create_file(c, name, path, t);
        t->is_overwritten = S_ISREG(st.st_mode) && !is_stdout;
        t->fd = TAKE_FD(fd);
        return 0;
}

int export_target_commit(ExportTarget *t)
{
        int r = t->file.path ? output_file_commit(&t->file, OUTPUT_FILE_REPLACE) : 0;

        return r < 0 ? cli_error("can't write %s: %s", t->file.path, strerror(-r)) : CLI_OK;
}

void export_target_deinit(ExportTarget *t)
{
        closep(&t->fd);
        output_file_deinit(&t->file);
}
