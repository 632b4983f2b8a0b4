/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests whether guests can still read their disks. A child process reads each guest's disks, and may outlive this
 * process. A child that is still alive shows that its read hangs.
 */
#include "helpers/guest/reach.h"

#include <fcntl.h>
#include <stdalign.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "host/guest-process.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define PATIENCE_USEC (5 * USEC_PER_SEC)
#define POLL_USEC (10 * USEC_PER_MSEC)
#define COMMAND_LINE_MAX (1u << 20)
#define FOLIO_MAX (2 << 20)
#define EXIT_LOST 3
#define EXIT_LOCK_LOST 4

/* Whether the error means that the storage is lost. Other errors, as from root_squash, say nothing about the guest. */
static bool is_loss(int code)
{
        return code == -EIO || code == -ESTALE || code == -ENOTCONN || code == -ENXIO || code == -ENOLINK ||
               code == -ETIMEDOUT || code == -EHOSTDOWN || code == -ESHUTDOWN;
}

static int read_block(int fd)
{
        alignas(4096) static char block[4096];

        return fd < 0 || pread(fd, block, sizeof(block), 0) < 0 ? -errno : 0;
}

/*
 * Tries a read through the guest's own descriptor. If NFSv4 has dropped the guest's lock, that descriptor fails
 * permanently, while a newly opened one would still work.
 */
static int read_as_guest(pid_t guest, int number)
{
        AUTO(closep) int process = (int) syscall(SYS_pidfd_open, guest, 0);
        AUTO(closep) int fd = (int) syscall(SYS_pidfd_getfd, process, number, 0);

        (void) posix_fadvise(fd, 0, FOLIO_MAX, POSIX_FADV_DONTNEED);
        return read_block(fd);
}

/*
 * Reads from a guest's descriptor if it is a writable disk, which the mode of its link in /proc/PID/fd shows. Returns 0
 * or a negative errno; -ENOLCK if only the guest's own descriptor fails.
 */
static int read_disk(pid_t guest, const char *link, int number)
{
        AUTO(closep) int fd = -EBADF;
        struct stat st;
        int r;

        if (lstat(link, &st) < 0 || (st.st_mode & 0600) != 0600)
                return 0;
        if (stat(link, &st) < 0)
                return -errno;
        if (!S_ISREG(st.st_mode) && !S_ISBLK(st.st_mode))
                return 0;
        fd = open(link, O_RDONLY | O_DIRECT | O_CLOEXEC);
        r = read_block(fd);
        if (is_loss(r) || !S_ISREG(st.st_mode))
                return r;
        r = read_as_guest(guest, number);
        return r == -EIO ? -ENOLCK : r;
}

static int run_reader(pid_t guest)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        bool has_lost = false;
        char path[64];

        (void) setsid();
        (void) close_range(0, ~0U, 0);
        (void) snprintf(path, sizeof(path), "/proc/%d/fd", guest);
        (void) fs_list_dir(path, &names); /* the guest may have ended */
        for (size_t i = 0; i < names.n; i++) {
                int r;

                (void) snprintf(path, sizeof(path), "/proc/%d/fd/%s", guest, names.items[i]);
                r = read_disk(guest, path, (int) strtol(names.items[i], NULL, 10));
                if (r == -ENOLCK)
                        return EXIT_LOCK_LOST;
                has_lost |= is_loss(r);
        }
        return has_lost ? EXIT_LOST : 0;
}

static bool has_remote_disks(pid_t guest)
{
        static const char *const signs[] = { "\"driver\":\"rbd\"", "driver=rbd", "file=rbd:", NULL };
        AUTO(freep) char *path = NULL, *line = NULL;
        size_t len = 0;

        path = xasprintf("/proc/%d/cmdline", guest);
        if (fs_read_file(path, COMMAND_LINE_MAX, &line, &len) < 0)
                return false;
        for (const char *const *sign = signs; *sign; sign++)
                if (memmem(line, len, *sign, strlen(*sign)))
                        return true;
        return false;
}

static json_object *find_row(json_object *rows, pid_t guest)
{
        JSON_EACH (row, rows)
                if (json_get_int(row, "pid", 0) == guest)
                        return row;
        return NULL;
}

static int begin(json_object *before, pid_t guest, json_object *rows)
{
        json_object *reader = json_get(find_row(before, guest), "reader"), *row = json_push_object(rows);
        AUTO(freep) char *started = NULL;
        pid_t pid;

        JSON_SET(row, J_INT("pid", guest), J_BOOL01("remote", has_remote_disks(guest)));
        if (reader && !guest_process_has_ended(reader, 0)) {
                JSON_SET(row, J_VALUE("reader", json_object_get(reader)));
                return 0;
        }
        pid = fork();
        if (pid < 0)
                return -errno;
        if (pid == 0)
                _exit(run_reader(guest));
        reader = json_ensure(row, "reader", json_empty_object);
        (void) guest_process_get_start(pid, &started); /* the reader may have ended already */
        JSON_SET(reader, J_INT("pid", pid), J_STRING("started", started));
        return 0;
}

static void finish(json_object *row, uint64_t deadline)
{
        pid_t reader = (pid_t) json_get_int(json_get(row, "reader"), "pid", 0), ended;
        int status = 0;

        while ((ended = waitpid(reader, &status, WNOHANG)) == 0 && now_usec() < deadline)
                (void) usleep(POLL_USEC);
        if (ended != reader)
                return;
        json_object_object_del(row, "reader");
        status = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
        if (status == EXIT_LOCK_LOST)
                JSON_SET(row, J_BOOL01("lock-lost", true));
        JSON_SET(row, J_BOOL01("fails", status == EXIT_LOST || status == EXIT_LOCK_LOST));
}

int reach_read(const char *root, json_object *args, json_object **ret)
{
        AUTO_JSON *all = json_array(), *rows = json_array();
        json_object *before = json_get(args, "before");
        int r = 0;
        uint64_t deadline;

        if (!json_get_bool(args, "only-these", false))
                r = guest_process_list_qemu(root, all);
        JSON_EACH (pid, json_get(args, "pids"))
                if (r >= 0)
                        r = begin(before, json_object_get_int(pid), rows);
        JSON_EACH (qemu, all) {
                pid_t pid = (pid_t) json_get_int(qemu, "pid", 0);

                if (r >= 0 && !find_row(rows, pid))
                        r = begin(before, pid, rows);
        }
        deadline = now_usec() + PATIENCE_USEC;
        JSON_EACH (row, rows)
                if (r >= 0) {
                        finish(row, deadline);
                        r = 0;
                }
        *ret = TAKE(rows);
        return r;
}
